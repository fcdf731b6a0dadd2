// Keeps one view of ProseMirror and a rich text the same.
import type { Node } from "prosemirror-model";
import { AllSelection, type EditorState, type Plugin, Selection, TextSelection, type Transaction } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";
import { CrdtError } from "../../base/errors.js";
import { soon } from "../../base/host.js";
import type { RichTextField } from "../../fields/rich/field.js";
import { type Flow, GONE } from "../../fields/rich/lines.js";
import { Composition } from "../composition.js";
import type { Target } from "../events.js";
import { movedSelection, type Piece } from "../pieces.js";
import { isReadOnly } from "../prosemirror/editable.js";
import { selectWholeCharacters } from "../prosemirror/selection.js";
import { dialectOf } from "./attrs.js";
import { Comparison } from "./compare.js";
import { DirectEdits } from "./direct.js";
import type { Extended } from "./ids.js";
import { Y_SYNC } from "./places.js";
import { Renderer } from "./render.js";
import { anchorSelection, resolveSelection } from "./selection.js";
import { type RichOptions, type SavedSelection, Session } from "./session.js";
import { changedRange, same, stepsTo, type Twins } from "./steps.js";

/** Marks a transaction that the user did not make. If it changes the document, this is the moment that it shows. */
export const REMOTE = "crdt-wasm/remote";

/** Whether a transaction shows edits of others or an undo, or a plugin has appended it to such a one. The user did not type it. */
export const isRemote = (tr: Transaction): boolean => Boolean((tr.getMeta("appendedTransaction") ?? tr).getMeta(REMOTE));

/** An application may drop or rewrite what the binding dispatches. One moment is offered to it so often. */
const OFFERS_MAX = 8;

/** The transaction that led to each document. A view is only told of the document. */
export type Causes = WeakMap<Node, Transaction>;

/** The selection from which each edit has started. */
export const selectionsBefore = new WeakMap<Transaction, Selection>();

export class Binding {
  readonly session: Session;
  readonly #view: EditorView;
  readonly #field: RichTextField;
  readonly #causes: Causes;
  readonly #composition: Composition;
  /** The last document that the session was told of. */
  #known: Node;
  #isUndoing = false;
  /** The first transaction of the edit that is being written. */
  #shared: Transaction | undefined;
  /** While the binding dispatches: until the view has that transaction, and until all plugins have answered it. */
  #isDispatching = false;
  #isShowing = false;
  #offers: [moment?: Flow, count?: number] = [];
  #twins: Twins | undefined;
  #direct: DirectEdits | undefined;

