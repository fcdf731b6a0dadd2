// A document of ProseMirror as a row of blocks. Lists and quotes become the `path` of each block in them.
import type { ContentMatch, Node, NodeType } from "prosemirror-model";
import { type Attrs, type Block, cached, type Inline, NONE, without } from "../../fields/rich/blocks.js";
import { paragraphOf, prefixOf, storedAttrs, storedMarks, storedMarkup, type Wrapper } from "./attrs.js";

/** A node with the position before it. */
export interface Located {
  readonly node: Node;
  readonly pos: number;
}

/** A text block, or an embed on a line of its own. */
export interface Leaf extends Located {
  readonly attrs: Attrs;
  /** Its wrappers, from the outside. Leaves share these objects. */
  readonly around: readonly Located[];
}

export interface GridCell {
  readonly node: Node;
  readonly pos: number;
  readonly row: number;
  readonly column: number;
  readonly span: readonly [rows: number, columns: number];
}

/** The types that can come next. */
export const nextTypes = (match: ContentMatch): NodeType[] => Array.from({ length: match.edgeCount }, (_, nth) => match.edge(nth).type);

const grids = new WeakMap<NodeType, boolean>();
const holds = ({ contentMatch }: NodeType, role: string) => nextTypes(contentMatch).every(({ spec }) => spec.tableRole?.endsWith(role));

/** Whether it is stored as a table. So is an inline node with content, such as a footnote: it is its own only cell. */
export const isTable = (type: NodeType): boolean =>
  cached(grids, type, () => !type.isLeaf && (type.isInline || (type.spec.tableRole === "table" && holds(type, "row") && nextTypes(type.contentMatch).every((row) => holds(row, "cell")))));

export const isWrapper = (type: NodeType | undefined): type is NodeType => type !== undefined && !type.isLeaf && !type.isTextblock && !isTable(type);

/** The type that a part of a table has unless it names one. */
export const usualType = (types: readonly NodeType[], role: string): NodeType | undefined => types.filter(({ spec }) => spec.tableRole === role).pop();
const ownType = ({ type }: Node) => (!type.spec.tableRole || usualType(Object.values(type.schema.nodes), type.spec.tableRole) === type ? NONE : { type: type.name });

/** Older versions of ProseMirror have the array, too, without declaring it. */
export const childrenOf = (node: Node): readonly Node[] => node.content.content;

/** An item is one of many in a parent that holds no text blocks. Two of them never become one. */
export function isItem({ type }: Node, { type: { contentMatch } }: Node): boolean {
  return !type.spec.group || Boolean(contentMatch.matchType(type)?.matchType(type) && !nextTypes(contentMatch).some(({ isTextblock }) => isTextblock));
}

/** The leaves of a document or cell that reach into a range. Its content begins at `start`. */
export function leavesOf(root: Node, start: number, from = -Infinity, to = Infinity): Leaf[] {
  if (root.inlineContent) return [{ node: root, pos: start - 1, attrs: NONE, around: [] }];
  const [leaves, paragraph] = [[] as Leaf[], paragraphOf(root.type.schema)];
  const walk = (parent: Node, pos: number, around: (Located & { how: Wrapper[1] })[]) => {
    const children = childrenOf(parent);
    for (let index = 0, node; pos < to && (node = children[index]); pos += node.nodeSize, index++) {
      if (pos + node.nodeSize <= from) continue;
      if (node.childCount > 0 && isWrapper(node.type)) {
        walk(node, pos + 1, [...around, { node, pos, how: isItem(node, parent) || children[index - 1]?.type === node.type ? "new" : "first" }]);
        continue;
      }
      const attrs = node.isTextblock ? storedMarkup(node) : {};
      if (node.isTextblock && node.type !== paragraph) attrs.type = node.type.name;
      const path = around.map((wrapper, level): Wrapper => [wrapper.node.type.name, pos - wrapper.pos === around.length - level ? wrapper.how : "more"]);
      if (path.length > 0) attrs.path = path;
      path.forEach(([, how], level) => how === "more" || Object.assign(attrs, storedMarkup(around[level]!.node, prefixOf(path, level))));
      leaves.push({ node, pos, attrs, around });
    }
  };
  walk(root, start, []);
  return leaves;
}

/** Text or an embed. A "\n" would start a block, so one inside of a block is stored as a line separator. */
export function inlineOf(node: Node): Inline {
  const marks = storedMarks(node.marks);
  if (node.isText) return { text: node.text!.replaceAll("\n", "\u2028").toWellFormed(), marks };
  const table = isTable(node.type) && (node.isInline ? { span: true } : { type: "table", ...ownType(node) });
  return { embed: { ...storedAttrs(node), type: node.type.name, ...table }, marks };
}

/** Those of a document, a row or a cell. */
export function flowAttrsOf(node: Node): Attrs {
  return node.isInline ? NONE : without({ ...storedMarkup(node), ...ownType(node), ...(node.type.spec.tableRole === "header_cell" && { header: true }) }, "rowspan", "colspan");
}

export const rowOf = (table: Node, row: number): Node => (table.isInline ? table : table.child(row));

/** The cells of a table by row and column. Covered ones are `null`, and missing ones `undefined`. */
export function gridOf(table: Node, pos: number): (GridCell | null | undefined)[][] {
  if (table.isInline) return [[{ node: table, pos, row: 0, column: 0, span: [1, 1] }]];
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
  const rowsOf = (table: Node) => gridOf(table, 0).map((cells, row) => ({ attrs: flowAttrsOf(rowOf(table, row)), cells: cells.map((cell) => (cell === null ? null : cellOf(cell))) }));
  return leavesOf(doc, 0).map(({ node: leaf, attrs }) => ({
    attrs,
    content: (leaf.inlineContent ? childrenOf(leaf) : [leaf]).map((node) => ({ ...inlineOf(node), ...(isTable(node.type) && { rows: rowsOf(node) }) })),
  }));
}
