// Many documents in one program. Tabs, React and the relay are in browser/documents.test.mjs.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { createSeed, openDoc, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";
import { openVersions } from "crdt-wasm/versions";
import { sleep, until } from "./wait.mjs";

const schema = { body: t.text(), notes: t.wholeList(t.text()) };
const soon = { within: 20_000 };

/** A hub to permanent replicas. `state` says for each document whether it is `open`, `offline` or `refused`. */
function serve(context, state = () => "offline") {
  const docs = new Map();
  const store = { open: async (id) => ({ ...(await memoryStore().open(id)), sole: true }) };
  const docOf = (documentId) => docs.get(documentId) ?? docs.set(documentId, openDoc({ schema, documentId, store })).get(documentId);
  context.after(() => Promise.all(Array.from(docs.values(), async (doc) => (await doc).dispose())));
  const server = {
    server: true,
    state,
    docOf,
    links: { now: 0, most: 0, ever: 0 },
    bodyOf: async (id) => (await docOf(id)).snapshot().body,
    start(id, host) {
      const { links } = server;
      links.ever++;
      links.most = Math.max(links.most, ++links.now);
      void docOf(id).then((doc) => {
        if (server.state(id) !== "open") return host.status({ state: server.state(id) });
        const [here, there] = portPair();
        doc.connect(there);
        return host.port(here);
      });
      return () => links.now--;
    },
  };
  return server;
}

async function start(context, options) {
  const documents = await openDocuments({ store: memoryStore(), ...options });
  context.after(() => documents.dispose());
  return documents;
}

async function write(documents, documentId) {
  const handle = await documents.open({ schema, documentId });
  handle.doc.root.body.update(`in ${documentId}`);
  await handle.close();
}

