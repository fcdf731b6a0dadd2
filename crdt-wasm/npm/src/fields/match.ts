// Which item of an array is which of an earlier one. A wrong guess costs concurrent edits their place, and never changes the result.
import { hex } from "../base/bytes.js";
import { encodeValue, type Value } from "../base/values.js";
import { TreeMap } from "./snapshot.js";

/** The indexes of a longest rising subsequence. Negative numbers are in none. */
export function rising(numbers: readonly number[]): Set<number> {
  const [ends, before]: [number[], (number | undefined)[]] = [[], []];
  numbers.forEach((number, at) => {
    if (number < 0) return;
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((numbers[ends[middle] as number] as number) < number) low = middle + 1;
      else high = middle;
    }
    before[at] = ends[low - 1];
    ends[low] = at;
  });
  const found = new Set<number>();
  for (let at = ends.at(-1); at !== undefined; at = before[at]) found.add(at);
  return found;
}

/** For each item of `after`, its index in `before`, or −1 if it is new. `isEdit` decides on items that have only their position in common. */
export function match(before: readonly unknown[], after: readonly unknown[], idKey: string | undefined, isEdit?: typeof resembles): number[] {
  const found = after.map(() => -1);
  if (before.length === 0) return found;
  const [olds, news] = [new Set(before.keys()), new Set(after.keys())];
  const pair = (was: number | undefined, is: number) => {
    if (was !== undefined && news.has(is) && olds.delete(was) && news.delete(is)) found[is] = was;
  };
  const isOpen = () => olds.size > 0 && news.size > 0;
  /** Pairs items with equal marks. Equal ends come first, so that of many equal items the right one counts as changed. */
  const pairBy = (markOf: (item: unknown) => unknown) => {
    if (!isOpen()) return;
    const marked = (open: Set<number>, items: readonly unknown[]) =>
      Array.from(open, (at) => ({ at, mark: markOf(items[at]) })).filter(({ mark }) => mark !== undefined);
    const [were, are] = [marked(olds, before), marked(news, after)];
    for (const step of [1, -1]) {
      for (let at = Math.min(step, 0), was, is; (was = were.at(at)) && (is = are.at(at)) && was.mark === is.mark; at += step) pair(was.at, is.at);
    }
    const waiting = new Map<unknown, number[]>();
    for (const { at, mark } of were.reverse()) if (olds.has(at) && !waiting.get(mark)?.push(at)) waiting.set(mark, [at]);
    for (const { at, mark } of are) if (news.has(at)) pair(waiting.get(mark)?.pop(), at);
  };

  pairBy((item) => item);
  if (idKey !== undefined) {
    const idOf = (item: unknown) => (item as Record<string, unknown> | undefined)?.[idKey] ?? undefined;
    pairBy((item) => (idOf(item) === undefined ? undefined : printOf(idOf(item))));
    // An item with an id is no other item.
    for (const was of olds) if (idOf(before[was]) !== undefined) olds.delete(was);
    for (const is of news) if (idOf(after[is]) !== undefined) news.delete(is);
  }
  pairBy(printOf);
  if (!isOpen()) return found;

  // An edited item mostly keeps a field that no other item has, such as its title.
  const owners = new Map<string | undefined, number | undefined>();
  before.forEach((item, was) => traitsOf(item).forEach((trait) => owners.set(trait, owners.has(trait) ? undefined : was)));
  for (const is of news) for (const trait of traitsOf(after[is])) pair(owners.get(trait), is);
  // If not, it still has the same neighbour.
  let was = -1;
  found.forEach((known, is) => {
    was = known < 0 ? was + 1 : known;
    if (known < 0 && isEdit?.(before[was], after[is])) pair(was, is);
  });
  return found;
}

/** Whether some part of a snapshot is still in the data: a number, or half of a string. */
export function resembles(old: unknown, data: unknown): boolean {
  if (typeof old === "string" && typeof data === "string") {
    const most = Math.min(old.length, data.length);
    let [head, tail] = [0, 0];
    while (head < most && old[head] === data[head]) head++;
    while (tail < most && old.at(-1 - tail) === data.at(-1 - tail)) tail++;
    return most > 0 && 2 * (head + tail) >= most;
  }
  if (!old || !data || typeof old !== "object" || typeof data !== "object") return Boolean(old) && old !== true && old === data;
  return Object.entries(old).some(([name, part]) => resembles(part, (data as Record<string, unknown>)[name]));
}

function traitsOf(item: unknown): (string | undefined)[] {
  const fields = typeof item === "object" && item !== null && !ArrayBuffer.isView(item) ? Object.entries(item) : [];
  return fields.filter(([, value]) => value && value !== true && value.length !== 0).map(printOf);
}

/** Equal data gives equal prints. Data that no document takes may give none. */
function printOf(data: unknown): string | undefined {
  try {
    return print(data, 64);
  } catch {
    return undefined;
  }
}

function print(data: unknown, levels: number): string {
  if (levels === 0) throw new RangeError("it may contain itself");
  if (typeof data !== "object" || data === null) return typeof data === "string" ? JSON.stringify(data) : String(data);
  if (data instanceof Uint8Array) return `#${hex(data)}`;
  if (Array.isArray(data)) return `[${data.map((item) => print(item, levels - 1)).join()}]`;
  const fields = (data instanceof Map || data instanceof TreeMap ? [...data] : Object.entries(data)).filter(([, value]) => value !== undefined);
  return `{${fields.map(([name, value]) => `${name}:${print(value, levels - 1)}`).sort().join()}}`;
}

/** Equal values have equal keys, and no others do. */
export function keyOf(value: unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value === "string") return `"${value}`;
  return typeof value === "object" ? hex(encodeValue(value as Value)) : value;
}
