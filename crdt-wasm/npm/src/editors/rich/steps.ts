// Finds where a rendered document and that of an editor differ, and brings the editor there.
import type { Node } from "prosemirror-model";
import type { EditorState, Transaction } from "prosemirror-state";
import { commonEnds, equal, sharedEnds } from "../../fields/rich/blocks.js";
import { cut, type Ids, overlaps, type Span } from "../../fields/rich/spans.js";
import { storedMarks } from "./attrs.js";
import { childrenOf } from "./flatten.js";
import { positionOf } from "./pieces.js";
import { flows, type Source, sources } from "./render.js";

/** For a rendered node, an equal one of an editor. So no block is compared twice. */
const twins = new WeakMap<Node, Node>();

/** A rendered node and an equal one of an editor. Later ones need only be compared where they differ from these. */
export type Twins = readonly [rendered: Node | undefined, shown: Node | undefined];

/** The children of two nodes without those that they share with twins, how many stand before them, and the twins in their place. */
function unknownChildren(rendered: Node, shown: Node, known?: Twins): [ours: Node[], theirs: Node[], head: number, inner: Twins] {
  const [ours, theirs, [ourOld = [], theirOld = []]] = [childrenOf(rendered), childrenOf(shown), (known ?? []).map((node) => (node && !node.inlineContent ? childrenOf(node) : []))];
  const shared = (now: readonly Node[], then: readonly Node[]) => (now === then ? [Infinity, Infinity] : sharedEnds(now, then));
  const [one, other, most] = [shared(ours, ourOld), shared(theirs, theirOld), Math.min(ours.length, theirs.length)];
  const head = Math.min(one[0]!, other[0]!, most);
  const tail = Math.min(one[1]!, other[1]!, most - head);
  return [ours.slice(head, ours.length - tail), theirs.slice(head, theirs.length - tail), head, [ourOld[head], theirOld[head]]];
}

export function sizeOf(nodes: readonly Node[], count = nodes.length): number {
  let size = 0;
  for (let at = 0; at < count; at++) size += nodes[at]!.nodeSize;
  return size;
}

/** As `Node.eq`, which also minds the order in which two comments were put on a letter. */
export function same(rendered: Node, shown: Node, known?: Twins): boolean {
  if (rendered === shown || twins.get(rendered) === shown) return true;
  if (rendered.nodeSize !== shown.nodeSize || !rendered.sameMarkup(shown)) return false;
  if (rendered.isLeaf) return rendered.text === shown.text;
  if (rendered.inlineContent) {
    if (!rendered.eq(shown) && (rendered.textContent !== shown.textContent || !equal(spelled(rendered), spelled(shown)))) return false;
  } else {
    const [ours, theirs, , inner] = unknownChildren(rendered, shown, known);
    if (ours.length !== theirs.length || !ours.every((child, at) => same(child, theirs[at]!, inner))) return false;
  }
  twins.set(rendered, shown);
  return true;
}

const spelled = (block: Node): unknown[] => childrenOf(block).flatMap((node) => Array(node.nodeSize).fill([node.type.name, node.attrs, node.marks.length, storedMarks(node.marks), spelled(node)]));

/** Two nodes that hold all differences. */
export interface Level {
  readonly rendered: Node;
  readonly shown: Node;
  /** Where their content begins. */
  readonly start: number;
  /** The children of the rendered one that differ, and their range. */
  readonly nodes: readonly Node[];
  readonly from: number;
  readonly to: number;
}

/** How many code units at the start and at the end of a rendered text block are known to be those of an earlier one. */
function keptOf(old: Source | undefined, now: Source | undefined): [head: number, tail: number] {
  if (!old?.isWhole || !now?.isWhole || !now.line.parts) return [0, 0];
  const [{ runs, text }, [before, head, , behind, tail]] = [old.line, now.line.parts];
  return [before === runs ? head : 0, behind === runs ? text.length - tail : 0];
}

