// Positions in a rendered document, and offsets in the flows of its moment.
import type { Node } from "prosemirror-model";
import { type Flow, type Line, lineAt, offsetOf } from "../../fields/rich/lines.js";
import { positionOf, widthOf } from "./pieces.js";
import { sources } from "./render.js";

export function flowIn(root: Flow, id: string): Flow | undefined {
  if (root.id === id) return root;
  for (const { runs } of root.lines) {
    for (const { table } of runs) {
      for (const cell of table?.cells.flat() ?? []) {
        const found = cell && flowIn(cell.flow, id);
        if (found) return found;
      }
    }
  }
  return undefined;
}

/** Where a position in a text block is stored. */
export function offsetAt(root: Flow, doc: Node, pos: number): { flow: Flow; offset: number } | undefined {
  const { parent, parentOffset } = doc.resolve(Math.min(pos, doc.content.size));
  const source = parent.inlineContent ? sources.get(parent) : undefined;
  const flow = source && flowIn(root, source.flow);
  if (!flow) return undefined;
  const start = offsetOf(flow.lines, flow.lines.findIndex(({ id }) => id === source.line.id));
  let left = parentOffset;
  for (const piece of source.pieces) {
    if (left <= widthOf(piece)) return { flow, offset: start + piece.at + Math.min(left, piece.text.length) };
    left -= widthOf(piece);
  }
  const last = source.pieces.at(-1);
  return { flow, offset: start + (last ? last.at + last.text.length : 0) };
}

type Leaf = readonly [node: Node, pos: number];

export const positionAt = (flow: Flow, doc: Node, offset: number): number | undefined => positionIn(flow, offset, (line) => leavesOf(doc, line));

/** As {@link positionAt}, for many offsets: it goes through the document once. */
export function positionsAt(flow: Flow, doc: Node): (offset: number) => number | undefined {
  const leaves = leavesOf(doc);
  return (offset) => positionIn(flow, offset, () => leaves);
}

/** The nodes that show each line, or only this one. */
function leavesOf(doc: Node, only?: Line): Map<Line, Leaf[]> {
  const leaves = new Map<Line, Leaf[]>();
  doc.descendants((node, pos) => {
    const line = sources.get(node)?.line;
    if (line && line === (only ?? line) && !leaves.get(line)?.push([node, pos])) leaves.set(line, [[node, pos]]);
    return !node.isTextblock;
  });
  return leaves;
}

function positionIn({ lines }: Flow, offset: number, leavesFor: (line: Line) => Map<Line, Leaf[]>): number | undefined {
  const [index, at] = lineAt(lines, offset);
  // An offset in a line that is gone counts as the start of the next block.
  const line = lines.slice(index).find(({ block }) => block);
  let found: number | undefined;
  for (const [node, pos] of (line && leavesFor(line).get(line)) ?? []) {
    const { pieces } = sources.get(node)!;
    if (found === undefined || (node.isTextblock && pieces[0]!.at <= at)) {
      found = node.isTextblock ? pos + 1 + positionOf(pieces, at) : pos;
    }
  }
  return found;
}
