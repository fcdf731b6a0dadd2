// Deltas that the application packs for a connection of its own.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { createDeltaCodec, createDoc, t } from "crdt-wasm";
import { hex } from "./help.mjs";

const open = () => createDoc({ schema: { body: t.text() }, documentId: "d" });

/** The deltas of so many keystrokes. Each tenth goes to another place. */
async function typed(doc, count) {
  const deltas = [];
  const end = doc.onDelta((bytes) => deltas.push(bytes));
  for (let key = 0, at = 0; key < count; key++) {
    if (key % 10 === 0) at = (key * 7) % 31 % (key + 1);
    doc.root.body.insert(at++, "typing"[key % 6]);
    await Promise.resolve();
  }
  end();
  assert.equal(deltas.length, count);
  return deltas;
}

test("keystrokes take under 24 bytes and come out as they went in, in both directions", async () => {
  const ends = [createDeltaCodec(), createDeltaCodec()];
  const deltas = [await typed(open(), 600), await typed(open(), 600)];
  let bytes = 0;
  for (let key = 0; key < 600; key++) {
    for (const from of [0, 1]) {
      const message = ends[from].pack(deltas[from][key]);
      bytes += message.buffer.byteLength;
      assert.deepEqual(ends[1 - from].unpack(message), deltas[from][key]);
    }
  }
  assert.ok(bytes < 24 * 1_200, `${bytes / 1_200} bytes each`);
});

test("bytes of any other kind pass between the deltas", async () => {
  const [doc, here, there] = [open(), createDeltaCodec(), createDeltaCodec()];
  const [first, second] = await typed(doc, 2);
  const others = Array.from({ length: 256 }, (_, byte) => Uint8Array.of(byte, 2, 3));
  doc.onDelta((paste) => others.push(paste));
  doc.root.body.insert(0, "€".repeat(30_000));
  await Promise.resolve();
  assert.ok(others.at(-1).length > 64 << 10);
  for (const bytes of [first, ...others, new Uint8Array(), first.slice(0, -1), doc.encode(), second]) assert.deepEqual(there.unpack(here.pack(bytes)), bytes);
});

test("a message that is early, repeated, damaged or of another sender is refused, and the right one still fits", async () => {
  const [here, stranger, there, reader] = [createDeltaCodec(), createDeltaCodec(), createDeltaCodec(), open()];
  const [first, second, third] = (await typed(open(), 3)).map((delta) => here.pack(delta));
  const [, foreign] = (await typed(open(), 2)).map((delta) => stranger.pack(delta));
  assert.throws(() => reader.merge(first), { code: "BAD_BYTES" });
  reader.merge(there.unpack(first));
  const damaged = Array.from(second, (byte, at) => [second.with(at, byte ^ 1), second.slice(0, at || 1)]).flat();
  for (const wrong of [first, third, foreign, second.with(0, 0xe0), "text", ...damaged]) assert.throws(() => there.unpack(wrong), { code: "BAD_BYTES" });
  for (const message of [second, third]) reader.merge(there.unpack(message));
  assert.equal(reader.root.body.toString(), "typ");
  there.dispose();
  there.dispose();
  assert.throws(() => there.pack(first), { code: "DISPOSED" });
});

test("the recorded messages unpack to the recorded deltas", () => {
  const codec = createDeltaCodec();
  for (const line of readFileSync(new URL("codec.v1.txt", import.meta.url), "utf8").trim().split("\n")) {
    const [message, delta] = line.split(" ");
    assert.equal(hex(codec.unpack(Buffer.from(message, "hex"))), delta);
  }
});
