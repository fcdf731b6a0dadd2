// From an edit in ProseMirror to a draft. The steps say which characters stay, and only the blocks that differ are looked at.
import type { Node, NodeType } from "prosemirror-model";
import type { Transaction } from "prosemirror-state";
import { match } from "../../fields/plain/compare.js";
import { type Attrs, commonEnds, EMBED, equal, NONE, only } from "../../fields/rich/blocks.js";
import { alignReplacedBlocks, type Draft, type GridDraft, mayContinue, type Token } from "../../fields/rich/draft.js";
import type { Flow } from "../../fields/rich/lines.js";
import { created, dialectOf, knowsAttr, pathOf, storedAttrs } from "./attrs.js";
import { childrenOf, flowAttrsOf, gridOf, inlineOf, isTable, type Leaf, leavesOf } from "./flatten.js";
import { Renderer, sources } from "./render.js";
import { equalEnds, same, sizeOf, type Twins } from "./steps.js";

type Mapping = Transaction["mapping"];

interface Placed extends Token {
  /** Before it, or inside of it if it has content. */
  readonly pos: number;
  readonly node: Node;
  readonly parent: NodeType;
  /** The marks of a stored one, with those that the schema hides. */
  stored?: Attrs;
}

export class Comparison {
  readonly #mapping: Mapping;
  /** No step has touched the old document before the one position, or behind the other. */
  #from = Infinity;
  #to = -Infinity;

