// Somebody else writes under the id of a document that has edits which it has not sent.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { authorsOf, openVersions, signIn } from "crdt-wasm/versions";

import { hex, until } from "./help.mjs";

const schema = { body: t.text(), theirs: t.text(), sold: t.pnCounter(), todo: t.list(t.struct({ title: t.text() })) };
const DOCUMENT = { schema, documentId: "d" };
const WITHIN = { within: 20_000 };
const heard = new Map();

afterEach(async () => {
  await Promise.allSettled([...heard.keys()].map((doc) => doc.dispose()));
  heard.clear();
});

async function open(store) {
  const doc = store ? await openDoc({ ...DOCUMENT, store }) : createDoc(DOCUMENT);
  const all = [];
  heard.set(doc, all);
  doc.onNotice((notice) => all.push(notice));
  return doc;
}

const notices = (doc, kind) => heard.get(doc).filter((notice) => notice.kind === kind);
const verdicts = (doc) => heard.get(doc).map(({ kind }) => kind).filter((kind) => ["reissued", "contested"].includes(kind));
const changed = (store, change) => ({ open: (name) => store.open(name).then((kept) => ({ ...kept, ...change(kept) })) });
const soleStore = () => changed(memoryStore(), () => ({ sole: true }));
const STORES = { "no store": () => undefined, "a store of its own": soleStore, "a shared store": memoryStore };

/** Links two documents until they have the same edits. Returns what cuts the link. */
async function link(doc, other, [near, far] = portPair()) {
  const links = [doc.connect(near), other.connect(far)];
  const seen = (one) => JSON.stringify(Object.entries(one.inspect().seen).toSorted());
  await until(() => doc.status.snapshot().link === "synced" && seen(doc) === seen(other), "a sync", WITHIN.within);
  return () => links.forEach((one) => one.close());
}

async function sync(doc, server) {
  const cut = await link(doc, server);
  await until(() => doc.status.snapshot().unacked === 0, "a confirmation", WITHIN.within);
  cut();
}

/** An owner that has synced and lost its link, and its server. */
async function begin(store) {
  const [owner, server] = [await open(store), await open(soleStore())];
  // A document logs what it receives only while it has somebody to pass it to.
  server.connect({ ordered: true, send() {}, open: () => () => {} });
  owner.root.body.insert(0, "old ");
  owner.root.sold.increment(100);
  await sync(owner, server);
  return [owner, server];
}

/** Takes five dots. */
const work = (doc) =>
  doc.edit(() => {
    doc.root.body.insert(4, "work");
    doc.root.sold.increment(3);
  }).stored;

/** The server gets so many letters under the next dots of an id. */
async function usurp(server, id, { letters, hasRecord = true, isErased = false }) {
  const other = await open(changed(memoryStore(), () => ({ id: Buffer.from(id, "hex"), load: () => rowsOf(server) })));
  if (hasRecord) other.onDelta((bytes) => server.merge(bytes));
  other.root.theirs.insert(0, "x".repeat(letters));
  if (isErased) other.root.theirs.clear();
  server.merge(await other.encode());
  await other.dispose();
}

async function rowsOf(doc) {
  const store = memoryStore();
  await (await openDoc({ ...DOCUMENT, store, initial: await doc.encode() })).dispose();
  return (await store.open("d")).load();
}

async function assertWhole(doc, server, letters, body = "old work") {
  assert.deepEqual(doc.snapshot(), { body, theirs: "x".repeat(letters), sold: 103, todo: [] });
  assert.equal(hex(await doc.encode()), hex(await server.encode()));
}

async function reload(doc, store) {
  await doc.dispose();
  return open(store);
}

const CLASHES = [true, false].flatMap((hasRecord) =>
  [false, true].flatMap((isErased) => [2, 5, 9].map((dots) => ({ letters: dots - Number(isErased), hasRecord, isErased }))),
).filter((_, at) => !process.env.SHORT || at % 4 === 3);

