// In a `t.map`, the key of a struct, a text or a container exists from its creation to its removal.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, createSeed, plantSeed, t } from "crdt-wasm";
import { sleep } from "./help.mjs";

const contact = t.struct({ name: t.lwwRegister(), starred: t.ewFlag() });

/** For each kind of value: its type, some data, the empty value, and an edit of that data. */
const VALUES = {
  struct: [t.struct({ notes: t.text(), done: t.ewFlag() }), { notes: "tea", done: false }, { notes: "", done: false }, (card) => card.done.enable()],
  register: [t.struct({ x: t.lwwRegister(), tags: t.orSet() }), { x: 1, tags: ["a"] }, { x: undefined, tags: [] }, (shape) => shape.x.set(2)],
  text: [t.text(), "Call", "", (note) => note.insert(4, "!")],
  list: [t.list(t.lwwRegister()), ["tea"], [], (list) => list.push("milk")],
  map: [t.map(t.counter()), { tea: 1 }, {}, (counts) => counts.get("milk").increment()],
  mapOfTexts: [t.map(t.text()), { a: "x" }, {}, (notes) => notes.get("a").insert(0, "y")],
  lwwMap: [t.lwwMap(), { tea: 1 }, {}, (prices) => prices.set("milk", 2)],
  json: [t.json(), { dark: true }, {}, (settings) => settings.setIn(["dark"], false)],
  tree: [t.tree(t.lwwRegister()), { root: [{ data: "a", children: [] }] }, { root: [], bin: [], strays: [] }, (tree) => tree.create("root", "b")],
  richText: [t.richText(), [{ content: [{ text: "Call" }] }], [], (text) => text.insert(1, "!")],
};

const open = (schema, initial) => createDoc({ schema, documentId: "d", initial });

function meet(one, other) {
  one.merge(other.encode());
  other.merge(one.encode());
  assert.deepEqual(one.snapshot(), other.snapshot());
}

/** Two documents with one key. The second one collects its conflicts and its changes of keys. */
function pair(type, data) {
  const schema = { all: t.map(type) };
  const ann = open(schema);
  ann.root.all.set("k", data);
  const bob = open(schema, ann.encode());
  const reports = [];
  const keyChanges = [];
  bob.onConflict((report) => reports.push(report));
  bob.onChange(({ changes }) => keyChanges.push(...changes.filter(({ kind, path }) => kind === "map" && path.length === 1)));
  return { schema, ann, bob, reports, keyChanges };
}

for (const [name, [type, data, empty, edit]] of Object.entries(VALUES)) {
  test(`an empty ${name} stays under its key`, () => {
    const schema = { all: t.map(type) };
    const doc = open(schema);
    doc.assign({ all: { assigned: empty, emptied: data } });
    doc.root.all.set("set");
    doc.root.all.get("own").assign(empty);
    doc.root.all.get("emptied").assign(empty);

    for (const { root } of [doc, open(schema, doc.encode())]) {
      assert.deepEqual(root.all.keys(), ["assigned", "emptied", "own", "set"]);
      assert.deepEqual(Object.keys(root.all.snapshot()), root.all.keys());
      assert.ok(root.all.has("set"));
    }
  });

  test(`a removed ${name} stays removed, and a concurrent edit of it is reported`, async () => {
    const { ann, bob, reports, keyChanges } = pair(type, data);
    edit(bob.root.all.get("k"));
    const edited = JSON.stringify(bob.snapshot().all.k, (key, value) => (key === "id" ? undefined : value));
    ann.root.all.delete("k");
    meet(ann, bob);
    await sleep(0);

    assert.deepEqual(bob.snapshot().all, {});
    assert.deepEqual(keyChanges.map(({ removed }) => removed), [["k"]]);
    assert.deepEqual(reports.map(({ kind }) => kind), ["removed"]);

    bob.writeAgain(reports[0]);
    meet(ann, bob);
    assert.equal(JSON.stringify(ann.snapshot().all.k, (key, value) => (key === "id" ? undefined : value)), edited);
  });

  test(`a ${name} that is created again has nothing of the removed one`, () => {
    const { ann, bob } = pair(type, data);
    edit(bob.root.all.get("k"));
    ann.root.all.delete("k");
    meet(ann, bob);
    ann.root.all.set("k");
    ann.root.all.set("fresh");
    meet(ann, bob);
    assert.deepEqual(bob.snapshot().all.k, bob.snapshot().all.fresh);
  });
}

