import { CrdtError, type CrdtErrorCode } from "../base/errors.js";
import { isMap } from "../base/foreign.js";
import type { Path } from "../base/field.js";
import { placed, spell } from "../base/path.js";
import { decodeValue, depthOf, encodeValue, type Value } from "../base/values.js";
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

/** Below keys with fewer characters than this, a short scalar stays far from that limit. */
const KEY_CHARS_MAX = 100_000;
/** No number takes more characters. */
const NUMBER_CHARS = 24;

/** A place that plain data is meant for, which checks that data. It need not exist yet. Its path is made only when it is needed. */
export class Spot {
  // Declared, not defined: the engine would fill each with nothing before it is set.
  declare readonly core: Core;
  declare readonly type: AnyType;
  declare readonly up: Spot | undefined;
  declare readonly name: Key;
  /** The length of its path. */
  declare readonly steps: number;
  /** How many containers are around it in the bytes, and around the places in it. */
  declare readonly levels: number;
  declare readonly innerLevels: number;
  /** At most so many characters make up its path. */
  declare readonly chars: number;
  /** Its path in the data, if that is not the one in the document. */
  declare readonly pathInData: (() => Path) | undefined;

  constructor(core: Core, type: AnyType, up: Spot | undefined, name: Key, pathInData?: () => Path) {
    this.core = core;
    this.type = type;
    this.up = up;
    this.name = name;
    this.pathInData = pathInData;
    if (up) {
      this.steps = up.steps + 1;
      this.levels = up.innerLevels;
      this.chars = up.chars + ((name as string).length ?? NUMBER_CHARS);
    } else {
      this.steps = this.levels = this.chars = 0;
    }
    this.innerLevels = this.levels + levelsOf(type);
  }

  static of(field: Base<unknown>): Spot {
    field.followMoves();
    return new Spot(field.core, field.type, field.up && Spot.of(field.up), field.name);
  }

  below(name: Key, type = this.type.item ?? this.type): Spot {
    return new Spot(this.core, type, this, name);
  }

  /** The same place, under another path in errors. */
  shownAs(pathInData: () => Path): Spot {
    return new Spot(this.core, this.type, this.up, this.name, pathInData);
  }

  get path(): readonly Key[] {
    return this.up ? [...this.up.path, this.name] : [];
  }

  get shownPath(): Path {
    return this.pathInData?.() ?? (this.up ? [...this.up.shownPath, this.name] : []);
  }

  get isTooDeep(): boolean {
    return this.steps > PLACES_MAX || this.innerLevels > LEVELS_MAX;
  }

  /** Whether a short scalar one step below it is within all limits. */
  get hasRoom(): boolean {
    return this.steps < PLACES_MAX && this.innerLevels < LEVELS_MAX - 1 && this.chars < KEY_CHARS_MAX;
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
    const weight = what === "key" ? 0 : bytes.length;
    if (weight + 3 * this.chars > ENTRY_BYTES_MAX && weight + 3 * this.path.join("").length > ENTRY_BYTES_MAX) throw this.refusal(`with its path, the ${what} takes more than ${ENTRY_BYTES_MAX} bytes`, "TOO_LARGE");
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
    if (this.type.keys !== "number") return new Map(Object.entries(data));
    return new Map(Object.entries(data).map(([key, value]) => [String(Number(key)) === key ? Number(key) : key, value]));
  }
}

/** What some data is, for a message. */
export function foundOf(data: unknown): string {
  if (typeof (data as Partial<Base<unknown>> | null)?.snapshot === "function") return "a field: pass its snapshot()";
  return data === null ? "null" : typeof data === "object" ? (data.constructor?.name ?? "Object") : typeof data;
}

const levelsOf = ({ kind, whole }: AnyType) => (kind === "list" || kind === "tree" ? 2 : whole ? 3 : 1);

/** A plain object of another window has another prototype, of which nothing is above. */
export const isPlainObject = (data: unknown): data is object => typeof data === "object" && data !== null && !Array.isArray(data) && Object.getPrototypeOf(Object.getPrototypeOf(data) ?? data) === null;
