// Gathers the edits that fill new items field by field, so that all of them cross into the wasm in one call.
// `crdt-wasm/src/open_rows.rs` takes them.
//
// Rows are the encoded data of new items (see `crdt-core/src/state/rows.rs`). A container's content there is its body, which
// `END` closes. Each write takes a dot: the next counter of this replica, which also makes the id of an item.
//
// Rows list the writes in their order, and name each place once. So an edit is gathered only if it adds something small to an empty
// place in the newest item. For all others, the methods return false. The caller then makes the edit as usual, which ends the rows.
import { type Bytes, Writer } from "../../base/bytes.js";
import { decodeValue, depthOf, isNested, writeScalar, writeValue } from "../../base/values.js";
import type { Base } from "../base.js";
import { type Layout, layoutOf, type Part } from "../layout.js";
import { type AnyType, hasCreatedKeys } from "../schema.js";
import { END, NULL, tagOf } from "./tags.js";

/** Within these limits and those of the wasm, nothing can refuse an edit later. */
const LEVELS_MAX = 8;
const VALUE_BYTES_MAX = 16 << 10;
const TEXT_LENGTH_MAX = 16 << 10;
const KEY_BYTES_MAX = 1 << 10;
const BYTES_MAX = 4 << 20;

type Field = Base<unknown>;

/** A container whose body has not ended yet. */
interface Level {
  readonly field: Field;
  readonly up: Level | undefined;
  /** How many bodies have not ended in it and around it. A list counts twice, for its newest item. */
  readonly bodies: number;
  readonly layout: Layout | undefined;
  /** The names, keys or elements that it has. A list has none. */
  readonly names: Set<string | number> | undefined;
  /** The name of its newest item, while that is empty. */
  emptyItem: string | number | undefined;
  /** The length of a list, and the index at which the next row would stand. */
  length: number;
  nextIndex: number | undefined;
}

/** What the wasm says of the container of a new item. */
export interface Opening {
  readonly nextCounter: number;
  readonly length: number;
  /** Where another item of a list can follow that one. */
  readonly nextIndex: number | undefined;
}

const depths = new WeakMap<AnyType, number>();

/** Returns how deeply a type nests, counting itself, to compare with `LEVELS_MAX`. The result is cached. */
function depthOfType(type: AnyType): number {
  let depth = depths.get(type);
  if (depth === undefined) {
    const inner = type.item ? [type.item] : Object.values(type.fields ?? {});
    depth = 1 + Math.max(0, ...inner.map(depthOfType));
    depths.set(type, depth);
  }
  return depth;
}

/** Whether the items of this container are shallow enough. */
export const takesOpenRows = (container: Field): boolean => depthOfType(container.type) <= LEVELS_MAX;

/** Returns true if an encoded value is so short and shallow that the wasm cannot refuse it later. */
function isSmallValue(value: Uint8Array): boolean {
  return value.length <= VALUE_BYTES_MAX && (!isNested(value) || depthOf(decodeValue(value)) <= LEVELS_MAX);
}

/** Returns true if two field objects stand for the same place. Several objects may exist for one. */
function isSamePlace(one: Field | undefined, other: Field | undefined): boolean {
  return one === other || (one?.type === other?.type && one?.name === other?.name && isSamePlace(one?.up, other?.up));
}

/**
 * Returns true if the children of this container come into being by a write, as in a struct or a map. Items must be
 * added first, and so must the keys of structs, texts and containers.
 */
const isMadeByWrites = (type: AnyType): boolean =>
  type.kind === "struct" || (type.kind === "map" && !hasCreatedKeys(type));

export class OpenRows {
  readonly #to = new Writer(Infinity);
  readonly #idPrefix: string;
  /** The outermost container that is open, and the innermost one. */
  readonly #root: Level;
  #level: Level;
  #nextCounter: number;
  /** Where the second item begins. */
  #split: number | undefined;

