import type { Reader } from "../base/bytes.js";
import { readValue, type Value } from "../base/values.js";
import { ID_BYTES } from "./random.js";

/** Reads an item of a list from the wasm in which each value follows the id of its replica. */
export function readEntry<T extends Value>(from: Reader): { readonly value: T; readonly replica: string } {
  const replica = from.raw(ID_BYTES).toHex();
  const value = readValue(from) as T;
  return Object.freeze({ value, replica });
}
