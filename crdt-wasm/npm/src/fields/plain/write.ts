// Schemas and plain data, as crdt-core takes them. What only JavaScript can get wrong is refused here.
import { type Bytes, isBytes, utf8, Writer } from "../../base/bytes.js";
import { CrdtError } from "../../base/errors.js";
import { isMap } from "../../base/foreign.js";
import { placed } from "../../base/path.js";
import { checkText, encodeValue, type Value, writeScalar, writeValue } from "../../base/values.js";
import { type Move, movedId } from "../../ffi/moves.js";
import { bytesOfId } from "../ids.js";
import { layoutOf, type Part } from "../layout.js";
import { Outlines, outlinesOf } from "../movable/data.js";
import { idsOfSnapshots } from "../order.js";
import { checkedBlocks, checkedText } from "../rich/assign.js";
import { type AnyType, type Kind, KINDS } from "../schema.js";
import { foundOf, isPlainObject, PLACES_MAX, type Spot } from "../spot.js";
import type { Key } from "../tree.js";
import { packedIds } from "./read.js";
import { Form } from "../../ffi/tables.js";

const BYTES_MAX = 256 << 20;
/** A longer string may not fit a value. */
const SHORT = 100_000;

/** The scalars that a field takes without a check, by its kind. */
const SCALARS_OF: Partial<Record<Kind, string>> = { ewFlag: "boolean", dwFlag: "boolean", text: "string" };

const NODE_KEYS = { data: encodeValue("data"), depth: encodeValue("depth"), id: encodeValue("id") };

/** Stands for an item that the base and the data share, by its index in the base. */
export class Same {
  constructor(readonly index: number) {}
}

export function shapeOf(root: AnyType): Bytes {
  const to = new Writer(BYTES_MAX);
  const write = ({ kind, whole, json, keys, red, idKey, item, fields }: AnyType): void => {
    to.byte(json ? (json === "whole" ? 0x82 : 0x81) : whole ? 0x80 : KINDS[kind]);
    to.byte(Number(keys === "number"));
    to.byte(Number(red ?? false));
    to.raw(encodeValue(idKey === undefined ? null : (item?.fields?.[idKey]?.key ?? idKey)));
    const inner = Object.entries(fields ?? (item ? { item } : {}));
    to.u32(inner.length);
    for (const [name, type] of inner) {
      to.block(utf8(type.key ?? name));
      write(type);
    }
  };
  write(root);
  return to.done();
}

export class DataWriter {
  readonly to = new Writer(BYTES_MAX);
  /** The rich texts in the data, by their numbers. */
  readonly rich: (readonly [Spot, unknown])[] = [];

  /** @param moves are given for a base. It has ids, and may hold what could not be written here. */
  constructor(readonly moves?: readonly Move[]) {}

  write(at: Spot, data: unknown): this {
    if (data === undefined) this.to.byte(Form.Absent);
    else if (at.isTooDeep) throw at.refusal(TOO_DEEP);
    else if (!at.type.json) this.#typed(at, data);
    else this.json(at, isMap(data) ? Object.fromEntries(data) : isPlainObject(data) ? data : at.entries(data));
    return this;
  }

