// From a moment of a rich text to a valid document of ProseMirror. What does not fit the schema is repaired in the view alone.
import { type ContentMatch, Fragment, type Node, type NodeType, type Schema } from "prosemirror-model";
import { CrdtError } from "../../base/errors.js";
import { type Attrs, sharedEnds, sumOf, without, withPart } from "../../fields/rich/blocks.js";
import { type Cell, type Flow, isShown, type Line, type Run, type Table } from "../../fields/rich/lines.js";
import { created, paragraphOf, pathOf, prefixOf, shownMarks, type Wrapper } from "./attrs.js";

/** What a leaf was made of. Leaves that only satisfy the schema have no source. */
export interface Source {
  readonly flow: string;
  readonly line: Line;
  /** A line is several leaves if it has an embed that is a block, and more. */
  readonly isFirst: boolean;
  /** What it shows, each with its offset in the line. */
  readonly pieces: readonly Piece[];
}

export interface Piece extends Run {
  readonly at: number;
  readonly node?: Node | undefined;
}

/** Lines that make one child of the root, with what the schema demands before that. */
interface Group {
  readonly lines: readonly Line[];
  readonly nodes: readonly Node[];
  readonly before: ContentMatch;
  readonly after: ContentMatch;
  /** The path of the next line, which did not go on in it. */
  readonly next: unknown;
}

/** The moment of a flow that was rendered last. */
interface Layout {
  readonly type: NodeType;
  readonly lines: readonly Line[];
  /** For each line, the group that it starts, and how many nodes that has. */
  readonly groups: readonly (Group | undefined)[];
  readonly counts: readonly number[];
  readonly content: Fragment;
  readonly end: ContentMatch;
}

export const sources = new WeakMap<Node, Source>();

/** A node whose children are being collected. */
class Open {
  readonly children: Node[] = [];

  constructor(
    readonly empty: Node,
    public match = empty.type.contentMatch,
  ) {}

  /** Adds the empty nodes that must stand before a child. @returns whether the child can stand here. */
  prepare(node: Node): boolean {
    if (this.match.matchType(node.type)) return true;
    const fill = this.match.fillBefore(Fragment.from(node));
    fill?.forEach((filler) => this.add(filler));
    return Boolean(fill);
  }

  add(node: Node): void {
    this.children.push(node);
    this.match = this.match.matchType(node.type)!;
  }

  close(): Node {
    if (!this.match.validEnd) this.match.fillBefore(Fragment.empty, true)?.forEach((filler) => this.add(filler));
    return this.empty.copy(Fragment.fromArray(this.children));
  }
}

function cached<K extends object, V>(cache: WeakMap<K, V>, key: K, make: () => V): V {
  if (!cache.has(key)) cache.set(key, make());
  return cache.get(key)!;
}

const renderers = new WeakMap<Schema, Renderer>();

/** Lines that are the same objects give the same nodes. */
export class Renderer {
  readonly #schema: Schema;
  readonly #paragraph: NodeType;
  readonly #roles: Record<string, NodeType | undefined>;
  readonly #flows = new WeakMap<Flow | Cell, Node>();
  readonly #layouts = new WeakMap<object, Layout>();
  readonly #groups = new WeakMap<Line, Group>();
  readonly #leaves = new WeakMap<Line, Node[]>();

  /** @throws `SCHEMA` if users could make something that others would not see. */
  static of(schema: Schema): Renderer {
    return cached(renderers, schema, () => new Renderer(schema));
  }

