// What `unacked` counts, and what the store keeps for it. Tabs and servers are in `simulator.test.mjs` and `browser/status.test.mjs`.
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";

import { load } from "../dist/store/load.js";
import { make, schema, until } from "./help.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));

const open = (store, more) => openDoc({ schema, documentId: "a document", store, ...more });
const unacked = (doc) => doc.status.snapshot().unacked;

async function fold(doc) {
  await doc.inside.keeper.settled();
  await doc.inside.keeper.fold();
  await doc.dispose();
}

test("unacked outlasts a fold and a new id, and leaves out the edits of other devices", async () => {
  const [[near, far], other] = [portPair(), make()];
  other.root.tags.add("of another device");
  const server = await open(fileStore(join(folder, "server")), { links: [far] });
  const doc = await open(fileStore(join(folder, "client")), { links: [near] });
  doc.root.tags.add("sent");
  await until(() => unacked(doc) === 0);
  await server.dispose();
  doc.root.tags.add("unsent");
  doc.merge(other.encode());
  await doc.dispose();
  await fold(await open(fileStore(join(folder, "client"))));
  cpSync(join(folder, "client"), join(folder, "copy"), { recursive: true });
  const copy = await open(fileStore(join(folder, "copy")));
  await copy.dispose();
  assert.deepEqual([doc, copy, server].map(unacked), [1, 1, 0]);
});

test("the rows of many former ids do not make the next fold due", async () => {
  const rows = memoryStore();
  const store = { open: async (name) => ({ ...(await rows.open(name)), id: undefined }) };
  for (let visit = 0; visit < 10; visit++) {
    const doc = await open(store);
    assert.equal(unacked(doc), visit);
    await doc.edit(() => doc.root.tags.add(visit)).stored;
    await fold(doc);
  }
  const { fresh } = await load(await (await rows.open("a document")).load());
  assert.ok(fresh.rows <= 1, `${fresh.rows} rows`);
});
