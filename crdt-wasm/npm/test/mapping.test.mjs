// The table of values in `docs/guides/rust/documents.md`. `crdt-sync/tests/drive/mapping.rs` is the other half: each reads what the other wrote.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { createDoc, createSeed, t } from "crdt-wasm";

const vectors = JSON.parse(readFileSync(new URL("../../../crdt-sync/tests/vectors/mapping.json", import.meta.url)));
const registers = { zoom: 2, nanos: 2n ** 64n - 1n, bytes: Uint8Array.of(1, 2), pair: [-1, true], empty: undefined };
const schema = {
  ...Object.fromEntries(Object.keys(registers).map((name) => [name, t.lwwRegister()])),
  shapes: t.orSet(),
  sizes: t.wholeMap(t.text(), { keys: "number" }),
  names: t.wholeMap(t.wholeList(t.text())),
  pages: t.tree(t.text()),
  file: t.wholeJson(),
};
const ring = { Ring: { id: 1, radius: 12, name: null } };
const pages = { root: [{ id: "00000000000000000000000000000001:1", data: "", children: [] }], bin: [], strays: [] };
const data = { ...registers, shapes: ["Dot", ring], sizes: { 12: "large" }, names: {}, pages, file: { at: 1e18 } };

test("a page reads, prints, finds and removes what Rust wrote", () => {
  const doc = createDoc({ schema, initial: Buffer.from(vectors.rust, "base64") });
  const [{ shapes, sizes }, bytes] = [doc.root, doc.encode()];
  assert.deepEqual(doc.snapshot(), data);
  assert.equal(JSON.parse(JSON.stringify(doc)).nanos, "18446744073709551615");
  doc.assign(structuredClone(data));
  assert.deepEqual(doc.encode(), bytes);
  shapes.add(ring);
  doc.assign({ sizes: { 12: "very large" } });
  assert.deepEqual([shapes.has(ring), shapes.size, sizes.has(12), sizes.snapshot()], [true, 2, true, { 12: "very large" }]);
  doc.assign({ shapes: [], sizes: {} });
  assert.deepEqual([shapes.size, sizes.size], [0, 0]);
});

test("Rust is tested with what a page writes", () => {
  const seed = { zoom: 1.5, names: { a: ["x", "y"], b: [] }, pages: { root: [{ data: "Welcome" }] }, file: { size: [8, 6] } };
  assert.deepEqual([data, seed].map((it) => Buffer.from(createSeed(schema, it).subarray(2, -8)).toString("base64")), [vectors.page, vectors.seed]);
});
