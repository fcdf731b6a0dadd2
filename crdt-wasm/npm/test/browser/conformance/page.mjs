// Runs in the page: one editor on the replica `mine`, and a second replica for the edits of others.
import { EditorState, StateEffect } from "@codemirror/state";
import { createDoc, openPresence, t } from "crdt-wasm";
import { cursors } from "crdt-wasm/codemirror";

import { chance } from "../../chance.mjs";
import * as rich from "./rich.mjs";
import { BINDINGS } from "./bindings.mjs";

let close;

async function mount(name, content, seed) {
  close?.();
  // Replica ids decide the order of letters at one place.
  const below = chance(seed);
  crypto.getRandomValues = (bytes) => Object.assign(bytes, bytes.map(() => below(256)));
  const [mine, theirs] = [0, 1].map(() => createDoc({ schema: { body: BINDINGS[name].isRich ? t.richText() : t.text() }, documentId: "conformance" }));
  const { body } = mine.root;
  const elsewhere = (edits) => {
    theirs.merge(mine.encode());
    for (const edit of edits) theirs.root.body.splice(...edit);
    mine.merge(theirs.encode());
    return `${theirs.root.body}`;
  };
  elsewhere([[0, 0, content]]);
  const form = document.body.appendChild(document.createElement("form"));
  const editor = await BINDINGS[name].mount(body, form, mine);
  editor.view.focus();
  editor.select(0, 0);
  // A deleted first block leaves an empty line in the string of a rich text, but not in its snapshot.
  const skipped = (text) => Number(text.startsWith("\n") && body.snapshot().length === text.split("\n").length - 1);
  const look = () => ({ text: `${body}`, skipped: BINDINGS[name].isRich ? skipped(`${body}`) : 0, shown: editor.shown(), selection: editor.selection() });
  Object.assign(window, { mine, theirs, body, editor, form, elsewhere, look });
  close = () => {
    editor.close();
    form.remove();
    for (const doc of [mine, theirs]) doc.dispose();
  };
  // ProseMirror puts the caret back 20 ms after it got the focus. Timers keep their order.
  if (editor.view.docView) await new Promise((resolve) => setTimeout(resolve, 20));
}

Object.assign(window, { rich, mount, cursors, openPresence, EditorState, StateEffect });
