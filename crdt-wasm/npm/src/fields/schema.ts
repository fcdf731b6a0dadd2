import { CrdtError } from "../base/errors.js";
import type { Field } from "../base/field.js";
import type { BoundedCounter, Counter, GCounter, PnCounter } from "./counter.js";
import type { Flag } from "./flag.js";
import type { JsonField, JsonObject } from "./json/field.js";
import type { ListField } from "./list.js";
import type { LwwMap } from "./lwwmap.js";
import type { GrowMap, MapField } from "./map.js";
import type { TreeField } from "./movable/field.js";
import type { TreeSnapshot } from "./movable/outline.js";
import type { LwwRegister, MvRegister } from "./register.js";
import type { Block } from "./rich/blocks.js";
import type { RichTextField } from "./rich/field.js";
import type { GrowSet, ValueSet } from "./set.js";
import type { MapSnapshot } from "./snapshot.js";
import type { TextField } from "./text.js";
import type { WholeMap } from "./wholemap.js";
import type { Value } from "../base/values.js";

/** The kinds of fields, with the numbers that stand for them in the bytes. */
export const KINDS = {
  gCounter: 1,
  pnCounter: 2,
  boundedCounter: 3,
  counter: 4,
  lwwRegister: 5,
  mvRegister: 6,
  ewFlag: 7,
  dwFlag: 8,
  gSet: 9,
  orSet: 10,
  rwSet: 11,
  map: 12,
  lwwMap: 13,
  struct: 14,
  growMap: 15,
  text: 16,
  list: 17,
  tree: 18,
  richText: 19,
} as const;

/** The name of a kind of field: that of the Rust type. */
export type Kind = keyof typeof KINDS;

const MARKED_KINDS: readonly Kind[] = ["struct", "text", "richText", "list", "tree", "map", "lwwMap"];

/** @internal Whether a type is a map whose keys exist from their creation to their removal, even with empty values. */
export const hasCreatedKeys = ({ kind, item, whole }: AnyType): boolean =>
  kind === "map" && item !== undefined && (whole === true || MARKED_KINDS.includes(item.kind));

/** @internal The number of a type in the seam. */
export const codeOf = ({ kind, whole }: AnyType): number => KINDS[kind] + (whole ? 0x100 : 0);

declare const types: unique symbol;
declare const names: unique symbol;

/** Field types that can be used in a map, because they can be removed. */
export type Removable = "removable";

/** Field types that cannot be used in a map. The compiler shows this text if you try. */
export type Fixed = "this type cannot be used in a map; for a number there, use t.counter()";

/** The type of one field in a schema, made by {@link t}. `F` is the object that reads and edits the field, `S` its snapshot. */
export interface FieldType<F, S, R extends Removable | Fixed> {
  readonly kind: Kind;
  /** The name in the stored data, if it differs from the name in the schema. */
  readonly key?: string;
  /** @internal */
  readonly check?: (value: Value) => boolean;
  /** @internal */
  readonly keys?: KeyName;
  /** @internal */
  readonly large?: boolean;
  /** @internal */
  readonly item?: AnyType;
  /** @internal */
  readonly fields?: Schema;
  /** @internal */
  readonly red?: boolean;
  /** @internal Whether removing an item of this map wins over editing it. */
  readonly whole?: boolean;
  /** @internal */
  readonly idKey?: string | undefined;
  /** @internal Whether this map is JSON, and which. */
  readonly json?: "merged" | "whole";
  readonly [types]?: [F, S, R];
}

/** The type of a struct, made by `t.struct`. It knows the names of its fields, so that the compiler can refuse a reserved one. */
export interface StructType<S extends Schema> extends FieldType<Struct<S>, Snapshot<S>, RemovableOf<S[keyof S]>> {
  readonly [names]?: S;
}

/** No field has this type. The compiler shows the text if a struct or an item has a field with a reserved name. */
export type Reserved = "this name is reserved: rename the field, and store it under the old name with the option key";

/** The fields that a struct can have. It has `path`, `snapshot` and `subscribe` itself. */
export type StructFields = Schema & { readonly path?: Reserved; readonly snapshot?: Reserved; readonly subscribe?: Reserved };

