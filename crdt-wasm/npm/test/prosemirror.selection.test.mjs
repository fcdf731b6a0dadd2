// An undo in the editor restores the selection.
import assert from "node:assert/strict";
import { test } from "node:test";

import { redo, undo } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";
import { TextSelection } from "prosemirror-state";
import { editor, replica } from "./rich/editor.mjs";

const schema = new Schema({ nodes: { doc: { content: "paragraph+" }, paragraph: { content: "text*" }, text: {} }, marks: { bold: {} } });

const EDITS = {
  "typing over it": (tr) => tr.insertText("rice"),
  deleting: (tr) => tr.deleteSelection(),
  formatting: (tr) => tr.addMark(tr.selection.from, tr.selection.to, schema.mark("bold")),
};

for (const [name, edit] of Object.entries(EDITS)) {
  test(`an undo of ${name} selects the word again, wherever others have pushed it`, async () => {
    const doc = replica(1);
    doc.root.body.insert(0, "Buy oat milk");
    const view = await editor(doc, schema);
    const select = (anchor, head) => view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, anchor, head)));
    const selected = ({ doc: text, selection } = view.state) => [text.textBetween(selection.from, selection.to), selection.anchor > selection.head];

    select(8, 5);
    view.dispatch(edit(view.state.tr));
    select(1, 4);
    const other = replica(2, doc);
    other.root.body.insert(0, "Soon: ");
    doc.merge(other.encode());

    undo(view.state, view.dispatch, view);
    assert.deepEqual(selected(), ["oat", true]);
    redo(view.state, view.dispatch, view);
    assert.deepEqual(selected(), ["Buy", false]);
  });
}
