// A bug in the compiled part: never a bare trap, never a silent mix-up of old documents with a new instance. What has a store is there
// again by itself. The traps are real ones: bytes that say another length each time they are asked make wasm reach past its memory.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { connect, openDoc, openPresence, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";
import { seam } from "../dist/ffi/wasm.js";
import { make, schema, sleep, until } from "./help.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));
const open = (store, options = {}) => openDoc({ schema, documentId: "a document", store, ...options });

/** What nobody can hand in by the package: four bytes, and four thousand million where the compiled part looks. */
function lying() {
  let asked = 0;
  return Object.defineProperty(new Uint8Array(4), "length", { get: () => (asked++ < 2 ? 4 : 0xf000_0000) });
}

function trap() {
  assert.throws(
    () => seam.merge(0, lying(), 0, 0),
    (error) => error.code === "POISONED" && error.cause instanceof WebAssembly.RuntimeError,
  );
}

/** A hub with one end, made anew each time it starts. */
function hubTo(make) {
  const starts = [];
  const hub = {
    start(_id, host) {
      const stop = make((port) => host.port(port));
      starts.push(stop);
      host.status({ state: "open" });
      return stop;
    },
  };
  return { hub, starts };
}

test("after a trap the documents of that instance say so, and new ones work", async () => {
  const old = make();
  const notices = [];
  old.onNotice((notice) => notices.push(notice));
  connect(old, portPair()[0]);
  const { root } = old;
  root.stock.increment(5);
  trap();
  for (const use of [() => root.stock.value, () => root.stock.increment(), () => old.encode(), () => old.replicaId, () => old.merge(new Uint8Array())]) {
    assert.throws(use, { code: "POISONED" });
  }
  const fresh = make();
  fresh.root.stock.increment(1);
  assert.equal(fresh.root.stock.value, 1);
  await until(() => notices.length > 0);
  assert.deepEqual(notices.map(({ kind }) => kind), ["lost"]);
  assert.ok(notices[0].cause instanceof WebAssembly.RuntimeError);
  old.dispose();
  assert.equal(fresh.root.stock.value, 1, "disposing of the old one does not touch the new one of the same number");
  assert.throws(() => root.stock.value, { code: "DISPOSED" });
});

for (const [name, fresh] of [["memory", memoryStore], ["file", () => fileStore(join(folder, "again"))]]) {
  test(`a document with a store is opened again by itself, and all that was got from it goes on (${name})`, async () => {
    const store = fresh();
    const doc = await open(store);
    const id = doc.replicaId;
    const notices = [];
    doc.onNotice((notice) => notices.push(notice.kind));
    const { stock, tags, cart, theme } = doc.root;
    const milk = cart.get("milk");
    let called = 0;
    stock.subscribe(() => called++);
    const batches = [];
    const deltas = [];
    doc.onChange((batch) => batches.push(batch));
    doc.onDelta((bytes) => deltas.push(bytes));
    theme.dark.enable();
    milk.quantity.increment(2);
    await doc.edit(() => stock.increment(5)).stored;
    const written = doc.edit(() => tags.add("on its way to the store")).stored;
    const before = doc.snapshot();
    const late = doc.edit(() => tags.add("not stored yet"));
    trap();
    assert.throws(() => stock.value, { code: "POISONED" });
    await assert.rejects(late.stored, { code: "POISONED" });
    await written;
    await until(() => notices.length > 0);
    assert.deepEqual(notices, ["reopened"]);
    assert.deepEqual(doc.snapshot(), before, "what was stored is there, and what was not is gone");
    assert.equal(doc.replicaId, id);
    assert.equal(doc.status.snapshot().identity, "stored");
    assert.ok(called > 1, "who listens looks again");
    batches.length = deltas.length = 0;
    await doc.edit(() => {
      stock.increment();
      milk.quantity.increment();
      theme.dark.disable();
    }).stored;
    await until(() => deltas.length > 0);
    assert.deepEqual([stock.value, milk.quantity.value, theme.dark.value], [6, 3, false]);
    assert.equal(batches.length, 1);
    assert.equal(batches[0].changes.length, 3);
    const { seen } = doc.inspect();
    assert.equal(seen[id].length, 1, "no dot was used twice, none left out");
    await doc.dispose();
    const again = await open(store);
    assert.equal(again.root.stock.value, 6);
    await again.dispose();
  });
}

test("a file is not kept locked by a document that was lost, or closed while it was opened again", async () => {
  const store = fileStore(join(folder, "locked"));
  const doc = await open(store);
  await doc.edit(() => doc.root.stock.increment()).stored;
  trap();
  await doc.dispose();
  const again = await open(store);
  const notices = [];
  again.onNotice(({ kind }) => notices.push(kind));
  for (let times = 1; times <= 4; times++) {
    trap();
    await until(() => notices.length === times);
  }
  assert.deepEqual(notices, ["reopened", "reopened", "reopened", "lost"], "what breaks it each time is given up");
  assert.throws(() => again.root.stock.value, { code: "POISONED" });
  await again.dispose();
  const third = await open(store);
  assert.equal(third.root.stock.value, 1);
  await third.dispose();
});