/** A type that the items of a list or a tree can have. An item has an `id` itself. */
export type ItemType = FieldType<any, any, Removable> & { readonly [names]?: Schema & { readonly id?: Reserved } };

/** What the keys of a map can be. */
export type KeyName = "text" | "number";

/** The type of such a key. */
export type KeyOf<K extends KeyName> = K extends "number" ? number : string;

/** Any field type. */
export type AnyType = FieldType<any, any, any>;

/** The fields of a document or struct, by name. */
export type Schema = { readonly [name: string]: AnyType };

/** The object that reads and edits a field of this type. */
export type FieldOf<T extends AnyType> = T extends FieldType<infer F, infer _S, infer _R> ? F : never;

/** The plain data of a field of this type. */
export type SnapshotOf<T extends AnyType> = T extends FieldType<infer _F, infer S, infer _R> ? S : never;

type RemovableOf<T extends AnyType> = T extends FieldType<infer _F, infer _S, infer R> ? R : never;

/** The type of `doc.root` for this schema. */
export type Root<S extends Schema> = { readonly [K in keyof S]: FieldOf<S[K]> };

/** The plain data of a document with this schema. */
export type Snapshot<S extends Schema> = { readonly [K in keyof S]: SnapshotOf<S[K]> };

/** A struct inside a document. It has its fields by name, and you can read it and subscribe to it as a whole. */
export type Struct<S extends Schema> = Root<S> & Field<Snapshot<S>> & Assigns<S>;

/** A field of that name takes the place of the method. */
type Assigns<S extends Schema> = "assign" extends keyof S ? unknown : { assign(data: Data<S>, options?: AssignOptions<Snapshot<S>>): void };

/** The plain data that the field `F` takes: its snapshot, in which structs may leave fields out. */
export type Plain<F> = F extends { assign(data: infer P, options?: never): void } ? P : F extends Field<infer V> ? V : never;

/** The plain data that a document or struct with this schema takes. */
export type Data<S extends Schema> = { readonly [K in keyof S]?: Plain<FieldOf<S[K]>> };

/** Options of `assign` and `update`. */
export interface AssignOptions<V> {
  /**
   * The snapshot that the data was made from, as in a form. Only what differs from it is written, so edits since then stay. A further
   * save with the same base writes only what differs from the last one.
   */
  base?: V;
}

/** Options of every field type. */
export interface FieldOptions {
  /**
   * The name in the stored data. Set it to the old name when you rename a field. Otherwise the old data seems to be gone, because
   * a field is identified by its name and its type.
   */
  key?: string;
}

/** Options of lists, and of the arrays in JSON. */
export interface ListOptions extends FieldOptions {
  /** The name of a field by which `assign` recognises items. Without it, `assign` goes by their content. */
  idKey?: string;
}

/** Options of all maps. */
export interface LargeOptions<L extends boolean> extends FieldOptions {
  /**
   * Makes snapshots of this map a `ReadonlyMap` instead of a plain object. Then a snapshot costs only what changed, however many keys
   * there are. Use it from some thousand keys on. The stored data is the same, so you can switch at any time.
   */
  large?: L;
}

/** Options of maps with a field under each key. */
export interface MapOptions<K extends KeyName, L extends boolean> extends LargeOptions<L> {
  /**
   * The type of the keys. Numbers can be integers up to 2^53, as in a Rust map with integer keys, or any other finite number.
   */
  keys?: K;
}

/** Options of field types that hold values. */
export interface ValueOptions<T extends Value> extends FieldOptions {
  /**
   * Checks whether a value has this type, because other replicas may have written anything. A value that fails is not shown, and
   * a notice reports it. Without a check, TypeScript trusts that all values have the type.
   */
  check?: (value: Value) => value is T;
}

/**
 * The type of `t.lwwMap`. It has two overloads because TypeScript infers no type argument once you name one, as in
 * `t.lwwMap<string>(…)`.
 */
export interface LwwMapType {
  <T extends Value>(options: ValueOptions<T> & Required<Pick<LargeOptions<true>, "large">>): LwwMapOf<T, true>;
  <T extends Value>(options?: ValueOptions<T> & LargeOptions<false>): LwwMapOf<T, false>;
}

