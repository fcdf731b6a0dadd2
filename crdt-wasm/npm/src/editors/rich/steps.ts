// Brings an editor to another document by small steps, so that decorations and node views elsewhere stay.
import { Fragment, type Node } from "prosemirror-model";
import type { EditorState, Transaction } from "prosemirror-state";
import { rising } from "../../fields/plain/compare.js";
import { commonEnds, equal, sharedEnds } from "../../fields/rich/blocks.js";
import { storedMarks } from "./attrs.js";
import { childrenOf } from "./flatten.js";

/** For a rendered node, an equal one of an editor. So no block is compared twice. */
const twins = new WeakMap<Node, Node>();

/** A rendered document and an equal one of an editor. Later ones need only be compared where they differ from these. */
export type Twins = readonly [rendered: Node, shown: Node];

/** How many children of two nodes are equal at their starts, and how many of the others at their ends. */
export function equalEnds(rendered: Node, shown: Node, known?: Twins): [head: number, tail: number] {
  const [ours, theirs] = [childrenOf(rendered), childrenOf(shown)];
  const shared = (now: Node, then: Node | undefined) => (now === then ? [Infinity, Infinity] : then ? sharedEnds(childrenOf(now), childrenOf(then)) : [0, 0]);
  const [one, other, most] = [shared(rendered, known?.[0]), shared(shown, known?.[1]), Math.min(ours.length, theirs.length)];
  const head = Math.min(one[0]!, other[0]!, most);
  const tail = Math.min(one[1]!, other[1]!, most - head);
  const more = commonEnds(ours.slice(head, ours.length - tail), theirs.slice(head, theirs.length - tail), (a, b) => same(a, b));
  return [head + more[0], tail + more[1]];
}

export function sizeOf(nodes: readonly Node[], from: number, to: number): number {
  let size = 0;
  for (let at = from; at < to; at++) size += nodes[at]!.nodeSize;
  return size;
}

/** As `Node.eq`, which also minds the order in which two comments were put on a letter. */
export function same(rendered: Node, shown: Node, known?: Twins): boolean {
  if (rendered === shown || twins.get(rendered) === shown) return true;
  if (rendered.nodeSize !== shown.nodeSize || !rendered.sameMarkup(shown)) return false;
  if (rendered.isTextblock) {
    if (!rendered.eq(shown) && (rendered.textContent !== shown.textContent || !equal(spelled(rendered), spelled(shown)))) return false;
  } else {
    if (rendered.childCount !== shown.childCount) return false;
    // Both ends would visit a child that differs twice, at each level.
    const [head, tail] = known ? equalEnds(rendered, shown, known) : [0, 0];
    for (let at = head; at < shown.childCount - tail; at++) if (!same(rendered.child(at), shown.child(at))) return false;
  }
  twins.set(rendered, shown);
  return true;
}

const spelled = (block: Node) => childrenOf(block).flatMap((node) => Array(node.nodeSize).fill([node.type.name, node.attrs, node.marks.length, storedMarks(node.marks)]));

export function stepsTo(state: EditorState, target: Node, known: Twins | undefined): Transaction {
  const start = () => {
    const { tr } = state;
    for (const name in target.attrs) if (!equal(target.attrs[name], tr.doc.attrs[name])) tr.setDocAttribute(name, target.attrs[name]);
    return tr;
  };
  try {
    const tr = start();
    changeChildren(tr, state.doc, target, 0, known);
    if (same(target, tr.doc, known)) return tr;
  } catch {
    // The schema forbids a document on the way.
  }
  return start().replaceWith(0, state.doc.content.size, target.content);
}

/** From the back, so that positions before a step hold. */
function changeChildren(tr: Transaction, shown: Node, target: Node, start: number, known?: Twins): void {
  const [head, tail] = equalEnds(target, shown, known);
  const [olds, news] = [childrenOf(shown).slice(head, shown.childCount - tail), childrenOf(target).slice(head, target.childCount - tail)];
  let end = start + sizeOf(childrenOf(shown), 0, head + olds.length);
  const indexes = new Map(olds.map((node, at) => [node, at]));
  const were = news.map((node) => indexes.get(node) ?? indexes.get(twins.get(node)!) ?? -1);
  for (const is of [...rising(were), -1]) {
    const [gone, fresh] = [olds.splice((were[is] ?? -1) + 1), news.splice(is + 1)];
    if (gone.length === fresh.length) while (gone.length > 0) changeNode(tr, (end -= gone.at(-1)!.nodeSize), gone.pop()!, fresh.pop()!);
    else replace(tr, (end -= Fragment.from(gone).size), Fragment.from(gone), Fragment.from(fresh));
    end -= olds.pop()?.nodeSize ?? 0;
    news.pop();
  }
}

function changeNode(tr: Transaction, pos: number, shown: Node, target: Node): void {
  if (same(target, shown)) return;
  if (!target.sameMarkup(shown)) {
    if (shown.isLeaf || target.isLeaf || !target.type.validContent(shown.content)) return replace(tr, pos, Fragment.from(shown), Fragment.from(target));
    tr.setNodeMarkup(pos, target.type, target.attrs, target.marks);
  }
  if (!target.isTextblock) return changeChildren(tr, shown, target, pos + 1);
  if (target.nodeSize === shown.nodeSize && target.textContent === shown.textContent) {
    target.forEach(({ marks, nodeSize }, offset) => {
      const [from, to] = [pos + 1 + offset, pos + 1 + offset + nodeSize];
      shown.nodesBetween(offset, offset + nodeSize, (old) => old.marks.forEach((mark) => mark.isInSet(marks) || tr.removeMark(from, to, mark)));
      for (const mark of marks) tr.addMark(from, to, mark);
    });
    shown = tr.doc.nodeAt(pos)!;
  }
  if (!same(target, shown)) replace(tr, pos + 1, shown.content, target.content);
}

/** Replaces what lies between the equal ends. */
function replace(tr: Transaction, pos: number, shown: Fragment, target: Fragment): void {
  const from = shown.findDiffStart(target);
  if (from === null) return;
  const { a, b } = shown.findDiffEnd(target)!;
  const overlap = Math.max(0, from - Math.min(a, b));
  const [before, slice] = [tr.doc.copy(shown), tr.doc.copy(target).slice(from, b + overlap)];
  const fits = before.resolve(from).depth - slice.openStart === before.resolve(a + overlap).depth - slice.openEnd;
  if (fits) tr.replace(pos + from, pos + a + overlap, slice);
  else tr.replaceWith(pos, pos + shown.size, target);
}
