// New items are written from rows, and their changes are made late. `events.test.mjs` holds them to the general path in random histories.
// These are the cases that those histories lack.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageChannel } from "node:worker_threads";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { messagePort } from "crdt-wasm/connect";
import { memoryStore } from "crdt-wasm/store";
import { seam } from "../dist/ffi/wasm.js";
import { until } from "./help.mjs";

const shape = t.struct({ x: t.lwwRegister(), votes: t.mvRegister(), label: t.text(), tags: t.wholeList(t.lwwRegister()) });
const schema = { list: t.wholeList(shape), map: t.wholeMap(shape), tree: t.tree(shape), json: t.wholeJson(), notes: t.text() };
const options = { schema, documentId: "d" };

const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));
const shapesOf = (count, label = "Shape") => times(count, (x) => ({ x, votes: [x], label: `${label} ${x}`, tags: ["a", "b"] }));
const byKey = (shapes) => Object.fromEntries(shapes.map((data, at) => [`s${at}`, data]));

const FILLS = {
  "a list from data": (root, shapes) => root.list.assign(shapes),
  "a list by pushes": (root, shapes) => {
    for (const { x, label } of shapes) root.list.push((item) => (item.x.set(x), item.label.insert(0, label)));
  },
  "a map": (root, shapes) => root.map.assign(byKey(shapes)),
  "a tree": (root, shapes) => root.tree.assign({ root: shapes.map((data) => ({ data, children: [] })) }),
  JSON: (root, shapes) => root.json.assign(byKey(shapes)),
};

/** Returns the bytes of all answers of `commit` while `work` runs. */
function reportedBytes(work) {
  const { commit } = seam;
  let sum = 0;
  seam.commit = (...given) => {
    const answer = commit(...given);
    sum += answer.length;
    return answer;
  };
  try {
    work();
  } finally {
    seam.commit = commit;
  }
  return sum;
}

for (const [name, fill] of Object.entries(FILLS)) {
  test(`the batch of ${name} tells what its edit did, also if it is read after the document has changed and closed`, () => {
    const doc = createDoc(options);
    const history = doc.undo();
    let atOnce;
    const stop = doc.onChange(({ changes }) => (atOnce = changes));
    doc.edit(() => fill(doc.root, shapesOf(3)));
    stop();
    const { replicaId } = doc;
    history.undo();
    doc.dispose();

    const late = createDoc(options);
    const batches = [];
    late.onChange((batch) => batches.push(batch));
    const shapes = shapesOf(3);
    late.edit(() => fill(late.root, shapes));
    const lateId = late.replicaId;
    shapes[0].tags.push("the caller's own data");
    late.edit(() => fill(late.root, shapesOf(1, "Other")));
    late.dispose();

    assert.ok(atOnce.length >= 3);
    assert.equal(JSON.stringify(batches[0].changes).replaceAll(lateId, replicaId), JSON.stringify(atOnce));
  });

  test(`${name} that is too large for a record reaches a store, a link and onDelta, and can be undone`, async (context) => {
    const store = memoryStore();
    const doc = await openDoc({ ...options, store });
    const history = doc.undo();
    const linked = createDoc(options);
    const merging = createDoc(options);
    doc.onDelta((delta) => merging.merge(delta));
    const { port1, port2 } = new MessageChannel();
    const links = [connect(doc, messagePort(port1)), connect(linked, messagePort(port2))];
    context.after(() => links.forEach((link) => link.close()));
    await until(() => links.every((link) => link.status.snapshot().state === "synced"));
    const haveAll = () => [linked, merging].every((other) => JSON.stringify(other.snapshot()) === JSON.stringify(doc.snapshot()));

    doc.edit(() => {
      doc.root.notes.insert(0, "before");
      fill(doc.root, shapesOf(40, "long ".repeat(2_000)));
      doc.root.notes.insert(0, "after, ");
    });
    const filled = JSON.stringify(doc.snapshot());
    assert.ok(filled.length > 400_000);
    await until(haveAll);
    await until(() => doc.status.snapshot().storage === "saved");
    const reopened = await openDoc({ ...options, store });
    assert.equal(JSON.stringify(reopened.snapshot()), filled);

    history.undo();
    assert.equal(JSON.stringify(doc.snapshot()), JSON.stringify(createDoc(options).snapshot()));
    await until(haveAll);
    for (const each of [doc, linked, merging, reopened]) each.dispose();
  });
}

