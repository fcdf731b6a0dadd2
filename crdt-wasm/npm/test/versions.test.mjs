// Saved versions in a client's store, and authors.
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { copyOf, createDoc, openDoc, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";
import { authorsOf, openVersions, signIn } from "crdt-wasm/versions";

import { meet, until } from "./help.mjs";

const schema = { body: t.text(), pages: t.tree(t.text()), settings: t.json(), likes: t.pnCounter(), owner: t.red(t.lwwRegister()) };
const options = { schema, documentId: "d" };

async function start(keep, store = memoryStore()) {
  const doc = createDoc(options);
  doc.assign({ body: "Dear Ada", pages: { root: [{ data: "a", children: [{ data: "b" }] }] }, settings: { tags: ["x"] } });
  const { body, pages, likes } = doc.root;
  return { doc, store, body, pages, likes, versions: await openVersions(doc, { store, keep }) };
}

test("a restore brings all back but totals and red fields, keeps concurrent edits, and can be undone", async () => {
  const { doc, versions } = await start();
  const [old, saving] = [doc.snapshot(), versions.save("Sent")];
  doc.assign({ body: "Hi Ada", pages: { root: [] }, settings: { tags: 1 }, likes: 2 });
  const other = createDoc({ ...options, schema: { ...schema, owner: t.lwwRegister() } });
  other.root.owner.set("bob");
  meet(doc, other);
  other.root.body.insert(6, "!");
  const [{ id }, before, history, origins] = [await saving, doc.snapshot(), doc.undo(), []];
  assert.deepEqual((await versions.view(id)).snapshot(), old);
  doc.onChange(({ origin }) => origins.push(origin));
  assert.deepEqual([await versions.restore(id, { origin: "menu" }), origins], [{ skipped: [["likes"], ["owner"]] }, ["menu"]]);
  meet(doc, other);
  for (const each of [doc, other]) assert.deepEqual(each.snapshot(), { ...old, body: "Dear Ada!", likes: 2, owner: "bob" });
  history.undo();
  assert.deepEqual(doc.snapshot(), { ...before, body: "Hi Ada!" });
});

test("a diff goes both ways, and restored text is no change", async () => {
  const { versions, body, likes, pages } = await start();
  const first = await versions.save();
  body.insert(8, "!");
  const second = await versions.save();
  assert.deepEqual(await versions.diff(second.id, first.id), [{ path: ["body"], kind: "text", splices: [{ retain: 8 }, { delete: 1 }] }]);
  body.clear();
  await versions.restore(first.id);
  const moved = pages.children();
  pages.trash(moved[0]);
  likes.increment();
  assert.deepEqual(await versions.diff(first.id), [
    { path: ["likes"], kind: "counter", by: 1 },
    { path: ["pages"], kind: "tree", added: [], removed: [], moved },
  ]);
});

test("a view is a fork, and the bytes of a version serve on another device", async () => {
  const { doc, versions, body } = await start();
  const bytes = await versions.encode((await versions.save()).id);
  const [fork, other] = [await versions.view(bytes), createDoc(options)];
  fork.root.body.insert(8, ",");
  body.splice(0, 4, "Hi");
  doc.merge(await copyOf(fork));
  assert.equal(body.toString(), "Hi Ada,");
  const theirs = await openVersions(other, { store: memoryStore() });
  await assert.rejects(theirs.restore(bytes), { code: "OUT_OF_RANGE", message: /sync first/ });
  meet(doc, other);
  await theirs.restore(bytes);
  assert.equal(other.snapshot().body, "Dear Ada");
});

test("limits drop automatic versions, and never named ones", async (context) => {
  const { doc, store, versions, likes } = await start({ count: 3 });
  const ids = async () => (await versions.list()).map(({ id }) => id);
  await Promise.all(["named", undefined, undefined, undefined].map((name) => doc.edit(() => likes.increment()) && versions.save(name)));
  assert.deepEqual([(await versions.save()).id, await ids()], [4, [1, 3, 4]]);
  const later = Date.now() + 2 * 86_400_000;
  context.mock.method(Date, "now", () => later);
  const strict = await openVersions(doc, { store, keep: { days: 1, count: 1 } });
  await assert.rejects(strict.save("more"), { code: "TOO_LARGE", message: /named/ });
  assert.deepEqual([await ids(), await versions.delete(1), await versions.delete(1)], [[1], true, false]);
  await assert.rejects(versions.view(1), { code: "OUT_OF_RANGE" });
  await assert.rejects(openVersions(doc, { store, keep: { count: NaN } }), { code: "OUT_OF_RANGE" });
});

test("a save has the document of its call, also if another tab has changed the versions since they were loaded", async () => {
  const { doc, store, versions, body } = await start({ count: 1 });
  const full = await versions.save("fills the archive");
  const inOtherTab = await openVersions(createDoc(options), { store });
  await inOtherTab.delete(full.id);

  const saving = versions.save("second");
  body.clear();
  const { id } = await saving;
  assert.deepEqual([id, (await inOtherTab.view(id)).snapshot().body], [full.id + 1, "Dear Ada"]);
  await versions.restore(id);
  assert.equal(doc.snapshot().body, "Dear Ada");

  await inOtherTab.delete(id);
  for (const call of ["diff", "restore"]) await assert.rejects(versions[call](id), { code: "OUT_OF_RANGE", message: /no version/ });
});

test("a diff passes over a register under the name of a map with numbers as keys", async () => {
  const doc = createDoc({ schema: { seats: t.wholeMap(t.lwwRegister(), { keys: "number" }) }, documentId: "d" });
  const other = createDoc({ schema: { seats: t.lwwRegister() }, documentId: "d" });
  doc.assign({ seats: new Map([[1, "ada"]]) });
  const versions = await openVersions(doc, { store: memoryStore() });
  const { id } = await versions.save();
  other.root.seats.set("none");
  meet(doc, other);
  assert.deepEqual(await versions.diff(id), []);
});

test("damaged versions are not written over", async () => {
  const { store, versions } = await start();
  await versions.save();
  const kept = await store.open("$versions/d");
  await kept.compact((rows) => rows.with(40, rows[40] ^ 1));
  const before = await kept.load();
  for (const call of ["list", "save"]) await assert.rejects(versions[call](), { code: "BAD_BYTES" });
  assert.deepEqual(await kept.load(), before);
});

function onDisk(context) {
  const folder = mkdtempSync(join(tmpdir(), "crdt-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const files = () => readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
  return [fileStore(folder), (text) => files().filter((file) => statSync(file).isFile() && readFileSync(file).includes(text)).length];
}

test("what is erased is in no file, and no undo brings it back", async (context) => {
  const [store, filesWith] = onDisk(context);
  const doc = await openDoc({ ...options, store });
  const [versions, history] = [await openVersions(doc, { store }), doc.undo({ captureMs: 0 })];
  doc.assign({ body: "key: hunter2", settings: { old: true } });
  const { id } = await versions.save("with the key");
  assert.equal(filesWith("hunter2"), 2);
  doc.assign({ body: "key: ", settings: {} });
  await versions.erase(doc.root.body);
  assert.deepEqual([filesWith("hunter2"), history.canUndo], [0, false]);
  await doc.dispose();
  await assert.rejects(versions.list(), { code: "DISPOSED" });
  const again = await openDoc({ ...options, store });
  await (await openVersions(again, { store })).restore(id);
  assert.deepEqual([again.snapshot().body, again.snapshot().settings], ["key: ", { old: true }]);
  await again.dispose();
});

test("what is erased is sent to no peer that was away", async (context) => {
  const doc = await openDoc({ ...options, store: memoryStore() });
  const [{ body }, versions] = [doc.root, await openVersions(doc, { store: memoryStore() })];
  const [other, [near, far], sent] = [createDoc(options), portPair(), []];
  context.after(() => [doc, other].map((each) => each.dispose()));
  body.insert(0, "more than the log has".repeat(500));
  other.merge(await doc.encode());
  body.insert(0, "hunter2");
  await versions.save();
  body.splice(0, 7, "!");
  await versions.erase(body);
  doc.connect({ ...near, send: (frame) => (sent.push(Buffer.from(frame)), near.send(frame)) });
  other.connect(far);
  await until(() => other.snapshot().body === body.toString());
  assert.equal(Buffer.concat(sent).includes("hunter2"), false);
});

test("a logout deletes the versions, too", async (context) => {
  const [store, filesWith] = onDisk(context);
  const documents = await openDocuments({ store });
  const { doc } = await documents.open(options);
  doc.root.body.insert(0, "private");
  await (await openVersions(doc, { store })).save();
  await documents.logout({ discard: true });
  assert.equal(filesWith("private"), 0);
});

test("versions and passages name their authors", async () => {
  const { doc, versions, body } = await start();
  const other = createDoc(options);
  signIn(doc, "ada");
  signIn(other, "bob");
  assert.equal(other.inspect().entries, 0);
  body.insert(0, "🙂");
  await versions.save();
  meet(doc, other);
  other.root.body.insert(2, " ");
  meet(doc, other);
  const { id } = await versions.save();
  signIn(doc, "eve");
  body.clear();
  await versions.restore(id);
  await versions.save();
  assert.deepEqual((await versions.list()).map(({ authors }) => authors), [["ada"], ["bob"], ["eve"]]);
  assert.deepEqual(authorsOf(body).map(Object.values), [[0, 2, "ada"], [2, 3, "bob"], [3, 11, undefined]]);
});

test("until signIn, the edits of an opening count for nobody", async () => {
  const store = memoryStore();
  const visits = [["ada", "a"], [undefined, "?"], [undefined, "?"], ["ada", "a"]];
  const ids = new Set();
  for (const [user, letter] of visits) {
    await using doc = await openDoc({ ...options, store });
    if (user) signIn(doc, user);
    doc.root.body.assign(doc.root.body.toString() + letter);
    ids.add(doc.replicaId);
  }
  await using doc = await openDoc({ ...options, store });
  assert.equal(ids.size, 1);
  assert.deepEqual(authorsOf(doc.root.body).map(Object.values), [[0, 1, "ada"], [1, 3, undefined], [3, 4, "ada"]]);
});

test("rich text in a tree is restored with its marks, blocks, tables and authors, also by two at once", async () => {
  const [doc, other] = [0, 1].map(() => createDoc({ schema: { pages: t.tree(t.richText()) }, documentId: "d" }));
  const all = await Promise.all([doc, other].map((each) => openVersions(each, { store: memoryStore() })));
  signIn(doc, "ada");
  const page = doc.root.pages.create("root", (text) => text.insert(0, "Title\nSome words"));
  const saved = [];
  for (const edit of [
    () => [page.mark(6, 10, "bold"), page.setBlock(0, { type: "heading" }), page.insertTable(16, 2, 2).cell(0, 1).insert(0, "cell")],
    () => [page.unmark(7, 9, "bold"), page.delete(3, 4), page.tables()[0].deleteRows(0)],
    () => doc.root.pages.clear(),
  ]) {
    edit();
    saved.push([await all[0].encode((await all[0].save()).id), doc.snapshot()]);
  }
  meet(doc, other);
  for (const [bytes, snapshot] of [0, 1, 0, 2, 1].map((nth) => saved[nth])) {
    await Promise.all(all.map((versions) => versions.restore(bytes)));
    meet(doc, other);
    assert.deepEqual([doc.snapshot(), other.snapshot()], [snapshot, snapshot]);
  }
  assert.deepEqual(authorsOf(page), [{ start: 0, end: page.length, author: "ada" }]);
});

test("erasing finds what was typed into an item, a key or a node while another removed it", async () => {
  const whole = { schema: { list: t.wholeList(t.text()), map: t.wholeMap(t.text()), tree: t.tree(t.text()) }, documentId: "d" };
  const [ada, bob] = [createDoc(whole), createDoc(whole)];
  const { list, map, tree } = ada.root;
  ada.assign({ list: ["kept"], map: { kept: "k", gone: "g" } });
  const texts = [list.push("g"), map.get("gone"), tree.create("root")];
  meet(ada, bob);
  for (const text of texts) text.insert(0, "hunter2");
  bob.assign({ list: ["kept"], map: { kept: "k" } });
  bob.root.tree.remove(texts[2].id);
  meet(ada, bob);
  const [shown, copies] = [bob.snapshot(), (doc) => Buffer.from(doc.encode()).toString("latin1").split("hunter2").length - 1];
  assert.equal(copies(bob), 3);
  bob.onDelta((delta) => ada.merge(delta));
  await (await openVersions(bob, { store: memoryStore() })).erase(bob);
  assert.deepEqual([copies(ada), copies(bob), ada.snapshot(), bob.snapshot()], [0, 0, shown, shown]);
});
