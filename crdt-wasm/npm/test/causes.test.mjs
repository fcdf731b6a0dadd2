// Whoever has an edit also has all that it was based on. Tokens and repairs rely on that, also where bytes travel without a link.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

import { gated, make, schema, sleep, until } from "./help.mjs";

const open = (store) => openDoc({ schema, documentId: "a document", store });

/** Links two documents. After `close`, frames for the first one wait until `burst` delivers them all in one task. */
async function valve(doc, other) {
  const [here, there] = portPair();
  let [held, receive] = [];
  connect(doc, { ...here, open: (take) => here.open((frame) => (held ? held.push(frame) : (receive = take)(frame))) });
  connect(other, there);
  await until(() => doc.status.snapshot().link === "synced");
  return { close: () => (held = []), burst: () => held.splice(0).forEach(receive) };
}

for (const [name, bytesOf] of Object.entries({ encode: (doc) => doc.encode(), deltaSince: (doc) => doc.deltaSince(make().version()) })) {
  test(`an edit that ${name} has handed out gets no further causes`, async (context) => {
    const [a, b, other] = [make(), make(), make()];
    context.after(() => [a, other].forEach((doc) => doc.dispose()));
    const line = await valve(a, other);
    line.close();
    other.root.tags.add("other");
    await sleep(50);

    // The record of an edit stays open for a moment, and the other edit arrives in that moment.
    a.root.tags.add("a");
    b.merge(bytesOf(a));
    line.burst();

    const session = a.session();
    const { value } = await session.read("eventual", { within: 1_000 }, a.root.tags.snapshot);
    assert.deepEqual(value, ["a", "other"]);
    await assert.rejects(b.session(await session.token()).read("eventual", { within: 20 }, b.root.tags.snapshot), { code: "NOT_YET" });
  });
}

test("the bytes of a stored document hold no edit that is not stored", async () => {
  const doc = await open(memoryStore());
  doc.root.tags.add("before");
  const bytes = doc.encode();
  doc.root.tags.add("after");
  assert.deepEqual(make({ initial: await bytes }).root.tags.snapshot(), ["before"]);
  await doc.dispose();
});

test("a store never has a value replaced without its successor", async () => {
  const [other, store] = [make(), memoryStore()];
  const gate = gated(store);
  const doc = await open(gate);
  for (const price of [1, 2, 3]) {
    other.root.price.set(price);
    doc.merge(other.encode());
    await sleep(5);
  }
  await gate.writeOne();
  await gate.writeOne();
  // The page is closed here.
  const again = await open(store);
  assert.equal(again.root.price.snapshot().length, 1);
  await again.dispose();
});

test("a session's edit that throws writes nothing, and what it could read is in the token", async () => {
  const [here, there] = [make(), make()];
  here.root.tags.add("sold out");
  const session = here.session();
  const order = () => {
    here.root.tags.add("order");
    throw new Error("sold out");
  };
  await assert.rejects(session.edit(order, { within: 1_000 }), /sold out/);
  assert.deepEqual(here.root.tags.snapshot(), ["sold out"]);
  await assert.rejects(there.session(await session.token()).read("eventual", { within: 20 }, () => {}), { code: "NOT_YET" });
});

test("a read sees an edit whole or not at all, also if frames arrive in one task", async (context) => {
  const [source, page] = [make(), make()];
  context.after(() => [source, page].forEach((doc) => doc.dispose()));
  const line = await valve(page, source);
  const set = (title, price) => source.edit(() => (source.root.title.set(title), source.root.price.set(price)));
  set("old", "old");
  await until(() => page.root.title.snapshot() === "old");
  line.close();
  const session = source.session();
  await session.edit(() => source.root.tags.add("awaited"), { within: 1_000 });
  await sleep(50);
  const read = page.session(await session.token()).read("eventual", { within: 5_000 }, () => [page.root.title.snapshot(), ...page.root.price.snapshot()]);
  set("new", "new");
  await sleep(50);
  line.burst();
  assert.equal(new Set((await read).value).size, 1);
});

test("a read is not called stable if an edit came between its answer and its function", async (context) => {
  const [server, page] = [await open({ open: (id) => memoryStore().open(id).then((kept) => ({ ...kept, sole: true })) }), make()];
  context.after(() => Promise.all([server, page].map((doc) => doc.dispose())));
  const line = await valve(page, server);
  line.close();
  const writer = server.session();
  await writer.edit(() => server.root.tags.add("awaited"), { within: 1_000 });
  const [token, within] = [await writer.token(), 5_000];
  await sleep(50);
  const first = page.session(token).read("eventual", { within }, () => {});
  const edit = page.session(token).edit(() => page.root.tags.add("only here"), { within });
  const last = page.session(token).read("eventual", { within }, () => page.root.tags.has("only here"));
  line.burst();
  await edit;
  assert.ok((await first).achieved.includes("stable"));
  assert.deepEqual([(await last).value, (await last).achieved], [true, ["eventual", "session"]]);
});
