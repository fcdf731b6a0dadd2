// A document of ProseMirror as a row of blocks. Lists and quotes become the `path` of each block in them.
import type { Node } from "prosemirror-model";
import { type Attrs, type Block, type Inline, NONE, without } from "../../fields/rich/blocks.js";
import { paragraphOf, prefixOf, storedAttrs, storedMarks, type Wrapper } from "./attrs.js";

/** A text block, or an embed on a line of its own. */
export interface Leaf {
  readonly node: Node;
  readonly pos: number;
  readonly attrs: Attrs;
}

export interface GridCell {
  readonly node: Node;
  readonly pos: number;
  readonly row: number;
  readonly column: number;
  readonly span: readonly [rows: number, columns: number];
}

export const isTable = (node: Node): boolean => node.type.spec.tableRole === "table";

/** Older versions of ProseMirror have the array, too, without declaring it. */
export const childrenOf = (node: Node): readonly Node[] => node.content.content;

/** The leaves in some children of a node. The first of them stands at `start`. */
export function leavesOf(root: Node, first: number, end: number, start: number): Leaf[] {
  const [leaves, paragraph] = [[] as Leaf[], paragraphOf(root.type.schema)];
  const walk = (parent: Node, from: number, to: number, pos: number, around: { node: Node; how: Wrapper[1] }[]) => {
    for (let index = from; index < to; pos += parent.child(index++).nodeSize) {
      const node = parent.child(index);
      if (!node.isTextblock && node.childCount > 0 && !isTable(node)) {
        const isItem = !node.type.spec.group;
        walk(node, 0, node.childCount, pos + 1, [...around, { node, how: isItem || parent.maybeChild(index - 1)?.type === node.type ? "new" : "first" }]);
        continue;
      }
      const attrs = node.isTextblock ? storedAttrs(node) : {};
      if (node.isTextblock && node.type !== paragraph) attrs.type = node.type.name;
      const path = around.map((wrapper): Wrapper => [wrapper.node.type.name, wrapper.how]);
      if (path.length > 0) attrs.path = path;
      around.forEach((wrapper, level) => {
        if (wrapper.how !== "more") Object.assign(attrs, storedAttrs(wrapper.node, prefixOf(path, level)));
        wrapper.how = "more";
      });
      leaves.push({ node, pos, attrs });
    }
  };
  walk(root, first, end, start, []);
  return leaves;
}

/** Text or an embed. A "\n" would start a block, so one inside of a block is stored as a line separator. */
export function inlineOf(node: Node): Inline {
  const marks = storedMarks(node.marks);
  if (node.isText) return { text: node.text!.replaceAll("\n", "\u2028").replace(/\p{Surrogate}/gu, "\ufffd"), marks };
  return { embed: { ...storedAttrs(node), type: isTable(node) ? "table" : node.type.name }, marks };
}

/** Those of a document or a cell. */
export function flowAttrsOf(node: Node): Attrs {
  const attrs = without(storedAttrs(node), "rowspan", "colspan");
  return node.type.spec.tableRole === "header_cell" ? { ...attrs, header: true } : attrs;
}

/** The cells of a table by row and column. Covered ones are `null`, and missing ones `undefined`. */
export function gridOf(table: Node, pos: number): (GridCell | null | undefined)[][] {
  const grid = Array.from({ length: table.childCount }, (): (GridCell | null | undefined)[] => []);
  table.forEach((cells, rowOffset, row) => {
    let column = 0;
    cells.forEach((node, offset) => {
      while (grid[row]![column] !== undefined) column++;
      const span = [Math.max(1, Math.min(Number(node.attrs.rowspan) || 1, grid.length - row)), Math.max(1, Number(node.attrs.colspan) || 1)] as const;
      for (const covered of grid.slice(row, row + span[0])) for (let nth = 0; nth < span[1]; nth++) covered[column + nth] = null;
      grid[row]![column] = { node, pos: pos + 2 + rowOffset + offset, row, column, span };
    });
  });
  const length = grid.reduce((most, cells) => Math.max(most, cells.length), 0);
  return grid.map((cells) => Array.from({ length }, (_, column) => cells[column]));
}

/** A document of ProseMirror as plain data, for `assign` and `createSeed`. */
export function blocksOf(doc: Node): Block[] {
  const cellOf = (cell: GridCell | undefined) => {
    const [rowspan = 1, colspan = 1] = cell?.span ?? [];
    return { attrs: { ...(cell && flowAttrsOf(cell.node)), ...(rowspan > 1 && { rowspan }), ...(colspan > 1 && { colspan }) }, blocks: cell ? blocksOf(cell.node) : [{ attrs: NONE, content: [] }] };
  };
  const rowsOf = (table: Node) => gridOf(table, 0).map((cells, row) => ({ attrs: storedAttrs(table.child(row)), cells: cells.map((cell) => (cell === null ? null : cellOf(cell))) }));
  return leavesOf(doc, 0, doc.childCount, 0).map(({ node, attrs }) => ({
    attrs,
    content: node.isTextblock ? childrenOf(node).map(inlineOf) : [{ ...inlineOf(node), ...(isTable(node) && { rows: rowsOf(node) }) }],
  }));
}