  constructor(mapping: Mapping) {
    this.#mapping = mapping;
    let growth = 0;
    for (const map of mapping.maps) {
      const before = growth;
      map.forEach((from, to, start, end) => {
        [this.#from, this.#to] = [Math.min(this.#from, from), Math.max(this.#to, to - before)];
        growth += end - start - (to - from);
      });
    }
  }

  /** Compares a document or cell with the flow that it showed. Its content began at `was`, and begins at `is`. */
  draft(base: Flow, node: Node, was: number, is: number, known?: Twins): Draft {
    const old = Renderer.of(node.type.schema).flow(base);
    const [before, after] = this.#around(old, node, was, is, known);
    let [head, tail] = this.#untouched(before, after, false);
    const [gone, fresh] = [before.slice(head, before.length - tail), after.slice(head, after.length - tail)];
    // An edit of the structure may lean on what the reader has repaired nearby. So it writes those repairs down.
    const pins = gone.length !== fresh.length || gone.some((leaf, at) => isRepaired(leaf) || leaf.node.type !== fresh[at]!.node.type || !equal(leaf.attrs, fresh[at]!.attrs));
    if (pins) [head, tail] = this.#untouched(before, after, true);

    const lineOf = (leaves: Leaf[]) => base.lines.indexOf(leaves.map((leaf) => sources.get(leaf.node)).find(Boolean)?.line as never);
    const to = lineOf(before.slice(0, before.length - tail).reverse()) + 1 || base.lines.length;
    const first = lineOf(before.slice(head, before.length - tail));
    const olds = before.slice(head, before.length - tail).flatMap((leaf) => storedTokens(leaf, pins));
    const news = after.slice(head, after.length - tail).flatMap(tokensOf);
    if (olds[0]?.id === 0 && news.length === 0) news.push({ ...olds[0], attrs: NONE });
    for (const token of news) if (token.char === EMBED && isTable(token.node)) token.grid = () => this.#grid(token);
    this.#align(olds, news);
    return { base, from: first < 0 ? to : first, to, olds, news, attrs: [flowAttrsOf(old), flowAttrsOf(node)] };
  }

  /** The leaves of the children that differ, and of their neighbours. */
  #around(old: Node, node: Node, was: number, is: number, known?: Twins): [Leaf[], Leaf[]] {
    const children = childrenOf(old);
    let [head, tail] = equalEnds(old, node, known);
    // Of equal children, the steps tell which one was touched.
    let [start, end] = [sizeOf(children, 0, head), sizeOf(children, head, children.length - tail)];
    for (end += start; tail > 0 && was + end < this.#to; ) end += children[children.length - tail--]!.nodeSize;
    while (head > 0 && was + start > this.#from) start -= children[--head]!.nodeSize;
    const first = head;
    const startsLine = (at: number) => sources.get(leavesOf(old, at, at + 1, 0)[0]!.node)?.isFirst;
    while (head > 0 && !startsLine(--head));
    while (tail > 0 && --tail > 0 && !startsLine(children.length - tail));
    const skipped = start - sizeOf(children, head, first);
    return [leavesOf(old, head, old.childCount - tail, was + skipped), leavesOf(node, head, node.childCount - tail, is + skipped)];
  }

  /** How many leaves at both ends need no write. They are whole lines. */
  #untouched(before: Leaf[], after: Leaf[], pins: boolean): [head: number, tail: number] {
    let [head, tail] = commonEnds(before, after, (one, other, isEnd) => {
      const isOutside = isEnd ? one.pos >= this.#to : one.pos + one.node.nodeSize <= this.#from;
      return isOutside && same(one.node, other.node) && equal(one.attrs, other.attrs) && !(pins && isRepaired(one));
    });
    const goesOn = (at: number) => at < before.length && sources.get(before[at]!.node)?.isFirst === false;
    while (head > 0 && goesOn(head)) head--;
    // Nothing can be put before the start of the first line, so that takes part.
    const hasLine = () => tail < after.length && before.slice(0, before.length - tail).some(({ node }) => sources.has(node));
    while (tail > 0 && (goesOn(before.length - tail) || !hasLine())) tail--;
    return [head, tail];
  }

  #align(olds: readonly Placed[], news: readonly Placed[]): void {
    const keyOf = ({ char }: Token, pos: number) => (char === "\n" ? -1 - pos : pos);
    const indexes = new Map(news.map((token, at) => [keyOf(token, token.pos), at]));
    let last = -1;
    for (const old of olds) {
      const [mapped, isInside] = [this.#mapping.mapResult(old.pos, 1), !old.node.isLeaf];
      if (old.node.isText ? mapped.deleted : mapped.deletedAcross) continue;
      // A block stays with its text if Enter is pressed before the first letter.
      const places = isInside ? [mapped.pos, this.#mapping.map(old.pos, -1)] : [mapped.pos];
      if (isInside && old.node.content.size === 0) places.reverse();
      // To change an attribute of an embed replaces it, and it alone.
      if (!isInside && mapped.deleted && this.#mapping.map(old.pos + 1, -1) !== mapped.pos + 1) continue;
      const found = places.map((pos) => indexes.get(keyOf(old, pos)) ?? -1).find((at) => at > last && mayContinue(old, news[at]!));
      if (found !== undefined) news[(last = found)]!.old = old;
    }
    alignReplacedBlocks(olds, news);
    // A mark that the schema hid must not come to light.
    for (const { old, marks, parent } of news) if (old?.stored && (old.parent !== parent || !equal(old.marks, marks))) old.marks = old.stored;
  }

  #grid({ node, pos, old }: Placed): GridDraft {
    const [olds, news] = [old ? gridOf(old.node, old.pos - 1) : [], gridOf(node, pos - 1)];
    const byStart = new Map(news.flat().map((cell) => [cell && cell.pos + 1, cell]));
    const starts = new Map<string, number>();
    let [rows, columns] = [news.map(() => -1), news[0]?.map(() => -1) ?? []];
    for (const was of olds.flat()) {
      if (!was) continue;
      starts.set(old!.table!.cells[was.row]![was.column]!.flow.id, was.pos + 1);
      const mapped = this.#mapping.mapResult(was.pos + 1, -1);
      const is = mapped.deletedAcross ? undefined : byStart.get(mapped.pos);
      // Cells of one track are the better witnesses.
      if (is && (was.span[0] === 1 || rows[is.row]! < 0)) rows[is.row] = was.row;
      if (is && (was.span[1] === 1 || columns[is.column]! < 0)) columns[is.column] = was.column;
    }
    if (rows.every((row) => row < 0)) {
      const [were, are] = [olds, news].map((grid) => grid.map((cells) => cells.map((cell) => cell?.node.textContent))) as [unknown[][], unknown[][]];
      const turned = (grid: unknown[][]) => grid[0]?.map((_, column) => grid.map((cells) => cells[column])) ?? [];
      [rows, columns] = [match(were, are), match(turned(were), turned(are))];
    }
    const renderer = Renderer.of(node.type.schema);
    return {
      sources: [rows, columns],
      rowAttrs: (row, stored) => [storedAttrs(created(node.child(row).type, stored) ?? node.child(row)), storedAttrs(node.child(row))],
      span: (row, column) => (news[row]![column] === null ? null : (news[row]![column]?.span ?? [1, 1])),
      cell: (row, column, base) => {
        const [shown, cell] = [renderer.flow(base), news[row]![column]];
        const wanted = cell?.node ?? shown.type.createAndFill()!;
        return same(shown, wanted) ? undefined : this.draft(base, wanted, starts.get(base.id) ?? -shown.nodeSize, (cell?.pos ?? 0) + 1);
      },
    };
  }
}

/** The stored attributes of a leaf's line, as far as the schema has a place for them. Nothing if its type or a wrapper is unknown. */
function knownAttrs({ node }: Leaf): Attrs | undefined {
  const [{ attrs }, { schema }] = [sources.get(node)!.line.block, node.type];
  const names = [...pathOf(attrs).map(([name]) => name), ...(typeof attrs.type === "string" ? [attrs.type] : [])];
  return names.every((name) => schema.nodes[name]) ? only(attrs, (key) => knowsAttr(schema, key)) : undefined;
}

function isRepaired(leaf: Leaf): boolean {
  const source = sources.get(leaf.node);
  return !source?.isFirst || source.line.id < 0 || !equal(knownAttrs(leaf) ?? leaf.attrs, leaf.attrs);
}

function tokensOf({ node: leaf, pos: start, attrs }: Leaf): Placed[] {
  let pos = leaf.isLeaf ? start : start + 1;
  const tokens: Placed[] = [{ char: "\n", attrs, marks: NONE, pos, node: leaf, parent: leaf.type }];
  for (const node of leaf.isTextblock ? childrenOf(leaf) : [leaf]) {
    const { text = EMBED, embed = NONE, marks } = inlineOf(node);
    for (const char of text) {
      tokens.push({ char, attrs: embed, marks, pos, node, parent: leaf.type });
      pos += char.length;
    }
  }
  return tokens;
}

function storedTokens(leaf: Leaf, pins: boolean): Placed[] {
  const source = sources.get(leaf.node);
  if (!source) return [];
  const [tokens, { line, pieces, isFirst }, { knows }] = [tokensOf(leaf), source, dialectOf(leaf.node.type.schema)];
  Object.assign(tokens[0]!, { id: line.id, attrs: (pins && knownAttrs(leaf)) || leaf.attrs });
  let next = 1;
  for (const { at, text, marks, table } of pieces) {
    const stored = only(marks, knows);
    for (let unit = at; unit < at + text.length; ) {
      const token = tokens[next++]!;
      token.id = line.ids[unit];
      token.stored = stored;
      token.table = table;
      unit += token.char.length;
    }
  }
  return isFirst ? tokens : tokens.slice(1);
}
