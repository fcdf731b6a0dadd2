import { byCodePoint } from "../base/values.js";

/** The keys of one tree are all strings, or all numbers. */
export type Key = string | number;

/**
 * A B-tree that never changes. A write copies the nodes on the way to its key, and shares all others with the tree before.
 *
 * Empty nodes go, but thin ones are not joined. The height still follows the logarithm of the number of insertions.
 */
export interface Tree<K, V> {
  readonly isLeaf: boolean;
  /** The key of each value, or the first key of each child. */
  readonly keys: readonly K[];
  /** The values of a leaf, or the children of another node. */
  readonly items: readonly (V | Tree<K, V>)[];
  /** The number of values in and below this node. */
  readonly size: number;
}

const WIDTH_MAX = 64;

/** A tree of keys that are in order already. */
export function treeOf<K, V>(keys: readonly K[], values: readonly V[]): Tree<K, V> {
  return rootOf(nodesOf<K, V>(true, keys, values));
}

/** The value under a key. */
export function find<K extends Key, V>(tree: Tree<K, V>, key: K): V | undefined {
  if (typeof key !== typeof tree.keys[0]) return undefined;
  const at = floor(tree.keys, key);
  if (tree.isLeaf || at < 0) return tree.keys[at] === key ? (tree.items[at] as V) : undefined;
  return find(tree.items[at] as Tree<K, V>, key);
}

/** A tree with this value under the key, or without the key. It is the same tree if nothing differs. */
export function put<K extends Key, V>(tree: Tree<K, V>, key: K, value: V | undefined): Tree<K, V> {
  return find(tree, key) === value ? tree : rootOf(rewrite(tree, key, value));
}

/** The leaves, in order. */
export function* leaves<K, V>(tree: Tree<K, V>): Iterable<{ readonly keys: readonly K[]; readonly items: readonly V[] }> {
  if (tree.isLeaf) yield tree as Tree<K, V> & { items: V[] };
  else for (const child of tree.items) yield* leaves(child as Tree<K, V>);
}

/** The keys, in a new array. */
export function keysOf<K, V>(tree: Tree<K, V>): K[] {
  return tree.isLeaf ? tree.keys.slice() : ([] as K[]).concat(...(tree.items as Tree<K, V>[]).map(keysOf));
}

/** The values, in a new array. */
export function valuesOf<K, V>(tree: Tree<K, V>): V[] {
  return tree.isLeaf ? (tree.items.slice() as V[]) : ([] as V[]).concat(...(tree.items as Tree<K, V>[]).map(valuesOf));
}

/** The nodes that replace this one: none, one or two. */
function rewrite<K extends Key, V>(node: Tree<K, V>, key: K, value: V | undefined): Tree<K, V>[] {
  const [keys, items] = [node.keys.slice(), node.items.slice()];
  const replace = (at: number, count: number, newKeys: K[], newItems: typeof items) => {
    keys.splice(at, count, ...newKeys);
    items.splice(at, count, ...newItems);
  };
  const at = floor(keys, key);
  if (!node.isLeaf) {
    const child = Math.max(at, 0);
    const children = rewrite(items[child] as Tree<K, V>, key, value);
    replace(child, 1, children.map(firstKey), children);
  } else if (value === undefined) replace(at, 1, [], []);
  else if (keys[at] === key) items[at] = value;
  else replace(at + 1, 0, [key], [value]);
  return nodesOf(node.isLeaf, keys, items);
}

/** Spreads items evenly over as few nodes as can hold them. */
function nodesOf<K, V>(isLeaf: boolean, keys: readonly K[], all: Tree<K, V>["items"]): Tree<K, V>[] {
  const width = Math.ceil(keys.length / Math.ceil(keys.length / WIDTH_MAX));
  const nodes: Tree<K, V>[] = [];
  for (let at = 0; at < keys.length; at += width) {
    const items = all.slice(at, at + width);
    const size = isLeaf ? items.length : (items as Tree<K, V>[]).reduce((sum, child) => sum + child.size, 0);
    nodes.push({ isLeaf, keys: keys.slice(at, at + width), items, size });
  }
  return nodes;
}

function rootOf<K, V>(nodes: Tree<K, V>[]): Tree<K, V> {
  if (nodes.length > 1) return rootOf(nodesOf<K, V>(false, nodes.map(firstKey), nodes));
  return nodes[0] ?? { isLeaf: true, keys: [], items: [], size: 0 };
}

function firstKey<K, V>(node: Tree<K, V>): K {
  return node.keys[0] as K;
}

/** The index of the last key that is not above this one, or -1. */
function floor<K extends Key>(keys: readonly K[], key: K): number {
  let [at, end] = [0, keys.length];
  while (at < end) {
    const middle = (at + end) >> 1;
    if (byKey(keys[middle] as K, key) <= 0) at = middle + 1;
    else end = middle;
  }
  return at - 1;
}

/** Orders the keys of one map as the wasm does. */
export function byKey(one: Key, other: Key): number {
  return typeof one === "number" ? byEncoding(one, other as number) : byCodePoint(one, other as string);
}

/** Orders numbers as the wasm does: the safe integers come before all others. */
export function byEncoding(one: number, other: number): number {
  return Number(Number.isSafeInteger(other)) - Number(Number.isSafeInteger(one)) || one - other;
}
