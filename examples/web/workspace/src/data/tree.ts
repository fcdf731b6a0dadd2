import type { TreeField, TreeNode, TreeSnapshot } from "crdt-wasm";

/** What the pages and a board have in common. */
export type AnyTree = Pick<
  TreeField<unknown, { readonly title: string }>,
  "snapshot" | "subscribe" | "children" | "parentOf" | "indexOf" | "canMove" | "move" | "trash"
>;

export const titleOf = (node: TreeNode<{ readonly title: string }> | undefined) => node?.data.title.trim() || "Untitled";

/** Also those in the bin. */
export function allNodes<S>({ root, bin, strays }: TreeSnapshot<S>): TreeNode<S>[] {
  const nodes = [...root, ...bin, ...strays];
  for (const node of nodes) nodes.push(...node.children);
  return nodes;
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
