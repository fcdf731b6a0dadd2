// Arrays whose items each stand for some code units of a line. No item knows its offset, so an edit changes only those at its place.
import { equal } from "./blocks.js";

/** The operations on one type of item, such as runs of text or spans of ids. Sizes and offsets count code units. */
export interface Kind<T> {
  size(item: T): number;
  cut(item: T, from: number, to: number): T;
  /** One for two neighbours, if they can be one. */
  join(one: T, next: T): T | false;
}

/** Where each array was searched last. The next search begins there. */
const lastFound = new WeakMap<object, readonly [index: number, start: number]>();

/** Returns the index of the item in which an offset lies, and the offset at which that item starts. */
export function find<T>({ size }: Kind<T>, items: readonly T[], offset: number): [index: number, start: number] {
  let [index, start] = lastFound.get(items) ?? [0, 0];
  while (index > 0 && start > offset) start -= size(items[--index]!);
  while (index < items.length && start + size(items[index]!) <= offset) start += size(items[index++]!);
  if (index > 0) lastFound.set(items, [index, start]);
  return [index, start];
}

/** A copy of an array with another item at a place that {@link find} has given. */
export function withItem<T>(items: readonly T[], place: readonly [index: number, start: number], item: T): T[] {
  const copy = items.slice();
  copy[place[0]] = item;
  if (place[0] > 0) lastFound.set(copy, place);
  return copy;
}

/** Returns the items in a range of offsets, with the first and the last cut to fit. */
export function within<T>(kind: Kind<T>, items: readonly T[], from: number, to: number): T[] {
  const parts: T[] = [];
  for (
    let [index, start] = find(kind, items, from), item;
    Math.max(from, start) < to && (item = items[index++]);
    start += kind.size(item)
  ) {
    parts.push(kind.cut(item, Math.max(0, from - start), Math.min(kind.size(item), to - start)));
  }
  return parts;
}

/** Returns the items with all neighbours combined that can be one. */
export function joined<T>(kind: Kind<T>, items: readonly T[]): T[] {
  const all: T[] = [];
  for (const item of items) {
    const both = all.length > 0 && kind.join(all.at(-1)!, item);
    if (both) all.pop();
    all.push(both || item);
  }
  return all;
}

/**
 * Concatenates `one` up to the offset `head`, the items `middle`, and `other` from the offset `tail` on. Returns `one`
 * itself if the result equals it.
 */
export function spliced<T>(
  kind: Kind<T>,
  one: readonly T[],
  head: number,
  middle: readonly T[],
  other: readonly T[],
  tail: number,
): readonly T[] {
  const [from, start] = find(kind, one, head - 1);
  const [to, rest] = find(kind, other, tail);

  // Only the items at the two cuts can join the new ones.
  const near = joined(
    kind,
    within(kind, one, start, head).concat(
      middle,
      within(kind, other, tail, other[to] ? rest + kind.size(other[to]) : 0),
    ),
  );
  const all = one.slice(0, from).concat(near, other.slice(to + 1));
  lastFound.set(all, [from, start]);

  const isUnchanged =
    all.length === one.length && (one === other || !other[to]) && equal(near, one.slice(from, from + near.length));
  return isUnchanged ? one : all;
}
