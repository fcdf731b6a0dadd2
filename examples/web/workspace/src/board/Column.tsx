import { memo } from "react";

import type { BoardField, CardNode } from "../data/schema";
import { neighbours, titleOf } from "../data/tree";
import { dragSource, dropTarget } from "../trees/dragging";
import { moving, upAndDown } from "../trees/moves";
import { LineForm } from "../ui/LineForm";
import { Menu } from "../ui/Menu";

interface Props {
  board: BoardField;
  node: CardNode;
  onEdit: (id: string) => void;
}

const isCard = (board: BoardField, id: string) => board.parentOf(id) !== "root";
const half = (share: number) => (share < 0.5 ? "before" : "after");

export const Column = memo(function Column({ board, node, onEdit }: Props) {
  const { handle, items } = moving(board, node.id, () => {
    const [left, right] = neighbours(board, node.id);
    return [
      { key: "ArrowLeft", where: "left", side: "before", target: left },
      { key: "ArrowRight", where: "right", side: "after", target: right },
    ];
  });
  return (
    <div className="column" {...dropTarget(board, node.id, ({ id, x }) => (isCard(board, id) ? "inside" : half(x)))}>
      <header {...dragSource(board, node.id)}>
        <h2><button onClick={() => onEdit(node.id)} {...handle}>{titleOf(node)}</button></h2>
        <span className="count">{node.children.length}</span>
        <Menu label={`Actions for ${titleOf(node)}`} items={items} />
      </header>
      <ul>{node.children.map((card) => <Card key={card.id} board={board} node={card} onEdit={onEdit} />)}</ul>
      <LineForm label={`New card in ${titleOf(node)}`} placeholder="New card" action="Add" onSubmit={(title) => board.create(node.id, { title })} />
    </div>
  );
});

const Card = memo(function Card({ board, node, onEdit }: Props) {
  const { handle, items } = moving(board, node.id, () => {
    const [left, right] = neighbours(board, board.parentOf(node.id)!);
    return [
      ...upAndDown(board, node.id),
      { key: "ArrowLeft", where: "left", side: "inside", target: left },
      { key: "ArrowRight", where: "right", side: "inside", target: right },
    ];
  });
  return (
    <li className="card" {...dragSource(board, node.id)} {...dropTarget(board, node.id, ({ id, y }) => (isCard(board, id) ? half(y) : undefined))}>
      <button className="face" onClick={() => onEdit(node.id)} {...handle}>
        {titleOf(node)}
        <small>{node.data.notes}</small>
      </button>
      <Menu label={`Actions for ${titleOf(node)}`} items={items} />
    </li>
  );
});
