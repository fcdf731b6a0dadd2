// The memory of the wasm never shrinks, so this needs a process in which nothing else has run.
import assert from "node:assert/strict";
import { test } from "node:test";

import { openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";

import * as raw from "../dist/raw.js";
import { sleep } from "./help.mjs";

test("storing a text takes memory of the order of its bytes, also when the store folds it", async () => {
  const [store, paste, pastes] = [memoryStore(), "It was written, and is kept.\n".repeat(4_000), 20];
  let hasFolded = false;
  const watched = (kept) => ({ ...kept, compact: (fold) => kept.compact(fold).then(() => (hasFolded = true)) });
  const options = { schema: { body: t.text() }, documentId: "d", store: { open: (id) => store.open(id).then(watched) } };
  const doc = await openDoc(options);
  for (let nth = 0; nth < pastes; nth++) doc.root.body.insert(0, paste);
  while (!hasFolded) await sleep(50);
  await doc.dispose();
  const each = raw.initSync().memory.buffer.byteLength / (pastes * paste.length);
  assert.ok(each < 10, `${each} bytes for a letter`);
  const again = await openDoc(options);
  assert.ok(again.root.body.toString() === paste.repeat(pastes));
  await again.dispose();
});
