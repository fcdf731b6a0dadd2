// The comparisons of crdt-core, for rich text and editors.
import { Reader } from "../../base/bytes.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import type { Splice } from "../splice.js";
import { readIndex } from "./read.js";
import { DataWriter } from "./write.js";

function compare(...both: [unknown, unknown]): Reader {
  const writer = new DataWriter();
  for (const data of both) writer.any(data);
  return answerOf(seam.compare(writer.to.done()));
}

/** The steps that turn one text into another, three for each change: what is kept before it, inserted and deleted. */
export function splicesBetween(before: string, after: string): Splice[] {
  const splices: Splice[] = [];
  if (before === after) return splices;
  // An editor may hold half a surrogate pair. What replaces it has its length.
  for (let from = new Reader(compare(before.toWellFormed(), after.toWellFormed()).block()), done = 0; !from.done; ) {
    const [at, gone, insert] = [from.varint(), from.varint(), from.text()];
    splices.push({ retain: at - done }, { insert }, { delete: gone });
    done = at + insert.length;
  }
  return splices;
}

/** For each item of `after`, its index in `before`, or −1 if it is new. */
export function match(before: readonly unknown[], after: readonly unknown[]): number[] {
  const from = compare(before, after);
  return after.map(() => readIndex(from));
}

/** The indexes of a longest rising subsequence, from the last to the first. Negative numbers are in none. */
export function rising(numbers: readonly number[]): Set<number> {
  const stays = compare(numbers, null).raw(numbers.length);
  return new Set([...numbers.keys()].filter((index) => stays[index]).reverse());
}
