// Positions in a rendered document, and offsets in the flows of its moment.
import type { Node } from "prosemirror-model";
import { type Flow, type Line, lineAt, offsetOf } from "../../fields/rich/lines.js";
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

/** Where a position in a text block is stored. `isLate` puts it behind hidden characters. */
export function offsetAt(root: Flow, doc: Node, pos: number, isLate = false): { flow: Flow; offset: number } | undefined {
  const { parent, parentOffset } = doc.resolve(Math.min(pos, doc.content.size));
  const source = parent.isTextblock ? sources.get(parent) : undefined;
  const flow = source && flowIn(root, source.flow);
  if (!flow) return undefined;
  const start = offsetOf(flow.lines, flow.lines.indexOf(source.line));
  let left = parentOffset;
  for (const { at, text } of source.pieces) {
    if (left + Number(isLate) <= text.length) return { flow, offset: start + at + left };
    left -= text.length;
  }
  const last = source.pieces.at(-1);
  return { flow, offset: start + (last ? last.at + last.text.length : 0) };
}

type Leaf = readonly [node: Node, pos: number];

export function positionAt({ lines }: Flow, doc: Node, offset: number): number | undefined {
  const [line, at] = lineAt(lines, offset);
  return positionIn(leavesOf(doc, lines[line]).get(lines[line]!), at);
}

/** As {@link positionAt}, for many offsets: it goes through the document once. */
export function positionsAt({ lines }: Flow, doc: Node): (offset: number) => number | undefined {
  const leaves = leavesOf(doc);
  return (offset) => {
    const [line, at] = lineAt(lines, offset);
    return positionIn(leaves.get(lines[line]!), at);
  };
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

function positionIn(leaves: readonly Leaf[] | undefined, at: number): number | undefined {
  let found: number | undefined;
  for (const [node, pos] of leaves ?? []) {
    const { pieces } = sources.get(node)!;
    if (found === undefined || (node.isTextblock && pieces[0]!.at <= at)) {
      found = node.isTextblock ? pieces.reduce((sum, piece) => sum + Math.max(0, Math.min(at - piece.at, piece.text.length)), pos + 1) : pos;
    }
  }
  return found;
}
