import { Reader } from "../base/bytes.js";
import { readValue, type Value } from "../base/values.js";

const ID_BYTES = 16;

/** Reads a list from the wasm in which each value follows the id of its replica. */
export function readEntries<T extends Value>(bytes: Uint8Array): { readonly value: T; readonly replica: string }[] {
  const from = new Reader(bytes);
  const entries = [];
  while (!from.done) {
    const replica = from.raw(ID_BYTES).toHex();
    const value = readValue(from) as T;
    entries.push(Object.freeze({ value, replica }));
  }
  return entries;
}
