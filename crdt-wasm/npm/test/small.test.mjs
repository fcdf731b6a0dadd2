// What a small document or message costs, in blocks of the package's JavaScript and in calls of the wasm.
import assert from "node:assert/strict";
import { test } from "node:test";

import { callsOf, createDoc, t, takeBlocks } from "./growth/meter.mjs";

const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));
const fieldsOf = (count) => Object.fromEntries(times(count, (nth) => [`field ${nth}`, t.lwwRegister()]));

function blocksOf(work) {
  takeBlocks();
  work();
  return takeBlocks(true, false);
}

/** The blocks that a document takes whose schema has had one before. */
function blocksOfNext(schema) {
  const options = { schema, documentId: "d" };
  createDoc(options).dispose();
  return blocksOf(() => createDoc(options));
}

test("a new document costs a few blocks for each field at its root", (context) => {
  for (const count of [3, 300]) {
    const blocks = blocksOfNext(fieldsOf(count));
    context.diagnostic(`${blocks} blocks with ${count} fields`);
    assert.ok(blocks <= 200 + 20 * count, `${blocks} blocks with ${count} fields`);
  }
});

test("a schema is checked, laid out and encoded only for its first document", () => {
  const [small, large] = [3, 300].map((count) => blocksOfNext({ rows: t.list(t.struct(fieldsOf(count))) }));
  assert.equal(large, small);
});

test("a schema that has changed since its last document is taken as it is now", () => {
  const schema = { first: t.counter() };
  const before = createDoc({ schema });
  Object.assign(schema, { first: t.text(), second: t.orSet() });
  const after = createDoc({ schema });
  after.assign({ first: "tea", second: [1] });
  assert.deepEqual([before.snapshot(), after.snapshot()], [{ first: 0 }, { first: "tea", second: [1] }]);

  schema.second = "no type";
  assert.throws(() => createDoc({ schema }), { code: "SCHEMA" });
});

test("a document that is only edited, read and merged builds no other parts", () => {
  const options = { schema: { title: t.text() }, documentId: "d" };
  const calls = callsOf(() => {
    const doc = createDoc(options);
    doc.root.title.insert(0, "Tea");
    assert.equal(createDoc({ ...options, initial: doc.encode() }).snapshot().title, "Tea");
  });
  const parts = ["Acks", "Asks", "Commits", "Conflicts", "CrashRecovery", "StatusField", "Saves", "Ways"];
  assert.ok(calls.has("DocRuntime"));
  assert.deepEqual(parts.filter((name) => calls.has(name)), []);
});

test("a status that is first read after disposing counts the unconfirmed edits", () => {
  const doc = createDoc({ schema: { visits: t.counter() } });
  doc.root.visits.increment();
  doc.dispose();
  assert.equal(doc.status.snapshot().unacked, 1);
});

test("a merge checks the stack in one call, and costs the same blocks in a large document", async (context) => {
  for (const keys of [10, 10_000]) {
    const options = { schema: { values: t.lwwMap() }, documentId: "d" };
    const here = createDoc(options);
    here.root.values.assign(Object.fromEntries(times(keys, (nth) => [`key ${nth}`, nth])));
    const there = createDoc({ ...options, initial: here.encode() });
    const deltas = [];
    here.onDelta((delta) => deltas.push(delta));
    for (const value of ["first", "second"]) here.root.values.set("key 0", value);
    await new Promise(setImmediate);

    assert.equal(callsOf(() => there.merge(deltas[0])).get("largeRoom"), 1);
    const blocks = blocksOf(() => there.merge(deltas[1]));
    context.diagnostic(`${blocks} blocks with ${keys} keys`);
    assert.ok(blocks <= 150, `${blocks} blocks with ${keys} keys`);
    assert.equal(there.root.values.get("key 0"), "second");
  }
});
