// Seeds, copies, and import from Yjs.
import assert from "node:assert/strict";
import { test } from "node:test";

import * as Y from "yjs";

import { copyOf, createDoc, createSeed, openDoc, plantSeed, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { fromYjs, readYjs } from "crdt-wasm/yjs";
import { meet } from "./help.mjs";

const schema = { body: t.text(), cards: t.wholeList(t.struct({ title: t.text(), votes: t.counter() })), settings: t.json() };
const data = { body: "Agenda", cards: [{ title: "tea", votes: 2 }], settings: { a: 1, b: [true] } };
const make = (initial) => createDoc({ schema, documentId: "d", initial });

test("a seed counts once, whenever it was made, and what was removed of it stays removed", (context) => {
  const a = make(createSeed(schema, data));
  a.root.body.delete(0, 1);
  context.mock.method(Date, "now", () => 2e12);
  const b = make(createSeed(schema, { ...data, settings: { b: [true], a: 1 } }));
  meet(a, b);
  assert.deepEqual(b.snapshot(), { ...data, body: "genda" });
});

test("different seeds share no dots, and none is planted in a document that was edited", () => {
  const [a, b, seeds] = [make(), make(), ["x", "y"].map((body) => createSeed(schema, { body }))];
  assert.deepEqual([plantSeed(a, seeds[0]), plantSeed(b, seeds[1])], [true, true]);
  a.root.body.clear();
  assert.equal(plantSeed(a, seeds[1]), false);
  meet(a, b);
  assert.equal(b.snapshot().body, "y");
});

test("a stored document that has a seed takes no other one as initial", async () => {
  const [store, changed] = [memoryStore(), { ...data, cards: [{ title: "milk", votes: 1 }] }];
  for (const template of [data, changed]) {
    await using doc = await openDoc({ schema, documentId: "d", store, initial: createSeed(schema, template) });
    assert.deepEqual(doc.snapshot(), data);
  }

  await using documents = await openDocuments({ store });
  const { doc } = await documents.open({ schema, documentId: "d", initial: createSeed(schema, changed) });
  assert.deepEqual(doc.snapshot(), data);
});

test("a seed does not depend on the order of fields or elements, and loses a key to any user", () => {
  const [tags, notes] = [t.orSet(), t.wholeMap(t.text())];
  assert.deepEqual(createSeed({ tags, notes }, { tags: [1, 2], notes: { k: "" } }), createSeed({ notes, tags }, { tags: [2, 1], notes: { k: "" } }));
  for (let round = 0; round < 12; round++) {
    const doc = createDoc({ schema: { notes } });
    doc.root.notes.set("k", "user");
    doc.merge(createSeed({ notes }, { notes: { k: `seed ${round}` } }));
    assert.deepEqual(doc.snapshot(), { notes: { k: "user" } });
  }
});

test("two versions of a template share their equal fields and their keys, and no edit under a key is lost", () => {
  const book = { title: t.text(), parts: t.wholeMap(t.struct({ notes: t.wholeMap(t.text()) }), { keys: "number" }) };
  const [a, b] = ["old", "new"].map((changed) => {
    const initial = createSeed(book, { title: "Plans", parts: { 1: { notes: { same: "-", changed, removed: changed } } } });
    return createDoc({ schema: book, documentId: "d", initial });
  });
  const [mine, theirs] = [a, b].map(({ root }) => root.parts.get(1).notes);
  mine.assign({ same: "a-", changed: "old!" });
  theirs.assign({ same: "-b", changed: "new?", removed: "new" });
  meet(a, b);
  const { changed, ...rest } = theirs.snapshot();
  assert.deepEqual([b.snapshot().title, rest], ["Plans", { same: "a-b" }]);
  assert.match(changed, /^(old!new\?|new\?old!)$/);
  assert.deepEqual(a.snapshot(), b.snapshot());
  assert.throws(() => createSeed(book, { parts: { 1: { notes: { k: 7 } } } }), { message: /^parts\[1\].notes.k: expected a string/ });
  assert.throws(() => plantSeed(a, { title: "Plans" }), { code: "BAD_BYTES" });

  const large = createSeed(book, { parts: new Map(Array.from({ length: 65 }, (_, key) => [key, {}])) });
  assert.equal(Object.keys(createDoc({ schema: book, initial: large }).inspect().seen).length, 1, "a large map has one writer");
});

test("a copy under a new name has all fields and ids, however many have written", async () => {
  for (const writers of [1, 300]) {
    const first = make(createSeed(schema, data));
    for (let left = writers; left > 0; left--) {
      first.inside.machine.adopt(crypto.getRandomValues(new Uint8Array(16)), 1);
      first.root.cards.at(0).votes.increment();
    }
    const blind = await openDoc({ schema: {}, store: memoryStore(), documentId: "second", initial: await copyOf(first) });
    const copy = createDoc({ schema, documentId: "third", initial: await copyOf(blind) });
    assert.deepEqual([copy.snapshot(), copy.root.cards.ids()], [first.snapshot(), first.root.cards.ids()]);
    assert.throws(() => first.merge(copy.encode()), { code: "WRONG_DOCUMENT" });
    await blind.dispose();
  }
});

function inYjs() {
  const ydoc = new Y.Doc();
  ydoc.getText("body").insert(0, "Agenda");
  ydoc.getArray("cards").push([new Y.Map([["title", new Y.Text("tea")], ["votes", 2]])]);
  ydoc.getMap("settings").set("a", 1);
  ydoc.getMap("settings").set("b", Y.Array.from([true]));
  ydoc.getMap("emptied").set("a", 1);
  ydoc.getMap("emptied").clear();
  return ydoc;
}

test("an import from Yjs counts once, also from a Y.Doc that was only loaded", () => {
  const loaded = new Y.Doc();
  Y.applyUpdate(loaded, Y.encodeStateAsUpdate(inYjs()));
  const [a, b] = [inYjs(), loaded].map((ydoc) => make(fromYjs(schema, ydoc)));
  meet(a, b);
  assert.deepEqual(a.snapshot(), data);
});

test("an import refuses what it would lose, unless it is told to leave that out", () => {
  for (const [spoil, message, options] of [
    [(ydoc) => ydoc.getMap("more").set("a", 1), /^more: the schema has no such field/, { omit: ["more"] }],
    [(ydoc) => ydoc.getXmlFragment("page").push([new Y.XmlElement("p")]), /^page\[0\]: cannot import XML/, { omit: ["page"] }],
    [(ydoc) => ydoc.getText("body").format(0, 2, { bold: true }), /^body: cannot import formatted/, { dropFormats: true }],
    [(ydoc) => ydoc.getText("body").insertEmbed(0, { image: "x" }), /^body: cannot import an embed/],
    [(ydoc) => ydoc.getMap("settings").set("c", new Y.Doc()), /^settings.c: cannot import a subdocument/],
  ]) {
    const ydoc = inYjs();
    spoil(ydoc);
    assert.throws(() => fromYjs(schema, ydoc), { code: "BAD_VALUE", message });
    if (options) assert.deepEqual(readYjs(ydoc, options), data);
  }
  const [source, behind] = [inYjs(), new Y.Doc()];
  source.on("update", (update) => Y.applyUpdate(behind, update));
  source.getText("body").insert(1, "x");
  assert.throws(() => readYjs(behind), { message: /waits for updates/ });
});

test("formatted text can be reshaped on its way from Yjs, and no part of an embed is dropped", () => {
  const [ydoc, pages, options] = [new Y.Doc(), t.tree(t.richText()), { isRich: ([name]) => name === "quill" }];
  ydoc.getText("quill").insert(0, "Hi", { bold: true });
  const initial = createSeed({ pages }, { pages: { root: [{ data: readYjs(ydoc, options).quill }] } });
  assert.deepEqual(createDoc({ schema: { pages }, initial }).snapshot().pages.root[0].data[0].content, [{ text: "Hi", marks: { bold: true } }]);
  ydoc.getText("quill").insertEmbed(0, { type: "mention", id: 7 });
  assert.throws(() => readYjs(ydoc, options), { message: /^quill: cannot import an embed/ });
  assert.throws(() => readYjs(Y.encodeStateAsUpdate(ydoc)), { code: "BAD_VALUE", message: /expected a Y.Doc/ });
  assert.throws(() => readYjs(ydoc, { omit: "quills" }), { code: "BAD_VALUE" });
});
