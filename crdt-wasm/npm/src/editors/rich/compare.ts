// From an edit in ProseMirror to a draft. The steps say which characters stay, and only the blocks that differ are looked at.
import { Fragment, type Node } from "prosemirror-model";
import type { Transaction } from "prosemirror-state";
import { match } from "../../fields/plain/compare.js";
import { type Attrs, cached, changesOf, commonEnds, EMBED, equal, NONE, only } from "../../fields/rich/blocks.js";
import { alignReplacedBlocks, behindFirstLine, type Draft, type GridDraft, isUnwritten, mayContinue, type Token } from "../../fields/rich/draft.js";
import type { Flow, Table } from "../../fields/rich/lines.js";
import { DEFAULTS, shownMarkup } from "./attrs.js";
import { childrenOf, flowAttrsOf, gridOf, isTable, type Leaf, leavesOf, type Located, rowOf } from "./flatten.js";
import { handOverOf } from "./handover.js";
import { flows, Renderer, sources } from "./render.js";
import { type Level, levelsOf, same, sizeOf, type Twins } from "./steps.js";
import { isRepaired, Structure } from "./structure.js";
import { carryHiddenAttrs, type Placed, storedTokens, tokensOf } from "./tokens.js";

const endOf = ({ node, pos }: Leaf) => pos + node.nodeSize;

const spanned = new WeakMap<object, boolean>();
const hasSpan = (row: Table["cells"][number]) => cached(spanned, row, () => row.some((cell) => !cell || "span" in cell.flow.attrs));

/** The attributes that a row or cell shows, with the type that it stores. */
const shownAttrs = (node: Node, { type, header }: Attrs): Attrs => ({ ...flowAttrsOf(node), ...(node.type.spec.tableRole && { type: type ?? null, header: header ?? null }) });

/** The same as they were before an edit. A new row or cell has had no defaults, so it stores those of its writer. */
const formerAttrs = (node: Node, stored: Attrs, isNew: boolean): Attrs => only(shownAttrs(node, stored), (key) => !isNew || Object.hasOwn(stored, key));

/**
 * The attributes of a top node that its first edit stores as the defaults of that writer. They compete with no value that somebody
 * has set concurrently.
 */
function topDefaults({ attrs }: Node): Attrs {
  return Object.keys(attrs).length > 0 ? { [DEFAULTS]: JSON.parse(JSON.stringify(attrs)) } : NONE;
}

/**
 * Whether an edit replaces the only paragraph of a cell by another kind of block, and keeps no text, as a click on
 * "Heading" in an empty cell or the input "## " does. That block needs a line of its own, or it would share its type
 * with what others begin there. Plain typing stays on the first line, as in any empty paragraph, so most cells store
 * nothing but their letters.
 */
function beginsCell({ lines }: Flow, [old]: readonly Leaf[], after: readonly Leaf[]): boolean {
  const { block, attrs, text } = lines[0]!;
  const isParagraph = lines.length === 1 && block !== undefined && !attrs.type && !attrs.path;
  if (!isParagraph || !old || !after[0]?.node.isTextblock) return false;

  const isOtherKind = after[0].node.type !== old.node.type || after[0].around.length > old.around.length;
  return isOtherKind && (!text || after.every(({ node }) => node.content.size === 0));
}

export class Comparison {
  readonly #mapping: Transaction["mapping"];
  readonly #root: Flow | undefined;
  /** No step has touched the old document before the one position, or behind the other. */
  #from = Infinity;
  #to = -Infinity;

