// From a moment of a rich text to a valid document of ProseMirror. What does not fit the schema is repaired in the view alone.
import { Fragment, type Node, type NodeType, type Schema } from "prosemirror-model";
import { CrdtError } from "../../base/errors.js";
import { type Attrs, cached, NONE, sharedEnds, sumOf, withPart } from "../../fields/rich/blocks.js";
import { type Cell, type Flow, isShown, type Line, lineOf, type Run, spansOf, type Table } from "../../fields/rich/lines.js";
import { created, noteViews, paragraphOf, shownMarks, shownMarkup } from "./attrs.js";
import { isTable, nextTypes, usualType } from "./flatten.js";
import { ending, fillFor, typesOf } from "./grammar.js";
import { type Extended, type IdAttrs, idAttrsOf, noteIds, withDistinctIds } from "./ids.js";
import { frameOf, Nesting, sameStacks, type Stack, wrapperIds } from "./nesting.js";
import { merged, type Piece, piecesIn, positionOf } from "./pieces.js";

/** What a leaf was made of. Leaves that only satisfy the schema have no source. */
export interface Source {
  readonly flow: string;
  readonly line: Line;
  /** A line is several leaves if it has an embed that is a block, and more. */
  readonly isFirst: boolean;
  readonly pieces: readonly Piece[];
  /** Whether it is its line's only leaf, and hides no embed for the sake of its type. Then its pieces are {@link merged}. */
  readonly isWhole?: boolean;
}

type Content = readonly [Fragment, readonly Piece[]];

const NO_CONTENT: Content = [Fragment.empty, []];

/** The moment of a flow that was rendered last. */
interface Layout {
  readonly node: Node;
  readonly lines: readonly Line[];
  /** What is open before each line, and behind the last one. */
  readonly stacks: readonly Stack[];
  /** How many positions each line adds. */
  readonly sizes: readonly number[];
}

export const sources = new WeakMap<Node, Source>();
/** What a document or cell shows. Where its schema has too few blocks, several lines are one. */
export const flows = new WeakMap<Node, Flow>();

const renderers = new WeakMap<Schema, Renderer>();

/** Lines that are the same objects give the same nodes. */
export class Renderer {
  readonly #schema: Schema;
  /** The paragraph comes first. */
  readonly #textblocks: readonly NodeType[];
  readonly #idAttrs: IdAttrs;
  /** By flow, cell or row. */
  readonly #nodes = new WeakMap<object, Node>();
  readonly #layouts = new WeakMap<object, Layout>();
  readonly #leaves = new WeakMap<Line, Node[]>();
  /** What the runs of a line without blocks have become. Nothing in it leads to that line, which would keep all earlier ones in memory. */
  readonly #contents = new WeakMap<readonly Run[], Map<NodeType, Content>>();

  /** @throws `SCHEMA` if it has no place for text. */
  static of(schema: Schema): Renderer {
    return cached(renderers, schema, () => new Renderer(schema));
  }

  /** Tells the filter of scripts which types have node views. @returns whether all is rendered anew. */
  static noteViews(schema: Schema, views: object): boolean {
    return noteViews(schema, views) && renderers.delete(schema);
  }

  /** Takes from a TipTap editor which blocks have unique ids. If that is news, all is rendered anew. */
  static noteIds(schema: Schema, editor: Extended | undefined): void {
    if (noteIds(schema, editor)) renderers.delete(schema);
  }

  private constructor(schema: Schema) {
    const paragraph = paragraphOf(schema);
    if (!paragraph) throw new CrdtError("SCHEMA", "the editor's schema needs a text block, such as paragraph");
    [this.#schema, this.#textblocks] = [schema, [paragraph, ...typesOf(schema).filter((type) => type.isTextblock)]];
    this.#idAttrs = idAttrsOf(schema);
  }

  /** The document, or a cell without its spans. */
  flow(flow: Flow, type = this.#schema.topNodeType, fallback?: Node["attrs"]): Node {
    return this.#cached(flow, type, () => {
      const node = this.#filled(shownMarkup(type, flow.id ? { ...flow.attrs, rowspan: null, colspan: null } : flow.attrs) ?? type.create(fallback), flow);
      return flow.id ? node : withDistinctIds(node, this.#idAttrs, copyOrigin);
    });
  }

