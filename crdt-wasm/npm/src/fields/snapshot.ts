import { byCodePoint } from "../base/values.js";
import { define } from "./plain/read.js";
import { byEncoding, find, type Key, leaves, type Tree, treeOf } from "./tree.js";

/**
 * The snapshot of a map with `{ large: true }`. It never changes, and its keys are sorted. It shares what did not change with the
 * snapshot before it.
 *
 * `structuredClone` and `postMessage` throw for it. Give them `new Map(snapshot)` or `snapshot.toJSON()`.
 */
export interface LargeSnapshot<K extends Key, V> extends ReadonlyMap<K, V> {
  /** Copies all keys into a frozen plain object. `JSON.stringify` calls this. */
  toJSON(): { readonly [key in K]: V };
}

/** The snapshot of a map. `L` is its option `large`. */
export type MapSnapshot<K extends Key, V, L extends boolean> = L extends true ? LargeSnapshot<K, V> : { readonly [key in K]: V };

/** The plain data that a map takes. */
export type MapData<K extends Key, V> = { readonly [key in K]: V } | ReadonlyMap<K, V>;

/**
 * @internal A plain object cannot share keys with another one. A proxy could, but `postMessage` refuses proxies. If the size chose
 * the form, a program would pass its tests and fail once its data has grown. So the schema chooses, and the types show it.
 */
export function snapshotOf<K extends Key, V, L extends boolean>(tree: Tree<K, V>, large: boolean | undefined): MapSnapshot<K, V, L> {
  return (large ? new TreeMap(tree) : recordOf(tree)) as MapSnapshot<K, V, L>;
}

/** @internal The snapshot of keys in the order of the wasm, and their values. */
export function snapshotOfEntries(keys: readonly Key[], values: readonly unknown[], large: boolean | undefined): unknown {
  if (large) return new TreeMap(treeOf(keys, values));
  const record = {};
  keys.forEach((key, at) => define(record, key as string, values[at]));
  return Object.freeze(record);
}

/** @internal The keys and values of a snapshot, sorted by key. `keyType` is the option `keys` of its map. */
export function entriesOf<K extends Key, V>(snapshot: object, keyType?: string): [keys: K[], values: V[]] {
  if (snapshot instanceof TreeMap) return [[...snapshot.keys()], [...snapshot.values()]];
  const names = Object.keys(snapshot);
  const keys = (keyType === "number" ? names.map(Number).sort(byEncoding) : names.sort(byCodePoint)) as K[];
  return [keys, keys.map((key) => (snapshot as Record<K, V>)[key])];
}

/** @internal */
export class TreeMap<K extends Key, V> implements LargeSnapshot<K, V> {
  readonly #tree: Tree<K, V>;
  readonly size: number;
  // Each has a function of its own. Otherwise a clone would silently be empty, and a comparison of properties would miss changes.
  readonly toJSON = () => recordOf(this.#tree);

  constructor(tree: Tree<K, V>) {
    this.#tree = tree;
    this.size = tree.size;
    Object.freeze(this);
  }

  get(key: K): V | undefined {
    return find(this.#tree, key);
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  *keys(): MapIterator<K> {
    for (const { keys } of leaves(this.#tree)) yield* keys;
  }

  *values(): MapIterator<V> {
    for (const { items } of leaves(this.#tree)) yield* items;
  }

  *entries(): MapIterator<[K, V]> {
    for (const { keys, items } of leaves(this.#tree)) for (let at = 0; at < keys.length; at++) yield [keys[at] as K, items[at] as V];
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries();
  }

  forEach(f: (value: V, key: K, map: this) => void, self?: unknown): void {
    for (const [key, value] of this) f.call(self, value, key, this);
  }
}

function recordOf<K extends Key, V>(tree: Tree<K, V>): { readonly [key in K]: V } {
  const record = {} as { [key in K]: V };
  // One by one they take a quarter of the time of other ways.
  for (const { keys, items } of leaves(tree)) {
    keys.forEach((key, at) => define(record, key as string, items[at]));
  }
  return Object.freeze(record);
}
