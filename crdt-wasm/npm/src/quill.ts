/** Binds Quill 2 to a rich text. */
import { movedSelection, piecesOf, type Splices } from "./editors/pieces.js";
import { type Op, readBack } from "./editors/quill/formats.js";
import { opsBetween, type Registry, Units } from "./editors/quill/units.js";
import { checkField, type RichOptions, Session } from "./editors/rich/session.js";
import { EMBED, expandsByDefault } from "./fields/rich/blocks.js";
import { alignReplacedBlocks, behindFirstLine, type Draft, isUnwritten, mayContinue } from "./fields/rich/draft.js";
import type { RichTextField } from "./fields/rich/field.js";
import { changedLines, type Flow, type Line } from "./fields/rich/lines.js";

export { blocksOfDelta } from "./editors/quill/formats.js";
export type { RichOptions };

interface Delta {
  readonly ops: readonly Op[];
  length(): number;
  slice(start?: number, end?: number): Delta;
}

/** The part of Quill that is used. So the package needs neither its code nor its types. */
export interface QuillEditor {
  readonly composition: { readonly isComposing: boolean };
  readonly scroll: Registry;
  readonly history: { undo(): void; redo(): void; cutoff(): void; clear(): void };
  getContents(index?: number, length?: number): Delta;
  getLength(): number;
  getSelection(): { index: number; length: number } | null;
  setSelection(index: number, length: number, source: "silent"): void;
  updateContents(ops: never, source: "api"): unknown;
  update(): unknown;
  isEnabled(): boolean;
  on(event: string, listener: (event: string, change: Delta, before: Delta) => void): unknown;
  off(event: string, listener: (event: string, change: Delta, before: Delta) => void): unknown;
}

/**
 * Binds a Quill editor to a rich text field. Quill's undo then reverts only what was done in this editor.
 *
 * ```ts
 * const unbind = bindQuill(doc.root.body, new Quill("#editor"));
 * ```
 *
 * The editor shows the text, whatever it had before. Formats that it does not know stay stored, and are hidden. If the text refuses
 * an edit, the editor takes the edit back, and the error is reported as an uncaught one.
 * @returns a function that ends the binding.
 */
export function bindQuill(field: RichTextField, quill: QuillEditor, options: RichOptions = {}): () => void {
  checkField(field);
  const binding = new Binding(field, quill, options);
  return () => binding.close();
}

const splicesOf = (ops: readonly Op[]): Splices =>
  ops.map(({ insert, retain, delete: gone = 0 }) => (insert ? { insert: typeof insert === "string" ? insert : EMBED } : retain ? { retain: Number(retain) || 1 } : { delete: gone }));

/** Lines that the editor shows, from an index on, and those that it shall show there. */
type Stretch = readonly [first: number, olds: Line[], news: Line[], ...unknown[]];

class Binding {
  readonly #quill: QuillEditor;
  readonly #units: Units;
  readonly #session: Session;
  readonly #restoreHistory: () => void;
  /** The next change of the editor is the one that this binding makes. */
  #isShowing = false;
  #isUndoing = false;
  /** The last moment that was compared with the editor. */
  #checked: Flow;

