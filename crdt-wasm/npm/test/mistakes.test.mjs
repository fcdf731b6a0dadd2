// Mistakes with plain data that JavaScript lets through: each is refused with its place, and changes nothing.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

const card = t.struct({ title: t.lwwRegister(), owner: t.lwwRegister({ check: (user) => user.name }), more: t.json() });
const schema = { cards: t.wholeList(card), notes: t.wholeMap(t.text()), pages: t.tree(card) };
const nested = (node) => ({ root: [{}, { children: [node] }] });
const loop = { children: [] };
loop.children.push(loop, loop);

for (const [mistake, begins] of [
  [({ cards }) => cards.push({ owner: null }), "cards[1].owner: the check of the schema threw TypeError"],
  [({ cards }) => cards.push({ owner: {} }), "cards[1].owner: the value fails the check"],
  [({ cards }) => cards.push({ title: "a" }, { title: "b" }), "cards: push and insert take one item"],
  [({ cards }) => cards.push(cards.at(0)), "cards[1]: expected a plain object, not a field"],
  [({ cards }) => cards.insert(Object.create(null)), "cards: expected an integer of 0 or more as the index, not an object"],
  [({ cards }) => cards.assign([], cards.snapshot()), "cards: the second argument must be { base }"],
  [({ cards }) => cards.assign([{ title: 1, more: { a: 1 } }], { base: [{ title: new Date(), more: { a: 1 } }] }), "cards[0].title: value: an instance of Date"],
  [({ notes }) => notes.get("k").update("new", "old"), "notes.k: the second argument"],
  [({ notes }) => notes.assign(new Map([[Symbol(), ""], ["a", ""]])), "notes: expected strings or numbers as keys"],
  [({ pages }) => pages.trash(pages.snapshot().root[0]), "pages: expected the id of a node"],
  [({ pages }) => pages.create("root", 0, { title: "a" }), "pages: create takes a parent, then"],
  [({ pages }) => pages.assign(nested({ title: "a" })), "pages.root[1].children[0]: a node has id, data and children"],
  [({ pages }) => pages.assign(nested({ data: { more: { a: [NaN] } } })), "pages.root[1].children[0].data.more.a[0]: "],
  [({ pages }) => pages.assign({ bin: [loop] }), "pages.bin[0].children[0].children: a node contains itself"],
  [() => createDoc({ schema: { cards: t.wholeList({ title: t.text() }) } }), '"cards": its items need a field type'],
  [() => createDoc({ schema: { pages: t.tree() } }), '"pages": its items need a field type'],
  [() => createDoc({}), "a schema is an object"],
]) {
  test(begins, () => {
    const doc = createDoc({ schema });
    doc.assign({ cards: [{}], notes: { k: "old" }, pages: { root: [{}] } });
    const before = doc.encode();
    assert.throws(() => mistake(doc.root), (error) => error.name === "CrdtError" && error.message.startsWith(begins));
    assert.deepEqual(doc.encode(), before);
  });
}

test("one template in several places of a tree is no mistake", () => {
  const [{ pages }, week] = [createDoc({ schema }).root, { children: [{}, {}] }];
  pages.assign({ root: [week, { children: [week] }] });
  assert.equal(pages.size, 7);
});
