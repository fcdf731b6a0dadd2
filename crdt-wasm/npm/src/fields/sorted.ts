import { find, type Key, put, type Tree, treeOf } from "./tree.js";

/** Where the values come from. `V` is never `undefined`, which stands for nothing. */
export interface Source<K, V> {
  readAll(): [keys: K[], values: V[]];
  /** What is under a key that changed, given what was noted of it. */
  look(key: K, noted: V | undefined): V | undefined;
}

/** Even an empty map remembers this many changes. */
const CHANGES_MIN = 100;

/**
 * What a map or set held when it was read last, in the order that is the same on all replicas, and what changed since. Reading it again
 * costs the change.
 */
export class Sorted<K extends Key, V> {
  #tree: Tree<K, V> | undefined;
  /** Not there before the first read, and when nobody knows what changed. */
  #changed: Map<K, V | undefined> | undefined;
  #shown: { readonly tree: Tree<K, V>; readonly snapshot: unknown } | undefined;

  constructor(readonly source: Source<K, V>) {}

  /** Something else is under this key now, or nothing. */
  note(key: K, value?: V): void {
    // With that many changes, reading everything costs no more. The limit also bounds the notes of a map that nobody reads again.
    if (this.#changed && this.#changed.set(key, value).size > CHANGES_MIN + (this.#tree?.size ?? 0) / 2) this.forget();
  }

  /** Nobody knows what changed. */
  forget(): void {
    this.#changed = undefined;
  }

  /** Takes the content and its snapshot, which were read with a container above. */
  assume(keys: readonly K[], values: readonly V[], snapshot: unknown): void {
    this.#tree = treeOf(keys, values);
    this.#changed = new Map();
    this.#shown = { tree: this.#tree, snapshot };
  }

  get(key: K): V | undefined {
    if (this.#changed?.has(key)) return this.source.look(key, this.#changed.get(key));
    return find((this.#changed && this.#tree) ?? this.tree, key);
  }

  /** The present content. */
  get tree(): Tree<K, V> {
    const changed = this.#changed;
    this.#tree ??= treeOf([], []);
    if (changed?.size === 0) return this.#tree;
    this.#changed = new Map();
    try {
      if (!changed) this.#tree = treeOf(...this.source.readAll());
      else for (const [key, noted] of changed) this.#tree = put(this.#tree, key, this.source.look(key, noted));
    } catch (error) {
      // A check of the schema may throw.
      this.forget();
      throw error;
    }
    return this.#tree;
  }

  /** What `make` gives for the present content: the same object until something differs. */
  snapshot<S>(make: (tree: Tree<K, V>) => S): S {
    const { tree } = this;
    if (this.#shown?.tree !== tree) this.#shown = { tree, snapshot: make(tree) };
    return this.#shown.snapshot as S;
  }
}