type LwwMapOf<T extends Value, L extends boolean> = FieldType<LwwMap<T, L>, MapSnapshot<string, T, L>, Removable>;

function type<F, S, R extends Removable | Fixed>(
  kind: Kind,
  options: FieldOptions & { check?: (value: Value) => boolean; keys?: KeyName; large?: boolean } = {},
  inside: { item?: AnyType; fields?: Schema; whole?: boolean; json?: "merged" | "whole" } = {},
): FieldType<F, S, R> {
  return Object.freeze({ kind, ...options, ...inside });
}

const list = <T extends ItemType>(item: T, options?: ListOptions) =>
  type<ListField<FieldOf<T>, SnapshotOf<T>>, readonly SnapshotOf<T>[], Removable>("list", options, { item });

/** Containers nest at most this deep. */
const DEPTH_MAX = 24;

/** A struct has these itself, so no field of one may be called like that. */
const TAKEN = ["path", "snapshot", "subscribe"];

/** Refuses a schema that no document could keep. */
export function checkSchema(schema: Schema, inMap = false, depth = 0): void {
  const wrong = (what: string) => new CrdtError("SCHEMA", what);
  if (depth > DEPTH_MAX) throw wrong(`the schema is nested deeper than ${DEPTH_MAX} levels, or contains itself`);
  if (typeof schema !== "object" || schema === null) throw wrong("a schema is an object of field types, such as { title: t.text() }");
  const keys = new Set<string>();
  for (const [name, field] of Object.entries(schema)) {
    if (depth > 0 && TAKEN.includes(name)) {
      throw wrong(`"${name}" is reserved in structs: rename the field, with { key: "${name}" }`);
    }
    if (typeof field?.kind !== "string" || !(field.kind in KINDS)) throw wrong(`"${name}": expected a field type, such as t.text() or t.struct({ … })`);
    const { key = name } = field;
    if (keys.has(key)) throw wrong(`two fields are stored as "${key}": give "${name}" another key`);
    keys.add(key);
    checkType(name, field, inMap, depth);
  }
}

function checkType(name: string, field: AnyType, inMap: boolean, depth: number): void {
  if (inMap && !(REMOVABLE as readonly string[]).includes(field.kind)) {
    throw new CrdtError("SCHEMA", `"${name}": ${field.kind} cannot be used in a map, list or tree: use counter, orSet, ewFlag or map there`);
  }
  if (field.red && inMap) throw new CrdtError("SCHEMA", `"${name}": red cannot be used in a map or list: make all of that red, or use a growMap`);
  if (field.red && hasKind(field, ["boundedCounter"])) throw new CrdtError("SCHEMA", `"${name}": a boundedCounter cannot be red`);
  if (!["text", "number", undefined].includes(field.keys)) throw new CrdtError("SCHEMA", `"${name}": the option keys must be "text" or "number"`);
  if (field.fields) checkSchema(field.fields, inMap, depth + 1);
  const hasItems = field.kind === "list" || field.kind === "tree";
  if (hasItems && field.item?.fields && "id" in field.item.fields) {
    throw new CrdtError("SCHEMA", `"${name}": "id" is reserved in items of ${field.kind}s: rename the field, with { key: "id" }`);
  }
  if (field.idKey !== undefined && field.item?.fields && !Object.hasOwn(field.item.fields, field.idKey)) {
    throw new CrdtError("SCHEMA", `"${name}": the idKey "${field.idKey}" must name a field of the items`);
  }
  if ((field.item || field.whole || hasItems) && typeof field.item?.kind !== "string") {
    throw new CrdtError("SCHEMA", `"${name}": its items need a field type, such as t.struct({ … })`);
  }
  if (field.item) checkType(name, field.item, inMap || field.kind === "map" || hasItems, depth + 1);
}

/** @internal Whether a type, or one inside it, is of one of these kinds. */
export function hasKind(type: AnyType | undefined, kinds: readonly Kind[]): boolean {
  if (!type) return false;
  return kinds.includes(type.kind) || [type.item, ...Object.values(type.fields ?? {})].some((inner) => hasKind(inner, kinds));
}

