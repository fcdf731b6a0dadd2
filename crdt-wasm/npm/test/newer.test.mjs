// What a newer version wrote is called that, and stays as it is.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { createDoc, openDoc, t } from "crdt-wasm";
import { memoryStore, packRows, splitRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { folderName } from "../dist/store/name.js";
import { portPair } from "crdt-wasm/testing";

import { openPieces, writePiece } from "../dist/store/pieces.js";
import { stateIn, until } from "./help.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));

const options = { schema: { tags: t.orSet() }, documentId: "d" };
const KINDLY = /^(?!.*(damage|delet|remov)).*newer/;
const NEWER = { code: "UNSUPPORTED_FORMAT", message: KINDLY };
const newerRow = packRows([[Buffer.from("x"), Buffer.from("a new kind of row")]]);

test("bytes with a newer envelope, version or kind", () => {
  const doc = createDoc(options);
  doc.root.tags.add("x");
  const bytes = stateIn(doc.encode());
  const kindAt = Buffer.from(bytes).indexOf("tags") + 4;
  assert.deepEqual([bytes[0], bytes[kindAt]], [0xc1, 10]);
  for (const newer of [doc.encode().with(0, 0xdf), bytes.with(0, 0xcf), bytes.with(kindAt, 60)]) assert.throws(() => createDoc(options).merge(newer), NEWER);
});

test("a store with a newer row is not opened, and not written", async () => {
  const store = fileStore(join(folder, "row"));
  const kept = await store.open("d");
  await kept.append(newerRow);
  await kept.close();
  const read = () => readFileSync(join(folder, "row", folderName("d"), "closed/rows"));
  const before = read();
  await assert.rejects(openDoc({ ...options, store }), NEWER);
  assert.deepEqual(read(), before);
});

test("a tab does not fold the rows of a newer tab away, and goes on saving", async () => {
  const store = memoryStore();
  const [doc, newerTab] = [await openDoc({ ...options, store }), await store.open("d")];
  await newerTab.append(newerRow);
  await doc.inside.keeper.settled();
  await doc.inside.keeper.fold();
  await doc.edit(() => doc.root.tags.add("after")).stored;
  assert.ok([...splitRows((await newerTab.load())[0])].some(([key]) => Buffer.from("x").equals(key)));
  await doc.dispose();
});

test("the files of a newer version stay as they are", async () => {
  const data = join(folder, "files", folderName("d"), "closed");
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, "id"), "a new kind of id");
  const file = await openPieces(join(data, "rows"));
  await writePiece(file, Uint8Array.of(0, 0, 0, 0, 3));
  await file.appendFile("a new kind of piece");
  await file.close();
  const read = () => ["id", "rows"].map((name) => readFileSync(join(data, name)));
  const before = read();
  await assert.rejects(openDoc({ ...options, store: fileStore(join(folder, "files")) }), NEWER);
  assert.deepEqual(read(), before);
});

test("a token of a newer version is not called damaged", () => {
  assert.throws(() => createDoc(options).session(Buffer.alloc(30, 15).toString("base64url")), { message: KINDLY });
});

test("a link shows why it was refused, also if its hub then says that it is offline, as webSocket does", async (context) => {
  const [doc, other, [left, right]] = [createDoc(options), createDoc({ ...options, documentId: "other" }), portPair()];
  context.after(() => [doc, other].forEach((replica) => replica.dispose()));
  other.connect(right);
  const link = doc.connect({
    start(_, host) {
      const open = (receive) => {
        left.open(receive);
        return () => host.status({ state: "offline", retryMs: 600_000 });
      };
      host.port({ ordered: true, send() {}, open });
      return () => {};
    },
  });
  await until(() => ["offline", "refused"].includes(link.status.snapshot().state));
  const { state, cause } = link.status.snapshot();
  assert.deepEqual([state, cause?.code], ["refused", "WRONG_DOCUMENT"]);
});
