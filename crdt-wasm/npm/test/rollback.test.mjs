// An edit that throws leaves nothing. `events/failures.mjs` tries that in random histories; these are the cases outside of them.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { meet, sleep, until } from "./help.mjs";

const card = t.struct({ title: t.lwwRegister() });
const schema = { cards: t.list(card), archive: t.list(card), visits: t.gCounter(), seen: t.gSet(), title: t.lwwRegister(), body: t.richText() };
const options = { schema, documentId: "rollback" };
const REFUSED = new Error("refused");

/** Makes the edits of a function, and throws. */
function fail(doc, edit) {
  const failing = () => {
    edit();
    throw REFUSED;
  };
  assert.throws(() => doc.edit(failing), REFUSED);
}

test("a card stays in its list if the archive refuses it", () => {
  const doc = createDoc(options);
  const { cards, archive, visits, seen } = doc.root;
  cards.push({ title: "Buy tea" });
  const history = doc.undo();
  const heard = [];
  doc.onChange((batch) => heard.push(batch));
  doc.onDelta((delta) => heard.push(delta));
  const snapshot = doc.snapshot();
  const bytes = doc.encode();

  const move = () => {
    visits.increment();
    seen.add("tea");
    cards.remove(0);
    archive.push({ title: new Date() });
  };
  assert.throws(() => doc.edit(move), { code: "BAD_VALUE" });
  assert.deepEqual([doc.snapshot(), doc.encode(), heard, history.canUndo], [snapshot, bytes, [], false]);
});

test("a nested edit that is caught takes back only its own writes, and one that has returned goes with the outer one", () => {
  const doc = createDoc(options);
  const { cards, title } = doc.root;
  const heard = [];
  doc.onChange(({ changes }) => heard.push(changes.map(({ before, after }) => [before, after])));
  doc.edit(() => {
    title.set("kept");
    fail(doc, () => {
      doc.edit(() => cards.push({ title: "lost" }));
      title.set("lost");
      assert.equal(doc.snapshot().cards.length, 1);
    });
    assert.deepEqual([title.snapshot(), cards.snapshot()], ["kept", []]);
  });
  assert.deepEqual(heard, [[[undefined, "kept"]]]);
});

test("the snapshots of fields that an edit has not touched stay the same objects, and all do if it has read nothing", () => {
  const doc = createDoc(options);
  doc.assign({ cards: [{ title: "tea" }], archive: [{ title: ["milk"] }] });
  const before = doc.snapshot();
  fail(doc, () => doc.root.cards.clear());
  assert.equal(doc.snapshot(), before);

  fail(doc, () => (doc.root.cards.clear(), doc.snapshot()));
  assert.deepEqual(doc.snapshot(), before);
  assert.equal(doc.snapshot().archive, before.archive);
});

test("the object of an item that was rolled back does not reach the next item, which gets its id", () => {
  for (const reads of [false, true]) {
    const doc = createDoc(options);
    const { cards } = doc.root;
    const lost = [];
    fail(doc, () => {
      for (const title of ["one", "two"]) lost.push(cards.push((item) => item.title.set(title)));
      if (reads) for (const item of lost) item.snapshot();
    });

    const kept = ["tea", "milk"].map((title) => cards.push({ title }));
    for (const item of lost) assert.throws(() => item.title.set("wrong"), { code: "OUT_OF_RANGE" });
    kept[1].title.set("oat milk");
    assert.deepEqual(cards.snapshot(), [{ title: "tea" }, { title: "oat milk" }]);
  }
});

test("a rich text shows its new text, although that has the ids of one that was rolled back", () => {
  const doc = createDoc(options);
  const { body } = doc.root;
  const twin = createDoc(options);
  fail(doc, () => (body.insert(0, "lost"), body.snapshot()));
  body.insert(0, "kept");
  twin.merge(doc.encode());
  assert.deepEqual(body.snapshot(), twin.snapshot().body);
});

test("a rolled back edit keeps the steps to redo", () => {
  const doc = createDoc(options);
  const history = doc.undo();
  doc.root.title.set("tea");
  history.undo();
  fail(doc, () => doc.root.title.set("lost"));
  assert.equal(history.redo(), true);
  assert.equal(doc.root.title.value, "tea");
});

test("in the function of a commit, an edit that is caught takes back only its own writes", () => {
  const doc = createDoc({ ...options, voters: ["1".repeat(32)] });
  const { cards, title, visits } = doc.root;
  doc.assign({ cards: [{ title: "tea" }, { title: "milk" }], title: "old" });
  const before = doc.snapshot();
  const bytes = doc.encode();

  // No voter is linked, so this only drafts a commit, and proposes nothing.
  const drafted = () => {
    cards.remove(0);
    title.set("kept");
    const kept = doc.snapshot();
    fail(doc, () => (cards.clear(), title.set("lost"), visits.increment(), doc.snapshot()));
    assert.deepEqual(doc.snapshot(), kept);
    cards.push({ title: "rice" });
    assert.deepEqual(cards.snapshot(), [{ title: "milk" }, { title: "rice" }]);
    throw REFUSED;
  };
  assert.throws(() => doc.inside.core.draft(drafted, assert.fail), REFUSED);
  assert.deepEqual([doc.snapshot(), doc.encode()], [before, bytes]);
});

test("a document whose id is lent makes several writes in one edit", () => {
  const doc = createDoc(options);
  doc.inside.machine.adopt(new Uint8Array(16).fill(7), 1);
  const push = () => ["tea", "milk"].forEach((title) => doc.root.cards.push({ title }));
  fail(doc, push);
  doc.edit(push);
  assert.equal(doc.root.cards.length, 2);
});

test("a form whose save is rolled back reports no conflict", async () => {
  const [doc, other] = [createDoc(options), createDoc(options)];
  const base = doc.snapshot();
  other.root.title.set("theirs");
  meet(doc, other);
  const conflicts = [];
  doc.onConflict((conflict) => conflicts.push(conflict));

  const save = () => doc.assign({ ...base, title: "mine" }, { base });
  fail(doc, save);
  await sleep(0);
  assert.equal(conflicts.length, 0);
  doc.edit(save);
  await until(() => conflicts.length === 1);
});

test("neither a store nor a peer gets an edit that sets the presence or closes a link, and then throws", async (context) => {
  const store = memoryStore();
  const doc = await openDoc({ ...options, store });
  const peers = [createDoc(options), createDoc(options)];
  context.after(() => peers.forEach((peer) => peer.dispose()));
  const links = peers.map((peer) => {
    const [left, right] = portPair();
    connect(peer, right);
    return connect(doc, left);
  });
  await until(() => links.every(({ status }) => status.snapshot().state === "synced"));

  const presence = doc.presence();
  doc.root.title.set("kept");
  fail(doc, () => {
    doc.root.title.clear();
    doc.root.cards.push({ title: "lost" });
    presence.set({ name: "Ada" });
    links[1].close();
    assert.equal(doc.root.cards.snapshot().length, 1);
  });
  doc.root.visits.increment();
  await until(() => peers[0].root.visits.value === 1);
  await doc.dispose();

  const again = await openDoc({ ...options, store });
  context.after(() => again.dispose());
  for (const { root } of [peers[0], again]) assert.deepEqual([root.title.value, root.cards.length], ["kept", 0]);
});
