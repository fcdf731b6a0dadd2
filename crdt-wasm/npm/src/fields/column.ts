// Answers a long series of reads by key from one call of the wasm.
//
// A column is what one place holds in each entry of a container, such as the title of each card. It is read when many
// of its keys have been asked for, and follows the same reports as the snapshots do. It holds one place and not whole
// entries, as the rest of an entry may be far larger.
import type { Base } from "./base.js";
import type { Key } from "./tree.js";

/** Where the values of a column come from. A key without a value has `undefined`. */
export interface ColumnSource<V> {
  readColumn(): [keys: readonly unknown[], values: readonly unknown[]];
  readKey(key: Key): V | undefined;
}

/** So many reads without an edit between them make a series. A program that mixes both asks the wasm for each. */
const SERIES_MIN = 32;

/** The rows that a screen shows of a long list should not make a column due. */
const ASKED_MIN = 100;

/** To read so many entries at once costs about as much as to read one by itself. */
const ENTRIES_PER_READ = 8;

/** Even a short column follows this many changes. */
const CHANGES_MIN = 100;

/** A prime, so that a loop with several reads in its body does not give all turns to the same container. */
const TURN = 31;

const UNREAD = Symbol();

export class Column {
  #keys: readonly unknown[] = [];
  #values: readonly unknown[] = [];
  /** Made for the first key that is asked for out of order. */
  #indexes: Map<unknown, number> | undefined;
  #nextIndex = 0;
  /** The keys that have changed since it was read. Not there before that, and when nobody knows what has changed. */
  #changed: Map<unknown, unknown> | undefined;
  #asked = 0;
  #lastAsked: Key | undefined;
  #others: Map<unknown, Column> | undefined;

  /** Returns the column of a field of this one's structs, or with a number for a name, of another question. */
  below(name: Key): Column {
    let column = (this.#others ??= new Map()).get(name);
    if (!column) this.#others.set(name, (column = new Column()));
    return column;
  }

  /** Something else may be under this key now. */
  note(key: unknown): void {
    const changed = this.#changed;
    if (changed && changed.set(key, UNREAD).size > CHANGES_MIN + this.#keys.length / 2) this.#clear();
    this.#others?.forEach((column) => column.note(key));
  }

  /** Nobody knows what has changed. */
  forget(): void {
    this.#clear();
    this.#others?.forEach((column) => column.forget());
  }

  #clear(): void {
    this.#keys = this.#values = [];
    this.#changed = this.#indexes = undefined;
  }

  /** Counts a read, and returns whether there were enough to pay for reading all. A repeated key does not count. */
  isDue(key: Key): boolean {
    if (key !== this.#lastAsked) this.#asked++;
    this.#lastAsked = key;
    return this.#asked > ASKED_MIN;
  }

  get<V>(key: Key, source: ColumnSource<V> & Base<unknown>): V | undefined {
    if (this.#changed) this.#asked++;
    else if (this.isDue(key)) this.#read(source, key);

    const changed = this.#changed;
    if (!changed) return source.readKey(key);
    if (changed.size === 0 || !changed.has(key)) return this.#values[this.#indexOf(key)] as V | undefined;

    if (changed.get(key) === UNREAD) changed.set(key, source.readKey(key));
    return changed.get(key) as V | undefined;
  }

  #read(source: ColumnSource<unknown> & Base<unknown>, key: Key): void {
    [this.#keys, this.#values] = source.readColumn();
    this.#changed = new Map();
    // An iteration has got about this far.
    this.#nextIndex = this.#keys.slice(0, 2 * ASKED_MIN).indexOf(key);
    this.#asked = -this.#keys.length / ENTRIES_PER_READ;
    source.core.wasRead(this.#keys.length);
  }

  /** Returns the length for a missing key. An iteration finds each key behind the last one, and needs no hashing. */
  #indexOf(key: Key): number {
    const keys = this.#keys;
    if (this.#indexes) return this.#indexes.get(key) ?? keys.length;
    if (keys[this.#nextIndex] === key) return this.#nextIndex++;
    if (keys[0] === key) {
      this.#nextIndex = 1;
      return 0;
    }

    const indexes = (this.#indexes = new Map());
    for (let index = 0; index < keys.length; index++) indexes.set(keys[index], index);
    return this.#indexOf(key);
  }
}

/**
 * Counts a read in a container. If that may be answered from what was read earlier, it returns the object that follows
 * the container's changes, with its columns.
 */
export function readingAhead<C extends Base<unknown>>(container: C): (C & { columns: Column }) | undefined {
  const { core } = container;
  if (++core.readsInSeries < SERIES_MIN) return undefined;

  // Most containers inside entries are small, and to follow them costs more than to ask. The large ones soon get a turn.
  if (container.handle === undefined && !container.columns && core.readsInSeries % TURN !== 0) return undefined;
  if (!core.followsAll()) return undefined;

  const settled = container.settled();
  container.columns = settled.columns ??= new Column();
  return settled as C & { columns: Column };
}

/** Returns what a set or a map answers for a key, or the index that a list or a tree has for an id. */
export function lookUp<V>(container: ColumnSource<V> & Base<unknown>, key: Key): V | undefined {
  const settled = readingAhead(container);
  return settled ? settled.columns.below(Question.Key).get(key, settled) : container.readKey(key);
}

/** Drops the cached indexes of a list or a tree, because a change of one item may shift all others. */
export function forgetIndexes({ columns }: Base<unknown>): void {
  columns?.below(Question.Key).forget();
}

/** The names of the columns that belong to no field. */
export const enum Question {
  Key,
  Order,
  Snapshot,
}

/** Returns the entry of a list, tree or map that a field is or lies in, with only structs between them. */
export function entryAround(field: Base<unknown>): Base<unknown> {
  return field.up?.type.fields ? entryAround(field.up) : field;
}

/** Returns the value of a register, flag, counter or text. For an empty one it may return `undefined`. */
export function readLeaf<V>(leaf: ColumnSource<V> & Base<unknown>): V | undefined {
  const entry = entryAround(leaf);
  const container = entry.up && readingAhead(entry.up);
  if (!container) return leaf.readKey(leaf.name);

  entry.followMoves();
  return columnOf(leaf, entry, container.columns).get(entry.name, leaf);
}

function columnOf(field: Base<unknown>, entry: Base<unknown>, columns: Column): Column {
  return field === entry ? columns : columnOf(field.up as Base<unknown>, entry, columns).below(field.name);
}
