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
  const { view } = editor;
  return {
    ...editor,
    type: (text) => view.dispatch(view.state.tr.insertText(text)),
    undo: () => undo(view.state, view.dispatch, view),
  };
};

function inQuill(doc) {
  const quill = new Quill(document.body.appendChild(document.createElement("div")));
  return {
    heading: () => quill.formatLine(0, 1, "header", 2),
    bullets: () => quill.formatLine(0, 1, "list", "bullet"),
    type: (text) => quill.insertText(0, text),
    undo: () => quill.history.undo(),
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

  test(`${name}: to undo the beginning of a text leaves no empty block above what another has written in it`, async () => {
    const doc = replica(1);
    const editor = await open(doc);
    editor.type("tea");
    await sleep(0);
    const other = replica(2, doc);
    other.root.body.insert("\ntea".length, "pot");
    meet(doc, other);
    editor.undo();
    await sleep(0);
    assert.deepEqual(doc.root.body.snapshot().map(textOf), ["pot"]);
    await editor.close();
  });

  test(`${name}: a text whose beginning was undone opens without a write, and can be begun again`, async () => {
    const doc = replica(1);
    const first = await open(doc);
    first.heading();
    first.type("tea");
    await sleep(0);
    first.undo();
    await sleep(0);
    const reader = replica(2, doc);
    const second = await open(reader);
    await sleep(0);
    assert.deepEqual(reader.encode(), doc.encode());

    first.type("milk");
    second.type("sugar");
    await sleep(0);
    meet(doc, reader);
    const blocks = doc.root.body.snapshot();
    assert.deepEqual(blocks.map(textOf).sort(), ["milk", "sugar"]);
    assert.ok(blocks.every(({ attrs }) => attrs.type !== "heading"));
    await Promise.all([first.close(), second.close()]);
  });
}

const MONDAY = { attrs: { type: "heading", level: 2 }, content: [{ text: "Monday", marks: {} }] };
const MILK = { attrs: {}, content: [{ text: "milk", marks: {} }] };
const tableOf = (...cells) => [{ content: [{ rows: [{ cells }] }] }];
const cellsOf = (doc) => doc.root.body.snapshot()[0].content[0].rows[0].cells;

test("what an editor begins stays apart from assigned blocks, a string and insertions", async () => {
  const writers = [(body) => body.assign([MILK]), (body) => body.assign("milk"), (body) => body.insert(0, "milk")];
  for (const ids of ORDERS) {
    for (const write of writers) {
      const docs = ids.map((id) => replica(id));
      const phone = await EDITORS.TipTap(docs[0]);
      phone.heading();
      phone.type("Monday");
      write(docs[1].root.body);
      meet(...docs);
      await phone.close();
      assert.deepEqual(byText(blocksWithText(docs[1])), byText([MONDAY, MILK]), `${write}`);
    }
  }
});

test("an emptied text has no character, and what code assigns to it starts with a line break", async () => {
  const doc = replica(1);
  const { body } = doc.root;
  const phone = await EDITORS.TipTap(doc);
  phone.type("Monday");
  await phone.close();
  body.assign([]);
  assert.equal(`${body}`, "");
  body.assign([MONDAY, MILK]);
  assert.equal(`${body}`, "\nMonday\nmilk");
});

test("programs that fill one empty text or cell keep their blocks apart", () => {
  const places = [
    { start: [], wrap: (blocks) => blocks, read: (doc) => doc.root.body.snapshot() },
    { start: tableOf({}), wrap: (blocks) => tableOf({ blocks }), read: (doc) => cellsOf(doc)[0].blocks },
  ];
  for (const { start, wrap, read } of places) {
    for (const ids of ORDERS) {
      const origin = replica(3);
      origin.root.body.assign(start);
      const [one, other] = ids.map((id) => replica(id, origin));
      const base = origin.root.body.snapshot();
      one.root.body.assign(wrap([MONDAY]));
      other.root.body.assign(wrap([MILK]));
      meet(one, other);
      assert.deepEqual(read(one).toSorted((a, b) => textOf(b).length - textOf(a).length), [MONDAY, MILK]);

      origin.root.body.assign(wrap([MONDAY]));
      origin.root.body.assign(wrap([MILK]), { base });
      assert.deepEqual(read(origin), [MONDAY, MILK]);
      origin.root.body.assign(wrap([MILK, MILK]), { base });
      assert.deepEqual(read(origin), [MONDAY, MILK, MILK]);
    }
  }
});

/** Opens TipTap with the caret in the only cell of a table. */
async function inCell(doc) {
  const tiptap = await EDITORS.TipTap(doc);
  tiptap.editor.commands.setTextSelection(["table", "row", "cell", "paragraph"].length);
  return tiptap;
}

function withEmptyCell(id) {
  const doc = replica(id);
  doc.root.body.assign(tableOf({}));
  return doc;
}

const BEGINNINGS = {
  paragraph: () => {},
  heading: (tiptap) => tiptap.heading(),
  list: (tiptap) => tiptap.bullets(),
  "input rule": ({ view, type }) => {
    type("#");
    const { from, to } = view.state.selection;
    assert.ok(view.someProp("handleTextInput", (handle) => handle(view, from, to, " ")));
  },
};

test("editors that begin one empty cell with a heading or a list keep their blocks apart", async () => {
  for (const first of ["heading", "list", "input rule"]) {
    for (const second of Object.keys(BEGINNINGS)) {
      for (const ids of ORDERS) {
        const origin = withEmptyCell(3);
        const docs = ids.map((id) => replica(id, origin));
        const phone = await inCell(docs[0]);
        const laptop = await inCell(docs[1]);
        BEGINNINGS[first](phone);
        phone.type("Monday");
        BEGINNINGS[second](laptop);
        laptop.type("milk");
        const written = byText(docs.flatMap((doc) => cellsOf(doc)[0].blocks));
        assert.deepEqual(Object.keys(written), ["Monday", "milk"]);

        meet(...docs);
        await sleep(0);
        for (const doc of docs) assert.deepEqual(byText(cellsOf(doc)[0].blocks), written, `${first} and ${second}`);
        await Promise.all([phone.close(), laptop.close()]);
      }
    }
  }
});

test("a cell that an editor has typed in holds only its letters, also once they are a heading", async () => {
  const doc = withEmptyCell(1);
  const tiptap = await inCell(doc);
  tiptap.type("Monday");
  tiptap.heading();
  assert.equal(`${doc.root.body.tables()[0].cell(0, 0)}`, "Monday");
  await tiptap.close();
});

test("to undo the beginning of a cell empties it, or leaves only the block that another has written in", async () => {
  for (const typed of ["", "pot"]) {
    const doc = withEmptyCell(1);
    const tiptap = await inCell(doc);
    tiptap.heading();
    tiptap.type("tea");
    const other = replica(2, doc);
    other.root.body.tables()[0].cell(0, 0).insert("\ntea".length, typed);
    meet(doc, other);
    while (tiptap.undo());

    assert.deepEqual(cellsOf(doc)[0].blocks.map(textOf), [typed]);
    assert.equal(`${doc.root.body.tables()[0].cell(0, 0)}`, typed && `\n${typed}`);
    await tiptap.close();
  }
});

test("a form that fills an empty text follows what another has written", () => {
  for (const data of [[MILK], "milk"]) {
    const { body } = replica(1).root;
    const base = body.snapshot();
    body.insert(0, "tea");
    body.assign(data, { base });
    assert.equal(`${body}`, "tea\nmilk");
  }
});

test("a cell whose first line is gone can be covered", () => {
  const doc = replica(1);
  doc.root.body.assign(tableOf({}, {}));
  const cell = doc.root.body.tables()[0].cell(0, 1);
  cell.insert(0, "\nMonday");
  cell.setBlock(0, { "^gone": true });
  assert.deepEqual(cellsOf(doc)[1].blocks.map(textOf), ["Monday"]);

  doc.root.body.assign(tableOf({ attrs: { colspan: 2 } }, null));
  assert.equal(cellsOf(doc)[1], null);
});