  /** An edit that was declined halfway, or that a full stack has interrupted, ends the rows as they were after the edit before. */
  #hasEnded = false;
  /** The length of the rows after the last complete edit, and the number of bodies that were open then. */
  #completeLength = 0;
  #completeBodies = 0;

  /** Begins with an empty item that the document has already. */
  constructor(container: Field, item: string | number, { nextCounter, length, nextIndex }: Opening) {
    this.#idPrefix = `${container.core.writer}:`;
    this.#level = this.#root = {
      field: container,
      up: undefined,
      bodies: 2,
      layout: undefined,
      names: undefined,
      emptyItem: item,
      length,
      nextIndex,
    };
    this.#nextCounter = nextCounter;
  }

  /** Adds the value of a register, or the amount of a counter. A text takes one dot for each of its characters. */
  addScalar(field: Field, value: unknown, dots = 1): boolean {
    return (
      this.#beginEdit() &&
      this.#writeHead(field) &&
      (writeScalar(value, this.#to) || this.#writeString(value)) &&
      this.#finishEdit(dots)
    );
  }

  /**
   * Writes a string that `writeScalar` has declined. Returns false for other data, a long string, or half a surrogate
   * pair.
   */
  #writeString(value: unknown): boolean {
    if (typeof value !== "string" || value.length > TEXT_LENGTH_MAX || !value.isWellFormed()) return false;
    writeValue(value, this.#to, []);
    return true;
  }

  /** Adds any value of a register. */
  addEncoded(register: Field, value: Uint8Array): boolean {
    if (!isSmallValue(value) || !this.#beginEdit() || !this.#writeHead(register)) return false;
    this.#to.raw(value);
    return this.#finishEdit(1);
  }

  addFlag(flag: Field, isOn: boolean): boolean {
    return isOn ? this.#beginEdit() && this.#writeHead(flag) && this.#finishEdit(1) : this.#isEmpty(flag);
  }

  /** Adds an element to a set, or with a value an entry to a map of values. */
  addElement(container: Field, element: Uint8Array, value?: Uint8Array): boolean {
    if (!isSmallValue(element) || (value && !isSmallValue(value)) || !this.#beginEdit()) return false;
    const names = this.#enter(container)?.names;
    if (!names || names.size === names.add(element.toHex()).size) return false;

    this.#to.raw(element);
    if (value) this.#to.raw(value);
    return this.#finishEdit(1);
  }

  /** Adds an item to a list, and returns its id. With a value, the item is a register that holds that. */
  addItem(list: Field, index: number, value?: Uint8Array): string | undefined {
    if ((value && !isSmallValue(value)) || !this.#beginEdit()) return undefined;
    const level = this.#enter(list);
    if (level?.nextIndex !== index) return undefined;

    const to = this.#to;
    if (level.length > 0) to.byte(END);
    if (this.#split === undefined && level === this.#root) this.#split = to.length;
    to.byte(NULL);

    const id = this.#idPrefix + this.#nextCounter++;
    level.emptyItem = id;
    level.length++;
    level.nextIndex++;
    if (value) {
      this.#beginContent(level, list.type.item as AnyType);
      to.raw(value);
    }
    this.#finishEdit(Number(value !== undefined));
    return id;
  }

  /** Returns the length of a list, if the rows know it. */
  lengthOf(list: Field): number | undefined {
    if (this.#hasEnded) return undefined;
    return this.#levelOf(list)?.length ?? (this.#isEmpty(list) ? 0 : undefined);
  }

  /** Returns the content of the first item, and from `split` on the items behind it. Returns nothing if no edit was gathered. */
  done(): { bytes: Bytes; split: number } | undefined {
    if (this.#completeLength === 0) return undefined;
    const bytes = new Uint8Array(this.#completeLength + this.#completeBodies).fill(END);
    bytes.set(this.#to.done().subarray(0, this.#completeLength));

    const split = this.#split !== undefined && this.#split < this.#completeLength ? this.#split : bytes.length - 1;
    return { bytes, split };
  }

  /**
   * Starts an edit, or returns false if the rows have ended. The rows count as ended until `#finishEdit`, so an edit
   * that stops halfway needs no cleanup.
   */
  #beginEdit(): boolean {
    if (this.#hasEnded) return false;
    return (this.#hasEnded = true);
  }

  /** Completes an edit that has taken so many dots. More edits may follow, unless the rows are full. */
  #finishEdit(dots: number): true {
    this.#nextCounter += dots;
    this.#completeLength = this.#to.length;
    this.#completeBodies = this.#level.bodies;
    this.#hasEnded = this.#completeLength > BYTES_MAX;
    return true;
  }

  /** Returns the level of a container if its body is still open. */
  #levelOf(container: Field): Level | undefined {
    if (container === this.#root.field) return this.#root;

    // No type lies in itself, so at most one level has this one.
    let level: Level | undefined = this.#level;
    while (level && level.field.type !== container.type) level = level.up;
    return level && (level.field === container || isSamePlace(level.field, container)) ? level : undefined;
  }

  /** Whether a place lies in the newest item, and nothing was written in it. */
  #isEmpty({ up, name }: Field): boolean {
    if (!up || this.#hasEnded) return false;
    const level = this.#levelOf(up);

    // In an open struct or map, a place is empty until its name is written. In a list, only the newest item can be.
    if (level) return level.names ? !level.names.has(name) : level.emptyItem === name;
    // The parent is not open. If it is an empty struct or map, all places in it are empty, too.
    return isMadeByWrites(up.type) && this.#isEmpty(up);
  }

  /**
   * Writes all that comes before the body of a place: the heads of the containers around it that are not open yet, and
   * its own name and tag. Returns false unless the place is empty, and lies in the newest item.
   */
  #writeHead({ up, name, key, type }: Field): boolean {
    const level = up === this.#level.field ? this.#level : up && this.#enter(up, isMadeByWrites(up.type));
    if (!level) return false;

    const { names, layout } = level;
    // A container without names holds items, and only its newest one can take content. Elsewhere a name must be new.
    if (!names) return level.emptyItem === name && this.#beginContent(level, type);
    if (names.size === names.add(name).size || key.length > KEY_BYTES_MAX) return false;
    if (layout) {
      this.#to.raw((layout.byName.get(name as string) as Part).rowHead);
    } else {
      this.#to.raw(key);
      this.#to.byte(tagOf(type));
    }
    return true;
  }

  /**
   * Begins the content of a container's newest item. An item is a map whose only key is null, so this writes that key
   * and a tag.
   */
  #beginContent(container: Level, type: AnyType): true {
    container.emptyItem = undefined;
    this.#to.byte(NULL);
    this.#to.byte(tagOf(type));
    return true;
  }

  /**
   * Makes a container the innermost level, closing the bodies inside it. If it is not open yet, it is opened, provided
   * that it is empty and `mayBeEmpty` is set. Otherwise this returns nothing.
   */
  #enter(container: Field, mayBeEmpty = true): Level | undefined {
    const level = this.#levelOf(container);
    if (!level) return mayBeEmpty && this.#writeHead(container) ? this.#open(container) : undefined;

    for (let left = this.#level.bodies - level.bodies; left > 0; left--) this.#to.byte(END);
    return (this.#level = level);
  }

  /** Starts the body of a container whose head was just written, and makes it the innermost level. */
  #open(field: Field): Level {
    const { type } = field;
    const layout = type.fields && layoutOf(type);

    // The number of fields only tells the wasm how much room to make.
    if (layout) this.#to.byte(Math.min(layout.sorted.length, 0xff));

    const up = this.#level;
    const names = type.kind === "list" ? undefined : new Set<string | number>();
    const bodies = up.bodies + (names ? 1 : 2);
    return (this.#level = { field, up, bodies, layout, names, emptyItem: undefined, length: 0, nextIndex: 0 });
  }
}
