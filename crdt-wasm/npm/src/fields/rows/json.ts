// Decodes the JSON in rows, the encoded data of new items, into the frozen values that a snapshot shows.
// `crdt-core/src/state/rows.rs` has the format.
//
// Each place of JSON has a register. It holds a scalar, or marks that an object or array follows. A tag is a byte that
// says how to read the body after it, and `END` closes a body.
import type { Reader } from "../../base/bytes.js";
import { readValue, type Value } from "../../base/values.js";
import type { Json, JsonObject } from "../json/field.js";
import { idsOfSnapshots } from "../order.js";
import { define, idsOfPacked, idsOfTuple } from "../plain/read.js";
import { END, isList, TUPLE } from "./tags.js";

/** Stands in some rows, and gives the ids of their items in order. */
export interface RowCursor {
  readonly from: Reader;
  readonly nextId: () => string;
}

/** Reads the body of an object. */
export function readObject(cursor: RowCursor): JsonObject {
  const record = {};
  while (!cursor.from.takesByte(END)) define(record, readValue(cursor.from) as string, readJson(cursor));
  return Object.freeze(record);
}

/** Reads the body of an object, in the order of its rows. */
export function readKeyedValues(cursor: RowCursor): Json[] {
  const values: Json[] = [];
  while (!cursor.from.takesByte(END)) {
    readValue(cursor.from);
    values.push(readJson(cursor));
  }
  return values;
}

/** Reads the body of an array. */
export function readArray(cursor: RowCursor): readonly Json[] {
  const { from } = cursor;
  const items: Json[] = [];
  const ids: string[] = [];
  while (!from.takesByte(END)) {
    // An item has a label, and keeps its value under one key.
    from.skip(2);
    ids.push(cursor.nextId());
    items.push(readJson(cursor));
    from.skip(1);
  }
  idsOfSnapshots.set(items, ids);
  return Object.freeze(items);
}

/**
 * Reads one value of JSON: a tag, the value of its register, and then `END` for a scalar, or else the tag and body of
 * its content.
 */
function readJson(cursor: RowCursor): Json {
  const { from } = cursor;
  from.byte();
  const register = readValue(from);

  const content = from.byte();
  if (content === END) return jsonOfRegister(register);
  if (content === TUPLE) return readTuple(from);
  if (isList(content)) return readArray(cursor);

  // A long string lies in pieces, and its register counts them.
  return typeof register === "number" ? readKeyedValues(cursor).join("") : readObject(cursor);
}

function readTuple(from: Reader): Json {
  const numbers = (readValue(from) as Value[]).map(jsonOfRegister);
  idsOfSnapshots.set(numbers, idsOfTuple(numbers.length));
  return Object.freeze(numbers);
}

/**
 * Converts the value of a register to JSON. That is a scalar, or an array that is packed into the one register, whose
 * items get ids by their positions.
 */
function jsonOfRegister(value: Value): Json {
  if (!Array.isArray(value)) return (typeof value === "bigint" ? Number(value) : value) as Json;
  const items = value.map(jsonOfRegister);
  idsOfSnapshots.set(items, idsOfPacked(items.length));
  return Object.freeze(items);
}