for (const [kind, make] of Object.entries(STORES)) {
  test(`unsent edits keep their id with ${kind} if nobody else has used it`, async () => {
    const [owner, server] = await begin(make());
    await work(owner);
    await sync(owner, server);
    await assertWhole(owner, server, 0);
    assert.deepEqual(heard.get(owner), []);
  });

  for (const reloads of make() ? [false, true] : [false]) {
    for (const clash of CLASHES) {
      test(`unsent edits are kept with ${kind}: ${JSON.stringify({ reloads, ...clash })}`, async () => {
        const store = make();
        const [first, server] = await begin(store);
        let owner = first;
        await work(owner);
        await usurp(server, owner.replicaId, clash);
        if (reloads) owner = await reload(owner, store);
        await sync(owner, server);
        if (make === memoryStore && !clash.hasRecord && clash.isErased && clash.letters < 5) {
          // This looks as if another tab had sent them, and somebody had deleted them since.
          assert.deepEqual([verdicts(owner), notices(owner, "contested")[0].data.body], [["contested"], "work"]);
          return;
        }
        const letters = clash.isErased ? 0 : clash.letters;
        await assertWhole(owner, server, letters);
        assert.deepEqual(verdicts(owner), ["reissued"]);
        assert.deepEqual(notices(owner, "reissued"), [{ kind: "reissued", edits: 5, replicaId: owner.replicaId }]);
        if (!store) return;
        owner = await reload(owner, store);
        await assertWhole(owner, server, letters);
        assert.equal(owner.status.snapshot().unacked, 0);
      });
    }
  }
}

test("reissued edits keep their author, and give it to no edit of a later opening", async () => {
  for (const nextUser of [undefined, "bob"]) {
    const store = soleStore();
    const [first, server] = await begin(store);
    signIn(first, "ada");
    first.root.sold.increment();
    await sync(first, server);
    await work(first);
    await usurp(server, first.replicaId, { letters: 2 });

    const owner = await reload(first, store);
    if (nextUser) signIn(owner, nextUser);
    await sync(owner, server);
    owner.root.body.insert("old work".length, "!");
    await sync(owner, server);
    assert.deepEqual(verdicts(owner), ["reissued"]);
    assert.deepEqual(authorsOf(server.root.body).map(({ author }) => author), [undefined, "ada", nextUser]);
  }
});

test("edits move after a fold, and with those of a later id", async () => {
  const store = memoryStore();
  const [first, server] = await begin(store);
  const id = first.replicaId;
  await work(first);
  await first.inside.keeper.settled();
  await first.inside.keeper.fold();
  const owner = await reload(first, changed(store, () => ({ id: new Uint8Array(16).fill(7), earlier: [id] })));
  owner.root.body.splice(5, 1, "OO");
  await usurp(server, id, { letters: 3 });
  await sync(owner, server);
  await assertWhole(owner, server, 3, "old wOOrk");
  await assertWhole(await reload(owner, store), server, 3, "old wOOrk");
});

test("a crash before or after any write of a move loses nothing, and doubles nothing", async () => {
  const crashed = new Set();
  for (let step = 0, isThrough = false; !isThrough; step++) {
    const store = memoryStore();
    let left = Infinity;
    const mortal = (kept, call) => async (argument) => {
      if (left-- > 0) await kept[call](argument);
      if (left-- > 0) return;
      crashed.add(call);
      throw new Error("crashed");
    };
    const [first, server] = await begin(changed(store, (kept) => ({ append: mortal(kept, "append"), compact: mortal(kept, "compact") })));
    await work(first);
    await usurp(server, first.replicaId, { letters: 2 });
    left = step;
    const [near, far] = portPair();
    first.connect(near);
    server.connect(far);
    await until(() => first.status.snapshot().storage === "failed" || (isThrough = first.status.snapshot().unacked === 0));
    const owner = await reload(first, store);
    assert.deepEqual([owner.snapshot().body, owner.snapshot().sold], ["old work", 103]);
    await sync(owner, server);
    await assertWhole(owner, server, 2);
    assert.deepEqual(notices(owner, "contested"), []);
  }
  assert.deepEqual(crashed, new Set(["append", "compact"]));
});

test("a move keeps what another tab has stored", async () => {
  const store = memoryStore();
  const [owner, server] = await begin(store);
  const tab = await open(store);
  await work(owner);
  await tab.edit(() => tab.root.body.splice(0, 1, "O")).stored;
  await usurp(server, owner.replicaId, { letters: 2 });
  await sync(owner, server);
  assert.deepEqual((await reload(owner, store)).snapshot(), { body: "Old work", theirs: "xx", sold: 103, todo: [] });
});

