// From a moment of a rich text to a valid document of ProseMirror. What does not fit the schema is repaired in the view alone.
import { Fragment, type Node, type NodeType, type Schema } from "prosemirror-model";
import { CrdtError } from "../../base/errors.js";
import { type Attrs, cached, NONE, sharedEnds, sumOf, withPart } from "../../fields/rich/blocks.js";
import { type Cell, type Flow, isShown, type Line, lineOf, type Run, spansOf, type Table } from "../../fields/rich/lines.js";
import { created, noteViews, paragraphOf, shownMarks, shownMarkup } from "./attrs.js";
import { isTable, nextTypes, usualType } from "./flatten.js";
import { ending, fillFor, typesOf } from "./grammar.js";
import { frameOf, Nesting, sameStacks, type Stack } from "./nesting.js";

/** What a leaf was made of. Leaves that only satisfy the schema have no source. */
export interface Source {
  readonly flow: string;
  readonly line: Line;
  /** A line is several leaves if it has an embed that is a block, and more. */
  readonly isFirst: boolean;
  /** What it shows, each with its offset in the line. */
  readonly pieces: readonly Piece[];
  /** Whether it shows all of the line, each code unit at one position. Then one piece without marks stands for all. */
  readonly isPlain?: boolean;
}

export interface Piece extends Run {
  readonly at: number;
  readonly node?: Node | undefined;
}

/** How many positions it takes in the editor. */
export const widthOf = ({ node, text }: Piece): number => node?.nodeSize ?? text.length;

