import type { FieldOf, TreeField, TreeNode, TreeSnapshot } from "crdt-wasm";

import type { binnedWith } from "./schema";

/** What the pages and a board have in common. */
export type AnyTree = Pick<
  TreeField<{ readonly binnedWith: FieldOf<typeof binnedWith> }, { readonly title: string; readonly binnedWith: readonly string[] }>,
  "snapshot" | "subscribe" | "get" | "children" | "parentOf" | "indexOf" | "canMove" | "move" | "trash"
>;

export const titleOf = (node: TreeNode<{ readonly title: string }> | undefined) => node?.data.title.trim() || "Untitled";

const TITLES_MAX = 5;

/** Names the first few nodes, and counts the others. */
export function titlesOf(nodes: readonly TreeNode<{ readonly title: string }>[]): string {
  const titles = nodes.slice(0, TITLES_MAX).map((node) => `“${titleOf(node)}”`);
  if (nodes.length > TITLES_MAX) titles.push(`${nodes.length - TITLES_MAX} more`);
  return new Intl.ListFormat("en").format(titles);
}

export function withDescendants<S>(tops: readonly TreeNode<S>[]): TreeNode<S>[] {
  const nodes = [...tops];
  for (const node of nodes) nodes.push(...node.children);
  return nodes;
}

/** Also those in the bin. */
export const allNodes = <S>({ root, bin, strays }: TreeSnapshot<S>) => withDescendants([...root, ...bin, ...strays]);

/** Notes what goes to the bin with a node. Whatever else turns up below it was put there at the same time. */
export function noteContents(tree: AnyTree, id: string) {
  const ids = [id];
  for (const parent of ids) ids.push(...tree.children(parent));
  tree.get(id).binnedWith.assign(ids);
}

export type Side = "before" | "after" | "inside";

/** Moves a node beside or into another one. Does nothing if either is gone, or the node would be below itself. */
export function place(tree: AnyTree, id: string, side: Side, target: string): boolean {
  const parent = side === "inside" ? target : tree.parentOf(target);
  if (id === target || !parent || !tree.canMove(id, parent)) return false;
  if (side === "inside") return tree.move(id, parent);
  const index = tree.children(parent).filter((child) => child !== id).indexOf(target);
  return tree.move(id, parent, side === "after" ? index + 1 : index);
}

/** The siblings before and after a node. */
export function neighbours(tree: AnyTree, id: string): [before?: string, after?: string] {
  const siblings = tree.children(tree.parentOf(id));
  const index = siblings.indexOf(id);
  return [siblings[index - 1], siblings[index + 1]];
}