/** Each lets the owner work, and returns another document that has got those edits. */
const WAYS = {
  async "the store"(owner, store) {
    await work(owner);
    const tab = await open(store);
    await tab.version();
    return tab;
  },
  async "a linked tab"(owner, store) {
    await work(owner);
    const tab = await open(store);
    (await link(owner, tab))();
    return tab;
  },
  async onDelta(owner) {
    const other = await open();
    other.merge(await owner.encode());
    owner.onDelta((bytes) => other.merge(bytes));
    await work(owner);
    return other;
  },
  async encode(owner) {
    const other = await open();
    await work(owner);
    other.merge(await owner.encode());
    owner.merge(other.encode());
    return other;
  },
  async deltaSince(owner) {
    const other = await open();
    await work(owner);
    other.merge(await owner.deltaSince(other.version()));
    return other;
  },
};

for (const [way, leave] of Object.entries(WAYS)) {
  for (const reloads of [false, true]) {
    const after = reloads ? ", after a reload" : "";
    test(`edits that left by ${way} come back as the same ones${after}`, async () => {
      const store = memoryStore();
      const [first, server] = await begin(store);
      let owner = first;
      server.merge(await (await leave(owner, store)).encode());
      if (reloads) owner = await reload(owner, store);
      await sync(owner, server);
      await assertWhole(owner, server, 0);
      assert.deepEqual([...heard.keys()].flatMap(verdicts), []);
    });

    test(`edits that left by ${way} do not move, and are handed back in a clash${after}`, async () => {
      for (const clash of CLASHES) {
        const store = memoryStore();
        const [first, server] = await begin(store);
        let owner = first;
        await leave(owner, store);
        await usurp(server, owner.replicaId, clash);
        if (reloads) owner = await reload(owner, store);
        await link(owner, server);
        await until(() => verdicts(owner).length > 0, `a notice of ${JSON.stringify(clash)}`, WITHIN.within);
        assert.deepEqual(verdicts(owner), ["contested"]);
        assert.equal(notices(owner, "contested")[0].data.body, "work");
      }
    });
  }
}

for (const leavesMark of [true, false]) {
  test(`text stays deleted that a tab has sent ${leavesMark ? "with" : "without"} a mark in the store`, async () => {
    const store = memoryStore();
    const [owner, server] = await begin(store);
    const id = owner.replicaId;
    await owner.edit(() => owner.root.body.insert(4, "work")).stored;
    const tab = await open(leavesMark ? store : changed(store, () => ({ append: async () => {} })));
    server.merge(await tab.encode());
    server.root.body.delete(4, 4);
    await sync(owner, server);
    assert.deepEqual([owner.snapshot().body, owner.replicaId], ["old ", id]);
  });
}

test("edits after an export are not doubted if another tab sends them", async () => {
  const store = memoryStore();
  const [owner, server] = await begin(store);
  owner.root.sold.increment(1);
  await owner.encode();
  await work(owner);
  server.merge(await (await open(store)).encode());
  await sync(owner, server);
  assert.deepEqual(verdicts(owner), []);
});

test("edits that went into a dead link are handed back, and the later ones move", async () => {
  const [owner, server] = await begin();
  const [near, far] = portPair();
  const lost = [];
  let isDead = false;
  const cut = await link(owner, server, [{ ...near, send: (frame) => (isDead ? lost.push(frame) : near.send(frame)) }, far]);
  isDead = true;
  await work(owner);
  owner.version();
  await until(() => lost.length > 0);
  cut();
  owner.root.body.insert(0, "later ");
  await usurp(server, owner.replicaId, { letters: 30, isErased: true });
  await sync(owner, server);
  assert.deepEqual([server.snapshot().body, notices(owner, "contested")[0].data.body], ["later old ", "work"]);
});

/** What an original does after its backup, and whether the restored store keeps its id. */
const SEQUELS = [
  ["goes on", true, ({ body }) => body.insert(8, "s")],
  ["replaces them", true, ({ body, sold }) => [body.clear(), sold.increment(1)]],
  ["replaces them", false, ({ body, sold }) => [body.clear(), sold.increment(1)]],
];

