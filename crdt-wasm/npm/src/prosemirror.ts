// All paragraphs are in one text. With a text for each, Enter would copy half a paragraph into a new one: two people who split a
// paragraph at once would double that half, and what others type in it would stay behind.
import type { Node } from "prosemirror-model";
import { AllSelection, Plugin, type PluginView, TextSelection } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";

import { AS_LINE_FEEDS } from "./editors/breaks.js";
import { Composition } from "./editors/composition.js";
import type { Target } from "./editors/events.js";
import { Mirror, type Offer } from "./editors/mirror.js";
import { movedSelection, piecesOf, type Splices } from "./editors/pieces.js";
import type { TextField } from "./fields/text.js";
import { isRepairInReadOnlyView } from "./editors/prosemirror/editable.js";
import { passFilters, UNFILTERED } from "./editors/prosemirror/filters.js";
import { offsetAt, paragraphOf, positionAt, splitLines, textOf } from "./editors/prosemirror/lines.js";
import { selectWholeCharacters } from "./editors/prosemirror/selection.js";
import { adopt, follow } from "./editors/prosemirror/step.js";
import { compose } from "./fields/splice.js";

/** The transaction that led to a document. A view is only told of the document. */
interface Cause {
  readonly before: Node;
  readonly splices: Splices;
  readonly isUndo: boolean;
  readonly shown: { readonly by: Binding; readonly offer: Offer } | undefined;
}

/** Marks what came from the text, so that it is not sent back. */
const FROM_TEXT = "crdt-wasm/fromText";

/**
 * A plugin for ProseMirror and TipTap that binds an editor to a text field. **It shares paragraphs of plain text, and nothing else.**
 * Each paragraph is a line of the text. The editor's own undo reverts only what was typed in this editor.
 *
 * ```ts
 * new EditorView(document.body, { state: EditorState.create({ schema, plugins: [collab(doc.root.body)] }) });
 * ```
 *
 * Creating the state throws `SCHEMA` if its schema has marks, attributes or other nodes. So nobody can type what others would not see.
 *
 * The `filterTransaction` of other plugins applies only to changes that are made in this editor.
 *
 * The editor shows the text, whatever it was created with. If the text refuses an edit, the editor takes the edit back, and the error
 * is reported as an uncaught one. While the view is not editable, plugins write nothing by themselves.
 */
export function collab(text: TextField): Plugin {
  const causes = new WeakMap<Node, Cause>();
  const views = new Set<EditorView>();
  const plugin: Plugin = new Plugin({
    state: {
      init(_, { schema }) {
        paragraphOf(schema);
        return {};
      },
      apply(tr, identity) {
        // A step that changes nothing may return the same document.
        if (tr.doc === tr.before) return identity;
        causes.set(tr.doc, { before: tr.before, splices: compose(adopt(tr)), isUndo: !!tr.getMeta("history$"), shown: tr.getMeta(FROM_TEXT) });
        return identity;
      },
    },
    filterTransaction(tr, state) {
      if (!tr.getMeta(UNFILTERED) && isRepairInReadOnlyView(tr, state, plugin, views)) return false;
      adopt(tr);
      // The state of the application may be ahead of the view. The change is offered again when the view has caught up.
      return !tr.getMeta(FROM_TEXT) || tr.before === state.doc;
    },
    appendTransaction(transactions, _, state) {
      if (!transactions.some(({ docChanged }) => docChanged)) return null;
      const repair = selectWholeCharacters(splitLines(state.tr));
      if (!repair.docChanged && !repair.selectionSet) return null;
      adopt(repair);
      return repair.setMeta(UNFILTERED, true);
    },
    view(view) {
      passFilters(view.state.plugins.filter((other) => other !== plugin));
      const binding = new Binding(view, text, causes);
      views.add(view);
      return {
        update: () => binding.update(view),
        destroy() {
          views.delete(view);
          binding.destroy();
        },
      };
    },
  });
  return plugin;
}

class Binding implements PluginView {
  readonly #view: EditorView;
  readonly #causes: WeakMap<Node, Cause>;
  readonly #mirror: Mirror;
  readonly #composition: Composition;
  /** The last document that the mirror was told of. */
  #known: Node;

  constructor(view: EditorView, text: TextField, causes: WeakMap<Node, Cause>) {
    this.#view = view;
    this.#causes = causes;
    this.#known = view.state.doc;
    this.#mirror = new Mirror(text, AS_LINE_FEEDS, this, () => this.#show());
    this.#composition = new Composition(view.dom as Target, () => this.#show());
    this.#mirror.reset(textOf(this.#known));
    this.#mirror.wakeSoon();
  }

  update({ state: { doc } }: EditorView): void {
    if (doc === this.#known) return;
    const causes = this.#causesOf(doc);
    this.#known = doc;
    if (!causes || !this.#tell(causes)) this.#mirror.reset(textOf(doc));
    this.#mirror.wakeSoon();
  }

  destroy(): void {
    this.#composition.close();
    this.#mirror.close();
  }

  /** What led from the known document to this one, if it comes from there. */
  #causesOf(doc: Node): Cause[] | undefined {
    const causes: Cause[] = [];
    for (let after = doc; after !== this.#known; ) {
      const cause = this.#causes.get(after);
      if (!cause) return undefined;
      // Or each document would keep all earlier ones in memory.
      this.#causes.delete(after);
      causes.push(cause);
      after = cause.before;
    }
    return causes.reverse();
  }

  /** @returns whether the mirror could follow. */
  #tell(causes: readonly Cause[]): boolean {
    // An offer is made for the known document, so it comes before all edits.
    if (!causes.every(({ shown }) => !shown || (shown.by === this && shown.offer.accept()))) return false;
    const edits = causes.filter(({ shown }) => !shown);
    this.#mirror.share(compose(edits.map(({ splices }) => splices)), edits.some(({ isUndo }) => isUndo));
    return true;
  }

  #show(): void {
    const { doc, selection, tr } = this.#view.state;
    const offer = doc === this.#known && !this.#composition.isOpen && this.#mirror.offer();
    if (!offer) return;
    const pieces = piecesOf(offer.splices);
    const ends = { anchor: offsetAt(doc, selection.anchor), head: offsetAt(doc, selection.head) };
    follow(tr, offer.splices);
    // ProseMirror would push a caret behind what others type there, and "all" would grow with the text.
    if (selection instanceof TextSelection || selection instanceof AllSelection) {
      const { anchor, head } = movedSelection(ends, pieces);
      tr.setSelection(TextSelection.create(tr.doc, positionAt(tr.doc, anchor), positionAt(tr.doc, head)));
    }
    this.#view.dispatch(tr.setMeta("addToHistory", false).setMeta(UNFILTERED, true).setMeta(FROM_TEXT, { by: this, offer }));
  }
}
