// The fast path for edits within one text block: a ProseMirror step becomes one splice, and a splice one step. Nothing
// else is rendered or compared. All other edits take the general path, which does both.
//
// A moment (a `Flow`) is the immutable state of the stored text at one time. It consists of lines, one for each block,
// and a line of runs: characters with equal marks. A key is a single keystroke that the cache has recognised. An offset
// counts code units of a line, and a position counts as ProseMirror does.
//
// A leaf is a text block, or an embed on a line of its own. Its source names the line that it was rendered from. The
// renderer repairs stored data that does not fit the editor's schema, and the next edit there stores that repair.
import type { Fragment, Node, ResolvedPos } from "prosemirror-model";
import type { EditorState, Transaction } from "prosemirror-state";
import { utf8 } from "../../base/bytes.js";
import { type Attrs, equal, NONE, only, sharedEnds, sumOf } from "../../fields/rich/blocks.js";
import type { IndexedFlow } from "../../fields/rich/cache.js";
import type { Offsets, Token } from "../../fields/rich/draft.js";
import type { RichTextField } from "../../fields/rich/field.js";
import type { Key } from "../../fields/rich/keys.js";
import { type Flow, GONE, type Line, RUNS_KIND } from "../../fields/rich/lines.js";
import { cut, overlaps } from "../../fields/rich/spans.js";
import { within } from "../../fields/rich/stretches.js";
import { writeMarks } from "../../fields/rich/write.js";
import { Spot } from "../../fields/spot.js";
import { dialectOf, shownMarks, storedMarks } from "./attrs.js";
import { childrenOf, inlineOf, leavesOf } from "./flatten.js";
import { addKey } from "./key.js";
import { type Renderer, sources } from "./render.js";
import { setMap, sizeOf } from "./steps.js";
import { Structure } from "./structure.js";
import { RichAction } from "../../ffi/tables.js";

/** What the steps of an edit have done to one text block. Offsets count from the start of its content. */
interface BlockEdit {
  readonly $from: ResolvedPos;
  readonly block: Node;
  /** How much was removed. An edit that only changes marks has no count. */
  readonly count: number | undefined;
  /** The text that was inserted or marked. */
  readonly content: Fragment;
}

/** The fields that the steps for text and marks have. Their classes are in prosemirror-transform, which need not be installed. */
interface RangeStep {
  readonly jsonID: string;
  readonly from: number;
  readonly to: number;
}

/**
 * Follows an editor for as long as its blocks stay those of one rendered document. It takes only blocks of the main text that have
 * text before and after the edit, and in which each code unit takes one position.
 */
export class DirectEdits {
  readonly #renderer: Renderer;
  readonly #rendered: Node;
  /** How many positions each line has added to the rendered document. */
  readonly #sizes: readonly number[];
  /** For the index of a line, the indexes that lead to its block, or nothing if that takes the general path. */
  readonly #paths = new Map<number, readonly number[] | undefined>();
  /** This document of the editor is what this moment renders as. */
  #shown: Node;
  #moment: Flow;