const REMOVABLE = ["counter", "lwwRegister", "mvRegister", "ewFlag", "orSet", "map", "lwwMap", "struct", "text", "richText", "list", "tree"] satisfies Kind[];

/**
 * The field types. Each has the name of its Rust type, whose documentation lists costs and papers.
 *
 * ```ts
 * const schema = {
 *   stock: t.pnCounter(),
 *   title: t.lwwRegister<string>(),
 *   tags: t.orSet<string>(),
 *   cart: t.map(t.struct({ quantity: t.counter(), note: t.mvRegister<string>() })),
 * };
 * ```
 */
export const t = {
  /** A counter that only goes up. Concurrent counts add up. */
  gCounter: (options?: FieldOptions) => type<GCounter, number | bigint, Fixed>("gCounter", options),

  /** A counter that goes up and down. Concurrent counts add up. */
  pnCounter: (options?: FieldOptions) => type<PnCounter, number | bigint, Fixed>("pnCounter", options),

  /** A counter that never falls below 0, even if replicas count down while they are offline. */
  boundedCounter: (options?: FieldOptions) => type<BoundedCounter, number | bigint, Fixed>("boundedCounter", options),

  /**
   * A counter that can be used in a map. If its key is removed, only the counts that the removal had seen are lost. It stores
   * about 2 bytes for each count made in between those of others, so prefer {@link t.pnCounter} outside maps.
   */
  counter: (options?: FieldOptions) => type<Counter, number | bigint, Removable>("counter", options),

  /** A flag that is on if it is switched on and off at the same time. */
  ewFlag: (options?: FieldOptions) => type<Flag, boolean, Removable>("ewFlag", options),

  /** A flag that is off if it is switched on and off at the same time. It starts off, too. */
  dwFlag: (options?: FieldOptions) => type<Flag, boolean, Fixed>("dwFlag", options),

  /**
   * One value. If several are written at the same time, the one with the later clock wins on all replicas, and the others are
   * lost. A value that was written after another one was seen always replaces it, whatever the clocks say.
   */
  lwwRegister: <T extends Value>(options?: ValueOptions<T>) =>
    type<LwwRegister<T>, T | undefined, Removable>("lwwRegister", options),

  /** One value, or several if they were written at the same time. No value is lost, and the application decides. */
  mvRegister: <T extends Value>(options?: ValueOptions<T>) =>
    type<MvRegister<T>, readonly T[], Removable>("mvRegister", options),

  /** A set to which elements can only be added. */
  gSet: <T extends Value>(options?: ValueOptions<T>) => type<GrowSet<T>, readonly T[], Fixed>("gSet", options),

  /** A set that keeps an element if it is added and removed at the same time. */
  orSet: <T extends Value>(options?: ValueOptions<T>) => type<ValueSet<T>, readonly T[], Removable>("orSet", options),

  /** A set that removes an element if it is added and removed at the same time. */
  rwSet: <T extends Value>(options?: ValueOptions<T>) => type<ValueSet<T>, readonly T[], Fixed>("rwSet", options),

  /**
   * Text that several people type in at the same time. What each of them types stays together. A removal removes only the characters
   * that its replica had seen. For short values that are replaced as a whole, such as a name, use {@link t.lwwRegister}.
   */
  text: (options?: FieldOptions) => type<TextField, string, Removable>("text", options),

  /**
   * Text with marks, blocks, embeds and tables, for editors such as TipTap and Quill. Update the relay and all browser clients before
   * you use it.
   */
  richText: (options?: FieldOptions) => type<RichTextField, readonly Block[], Removable>("richText", options),

  /**
   * A list of fields. A removed item stays removed, even if it is edited at the same time. That edit is reported as a conflict.
   *
   * Each item has an `id` that never changes. Items can be moved. If an item is moved in two places at the same time, it ends in one of
   * them.
   */
  list,

  /** A second name of {@link t.list}. */
  wholeList: list,

  /**
   * Opens data that was stored with this type. Use {@link t.map} for new fields: neither type shows the data of the other.
   *
   * A key exists from `set` to `delete`, whatever its field is. If two replicas set one key at the same time, one of the fields is hidden.
   */
  wholeMap: <T extends FieldType<any, any, Removable>, const K extends KeyName = "text", const L extends boolean = false>(
    item: T,
    options?: MapOptions<K, L>,
  ) =>
    type<WholeMap<FieldOf<T>, SnapshotOf<T>, KeyOf<K>, NoInfer<L>>, MapSnapshot<KeyOf<K>, SnapshotOf<T>, NoInfer<L>>, Removable>(
      "map",
      options,
      { item, whole: true },
    ),

  /** Like {@link t.json}, but of two new objects or arrays at one place, one wins whole. Neither type reads the data of the other. */
  wholeJson: <T extends object = JsonObject>(options?: ListOptions) =>
    type<JsonField<NoInfer<T>>, NoInfer<T>, Removable>("map", options, { json: "whole" }),

  /**
   * A tree of fields with movable nodes and a bin (trash). Releases without this type ask for an update when they meet it, so update
   * servers and browser clients before you write to one.
   */
  tree: <T extends ItemType>(item: T, options?: FieldOptions) =>
    type<TreeField<FieldOf<T>, SnapshotOf<T>>, TreeSnapshot<SnapshotOf<T>>, Removable>("tree", options, { item }),

  /**
   * A map with a field under each key. If two replicas create one key at the same time, their fields merge.
   *
   * The key of a struct, a text or a container exists from its first edit to `delete`, and stays removed even if it is edited at the same
   * time. That edit is reported as a conflict. The key of a counter, a set, a flag or a register exists as long as that holds something,
   * and an edit that `delete` had not seen stays.
   *
   * Keys are strings, or numbers with `{ keys: "number" }`. Keys of the other type, which another program may have written, are kept and
   * passed on, but not shown.
   */
  map: <T extends FieldType<any, any, Removable>, const K extends KeyName = "text", const L extends boolean = false>(
    item: T,
    options?: MapOptions<K, L>,
  ) =>
    type<MapField<FieldOf<T>, SnapshotOf<T>, KeyOf<K>, NoInfer<L>>, MapSnapshot<KeyOf<K>, SnapshotOf<T>, NoInfer<L>>, Removable>(
      "map",
      options,
      { item },
    ),

  /**
   * A JSON object of any shape. Objects merge by key, and arrays by item. A short array of numbers is written as one value. It starts as
   * `{}`, and is not validated against `T`.
   */
  json: <T extends object = JsonObject>(options?: ListOptions) =>
    type<JsonField<NoInfer<T>>, NoInfer<T>, Removable>("map", options, { json: "merged" }),

  /**
   * A map from which no key can be removed, with a field of any type under each key, such as a {@link t.boundedCounter}. Keys are
   * as in a {@link t.map}.
   */
  growMap: <T extends AnyType, const K extends KeyName = "text", const L extends boolean = false>(item: T, options?: MapOptions<K, L>) =>
    type<GrowMap<FieldOf<T>, SnapshotOf<T>, KeyOf<K>, NoInfer<L>>, MapSnapshot<KeyOf<K>, SnapshotOf<T>, NoInfer<L>>, Fixed>("growMap", options, { item }),

  /**
   * A map from strings to values. If a key is written several times at the same time, the value with the later clock wins, and
   * the others are lost. A removal counts as a write.
   */
  lwwMap: ((options?: FieldOptions) => type("lwwMap", options)) as LwwMapType,

  /** A group of fields with fixed names. None can be named `path`, `snapshot` or `subscribe`, nor `id` in an item of a list or a tree. */
  struct: <S extends StructFields>(fields: S, options?: FieldOptions): StructType<S> => type("struct", options, { fields }),

  /**
   * A field that only `doc.commit` can edit, with all that is in it. Any other edit of it throws `SCHEMA`. Use it for data with a rule
   * that merging cannot keep, such as one owner for each name.
   *
   * The stored data is the same as without it, so a field can become red later. It prevents mistakes and is no access control: a
   * replica with another schema can still edit the field. It cannot be in a {@link t.map} or {@link t.list}, where an edit could
   * remove it, but it can hold them.
   */
  red: <T extends AnyType>(field: T): FieldType<FieldOf<T>, SnapshotOf<T>, Fixed> => Object.freeze({ ...(field as AnyType), red: true }),
};