  private constructor(schema: Schema) {
    const [types, paragraph] = [Object.values(schema.nodes), paragraphOf(schema)];
    const nested = types.find((type) => type.isInline && !type.isLeaf);
    if (nested) throw new CrdtError("SCHEMA", `the inline node "${nested.name}" has content: make it an atom with attributes`);
    if (!paragraph || paragraph.hasRequiredAttrs() || schema.topNodeType.inlineContent) throw new CrdtError("SCHEMA", "the editor's schema needs paragraphs in its top node");
    [this.#schema, this.#paragraph] = [schema, paragraph];
    this.#roles = Object.fromEntries(types.map((type) => [type.spec.tableRole, type]));
  }

  /** The document, or a cell without its spans. */
  flow(flow: Flow): Node {
    return cached(this.#flows, flow, () => {
      const type = flow.id ? ((flow.attrs.header ? this.#roles.header_cell : undefined) ?? this.#roles.cell!) : this.#schema.topNodeType;
      const empty = created(type, without(flow.attrs, "rowspan", "colspan")) ?? type.create();
      const last = this.#layouts.get(flow.identity);
      const layout = this.#layout(flow, empty, last?.type === type ? last : { type, lines: [], groups: [], counts: [], content: Fragment.empty, end: type.contentMatch });
      this.#layouts.set(flow.identity, layout);
      return empty.copy(layout.content.append(layout.end.fillBefore(Fragment.empty, true) ?? Fragment.empty));
    });
  }

  /** Makes groups from the line before the first one that differs, until the rest is as it was. */
  #layout(flow: Flow, empty: Node, last: Layout): Layout {
    const [{ lines }, [head, tail]] = [flow, sharedEnds(last.lines, flow.lines)];
    let from = Math.max(0, head - 1);
    while (from > 0 && !last.groups[from]) from--;
    const [groups, shift] = [[] as (Group | undefined)[], last.lines.length - lines.length];
    let [at, match] = [from, last.groups[from]?.before ?? empty.type.contentMatch];
    while (at < lines.length && (at < lines.length - tail || last.groups[at + shift]?.before !== match)) {
      let group = this.#groups.get(lines[at]!);
      if (!group || !holds(group, lines, at, match)) this.#groups.set(lines[at]!, (group = this.#group(flow, at, new Open(empty, match))));
      for (const line of group.lines) groups.push(line === group.lines[0] ? group : undefined);
      [at, match] = [at + group.lines.length, group.after];
    }
    const [nodes, first, count] = [groups.flatMap((group) => group?.nodes ?? []), sumOf(last.counts, 0, from), sumOf(last.counts, from, at + shift)];
    // A new fragment asks each child for its size.
    const content =
      nodes.length === count && count < 8
        ? nodes.reduce((all, node, nth) => all.replaceChild(first + nth, node), last.content)
        : Fragment.fromArray(withPart(last.content.content, first, first + count, nodes));
    const counts = withPart(last.counts, from, at + shift, groups.map((group) => group?.nodes.length ?? 0));
    return { type: empty.type, lines, groups: withPart(last.groups, from, at + shift, groups), counts, content, end: at < lines.length ? last.end : match };
  }

  #group({ id, lines }: Flow, first: number, root: Open): Group {
    const stack = [new Open(root.empty, root.match)];
    let end = first;
    for (; end < lines.length; end++) {
      const line = lines[end]!;
      const path = pathOf(line.block.attrs).filter(([name]) => isWrapper(this.#schema.nodes[name]));
      if (end > first && !this.#goesOn(stack[1], path[0])) break;
      this.#open(stack, path, line.block.attrs);
      for (const leaf of cached(this.#leaves, line, () => this.#leavesOf(id, line))) this.#place(stack, leaf);
    }
    closeTo(stack, 1);
    return { lines: lines.slice(first, end), nodes: stack[0]!.children, before: root.match, after: stack[0]!.match, next: lines[end]?.block.attrs.path };
  }

  #goesOn(open: Open | undefined, wrapper: Wrapper | undefined): boolean {
    if (!open || !wrapper || wrapper[1] === "new") return false;
    const [{ type }, [name, how]] = [open.empty, wrapper];
    return type.name === name || (how === "more" && type.spec.content === this.#schema.nodes[name]!.spec.content);
  }

  #open(stack: Open[], path: readonly Wrapper[], attrs: Attrs): void {
    let level = 0;
    while (this.#goesOn(stack[level + 1], path[level])) level++;
    closeTo(stack, level + 1);
    for (; level < path.length; level++) {
      const wrapper = created(this.#schema.nodes[path[level]![0]]!, attrs, prefixOf(path, level));
      if (wrapper && stack.at(-1)!.prepare(wrapper)) stack.push(new Open(wrapper));
    }
  }

  /** A text block that does not fit takes the type that does. Anything else leaves its wrappers until it fits. */
  #place(stack: Open[], leaf: Node): void {
    const source = sources.get(leaf)!;
    for (; ; closeTo(stack, stack.length - 1)) {
      const top = stack.at(-1)!;
      let node = leaf.isTextblock && !top.match.matchType(leaf.type) ? (this.#textblock(source, top.match.defaultType) ?? leaf) : leaf;
      if (!top.empty.type.allowsMarks(node.marks)) sources.set((node = node.mark([])), source);
      if (top.prepare(node)) return top.add(node);
      if (stack.length === 1) return;
    }
  }

  #leavesOf(flow: string, line: Line): Node[] {
    const [leaves, inline] = [[] as Node[], [] as Piece[]];
    const sourceOf = (pieces: Piece[]) => ({ flow, line, isFirst: leaves.length === 0, pieces });
    const endText = () => {
      const [source, { type }] = [sourceOf(inline.splice(0)), line.block.attrs];
      const plain = () => this.#textblock(source, this.#paragraph) ?? this.#textblock({ ...source, pieces: source.pieces.filter(({ node }) => !node) }, this.#paragraph);
      const leaf = this.#textblock(source, typeof type === "string" ? this.#schema.nodes[type] : undefined) ?? plain();
      if (leaf) leaves.push(leaf);
    };
    let at = 0;
    for (const run of line.runs) {
      const node = run.embed && this.#embed(run);
      if (node?.isBlock) {
        if (inline.length > 0) endText();
        sources.set(node, sourceOf([{ ...run, at }]));
        leaves.push(node);
      } else if (node || !run.embed) {
        for (const { 0: text, index } of run.text.matchAll(/[^\r]+/g)) inline.push({ ...run, text, at: at + index, node });
      }
      at += run.text.length;
    }
    if (inline.length > 0 || leaves.length === 0) endText();
    return leaves;
  }

  #textblock(source: Source, type: NodeType | null | undefined): Node | undefined {
    if (!type?.isTextblock) return undefined;
    const children = source.pieces.map(({ text, marks, node }) => (node ?? this.#schema.text(text.replaceAll("\u2028", "\n"))).mark(shownMarks(marks, this.#schema, type)));
    const content = Fragment.fromArray(children);
    const node = type.validContent(content) ? created(type, source.line.block.attrs)?.copy(content) : undefined;
    if (node) sources.set(node, source);
    return node;
  }

  #embed(run: Run): Node | undefined {
    const { embed, table, marks } = run as Run & { embed: Attrs };
    const type = typeof embed.type === "string" && isShown(run) ? this.#schema.nodes[embed.type] : undefined;
    const isAtom = type && !type.isText && !type.isTextblock && !type.spec.tableRole && type.contentMatch.validEnd;
    return (table ? this.#table(table, embed) : isAtom ? created(type, embed) : undefined)?.mark(shownMarks(marks, this.#schema));
  }

  #table({ cells, attrs }: Table, embed: Attrs): Node | undefined {
    const { table, row, cell } = this.#roles;
    if (!table || !row || !cell) return undefined;
    const cellOf = ({ flow, rowspan, colspan }: Cell, node = this.flow(flow)) => (rowspan * colspan > 1 ? node.type.create({ ...node.attrs, rowspan, colspan }, node.content) : node);
    const rows = cells.map((all, at) => row.create(created(row, attrs[0][at]!)?.attrs, all.flatMap((one) => (one ? cached(this.#flows, one, () => cellOf(one)) : []))));
    return created(table, embed)?.copy(Fragment.fromArray(rows));
  }
}

const isWrapper = (type: NodeType | undefined) => type !== undefined && !type.isLeaf && !type.isTextblock && !type.spec.tableRole;

function closeTo(stack: Open[], length: number): void {
  while (stack.length > length) {
    const node = stack.pop()!.close();
    stack.at(-1)!.add(node);
  }
}

function holds(group: Group, lines: readonly Line[], first: number, match: ContentMatch): boolean {
  for (let at = 1; at < group.lines.length; at++) if (group.lines[at] !== lines[first + at]) return false;
  return group.before === match && group.next === lines[first + group.lines.length]?.block.attrs.path;
}