  constructor(renderer: Renderer, moment: Flow, shown: Node) {
    [this.#renderer, this.#rendered, this.#sizes] = [renderer, renderer.flow(moment), renderer.sizesOf(moment)];
    [this.#shown, this.#moment] = [shown, moment];
  }

  /** Whether it knows that a renderer makes this document of this moment. */
  shows(renderer: Renderer, moment: Flow, doc: Node): boolean {
    return renderer === this.#renderer && moment === this.#moment && doc === this.#shown;
  }

  /**
   * Writes an edit of the document that it {@link shows}, whose moment must be the present one.
   * @returns the next moment, or nothing if the edit takes the general path.
   */
  write(edits: readonly Transaction[], state: EditorState, field: RichTextField, origin: unknown): Flow | undefined {
    const edit = blockEditOf(edits, state.doc);
    if (!edit) return undefined;
    const { $from, block, count, content } = edit;
    const { lines, starts, sizes } = this.#moment as IndexedFlow;

    // Find the line that the edited block was rendered from.
    let rendered = this.#rendered;
    for (let depth = 0; depth < $from.depth; depth++) {
      // In a footnote, the indexes of the editor need not be those of the rendered block.
      if (rendered.inlineContent) return undefined;
      rendered = rendered.child($from.index(depth));
    }
    const source = sources.get(rendered);
    const index = source?.flow === "" ? starts.indexOf(source.line.id) : -1;
    if (index < 0 || !this.#pathOf(index, state)) return undefined;

    // Neither end of the edit may split a surrogate pair.
    const at = $from.parentOffset;
    const { text } = lines[index]!;
    if ([at, at + (count ?? content.size)].some((end) => /[\udc00-\udfff]/.test(text.charAt(end)))) return undefined;

    const start = sumOf(sizes, 0, index);
    const wanted = content.content.map(inlineOf);
    // An edit cannot be taken back halfway, so marks that are too large are refused first.
    for (const { marks } of wanted) if (marks !== NONE) Spot.of(field.stored.field).value(marks);
    const now = field.core.step(() => {
      if (count !== undefined)
        field.stored.edit(RichAction.Splice, "", start + at, count, utf8(wanted.map((part) => part.text).join("")));
      const spliced = field.cache.now();
      return markLine(field, spliced.lines[index]!, start, edit, wanted) ? field.cache.now() : spliced;
    }, origin);

    // An unsafe link, for example, is stored but not shown. Then the general path corrects the editor.
    const stored = within(RUNS_KIND, now.lines[index]!.runs, at, at + content.size);
    if (this.#renderer.inline(stored, block.type).eq(content)) this.#advance(state.doc, now, index, block);
    return now;
  }

  /**
   * Leads from the document that it {@link shows} to a later moment.
   * @returns a transaction, without a step if both look the same, or nothing if that takes the general path.
   */
  stepTo(state: EditorState, now: Flow): Transaction | undefined {
    const { lines, attrs } = this.#moment;
    const { key } = now as IndexedFlow;
    if (key?.before === lines && key.after === now.lines && attrs === now.attrs)
      return this.#stepOfKeystroke(state, now, key);

    // Exactly one line may differ, and only in its text and marks.
    const [index, rest] = sharedEnds(lines, now.lines);
    if (attrs !== now.attrs || lines.length !== now.lines.length || index + 1 + rest !== lines.length) return undefined;
    const [old, line] = [lines[index]!, now.lines[index]!];
    const [before, from, runs, behind, to] = line.parts ?? [old.runs, 0, line.runs, old.runs, old.text.length];
    const isSplice =
      before === old.runs && behind === old.runs && line.id === old.id && line.text && equal(line.attrs, old.attrs);
    const isText = [...runs, ...within(RUNS_KIND, old.runs, from, to)].every(
      (run) => !run.embed && !run.text.includes("\r"),
    );
    const path = isSplice && isText && this.#pathOf(index, state);
    if (!path) return undefined;

    const { block, start } = blockAt(state.doc, path);
    const content = this.#renderer.inline(runs, block.type);
    const next = block.content.cut(0, from).append(content).append(block.content.cut(to));
    // Plugins highlight code only if a step has all of its block.
    if (block.type.spec.code || !block.type.validContent(next)) return undefined;
    const { tr } = state;
    if (!content.eq(block.content.cut(from, to))) {
      tr.replaceWith(start + from, start + to, content);
      setMap(tr, changedRanges(old, line, from, to, start));
    }
    this.#advance(tr.doc, now, index, block.copy(next));
    return tr;
  }

  /**
   * Returns the transaction for a keystroke. Returns nothing if its block takes the general path, as a block of code
   * does.
   */
  #stepOfKeystroke(state: EditorState, now: Flow, key: Key): Transaction | undefined {
    const path = this.#pathOf(key.line, state);
    if (!path) return undefined;
    const { block, start } = blockAt(state.doc, path);
    if (block.type.spec.code) return undefined;

    const { tr } = state;
    addKey(tr, block, start, key);
    const edited = path.reduce((node, nth) => node.child(nth), tr.doc);
    this.#advance(tr.doc, now, key.line, edited);
    return tr;
  }

  /**
   * Records that the editor's document `shown` is the rendering of `moment`, and that `block` shows the line at
   * `index`.
   */
  #advance(shown: Node, moment: Flow, index: number, block: Node): void {
    [this.#shown, this.#moment] = [shown, moment];
    // The renderer caches this block, so that the next edit of the line renders only what is new.
    this.#renderer.adopt(moment.lines[index]!, block);
  }

  /**
   * Returns the child indexes that lead to the block of a line, or nothing if edits there take the general path. Caches
   * the result.
   */
  #pathOf(index: number, state: EditorState): readonly number[] | undefined {
    if (!this.#paths.has(index)) this.#paths.set(index, this.#findPath(index, state));
    return this.#paths.get(index);
  }

  /**
   * Returns the child indexes that lead to the block of a line in the rendered document. Returns nothing unless that
   * block shows the whole line, with one position for each code unit, and needs no repair.
   */
  #findPath(index: number, { tr: { mapping } }: EditorState): readonly number[] | undefined {
    const { id, text, attrs } = this.#moment.lines[index]!;
    // Search the leaves within the positions that this line has added to the rendered document.
    const start = sumOf(this.#sizes, 0, index);
    const leaves = leavesOf(this.#rendered, 0, start, start + (this.#sizes[index] ?? 0));
    const leaf = leaves.find(({ node }) => sources.get(node)?.line.id === id);
    const source = leaf && sources.get(leaf.node);
    // An empty line, and the line of a deleted block (`GONE`), take the general path. So do all lines if there are no
    // sizes, as when the renderer had to join lines.
    if (!source?.isWhole || !text || GONE in attrs || this.#sizes.length === 0) return undefined;

    // A piece with a `node` is rendered as an inline node, such as an embed, and not as plain text.
    const isOneToOne = leaf!.node.content.size === text.length && source.pieces.every(({ node }) => !node);
    // `isDue` says that an edit of this block must also store a repair, which only the general path does.
    if (!isOneToOne || new Structure([leaf!], [leaf!], mapping).isDue(leaf!, leaf!)) return undefined;

    const $start = this.#rendered.resolve(leaf!.pos + 1);
    return Array.from({ length: $start.depth }, (_, depth) => $start.index(depth));
  }
}

/** Follows child indexes from the document, and returns the node there and the position at which its content begins. */
function blockAt(doc: Node, path: readonly number[]): { block: Node; start: number } {
  let block = doc;
  let start = 0;
  for (const nth of path) {
    // Skip the first `nth` children, and the one position that opens the next.
    start += sizeOf(childrenOf(block), nth) + 1;
    block = block.child(nth);
  }
  return { block, start };
}

/** Recognises one step that replaces a range of a text block by text, or steps that only mark text of one block. */
function blockEditOf(edits: readonly Transaction[], doc: Node): BlockEdit | undefined {
  const [steps, { before }] = [edits.flatMap((tr) => tr.steps) as unknown as RangeStep[], edits[0]!];
  const isSplice = steps.length === 1 && steps[0]!.jsonID === "replace";
  if (!isSplice && !steps.every(({ jsonID }) => jsonID === "addMark" || jsonID === "removeMark")) return undefined;

  // The range of all steps must lie in one text block.
  const from = steps.reduce((least, step) => Math.min(least, step.from), Infinity);
  const to = steps.reduce((most, step) => Math.max(most, step.to), 0);
  const $from = before.resolve(from);
  if (!$from.parent.isTextblock || to > $from.end()) return undefined;

  // That block must account for the whole change in size, and must not end up empty.
  const block = doc.resolve(from).parent;
  const growth = doc.nodeSize - before.nodeSize;
  if (block.content.size !== $from.parent.content.size + growth || block.content.size === 0) return undefined;
  const content = block.content.cut($from.parentOffset, $from.parentOffset + to - from + growth);

  // Only text may be inserted or replaced, because the embeds of a line can decide which type of block shows it.
  const replaced = $from.parent.content.cut($from.parentOffset, $from.parentOffset + to - from);
  const isText =
    block.sameMarkup($from.parent) && [content, replaced].every((part) => part.content.every((node) => node.isText));
  return isText ? { $from, block, count: isSplice ? to - from : undefined, content } : undefined;
}

/**
 * Gives the edited range of a line the marks that the editor shows. `start` is the offset of the line in the stored
 * text, and `wanted` has the pieces of the range with their marks.
 * @returns whether that has written any.
 */
function markLine(
  field: RichTextField,
  line: Line,
  start: number,
  { $from, block: { type }, count }: BlockEdit,
  wanted: readonly { text?: string; marks: Attrs }[],
): boolean {
  const dialect = dialectOf(type.schema);
  const offsets: Offsets = new Map();
  const inherited = new Map<Token, Attrs>();

  // Each stored run in the range becomes a token with the wanted marks. `writeMarks` writes how these differ from the
  // token's marks in `inherited`, which has only those that the editor knows.
  let at = $from.parentOffset;
  for (const { text, marks } of wanted) {
    for (const run of within(RUNS_KIND, line.runs, at, at + text!.length)) {
      const token = { char: run.text, attrs: NONE, marks };
      // If only marks were edited, and this run already shows the wanted ones, nothing is written for it. So stored
      // marks that the editor hides, such as an unsafe link, stay.
      const isKept = count === undefined && equal(storedMarks(shownMarks(run.marks, type.schema, type)), marks);
      offsets.set(token, start + at);
      inherited.set(token, isKept ? marks : only(run.marks, dialect.knows));
      at += run.text.length;
    }
  }
  return writeMarks(field.stored, dialect, "", offsets, inherited);
}

/**
 * Returns the ranges for a `StepMap` (position, old size, new size) after `from` to `to` of a line was replaced. The
 * line's text begins at the position `start`. Characters that kept their ids lie in no range, so cursors stay on them.
 */
function changedRanges(old: Line, line: Line, from: number, to: number, start: number): number[] {
  const newTo = to + line.text.length - old.text.length;
  // Spans give the ids of a line's characters. `kept` has the stretches whose ids occur in the range both before and
  // after, each as its old offset, its new offset and its length.
  const kept = overlaps(cut(old.spans, from, to, from), cut(line.spans, from, newTo, from));

  // Each gap between the kept stretches is a changed range. An empty stretch at the end closes the last one.
  const ranges: number[] = [];
  let [oldOffset, newOffset] = [from, from];
  for (const [was, is, length] of [...kept, [to, newTo, 0] as const]) {
    if (oldOffset < was || newOffset < is) ranges.push(start + oldOffset, was - oldOffset, is - newOffset);
    [oldOffset, newOffset] = [was + length, is + length];
  }
  return ranges;
}
