// Undo and redo of what was edited here.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";
import { hex, meet, schema as plain, sleep, until } from "./help.mjs";

const schema = { ...plain, body: t.text(), todo: t.list(t.struct({ title: t.text(), done: t.ewFlag() })) };
const make = () => createDoc({ schema, documentId: "undo" });

const EDITS = [
  ({ body }) => body.insert(0, "a 😀 text"),
  ({ body }) => body.delete(1, 4),
  ({ stock }) => stock.decrement(3),
  ({ open, shut }) => [open.enable(), shut.enable()],
  ({ title, price }) => [title.set("a"), price.set(1)],
  ({ title, price }) => [title.set("b"), title.set("c"), price.set(2)],
  ({ tags, banned, names }) => [tags.add(1), banned.add(2), names.set("k", 3)],
  ({ tags, banned, names }) => [tags.delete(1), banned.delete(2), names.delete("k")],
  ({ cart }) => cart.get("tea").quantity.increment(2),
  ({ cart }) => cart.delete("tea"),
  ({ todo }) => ["x", "y", ""].map((word) => todo.push(({ title }) => title.insert(0, word))),
  ({ todo }) => todo.move(0, 2),
  ({ todo }) => todo.remove(2),
  ({ todo }) => todo.clear(),
];

for (const listens of [false, true]) {
  test(`every earlier snapshot comes back, ${listens ? "with" : "without"} listeners`, () => {
    const [doc, other] = [make(), make()];
    const history = doc.undo({ captureMs: 0 });
    const batches = [];
    if (listens) {
      doc.onChange((batch) => batches.push(batch));
      doc.onDelta((bytes) => other.merge(bytes));
    }
    const read = () => [doc.snapshot(), doc.root.todo.ids()];
    const values = [read(), ...EDITS.map((edit) => (doc.edit(() => edit(doc.root)), read()))];
    for (let round = 0; round < 2; round++) {
      for (const value of values.slice(0, -1).reverse()) assert.deepEqual([history.undo(), read()], [true, value]);
      assert.deepEqual([history.canUndo, history.canRedo, history.undo()], [false, true, false]);
      for (const value of values.slice(1)) assert.deepEqual([history.redo(), read()], [true, value]);
      assert.deepEqual([history.canUndo, history.canRedo, history.redo()], [true, false, false]);
    }
    if (!listens) return;
    assert.equal(batches.filter(({ local, origin }) => local && origin === history).length, 4 * EDITS.length);
    return until(() => hex(other.encode()) === hex(doc.encode()));
  });
}

test("what others wrote stays, and an editor gets the splices", () => {
  const [a, b] = [make(), make()];
  const history = a.undo();
  a.edit(() => [a.root.body.insert(0, "😀 milk"), a.root.title.set("mine"), a.root.visits.increment()]);
  meet(a, b);
  b.root.body.insert(3, "oat ");
  b.root.title.set("theirs");
  meet(a, b);
  const told = [];
  a.root.body.onSplice((splices) => told.push(splices));
  history.undo();
  assert.deepEqual(told, [[{ delete: 3 }, { retain: 4 }, { delete: 4 }]]);
  assert.deepEqual([a.root.title.value, a.root.visits.value], ["theirs", 1]);
  history.redo();
  assert.equal(a.root.body.snapshot(), "😀 oat milk");
});

test("a pause, endStep and very many edits end a step, and old steps go", async () => {
  const doc = make();
  const { stock } = doc.root;
  const back = (history) => (history.undo(), stock.value);
  const slow = doc.undo({ captureMs: Infinity, steps: 2 });
  stock.increment();
  slow.endStep();
  for (let edit = 0; edit < 1_005; edit++) stock.increment();
  assert.deepEqual([back(slow), back(slow), back(slow)], [1_001, 1, 1]);
  const quick = doc.undo({ captureMs: 1 });
  stock.increment();
  await sleep(5);
  stock.increment();
  assert.equal(back(quick), 2);
});

test("an edit goes to the newest history that takes its field and origin", () => {
  const doc = make();
  const { body, theme, stock } = doc.root;
  const rest = doc.undo({ captureMs: Infinity, origins: [undefined, "me"] });
  const some = doc.undo({ captureMs: Infinity, fields: [theme, body], origins: ["me"] });
  doc.edit(() => [theme.size.increment(1), stock.increment(2)], { origin: "me" });
  theme.size.increment(10);
  doc.edit(() => theme.size.increment(100), { origin: "robot" });
  assert.deepEqual([some.undo(), theme.size.value, stock.value], [true, 110, 2]);
  assert.deepEqual([rest.undo(), theme.size.value, stock.value], [true, 100, 0]);
});

