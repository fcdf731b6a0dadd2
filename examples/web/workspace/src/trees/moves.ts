// Moves the nodes of a tree by keys and by menu.
import type { KeyboardEvent } from "react";
import { flushSync } from "react-dom";

import { type AnyTree, neighbours, noteContents, place, type Side } from "../data/tree";
import type { MenuItem } from "../ui/Menu";

const ARROWS = { ArrowUp: "↑", ArrowDown: "↓", ArrowLeft: "←", ArrowRight: "→" };

export interface Move {
  key: keyof typeof ARROWS;
  where: string;
  side: Side;
  /** Without it, the move is not possible now. */
  target: string | undefined;
}

export function upAndDown(tree: AnyTree, id: string): Move[] {
  const [before, after] = neighbours(tree, id);
  return [
    { key: "ArrowUp", where: "up", side: "before", target: before },
    { key: "ArrowDown", where: "down", side: "after", target: after },
  ];
}

/** The props for a node's link or button, and the items for its menu. */
export function moving(tree: AnyTree, id: string, moves: () => Move[]) {
  const run = ({ where, side, target }: Move) => {
    if (target && flushSync(() => place(tree, id, side, target))) report(`Moved ${where}, to position ${tree.indexOf(id) + 1}`, id);
  };
  const trash = () => {
    const [before, after] = neighbours(tree, id);
    const next = after ?? before ?? tree.parentOf(id);
    noteContents(tree, id);
    tree.trash(id);
    report("Moved to the bin", next);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const move = event.shiftKey && moves().find(({ key }) => key === event.key);
    if (!move) return;
    event.preventDefault();
    run(move);
  };
  const items = (): MenuItem[] => [
    ...moves().map((move) => ({ label: `Move ${move.where}`, keys: `Shift ${ARROWS[move.key]}`, run: move.target ? () => run(move) : undefined })),
    { label: "Move to the bin", run: trash },
  ];
  return { handle: { "data-node": id, onKeyDown }, items };
}

/** Tells screen readers, and sets the focus: under another parent, a node is a new element. */
function report(news: string, focusOn = "") {
  document.getElementById("announcer")!.textContent = news;
  document.querySelector<HTMLElement>(`[data-node="${CSS.escape(focusOn)}"]`)?.focus();
}
