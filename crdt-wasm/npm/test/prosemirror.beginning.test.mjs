// Writers begin one empty text before they hear of each other. Their first blocks once shared a line, and became "Mondaymilk".
import { PRODUCTS } from "./rich/products.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { richCollab, undo } from "crdt-wasm/prosemirror-rich";
import { bindQuill } from "crdt-wasm/quill";
import Quill from "quill";

import { meet, sleep } from "./help.mjs";
import { replica } from "./rich/editor.mjs";

const ORDERS = [
  [1, 2],
  [2, 1],
];
const blocksWithText = (doc) => doc.root.body.snapshot().filter(({ content }) => content.length > 0);
const textOf = ({ content }) => content.map(({ text }) => text).join("");
const byText = (blocks) => Object.fromEntries(blocks.map((block) => [textOf(block), block.attrs]));

const inProduct = (product) => async (doc) => {
  const editor = await PRODUCTS[product]([richCollab(doc.root.body)]);
  await sleep(0);
  return { ...editor, type: (text) => editor.view.dispatch(editor.view.state.tr.insertText(text)) };
};

function inQuill(doc) {
  const quill = new Quill(document.body.appendChild(document.createElement("div")));
  return {
    heading: () => quill.formatLine(0, 1, "header", 2),
    bullets: () => quill.formatLine(0, 1, "list", "bullet"),
    type: (text) => quill.insertText(0, text),
    close: bindQuill(doc.root.body, quill),
  };
}

const EDITORS = { ...Object.fromEntries(Object.keys(PRODUCTS).map((name) => [name, inProduct(name)])), Quill: inQuill };

for (const [name, open] of Object.entries(EDITORS)) {
  test(`${name}: writers who begin a text concurrently keep their blocks apart`, async () => {
    for (const ids of ORDERS) {
      const docs = ids.map((id) => replica(id));
      const phone = await open(docs[0]);
      const laptop = await open(docs[1]);
      phone.heading();
      phone.type("Monday");
      laptop.type("milk");
      laptop.bullets();
      await sleep(0);
      const written = byText(docs.flatMap(blocksWithText));
      assert.deepEqual(Object.keys(written), ["Monday", "milk"]);

      meet(...docs);
      await sleep(0);
      for (const doc of docs) assert.deepEqual(byText(blocksWithText(doc)), written);
      await Promise.all([phone.close(), laptop.close()]);
    }
  });
}

test("a writer who undoes the beginning of a text leaves only the blocks of the other", async () => {
  for (const ids of ORDERS) {
    const docs = ids.map((id) => replica(id));
    const [phone, laptop] = await Promise.all(docs.map(EDITORS.TipTap));
    phone.type("Monday");
    laptop.type("milk");
    meet(...docs);
    undo(phone.view.state, phone.view.dispatch, phone.view);
    meet(...docs);
    await sleep(0);
    for (const { view, close } of [phone, laptop]) {
      assert.equal(`${view.state.doc}`, 'doc(paragraph("milk"))');
      close();
    }
  }
});
