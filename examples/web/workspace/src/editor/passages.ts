// The passages that threads are about.
import type { Editor } from "@tiptap/core";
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

/** Keeps each thread in `list` level with its passage, as far as those above it leave room. Returns the function that ends it. */
export function keepBeside(editor: Editor, list: HTMLElement): () => void {
  const threads = [...list.querySelectorAll<HTMLElement>(".thread")];
  const align = () => {
    const gap = parseFloat(getComputedStyle(list).rowGap);
    let free = list.querySelector("h2")!.getBoundingClientRect().bottom + gap;
    // All are measured before any is moved, so that the browser lays out once.
    const spaces = threads.map((thread) => {
      const passage = editor.view.dom.querySelector(selectorOf(thread.dataset.key));
      const space = Math.max(0, (passage?.getBoundingClientRect().top ?? free) - free);
      free += space + thread.offsetHeight + gap;
      return space;
    });
    for (const [at, thread] of threads.entries()) thread.style.setProperty("--space", `${spaces[at]}px`);
  };

  let frame = 0;
  const alignSoon = () => {
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(align);
  };
  const sizes = new ResizeObserver(alignSoon);
  for (const element of [editor.view.dom, ...threads]) sizes.observe(element);
  editor.on("update", alignSoon);
  return () => {
    editor.off("update", alignSoon);
    sizes.disconnect();
    cancelAnimationFrame(frame);
  };
}