/** As {@link unknownChildren} for text blocks, with the size of what stands before them. */
function unknownText(rendered: Node, shown: Node, [old, twin]: Twins = [undefined, undefined]): [ours: readonly Node[], theirs: readonly Node[], size: number, inner?: Twins] {
  const [now, { size }] = [sources.get(rendered)!, rendered.content];
  const [head, tail] = twin === shown && old?.type === shown.type ? keptOf(sources.get(old), now) : [0, 0];
  const [first, last] = [rendered.childBefore(head && positionOf(now.pieces, head)), rendered.childAfter(tail ? positionOf(now.pieces, now.line.text.length - tail) : size)];
  const rest = size - last.offset - (last.node?.nodeSize ?? 0);
  const [ours, theirs] = [rendered, shown].map(({ content }) => content.cut(first.offset, content.size - rest).content);
  return [ours!, theirs!, first.offset];
}

const opensAt = (block: Node, pos: number) => pos > 0 && pos < block.content.size && block.childAfter(pos).node?.isLeaf === false;

/**
 * From the outside, for as long as one child holds all differences. Plugins highlight code only if a step has all of its block.
 * `edited` is where a local edit began. With it, the search enters a text block only if that position lies in a footnote or the like.
 */
export function levelsOf(rendered: Node, shown: Node, start: number, edited: number | undefined, known?: Twins): Level[] {
  const [ours, theirs, skipped, inner] = rendered.inlineContent ? unknownText(rendered, shown, known) : unknownChildren(rendered, shown, known);
  const [head, tail] = commonEnds(ours, theirs, (one, other) => same(one, other, inner));
  const from = start + (rendered.inlineContent ? skipped + sizeOf(ours, head) : sizeOf(childrenOf(rendered), skipped + head));
  const [nodes, other] = [ours.slice(head, ours.length - tail), theirs[head]!];
  const isOnly = nodes.length === 1 && ours.length === theirs.length && other.sameMarkup(nodes[0]!);
  const isInText = (block: Node) => edited !== undefined && block.isTextblock && !flows.has(block) && !opensAt(block, edited - from - 1);
  const goesOn = isOnly && !other.isLeaf && !other.type.spec.code && !isInText(nodes[0]!);
  return [{ rendered, shown, start, nodes, from, to: from + sizeOf(nodes) }, ...(goesOn ? levelsOf(nodes[0]!, other, from + 1, edited, inner) : [])];
}

/**
 * One step replaces what differs. If the editor shows the rendered document `before`, the map of that step keeps each character that
 * stays. So decorations and positions hold, whatever has happened to the blocks around them.
 */
export function stepsTo({ tr, doc }: EditorState, target: Node, before: Node | undefined, known: Twins | undefined): Transaction {
  const { nodes, from, to } = levelsOf(target, doc, 0, undefined, known).pop()!;
  const end = to + doc.nodeSize - target.nodeSize;
  if (tr.replaceWith(from, end, nodes.map((node) => twins.get(node) ?? node)).docChanged) {
    setMap(tr, before?.nodeSize === doc.nodeSize ? changedRanges(before, target, from, end, to) : changedRange(doc, target));
  }
  for (const name in target.attrs) if (!equal(target.attrs[name], doc.attrs[name])) tr.setDocAttribute(name, target.attrs[name]);
  return tr;
}

/** Gives the first step of a transaction a map of these ranges. */
export function setMap({ steps: [step], mapping }: Transaction, ranges: readonly number[]): void {
  // StepMap is of prosemirror-transform, which an application need not have installed.
  const map = Reflect.construct(step!.getMap().constructor, [ranges]);
  step!.getMap = () => map;
  Reflect.set(mapping.maps, 0, map);
}

/** What lies between the equal ends of two documents: its start, its old size and its new one. */
export function changedRange({ content }: Node, after: Node): [start: number, oldSize: number, newSize: number] {
  const start = content.findDiffStart(after.content) ?? 0;
  const { a, b } = content.findDiffEnd(after.content) ?? { a: 0, b: 0 };
  return [start, a - Math.min(start, a, b), b - Math.min(start, a, b)];
}

/** Ids that no character has. They stand for the start and the end of a text block where these are known to stay. */
const [HEAD, TAIL] = [2 ** 52, 2 ** 52 + 2 ** 32];

