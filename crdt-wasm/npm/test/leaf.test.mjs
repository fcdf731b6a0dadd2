// A document whose only link leads to a server puts off storing what arrives. Whoever asks for it must get it stored.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, openDoc, openPresence } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { make, schema, sleep, until } from "./help.mjs";

const WAYS = {
  "an edit that changes nothing": (doc) => doc.edit(() => doc.root.tags.delete("a")).stored,
  "an own edit": (doc) => doc.edit(() => doc.root.stock.increment()).stored,
  dispose: (doc) => doc.dispose(),
};

for (const [name, wait] of Object.entries(WAYS)) {
  test(`a removal that has just arrived is stored with ${name}`, async () => {
    const store = memoryStore();
    const open = () => openDoc({ schema, documentId: "a document", store });
    const [doc, server, [left, right]] = [await open(), make(), portPair()];
    connect(doc, Object.assign(left, { server: true }));
    connect(server, right);
    await until(() => doc.status.snapshot().link === "synced");
    // Only what arrives shortly after a write is put off.
    doc.root.tags.add("a");
    await until(() => server.root.tags.has("a"));
    server.root.tags.delete("a");
    await until(() => !doc.root.tags.has("a"));
    await wait(doc);
    const again = await open();
    assert.equal(again.root.tags.has("a"), false);
    await Promise.all([doc, server, again].map((one) => one.dispose()));
  });
}

test("a slow edit arrives whole, although it sets the presence between its writes", async () => {
  const [doc, server, [left, right]] = [await openDoc({ schema, documentId: "a document", store: memoryStore() }), make(), portPair()];
  connect(doc, Object.assign(left, { server: true }));
  connect(server, right);
  await until(() => doc.status.snapshot().link === "synced");
  const presence = openPresence(doc);
  await sleep(200);
  const states = new Set();
  server.onChange(() => states.add(server.root.tags.size));
  doc.edit(() => {
    doc.root.tags.add("first");
    for (const end = performance.now() + 10; performance.now() < end; );
    presence.set({ busy: true });
    for (const link of [() => connect(doc, portPair()[0]), () => doc.onDelta(() => {})]) assert.throws(link, { code: "ASYNC_EDIT" });
    doc.root.tags.add("second");
  });
  await until(() => server.root.tags.size === 2);
  assert.deepEqual([...states], [2]);
  await Promise.all([doc, server].map((one) => one.dispose()));
});
