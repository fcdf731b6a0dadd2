// Arrays whose items each stand for some code units of a line. No item knows its offset, so an edit changes only those at its place.
import { equal } from "./blocks.js";

export interface Kind<T> {
  size(item: T): number;
  cut(item: T, from: number, to: number): T;
  /** One for two neighbours, if they can be one. */
  join(one: T, next: T): T | false;
}

/** Where each array was searched last. The next search begins there. */
const lastFound = new WeakMap<object, readonly [index: number, start: number]>();

/** The item in which an offset lies. */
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

/** What lies in a range. */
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

export function joined<T>(kind: Kind<T>, items: readonly T[]): T[] {
  const all: T[] = [];
  for (const item of items) {
    const both = all.length > 0 && kind.join(all.at(-1)!, item);
    if (both) all.pop();
    all.push(both || item);
  }
  return all;
}

/** One array up to an offset, new items, and another array from an offset on. It is the first array if it reads the same. */
export function spliced<T>(
  kind: Kind<T>,
  one: readonly T[],
  head: number,
  middle: readonly T[],
  other: readonly T[],
  tail: number,
): readonly T[] {
  const [[from, start], [to, rest]] = [find(kind, one, head - 1), find(kind, other, tail)];
  const near = joined(
    kind,
    within(kind, one, start, head).concat(
      middle,
      within(kind, other, tail, other[to] ? rest + kind.size(other[to]) : 0),
    ),
  );
  const all = one.slice(0, from).concat(near, other.slice(to + 1));
  lastFound.set(all, [from, start]);
  return all.length === one.length && (one === other || !other[to]) && equal(near, one.slice(from, from + near.length))
    ? one
    : all;
}
