import type { CardNode } from "../data/schema";
import { titleOf } from "../data/tree";

type Columns = readonly CardNode[];

/** Nodes keep their ids in all versions. */
const placesOf = (columns: Columns) => new Map(columns.flatMap((column) => [column, ...column.children].map((node) => [node.id, { node, column }])));

export function PastBoard({ before, after }: { before: Columns; after: Columns }) {
  const [old, now] = [placesOf(before), placesOf(after)];
  const removed = [...old.values()].filter(({ node }) => !now.has(node.id));
  const face = (node: CardNode, column: CardNode) => {
    const was = old.get(node.id);
    return (
      <span className="face">
        {was ? titleOf(node) : <ins>{titleOf(node)}</ins>}
        <small>{node.data.notes}</small>
        {was && was.node.data.title !== node.data.title && <small><del>{titleOf(was.node)}</del></small>}
        {was && was.node.data.notes !== node.data.notes && <small><mark>notes changed</mark></small>}
        {was && was.column.id !== column.id && <small><mark>moved from {titleOf(was.column)}</mark></small>}
      </span>
    );
  };
  return (
    <>
      {removed.length > 0 && <p className="legend">Deleted: {removed.map(({ node }) => <del key={node.id}>{titleOf(node)}</del>)}</p>}
      <div className="board">
        {after.map((column) => (
          <div className="column" key={column.id}>
            <h3>{face(column, column)}</h3>
            <ul>{column.children.map((card) => <li className="card" key={card.id}>{face(card, column)}</li>)}</ul>
          </div>
        ))}
      </div>
    </>
  );
}
