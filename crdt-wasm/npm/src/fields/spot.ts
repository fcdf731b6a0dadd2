import { isBytes } from "../base/bytes.js";
import { CrdtError, type CrdtErrorCode } from "../base/errors.js";
import { isMap } from "../base/foreign.js";
import type { Path } from "../base/field.js";
import { placed, spell } from "../base/path.js";
import { decodeValue, encodeValue, type Value } from "../base/values.js";
import type { Base } from "./base.js";
import type { Core } from "./core.js";
import type { AnyType } from "./schema.js";
import { TreeMap } from "./snapshot.js";
import type { Key } from "./tree.js";

/** The limits of the seam: steps of a path, levels in a value, and levels of both in the bytes. */
export const PLACES_MAX = 32;
const [VALUE_LEVELS_MAX, LEVELS_MAX] = [31, 64];
/** A write takes at most 512 KiB with its path. This leaves room for the places of list items on that. */
const ENTRY_BYTES_MAX = 480 << 10;

/** Which container a value of JSON is, if any. */
function containerOf(value: unknown): "map" | "list" | undefined {
  return typeof value !== "object" || value === null ? undefined : Array.isArray(value) ? "list" : "map";
}

/** A place that plain data is meant for, which checks that data. It need not exist yet. */
export class Spot {
  constructor(
    readonly core: Core,
    readonly type: AnyType,
    readonly path: readonly Value[],
    /** How many containers are around it in the bytes. */
    readonly levels: number,
    /** Its path in the data, if that is not the one in the document. */
    readonly pathInData?: () => Path,
  ) {}

  static of(field: Base<unknown>): Spot {
    let levels = 0;
    for (let { up } = field; up; up = up.up) levels += levelsOf(up.type);
    return new Spot(field.core, field.type, field.path, levels);
  }

  below(name: Key, type = this.type.item ?? this.type): Spot {
    const pathInData = this.pathInData && (() => [...this.shownPath, name]);
    return new Spot(this.core, type, [...this.path, name], this.levels + levelsOf(this.type), pathInData);
  }

  /** The same place, under another path in errors. */
  shownAs(pathInData: () => Path): Spot {
    return new Spot(this.core, this.type, this.path, this.levels, pathInData);
  }

  get shownPath(): Path {
    return this.pathInData?.() ?? this.path;
  }

  get isTooDeep(): boolean {
    return this.path.length > PLACES_MAX || this.levels + levelsOf(this.type) > LEVELS_MAX;
  }

  refusal(why: string, code: CrdtErrorCode = "BAD_VALUE", options: { cause?: unknown } = {}): CrdtError {
    return new CrdtError(code, `${spell(this.shownPath) || "the document"}: ${why}`, options);
  }

  expected(what: string, data: unknown): CrdtError {
    return this.refusal(`expected ${what}, not ${foundOf(data)}`);
  }

  encoded(data: unknown, what: "value" | "key"): Uint8Array {
    try {
      return encodeValue(data as Value, what);
    } catch (error) {
      throw placed(error, this.shownPath);
    }
  }

  /** The bytes of a value or key that can be written here. */
  checked(data: unknown, what: "value" | "key"): Uint8Array {
    const bytes = this.encoded(data, what);
    const weight = this.path.reduce((sum: number, step) => sum + 3 * String(step).length, what === "key" ? 0 : bytes.length);
    if (weight > ENTRY_BYTES_MAX) throw this.refusal(`with its path, the ${what} takes more than ${ENTRY_BYTES_MAX} bytes`, "TOO_LARGE");
    const value = typeof data === "object" ? decodeValue(bytes) : (data as Value);
    if (depthOf(value) > Math.min(VALUE_LEVELS_MAX, LEVELS_MAX - 1 - this.levels)) throw this.refusal("nested too deep");
    if (what === "value" && this.#failsCheck(value)) throw this.refusal("the value fails the check of the schema");
    return bytes;
  }

  /** A checked copy of a value or key. */
  value(data: unknown, what: "value" | "key" = "value"): Value {
    return decodeValue(this.checked(data, what));
  }

  #failsCheck(value: Value): boolean {
    try {
      return this.type.check ? !this.type.check(value) : false;
    } catch (cause) {
      throw this.refusal(`the check of the schema threw ${String(cause)}`, "BAD_VALUE", { cause });
    }
  }

  array(data: unknown = []): readonly unknown[] {
    if (!Array.isArray(data)) throw this.expected("an array", data);
    // Holes become `undefined`.
    return Array.from(data);
  }

  entries(data: unknown = {}): Map<Key, unknown> {
    if (isMap(data) || data instanceof TreeMap) {
      for (const key of data.keys()) if (typeof key !== "string" && typeof key !== "number") throw this.expected("strings or numbers as keys", key);
      return new Map(data as Map<Key, unknown>);
    }
    if (!isPlainObject(data)) throw this.expected("a plain object", data);
    const isNumber = (key: string) => this.type.keys === "number" && String(Number(key)) === key;
    return new Map(Object.entries(data).map(([key, value]) => [isNumber(key) ? Number(key) : key, value]));
  }
}

/** What some data is, for a message. */
export function foundOf(data: unknown): string {
  if (typeof (data as Partial<Base<unknown>> | null)?.snapshot === "function") return "a field: pass its snapshot()";
  return data === null ? "null" : typeof data === "object" ? (data.constructor?.name ?? "Object") : typeof data;
}

const levelsOf = ({ kind, whole }: AnyType) => (kind === "list" || kind === "tree" ? 2 : whole ? 3 : 1);

function depthOf(value: Value): number {
  if (!containerOf(value) || isBytes(value)) return 0;
  return 1 + Object.values(value as object).reduce((most: number, inner) => Math.max(most, depthOf(inner)), 0);
}

/** A plain object of another window has another prototype, of which nothing is above. */
export const isPlainObject = (data: unknown): data is object => containerOf(data) === "map" && Object.getPrototypeOf(Object.getPrototypeOf(data) ?? data) === null;
