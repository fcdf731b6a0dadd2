import { type Bytes, isBytes, narrow, Reader, utf8, Writer } from "./bytes.js";
import { CrdtError } from "./errors.js";
import { placed } from "./path.js";

/**
 * What sets, registers and keys can hold: plain data, compared by its content. `{ a: 1, b: 2 }` and `{ b: 2, a: 1 }` are the same
 * value, on every replica and in every language.
 *
 * * Integers are exact, and `5` and `5n` are the same value. You get a `number` back if that loses nothing, otherwise a `bigint`.
 *   Use `bigint` for integers above 2^53: a `number` of that size may have lost digits, so it counts as a fraction. `-0` is
 *   stored as `0`.
 * * `undefined`, `NaN`, infinities, functions, class instances (except `Uint8Array`) and strings with half a surrogate pair throw
 *   `BAD_VALUE`, because they could not be restored exactly. A property that is `undefined` counts as absent.
 * * A value can be nested 32 levels deep and take up to 512 KiB.
 */
export type Value =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly Value[]
  | { readonly [name: string]: Value };

/** Values lie in containers that nest, too; together they stay below the 64 levels that every reader takes. */
const DEPTH_MAX = 32;
const BYTES_MAX = 512 * 1024;
const INT_MAX = 2n ** 127n;

const enum Tag {
  Null,
  False,
  True,
  Int,
  Negative,
  Float,
  Text,
  Bytes,
  List,
  Record,
}

/** A writer that nobody uses now: most values are short, and many are written in a row. */
let spare: Writer | undefined;

/** The way to the part of a value that is being written. After an error, it leads to the part that was refused. */
type Way = (string | number)[];

/** The one spelling of a value in bytes. An error says which part of `what` was refused. */
export function encodeValue(value: Value, what = "value"): Bytes {
  const way: Way = [];
  const to = spare ?? new Writer(BYTES_MAX);
  // A getter of an object may come here again.
  spare = undefined;
  try {
    writeValue(value, to, way);
    return to.done();
  } catch (error) {
    throw placed(error, [what, ...way]);
  } finally {
    spare = to.clear();
  }
}

/** The value that has these bytes. Its arrays and objects are frozen, which a `Uint8Array` cannot be. */
export function decodeValue(bytes: Uint8Array): Value {
  const from = new Reader(bytes);
  const value = readValue(from);
  if (!from.done) throw from.broken("bytes are left over");
  return value;
}

function bad(what: string): CrdtError {
  return new CrdtError("BAD_VALUE", what);
}

/** @throws `BAD_VALUE` for half a surrogate pair. */
export function checkText(text: string): string {
  // Different halves would all be written as the same replacement character.
  if (!text.isWellFormed()) throw bad("text with half a surrogate pair: cut strings between whole characters");
  return text;
}

/** Whether this is a text that can certainly be encoded. */
export function isShortText(value: unknown): value is string {
  return typeof value === "string" && value.length < BYTES_MAX / 4 && value.isWellFormed();
}

export function writeText(text: string, to: Writer): void {
  if (!to.shortAscii(text)) to.bytes(utf8(checkText(text)));
}

/** Writes null, a boolean, a finite number or a short string in ASCII. Returns false, and writes nothing, for all other data. */
export function writeScalar(data: unknown, to: Writer): boolean {
  if (typeof data === "string") {
    to.byte(Tag.Text);
    if (to.shortAscii(data)) return true;
    to.truncate(to.length - 1);
    return false;
  }

  if (Number.isSafeInteger(data)) writeInt((data as number) + 0, to);
  else if (typeof data === "boolean") to.byte(data ? Tag.True : Tag.False);
  else if (data === null) to.byte(Tag.Null);
  else if (Number.isFinite(data)) writeFloat(data as number, to);
  else return false;
  return true;
}

function writeFloat(float: number, to: Writer): void {
  to.byte(Tag.Float);
  to.float(float);
}

/** Returns how many lists and records lie in each other in a value. */
export function depthOf(value: Value): number {
  if (typeof value !== "object" || value === null || isBytes(value)) return 0;
  return 1 + Object.values(value).reduce((most: number, inner) => Math.max(most, depthOf(inner)), 0);
}

/** Returns whether these bytes are those of a list or a record. */
export const isNested = (bytes: Uint8Array): boolean => (bytes[0] as Tag) >= Tag.List;

