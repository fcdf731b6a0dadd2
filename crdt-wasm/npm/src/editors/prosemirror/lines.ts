// A document of paragraphs as a text, in which each paragraph is a line. An offset counts in the text, a position in the document.
import { Fragment, type Node, type NodeType, type Schema, Slice } from "prosemirror-model";
import type { Transaction } from "prosemirror-state";

import { difference, isSecondHalf } from "../difference.js";
import { CrdtError } from "../../base/errors.js";
import type { Splice } from "../../fields/splice.js";

/** Which ranges a step has replaced. */
export type StepMap = Transaction["mapping"]["maps"][number];

/** The type of a paragraph. @throws if the schema allows what a text cannot hold, or forbids what it can. */
export function paragraphOf({ topNodeType: top, nodes, marks }: Schema): NodeType {
  const paragraph = top.contentMatch.defaultType;
  const unshared = Object.keys(marks);
  for (const type of Object.values(nodes)) {
    if (type !== top && type !== paragraph && !type.isText) unshared.push(type.name);
    else unshared.push(...Object.keys(type.spec.attrs ?? {}).map((name) => `${type.name}.${name}`));
  }
  if (unshared.length > 0) throw new CrdtError("SCHEMA", `only paragraphs of plain text are shared: remove ${unshared.join(", ")} from the editor`);
  if (paragraph?.isTextblock && /^\w+\+$/.test(top.spec.content ?? "") && /^\w+\*$/.test(paragraph.spec.content ?? "")) return paragraph;
  throw new CrdtError("SCHEMA", 'the content of the editor must be "paragraph+", and that of a paragraph "text*"');
}

export const lengthOf = (doc: Node): number => doc.content.size - doc.childCount - 1;

/** A border between paragraphs is two positions wide, and one line break. */
export function offsetAt(doc: Node, position: number): number {
  const at = doc.resolve(position);
  return Math.min(position - at.index(0) - at.depth, lengthOf(doc));
}

export const positionAt = (doc: Node, offset: number): number => positionsIn(doc)(offset);

export const textOf = (doc: Node, from = 0, to = lengthOf(doc)): string => doc.textBetween(positionAt(doc, from), positionAt(doc, to), "\n");

/** What a step has done to the text. */
export function changeOf(before: Node, after: Node, map: StepMap): readonly Splice[] {
  const shorter = Math.min(lengthOf(before), lengthOf(after));
  let [front, back] = [shorter, shorter];
  map.forEach((from, to) => {
    front = Math.min(front, offsetAt(before, from));
    back = Math.min(back, lengthOf(before) - offsetAt(before, to));
  });
  back = Math.min(back, shorter - front);
  // Two characters may have one half in common, and a step may leave that half alone.
  const splits = (at: number) => at > 0 && at < lengthOf(before) && isSecondHalf(textOf(before, at, at + 1), 0);
  if (splits(front)) front--;
  if (splits(lengthOf(before) - back)) back--;
  // A step may replace more than it changes.
  const between = (doc: Node) => textOf(doc, front, lengthOf(doc) - back);
  return [{ retain: front }, ...difference(between(before), between(after))];
}

/** The positions of offsets that ascend, in one walk along the document. */
export function positionsIn(doc: Node): (offset: number) => number {
  let [lines, end] = [0, -1];
  return (offset) => {
    while (end < offset) end += doc.child(lines++).content.size + 1;
    return offset + lines;
  };
}

/** A text as paragraphs. The first and the last are open, and join those that they are put between. */
export function sliceOf(doc: Node, text: string): Slice {
  const { type } = doc.child(0);
  return new Slice(Fragment.from(text.split("\n").map((line) => type.create(null, line ? type.schema.text(line) : null))), 1, 1);
}

/** Splits paragraphs at the line breaks in them, as all other editors of the text do. */
export function splitLines(tr: Transaction): Transaction {
  const breaks: [from: number, to: number][] = [];
  tr.doc.descendants(({ text }, start) => {
    if (!text?.includes("\n") && !text?.includes("\r")) return;
    for (const { index, 0: found } of text.matchAll(/\r\n?|\n/g)) breaks.push([start + index, start + index + found.length]);
  });
  for (const [from, to] of breaks.reverse()) tr.replace(from, to, sliceOf(tr.doc, "\n"));
  return tr;
}
