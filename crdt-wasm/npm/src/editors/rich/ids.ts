// Editors find blocks by their ids. A move is a copy, so two concurrent ones store an id twice. That is repaired in the view alone.
import { Fragment, type Node, type NodeType, type Schema } from "prosemirror-model";
import { childrenOf } from "./flatten.js";

/** For each type whose blocks have unique ids, the attribute that holds them. */
export type IdAttrs = ReadonlyMap<NodeType, string>;

/** The part of a TipTap editor that is used. */
export interface Extended {
  readonly extensionManager?: { readonly extensions: readonly { readonly options?: UniqueIdOptions }[] };
}

interface UniqueIdOptions {
  readonly generateID?: unknown;
  readonly types?: readonly string[] | "all";
  readonly attributeName?: string;
}

/** By type, as TipTap's UniqueID has declared them. */
const noted = new WeakMap<NodeType, string>();

/** Notes the types that TipTap's UniqueID serves, which leaves no trace of that in the schema. @returns whether any is new. */
export function noteIds({ nodes }: Schema, editor: Extended | undefined): boolean {
  let isNew = false;
  for (const { options } of editor?.extensionManager?.extensions ?? []) {
    if (!options?.generateID || !options.attributeName) continue;
    for (const name of options.types === "all" ? Object.keys(nodes) : (options.types ?? [])) {
      const type = nodes[name];
      if (!type || noted.has(type)) continue;
      noted.set(type, options.attributeName);
      isNew = true;
    }
  }
  return isNew;
}

/**
 * Returns the id attribute of each type that the schema, TipTap's UniqueID or BlockNote declares one for. The name `id`
 * alone proves nothing, as it may refer to something else, such as a person or a video.
 */
export function idAttrsOf({ nodes }: Schema): IdAttrs {
  const attrs = new Map<NodeType, string>();
  for (const type of Object.values(nodes)) {
    const isOfBlockNote = type.spec.group?.split(" ").includes("bnBlock");
    const name: string | undefined = type.spec.uniqueId ?? noted.get(type) ?? (isOfBlockNote ? "id" : undefined);
    if (name && type.spec.attrs?.[name]) attrs.set(type, name);
  }
  return attrs;
}

/**
 * Leaves each id to the first block that has it, and gives later ones a suffix: `-2`, `-3` and so on. All replicas derive the same.
 * `onCopy` is told of each node that is made in the place of another.
 */
export function withDistinctIds(doc: Node, attrs: IdAttrs, onCopy: (node: Node, copy: Node) => void): Node {
  if (attrs.size === 0) return doc;
  const idOf = (node: Node): unknown => (attrs.has(node.type) && node.attrs[attrs.get(node.type)!]) || undefined;
  const blocksIn = (node: Node) => (node.inlineContent ? [] : childrenOf(node));

  // Most documents have no duplicate, and are returned as they are.
  const stored = new Set<unknown>();
  let count = 0;
  const collect = (node: Node) => {
    const id = idOf(node);
    if (id !== undefined) {
      stored.add(id);
      count++;
    }
    blocksIn(node).forEach(collect);
  };
  collect(doc);
  if (stored.size === count) return doc;

  // A suffix is skipped if another block is stored with the resulting id.
  const suffixes = new Map<unknown, number>();
  const nextId = (id: unknown) => {
    let suffix = (suffixes.get(id) ?? 0) + 1;
    while (suffix > 1 && stored.has(`${id}-${suffix}`)) suffix++;
    suffixes.set(id, suffix);
    return suffix > 1 ? `${id}-${suffix}` : id;
  };
  const repair = (node: Node): Node => {
    const id = idOf(node);
    const blocks = blocksIn(node);
    const shown = id === undefined ? id : nextId(id);
    const repaired = blocks.map(repair);
    const content = repaired.some((block, at) => block !== blocks[at]) ? Fragment.fromArray(repaired) : node.content;
    if (shown === id && content === node.content) return node;
    const own = shown === id ? node.attrs : { ...node.attrs, [attrs.get(node.type)!]: shown };
    const copy = node.type.create(own, content, node.marks);
    onCopy(node, copy);
    return copy;
  };
  return repair(doc);
}
