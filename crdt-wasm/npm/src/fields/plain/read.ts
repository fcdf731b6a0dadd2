// Plain data and paths, as crdt-core gives them.
import type { Reader } from "../../base/bytes.js";
import { byCodePoint, readValue, type Value } from "../../base/values.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import { readId } from "../ids.js";
import { idsOfSnapshots } from "../order.js";
import type { AnyType, Schema } from "../schema.js";
import type { Key } from "../tree.js";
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

/** Frozen data. The type gives the fields of structs their names. A snapshot of a map leaves out keys whose register is empty. */
export function readData(from: Reader, type?: AnyType, isSnapshot = false): unknown {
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
      for (let at = 0; at < items.length; at++) items[at] = readData(from, type?.json || type?.kind === "tree" ? type : type?.item, isSnapshot);
      idsOfSnapshots.set(items, form === Form.Packed ? idsOfPacked(items.length) : Array.from({ length: from.u32() }, () => readId(from)));
      // A rich text comes as its characters, and a hash.
      return type?.kind === "richText" ? items[0] : Object.freeze(items);
    }
    case Form.Map: {
      if (type?.fields) return readStruct(from, type.fields, isSnapshot);
      const record = {};
      for (let left = from.u32(); left > 0; left--) {
        const key = String(readValue(from));
        const value = readData(from, type?.json || (type?.kind === "tree" && key !== "data") ? type : type?.item, isSnapshot);
        if (value !== undefined || !isSnapshot) define(record, key, value);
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

function readStruct(from: Reader, fields: Schema, isSnapshot: boolean): object {
  let layout = layouts.get(fields);
  if (!layout) {
    const stored = Object.keys(fields).sort((one, other) => byCodePoint(fields[one]?.key ?? one, fields[other]?.key ?? other));
    layouts.set(fields, (layout = [stored.map((name) => fields[name] as AnyType), Object.keys(fields).map((name) => [name, stored.indexOf(name)])]));
  }
  from.u32();
  const values = layout[0].map((type) => {
    from.byte();
    from.skip(from.varint());
    return readData(from, type, isSnapshot);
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

/**
 * Whether a snapshot is plain data, and all that its field needs to go on from it. Trees, rich texts and large maps keep more, and an
 * object does not tell the number 2 from the text "2".
 */
export function isFlat(type: AnyType): boolean {
  return !contains(type, ({ kind, large, keys }) => large || keys === "number" || kind === "tree" || kind === "richText");
}

export const hasCheck = (type: AnyType): boolean => contains(type, ({ check }) => check);

function contains(type: AnyType, fits: (type: AnyType) => unknown): boolean {
  const { fields = {}, item, json } = type;
  return Boolean(fits(type)) || (item && !json ? [item] : Object.values(fields)).some((inner) => contains(inner, fits));
}

/** Whether all values in some flat snapshots of a type pass their checks. */
function passChecks(type: AnyType, snapshots: readonly unknown[]): boolean {
  const { kind, fields, item, check } = type;
  if (!hasCheck(type)) return true;
  if (fields) return Object.entries(fields).every(([name, field]) => passChecks(field, snapshots.map((struct) => (struct as Record<string, unknown>)[name])));

  const parts = kind === "lwwRegister" ? snapshots : snapshots.flatMap((snapshot) => Object.values(snapshot as object));
  return item ? passChecks(item, parts) : parts.every((value) => value === undefined || check?.(value as Value));
}

/** Reads the snapshots of all entries at once. Returns nothing if they need their objects, as a failed check does for its notice. */
export function readSnapshots(container: Base<unknown>, ids: Key[] | undefined): [Key[], unknown[]] | undefined {
  const type = container.type.item as AnyType;
  const all = isFlat(type) ? readEntries(container, ids, type) : undefined;
  return all && passChecks(type, all[1]) ? all : undefined;
}

/** A list or a tree has to give its `ids`, while the keys of a map come with the answer. */
function readEntries(container: Base<unknown>, ids: Key[] | undefined, type: AnyType): [Key[], unknown[]] {
  const from = container.reach((handle) => answerOf(seam.read_items(container.core.doc, handle)));
  const keys: Key[] = [];
  const values: unknown[] = [];
  while (!from.done) {
    const key = ids ? undefined : readValue(from);
    const value = readData(from, type, true);
    // No key of a map in JavaScript is a bigint.
    if (typeof key === "bigint") continue;
    if (!ids) keys.push(key as Key);
    values.push(value);
  }
  return [ids ?? keys, values];
}
