// Moves the nodes of a tree by drag and drop.
import type { DragEvent } from "react";

import { type AnyTree, place, type Side } from "../data/tree";

type Drag = DragEvent<HTMLElement>;

/** Browsers show the data of a drag only at the drop. */
let dragged: { tree: AnyTree; id: string } | undefined;
const TYPE = "application/x-workspace-node";

export const dragSource = (tree: AnyTree, id: string) => ({
  draggable: true,
  onDragStart({ dataTransfer }: Drag) {
    dragged = { tree, id };
    dataTransfer.setData(TYPE, id);
    dataTransfer.effectAllowed = "move";
  },
  onDragEnd() {
    dragged = undefined;
  },
});

/** `sideAt` says where a node would go. It gets the pointer's place in the element, from 0 to 1. */
export function dropTarget(tree: AnyTree, target: string, sideAt: (at: { id: string; x: number; y: number }) => Side | undefined) {
  const accept = (event: Drag) => {
    if (dragged?.tree !== tree || !event.dataTransfer.types.includes(TYPE)) return undefined;
    const { id } = dragged;
    const { left, top, width, height } = event.currentTarget.getBoundingClientRect();
    const side = sideAt({ id, x: (event.clientX - left) / width, y: (event.clientY - top) / height });
    if (!side) return undefined;
    event.stopPropagation();
    if (!tree.canMove(id, target)) return undefined;
    event.preventDefault();
    return { id, side };
  };
  return {
    onDragOver: (event: Drag) => event.currentTarget.setAttribute("data-drop", accept(event)?.side ?? ""),
    onDragLeave: (event: Drag) => event.currentTarget.removeAttribute("data-drop"),
    onDrop(event: Drag) {
      event.currentTarget.removeAttribute("data-drop");
      const drop = accept(event);
      if (drop) place(tree, drop.id, drop.side, target);
    },
  };
}