for (const [what, keepsId, goOn] of SEQUELS) {
  test(`a backup under ${keepsId ? "its old" : "a new"} id moves no edits if its original sends them and ${what}`, async () => {
    const store = soleStore();
    const [original, server] = await begin(store);
    await work(original);
    const [rows, id] = [await (await store.open("d")).load(), Buffer.from(original.replicaId, "hex")];
    goOn(original.root);
    server.merge(await original.encode());
    const restored = await open(changed(soleStore(), (kept) => ({ id: keepsId ? id : kept.id, load: async () => rows })));
    await sync(restored, server);
    assert.deepEqual([restored.snapshot(), new Set(verdicts(restored))], [original.snapshot(), new Set(["contested"])]);
  });
}

test("editors, items, undo, receipts and sessions follow a move", async () => {
  const [owner, server] = await begin(memoryStore());
  const [history, session, id] = [owner.undo(), owner.session(), owner.replicaId];
  const [watched, unread] = ["milk", "tea"].map((title) => owner.root.todo.push((item) => item.title.insert(0, title)));
  const edit = owner.edit(() => owner.root.body.insert(4, "work"));
  await session.read("session", WITHIN, () => owner.root.body.length);
  const [splices, lists, before] = [[], [], owner.root.todo.ids()];
  for (const text of [owner.root.body, watched.title]) text.onSplice((steps) => splices.push(steps));
  owner.onChange(({ changes }) => lists.push(...changes.filter(({ kind }) => kind === "list")));
  await usurp(server, id, { letters: 2 });
  await link(owner, server);
  await edit.acked(1, WITHIN);
  await session.read("session", WITHIN, () => owner.root.body.length);

  assert.deepEqual([splices, history.canUndo, history.undo()], [[], false, false]);
  assert.deepEqual(lists.map(({ added, removed }) => [added.toSorted(), removed.toSorted()]), [[owner.root.todo.ids().toSorted(), before.toSorted()]]);
  const follow = (ids, step) => (step.action === "insert" ? ids.toSpliced(step.index, 0, step.id) : ids.toSpliced(step.index, 1));
  assert.deepEqual(lists[0].steps.reduce(follow, before), owner.root.todo.ids());
  unread.title.insert(3, "!");
  assert.deepEqual([watched.id, unread.id], server.root.todo.ids());
  server.root.todo.at(0).title.insert(0, "oat ");
  await until(() => splices.length > 0);
  assert.deepEqual(owner.snapshot().todo, [{ title: "oat milk" }, { title: "tea!" }]);
  history.undo();
  assert.deepEqual(unread.snapshot(), { title: "tea" });
});

for (const letters of [2, 50]) {
  test(`a version whose edits have moved is restored and erased by force, after ${letters} foreign letters`, async () => {
    const [store, archive] = [soleStore(), { store: memoryStore() }];
    const [first, server] = await begin(store);
    await usurp(server, first.replicaId, { letters });
    first.root.todo.push({ title: "hunter2" });
    await work(first);
    // Saved edits keep their id, unless the store is put back to the time before.
    const rows = await (await store.open("d")).load();
    const { id } = await (await openVersions(first, archive)).save();
    const older = changed(soleStore(), () => ({ id: Buffer.from(first.replicaId, "hex") }));
    for (const piece of rows) await (await older.open("d")).append(piece);
    const owner = await open(older);
    const [{ todo, body, sold }, versions] = [owner.root, await openVersions(owner, archive)];
    await sync(owner, server);
    assert.deepEqual(verdicts(owner), ["reissued"]);
    owner.edit(() => [todo.at(0).title.clear(), body.clear(), sold.increment()]);
    assert.deepEqual(await versions.restore(id, { force: true }), { skipped: [["sold"]] });
    await sync(owner, server);
    assert.deepEqual(server.snapshot(), { body: "old work", theirs: "", sold: 104, todo: [{ title: "hunter2" }] });
    todo.at(0).title.clear();
    if (letters === 2) await assert.rejects(versions.erase(todo), { code: "OUT_OF_RANGE", message: /force/ });
    await versions.erase(todo, { force: true });
    const left = Buffer.from(await versions.encode(id, { hidden: true }));
    assert.deepEqual([left.includes("hunter2"), left.includes("old ")], [false, true]);
  });
}