  #typed(at: Spot, data: unknown): void {
    switch (at.type.kind) {
      case "struct":
        return this.#struct(at, isPlainObject(data) ? data : Object.fromEntries(at.entries(data)));
      case "ewFlag":
      case "dwFlag":
        if (typeof data !== "boolean") throw at.expected("a boolean", data);
        return this.any(data);
      case "lwwRegister":
        return this.#value(at, data);
      case "mvRegister":
        return this.#list(at.array(data), (value) => this.#value(at, value));
      case "gSet":
      case "orSet":
      case "rwSet":
        return this.#list(at.array(data), (element, index) => this.#value(at.below(index), element));
      case "text":
        return this.any(this.moves && typeof data === "string" ? data : checkedText(at, data));
      case "richText":
        this.to.byte(Form.Foreign);
        this.to.u32(this.rich.push([at, data]) - 1);
        return this.any(this.moves ? data : checkedBlocks(at, data, 0));
      case "list":
        return this.#items(at, data);
      case "tree":
        return this.#tree(data instanceof Outlines ? data : outlinesOf(at, data));
      case "map":
      case "growMap":
      case "lwwMap":
        return this.#entries(at, at.entries(data));
      default:
        if (typeof data !== "bigint" && !Number.isSafeInteger(data)) throw at.expected("an integer", data);
        return this.#value(at, data);
    }
  }

  #value(at: Spot, data: unknown, what: "value" | "key" = "value"): void {
    this.to.raw(this.moves ? at.encoded(data, what) : at.checked(data, what));
  }

  /** Writes a short scalar that a field of this type takes for certain. Returns false for all other data, which needs a place. */
  #scalar({ kind, check }: AnyType, data: unknown): boolean {
    const fits = kind === "lwwRegister" ? !check : SCALARS_OF[kind] === typeof data;
    return fits && writeScalar(data, this.to);
  }

  #items(list: Spot, data: unknown): void {
    if (!Array.isArray(data)) throw list.expected("an array", data);
    const type = list.type.item as AnyType;
    const mayBeScalar = !type.fields && list.hasRoom;
    this.#list(data, (item, index) => {
      if (!(mayBeScalar && this.#scalar(type, item))) this.write(list.below(index, type), item);
    });
  }

  #entries(map: Spot, data: Map<Key, unknown>): void {
    const count = this.#beginMap();
    const keys = map.type.keys === "number" ? "number" : "string";
    let written = 0;
    for (const [key, value] of data) {
      if (value === undefined) continue;
      const at = map.below(key);
      if (typeof key !== keys) throw at.expected(`a ${keys} as the key`, key);
      if (!map.hasRoom || !writeScalar(key, this.to)) this.#value(at, key, "key");
      if (map.type.kind === "lwwMap") this.#value(at, value);
      else this.write(at, value);
      written++;
    }
    this.to.setU32(count, written);
  }

  #struct(at: Spot, data: object): void {
    this.to.byte(Form.Struct);
    const count = this.to.later();
    const { byName, sorted } = layoutOf(at.type);
    const { hasRoom } = at;
    const given = data as Record<string, unknown>;
    for (const name of Object.keys(given)) {
      if (!byName.has(name) && given[name] !== undefined && !this.moves) throw at.below(name).refusal("the schema has no such field");
    }

    let written = 0;
    for (const { name, type, encodedKey } of sorted) {
      if (!Object.prototype.propertyIsEnumerable.call(given, name)) continue;
      const value = given[name];
      if (value === undefined && type.kind !== "lwwRegister") continue;
      this.to.raw(encodedKey);
      if (!(hasRoom && this.#scalar(type, value))) this.#field(at, given, name);
      written++;
    }
    this.to.setU32(count, written);
  }

  /** If several fields are refused, the error is that of the first in the data. They are written in another order. */
  #field(struct: Spot, given: Record<string, unknown>, name: string): void {
    const { byName, sorted } = layoutOf(struct.type);
    const part = byName.get(name) as Part;
    try {
      this.write(struct.below(name, part.type), given[name]);
    } catch (error) {
      const unwritten = new Set(sorted.slice(sorted.indexOf(part) + 1));
      const names = Object.keys(given);
      for (const earlier of names.slice(0, names.indexOf(name))) {
        if (unwritten.has(byName.get(earlier) as Part)) this.write(struct.below(earlier, byName.get(earlier)?.type), given[earlier]);
      }
      throw error;
    }
  }

  #tree({ tops }: Outlines): void {
    const { to } = this;
    to.setU32(this.#beginMap(), tops.length);
    for (const [top, rows] of tops) {
      this.any(top);
      this.#list(rows, (row) => {
        to.setU32(this.#beginMap(), "data" in row ? 3 : 2);
        if ("data" in row) {
          to.raw(NODE_KEYS.data);
          this.write(row.at, row.data);
        }
        to.raw(NODE_KEYS.depth);
        this.any(row.depth);
        to.raw(NODE_KEYS.id);
        this.any(row.id ?? null);
      });
    }
  }

  /** Returns where the number of its entries goes. */
  #beginMap(): number {
    this.to.byte(Form.Map);
    return this.to.later();
  }

  #list<T>(items: readonly T[], write: (item: T, index: number) => void): void {
    const { to, moves } = this;
    const ids = moves && idsOfSnapshots.get(items);
    const isPacked = ids !== undefined && ids === packedIds[items.length];
    to.byte(isPacked ? Form.Packed : Form.List);
    to.u32(items.length);
    for (let index = 0; index < items.length; index++) {
      const item = items[index] as T;
      if (item instanceof Same) {
        to.byte(Form.Same);
        to.u32(item.index);
      } else write(item, index);
    }
    if (isPacked) return;
    to.u32(ids?.length ?? 0);
    if (ids) for (const id of ids) to.raw(bytesOfId(moves.reduce(movedId, id)));
  }

  /** A value of JSON, for a place so many steps below this one. */
  json(at: Spot, data: unknown, steps: readonly Key[] = []): void {
    const way = [...steps];
    try {
      this.any(data, way, this.moves ? undefined : PLACES_MAX - at.steps);
    } catch (error) {
      throw placed(error, [...at.shownPath, ...way]);
    }
  }

  /** After an error, `way` leads to the refused part. With `stepsMax`, the data must be JSON. */
  any(data: unknown, way: Key[] = [], stepsMax?: number): void {
    if (way.length > (stepsMax ?? 3 * PLACES_MAX)) throw new CrdtError("BAD_VALUE", TOO_DEEP);
    if (writeScalar(data, this.to)) return;
    if (typeof data === "string" && data.length > SHORT) {
      this.to.byte(Form.Text);
      this.to.block(utf8(checkText(data)));
    } else if (typeof data === "number" || typeof data === "string") writeValue(data, this.to, way);
    else if (Array.isArray(data)) this.#list(data, (item, index) => this.#below(index, item, way, stepsMax));
    else if (isPlainObject(data)) this.#object(data, way, stepsMax);
    else if (stepsMax === undefined && (data === undefined || typeof data === "bigint" || isBytes(data))) writeValue((data ?? null) as Value, this.to, way);
    else throw new CrdtError("BAD_VALUE", `expected JSON, not ${foundOf(data)}`);
  }

  #object(data: object, way: Key[], stepsMax: number | undefined): void {
    const count = this.#beginMap();
    let written = 0;
    for (const key of Object.keys(data)) {
      const value = (data as Record<string, unknown>)[key];
      if (value === undefined) continue;
      this.#below(key, value, way, stepsMax);
      written++;
    }
    this.to.setU32(count, written);
  }

  #below(step: Key, data: unknown, way: Key[], stepsMax: number | undefined): void {
    way.push(step);
    if (typeof step === "string" && !writeScalar(step, this.to)) this.to.raw(encodeValue(step, "key"));
    this.any(data, way, stepsMax);
    way.pop();
  }
}

const TOO_DEEP = "nested too deep, or contains itself";
