import { expectScan, lookUp, tableAhead, UNREAD } from "./column.js";
import { Entries } from "./entries.js";
import { ItemData } from "./plain/assign.js";
import { entriesOf, type MapData, type MapSnapshot, snapshotOf, TreeMap } from "./snapshot.js";
import { Sorted } from "./sorted.js";
import { Table } from "./table.js";
import { keysOf, type Tree } from "./tree.js";
import { type AssignOptions, hasCreatedKeys, KINDS, type Plain } from "./schema.js";
import { isShortText, readValue, type Value } from "../base/values.js";
import type { Reader } from "../base/bytes.js";
import { seam } from "../ffi/wasm.js";

/**
 * A map with a field under each key, from which no key can be removed. Keys are strings, or numbers if the schema says so. `F` is
 * the object that edits an entry, `S` its snapshot, and `L` the option `large`.
 *
 * To create a key, write something under it. In a `t.growMap`, a key exists only as long as its field holds something.
 */
export class GrowMap<F, S, K extends string | number = string, L extends boolean = false> extends Entries<MapSnapshot<K, S, L>, S, K> {
  readonly #sorted = new Sorted<K, S>(this);
  /** The keys alone: counting them does not read what is under them. */
  #keys: Sorted<K, K> | undefined;

  /**
   * The field under a key. If the key does not exist, the field is empty, and its first edit creates the key.
   * @throws `BAD_VALUE` for a key of the wrong type, like all methods that take a key.
   */
  get(key: K): F {
    this.checkKey(key);
    return this.faceOf(key) as F;
  }

  /** Writes what differs from this object or `Map`, and removes the keys that it lacks. Refused data changes nothing. */
  override assign(data: MapData<K, Plain<F>> | MapSnapshot<K, S, L>, options?: AssignOptions<MapSnapshot<K, S, L>>): void {
    super.assign(data as MapSnapshot<K, S, L>, options);
  }

  /** Whether a key exists. */
  has(key: K): boolean {
    this.checkKey(key);
    const index = lookUp(this, key);
    return (index === UNREAD ? this.readKey(key) : index) !== undefined;
  }

  /** @internal Asks the wasm, and returns the key if it exists. */
  readKey(key: K): K | undefined {
    return this.entry(key).ask(seam.there) === 1 ? key : undefined;
  }

  /** @internal */
  readTable(): Table<K> {
    return this.readContent();
  }

  /** The number of keys. */
  get size(): number {
    return tableAhead(this)?.keys.length ?? this.#keyTree().size;
  }