function folderOf(context) {
  const folder = mkdtempSync(join(tmpdir(), "crdt-documents-"));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

test("handles share a document, which closes with the last one", async (context) => {
  const documents = await start(context);
  const [one, other] = await Promise.all([0, 1].map(() => documents.open({ schema, documentId: "a" })));
  assert.equal(one.doc, other.doc);
  await assert.rejects(documents.open({ schema: {}, documentId: "a" }), { code: "SCHEMA" });
  await assert.rejects(documents.open({ schema, documentId: "$documents" }), { code: "BAD_VALUE" });
  await assert.rejects(one.whenSynced(soon), { code: "UNAVAILABLE" });
  await Promise.all([one.close(), one.close(), one.closed]);
  other.doc.root.body.update("x");
  await other.close();
  assert.throws(() => other.doc.root.body.update("y"), { code: "DISPOSED" });
  assert.deepEqual([documents.ids.snapshot(), documents.status.snapshot().unsent], [["a"], ["a"]]);
});

test("edits and imports in closed documents are sent after a restart, a few at a time", async (context) => {
  const [store, server, ids] = [memoryStore(), serve(context), [..."abcdefg"]];
  const before = await start(context, { store, server });
  for (const id of ids.slice(1)) await write(before, id);
  await (await before.open({ schema, documentId: "a", initial: createSeed(schema, { body: "in a" }) })).close();
  await assert.rejects(before.whenSynced({ within: 20 }), { code: "NOT_YET" });
  await until(() => before.status.snapshot().server === "offline");
  assert.deepEqual(before.status.snapshot().unsent, ids);
  await before.dispose();

  [server.state, server.links.most] = [() => "open", 0];
  const after = await start(context, { store, server });
  await until(() => after.status.snapshot().server === "synced");
  for (const id of ids) assert.equal(await server.bodyOf(id), `in ${id}`);
  assert.deepEqual([after.status.snapshot().unsent, server.links.now, server.links.most <= 4], [[], 0, true]);
});

test("a single document waits for its server", async (context) => {
  const server = serve(context, () => "open");
  (await server.docOf("a")).root.body.update("there");
  const doc = await openDoc({ schema, documentId: "a", store: memoryStore(), links: [server] });
  context.after(() => doc.dispose());
  await doc.whenSynced(soon);
  assert.equal(doc.snapshot().body, "there");
});

test("a document that synced while it was closed reports its conflicts when it is opened", async (context) => {
  const [server, told] = [serve(context), []];
  const [documents, office] = [await start(context, { server }), await server.docOf("a")];
  const initial = createSeed(schema, { notes: ["Tea"] });
  office.merge(initial);
  const offline = await documents.open({ schema, documentId: "a", initial });
  offline.doc.root.notes.at(0).insert(3, ", green");
  await offline.close();
  office.root.notes.remove(0);
  server.state = () => "open";
  await documents.whenSynced(soon);
  office.root.notes.push("This sweeps");

  (await documents.open({ schema, documentId: "a" })).doc.onConflict(({ written }) => told.push(written));
  await until(() => told.length > 0);
  assert.deepEqual([told, office.conflicts()], [[", green"], []]);
});

test("edits are found that the catalog had not heard of before a crash", async (context) => {
  const [store, server] = [memoryStore(), serve(context, () => "open")];
  let isDead = false;
  const open = async (id) => {
    const kept = await store.open(id);
    return { ...kept, append: async (rows) => (isDead && id === "$documents" ? undefined : kept.append(rows)) };
  };
  const { doc } = await (await start(context, { store: { ...store, open } })).open({ schema, documentId: "a" });
  isDead = true;
  await doc.edit(() => doc.root.body.update("late")).stored;
  await (await start(context, { store, server })).whenSynced(soon);
  assert.equal(await server.bodyOf("a"), "late");
});

test("closing a document offline does not try all the others again", async (context) => {
  // The pause before the next try is longer than this test.
  context.mock.method(Math, "random", () => 1_000);
  const server = serve(context);
  const documents = await start(context, { server });
  for (const id of "abcdef") {
    await write(documents, id);
    await sleep(10);
  }
  assert.ok(server.links.ever <= 2 * 6, `${server.links.ever} links`);
});

test("refused documents do not hold up the others", async (context) => {
  const server = serve(context);
  const documents = await start(context, { server });
  for (const id of "abcdez") await write(documents, id);
  server.state = (id) => (id === "z" ? "open" : "refused");
  await assert.rejects(documents.whenSynced(soon), { code: "UNAUTHORIZED" });
  await until(() => documents.status.snapshot().unsent.join("") === "abcde");
  assert.equal(await server.bodyOf("z"), "in z");
});

test("deleting and logging out say what is unsent, and then leave no file", async (context) => {
  const [folder, server] = [folderOf(context), serve(context, () => "connecting")];
  const documents = await start(context, { store: fileStore(folder), server });
  for (const id of "abc") await write(documents, id);
  // The sender has this one open, and waits for the server.
  const handle = await documents.open({ schema, documentId: "a" });
  await assert.rejects(fileStore(folder).delete("a"), { code: "STORAGE" });
  assert.deepEqual(await documents.delete("b"), { done: false, unsent: ["b"] });
  assert.deepEqual(await documents.delete("a", { discard: true }), { done: true, unsent: [] });
  await handle.closed;
  assert.deepEqual([documents.ids.snapshot(), readdirSync(folder).length], [["b", "c"], 3]);
  assert.deepEqual(await documents.logout(), { done: false, unsent: ["b", "c"] });
  assert.equal((await documents.logout({ discard: true })).done, true);
  assert.deepEqual([documents.status.snapshot().state, documents.ids.snapshot(), readdirSync(folder)], ["loggedOut", [], []]);
  await assert.rejects(documents.open({ schema, documentId: "a" }), { code: "DISPOSED" });
});

test("a logout that fails is not reported as done, and the next opening completes it", async (context) => {
  const store = memoryStore();
  const first = await start(context, { store: { ...store, delete: () => Promise.reject(new Error("busy")) } });
  await write(first, "a");
  for (const _ of [1, 2]) await assert.rejects(first.logout({ discard: true }), { code: "STORAGE" });
  const second = await start(context, { store });
  assert.deepEqual(second.ids.snapshot(), []);
  assert.equal((await second.open({ schema, documentId: "a" })).doc.snapshot().body, "");
});

test("a logout whose store hangs says so, and can be called again", { timeout: 30_000 }, async (context) => {
  const [store, hung] = [memoryStore(), []];
  const remove = (id) => (hung.length === 0 ? new Promise((resolve) => hung.push(resolve)) : store.delete(id));
  const documents = await start(context, { store: { ...store, delete: remove } });
  await write(documents, "a");
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const outcome = documents.logout({ discard: true });
  while (hung.length === 0) await new Promise(setImmediate);
  context.mock.timers.tick(10_000);
  await assert.rejects(outcome, { code: "STORE_STALLED" });
  context.mock.timers.reset();
  assert.deepEqual(await documents.logout(), { done: true, unsent: [] });
  assert.equal((await (await start(context, { store })).open({ schema, documentId: "a" })).doc.snapshot().body, "");
});

test("closed documents are tried every few seconds, however long the outage lasts", async (context) => {
  const server = serve(context);
  const documents = await start(context, { server });
  await write(documents, "a");
  await until(() => documents.status.snapshot().server === "offline");
  context.mock.timers.enable({ apis: ["setTimeout"] });
  documents.reconnect();
  for (let round = 0; round < 8; round++) {
    const tries = server.links.ever;
    for (let seconds = 0; server.links.ever === tries; seconds++) {
      assert.ok(seconds <= 12, `round ${round}`);
      for (let turns = 0; turns < 20; turns++) await new Promise(setImmediate);
      context.mock.timers.tick(1_000);
    }
  }
  context.mock.timers.reset();
});

test("nothing unsent is deleted, whoever has stored it", async (context) => {
  const store = memoryStore();
  const documents = await start(context, { store });
  await (await documents.open({ schema, documentId: "a" })).close();
  const direct = await openDoc({ schema, store, documentId: "a" });
  direct.root.body.update("x");
  await direct.dispose();
  const other = await start(context, { store });
  await write(other, "b");
  await other.dispose();
  for (const documentId of "cd") await (await openDoc({ schema, store, documentId, initial: createSeed(schema, { body: "x" }) })).dispose();
  await (await documents.open({ schema, documentId: "c" })).close();
  assert.deepEqual(await documents.delete("d"), { done: false, unsent: ["d"] });
  assert.deepEqual(await documents.logout(), { done: false, unsent: [..."abcd"] });
  await assert.rejects(documents.logout({ discard: "false" }), { code: "BAD_VALUE" });
  await assert.rejects(openDocuments({ store, server: "ws://localhost" }), { code: "BAD_VALUE" });
});

for (const [name, storeOf] of [["memory", () => memoryStore()], ["files", (context) => fileStore(folderOf(context))]]) {
  test(`in ${name}, a logout with ownsStore also takes what only openDoc has opened, unless it is unsent, and sends none of it`, async (context) => {
    const [store, server] = [storeOf(context), serve(context, () => "open")];
    const use = async (documentId, act, options) => {
      const doc = await openDoc({ schema, store, documentId, ...options });
      await act(doc).finally(() => doc.dispose());
    };
    const edit = async (doc) => doc.root.body.update("x");
    const sync = (doc) => doc.until(() => doc.status.snapshot().server === "synced", soon);
    await use("sent", (doc) => edit(doc).then(() => sync(doc)), { links: [server] });
    await use("Edited/ü", edit);
    await use("imported", async () => {}, { initial: createSeed(schema, { body: "x" }) });
    await use("past", async (doc) => (await openVersions(doc, { store })).save());
    await store.delete("past");

    const documents = await start(context, { store, server, ownsStore: true });
    assert.deepEqual(await documents.logout(), { done: false, unsent: ["Edited/ü", "imported"] });
    await documents.whenSynced(soon);
    assert.deepEqual([documents.ids.snapshot(), server.links.ever], [[], 1]);
    for (const id of ["Edited/ü", "imported"]) await use(id, sync, { links: [server] });
    assert.deepEqual([await documents.logout(), await store.list()], [{ done: true, unsent: [] }, []]);

    await use("later", edit);
    await (await start(context, { store })).logout();
    assert.deepEqual(await store.list(), ["later"]);
    await (await start(context, { store, ownsStore: true })).logout({ discard: true });
    assert.deepEqual(await store.list(), []);
  });
}

test("a file store lists the folders of earlier releases, and nothing that is not its own", async (context) => {
  const folder = folderOf(context);
  cpSync(new URL("releases/acf4c4a/files/sample", import.meta.url), join(folder, "old%2Fone"), { recursive: true });
  for (const other of ["100%", "photos"]) mkdirSync(join(folder, other));
  for (const file of ["notes.txt", "photos/lock"]) writeFileSync(join(folder, file), "");
  assert.deepEqual([await fileStore(folder).list(), await fileStore(join(folder, "none")).list()], [["old/one"], []]);
});

test("a document whose edits can't be stored stays open, and the status says so", async (context) => {
  const store = memoryStore();
  let isFull = false;
  const open = async (id) => {
    const kept = await store.open(id);
    return { ...kept, append: (rows) => (isFull && id === "a" ? Promise.reject(new Error("full")) : kept.append(rows)) };
  };
  const documents = await start(context, { store: { ...store, open } });
  const handle = await documents.open({ schema, documentId: "a" });
  isFull = true;
  handle.doc.root.body.update("precious");
  await assert.rejects(handle.close(), { code: "STORAGE" });
  assert.deepEqual([documents.status.snapshot().storage, await documents.logout()], ["failed", { done: false, unsent: ["a"] }]);
  assert.equal((await documents.open({ schema, documentId: "a" })).doc.snapshot().body, "precious");
});

test("a store that is full gives up a document that has nothing unsent", async () => {
  const [store, deleted] = [memoryStore(), []];
  let isFull = false;
  const open = async (id) => {
    const kept = await store.open(id);
    return { ...kept, tabs: true, append: (rows) => (isFull && id === "$documents" ? Promise.reject(new Error("full")) : kept.append(rows)) };
  };
  const documents = await openDocuments({ store: { ...store, open, delete: async (id) => void deleted.push(id) } });
  await (await documents.open({ schema, documentId: "a" })).close();
  isFull = true;
  await assert.rejects(documents.open({ schema, documentId: "b" }), { code: "STORAGE" });
  await assert.rejects(documents.delete("a"), { code: "STORAGE" });
  assert.equal(deleted[0], "a");
  await documents.dispose().catch(() => {});
});

test("a pause ends all links, outlasts a restart, and holds edits back until it ends", async (context) => {
  const options = { store: memoryStore(), server: serve(context, () => "open") };
  const { links, bodyOf } = options.server;
  const first = await start(context, options);
  await (await first.open({ schema, documentId: "open" })).whenSynced(soon);
  first.pause();
  await until(() => links.now === 0);
  await write(first, "closed");
  await first.dispose();

  const second = await start(context, options);
  (await second.open({ schema, documentId: "open" })).doc.root.body.update("typed");
  second.reconnect();
  await assert.rejects(second.whenSynced({ within: 50 }), { code: "NOT_YET" });
  const { paused, server, unsent } = second.status.snapshot();
  assert.deepEqual([paused, server, unsent, links.ever], [true, "offline", ["closed", "open"], 1]);
  second.resume();
  await until(() => second.status.snapshot().server === "synced");
  assert.deepEqual([await bodyOf("closed"), await bodyOf("open")], ["in closed", "typed"]);
});

test("onOpen sees each replica once, and nobody gets one that it has failed on", async (context) => {
  const seen = [];
  const documents = await start(context, { onOpen: async (doc) => assert.ok(seen.push(doc) > 1, "the first fails") });
  const [first, ...others] = await Promise.allSettled([0, 1, 2].map(() => documents.open({ schema, documentId: "a" })));
  assert.equal(first.reason.message, "the first fails");
  assert.equal(seen.length, 2);
  assert.ok(others.every(({ value }) => value.doc === seen[1]));
});

test("whenSynced needs no options, and mistaken calls leave nothing behind", async (context) => {
  await assert.rejects(openDocuments(), { code: "BAD_VALUE" });
  const documents = await start(context, { server: serve(context, () => "open") });
  await assert.rejects(documents.open({ schema, documentId: "a", initial: { body: "x" } }), { code: "BAD_VALUE" });
  await (await documents.open({ schema, documentId: "b" })).whenSynced();
  await documents.whenSynced();
  assert.deepEqual(documents.ids.snapshot(), ["b"]);
});

test("a hub that cannot start after a pause is refused, and can be tried again", async (context) => {
  const server = serve(context, () => "open");
  const documents = await start(context, { server });
  documents.pause();
  const handle = await documents.open({ schema, documentId: "a" });
  context.mock.method(server, "start", () => assert.fail("no socket"), { times: 1 });
  documents.resume();
  await until(() => documents.status.snapshot().server === "refused");
  documents.reconnect();
  await handle.whenSynced(soon);
});

/** A store whose disk answers only after `resume`. It counts the calls of `open`. */
function stalledStore() {
  const [inner, disk] = [memoryStore(), Promise.withResolvers()];
  const store = { ...inner, opens: 0, resume: disk.resolve };
  store.open = (...given) => {
    store.opens += 1;
    return disk.promise.then(() => inner.open(...given));
  };
  return store;
}

test("a store that does not answer holds up neither the opening nor the logout of another", async () => {
  const [slow, ended] = [stalledStore(), []];
  const first = openDocuments({ store: slow }).finally(() => ended.push("slow"));
  await until(() => slow.opens === 1);

  const other = await openDocuments({ store: memoryStore() });
  assert.deepEqual(await other.logout(), { done: true, unsent: [] });
  assert.deepEqual(ended, []);

  slow.resume();
  await (await first).dispose();
});

test("two openings of one store take turns", async () => {
  const store = stalledStore();
  const openings = [openDocuments({ store }), openDocuments({ store })];
  await until(async () => store.opens + (await navigator.locks.query()).pending.length === openings.length);
  assert.equal(store.opens, 1);

  store.resume();
  for (const documents of await Promise.all(openings)) await documents.dispose();
});

test("in a page, each store object waits for the one lock that all tabs of the origin take", async (context) => {
  globalThis.location = new URL("https://example.org");
  context.after(() => delete globalThis.location);
  const store = stalledStore();
  store.resume();

  const { opening } = await navigator.locks.request("crdt $documents", async () => {
    const opening = openDocuments({ store });
    await until(async () => store.opens + (await navigator.locks.query()).pending.length > 0);
    assert.equal(store.opens, 0);
    return { opening };
  });
  await (await opening).dispose();
});