test("an edit that fails changes neither the steps nor what is recorded next", () => {
  const doc = make();
  const { body, stock, tags } = doc.root;
  const history = doc.undo({ captureMs: Infinity, fields: [body, tags] });
  body.insert(0, "a");
  history.endStep();
  assert.throws(() => body.insert(9, "x"), { code: "OUT_OF_RANGE" });
  assert.throws(() => tags.add(Symbol()), { code: "BAD_VALUE" });
  stock.increment();
  body.insert(1, "b");
  assert.deepEqual([history.undo(), body.snapshot(), stock.value], [true, "a", 1]);
});

test("listeners hear what can be done, and misuse gets an error", () => {
  const doc = make();
  const history = doc.undo({ captureMs: Infinity });
  const told = [];
  history.subscribe(() => told.push([history.canUndo, history.canRedo]));
  doc.root.stock.increment();
  doc.root.stock.increment();
  history.undo();
  doc.root.stock.increment();
  assert.deepEqual(told, [[true, false], [false, true], [true, false]]);
  assert.throws(() => doc.edit(() => history.undo()), { code: "ASYNC_EDIT" });
  for (const bad of [{ steps: 0 }, { steps: 1.5 }, { captureMs: NaN }]) assert.throws(() => doc.undo(bad), { code: "OUT_OF_RANGE" });
  assert.throws(() => doc.undo({ fields: ["body"] }), { code: "BAD_VALUE" });
  history.dispose();
  doc.root.stock.increment();
  assert.throws(() => history.undo(), { code: "DISPOSED" });
});

test("clear forgets both stacks, tells the listeners, and recording goes on", () => {
  const doc = make();
  const { stock } = doc.root;
  const history = doc.undo({ captureMs: 0 });
  for (const amount of [1, 2]) stock.increment(amount);
  history.undo();
  const told = [];
  history.subscribe(() => told.push(history.snapshot()));
  history.clear();
  assert.deepEqual([told, history.undo(), history.redo()], [[{ canUndo: false, canRedo: false }], false, false]);

  stock.increment(4);
  assert.deepEqual([history.undo(), stock.value, history.canUndo], [true, 1, false]);
  assert.throws(() => doc.edit(() => history.clear()), { code: "ASYNC_EDIT" });
  history.dispose();
  assert.throws(() => history.clear(), { code: "DISPOSED" });
});

test("a snapshot is the same object until canUndo or canRedo changes", () => {
  const doc = make();
  const history = doc.undo({ captureMs: 0 });
  const { snapshot } = history;
  const increment = () => doc.root.stock.increment();
  const undo = () => history.undo();
  const [one, two, between, back] = [increment, increment, undo, undo].map((act) => (act(), snapshot()));
  assert.equal(one, two);
  assert.deepEqual([one, between, back], [{ canUndo: true, canRedo: false }, { canUndo: true, canRedo: true }, { canUndo: false, canRedo: true }]);
});

test("a history records all origins but those that it excepts", () => {
  for (const isLimited of [false, true]) {
    const doc = make();
    const { stock } = doc.root;
    const history = doc.undo({ captureMs: Infinity, exceptOrigins: ["robot"], fields: isLimited ? [stock] : undefined });
    stock.increment(1);
    doc.edit(() => stock.increment(10), { origin: "robot" });
    doc.edit(() => stock.increment(100), { origin: "me" });
    assert.deepEqual([history.undo(), stock.value], [true, 10]);
  }
});

test("listeners can tell an undo from a redo, also if another listener has called it", () => {
  const doc = make();
  const { stock, title } = doc.root;
  const [other, history] = [doc.undo({ fields: [title] }), doc.undo({ fields: [stock] })];
  const told = [];
  stock.subscribe(() => told.push([history.direction, other.direction]));
  stock.increment();
  history.undo();
  title.subscribe(() => history.redo());
  title.set("now");
  assert.deepEqual(told, [[undefined, undefined], ["undo", undefined], ["redo", undefined]]);
  assert.equal(history.direction, undefined);
});

test("an undo is stored", async () => {
  const options = { schema, documentId: "undo", store: memoryStore() };
  const doc = await openDoc(options);
  const history = doc.undo({ captureMs: 0 });
  const { id } = doc.root.todo.push();
  await doc.edit(() => doc.root.todo.clear()).stored;
  history.undo();
  await doc.dispose();
  const again = await openDoc(options);
  assert.deepEqual(again.root.todo.ids(), [id]);
  await again.dispose();
});