  /** How many positions each line adds, for the moment that was rendered last. None if lines had to be joined, or the document has no blocks. */
  sizesOf({ identity, lines }: Flow): readonly number[] {
    const layout = this.#layouts.get(identity);
    return layout?.lines === lines ? layout.sizes : [];
  }

  /** A part of a line without blocks. */
  inline(runs: readonly Run[], type: NodeType): Fragment {
    return this.#contentOf(this.#piecesOf(runs), type);
  }

  /** An editor's text block shows this line, a position for each code unit. So the next edit of the line renders only what is new. */
  adopt({ runs, text }: Line, { type, content }: Node): void {
    cached(this.#contents, runs, () => new Map()).set(type, [content, [{ text, marks: NONE, at: 0 }]]);
  }

  #cached(key: object, type: NodeType, make: () => Node): Node {
    if (this.#nodes.get(key)?.type !== type) this.#nodes.set(key, make());
    return this.#nodes.get(key)!;
  }

  #filled(empty: Node, flow: Flow): Node {
    let node: Node;
    if (empty.inlineContent) {
      if (flow.lines.length > 1 || this.#hasBlocks(flow.lines[0]!)) flow = this.#joined(flow, 0);
      node = this.#textblock({ flow: flow.id, line: flow.lines[0]!, isFirst: true, pieces: [], isWhole: true }, empty.type, true, empty) ?? empty.type.createAndFill(empty.attrs)!;
    } else {
      let content = this.#layout(flow, empty, true);
      while (typeof content === "number") content = this.#layout((flow = this.#joined(flow, content)), empty, content > 0);
      node = empty.type.create(empty.attrs, content, empty.marks);
    }
    flows.set(node, flow);
    return node;
  }

  /** Makes one line of all from an index on. Each "\n" shows as a space, and embeds that are blocks are hidden, as a "\r" is. */
  #joined(flow: Flow, from: number): Flow {
    const lines = flow.lines.slice(from).filter(({ block }) => block);
    if (lines.length === 0) return flow;
    const runs = lines.flatMap((line) => [{ text: " ", marks: {} }, ...line.runs.map((run) => (run.embed && this.#embed(run)?.isBlock ? { text: "\r", marks: {} } : run))]);
    return { ...flow, lines: [...flow.lines.slice(0, from), lineOf(lines[0]!.id, lines[0]!.attrs, runs.slice(1), spansOf(lines, -1).slice(1))] };
  }

  /**
   * Nests the lines from the first one that differs, until the rest is as it was.
   * @returns the content, or if text finds no place, the last line before it that has text.
   */
  #layout({ id, identity, lines }: Flow, empty: Node, mayFail: boolean): Fragment | number {
    let last = this.#layouts.get(identity);
    if (last?.node.type !== empty.type) last = { node: empty, lines: [], stacks: [[frameOf(empty, 0)]], sizes: [] };
    const [[head, tail], shift] = [sharedEnds(last.lines, lines), last.lines.length - lines.length];
    const [start, stacks, sizes] = [sumOf(last.sizes, 0, head), [] as Stack[], [] as number[]];
    const nesting = new Nesting(last.node, start, last.stacks[head]!);
    const leavesOf = (line: Line) => cached(this.#leaves, line, () => this.#leavesOf(id, line));
    let at = head;
    for (; at < lines.length && (at < lines.length - tail || !sameStacks(nesting.stack, last.stacks[at + shift]!)); at++) {
      const [line, { pos }] = [lines[at]!, nesting];
      for (const [nth, leaf] of leavesOf(line).entries()) {
        if (this.#place(nesting, nth ? nesting.stack : nesting.wrappersOf(line), leaf) || !mayFail || !leaf.isTextblock) continue;
        while (at > 0 && !leavesOf(lines[--at]!).some(({ isTextblock }) => isTextblock));
        return at;
      }
      stacks.push(nesting.stack);
      sizes.push(nesting.pos - pos);
    }
    const content = nesting.finish(at < lines.length ? start + sumOf(last.sizes, head, at + shift) : undefined);
    this.#layouts.set(identity, { node: last.node.copy(content), lines, stacks: withPart(last.stacks, head + 1, at + shift + 1, stacks), sizes: withPart(last.sizes, head, at + shift, sizes) });
    return content;
  }

  /** A text block that does not fit takes the type that does. Else a leaf leaves its wrappers, or gets others, or any type. */
  #place(nesting: Nesting, wanted: Stack, leaf: Node): boolean {
    const source = sources.get(leaf)!;
    const add = (wrappers: Stack | undefined, node: Node) => Boolean(wrappers && sources.set(nesting.add(wrappers, node, source.line), sources.get(node)!));
    for (let depth = wanted.length; depth > 0; depth--) {
      const { match } = wanted[depth - 1]!;
      const node = leaf.isTextblock && !match.matchType(leaf.type) ? (this.#textblock(source, match.defaultType) ?? leaf) : leaf;
      if (fillFor(match, node)) return add(wanted.slice(0, depth), node);
    }
    const detour = (node: Node | undefined) => node !== undefined && add(nesting.detour(wanted, node, source.line), node);
    return detour(leaf) || (leaf.isTextblock && this.#textblocks.some((type) => detour(this.#textblock(source, type, true))));
  }

  #piecesOf(runs: readonly Run[], at = 0): Piece[] {
    const pieces: Piece[] = [];
    for (const run of runs) {
      const node = run.embed && this.#embed(run);
      for (const text of run.text.split("\r")) {
        if (text && (node || !run.embed)) pieces.push({ ...run, text, at, node });
        at += text.length + 1;
      }
      at--;
    }
    return pieces;
  }

  #leavesOf(flow: string, line: Line): Node[] {
    const [leaves, inline, isWhole] = [[] as Node[], [] as Piece[], !this.#hasBlocks(line)];
    const sourceOf = (pieces: Piece[]) => ({ flow, line, isFirst: leaves.length === 0, pieces, isWhole });
    const endText = () => {
      const source = sourceOf(inline.splice(0));
      let leaf = this.#textblock(source, this.#typeOf(line.attrs));
      for (const type of this.#textblocks) leaf ??= this.#textblock(source, type, true);
      if (leaf) leaves.push(leaf);
    };
    for (const piece of isWhole ? [] : this.#piecesOf(line.runs)) {
      if (!piece.node?.isBlock) {
        inline.push(piece);
        continue;
      }
      if (inline.length > 0) endText();
      sources.set(piece.node, sourceOf([piece]));
      leaves.push(piece.node);
    }
    if (inline.length > 0 || (leaves.length === 0 && line.block)) endText();
    return leaves;
  }

  /** Whether it may have an embed that is a block. */
  #hasBlocks({ runs, parts }: Line): boolean {
    const isKnown = (older: readonly Run[]) => older.length === 0 || this.#contents.has(older);
    if (this.#contents.has(runs)) return false;
    return (parts && isKnown(parts[0]) && isKnown(parts[3]) ? parts[2] : runs).some((run) => run.embed && this.#typeOfEmbed(run)?.isBlock);
  }

  /** Makes only what is new in a line without blocks. */
  #whole({ runs, parts, text }: Line, type: NodeType): Content {
    const known = (older: readonly Run[]) => (older.length === 0 ? NO_CONTENT : this.#contents.get(older)?.get(type));
    const adopted = known(runs);
    if (adopted) return adopted;
    const [before, head, middle, behind, tail] = parts && known(parts[0]) && known(parts[3]) ? parts : [[], 0, runs, [], 0];
    const [[start, first], [end, last], fresh] = [known(before)!, known(behind)!, this.#piecesOf(middle, head)];
    const shift = middle.reduce((sum, run) => sum + run.text.length, head - tail);
    const content: Content = [
      start.cut(0, positionOf(first, head)).append(this.#contentOf(fresh, type)).append(end.cut(positionOf(last, tail))),
      merged(piecesIn(first, 0, head, 0).concat(fresh, piecesIn(last, tail, Infinity, shift)), text),
    ];
    cached(this.#contents, runs, () => new Map()).set(type, content);
    return content;
  }

  #typeOf({ type }: Attrs): NodeType | undefined {
    return typeof type === "string" ? this.#schema.nodes[type] : undefined;
  }

  /** `isLoose` hides the embeds if they do not fit. */
  #textblock(source: Source, type: NodeType | null | undefined, isLoose = false, empty = type?.isTextblock && shownMarkup(type, source.line.attrs)): Node | undefined {
    if (!type || !empty) return undefined;
    const leafOf = ([content, pieces]: Content, isWhole = false) => {
      if (!type.validContent(content)) return undefined;
      const node = empty.type.create(empty.attrs, content, empty.marks);
      sources.set(node, { ...source, pieces, isWhole });
      return node;
    };
    const leafWith = (pieces: readonly Piece[]) => leafOf([this.#contentOf(pieces, type), pieces]);
    const { line, pieces, isWhole } = source;
    const leaf = isWhole ? leafOf(this.#whole(line, type), true) : leafWith(pieces);
    if (leaf || !isLoose) return leaf;
    return leafWith((isWhole ? this.#piecesOf(line.runs) : pieces).filter(({ node }) => !node));
  }

  #contentOf(pieces: readonly Piece[], type: NodeType): Fragment {
    return Fragment.fromArray(pieces.map(({ text, marks, node }) => (node ? marked(node, type) : this.#schema.text(text.replaceAll("\u2028", "\n"), shownMarks(marks, this.#schema, type)))));
  }

  #typeOfEmbed({ embed, table }: Run): NodeType | undefined {
    const type = this.#typeOf(embed!);
    if (!table || (type && isTable(type))) return type;
    return embed!.span ? undefined : usualType(typesOf(this.#schema).filter(isTable), "table");
  }

  #embed(run: Run): Node | undefined {
    const [{ embed, table, marks }, type] = [run as Run & { embed: Attrs }, this.#typeOfEmbed(run)];
    const fits = type && (table || (isShown(run) && !type.isText && !type.isTextblock && !type.spec.tableRole && type.contentMatch.validEnd));
    const empty = fits ? created(type!, embed)?.mark(shownMarks(marks, this.#schema)) : undefined;
    return empty && table ? this.#table(empty, table) : empty;
  }

  #table(empty: Node, { cells, attrs }: Table): Node {
    if (empty.isInline) return this.#filled(empty, cells[0]![0]!.flow);
    return this.#parts(empty, cells, (_, at) => attrs[0][at]!, (row, all) =>
      this.#parts(row, all.filter((cell): cell is Cell => cell !== null), ({ flow, ...span }) => ({ ...flow.attrs, ...span }), (cell, { flow }) => this.#filled(cell, flow)),
    );
  }

  /** Fills a table with rows, or a row with cells. Each has its stored type if that can stand there. */
  #parts<T extends object>(parent: Node, parts: readonly T[], attrsOf: (part: T, at: number) => Attrs, fill: (empty: Node, part: T) => Node): Node {
    let match = parent.type.contentMatch;
    let types = nextTypes(match);
    const children = parts.flatMap((part, at) => {
      const attrs = attrsOf(part, at);
      const role = parent.type.spec.tableRole === "table" ? "row" : attrs.header ? "header_cell" : "cell";
      const usual = () => usualType(typesOf(this.#schema).filter((type) => types.includes(type)), role);
      const type = (types.length > 1 && (types.find(({ name }) => name === attrs.type) ?? usual())) || types[0];
      if (!type) return [];
      if (match !== (match = match.matchType(type)!)) types = nextTypes(match);
      return this.#cached(part, type, () => fill(marked(shownMarkup(type, attrs) ?? type.create(), parent.type), part));
    });
    return parent.copy(Fragment.fromArray(children).append(ending(match) ?? Fragment.empty));
  }
}

/** With the marks that a parent allows. */
function marked(node: Node, parent: NodeType): Node {
  const copy = node.mark(parent.allowedMarks(node.marks));
  copyOrigin(node, copy);
  return copy;
}

/** Notes that a copy shows what its original does. */
function copyOrigin(node: Node, copy: Node): void {
  if (flows.has(node)) flows.set(copy, flows.get(node)!);
  if (sources.has(node)) sources.set(copy, sources.get(node)!);
  if (wrapperIds.has(node)) wrapperIds.set(copy, wrapperIds.get(node)!);
}