function writeInt(int: number | bigint, to: Writer): void {
  if (int >= 0) {
    to.byte(Tag.Int);
    to.varint(int);
  } else {
    to.byte(Tag.Negative);
    to.varint(typeof int === "bigint" ? -int - 1n : -int - 1);
  }
}

export function writeValue(value: Value, to: Writer, way: Way): void {
  switch (typeof value) {
    case "string":
      to.byte(Tag.Text);
      return writeText(value, to);
    case "number":
      if (Number.isSafeInteger(value)) return writeInt(value + 0, to);
      if (!Number.isFinite(value)) throw bad(`expected a finite number, not ${value}`);
      return writeFloat(value, to);
    case "bigint":
      if (value >= INT_MAX || value < -INT_MAX) throw new CrdtError("OUT_OF_RANGE", "an integer of more than 128 bits: store it as a string");
      return writeInt(narrow(value), to);
    case "boolean":
      return to.byte(value ? Tag.True : Tag.False);
    case "object":
      if (value === null) return to.byte(Tag.Null);
      return writeObject(value, to, way);
    default:
      throw bad(`expected plain data or null, not ${typeof value}`);
  }
}

function writeObject(value: Exclude<Value & object, null>, to: Writer, way: Way): void {
  if (isBytes(value)) {
    to.byte(Tag.Bytes);
    return to.bytes(value);
  }
  if (way.length === DEPTH_MAX) throw bad(`nested deeper than ${DEPTH_MAX}, or contains itself`);
  if (Array.isArray(value)) {
    to.byte(Tag.List);
    to.varint(value.length);
    // Not `for of`: holes would be skipped by other ways, and are `undefined` here.
    for (let at = 0; at < value.length; at++) {
      way.push(at);
      writeValue(value[at], to, way);
      way.pop();
    }
    return;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  // A plain object of another window has another prototype, of which nothing is above.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw bad(`an instance of ${value.constructor?.name || "a class"} cannot be stored: turn it into plain data`);
  }
  const fields = Object.entries(value).filter(([, field]) => field !== undefined).sort(([left], [right]) => byCodePoint(left, right));
  to.byte(Tag.Record);
  to.varint(fields.length);
  for (const [name, field] of fields) {
    way.push(name);
    writeText(name, to);
    writeValue(field, to, way);
    way.pop();
  }
}

/** The order of texts by their bytes. The order of the language differs above U+FFFF: it compares halves of pairs. */
export function byCodePoint(left: string, right: string): number {
  const length = Math.min(left.length, right.length);
  for (let at = 0; at < length; at++) {
    const a = left.charCodeAt(at);
    const b = right.charCodeAt(at);
    // Where both are halves, or neither is, this is the order of the whole characters.
    if (a !== b) return (isHalf(a) ? a + 0x1_0000 : a) - (isHalf(b) ? b + 0x1_0000 : b);
  }
  return left.length - right.length;
}

function isHalf(code: number): boolean {
  return code >= 0xd800 && code < 0xe000;
}

/** The next value, frozen. */
export function readValue(from: Reader, depth = 0, tag = from.byte()): Value {
  switch (tag) {
    case Tag.Null:
      return null;
    case Tag.False:
    case Tag.True:
      return tag === Tag.True;
    case Tag.Int:
      return from.int();
    case Tag.Negative:
      return narrow(-BigInt(from.int()) - 1n);
    case Tag.Float:
      return from.float();
    case Tag.Text:
      return from.text();
    case Tag.Bytes:
      // Not `slice`: of the bytes of Node it makes a view.
      return new Uint8Array(from.bytes());
    case Tag.List:
    case Tag.Record: {
      // Others may nest deeper than is written here; the stack of the engine has room for all that a document holds.
      if (depth > 2 * DEPTH_MAX) throw from.broken("nested too deep");
      const count = from.varint();
      if (count > from.left) throw from.broken();
      if (tag === Tag.List) {
        const items: Value[] = [];
        for (let at = 0; at < count; at++) items.push(readValue(from, depth + 1));
        return Object.freeze(items);
      }
      const fields: [string, Value][] = [];
      for (let at = 0; at < count; at++) fields.push([from.text(), readValue(from, depth + 1)]);
      // Makes own properties, whatever their names.
      return Object.freeze(Object.fromEntries(fields));
    }
    default:
      throw from.broken(`type ${tag} is unknown`);
  }
}
