// Answers a long series of reads from one call of the wasm. `crdt-wasm/src/column.rs` has the bytes.
//
// A column is what one place holds in each entry of a container, such as the title or the tags of each card. If there
// are more containers on the way to that place, each entry has a table of its own. A column is read when many of its
// keys have been asked for, and follows the same reports as the snapshots do. It holds one place and not whole entries,
// as the rest of an entry may be far larger.
import { type Reader, Writer } from "../base/bytes.js";
import { readValue } from "../base/values.js";
import { StepType } from "../ffi/tables.js";
import { answerOf, seam } from "../ffi/wasm.js";
import type { Base } from "./base.js";
import type { Entries } from "./entries.js";
import { readId } from "./ids.js";
import { NULL } from "./rows/tags.js";
import { NO_ENTRIES, Table } from "./table.js";
import type { Key } from "./tree.js";

type Field = Base<unknown>;

/** A field that decodes the answer of `read`, which has `length` bytes. A container makes a table of it. */
export type Decoding<V> = Field & { decode(from: Reader, length: number): V };

/** The object that follows the changes of a container. */
type Followed<C> = C & { columns: Column };

/** The names of the columns that belong to no field of a struct. */
export const enum Question {
  Content,
  Size,
  EachEntry,
  Key,
  Order,
  Snapshot,
}

/** What a column has for each key. */
const enum Holds {
  Value,
  /** A text or a snapshot, which may be long. */
  Data,
  Table,
}

/** No column has the answer, so the field has to ask the wasm. */
export const UNREAD = Symbol();

/** So many reads without an edit between them make a series. A program that mixes both asks the wasm for each. */
const SERIES_MIN = 32;

/** The rows that a screen shows of a long list should not make a column due. */
const ASKED_MIN = 100;

/** For single values, this is enough where the program goes through all entries. */
const ASKED_IN_SCAN_MIN = 2;

/** To read so many entries at once costs about as much as to read one by itself. */
const ENTRIES_PER_READ = 8;

/** A prime, so that a loop with several reads in its body does not give all turns to the same container. */
const TURN = 31;

export class Column {
  /** Not there before it is read, and when nobody knows what has changed. */
  #table: Table | undefined;
  /** The keys that have changed since it was read. */
  readonly #changed = new Set<unknown>();
  /** How many more reads of those keys cost less than reading all again. */
  #missesLeft = 0;
  /** Reads raise it, and reading all lowers it by what that costs. */
  #asked = 0;
  #lastAsked: Key | undefined;
  /** The first different keys that were asked for. */
  #firstKeys: Set<Key> | undefined;
  #others: Map<Key, Column> | undefined;
  /** The column of the container itself, from which all others descend. */
  readonly #top: Column;
  /** Whether the program has begun to go through all entries since the last change. */
  isScanned = false;

  constructor(top?: Column) {
    this.#top = top ?? this;
  }