test("a batch that mixes new items, overwrites and typing makes no report of the first two", () => {
  const doc = createDoc(options);
  const { list, notes } = doc.root;
  list.assign(shapesOf(200));
  let changes;
  doc.onChange((batch) => (changes = batch.changes));
  const drag = (to) => times(200, (at) => list.at(at).x.set(to));
  const add = () => list.push(shapesOf(1)[0]);
  const type = () => notes.insert(0, "a");

  const apart = [() => drag(-1), add, type].map((edit) => reportedBytes(() => doc.edit(edit)));
  const mixed = reportedBytes(() => doc.edit(() => (type(), drag(-2), add(), type())));
  assert.ok(mixed <= apart[0] + apart[1] + apart[2], `${mixed} bytes, and apart ${apart}`);
  assert.deepEqual([changes[0].kind, changes[1].after, changes[200].after, changes[201].kind], ["text", -2, -2, "list"]);
});

test("a multi-value register, and a large or empty value, are overwritten in place", () => {
  const CHANGED = 2;
  const doc = createDoc(options);
  doc.root.list.assign(shapesOf(1));
  const { x, votes } = doc.root.list.at(0);
  const history = doc.undo({ captureMs: Infinity });
  const values = ["x".repeat(100_000), {}, [], { deep: [[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]] }, 5];

  const { write_at } = seam;
  const answers = [];
  seam.write_at = (...given) => answers[answers.push(write_at(...given)) - 1];
  try {
    for (const value of values) {
      x.set(value);
      votes.set(value);
      assert.deepEqual([x.value, votes.snapshot()], [value, [value]]);
    }
  } finally {
    seam.write_at = write_at;
  }
  assert.deepEqual(answers, times(2 * values.length, () => CHANGED));
  history.undo();
  assert.deepEqual(doc.root.list.snapshot(), shapesOf(1));
});

test("the keys of a map are told right after the key around it was removed and made again from data", () => {
  const doc = createDoc({ schema: { outer: t.map(t.struct({ name: t.lwwRegister(), inner: t.map(t.lwwRegister()) })) }, documentId: "d" });
  const { outer } = doc.root;
  outer.assign({ key: { name: 1 } });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(...changes.filter(({ kind }) => kind === "map")));
  outer.delete("key");
  outer.assign({ key: { inner: { x: 1, y: 1 } } });

  heard.length = 0;
  outer.get("key").inner.delete("y");
  assert.deepEqual(heard, [{ path: ["outer", "key", "inner"], kind: "map", added: [], removed: ["y"] }]);
});

test("a listener does not keep the rows of removed items", async () => {
  const doc = createDoc({ schema: { queue: t.list(t.struct({ body: t.lwwRegister(), unused: t.map(t.lwwRegister()) })) }, documentId: "d" });
  doc.onChange(() => {});
  const buffersAfter = async (count) => {
    for (let left = count; left > 0; left--) {
      doc.root.queue.push({ body: "x".repeat(100_000) });
      doc.root.queue.remove(0);
    }
    for (let turn = 0; turn < 3; turn++) await new Promise((done) => (gc(), setImmediate(done)));
    return process.memoryUsage().arrayBuffers;
  };

  const before = await buffersAfter(10);
  const growth = (await buffersAfter(200)) - before;
  assert.ok(growth < 5_000_000, `${growth} bytes more`);
});

test("an assignment that adds items and replaces concurrent writes is undone with the edit before it", () => {
  const given = { schema: { cards: t.wholeList(t.struct({ rank: t.lwwRegister() })), title: t.lwwRegister() }, documentId: "d" };
  const here = createDoc(given);
  const there = createDoc(given);
  const history = here.undo({ captureMs: Infinity });
  there.root.title.set("theirs");
  here.root.title.set("mine");
  here.merge(there.encode());

  here.assign({ cards: [{ rank: 1 }], title: "new" });
  history.undo();
  assert.deepEqual(here.snapshot(), { cards: [], title: "theirs" });
});
