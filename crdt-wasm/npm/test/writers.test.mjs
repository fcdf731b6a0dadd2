// Documents that many visits have edited, each under a new id.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

import { chance, SEED } from "./chance.mjs";

const options = { schema: { body: t.text(), visits: t.orSet() }, documentId: "d" };
const make = (initial) => createDoc({ ...options, initial });

/** The document after each visit. */
const saved = [];
while (saved.length < 300) {
  const visit = make(saved.at(-1));
  visit.root.body.insert(visit.root.body.length, "entry\n");
  saved.push(visit.encode());
  visit.dispose();
}

async function firstDelta(doc) {
  const delta = new Promise((got) => doc.onDelta(got));
  doc.root.body.insert(doc.root.body.length, "k");
  const bytes = await delta;
  await doc.dispose();
  return bytes;
}

test("the first delta after an opening does not name all earlier writers, and still waits for them", async () => {
  const store = memoryStore();
  const earlier = await firstDelta(await openDoc({ ...options, store, initial: saved.at(-1) }));
  const delta = await firstDelta(await openDoc({ ...options, store }));
  assert.ok(delta.length <= 1_500, `${delta.length} bytes`);
  const behind = make(saved.at(-1));
  assert.deepEqual(behind.merge(delta), { grew: false, waiting: 1 });
  assert.deepEqual(behind.merge(earlier), { grew: true, waiting: 0 });
  assert.equal(behind.root.body.length, 6 * saved.length + 2);
});

const starts = {
  encode: () => make(saved.at(-1)),
  deltaSince: () => make(make(saved.at(-1)).deltaSince(make().version())),
  "a merge": () => {
    const doc = make(saved[100]);
    doc.merge(saved.at(-1));
    return doc;
  },
};

for (const [name, start] of Object.entries(starts)) {
  test(`so it is with the first delta after ${name}`, async () => {
    const delta = await firstDelta(start());
    assert.ok(delta.length <= 1_500, `${delta.length} bytes`);
    const behind = make(saved.at(-2));
    assert.deepEqual(behind.merge(delta), { grew: false, waiting: 1 });
    assert.deepEqual(behind.merge(saved.at(-1)), { grew: true, waiting: 0 });
    assert.equal(behind.root.body.length, 6 * saved.length + 1);
  });
}

test("where visits overlap, first deltas are short, and no edit shows before all that its writer had", async () => {
  const [below, hub, open, edits, firsts] = [chance(7), make(saved[99]), [], [], []];
  while (edits.length < 150) {
    const isNew = open.length === 0 || below(3) === 0;
    if (isNew) open.push(make(hub.encode()));
    const visit = open.at(isNew ? -1 : below(open.length));
    const [had, sent] = [[...visit.root.visits], new Promise((got) => visit.onDelta(got))];
    visit.root.visits.add(edits.length);
    const bytes = await sent;
    edits.push({ had, bytes });
    if (isNew) firsts.push(bytes.length);
    hub.merge(bytes);
    if (below(2) === 0) open.shift().dispose();
  }
  assert.ok(firsts.every((length) => length < 500), `${firsts}`);
  // The floor holds only for the fixed seed.
  assert.ok(SEED !== 0 || firsts.some((length) => length > firsts[0] + 30), `${firsts}`);
  const reader = make(saved[99]);
  for (const [lost, { bytes }] of edits.entries()) {
    const early = make(reader.encode());
    for (const later of edits.slice(lost + 1, lost + 10)) early.merge(later.bytes);
    for (const shown of early.root.visits) assert.ok(!edits[shown].had.includes(lost), `${shown} before ${lost}`);
    early.dispose();
    assert.deepEqual(reader.merge(bytes), { grew: true, waiting: 0 });
  }
});

test("with any number of writers, equal documents give equal bytes, which older releases read", () => {
  assert.ok(saved.every((bytes) => bytes[0] === 0xd6));
  assert.deepEqual(make(saved.at(-1)).encode(), saved.at(-1));
});

/** A document with one element from each of these visitors. */
function gather(from, to) {
  const [doc, step] = [make(), Math.ceil((to - from) / 400)];
  if (to - from === 1) doc.root.visits.add(from);
  for (let at = from; to - from > 1 && at < to; at += step) {
    const part = gather(at, Math.min(to, at + step));
    doc.merge(part.encode());
    part.dispose();
  }
  return doc;
}

test("100,000 writers reach a new replica, and so does the next edit", { skip: Boolean(process.env.SHORT) }, async () => {
  const [full, fresh] = [gather(0, 100_000), make()];
  const [one, other] = portPair();
  connect(full, one);
  connect(fresh, other);
  try {
    await fresh.until(() => fresh.root.visits.size === 100_000, { within: 60_000 });
    fresh.root.visits.add("new");
    await full.until(() => full.root.visits.has("new"), { within: 60_000 });
  } finally {
    for (const doc of [full, fresh]) doc.dispose();
  }
});