const arePlain = (pieces: readonly Piece[], length: number) =>
  pieces.every(({ node }) => !node || (node.isInline && node.isLeaf)) && pieces.reduce((sum, piece) => sum + widthOf(piece), 0) === length;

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
  /** By flow, cell or row. */
  readonly #nodes = new WeakMap<object, Node>();
  readonly #layouts = new WeakMap<object, Layout>();
  readonly #leaves = new WeakMap<Line, Node[]>();
  /** What the runs of a plain line have become. Nothing in it leads to that line, which would keep all earlier ones in memory. */
  readonly #contents = new WeakMap<readonly Run[], readonly [NodeType, Fragment]>();

  /** @throws `SCHEMA` if it has no place for text. */
  static of(schema: Schema): Renderer {
    return cached(renderers, schema, () => new Renderer(schema));
  }

  /** Tells the filter of scripts which types have node views. @returns whether all is rendered anew. */
  static noteViews(schema: Schema, views: object): boolean {
    return noteViews(schema, views) && renderers.delete(schema);
  }

  private constructor(schema: Schema) {
    const paragraph = paragraphOf(schema);
    if (!paragraph) throw new CrdtError("SCHEMA", "the editor's schema needs a text block");
    [this.#schema, this.#textblocks] = [schema, [paragraph, ...typesOf(schema).filter((type) => type.isTextblock)]];
  }

  /** The document, or a cell without its spans. */
  flow(flow: Flow, type = this.#schema.topNodeType, fallback?: Node["attrs"]): Node {
    return this.#cached(flow, type, () => this.#filled(shownMarkup(type, flow.id ? { ...flow.attrs, rowspan: null, colspan: null } : flow.attrs) ?? type.create(fallback), flow));
  }

  #cached(key: object, type: NodeType, make: () => Node): Node {
    if (this.#nodes.get(key)?.type !== type) this.#nodes.set(key, make());
    return this.#nodes.get(key)!;
  }

  #filled(empty: Node, flow: Flow): Node {
    let content = empty.inlineContent ? 0 : this.#layout(flow, empty, true);
    while (typeof content === "number") {
      flow = this.#joined(flow, content);
      if (empty.inlineContent) break;
      content = this.#layout(flow, empty, content > 0);
    }
    const [line] = flow.lines as [Line];
    const node =
      typeof content === "number"
        ? (this.#textblock({ flow: flow.id, line, isFirst: true, pieces: this.#piecesOf(line.runs) }, empty.type, true, empty) ?? empty.type.createAndFill(empty.attrs)!)
        : empty.type.create(empty.attrs, content, empty.marks);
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

  #piecesOf(runs: readonly Run[]): Piece[] {
    const pieces: Piece[] = [];
    let at = 0;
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
    const edited = this.#edited(flow, line);
    if (edited) return [edited];
    const [leaves, inline] = [[] as Node[], [] as Piece[]];
    const sourceOf = (pieces: Piece[]) => ({ flow, line, isFirst: leaves.length === 0, pieces });
    const endText = () => {
      const source = sourceOf(inline.splice(0));
      let leaf = this.#textblock(source, this.#typeOf(line.attrs));
      for (const type of this.#textblocks) leaf ??= this.#textblock(source, type, true);
      if (leaf) leaves.push(leaf);
    };
    for (const piece of this.#piecesOf(line.runs)) {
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

  /** Makes only what is new in a line, if all of it is plain. */
  #edited(flow: string, line: Line): Node | undefined {
    const type = this.#typeOf(line.attrs) ?? this.#textblocks[0]!;
    if (!line.parts || !type.isTextblock) return undefined;
    const [before, head, middle, behind, tail] = line.parts;
    const known = (runs: readonly Run[]) => (runs.length === 0 ? Fragment.empty : this.#contents.get(runs)?.[0] === type && this.#contents.get(runs)![1]);
    const [start, end] = [known(before), known(behind)];
    if (!start || !end) return undefined;
    const pieces = this.#piecesOf(middle);
    if (!arePlain(pieces, line.text.length - head - end.size + tail)) return undefined;
    const [empty, content] = [shownMarkup(type, line.attrs), start.cut(0, head).append(this.#contentOf(pieces, type)).append(end.cut(tail))];
    return empty && type.validContent(content) ? this.#leaf(empty, content, { flow, line, isFirst: true, pieces, isPlain: true }) : undefined;
  }

  #typeOf({ type }: Attrs): NodeType | undefined {
    return typeof type === "string" ? this.#schema.nodes[type] : undefined;
  }

  /** `isLoose` hides the embeds if they do not fit. */
  #textblock(source: Source, type: NodeType | null | undefined, isLoose = false, empty = type?.isTextblock && shownMarkup(type, source.line.attrs)): Node | undefined {
    if (!type || !empty) return undefined;
    const all = source.isPlain ? this.#piecesOf(source.line.runs) : source.pieces;
    for (const pieces of isLoose ? [all, all.filter(({ node }) => !node)] : [all]) {
      const content = this.#contentOf(pieces, type);
      if (type.validContent(content)) return this.#leaf(empty, content, { ...source, pieces, isPlain: arePlain(pieces, source.line.text.length) });
    }
    return undefined;
  }

  #contentOf(pieces: readonly Piece[], type: NodeType): Fragment {
    return Fragment.fromArray(pieces.map(({ text, marks, node }) => (node ? marked(node, type) : this.#schema.text(text.replaceAll("\u2028", "\n"), shownMarks(marks, this.#schema, type)))));
  }

  #leaf({ type, attrs, marks }: Node, content: Fragment, source: Source): Node {
    const [node, { runs, text }] = [type.create(attrs, content, marks), source.line];
    if (source.isPlain) this.#contents.set(runs, [type, content]);
    sources.set(node, source.isPlain && text ? { ...source, pieces: [{ text, marks: NONE, at: 0 }] } : source);
    return node;
  }

  #embed(run: Run): Node | undefined {
    const { embed, table, marks } = run as Run & { embed: Attrs };
    let type = this.#typeOf(embed);
    if (table && !(type && isTable(type))) type = embed.span ? undefined : usualType(typesOf(this.#schema).filter(isTable), "table");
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
  if (flows.has(node)) flows.set(copy, flows.get(node)!);
  if (sources.has(node)) sources.set(copy, sources.get(node)!);
  return copy;
}
