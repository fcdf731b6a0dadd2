// Programs with different schemas in one document: an older build beside a newer one.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { sleep } from "./help.mjs";

test("a field that another program holds as another kind locks nobody out: each shows its own, and is told", async () => {
  const store = memoryStore();
  const mine = { title: t.lwwRegister(), theme: t.struct({ size: t.pnCounter() }) };
  const theirs = { title: t.mvRegister(), theme: t.struct({ size: t.counter() }) };
  const open = (schema) => openDoc({ schema, documentId: "d", store });
  const doc = await open(mine);
  doc.root.title.set("mine");
  const [notices, changes] = [[], []];
  doc.onNotice((notice) => notices.push(notice));
  doc.onChange((batch) => changes.push(...batch.changes));

  const other = createDoc({ schema: theirs, documentId: "d" });
  other.root.title.set("theirs");
  other.root.theme.size.increment(7);
  doc.merge(other.encode());
  const told = [
    { kind: "otherKind", path: ["title"], found: "mvRegister" },
    { kind: "otherKind", path: ["theme", "size"], found: "counter" },
  ];
  const shown = { title: "mine", theme: { size: 0 } };
  assert.deepEqual(notices.sort((a, b) => a.path.length - b.path.length), told);
  assert.deepEqual(changes, [], "what is not shown did not change");
  assert.deepEqual(doc.snapshot(), shown);
  doc.root.title.set("mine again");
  other.root.title.set("theirs again");
  doc.merge(other.encode());
  assert.deepEqual(changes.map(({ before, after }) => [before, after]), [["mine", "mine again"]]);
  await doc.dispose();

  const again = await open(mine);
  assert.deepEqual(again.snapshot(), { ...shown, title: "mine again" });
  notices.length = 0;
  again.onNotice((notice) => notices.push(notice));
  await sleep(0);
  assert.deepEqual(notices, told, "what was found while it was opened is told to the first who listens");
  const bytes = await again.encode();
  await again.dispose();

  const later = await open(theirs);
  assert.deepEqual(later.snapshot(), { title: ["theirs again"], theme: { size: 7 } });
  await later.dispose();
  // The way from one kind to another: read the old field through the old schema.
  assert.equal(createDoc({ schema: mine, documentId: "d", initial: bytes }).root.title.value, "mine again");
});

test("a field of another kind is told of although nothing was read and nobody listens to changes", () => {
  const [mine, theirs] = [t.pnCounter(), t.counter()].map((size) => createDoc({ schema: { theme: t.struct({ size }) }, documentId: "d" }));
  const notices = [];
  mine.onNotice((notice) => notices.push(notice));
  theirs.root.theme.size.increment();
  mine.merge(theirs.encode());
  assert.deepEqual(notices, [{ kind: "otherKind", path: ["theme", "size"], found: "counter" }]);
});

test("an entry of a map that is of another kind is not there, whichever way one asks", () => {
  const mine = createDoc({ schema: { notes: t.map(t.lwwRegister()) }, documentId: "d" });
  const theirs = createDoc({ schema: { notes: t.map(t.mvRegister()) }, documentId: "d" });
  const keys = [];
  mine.onChange(({ changes }) => keys.push(...changes.flatMap(({ added }) => added ?? [])));
  theirs.root.notes.get("a").set(1);
  mine.merge(theirs.encode());
  const { notes } = mine.root;
  assert.deepEqual([notes.has("a"), notes.size, notes.get("a").value, notes.snapshot(), keys], [false, 0, undefined, {}, []]);
  notes.get("a").set(2);
  assert.deepEqual([notes.has("a"), notes.keys(), notes.snapshot(), keys], [true, ["a"], { a: 2 }, ["a"]]);
  theirs.merge(mine.encode());
  assert.deepEqual(theirs.snapshot(), { notes: { a: [1] } });
});
