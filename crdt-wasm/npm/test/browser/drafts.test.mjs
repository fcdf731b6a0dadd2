// What the function of a commit sees, and that nobody else sees it before the voters have decided.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { schema as usual, until } from "../help.mjs";
import { LONG, useVoters } from "./voters.mjs";

const schema = { ...usual, body: t.text(), todo: t.list(t.struct({ title: t.text() })) };
const cluster = useVoters(schema);

/** Edits every kind of field; answers all that it was told on the way. */
function editAll({ root, snapshot }, n) {
  const steps = [
    () => (root.visits.increment(), root.stock.decrement(n), root.theme.size.increment()),
    () => (root.title.set(n), root.price.set(n), root.seen.add(n), root.banned.add(n)),
    () => [root.tags.add(`${n}`), root.tags.add("gone")],
    () => [root.tags.delete("gone"), root.tags.delete("never"), root.tags.delete(`${n - 1}`)],
    () => [root.names.set(`${n}`, n), root.names.get(`${n}`)],
    () => [root.names.delete(`${n - 1}`), root.names.keys()],
    () => root.cart.get(`${n}`).quantity.increment(n),
    () => root.cart.get(`${n}`).note.set("x"),
    () => root.cart.delete(`${n - 1}`),
    () => root.body.insert(0, "hello"),
    () => root.body.delete(1, 1),
    () => root.body.delete(3, n),
    () => ["a", "b"].forEach((title) => root.todo.push((item) => item.title.insert(0, title + n))),
    () => root.todo.move(0, 1),
    () => root.todo.remove(0),
  ];
  return steps.map((step) => [step(), snapshot()]);
}

for (const listens of [false, true]) {
  test(`a commit reads and writes as an edit does, and one that throws leaves no trace (listeners: ${listens})`, async () => {
    const [doc, model] = [cluster.at(0, `all ${listens}`), cluster.keep(createDoc({ schema }))];
    for (const one of [doc, model]) editAll(one, 1);
    let told = 0;
    if (listens) doc.onChange(() => told++);
    for (const n of [2, 3]) {
      const [snapshot, bytes] = [doc.snapshot(), doc.encode()];
      told = 0;
      await assert.rejects(doc.commit(() => (editAll(doc, n), assert.fail("no")), LONG), { message: "no" });
      assert.equal(doc.snapshot(), snapshot);
      assert.deepEqual([doc.encode(), told], [bytes, 0]);
      assert.deepEqual(await doc.commit(() => editAll(doc, n), LONG), editAll(model, n));
      assert.deepEqual([doc.snapshot(), told], [model.snapshot(), Number(listens)]);
    }
    assert.equal(await doc.commit(() => doc.root.tags.delete("3"), LONG), true, "a removal alone");
    const other = cluster.at(1, doc.documentId);
    await other.readAt("linearizable", LONG, () => {});
    assert.deepEqual([other.root.tags.size, other.encode()], [0, doc.encode()]);
  });
}

test("a function that does what a commit cannot do commits nothing", async () => {
  const doc = cluster.at(0, "misuse");
  doc.root.tags.add("stays");
  const bytes = doc.encode();
  const wrong = [
    ["ASYNC_EDIT", async () => {}],
    ["ASYNC_EDIT", () => doc.encode()],
    ["ASYNC_EDIT", () => doc.subscribe(() => {})],
    ["ASYNC_EDIT", () => assert.equal(doc.inspect().entries, 1)],
    ["ASYNC_EDIT", () => (doc.inspect(), doc.root.visits.increment())],
    ["SCHEMA", () => doc.root.seats.increment()],
    ["OUT_OF_RANGE", () => assert.throws(() => doc.root.body.apply([{ insert: "half" }, { retain: 9 }, { delete: 1 }]))],
    ["TOO_LARGE", () => doc.root.title.set("x".repeat(400_000))],
  ];
  for (const [code, f] of wrong) {
    await assert.rejects(doc.commit(() => (doc.root.stock.increment(), f()), LONG), { code }, String(f));
    assert.deepEqual(doc.encode(), bytes);
  }
  await assert.rejects(doc.edit(() => [doc.commit(() => {}, LONG)]).value[0], { code: "ASYNC_EDIT" });
  await assert.rejects(doc.commit(() => (doc.root.stock.increment(), doc.dispose()), LONG), { code: "DISPOSED" });
});

for (const rows of [10, 1_000]) {
  test(`large maps and the order of lists forget a draft that was undone (${rows} rows)`, async () => {
    const large = { large: true };
    const schema = { cells: t.lwwMap(large), owners: t.red(t.lwwMap(large)), boards: t.map(t.list(t.counter()), large), tags: t.orSet() };
    const options = { schema, documentId: `caches ${rows}` };
    const doc = cluster.at(0, options.documentId, options);
    const { cells, owners, boards, tags } = doc.root;
    const list = boards.get("held");
    doc.edit(() => {
      for (let at = 0; at < rows; at++) cells.set(`${at}`, at);
      for (let at = 1; at < 9; at++) list.push((item) => item.increment(at));
    });
    const view = ({ root, snapshot }) => JSON.stringify([snapshot(), root.boards.keys(), root.cells.size, root.boards.get("held").ids()]);
    const check = () => assert.equal(view(doc), view(cluster.keep(createDoc({ ...options, initial: doc.encode() }))));
    const steps = [
      () => list.move(list.at(-1).id, 0),
      (n) => (list.remove(1), list.insert(2).increment(n)),
      (n) => (cells.delete(`${n}`), cells.set(`new ${n}`, n)),
      (n) => (boards.delete(`${n - 1}`), boards.get(`${n}`).push().increment()),
      (n) => (tags.delete(n - 1), tags.add(n)),
      (n) => (boards.clear(), [1, 2, 3].forEach((by) => list.push().increment(by + n))),
    ];
    // The first edit of a draft begins on the snapshots that others hold. So each step is the first one once.
    for (const [n, step] of steps.entries()) {
      const edit = () => (step(n), view(doc), steps[0](), owners.set("last", n), view(doc));
      await assert.rejects(doc.commit(() => (edit(), assert.fail("no")), LONG), { message: "no" });
      check();
      assert.equal(await doc.commit(edit, LONG), view(doc));
      check();
      step(n + 1);
    }
    assert.equal(doc.snapshot().owners.get("last"), steps.length - 1);
  });
}

test("a page behind one relay is well, and its window opens again", async () => {
  const doc = cluster.at(0, "window", { window: 1, keepFresh: 1_000 });
  for (let round = 0; round < 3; round++) {
    await until(() => doc.health().isWell);
    doc.root.stock.increment();
    assert.throws(() => doc.root.stock.increment(), { code: "UNAVAILABLE" });
  }
});
