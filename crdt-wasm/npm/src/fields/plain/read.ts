// Plain data and paths, as crdt-core gives them.
import type { Reader } from "../../base/bytes.js";
import { byCodePoint, readValue, type Value } from "../../base/values.js";
import { readId } from "../ids.js";
import { idsOfSnapshots } from "../order.js";
import type { AnyType, Schema } from "../schema.js";
import { Form, StepType } from "../../ffi/tables.js";

export interface RawStep {
  readonly tag: StepType;
  readonly value: Value;
}

export function readStep(from: Reader): RawStep {
  const tag = from.byte();
  return { tag, value: tag === StepType.Field ? from.blockText() : tag === StepType.Item ? readId(from) : readValue(from) };
}

export function readPath(from: Reader): RawStep[] {
  const path: RawStep[] = [];
  for (let left = from.byte(); left > 0; left--) path.push(readStep(from));
  return path;
}

/** An index, or −1 for none. */
export const readIndex = (from: Reader): number => from.u32() | 0;

export const packedId = (index: number): string => `${"f".repeat(32)}:${index + 1}`;

/** All packed arrays of one length share their ids. */
export const packedIds: (readonly string[] | undefined)[] = [];
const allPackedIds: string[] = [];

export function idsOfPacked(length: number): readonly string[] {
  while (allPackedIds.length < length) allPackedIds.push(packedId(allPackedIds.length));
  return (packedIds[length] ??= allPackedIds.slice(0, length));
}

/** How the fixed ids of a tuple's items begin. `crdt-core/src/types/json/tuple.rs` defines them. */
export const TUPLE_ID_PREFIX = `${"f".repeat(31)}d:`;
const tupleIds: (readonly string[] | undefined)[] = [];

export function idsOfTuple(length: number): readonly string[] {
  return (tupleIds[length] ??= Array.from({ length }, (_, index) => TUPLE_ID_PREFIX + (length * 16 + index)));
}

/** An assignment to `__proto__` would set the prototype. */
export function define(record: Record<string, unknown>, key: string, value: unknown): void {
  if (key === "__proto__") Object.defineProperty(record, key, { value, enumerable: true });
  else record[key] = value;
}

/** Frozen data. The type gives the fields of structs their names. */
export function readData(from: Reader, type?: AnyType): unknown {
  const form = from.byte();
  switch (form) {
    case Form.Absent:
      return undefined;
    case Form.Text:
      return from.blockText();
    case Form.List:
    case Form.Packed: {
      const items: unknown[] = [];
      items.length = from.u32();
      for (let at = 0; at < items.length; at++) items[at] = readData(from, type?.json || type?.kind === "tree" ? type : type?.item);
      idsOfSnapshots.set(items, form === Form.Packed ? idsOfPacked(items.length) : Array.from({ length: from.u32() }, () => readId(from)));
      // A rich text comes as its characters, and a hash.
      return type?.kind === "richText" ? items[0] : Object.freeze(items);
    }
    case Form.Map: {
      if (type?.fields) return readStruct(from, type.fields, (field) => readData(from, field));
      const record = {};
      for (let left = from.u32(); left > 0; left--) {
        const key = readValue(from);
        const value = readData(from, type?.json || (type?.kind === "tree" && key !== "data") ? type : type?.item);
        // No key of a map in JavaScript is a bigint.
        if (typeof key !== "bigint" || type?.keys !== "number") define(record, String(key), value);
      }
      return Object.freeze(record);
    }
    default: {
      const value = readValue(from, 0, form);
      // As `JSON.parse` reads a large integer.
      return typeof value === "bigint" && type?.json ? Number(value) : value;
    }
  }
}

/** For each struct, the types by stored name, and the names with their places among those. */
const layouts = new WeakMap<Schema, readonly [types: AnyType[], names: (readonly [string, number])[]]>();

/** Reads a struct behind its form. `read` reads one field. */
export function readStruct(from: Reader, fields: Schema, read: (type: AnyType) => unknown): object {
  let layout = layouts.get(fields);
  if (!layout) {
    const stored = Object.keys(fields).sort((one, other) => byCodePoint(fields[one]?.key ?? one, fields[other]?.key ?? other));
    layouts.set(fields, (layout = [stored.map((name) => fields[name] as AnyType), Object.keys(fields).map((name) => [name, stored.indexOf(name)])]));
  }
  from.u32();
  const values = layout[0].map((type) => {
    from.byte();
    from.skip(from.varint());
    return read(type);
  });
  const struct = {};
  for (const [name, at] of layout[1]) define(struct, name, values[at]);
  return Object.freeze(struct);
}

/** A stored path with the names of a schema, and the type at its end. */
export function named(root: AnyType, stored: readonly Value[]): [path: Value[], type: AnyType | undefined] {
  let type: AnyType | undefined = root;
  const path = stored.map((step) => {
    const field = Object.entries(type?.fields ?? {}).find(([name, { key = name }]) => key === step);
    type = field?.[1] ?? type?.item;
    return field?.[0] ?? step;
  });
  return [path, type];
}

/** Data that was read without a type, with the names of a schema and with nested trees. */
export function assignable(type: AnyType | undefined, data: unknown): unknown {
  if (!(type?.item ?? type?.fields) || !data) return data;
  if (Array.isArray(data)) return data.map((item) => assignable(type?.item, item));
  const entry = ([key, value]: [string, unknown]) => {
    const [[name], inner] = named(type as AnyType, [key]);
    if (type?.kind !== "tree") return [name, assignable(inner, value)];
    const rows: unknown[][] = [[]];
    for (const node of value as { depth: number; data: unknown }[]) rows[node.depth]?.push({ data: assignable(inner, node.data), children: (rows[node.depth + 1] = []) });
    return [name, rows[0]];
  };
  return Object.fromEntries(Object.entries(data).map(entry));
}