  constructor(field: RichTextField, quill: QuillEditor, options: RichOptions) {
    [this.#quill, this.#units] = [quill, new Units(quill.scroll)];
    this.#session = new Session(field, options, () => this.#show(field));
    // Quill's keys are bound to the original `undo` and `redo`, which both call `change`.
    const history = { change: (way: "undo" | "redo") => this.#travel(way), cutoff: () => this.#session.history.endStep(), record() {} };
    quill.history.clear();
    Object.assign(quill.history, history);
    this.#restoreHistory = () => Object.keys(history).forEach((name) => Reflect.deleteProperty(quill.history, name));
    this.#session.isAstray = true;
    this.#checked = this.#session.base;
    quill.on("editor-change", this.#changed);
    quill.on("composition-end", this.#composed);
    this.#session.wake();
  }

  close(): void {
    this.#quill.off("editor-change", this.#changed);
    this.#quill.off("composition-end", this.#composed);
    this.#restoreHistory();
    this.#session.close();
  }

  /** Quill tells nothing of a composition before its end, so changes of others wait as long. */
  readonly #composed = (): void => this.#session.wakeSoon();

  readonly #changed = (event: string, change: Delta, before: Delta, source?: string): void => {
    if (event !== "text-change") return;
    if (this.#isShowing) this.#isShowing = false;
    // Quill reports its own repairs as the user's, and a disabled editor has no user.
    else if (source !== "user" || this.#quill.isEnabled()) this.#session.share(() => this.#draft(change, before), { knows: (key) => this.#units.kindOf(key) === "mark", expands: expandsByDefault, readBack, hidesReturns: true });
  };

  #travel(way: "undo" | "redo"): void {
    if (!this.#quill.isEnabled()) return;
    this.#isUndoing = true;
    try {
      this.#session.history[way]();
    } finally {
      this.#isUndoing = false;
    }
  }

  /** Where each line begins in Quill, and where the last one ends. */
  #starts(lines: readonly Line[]): number[] {
    let index = 0;
    return [0].concat(lines.map((line) => (index += this.#units.length(line))));
  }

  #draft(change: Delta, before: Delta): Draft {
    const [{ base }, units, splices] = [this.#session, this.#units, splicesOf(change.ops)];
    const [starts, length] = [this.#starts(base.lines), before.length()];
    const first = change.ops[0]?.attributes ? 0 : (splices[0]?.retain ?? 0);
    const last = splices.reduce((sum, { retain = 0, delete: gone = 0 }) => sum + retain + gone, 0);
    const lineAt = (index: number) => (index < length ? starts.findIndex((start) => start > index) : base.lines.length) - 1;
    // Quill may have added to what it was given, such as the cells that a table lacks. Then all lines are compared.
    const [from, to] = starts.at(-1) === length ? [lineAt(first), lineAt(last) + 1] : [0, base.lines.length];
    const [start, end] = [starts[from]!, to < base.lines.length ? starts[to]! : length];
    const olds = units.tokens(units.ofOps(before.slice(start, end).ops, base.lines.slice(from, to)), start).filter(({ id }) => id !== undefined);
    const news = units.tokens(units.ofOps(this.#quill.getContents(start, end - start + this.#quill.getLength() - length).ops), start);

    const keyOf = (char: string, index: number) => 2 * index + Number(char === "\n");
    const [byIndex, pieces] = [new Map(news.map((token) => [keyOf(token.char, token.index), token])), piecesOf(splices).reverse()];
    let shift = 0;
    for (const old of olds) {
      for (let piece; (piece = pieces.at(-1)) && piece.to <= old.index; pieces.pop()) shift += piece.insert.length - (piece.to - piece.from);
      const token = old.index < (pieces.at(-1)?.from ?? Infinity) ? byIndex.get(keyOf(old.char, old.index + shift)) : undefined;
      if (token && mayContinue(old, token)) token.old = old;
    }
    alignReplacedBlocks(olds, news);
    units.keepHidden(base.lines.slice(from, to), news);
    const draft = { base, from, to, olds, news };
    return isUnwritten(base) ? behindFirstLine(draft) : draft;
  }

  #show(field: RichTextField): void {
    const [quill, session] = [this.#quill, this.#session];
    if (quill.composition.isComposing) return;
    // What the user has typed comes first.
    quill.update();
    const now = field.cache.now();
    if (now !== session.base || session.isAstray) this.#change(now, [...changedLines(session.base.lines, now.lines)]);
    // An edit may bring to light what was hidden, and Quill may make something else of a delta.
    const { base } = session;
    if (base === this.#checked) return;
    const stretches = Array.from(changedLines(this.#checked.lines, base.lines), ([, , lines, first]): Stretch => [first, lines, lines]);
    this.#change((this.#checked = base), stretches);
  }

  #change(now: Flow, stretches: readonly Stretch[]): void {
    const [quill, session, ops] = [this.#quill, this.#session, this.#opsTo(now, stretches)];
    [session.base, session.isAstray] = [now, false];
    if (ops.every(({ retain, attributes }) => retain && !attributes)) return;
    const [selection, isBackward] = [quill.getSelection(), isSelectedBackward()];
    this.#isShowing = true;
    try {
      quill.updateContents(ops as never, "api");
    } catch (error) {
      session.isAstray = true;
      throw error;
    } finally {
      this.#isShowing = false;
    }
    if (!selection) return;
    const pieces = piecesOf(splicesOf(ops));
    let { anchor, head } = movedSelection({ anchor: selection.index, head: selection.index + selection.length }, pieces);
    if (this.#isUndoing && pieces[0]) anchor = head = pieces[0].from + pieces[0].insert.length;
    quill.setSelection(anchor, head - anchor, "silent");
    if (isBackward && !isSelectedBackward()) turnSelection();
  }

  #opsTo(now: Flow, stretches: readonly Stretch[]): Op[] {
    const [{ base, isAstray }, units, shown] = [this.#session, this.#units, this.#quill.getContents()];
    const [starts, unitsOf] = [this.#starts(base.lines), (lines: readonly Line[]) => lines.flatMap((line) => units.ofLine(line))];
    if (isAstray || starts.at(-1) !== shown.length()) return opsBetween(units.ofOps(shown.ops, base.lines), unitsOf(now.lines));
    let done = 0;
    return stretches.flatMap(([first, olds, news]) => {
      // With the line before, whose "\n" starts the first one.
      const before = base.lines.slice(Math.max(0, first - 1), first);
      const [start, end] = [starts[first - before.length]!, starts[first + olds.length]!];
      const ops = opsBetween(units.ofOps(shown.slice(start, end).ops, [...before, ...olds]), unitsOf([...before, ...news]));
      if (start > done) ops.unshift({ retain: start - done });
      done = end;
      return ops;
    });
  }
}

/** Quill's selections have no direction. The package is compiled without the types of a browser. */
declare function getSelection(): Record<"anchorNode" | "anchorOffset" | "focusNode" | "focusOffset", unknown> & {
  isCollapsed: boolean;
  getRangeAt(index: number): Record<"endContainer" | "endOffset", unknown>;
  setBaseAndExtent(...ends: unknown[]): void;
};

function isSelectedBackward(selection = getSelection()): boolean {
  const range = selection.isCollapsed ? undefined : selection.getRangeAt(0);
  return range !== undefined && range.endContainer === selection.anchorNode && range.endOffset === selection.anchorOffset;
}

function turnSelection(selection = getSelection()): void {
  if (!selection.isCollapsed) selection.setBaseAndExtent(selection.focusNode, selection.focusOffset, selection.anchorNode, selection.anchorOffset);
}