test("a key that holds only a tombstone is seen to come", () => {
  const cases = [
    [t.map(t.lwwMap()), (map) => (map.set("x", 1), map.delete("x"))],
    [t.growMap(t.rwSet()), (set) => set.delete("x")],
    [t.growMap(t.dwFlag()), (flag) => (flag.enable(), flag.disable())],
  ];
  for (const [m, bury] of cases) {
    const [a, b] = [0, 1].map(() => createDoc({ schema: { m }, documentId: "tombstones" }));
    const added = [];
    b.onChange(({ changes }) => added.push(...changes.flatMap((change) => change.added ?? [])));
    b.snapshot();
    bury(a.root.m.get("k"));
    b.merge(a.encode());
    assert.deepEqual([b.snapshot(), added], [a.snapshot(), ["k"]]);
  }
});

test("a key that holds only a tombstone comes back by an undo", () => {
  const doc = createDoc({ schema: { m: t.map(t.lwwMap()) } });
  doc.root.m.get("k").set("x", 1);
  doc.root.m.get("k").delete("x");
  const history = doc.undo();
  doc.root.m.delete("k");
  assert.deepEqual(doc.snapshot(), { m: {} });
  history.undo();
  assert.deepEqual(doc.snapshot(), { m: { k: {} } });
});

test("two undos of one removal bring the text back once, with its anchors", () => {
  const docs = [make(), make()];
  const [a, b] = docs;
  a.root.body.insert(0, "one two six");
  meet(a, b);
  const anchor = a.root.body.anchor(5, "after");
  for (const doc of docs) {
    const history = doc.undo({ captureMs: 0 });
    doc.root.body.delete(2, 7);
    history.undo();
  }
  const splices = [];
  docs.forEach((doc) => doc.root.body.onSplice((splice) => splices.push(splice)));
  meet(a, b);
  assert.deepEqual([docs.map((doc) => doc.root.body.toString()), splices], [["one two six", "one two six"], []]);
  assert.equal(b.root.body.resolve(anchor), 5);
});

const FILLED = {
  counter: [t.counter(), (it) => [it.increment(5), it.increment(5)]],
  orSet: [t.orSet(), (it) => [it.add("a"), it.add("b")]],
  ewFlag: [t.ewFlag(), (it) => it.enable()],
  lwwRegister: [t.lwwRegister(), (it) => it.set(1)],
  lwwMap: [t.lwwMap(), (it) => it.assign({ a: 1, b: 1 })],
  wholeJson: [t.wholeJson(), (it) => it.assign({ a: [1, "b", "b"] })],
  wholeList: [t.wholeList(t.text()), (it) => [it.assign(["a", "a", "c"]), it.move(2, 0)]],
  tree: [t.tree(t.text()), (it) => it.move(it.create("root", "a").id, it.create("root", "b").id, 0)],
  richText: [t.richText(), (it) => [it.insert(0, "one two six"), it.mark(0, 3, "bold", true), it.mark(8, 11, "bold", true)]],
};

/** Each removes a card at both replicas, and brings it back at both before they hear of each other. */
const RETURNS = {
  "undo that": (both) => {
    for (const doc of both) {
      const history = doc.undo();
      doc.root.cards.delete("k");
      history.undo();
    }
  },
  "restore a version": async (both) => {
    for (const doc of both) {
      const versions = await openVersions(doc, { store: memoryStore() });
      const { id } = await versions.save();
      doc.root.cards.delete("k");
      await versions.restore(id);
    }
  },
};

for (const [name, [type, fill]] of Object.entries(FILLED)) {
  for (const [how, bringBack] of Object.entries(RETURNS)) {
    test(`${name} does not double each time that two remove it and both ${how}`, async () => {
      const both = [0, 1].map(() => createDoc({ schema: { cards: t.wholeMap(type) }, documentId: "undo" }));
      fill(both[0].root.cards.set("k"));
      meet(...both);
      const [before, sizes] = [both[0].snapshot(), []];
      while (sizes.length < 12) {
        await bringBack(both);
        meet(...both);
        assert.deepEqual(both[0].snapshot(), before);
        sizes.push(both[0].encode().length);
      }
      assert.ok(sizes[11] <= 3 * sizes[5], String(sizes));
    });
  }
}
