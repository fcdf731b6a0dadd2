// Positions in the editor are those of the text. So the editor sees the "\r" of a "\r\n" as the last character of its line.
import { ChangeSet, type ChangeSpec, EditorSelection, EditorState, type Extension, Prec, type Text, type Transaction, type TransactionSpec } from "@codemirror/state";
import { Decoration, EditorView, MatchDecorator, ViewPlugin, type ViewUpdate } from "@codemirror/view";

const RETURNS = new MatchDecorator({ regexp: /\r/g, decoration: Decoration.replace({}) });

/** Keeps "\r" out of the text nodes of the page: the editor breaks off a composition in a node that has one. */
const hiddenReturns = ViewPlugin.define(
  (view) => ({
    found: RETURNS.createDeco(view),
    update(update: ViewUpdate) {
      this.found = RETURNS.updateDeco(update, this.found);
    },
  }),
  { decorations: ({ found }) => found },
);

/** Lets the user treat "\r\n" as one line break. Programs may still edit each half. */
export const wholeBreaks: Extension = [
  Prec.lowest(hiddenReturns),
  EditorState.transactionFilter.of((tr) => {
    const mend = tr.docChanged ? mendEdit(tr) : mendSelection(tr);
    return mend ? [tr, { ...mend, sequential: true }] : tr;
  }),
  // Only a break right behind a caret. With all of them, a click behind a line would lead into the next one.
  EditorView.atomicRanges.of(({ state: { doc, selection } }) =>
    Decoration.set(selection.ranges.flatMap(({ head }) => (isInBreak(doc, head + 1) ? ATOM.range(head, head + 2) : []))),
  ),
  // When the browser joins lines, it rewrites each "\r" in them. So the editor replaces such a selection itself.
  EditorView.domEventHandlers({
    beforeinput({ inputType, data }: { inputType?: string; data?: string | null }, view: EditorView) {
      if (inputType !== "insertText" || !data || !joinsReturns(view.state)) return false;
      const { from, to } = view.state.selection.main;
      const typed = () => view.state.update(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
      if (!view.state.facet(EditorView.inputHandler).some((handler) => handler(view, from, to, data, typed))) view.dispatch(typed());
      return true;
    },
    compositionstart(_: unknown, view: EditorView) {
      if (joinsReturns(view.state)) view.dispatch(view.state.replaceSelection(""), { userEvent: "delete.selection" });
    },
  }),
];

const ATOM = Decoration.mark({});

const isInBreak = (doc: Text, at: number) => at > 0 && doc.sliceString(at - 1, at + 1) === "\r\n";

/** Whether to replace the selection would join lines with a "\r" in them. */
function joinsReturns({ doc, selection, readOnly }: EditorState): boolean {
  const [first, last] = [doc.lineAt(selection.main.from), doc.lineAt(selection.main.to)];
  return !readOnly && first.number < last.number && (first.text + last.text).includes("\r");
}

/** The selection, with some of its ends one character further back. */
function steppedBack({ ranges, mainIndex }: EditorSelection, isMoved: (at: number) => boolean): EditorSelection {
  const move = (at: number) => (isMoved(at) ? at - 1 : at);
  return EditorSelection.create(ranges.map(({ anchor, head, goalColumn }) => EditorSelection.range(move(anchor), move(head), goalColumn)), mainIndex);
}

/** The selection, with no end between "\r" and "\n". */
export const outsideBreaks = (selection: EditorSelection, doc: Text): EditorSelection => steppedBack(selection, (at) => isInBreak(doc, at));

function mendSelection(tr: Transaction): TransactionSpec | undefined {
  if (!tr.selection || !tr.isUserEvent("select")) return undefined;
  const selection = outsideBreaks(tr.selection, tr.newDoc);
  return selection.eq(tr.selection) ? undefined : { selection };
}

function mendEdit(tr: Transaction): TransactionSpec | undefined {
  if (!["input", "delete", "move.drop"].some((event) => tr.isUserEvent(event)) || tr.isUserEvent("input.replace")) return undefined;
  const { doc } = tr.startState;
  const halves: ChangeSpec[] = [];
  const inside: { from: number; to: number; insert: Text }[] = [];
  tr.changes.iterChanges((fromBefore, toBefore, from, to, insert) => {
    if (!isInBreak(doc, fromBefore)) return;
    if (fromBefore === toBefore) inside.push({ from, to, insert });
    else halves.push({ from: from - 1, to: from });
  });
  if (halves.length + inside.length === 0) return undefined;
  const moves = inside.map(({ from, to, insert }) => [{ from: from - 1, insert }, { from, to }]);
  const selection = steppedBack(tr.newSelection, (at) => inside.some(({ from, to }) => from <= at && at <= to));
  return { changes: [halves, moves], selection: selection.map(ChangeSet.of(halves, tr.newDoc.length)) };
}
