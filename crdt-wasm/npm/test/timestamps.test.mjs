// A store reserves timestamps ahead. A clean close gives them back, and a crash does not.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";

const options = { schema: { title: t.lwwRegister(), probe: t.lwwRegister() }, documentId: "timestamps" };
const START = 1_790_000_000_000;

function mockClock(context) {
  const clock = { ms: START };
  context.mock.method(Date, "now", () => clock.ms);
  return clock;
}

async function openAndWrite(store) {
  const doc = await openDoc({ ...options, store });
  await doc.edit(() => doc.root.title.set(Date.now())).stored;
  return doc;
}

/** Whether the first write of a document that opens the store now wins against a concurrent write at that time. */
async function winsAgainst(ms, store, clock) {
  const [reopened, other, now] = [await openDoc({ ...options, store }), createDoc(options), clock.ms];
  reopened.root.probe.set("reopened");
  clock.ms = ms;
  other.root.probe.set("other");
  clock.ms = now;
  other.merge(await reopened.encode());
  await reopened.dispose();
  return other.root.probe.value === "reopened";
}

const FOLDS = { "": () => {}, ", also after a fold": (doc) => doc.inside.keeper.purge() };

for (const [also, fold] of Object.entries(FOLDS)) {
  test(`a document that was disposed does not win against later writes${also}`, async (context) => {
    const [clock, store] = [mockClock(context), memoryStore()];
    for (let session = 0; session < 6; session++) {
      const doc = await openAndWrite(store);
      await fold(doc);
      await doc.dispose();
      clock.ms += 100;
    }
    assert.equal(await winsAgainst(clock.ms + 5, store, clock), false);
  });

  test(`a tab gives back only its own timestamps${also}`, async (context) => {
    const [clock, store] = [mockClock(context), memoryStore()];
    const [closes, crashes] = [await openDoc({ ...options, store }), await openAndWrite(store)];
    await closes.edit(() => closes.root.title.set("closes")).stored;
    await fold(closes);
    await closes.dispose();
    // The store does not hear of this timestamp, as it lies within the reservation.
    clock.ms += 5_000;
    await crashes.edit(() => crashes.root.title.set("crashes")).stored;
    clock.ms = START - 60_000;
    assert.equal(await winsAgainst(START + 5_000, store, clock), true);
    await crashes.dispose();
  });
}

test("timestamps do not go back after a clean close, even if the clock does", async (context) => {
  const [clock, store] = [mockClock(context), memoryStore()];
  await (await openAndWrite(store)).dispose();
  clock.ms -= 60_000;
  assert.equal(await winsAgainst(START, store, clock), true);
});

test("a page gives its timestamps back when it is left, and reserves them again if it returns and edits", async (context) => {
  const listeners = [];
  globalThis.addEventListener = (type, listener) => type === "pagehide" && listeners.push(listener);
  context.after(() => delete globalThis.addEventListener);
  for (const returns of [false, true]) {
    const [clock, store] = [mockClock(context), memoryStore()];
    const doc = await openAndWrite(store);
    for (const listener of listeners.splice(0)) listener();
    clock.ms += 100;
    await doc.edit(() => returns && doc.root.title.set("again")).stored;
    assert.equal(await winsAgainst(clock.ms + 5, store, clock), returns);
    await doc.dispose();
  }
});
