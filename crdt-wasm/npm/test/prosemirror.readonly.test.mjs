// An editor that is not editable writes nothing by itself. It still shows what others write, and shares what its application does.
import { EDITORS } from "./rich/trials.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { Compartment, EditorState as CodeState } from "@codemirror/state";
import { EditorView as CodeView } from "@codemirror/view";
import { createDoc, t } from "crdt-wasm";
import { collab as codeCollab } from "crdt-wasm/codemirror";
import { collab } from "crdt-wasm/prosemirror";
import { richCollab, undo } from "crdt-wasm/prosemirror-rich";
import { bindQuill } from "crdt-wasm/quill";
import { bindTextarea } from "crdt-wasm/textarea";
import { Schema } from "prosemirror-model";
import { EditorState, Plugin, Selection } from "prosemirror-state";
import { EditorView } from "prosemirror-view";
import Quill from "quill";

import { meet, sleep } from "./help.mjs";
import { author } from "./rich/author.mjs";
import { eachSeed, holding, replica } from "./rich/editor.mjs";

for (const [product, open] of Object.entries(EDITORS)) {
  test(`${product}: the plugins of a reader write nothing, whatever the text lacks`, () =>
    eachSeed(4, async (seed) => {
      const writer = holding(1, author(seed).write());
      const append = () => {
        const { body } = writer.root;
        body.insert(body.length, "\nTitle");
        body.setBlock(body.length, { type: "heading", level: 1 });
      };
      append();
      const reader = replica(2, writer);
      const { view, close } = await open([richCollab(reader.root.body), new Plugin({ props: { editable: () => false } })]);
      for (const count of [1, 2]) {
        await sleep(5);
        view.dispatch(view.state.tr.setSelection(Selection.atEnd(view.state.doc)));
        await sleep(0);
        assert.deepEqual([reader.encode(), view.state.doc.textContent.match(/Title/g).length], [writer.encode(), count]);
        append();
        meet(writer, reader);
      }
      await close();
    }));
}

const schema = new Schema({ nodes: { doc: { content: "paragraph+" }, paragraph: { content: "text*", toDOM: () => ["p", 0] }, text: {} } });

function proseMirror(plugin) {
  const view = new EditorView(null, { state: EditorState.create({ schema, plugins: [plugin] }) });
  return {
    view,
    lock: (isLocked) => view.setProps({ editable: () => !isLocked }),
    type: (text) => view.dispatch(view.state.tr.insertText(text, 1)),
    shown: () => view.state.doc.textContent,
    close: () => view.destroy(),
  };
}

const codeMirror = (lockOf) => (field) => {
  const lock = new Compartment();
  const view = new CodeView({ extensions: [lock.of([]), codeCollab(field)] });
  return {
    lock: (isLocked) => view.dispatch({ effects: lock.reconfigure(isLocked ? lockOf : []) }),
    type: (insert) => view.dispatch({ changes: { from: 0, insert } }),
    shown: () => `${view.state.doc}`,
    close: () => view.destroy(),
  };
};

const textArea = (property) => (field) => {
  const area = document.createElement("textarea");
  return {
    lock: (isLocked) => (area[property] = isLocked),
    type: (text) => Object.assign(area, { value: text + area.value }).dispatchEvent(new window.Event("input")),
    shown: () => area.value,
    close: bindTextarea(field, area),
  };
};

function quill(field) {
  const editor = new Quill(document.body.appendChild(document.createElement("div")));
  return {
    lock: (isLocked) => editor.enable(!isLocked),
    type: (text) => editor.insertText(0, text),
    shown: () => editor.getText().trim(),
    close: bindQuill(field, editor),
  };
}

const BINDINGS = {
  "ProseMirror with a rich text": [t.richText(), (field) => proseMirror(richCollab(field))],
  "ProseMirror with a text": [t.text(), (field) => proseMirror(collab(field))],
  "CodeMirror with readOnly": [t.text(), codeMirror(CodeState.readOnly.of(true))],
  "CodeMirror without editable": [t.text(), codeMirror(CodeView.editable.of(false))],
  "a read-only text area": [t.text(), textArea("readOnly")],
  "a disabled text area": [t.text(), textArea("disabled")],
  Quill: [t.richText(), quill],
};

for (const [name, [type, open]] of Object.entries(BINDINGS)) {
  test(`${name}: an edit from code is shared while the editor is not editable, too`, async (context) => {
    const { body } = createDoc({ schema: { body: type } }).root;
    const editor = open(body);
    context.after(editor.close);
    // An editor begins a rich text behind its first line.
    const start = type.kind === "richText" ? "\n" : "";
    const steps = [
      [false, () => editor.type("a"), "a"],
      [true, () => editor.type("b"), "ba"],
      [true, () => body.insert(body.length, "c"), "bac"],
      [false, () => editor.type("d"), "dbac"],
    ];
    for (const [isLocked, step, wanted] of steps) {
      editor.lock(isLocked);
      step();
      await sleep(0);
      assert.deepEqual([`${body}`, editor.shown()], [start + wanted, wanted]);
    }
  });
}

test("a view that is not editable undoes nothing, and does not lock another view of its plugin", async () => {
  const { body } = replica(1).root;
  const plugin = richCollab(body);
  const [reader, writer] = [proseMirror(plugin), proseMirror(plugin)];
  reader.type("a");
  await sleep(0);
  reader.lock(true);
  assert.equal(undo(reader.view.state, reader.view.dispatch, reader.view), false);
  writer.type("b");
  await sleep(0);
  assert.deepEqual([`${body}`, reader.shown()], ["\nba", "ba"]);
});
