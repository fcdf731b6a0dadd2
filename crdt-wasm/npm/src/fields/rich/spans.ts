// The ids of characters, in runs. So a long block takes no more work than a short one.
import { type Kind, within } from "./stretches.js";

/** So many code units have ascending ids. The second half of a surrogate pair has the negative id of the first. */
export type Ids = readonly [id: number, length: number, ...unknown[]];

/** The same with their position. */
export type Span = readonly [id: number, length: number, at: number];

/** Code units that two moments have in common: where they were, and where they are. */
export type Overlap = readonly [was: number, is: number, length: number];

export const IDS_KIND: Kind<Ids> = {
  size: (ids) => ids[1],
  cut: ([id], from, to) => [id + from, to - from],
  join: ([id, length], next) => id + length === next[0] && [id, length + next[1]],
};

/** Those in a range of a line, the first of them at a position. */
export const cut = (all: readonly Ids[], from: number, to: number, at = 0): Span[] => within(IDS_KIND, all, from, to).map(([id, length]) => [id, length, (at += length) - length]);

export const idsOf = (all: readonly Ids[]): number[] => all.flatMap(([id, length]) => Array.from({ length }, (_, nth) => id + nth));

/** In the order of both moments. What has changed its order is left out. */
export function overlaps(before: readonly Span[], after: readonly Span[]): Overlap[] {
  const byId = (spans: readonly Span[]) => spans.filter(([id]) => !Number.isNaN(id)).sort((one, other) => other[0] - one[0]);
  const [olds, news, found] = [byId(before), byId(after), [] as Overlap[]];
  for (let old, now; (old = olds.at(-1)) && (now = news.at(-1)); ) {
    const [start, end] = [Math.max(old[0], now[0]), Math.min(old[0] + old[1], now[0] + now[1])];
    if (start < end) found.push([start - old[0] + old[2], start - now[0] + now[2], end - start]);
    (end === old[0] + old[1] ? olds : news).pop();
  }
  let last: Overlap = [-Infinity, -Infinity, 0];
  return found.sort((one, other) => one[0] - other[0]).filter((next) => next[0] >= last[0] + last[2] && next[1] >= last[1] + last[2] && (last = next));
}
