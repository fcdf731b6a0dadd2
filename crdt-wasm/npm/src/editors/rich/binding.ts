// Keeps one view of ProseMirror and a rich text the same.
import type { Node } from "prosemirror-model";
import { AllSelection, type EditorState, type Plugin, Selection, TextSelection, type Transaction } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";
import type { RichTextField } from "../../fields/rich/field.js";
import { type Flow, splicesOfLines } from "../../fields/rich/lines.js";
import { Composition } from "../composition.js";
import type { Target } from "../events.js";
import { movedSelection, piecesOf } from "../pieces.js";
import { dialectOf } from "./attrs.js";
import { Comparison } from "./compare.js";
import { flowIn, offsetAt, positionAt } from "./positions.js";
import { Renderer } from "./render.js";
import { type RichOptions, Session } from "./session.js";
import { same, stepsTo, type Twins } from "./steps.js";

/** Marks a transaction that the user did not make. If it changes the document, this is the moment that it shows. */
export const REMOTE = "crdt-wasm/remote";

/** The transaction that led to each document. A view is only told of the document. */
export type Causes = WeakMap<Node, Transaction>;

export class Binding {
  readonly session: Session;
  readonly #view: EditorView;
  readonly #causes: Causes;
  readonly #composition: Composition;
  /** The last document that the session was told of. */
  #known: Node;
  #isUndoing = false;
  #twins: Twins | undefined;

  constructor(view: EditorView, field: RichTextField, options: RichOptions, causes: Causes) {
    [this.#view, this.#causes, this.#known] = [view, causes, view.state.doc];
    this.session = new Session(field, options, (now) => this.#show(now));
    this.#composition = new Composition(view.dom as Target, () => this.session.wake());
    this.session.isAstray = !same(this.rendered, this.#known);
    this.session.wakeSoon();
  }

  /** What the editor should show by now. */
  get rendered(): Node {
    return Renderer.of(this.#view.state.schema).flow(this.session.base);
  }

  update(): void {
    const [{ state }, { session }] = [this.#view, this];
    if (state.doc === this.#known) return;
    const edits: Transaction[] = [];
    let doc = state.doc;
    for (let tr; doc !== this.#known && (tr = this.#causes.get(doc)); doc = tr.before) {
      // Or each document would keep all earlier ones in memory.
      this.#causes.delete(doc);
      edits.unshift(tr);
    }
    // What others did was made for the known document, so it comes before all edits.
    if (doc !== this.#known) session.isAstray = !same(this.rendered, doc);
    if (edits[0]?.getMeta(REMOTE)) [session.base, session.isAstray] = [edits.shift()!.getMeta(REMOTE), false];
    this.#known = state.doc;
    if (edits.length === 0) return session.wakeSoon();
    const { mapping } = state.tr;
    for (const tr of edits) mapping.appendMapping(tr.mapping);
    session.share(() => new Comparison(mapping).draft(session.base, state.doc, 0, 0, this.#twins), dialectOf(state.schema), edits[0]!.getMeta("addToHistory") !== false);
  }

  /** Undoes or redoes, and puts the caret where that changed the text. */
  travel(way: "undo" | "redo"): void {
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

  #show(now: Flow): void {
    const [{ state, isDestroyed }, { session }] = [this.#view, this];
    if (isDestroyed || state.doc !== this.#known || this.#composition.isOpen) return;
    const target = Renderer.of(state.schema).flow(now);
    if (same(target, state.doc, this.#twins)) return void ([session.base, session.isAstray, this.#twins] = [now, false, [target, state.doc]]);
    const tr = stepsTo(state, target, this.#twins);
    this.#twins = [target, tr.doc];
    const selection = session.isAstray && session.base === now && state.selection.from <= 1 ? Selection.atStart(tr.doc) : this.#selection(state, tr, now, target);
    if (selection) tr.setSelection(selection);
    if (this.#isUndoing) tr.scrollIntoView();
    else if (state.storedMarks) tr.setStoredMarks(state.storedMarks);
    this.#view.dispatch(tr.setMeta("addToHistory", false).setMeta(REMOTE, now));
  }

  /** ProseMirror would push a caret behind what others type there, and "all" would grow with the text. */
  #selection({ doc, selection }: EditorState, tr: Transaction, now: Flow, target: Node): Selection | undefined {
    if (this.#isUndoing && doc.textContent !== target.textContent) {
      const [start, end] = [doc.content.findDiffStart(tr.doc.content)!, doc.content.findDiffEnd(tr.doc.content)!];
      return Selection.near(tr.doc.resolve(end.b + Math.max(0, start - Math.min(end.a, end.b))), -1);
    }
    const isAll = selection instanceof AllSelection;
    const { $anchor, $head } = isAll ? TextSelection.between(selection.$from, selection.$to) : selection;
    const isUntouched = !isAll && tr.selection.$anchor.parent === $anchor.parent && tr.selection.$head.parent === $head.parent;
    if (this.session.isAstray || this.session.base === now || isUntouched || !(isAll || selection instanceof TextSelection)) return undefined;
    const [anchor, head] = [$anchor, $head].map(({ pos }) => offsetAt(this.session.base, this.rendered, pos, pos < Math.max($anchor.pos, $head.pos)));
    const flow = anchor && anchor.flow === head?.flow && flowIn(now, anchor.flow.id);
    if (!flow) return undefined;
    const moved = movedSelection({ anchor: anchor.offset, head: head.offset }, piecesOf(splicesOfLines(anchor.flow.lines, flow.lines)));
    const [from, to] = [moved.anchor, moved.head].map((offset) => positionAt(flow, target, offset));
    return from === undefined || to === undefined ? undefined : TextSelection.between(tr.doc.resolve(from), tr.doc.resolve(to));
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
        const root: Transaction | undefined = transactions[0]?.getMeta("appendedTransaction") ?? transactions[0];
        return answer?.docChanged && root?.getMeta(REMOTE) ? null : answer;
      });
    }
  }
}
