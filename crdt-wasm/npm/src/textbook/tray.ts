// The buffer in the wasm through which values and deltas cross. `crdt-wasm/textbook/src/tray.rs` has the reasons.
import { Reader, Writer } from "../base/bytes.js";
import { encodeValue, type Value, writeScalar } from "../base/values.js";
import { initSync, tray } from "./raw.js";

/** The fields of a delta, which only the wasm reads. */
export type Parts = number[] | Uint8Array;

const WORD_BYTES = 4;

/** Short parts are kept as an array of words, which an engine makes several times as fast as a typed array. */
const SHORT_BYTES_MAX = 256;

const scalar = new Writer(Infinity);

let memory = new Uint8Array();
let words = new DataView(memory.buffer);

/** Gives the tray this length, and returns where it lies in the memory. */
function resize(length: number): number {
  const start = tray(length) >>> 0;

  // A view is empty once the memory has grown.
  if (memory.length === 0) {
    // The wasm has started, so this only returns its exports.
    const { buffer } = initSync(undefined as never).memory;
    memory = new Uint8Array(buffer);
    words = new DataView(buffer);
  }
  return start;
}

export function putBytes(bytes: Uint8Array): void {
  const start = resize(bytes.length);
  memory.set(bytes, start);
}

/** @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. The error calls it `what`. */
export function putValue(value: Value, what: string): void {
  if (!writeScalar(value, scalar.clear())) return putBytes(encodeValue(value, what));

  const start = resize(scalar.length);
  scalar.copyTo(memory, start);
}

export function putParts(parts: Parts): void {
  if (!Array.isArray(parts)) return putBytes(parts);

  const start = resize(parts.length * WORD_BYTES);
  for (let nth = 0; nth < parts.length; nth++) words.setInt32(start + nth * WORD_BYTES, parts[nth] as number, true);
}

/** Copies the parts that an edit has left. Their length is a multiple of a word. */
export function takeParts(length: number): Parts {
  const start = resize(length);
  if (length > SHORT_BYTES_MAX) return memory.slice(start, start + length);

  // oxlint-disable-next-line unicorn/no-new-array -- This is a length, and `Array.from` would take longer than the edit.
  const parts = new Array<number>(length / WORD_BYTES);
  for (let nth = 0; nth < parts.length; nth++) parts[nth] = words.getInt32(start + nth * WORD_BYTES, true);
  return parts;
}

/** Reads the list that a method of the wasm has left. */
export function takeList<T>(length: number, readItem: (from: Reader) => T): T[] {
  const start = resize(length >>> 0);
  const end = start + (length >>> 0);
  const from = new Reader(memory, start);

  const items: T[] = [];
  while (from.at < end) items.push(readItem(from));
  return items;
}