/** The leaves in a range of a rendered document, their ids, and the nodes that begin and end at each position. */
function contentOf(doc: Node, from: number, to: number) {
  const [leaves, starts, ends] = [[] as [Source, Node, pos: number][], new Map<number, Node>(), new Map<number, Node>()];
  const visit = (node: Node, pos: number) => {
    if (node.isInline && node.isLeaf) return false;
    starts.set(pos, node);
    if (!node.isLeaf) ends.set(pos + node.nodeSize - 1, node);
    const source = sources.get(node);
    if (source) leaves.push([source, node, pos]);
    return !source?.isWhole || source.line.tables.length > 0;
  };
  visit(doc, -1);
  doc.nodesBetween(from, to, visit);
  const spansOf = (head: number, tail: number) =>
    leaves.flatMap(([{ line, pieces, isFirst }, node, pos], nth) => {
      const spans: Span[][] = node.inlineContent && pos++ >= from && isFirst && line.id ? [[[line.id, 1, pos - 1]]] : [];
      const [start, end] = [nth ? 0 : head, nth < leaves.length - 1 ? 0 : tail];
      const ids: readonly Ids[] = start + end > 0 ? [[HEAD, start], ...cut(line.spans, start, line.text.length - end), [TAIL, end]] : line.spans;
      const add = (at: number, length: number, width = length) => {
        const skipped = Math.max(0, from - pos);
        spans.push(cut(ids, at + skipped, at + Math.min(length, to - pos), pos + skipped));
        pos += width;
      };
      const inner = pos;
      for (const { at, text, node: own } of pieces) {
        // What turns a position in this piece into an offset.
        const [shift, stop, width] = [at - pos, pos + text.length, own?.isLeaf === false ? own.nodeSize : undefined];
        const [low, high] = [Math.max(pos, from, start - shift), Math.min(stop, to, line.text.length - end - shift)];
        // An embed has a span of its own, as it may have been replaced.
        if (node.inlineContent && !width && low < high) {
          node.nodesBetween(low - inner, high - inner, (child, offset) => {
            if (child.isText) return;
            starts.set(inner + offset, child);
            add(pos + shift, inner + offset - pos);
            add(pos + shift, 1);
          });
        }
        add(pos + shift, stop - pos, width);
      }
      return spans.flat();
    });
  return { first: leaves[0]?.[0], last: leaves.at(-1)?.[0], spansOf, starts, ends };
}

/** As a `StepMap` takes them: the start of each, its old size and its new one. */
function changedRanges(before: Node, after: Node, from: number, oldEnd: number, newEnd: number): number[] {
  const [old, now, ranges] = [contentOf(before, from, oldEnd), contentOf(after, from, newEnd), [] as number[]];
  const stays = (side: "starts" | "ends", was: number, is: number) => now[side].has(is) && old[side].get(was)?.sameMarkup(now[side].get(is)!);
  const [[head], [, tail]] = [keptOf(old.first, now.first), keptOf(old.last, now.last)];
  let [gone, fresh] = [from, from];
  for (const [nextOld, nextNew, length] of [...overlaps(old.spansOf(head, tail), now.spansOf(head, tail)), [oldEnd, newEnd, 0] as const]) {
    if (length > 0 && old.starts.has(nextOld) && !stays("starts", nextOld, nextNew)) continue;
    let [was, is] = [nextOld, nextNew];
    const isShared = (one: number, other: number, mayStart = true) => gone < was && fresh < is && (stays("ends", one, other) || (mayStart && stays("starts", one, other)));
    // Ends go with the text before them, and starts with that behind them.
    while (isShared(gone, fresh, false)) [gone, fresh] = [gone + 1, fresh + 1];
    while (isShared(was - 1, is - 1)) [was, is] = [was - 1, is - 1];
    while (isShared(gone, fresh)) [gone, fresh] = [gone + 1, fresh + 1];
    if (gone < was || fresh < is) ranges.push(gone, was - gone, is - fresh);
    [gone, fresh] = [nextOld + length, nextNew + length];
  }
  return ranges;
}