  constructor(view: EditorView, field: RichTextField, options: RichOptions, causes: Causes) {
    [this.#view, this.#causes, this.#known] = [view, causes, view.state.doc];
    this.#field = field;
    this.session = new Session(field, options, (now) => this.#show(now), {
      save: () => this.#saveSelection(),
      restore: (saved) => this.#restoreSelection(saved),
    });
    this.#composition = new Composition(view.dom as Target, () => this.session.wake());
    this.session.isAstray = !same(this.rendered, this.#known) && !this.#isBlank(this.#known);
    this.session.wakeSoon();
  }

  /** What the editor should show by now. */
  get rendered(): Node {
    return Renderer.of(this.#view.state.schema).flow(this.session.base);
  }

  update(): void {
    const [{ state }, { session }] = [this.#view, this];
    for (const prop of ["nodeViews", "markViews"] as const) {
      this.#view.someProp?.(prop, (views) => {
        if (Renderer.noteViews(state.schema, views)) session.wakeSoon();
      });
    }
    if (state.doc === this.#known) return;
    const edits: Transaction[] = [];
    let doc = state.doc;
    for (let tr; doc !== this.#known && (tr = this.#causes.get(doc)); doc = tr.before) {
      // Or each document would keep all earlier ones in memory.
      this.#causes.delete(doc);
      edits.unshift(tr);
    }
    // What others did was made for the known document, so it comes before all edits.
    if (doc !== this.#known) session.isAstray = !same(this.rendered, doc) && !this.#isBlank(doc);
    if (edits[0]?.getMeta(REMOTE)) [session.base, session.isAstray] = [edits.shift()!.getMeta(REMOTE), false];
    // To share a rewritten edit of others would double it.
    else if (this.#isDispatching) session.isAstray = true;
    this.#isDispatching = false;
    this.#known = state.doc;
    // The short path has just shown the present moment, so there is nothing to read again.
    if (this.#isShowing && this.#directFrom(state.doc)) return;
    const isRecorded = edits[0]?.getMeta("addToHistory") !== false;
    if (edits.length === 0 || (!isRecorded && this.#isBlank(state.doc))) return session.wakeSoon();
    const draft = (now: Flow) => {
      this.#leaveDirect(edits[0]!.before);
      return new Comparison(state.tr.mapping, edits, now === session.base ? now : undefined).draft(this.rendered, state.doc, this.#twins);
    };
    this.#shared = edits[0];
    session.share(draft, dialectOf(state.schema), isRecorded, (field, origin) => this.#directFrom(edits[0]!.before)?.write(edits, state, field, origin));
    this.#shared = undefined;
    // A plugin may put back at once what the view has dropped. That is no new start.
    if (this.#isShowing && !session.isAstray) this.#offers[0] = session.base;
    if (!this.#isShowing && isRecorded) this.#offers = [];
  }

  /** The short path, if it knows that this document shows the session's moment. */
  #directFrom(doc: Node): DirectEdits | undefined {
    const { base, isAstray } = this.session;
    return !isAstray && this.#direct?.shows(Renderer.of(doc.type.schema), base, doc) ? this.#direct : undefined;
  }

  /** Renders what the short path has skipped, so that the general one need not compare it. */
  #leaveDirect(doc: Node): void {
    if (this.#directFrom(doc)) this.#twins = [this.rendered, doc];
  }

  /** Plugins give the first block an id at once. That waits for the user's first edit, as the text may only be empty until it is synced. */
  #isBlank(doc: Node): boolean {
    const { lines, attrs } = this.session.base;
    const isEmpty = lines.length === 1 && !lines[0]!.text && Object.keys({ ...attrs, ...lines[0]!.attrs }).every((key) => key === GONE);
    return isEmpty && doc.sameMarkup(this.rendered) && `${doc}` === `${this.rendered}`;
  }

  canTravel(way: "undo" | "redo"): boolean {
    return !isReadOnly(this.#view) && this.session.history[way === "undo" ? "canUndo" : "canRedo"];
  }

  /** Undoes or redoes. The caret goes where that has changed the text, unless the history restores a selection. */
  travel(way: "undo" | "redo"): void {
    if (isReadOnly(this.#view)) return;
    this.#composition.end();
    this.#isUndoing = true;
    try {
      this.session.history[way]();
    } finally {
      this.#isUndoing = false;
    }
  }

  close(): void {
    this.#composition.close();
    this.session.close();
  }

  /** Whether positions in the known document are those of the text. They are not while changes of others wait. */
  get #isPresent(): boolean {
    return !this.session.isAstray && this.session.base === this.#field.cache.now();
  }

  #saveSelection(): SavedSelection | undefined {
    const selection = this.#shared ? selectionsBefore.get(this.#shared) : this.#view.state.selection;
    return selection && this.#isPresent ? anchorSelection(this.#field, this.rendered, selection) : undefined;
  }

  #restoreSelection(saved: SavedSelection): void {
    const { state, isDestroyed } = this.#view;
    if (isDestroyed || state.doc !== this.#known || !this.#isPresent) return;
    const selection = resolveSelection(this.#field, this.rendered, state.doc, saved);
    if (selection && !selection.eq(state.selection)) this.#view.dispatch(state.tr.setSelection(selection).scrollIntoView().setMeta(REMOTE, true));
  }

  #show(now: Flow): void {
    const [{ state, isDestroyed }, { session }] = [this.#view, this];
    if (isDestroyed || state.doc !== this.#known || this.#composition.isOpen) return;
    // TipTap puts itself on its element only after the plugins have started.
    Renderer.noteIds(state.schema, (this.#view.dom as { editor?: Extended }).editor);
    const direct = this.#directFrom(state.doc);
    if (direct && now === session.base) return;
    const short = direct?.stepTo(state, now);
    if (short && !short.docChanged) return void (session.base = now);
    if (!short) this.#leaveDirect(state.doc);
    const renderer = Renderer.of(state.schema);
    if (!short && same(renderer.flow(now), state.doc, this.#twins)) {
      [session.base, session.isAstray, this.#twins] = [now, false, [renderer.flow(now), state.doc]];
      return void (this.#direct = new DirectEdits(renderer, now, state.doc));
    }
    if (now === session.base && !session.isAstray && this.#isBlank(state.doc)) return;
    const offers = now === this.#offers[0] ? this.#offers[1]! + 1 : 0;
    this.#offers = [now, offers];
    if (offers === OFFERS_MAX) {
      soon(() => {
        throw new CrdtError("SCHEMA", "the editor or a plugin keeps rewriting what it is to show: pass on each transaction that isRemote");
      });
    }
    if (offers >= OFFERS_MAX) return;
    const tr = short ?? this.#stepsTo(state, renderer.flow(now));
    const selection = session.isAstray && session.base === now && state.selection.from <= 1 ? Selection.atStart(tr.doc) : this.#selection(state, tr);
    if (selection) selectWholeCharacters(tr.setSelection(selection));
    if (this.#isUndoing) tr.scrollIntoView();
    else if (state.storedMarks) tr.setStoredMarks(state.storedMarks);
    tr.setMeta(Y_SYNC, { isChangeOrigin: true, isUndoRedoOperation: this.#isUndoing });
    this.#isDispatching = this.#isShowing = true;
    try {
      this.#view.dispatch(tr.setMeta("addToHistory", false).setMeta(REMOTE, now));
    } finally {
      this.#isDispatching = this.#isShowing = false;
    }
  }

  #stepsTo(state: EditorState, target: Node): Transaction {
    const tr = stepsTo(state, target, this.session.isAstray ? undefined : this.rendered, this.#twins);
    this.#twins = [target, tr.doc];
    return tr;
  }

  /** ProseMirror would push a caret behind what others type there, and "all" would grow with the text. */
  #selection({ doc, selection }: EditorState, tr: Transaction): Selection | undefined {
    if (this.#isUndoing && doc.textContent !== tr.doc.textContent) {
      const [start, , size] = changedRange(doc, tr.doc);
      return Selection.near(tr.doc.resolve(start + size), -1);
    }
    const isAll = selection instanceof AllSelection;
    if (!isAll && !(selection instanceof TextSelection)) return undefined;
    const pieces: Piece[] = [];
    tr.mapping.maps[0]?.forEach((from, to, start, end) => pieces.push({ from, to, insert: " ".repeat(end - start) }));
    const { anchor, head } = movedSelection(isAll ? TextSelection.between(selection.$from, selection.$to) : selection, pieces);
    return TextSelection.between(tr.doc.resolve(anchor), tr.doc.resolve(head));
  }
}

const wrapped = new WeakSet<object>();

/**
 * Other plugins may not refuse what others did, nor answer it with an edit: each replica would add its own trailing paragraph.
 * ProseMirror has no switch for that, so their hooks are wrapped.
 */
export function restrain(plugins: readonly Plugin[]): void {
  for (const { spec } of plugins) {
    if (wrapped.has(spec)) continue;
    wrapped.add(spec);
    const { filterTransaction: filter, appendTransaction: append } = spec;
    if (filter) {
      Reflect.set(spec, "filterTransaction", function (this: Plugin, tr: Transaction, state: EditorState) {
        return Boolean(tr.getMeta(REMOTE)) || filter.call(this, tr, state);
      });
    }
    if (append) {
      Reflect.set(spec, "appendTransaction", function (this: Plugin, transactions: Transaction[], before: EditorState, after: EditorState) {
        const answer = append.call(this, transactions, before, after);
        return answer?.docChanged && transactions.some(isRemote) ? null : answer;
      });
    }
  }
}
