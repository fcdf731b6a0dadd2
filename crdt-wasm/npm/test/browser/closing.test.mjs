// An edit right before a document or a link is closed still reaches the other end.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

import { until } from "../wait.mjs";
import { startApi } from "./http.mjs";

const schema = { body: t.text() };
const KINDS = {
  "in memory": (documentId) => createDoc({ schema, documentId }),
  "with a store": (documentId) => openDoc({ schema, documentId, store: memoryStore() }),
};
const type = (doc) => doc.root.body.insert(0, "last");
const WAYS = {
  "after an edit": (doc) => (type(doc), doc.dispose()),
  "inside an edit": (doc) => doc.edit(() => [type(doc), doc.dispose()]).value[1],
  "by a listener of the edit": (doc) => (doc.subscribe(() => doc.dispose()), type(doc)),
};

for (const [kind, open] of Object.entries(KINDS)) {
  test(`a document ${kind} sends its last edit to the relay, however it is disposed`, async (context) => {
    const relay = await startApi(context);
    for (const [way, close] of Object.entries(WAYS)) {
      for (const share of [true, false]) {
        const doc = await open(`${way} ${share}`);
        doc.connect(webSocket(relay.url, { share }));
        await doc.whenSynced();
        await close(doc);
        await until(async () => (await relay.get(doc.documentId)).data?.body.startsWith("last"), doc.documentId);
      }
    }
  });

  test(`a document ${kind} sends an edit that answers a peer's, and is disposed by the same listener`, async () => {
    using peer = createDoc({ schema, documentId: "d" });
    const [doc, [near, far]] = [await open("d"), portPair()];
    peer.connect(far);
    doc.connect(near);
    await until(() => doc.status.snapshot().link === "synced");
    const end = doc.onChange(() => {
      end();
      type(doc);
      doc.dispose();
    });
    peer.root.body.insert(0, " word");
    await until(() => peer.snapshot().body === "last word");
  });
}

test("a document in memory finishes the upload of an edit that fits no frame, and then hangs up", async (context) => {
  const relay = await startApi(context);
  for (const length of [20_000, 200_000, 2_000_000]) {
    const { doc, link } = relay.client(`paste of ${length}`, schema);
    await doc.whenSynced();
    doc.root.body.insert(0, "x".repeat(length));
    doc.dispose();
    await until(() => link.status.snapshot().state === "closed", "the link is closed", 20_000);
    assert.equal((await relay.get(doc.documentId)).data.body.length, length);
  }
});

test("a link that is closed right after an edit sends it", async (context) => {
  const relay = await startApi(context);
  const { doc, link } = relay.client("d", schema);
  await doc.whenSynced();
  type(doc);
  link.close();
  await until(async () => (await relay.get("d")).data?.body === "last");
});

test("openDocuments sends the last edit of each document that it closes", async (context) => {
  const relay = await startApi(context);
  const documents = await openDocuments({ store: memoryStore(), server: webSocket(relay.url) });
  const names = ["closed", "left open"];
  const handles = await Promise.all(names.map((documentId) => documents.open({ schema, documentId })));
  await documents.whenSynced();
  for (const { doc } of handles) type(doc);
  await Promise.all([handles[0].close(), documents.dispose()]);
  for (const name of names) await until(async () => (await relay.get(name)).data?.body === "last", name);
  assert.equal(documents.status.snapshot().state, "disposed");
});
