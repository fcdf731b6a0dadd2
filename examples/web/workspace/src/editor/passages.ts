// The passages that threads are about.
import type { Node } from "@tiptap/pm/model";

export const selectorOf = (key = "") => `[data-thread="${CSS.escape(key)}"]`;

/** The keys of the threads about a node. */
export function keysOf(node: Node | null): string[] {
  return node?.marks.filter(({ type }) => type.name === "comment").map(({ attrs }) => attrs.id) ?? [];
}

/** The range of each passage by its thread's key, in the order of the text. */
export function passagesOf(text: Node) {
  const passages = new Map<string, { from: number; to: number }>();
  text.descendants((node, at) => {
    for (const key of keysOf(node)) passages.set(key, { from: passages.get(key)?.from ?? at, to: at + node.nodeSize });
  });
  return passages;
}