  /** With `root`, the editor has shown the present text, and a draft may leave out what stays. */
  constructor(mapping: Transaction["mapping"], edits: readonly Transaction[], root: Flow | undefined) {
    [this.#mapping, this.#root] = [mapping, root];
    let growth = 0;
    for (const step of edits.flatMap(({ steps }) => steps)) {
      const [before, range] = [growth, step as { from?: number; to?: number }];
      const touch = (from = Infinity, to = -Infinity) => ([this.#from, this.#to] = [Math.min(this.#from, from), Math.max(this.#to, to - before)]);
      // The map of a step that marks text is empty.
      touch(range.from, range.to);
      step.getMap().forEach((from, to, start, end) => {
        touch(from, to);
        growth += end - start - (to - from);
      });
      mapping.appendMap(step.getMap());
    }
  }

  /** Compares an edited document with the rendered one. If one cell holds all changes, and text that keeps it there, only that. */
  draft(old: Node, doc: Node, known: Twins | undefined): Draft {
    const levels = levelsOf(old, doc, 0, this.#from, known);
    const holdsAll = ({ rendered, shown, start }: Level) => flows.get(rendered)?.id && start <= this.#from && this.#to <= start + rendered.content.size && shown.textContent;
    const { rendered, shown, start } = (this.#root && old.sameMarkup(doc) && levels.filter(holdsAll).pop()) || levels[0]!;
    return this.#flow(rendered, shown, start, start, levels.at(-1));
  }

  /** The content of a document or cell began at `was`, and begins at `is`. */
  #flow(old: Node, node: Node, was: number, is: number, changed = levelsOf(old, node, was, this.#from).pop()!): Draft {
    const base = flows.get(old)!;
    const [before, after] = this.#around(old, node, was, is, changed);
    const structure = new Structure(before, after, this.#mapping);
    let [head, tail] = this.#untouched(before, after);
    const middle = (leaves: Leaf[]) => leaves.slice(head, leaves.length - tail);
    // An edit of the structure may lean on what the reader has repaired nearby. So it writes those repairs down.
    const pins = before.length !== after.length || middle(before).some((leaf, at) => isRepaired(leaf) || leaf.node.type !== after[head + at]!.node.type || !equal(leaf.attrs, after[head + at]!.attrs));
    if (pins) [head, tail] = this.#untouched(before, after, structure);
    // Nobody else can write in a new cell, whose `was` is negative.
    const beginsText = base.id
      ? was > 0 && beginsCell(base, before, after)
      : isUnwritten(base) && !node.inlineContent && !old.content.eq(node.content);
    if (beginsText) [head, tail] = [0, 0];

    const [gone, fresh] = [middle(before), middle(after)];
    const lineOf = (leaves: Leaf[]) => base.lines.indexOf(leaves.map((leaf) => sources.get(leaf.node)).find(Boolean)?.line as never);
    const [first, to] = [lineOf(gone), lineOf(before.slice(0, before.length - tail).reverse()) + 1 || base.lines.length];
    const [start, end] = [this.#kept(gone[0], fresh[0], false), this.#kept(gone.at(-1), fresh.at(-1), true)];
    const spell = (leaves: Leaf[], tokens: typeof tokensOf) => leaves.flatMap((leaf) => tokens(leaf, leaves[0]!.pos + start, endOf(leaves.at(-1)!) - end));
    const [olds, news] = [spell(gone, storedTokens), spell(fresh, tokensOf)];
    if (olds[0]?.id === 0 && news.length === 0) news.push({ ...olds[0], leaf: { ...olds[0].leaf, attrs: NONE, around: [] } });
    for (const token of news) if (token.char === EMBED && isTable(token.node.type)) token.grid = () => this.#grid(token);
    if (!beginsText) this.#align(olds, news);
    for (const token of news) if (token.grid && token.old) this.#keepRows(token.old, token);
    const handovers = structure.complete(olds, news, before[head - 1], pins);
    carryHiddenAttrs(olds, news);
    const isFirstEdit = !base.id && isUnwritten(base) && !(DEFAULTS in base.attrs);
    const attrs = [shownAttrs(old, base.attrs), { ...flowAttrsOf(node), ...(isFirstEdit && topDefaults(old)) }] as const;
    const draft: Draft = { base, root: this.#root, from: first < 0 ? to : first, to, olds, news, attrs };
    return beginsText ? behindFirstLine(draft) : { ...draft, handOver: handOverOf(base.id, news, handovers) };
  }

  /** The leaves that differ, with a whole line before them and behind them. */
  #around(old: Node, node: Node, was: number, is: number, changed: Level): [Leaf[], Leaf[]] {
    // Of equal leaves, the steps tell which one was touched.
    const [from, to] = [Math.min(changed.from, this.#from), Math.max(changed.to, this.#to)];
    const startsLine = (leaf: Leaf) => sources.get(leaf.node)?.isFirst;
    for (let margin = 128; ; margin *= 4) {
      const leaves = leavesOf(old, was, from - margin, to + margin);
      const [first, next] = [leaves.filter((leaf) => endOf(leaf) <= from && startsLine(leaf)).pop(), leaves.filter((leaf) => leaf.pos >= to && startsLine(leaf))[1]];
      if ((!first && from - margin > was) || (!next && to + margin < was + old.nodeSize)) continue;
      const [start, end] = [first?.pos ?? -Infinity, next?.pos ?? Infinity];
      return [leaves.filter(({ pos }) => pos >= start && pos < end), leavesOf(node, is, start + is - was, end + is - was + node.nodeSize - old.nodeSize)];
    }
  }

  /** How many leaves at both ends need no write. They are whole lines. */
  #untouched(before: Leaf[], after: Leaf[], structure?: Structure): [head: number, tail: number] {
    let [head, tail] = commonEnds(before, after, (one, other, isEnd) => {
      const isOutside = isEnd ? one.pos >= this.#to : endOf(one) <= this.#from;
      return isOutside && same(one.node, other.node) && equal(one.attrs, other.attrs) && !structure?.isDue(one, other);
    });
    const goesOn = (at: number) => at < before.length && sources.get(before[at]!.node)?.isFirst === false;
    while (head > 0 && goesOn(head)) head--;
    // Nothing can be put before the start of the first line, so that takes part.
    const hasLine = () => tail < after.length && before.slice(0, before.length - tail).some(({ node }) => sources.has(node));
    while (tail > 0 && (goesOn(before.length - tail) || !hasLine())) tail--;
    return [head, tail];
  }

  /** How many positions at one end of a long text block need no tokens. A few characters beside the edit have them. */
  #kept(old: Leaf | undefined, leaf: Leaf | undefined, isEnd: boolean): number {
    if (!this.#root || !old?.node.inlineContent || old.node.type !== leaf?.node.type || this.#from > this.#to) return 0;
    const sizes = [old, leaf].map(({ node }) => node.content.size);
    const count = Math.min(isEnd ? endOf(old) - this.#to : this.#from - old.pos, ...sizes) - 8;
    if (count <= 0) return 0;
    const [one, other] = [old, leaf].map(({ node }, at) => (isEnd ? node.content.cut(sizes[at]! - count) : node.content.cut(0, count)));
    const isHalf = (isEnd ? /[\udc00-\udfff]/ : /[\ud800-\udbff]/).test((isEnd ? one!.firstChild!.text?.[0] : one!.lastChild!.text?.at(-1)) ?? "");
    return one!.eq(other!) ? count + 1 - Number(isHalf) : 0;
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
    for (const { old, marks, leaf } of news) if (old?.stored && (old.leaf.node.type !== leaf.node.type || !equal(old.marks, marks))) old.marks = old.stored;
  }

  /** Leaves of a table only the rows that the steps have touched, and one on each side. A merged cell could reach beyond those. */
  #keepRows(old: Placed, token: Placed): void {
    const [table, olds, news] = [old.table!, childrenOf(old.node), childrenOf(token.node)];
    if (!this.#root || old.id! < 0 || old.node.isInline || olds.length !== table.cells.length || table.cells.some(hasSpan)) return;
    const rowAt = (pos: number) => old.node.childAfter(Math.max(0, Math.min(pos - old.pos, old.node.content.size))).index;
    const [head, tail] = [Math.max(0, rowAt(this.#from) - 1), Math.max(0, olds.length - rowAt(this.#to) - 2)];
    const isKept = (row: Node, at: number) => (at < head ? same(row, news[at]!) : at < olds.length - tail || same(row, news[at + news.length - olds.length]!));
    if (head + tail >= Math.min(olds.length, news.length) || !olds.every(isKept)) return;
    const rows = <T>(all: readonly T[]) => all.slice(head, all.length - tail);
    const skipped = sizeOf(olds, head);
    old.table = { ...table, tracks: [rows(table.tracks[0]), table.tracks[1]], attrs: [rows(table.attrs[0]), table.attrs[1]], cells: rows(table.cells) };
    for (const side of [old, token]) Object.assign(side, { node: side.node.copy(Fragment.from(rows(childrenOf(side.node)))), pos: side.pos + skipped });
  }

  #grid({ node, pos, old }: Placed): GridDraft {
    const [olds, news] = [old ? gridOf(old.node, old.pos - 1).slice(0, old.table!.cells.length) : [], gridOf(node, pos - 1)];
    const byStart = new Map(news.flat().map((cell) => [cell && cell.pos + 1, cell]));
    const starts = new Map<string | undefined, Located>();
    let [rows, columns] = [news.map(() => -1), news[0]?.map(() => -1) ?? []];
    for (const was of olds.flat()) {
      if (!was || !flows.has(was.node)) continue;
      starts.set(flows.get(was.node)?.id, was);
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
      rowAttrs: (row, stored) => [formerAttrs(shownMarkup(rowOf(node, row).type, stored) ?? rowOf(node, row), stored, rows[row]! < 0), flowAttrsOf(rowOf(node, row))],
      span: (row, column) => (news[row]![column] === null ? null : (news[row]![column]?.span ?? [1, 1])),
      cell: (row, column, base) => {
        const [was, cell] = [starts.get(base.id), news[row]![column]];
        const wanted = cell?.node ?? rowOf(node, row).type.contentMatch.defaultType!.createAndFill()!;
        const shown = was?.node ?? renderer.flow(base, wanted.type, wanted.isInline ? wanted.attrs : undefined);
        const attrs = [formerAttrs(shown, base.attrs, !was), flowAttrsOf(wanted)] as const;
        const isSame = same(shown, wanted) && changesOf(...attrs).length === 0;
        return isSame ? undefined : { ...this.#flow(shown, wanted, was ? was.pos + 1 : -shown.nodeSize, (cell?.pos ?? 0) + 1), attrs };
      },
    };
  }
}