test("two creations of one key merge", () => {
  const [ann, bob] = [0, 1].map(() => open({ days: t.map(t.list(t.lwwRegister())) }));
  ann.root.days.set("monday", ["tea"]);
  bob.root.days.get("monday").push("milk");
  meet(ann, bob);
  assert.deepEqual(ann.snapshot().days.monday.toSorted(), ["milk", "tea"]);
});

test("a map of counters stays add-wins", () => {
  const { ann, bob } = pair(t.counter(), 5);
  ann.root.all.delete("k");
  bob.root.all.get("k").increment(2);
  meet(ann, bob);
  assert.deepEqual(ann.snapshot().all, { k: 2 });
});

test("set replaces a value, and leaves it alone if the data is refused", () => {
  const { ann } = pair(contact, { name: "Cy", starred: true });
  assert.throws(() => ann.root.all.set("k", { starred: "yes" }), { code: "BAD_VALUE" });
  assert.deepEqual(ann.snapshot().all, { k: { name: "Cy", starred: true } });
  ann.root.all.set("k", { name: "Di" });
  assert.deepEqual(ann.snapshot().all, { k: { name: "Di", starred: false } });
});

test("removing something from under a missing key does not create it", () => {
  const doc = open({ all: t.map(t.struct({ tags: t.orSet(), notes: t.text() })) });
  doc.root.all.get("k").tags.delete("a");
  doc.root.all.get("k").tags.clear();
  assert.deepEqual(doc.snapshot().all, {});
});

test("a form brings back no part of a key that was removed since it was filled", async () => {
  const { ann, bob, reports } = pair(contact, { name: "Cy" });
  const base = bob.snapshot();
  const starred = { name: "Cy", starred: true };
  ann.root.all.delete("k");
  meet(ann, bob);

  bob.assign({ all: { k: starred } }, { base });
  assert.throws(() => bob.root.all.get("k").assign(starred, { base: base.all.k }), { code: "OUT_OF_RANGE" });
  await sleep(0);
  assert.deepEqual(bob.snapshot().all, {});
  assert.deepEqual(reports.map(({ written }) => written), [starred, starred]);
});

test("the marks of an edit travel in its delta, once for each key", async () => {
  const { schema, ann } = pair(t.struct({ x: t.lwwRegister(), y: t.lwwRegister() }), { x: 0, y: 0 });
  const bob = open(schema, ann.encode());
  const deltas = [];
  ann.onDelta((delta) => deltas.push(delta));
  const seenBefore = ann.inspect().seen;
  ann.edit(() => {
    ann.root.all.get("k").x.set(1);
    ann.root.all.get("k").y.set(1);
  });
  assert.notDeepEqual(ann.inspect().seen, seenBefore);

  bob.root.all.delete("k");
  await sleep(0);
  assert.equal(deltas.length, 1);
  bob.merge(deltas[0]);
  assert.deepEqual(bob.snapshot().all, {});
});

test("a seed keeps its empty values, and counts once", () => {
  const schema = { columns: t.map(t.list(t.lwwRegister())) };
  const columns = { done: [], todo: ["Buy tea"] };
  const [ann, bob] = [open(schema), open(schema)];
  for (const doc of [ann, bob]) plantSeed(doc, createSeed(schema, { columns }));
  meet(ann, bob);
  assert.deepEqual(ann.snapshot().columns, columns);
});