  /** The keys, sorted: numbers by size with the integers first, and strings by their UTF-8 bytes. The order is the same on all replicas. */
  keys(): readonly K[] {
    return tableAhead(this)?.keys.slice() ?? keysOf(this.#keyTree());
  }

  #keyTree(): Tree<K, K> {
    this.core.machine.catchUp();
    const map = this.settled() as this;
    map.#keys ??= new Sorted<K, K>({
      readAll() {
        const keys = map.readKeys();
        return [keys, keys];
      },
      look: (key) => map.readKey(key),
    });
    return map.#keys.tree;
  }

  /** @internal */
  readKeys(): K[] {
    return this.readTable().keys as K[];
  }

  /** @internal */
  decode(from: Reader): Table<K> {
    const keys: K[] = [];
    const wanted = KINDS[this.item.kind];
    for (let left = from.u32(); left > 0; left--) {
      const kind = this.type.whole ? wanted : from.byte();
      const key = readValue(from);
      // Other programs may use other keys and kinds: that is kept and passed on, and not shown.
      if (this.takes(key) && kind === wanted) keys.push(key);
    }
    return new Table(keys);
  }

  /** The keys and their fields. */
  *[Symbol.iterator](): Iterator<[K, F]> {
    const keys = this.keys();
    expectScan(this, keys.length);
    for (const key of keys) yield [key, this.faceOf(key) as F];
  }

  /** @internal Whether this can be a key. */
  takes(key: Value): key is K {
    return typeof key === (this.type.keys === "number" ? "number" : "string");
  }

  /** @internal */
  override bytesOf(key: K): Uint8Array {
    if (!this.takes(key)) throw this.refusal("BAD_VALUE", `the keys of this map are ${this.type.keys ?? "text"}s, not ${typeof key}`);
    return this.encode(key, "key");
  }

  /** @internal */
  override checkKey(key: K): void {
    if (typeof key !== "string" || !this.takes(key) || !isShortText(key)) this.bytesOf(key);
  }

  /** @internal */
  override idsInOrder(): undefined {}

  /** @internal */
  override note(key: Value): void {
    super.note(key);
    if (!this.takes(key)) return;
    this.#sorted.note(key);
    this.#keys?.note(key);
  }

  /** @internal */
  override assume(snapshot: MapSnapshot<K, S, L>): void {
    super.assume(snapshot);
    const [keys, values] = entriesOf<K, S>(snapshot, this.type.keys);
    this.assumeEntries(keys, values);
    this.#sorted.assume(keys, values, snapshot);
  }

  /** @internal */
  override entryIn(snapshot: MapSnapshot<K, S, L>, key: K): unknown {
    if (snapshot instanceof TreeMap) return snapshot.get(key) ?? UNREAD;
    return Object.hasOwn(snapshot, key) ? (snapshot as Record<K, S>)[key] : UNREAD;
  }

  /** @internal */
  override make(): MapSnapshot<K, S, L> {
    return this.#sorted.snapshot((tree) => snapshotOf<K, S, L>(tree, this.type.large));
  }

  /** @internal */
  readAll(): [K[], S[]] {
    const [keys, values] = this.keepAll(() => this.readKeys());
    // A register whose value fails its check shows nothing.
    const isShown = (_: unknown, at: number) => values[at] !== undefined;
    return [keys.filter(isShown), values.filter(isShown)];
  }

  /** @internal */
  look(key: K): S | undefined {
    if (this.readKey(key) !== undefined) return this.keep(key);
    this.kept.delete(key);
    return undefined;
  }

  /** @internal */
  override drop(): void {
    super.drop();
    this.#sorted.forget();
    this.#keys?.forget();
  }
}

/**
 * A map with a field under each key, as a {@link GrowMap}, from which keys can be removed.
 *
 * The key of a struct, a text or a container exists from its first edit to `delete`, even if its field is empty. If it is removed and
 * edited at the same time, it is gone. The key of a counter, a set, a flag or a register exists as long as that holds something, and an
 * edit that `delete` had not seen stays. If several replicas create a key at the same time, their fields merge.
 */
export class MapField<F, S, K extends string | number = string, L extends boolean = false> extends GrowMap<F, S, K, L> {
  /**
   * Puts a new field under a key, empty or with this data, in place of the one that is there. To change only what differs, call
   * `get(key).assign(data)`.
   * @throws what {@link assign} throws.
   */
  set(key: K, data?: Plain<F>): F {
    const bytes = this.bytesOf(key);
    return this.core.step(() => {
      const item = data === undefined ? undefined : new ItemData(this, key, data);
      const isThere = this.has(key);
      if (!isThere && item?.addAsRow(bytes, 0)) return this.get(key);

      const write = item?.plan();
      if (isThere) this.edit((doc, handle) => seam.remove_keys(doc, handle, bytes, 1));
      this.create(key);
      write?.(this.child(key));
      return this.get(key);
    });
  }

  /** @internal Adds a key with an empty field. */
  create(key: K): void {
    const bytes = this.bytesOf(key);
    this.edit((doc, handle) => seam.insert(doc, handle, bytes));
  }

  /** @internal */
  override creationOf(key: K): (() => void) | undefined {
    if (!hasCreatedKeys(this.type) || this.type.whole) return super.creationOf(key);
    return this.has(key) ? undefined : () => this.create(key);
  }

  /** Removes a key, with all that this replica has seen under it. @returns whether there was something. */
  delete(key: K): boolean {
    const bytes = this.bytesOf(key);
    return this.edit((doc, handle) => seam.remove_keys(doc, handle, bytes, 0));
  }

  /** Removes all keys, with all that this replica has seen under them. */
  clear(): void {
    this.edit((doc, handle) => seam.remove_keys(doc, handle, new Uint8Array(), 0));
  }
}