test("links go on: a hub finds its ends again, and both sides then have the same", async () => {
  const other = await open(memoryStore());
  const { hub, starts } = hubTo((found) => {
    const [here, there] = portPair();
    found(here);
    // On a busy machine, the other document may be the second to reopen.
    const link = until(() => other.inside.machine.usable).then(() => connect(other, there));
    return () => void link.then((link) => link.close());
  });
  const doc = await open(memoryStore(), { links: [hub] });
  await doc.edit(() => doc.root.stock.increment(2)).stored;
  await until(() => other.root.stock.value === 2);
  const notices = [];
  for (const each of [doc, other]) each.onNotice(({ kind }) => notices.push(kind));
  trap();
  await until(() => notices.length === 2);
  assert.deepEqual(notices, ["reopened", "reopened"]);
  assert.ok(starts.length > 1);
  doc.root.tags.add("later");
  other.root.tags.add("too");
  await until(() => doc.root.tags.size === 2 && other.root.tags.size === 2);
  await doc.dispose();
  await other.dispose();
});

test("a hub that cannot start again does not keep a document from reopening", async () => {
  const { hub, starts } = hubTo(() => (starts.length > 0 ? assert.fail("no such medium") : () => {}));
  const doc = await open(memoryStore());
  const [link, notices] = [connect(doc, hub), []];
  doc.onNotice(({ kind }) => notices.push(kind));
  trap();
  await until(() => notices.includes("reopened"), "it reopened", 5_000);
  const { state, cause } = link.status.snapshot();
  assert.deepEqual([state, cause.message], ["refused", "no such medium"]);
  await doc.dispose();
});

test("timers and frames of a lost document throw nothing that nobody could catch", async () => {
  const [left, right] = portPair();
  const [a, b] = [make(), make()];
  connect(a, left);
  connect(b, right);
  const there = openPresence(a, { timeoutMs: 30 });
  there.set("here");
  a.root.stock.increment();
  await until(() => b.root.stock.value === 1);
  b.root.stock.increment();
  trap();
  // A throw in a timer would fail this test.
  await sleep(100);
  assert.throws(() => there.set("still"), { code: "DISPOSED" });
  there.close();
  for (const doc of [a, b]) doc.dispose();
});

test("who calls himself without end loses nothing but that call", () => {
  const doc = make();
  let calls = 0;
  let error;
  // Each level uses it in several ways, so that the end of the stack is met in all of them.
  const deeper = (n) => {
    calls++;
    doc.root.stock.increment();
    doc.root.tags.add(n % 10);
    doc.root.cart.get("milk").quantity.value;
    doc.edit(() => doc.root.price.set(n));
    if (n % 50 === 0) doc.merge(doc.encode());
    deeper(n + 1);
  };
  for (let times = 0; times < 5; times++) {
    try {
      deeper(0);
    } catch (caught) {
      error = caught;
    }
    assert.ok(error instanceof RangeError, String(error));
  }
  assert.ok(calls > 1000);
  doc.root.stock.value;
  doc.root.tags.add("and goes on");
  assert.ok(doc.root.tags.has("and goes on"));
  doc.edit(() => {
    const endless = () => endless();
    assert.throws(endless, RangeError);
  });
  assert.throws(() => doc.edit(() => { throw new RangeError("of a caller"); }), RangeError);
  assert.ok(doc.root.tags.has("and goes on"));
  doc.dispose();
});

test("bytes without end are too large, and lose nothing", async () => {
  const doc = make();
  doc.root.stock.increment();
  const huge = new Uint8Array(2 ** 32);
  for (const take of [() => doc.merge(huge), () => doc.deltaSince(huge), () => make({ initial: huge }), () => doc.root.tags.add(huge)]) {
    assert.throws(take, { code: "TOO_LARGE" });
  }
  assert.throws(() => doc.merge({ length: 1, [Symbol.toStringTag]: "Uint8Array" }), { code: "BAD_BYTES" });
  assert.throws(() => make({ documentId: "x".repeat(2 ** 28 + 1) }), { code: "TOO_LARGE" });
  const [here, there] = portPair();
  const notices = [];
  doc.onNotice(({ kind }) => notices.push(kind));
  connect(doc, here);
  there.open(() => {});
  there.send(huge);
  await until(() => notices.length > 0);
  assert.deepEqual(notices, ["badFrame"]);
  const store = memoryStore();
  await assert.rejects(open({ open: async (id) => ({ ...(await store.open(id)), load: async () => [huge] }) }), { code: "TOO_LARGE" });
  assert.equal(doc.root.stock.value, 1);
  doc.dispose();
});

test("an editor is told of a text that was opened again, without what was lost", async () => {
  const doc = await openDoc({ schema: { body: t.text() }, documentId: "a text", store: memoryStore() });
  const { body } = doc.root;
  await doc.edit(() => body.insert(0, "stored")).stored;
  const told = [];
  body.onSplice((splices) => told.push(splices));
  body.insert(6, " lost");
  trap();
  await until(() => told.length > 1);
  assert.deepEqual(told, [[{ retain: 6 }, { insert: " lost" }], [{ insert: "stored" }, { delete: 11 }]]);
  await doc.dispose();
});

test("a history loses its steps in a trap, and records again", async () => {
  const doc = await open(memoryStore());
  const history = doc.undo();
  await doc.edit(() => doc.root.stock.increment(5)).stored;
  trap();
  await until(() => !history.canUndo);
  doc.root.stock.increment(2);
  assert.deepEqual([history.undo(), history.undo(), doc.root.stock.value], [true, false, 5]);
  await doc.dispose();
});
