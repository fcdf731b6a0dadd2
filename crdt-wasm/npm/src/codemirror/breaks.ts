// Positions in the editor are those of the text. So the editor sees the "\r" of a "\r\n" as the last character of its line.
import { ChangeSet, type ChangeSpec, EditorSelection, EditorState, type Extension, type Text, type Transaction, type TransactionSpec } from "@codemirror/state";
import { Decoration, EditorView } from "@codemirror/view";

/** Lets the user treat "\r\n" as one line break. Programs may still edit each half. */
export const wholeBreaks: Extension = [
  EditorState.transactionFilter.of((tr) => {
    const mend = tr.docChanged ? mendEdit(tr) : mendSelection(tr);
    return mend ? [tr, { ...mend, sequential: true }] : tr;
  }),
  // Only a break right behind a caret. With all of them, a click behind a line would lead into the next one.
  EditorView.atomicRanges.of(({ state: { doc, selection } }) =>
    Decoration.set(selection.ranges.flatMap(({ head }) => (isInBreak(doc, head + 1) ? ATOM.range(head, head + 2) : []))),
  ),
];

const ATOM = Decoration.mark({});

const isInBreak = (doc: Text, at: number) => at > 0 && doc.sliceString(at - 1, at + 1) === "\r\n";

/** The selection, with some of its ends one character further back. */
function steppedBack({ ranges, mainIndex }: EditorSelection, isMoved: (at: number) => boolean): EditorSelection {
  const move = (at: number) => (isMoved(at) ? at - 1 : at);
  return EditorSelection.create(ranges.map(({ anchor, head, goalColumn }) => EditorSelection.range(move(anchor), move(head), goalColumn)), mainIndex);
}

function mendSelection(tr: Transaction): TransactionSpec | undefined {
  if (!tr.selection || !tr.isUserEvent("select")) return undefined;
  const selection = steppedBack(tr.selection, (at) => isInBreak(tr.newDoc, at));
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
