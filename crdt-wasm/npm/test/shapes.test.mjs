// Honest bytes of an awkward shape cost what their length says, also with a listener.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { fold, load } from "../dist/store/load.js";

const options = { schema: { cells: t.map(t.mvRegister()), votes: t.map(t.counter()) }, documentId: "d" };
const PARTS = 16;

/** The microseconds of processor that so many new readers need to merge these messages. */
function costOf(messages, readers, check) {
  const before = process.cpuUsage();
  for (let left = readers; left > 0; left--) {
    const doc = createDoc(options);
    const changes = [];
    doc.onChange((batch) => changes.push(batch.changes));
    for (const bytes of messages) doc.merge(bytes);
    check(changes.flat());
    doc.dispose();
  }
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** One large merge costs about as much as 16 that are a 16th of it. If it were quadratic, it would cost 16 times as much. */
function linear(name, count, write, check) {
  test(name, (context) => {
    const [part, whole] = [count / PARTS, count].map((n) => write(createDoc(options), n));
    const bytes = whole.reduce((sum, { length }) => sum + length, 0);
    let ratio = Infinity;
    // The collector or the compiler may disturb an attempt.
    for (let attempt = 0; attempt < 3 && ratio >= 6; attempt++) {
      const parts = costOf(part, PARTS, (changes) => check(changes, count / PARTS));
      ratio = costOf(whole, 1, (changes) => check(changes, count)) / parts;
    }
    context.diagnostic(`${bytes} bytes cost ${ratio.toFixed(1)} times their parts`);
    assert.ok(bytes > 350_000 && ratio < 6);
  });
}

linear("keys that ascend while their dots descend", 40_000, (doc, n) => {
  doc.edit(() => {
    for (let at = n; at > 0; at--) doc.root.cells.get(String(at).padStart(6, "0")).set(at);
  });
  return [doc.encode()];
}, (changes, n) => assert.equal(changes.at(-1).added.length, n));

linear("votes up and down, and the removal of their key", 200_000, (doc, n) => {
  const votes = doc.root.votes.get("post");
  doc.edit(() => {
    for (let at = 0; at <= n; at++) votes.increment(at % 2 ? -1 : 1);
  });
  const [state, version] = [doc.encode(), doc.version()];
  doc.root.votes.delete("post");
  return [state, doc.deltaSince(version)];
}, (changes) => assert.deepEqual(changes.flatMap(({ by }) => by ?? []), [1, -1]));

// For each row it made, a fold encoded 512 values and halved them down to one.
test("folding large values costs a few times as much as reading them", async (context) => {
  const kept = { ...(await memoryStore().open("d")), compact: async () => {} };
  const doc = await openDoc({ ...options, store: { open: async () => kept } });
  for (let key = 0; key < 400; key++) doc.root.cells.get(`${key}`).set(`${key}`.padEnd(10_000, "x"));
  await doc.dispose();
  const [rows, costs, nothing] = [await kept.load(), [], () => {}];
  for (const work of [() => fold(rows, nothing, nothing), () => load(rows), () => fold(rows, nothing, nothing)]) {
    const before = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(before);
    costs.push(user + system);
  }
  // The first fold has warmed up the code.
  const ratio = costs[2] / costs[1];
  context.diagnostic(`a fold costs ${ratio.toFixed(1)} times a load`);
  assert.ok(ratio < 6);
});