  /** Returns the column of a field of this one's structs, or of a {@link Question}. */
  below(name: Key): Column {
    let column = (this.#others ??= new Map()).get(name);
    if (!column) this.#others.set(name, (column = new Column(this.#top)));
    return column;
  }

  /** Something else may be under this key now. */
  note(key: unknown): void {
    this.isScanned = false;
    if (this.#table && this.#changed.add(key).size > this.#missesLeft) this.#table = undefined;
    this.#others?.forEach((column) => column.note(key));
  }

  /** Nobody knows what has changed. */
  forget(): void {
    this.isScanned = false;
    this.#table = undefined;
    this.#others?.forEach((column) => column.forget());
  }

  get(key: Key): unknown {
    if (!this.#table || (this.#changed.size > 0 && this.#changed.has(key))) return UNREAD;
    this.#asked++;
    return this.#table.get(key);
  }

  /** Counts a read that it could not answer, and returns whether there were enough to pay for reading all. */
  isDue(key: Key, holds = Holds.Data): boolean {
    if (key !== this.#lastAsked) {
      this.#lastAsked = key;
      this.#asked++;
      this.#missesLeft--;
    }
    if (this.#table && this.#missesLeft > 0) return false;

    const askedMin = this.#top.isScanned && holds === Holds.Value ? ASKED_IN_SCAN_MIN : ASKED_MIN;
    // A loop over two long lists side by side is no reason to read all other lists.
    if (holds === Holds.Table && (this.#firstKeys ??= new Set()).size <= ASKED_MIN) {
      if (this.#firstKeys.add(key).size <= ASKED_MIN) return false;
    }
    return this.#asked > askedMin;
  }

  /** Takes a table of `count` values in all, and returns that of a key. */
  take(table: Table, count: number, key: Key): unknown {
    this.#table = table;
    this.#changed.clear();
    this.#asked = -count / ENTRIES_PER_READ;
    this.#missesLeft = ASKED_MIN + count / ENTRIES_PER_READ;
    this.#top.isScanned = true;
    // An iteration has got about this far.
    table.seek(key, 2 * ASKED_MIN);
    return table.get(key);
  }
}

/** Counts a read, and returns whether it may be answered from what was read earlier. */
export function isInSeries({ core }: Field): boolean {
  return ++core.readsInSeries >= SERIES_MIN && core.followsAll();
}

/** Returns the entry of a list, tree or map that a field is or lies in, with only structs between them, or the root. */
function entryAround(field: Field): Field {
  let entry = field;
  while (entry.up?.type.fields) entry = entry.up;
  return entry;
}

/** Returns the object that has the columns of a container, in a series. */
export function followed<C extends Field>(container: C): Followed<C> | undefined {
  const { core } = container;
  if (container.columns && container.handle !== undefined && !core.shadow) return container as Followed<C>;

  // Most containers inside entries are small, and to follow them costs more than to ask. The large ones soon get a turn.
  if (core.readsInSeries % TURN !== 0 && entryAround(container).up) {
    const known = container.known();
    return known?.columns && (known as Followed<C>);
  }
  const settled = container.settled();
  settled.columns ??= new Column();
  return settled as Followed<C>;
}

/** The program iterates over so many entries of a container, so it will probably read in all of them. */
export function expectScan(container: Field, count: number): void {
  if (count < SERIES_MIN) return;
  container.core.readsInSeries = SERIES_MIN;
  // A container whose keys came from a column has no object that follows it, and needs none.
  const known = container.known();
  if (known) (known.columns ??= new Column()).isScanned = true;
}

/** Returns the value of a register, flag, counter or text. For an empty one it may return `undefined`. */
export function readLeaf<V>(leaf: Decoding<V> & { readKey(): V }): V | undefined {
  const value = leaf.handle === undefined && isInSeries(leaf) ? around(leaf, leaf, Question.Content) : UNREAD;
  return value === UNREAD ? leaf.readKey() : (value as V | undefined);
}

/** Returns the size of a place inside an entry, if a column has that. */
export function sizeAhead(field: Field): number | undefined {
  const size = field.handle === undefined && isInSeries(field) ? around(field, field, Question.Size) : UNREAD;
  return size === UNREAD ? undefined : ((size as number | undefined) ?? 0);
}

/** Returns the content of a container inside an entry, if a column has that. */
export function tableAhead<T extends Table>(container: Decoding<T>): T | undefined {
  if (container.handle !== undefined || !isInSeries(container)) return undefined;
  const table = around(container, container, Question.Content);
  return table === UNREAD ? undefined : ((table ?? NO_ENTRIES) as T);
}

/** Returns what the table of a container has for a key, if a column has that. */
export function lookUp<V>(
  container: Decoding<Table<unknown, V>> & { readTable(): Table },
  key: Key,
): V | undefined | typeof UNREAD {
  const table = tableAhead(container);
  if (table) return table.get(key);

  const settled = isInSeries(container) && followed(container);
  if (!settled) return UNREAD;
  const column = settled.columns.below(Question.Key);
  const value = column.get(key);
  if (value !== UNREAD || !column.isDue(key)) return value as V;

  const all = settled.readTable();
  const taken = column.take(all, all.keys.length, key);
  container.core.wasRead(all.keys.length);
  return taken as V;
}

/** Drops the table of a list or a tree, because a change of one item may shift all others. */
export function forgetIndexes({ columns }: Field): void {
  columns?.below(Question.Key).forget();
}

/**
 * Returns what the entry around `at` has for a question about `field`, which is `at` or lies in it. That is the answer,
 * or the table of `at` if that is another field. The outermost container is asked first.
 */
function around(at: Field, field: Field, question: Question): unknown {
  const entry = entryAround(at);
  const container = entry.up;
  if (!container) return UNREAD;
  entry.followMoves();
  const key = entry.name;

  const table = container.handle === undefined ? around(container, field, question) : UNREAD;
  if (table !== UNREAD) return (table as Table | undefined)?.get(key);

  const settled = followed(container);
  if (!settled) return UNREAD;
  const place = columnOf(field, container, settled.columns);
  const column = question === Question.Content ? place : place.below(question);
  const value = column.get(key);
  if (value !== UNREAD || !column.isDue(key, at === field ? holdsOf(field, question) : Holds.Table)) return value;

  const [all, count] = readColumn(container, field, question);
  const taken = column.take(all, count, key);
  container.core.wasRead(count);
  return taken;
}

function holdsOf(field: Field, question: Question): Holds {
  if (question === Question.Size) return Holds.Value;
  if ("readTable" in field) return Holds.Table;
  return /text$/i.test(field.type.kind) ? Holds.Data : Holds.Value;
}

function columnOf(field: Field, container: Field, columns: Column): Column {
  const up = field.up as Field;
  if (up === container) return columns;
  return columnOf(up, container, columns).below(up.type.fields ? field.name : Question.EachEntry);
}

/** Asks a question about a field and all its likes in a container. Also returns how many values that has read. */
function readColumn(container: Field, field: Field, question: Question): [Table, count: number] {
  const way: Field[] = [];
  for (let at = field; at !== container; at = at.up as Field) way.unshift(at);

  const path = new Writer(Infinity);
  path.byte(way.length);
  for (const at of way) {
    const isField = at.up?.type.fields;
    path.byte(isField ? StepType.Field : StepType.Key);
    if (isField) path.block(at.key);
    else path.byte(NULL);
  }

  const ids = (container as Entries<unknown, unknown, Key>).idsInOrder();
  const isSize = question === Question.Size;
  const { core } = container;
  const from = container.reach((handle) => answerOf(seam.read_column(core.doc, handle, path.done(), Number(isSize))));
  const kinds = way.map(({ up }) => (up as Field).type.kind).filter((kind) => kind !== "struct");
  let count = 0;

  function readAnswer(): unknown {
    const length = from.u32();
    if (isSize) return length;
    const end = from.at + length;
    const answer = (field as Decoding<unknown>).decode(from, length);
    from.skip(end - from.at);
    if (answer instanceof Table) count += answer.keys.length;
    return answer;
  }

  function readTable(depth: number, knownKeys?: readonly unknown[]): Table {
    const hasIds = kinds[depth] === "list" || kinds[depth] === "tree";
    const keys: unknown[] = [];
    const values: unknown[] = [];
    for (let left = from.u32(); left > 0; left--) {
      if (!knownKeys) keys.push(hasIds ? readId(from) : readValue(from));
      values.push(depth + 1 < kinds.length ? readTable(depth + 1) : readAnswer());
    }
    count += values.length;
    return new Table(knownKeys ?? keys, values);
  }

  return [readTable(0, ids), count];
}
