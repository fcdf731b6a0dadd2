import { Annotation, EditorSelection, EditorState, type Extension, type Text, Transaction } from "@codemirror/state";
import { EditorView, type PluginValue, ViewPlugin, type ViewUpdate } from "@codemirror/view";

import { outsideBreaks, wholeBreaks } from "./editors/codemirror/breaks.js";
import { AS_THEY_ARE } from "./editors/breaks.js";
import { Composition } from "./editors/composition.js";
import type { Target } from "./editors/events.js";
import { Mirror, type Offer } from "./editors/mirror.js";
import { movedSelection, type Piece, piecesOf, splicesOf } from "./editors/pieces.js";
import type { TextField } from "./fields/text.js";
import { soon } from "./base/host.js";

export { cursors } from "./editors/codemirror/cursors.js";
export type { User } from "./editors/selections.js";

/**
 * A CodeMirror 6 extension that binds an editor to a text field. What others type appears at once, and the selection stays where the
 * user left it. CodeMirror's own undo reverts only what was typed in this editor.
 *
 * ```ts
 * new EditorView({ parent: document.body, extensions: [basicSetup, collab(doc.root.body)] });
 * ```
 *
 * Filters apply only to changes that are made in this editor.
 *
 * The editor shows the text, whatever it was created with. If the text refuses an edit, for example because the store has failed, the
 * editor takes the edit back, and the error is reported as an uncaught one.
 */
export function collab(text: TextField): Extension {
  return [
    // Otherwise the editor counts "\r\n" as one character.
    EditorState.lineSeparator.of("\n"),
    EditorView.clipboardInputFilter.of((pasted) => pasted.replace(/\r\n?/g, "\n")),
    wholeBreaks,
    ViewPlugin.define((view) => new Binding(view, text)),
  ];
}

/** Marks what came from the text, so that it is not sent back. */
const fromText = Annotation.define<{ readonly by: Binding; readonly offer: Offer }>();

class Binding implements PluginValue {
  readonly #view: EditorView;
  readonly #mirror: Mirror;
  readonly #composition: Composition;
  /** The last document that the mirror was told of. */
  #known: Text;

  constructor(view: EditorView, text: TextField) {
    this.#view = view;
    this.#known = view.state.doc;
    this.#mirror = new Mirror(text, AS_THEY_ARE, this, () => {
      try {
        this.#show();
      } catch {
        // An editor takes no change while it updates itself.
        soon(() => this.#show());
      }
    });
    this.#composition = new Composition(view.contentDOM as Target, () => this.#show());
    this.#reset();
  }

  update({ transactions }: ViewUpdate): void {
    for (const transaction of transactions) {
      this.#known = transaction.newDoc;
      const shown = transaction.annotation(fromText);
      if (!shown) {
        const pieces: Piece[] = [];
        transaction.changes.iterChanges((from, to, _from, _to, inserted) => pieces.push({ from, to, insert: inserted.toString() }));
        this.#mirror.share(splicesOf(pieces), transaction.isUserEvent("undo") || transaction.isUserEvent("redo"));
      } else if (shown.by !== this || !shown.offer.accept()) this.#reset();
    }
  }

  destroy(): void {
    this.#composition.close();
    this.#mirror.close();
  }

  #reset(): void {
    this.#mirror.reset(this.#known.toString());
    this.#mirror.wakeSoon();
  }

  #show(): void {
    const { state } = this.#view;
    const offer = state.doc === this.#known && !this.#composition.isOpen && this.#mirror.offer();
    if (!offer) return;
    const pieces = piecesOf(offer.splices);
    const changes = state.changes(pieces);
    const before = outsideBreaks(state.selection, state.doc);
    const ranges = before.ranges.map((range) => {
      const { anchor, head } = movedSelection(range, pieces);
      return EditorSelection.range(anchor, head);
    });
    const selection = EditorSelection.create(ranges, before.mainIndex);
    this.#view.dispatch({
      changes,
      // To set a selection closes completions, so that is done only where the editor would choose another.
      selection: selection.eq(state.selection.map(changes)) ? undefined : selection,
      filter: false,
      annotations: [fromText.of({ by: this, offer }), Transaction.remote.of(true), Transaction.addToHistory.of(false)],
    });
  }
}
