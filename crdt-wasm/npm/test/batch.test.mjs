// Several records that take effect at once, and listeners that edit while more has arrived.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { meet } from "./help.mjs";

const schema = { tags: t.orSet(), notes: t.lwwMap(), todo: t.list(t.lwwRegister()), n: t.pnCounter() };
const make = () => createDoc({ schema, documentId: "a batch" });

test("what several records do to one element or item is reported once, as it ends", async () => {
  const [a, b] = [make(), make()];
  a.root.tags.add("stays");
  meet(a, b);
  const [deltas, batches] = [[], []];
  a.onDelta((delta) => deltas.push(delta));
  b.onChange(({ changes }) => batches.push(changes.filter(({ kind }) => kind !== "register")));
  a.root.tags.delete("stays");
  a.root.tags.add("stays");
  a.root.tags.add("passes");
  a.root.tags.delete("passes");
  for (const title of ["first", "second", "third"]) a.root.todo.push().set(title);
  a.root.todo.move(2, 0);
  a.root.todo.remove(1);
  await new Promise(setImmediate);
  // The later ones wait for the first.
  for (const delta of deltas.reverse()) b.merge(delta);
  const added = a.root.todo.ids().toReversed();
  const { steps } = batches[0][0];
  assert.deepEqual(batches, [[{ path: ["todo"], kind: "list", added, removed: [], moved: [], steps }]]);
  assert.equal(steps.map(({ action, index }) => `${action} ${index}`).join(), "insert 0,insert 1,insert 2,remove 2,insert 0,remove 1");
});

test("an edit of a listener stays in the snapshot, though an older write of that key was still to be reported", () => {
  const [a, b] = [make(), make()];
  a.root.n.increment();
  const first = a.encode();
  a.root.notes.set("key", "remote");
  a.root.tags.add("remote");
  b.snapshot();
  b.root.n.subscribe(() => {
    b.merge(a.encode());
    b.root.notes.set("key", "local");
    b.root.tags.delete("remote");
  });
  b.merge(first);
  assert.deepEqual(b.snapshot(), { tags: [], notes: { key: "local" }, todo: [], n: 1 });
});
