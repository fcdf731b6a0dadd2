import { Base } from "./base.js";
import { lookUp, tableAhead, UNREAD } from "./column.js";
import { readData, readIndex } from "./plain/read.js";
import { entriesOf, type MapData, type MapSnapshot, snapshotOf, TreeMap } from "./snapshot.js";
import type { AssignOptions } from "./schema.js";
import { Sorted } from "./sorted.js";
import { Table } from "./table.js";
import { keysOf, type Tree, treeOf, valuesOf } from "./tree.js";
import { type Reader, Writer } from "../base/bytes.js";
import { isShortText, readValue, type Value } from "../base/values.js";
import { answerOf, seam } from "../ffi/wasm.js";
import { StepType } from "../ffi/tables.js";

/**
 * A map from strings to values. If a key is written several times at the same time, the value with the later clock wins on all
 * replicas. A removal counts as a write, so the later one of the two wins. A write that was made after another one was seen
 * always wins, whatever the clocks say.
 *
 * A removed key leaves a timestamp behind. If an edit should survive a removal that had not seen it, use
 * `t.map(t.lwwRegister())`.
 */
export class LwwMap<T extends Value, L extends boolean = false> extends Base<MapSnapshot<string, T, L>> implements Iterable<[key: string, value: T]> {
  readonly #sorted = new Sorted<string, T>(this);

  /** The value under a key; `undefined` if there is none, or if it fails the schema's check. Fast, even in a large map. */
  get(key: string): T | undefined {
    const value = lookUp(this, key);
    return value === UNREAD ? this.#readKey(key) : this.look(key, value);
  }

  /** @internal All values, also those that fail the schema's check. */
  readTable(): Table<string, T> {
    if (this.type.check) return this.readContent();
    const { tree } = this.#all;
    return new Table(keysOf(tree), valuesOf(tree));
  }

  /** @internal */
  decode(from: Reader): Table<string, T> {
    const keys: string[] = [];
    const values: T[] = [];
    for (let left = from.u32(); left > 0; left--) {
      const key = readValue(from);
      const value = readValue(from);
      // Other programs may use other keys: those are kept and passed on, and not shown.
      if (typeof key !== "string") continue;
      keys.push(key);
      values.push(value as T);
    }
    return new Table(keys, values);
  }

  #shown(table: Table<string, T>): [string[], T[]] {
    const [keys, values] = [table.keys as string[], (table.values ?? []) as T[]];
    if (!this.type.check) return [keys, values];
    const fits = values.map((value) => this.core.fits(this as Base<unknown>, value));
    return [keys.filter((_, at) => fits[at]), values.filter((_, at) => fits[at])];
  }

  #readKey(key: string): T | undefined {
    if (!this.core.shadow) return this.#all.get(key);
    // After its first edit, a commit has a cache of its own. To fill that would read the whole map, so this reads one key.
    if (typeof key !== "string" || !key.isWellFormed() || !this.has(key)) return undefined;
    const path = new Writer(Infinity);
    path.byte(1);
    path.byte(StepType.Key);
    path.raw(this.encode(key, "key"));
    const from = this.reach((handle) => answerOf(seam.read_plain(this.core.doc, handle, path.done())));
    readIndex(from);
    return this.look(key, readData(from) as T);
  }

  /** Writes a value under a key. @throws `BAD_VALUE` or `TOO_LARGE` for what a document cannot hold. */
  set(key: string, value: T): void {
    const [name, bytes] = [this.encode(key, "key"), this.encode(value)];
    if (typeof key === "string" && this.core.rows?.addElement(this, name, bytes)) return;
    this.edit((doc, handle) => seam.write_entry(doc, handle, name, bytes));
  }

  /** Writes what differs from this object or `Map`, and removes the keys that it lacks. Refused data changes nothing. */
  override assign(data: MapData<string, T> | MapSnapshot<string, T, L>, options?: AssignOptions<MapSnapshot<string, T, L>>): void {
    super.assign(data as MapSnapshot<string, T, L>, options);
  }

  /** Whether there is a value under a key, including one that fails the schema's check. Fast, even in a large map. */
  has(key: string): boolean {
    const value = isShortText(key) ? lookUp(this, key) : UNREAD;
    if (value !== UNREAD) return value !== undefined;

    const bytes = this.encode(key, "key");
    return this.ask((doc, handle) => seam.has(doc, handle, bytes)) === 1;
  }

  /** Removes the value under a key. @returns whether there was one. If not, nothing is written. */
  delete(key: string): boolean {
    const bytes = this.encode(key, "key");
    return this.edit((doc, handle) => {
      const there = seam.has(doc, handle, bytes);
      return there > 0 ? seam.remove(doc, handle, bytes) : there;
    });
  }

  /** Removes all values that this replica has seen, in one edit. */
  clear(): void {
    this.edit(seam.clear);
  }

  /** The number of keys whose values are shown. */
  get size(): number {
    return (this.type.check ? undefined : tableAhead(this)?.keys.length) ?? this.#tree.size;
  }

  /** The keys, sorted by their UTF-8 bytes: the same order on all replicas. */
  keys(): readonly string[] {
    return keysOf(this.#tree);
  }

  /** Keys and values, in the order of the keys. */
  [Symbol.iterator](): Iterator<[key: string, value: T]> {
    return new TreeMap(this.#tree).entries();
  }

  get #tree(): Tree<string, T> {
    const table = tableAhead(this);
    return table ? treeOf(...this.#shown(table)) : this.#all.tree;
  }

  get #all(): Sorted<string, T> {
    this.core.machine.catchUp();
    return (this.settled() as this).#sorted;
  }

  /** @internal */
  override note(key: Value, value?: Value): void {
    super.note(key);
    if (typeof key === "string") this.#sorted.note(key, value as T | undefined);
  }

  /** @internal */
  override drop(): void {
    super.drop();
    this.#sorted.forget();
  }

  /** @internal */
  override assume(snapshot: MapSnapshot<string, T, L>): void {
    super.assume(snapshot);
    this.#sorted.assume(...entriesOf<string, T>(snapshot), snapshot);
  }

  /** @internal */
  override make(): MapSnapshot<string, T, L> {
    return this.#sorted.snapshot((tree) => snapshotOf<string, T, L>(tree, this.type.large));
  }

  /** @internal */
  readAll(): [string[], T[]] {
    const all = this.#shown(this.readContent());
    this.core.wasRead(all[0].length);
    return all;
  }

  /** @internal */
  look(_key: string, value: T | undefined): T | undefined {
    return value !== undefined && this.core.fits(this as Base<unknown>, value) ? value : undefined;
  }
}
