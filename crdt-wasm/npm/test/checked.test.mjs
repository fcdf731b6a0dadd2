// The bytes that a document hands out have a checksum. Without one, a flipped bit could remove the items of others.
import assert from "node:assert/strict";
import { test } from "node:test";

import { copyOf, createDoc, createSeed, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

const options = { schema: { cards: t.wholeList(t.lwwRegister()) }, documentId: "board" };
const REFUSED = { code: /^(BAD_BYTES|UNSUPPORTED_FORMAT)$/ };

/** The bytes with each of their bits flipped, and cut off at each length. */
function* damaged(bytes) {
  for (let bit = 0; bit < 8 * bytes.length; bit++) yield bytes.with(bit >> 3, bytes[bit >> 3] ^ (1 << (bit & 7)));
  for (let length = 0; length < bytes.length; length++) yield bytes.subarray(0, length);
}

for (const [name, bytesOf] of Object.entries({
  encode: (doc) => doc.encode(),
  deltaSince: (doc, _, empty) => doc.deltaSince(empty.version()),
  copyOf: (doc) => copyOf(doc),
  "an exact copy": (doc) => copyOf(doc, { hidden: true }),
  "a seed": (doc) => createSeed(options.schema, doc.snapshot()),
  "a version": async (_, versions) => versions.encode((await versions.save()).id),
  "the copy of a view": async (_, versions) => copyOf(await versions.view((await versions.save()).id)),
})) {
  test(`damaged bytes of ${name} are refused, and change nothing`, async () => {
    using doc = createDoc(options);
    using reader = createDoc(options);
    doc.assign({ cards: ["tea", "milk"] });
    const versions = await openVersions(doc, { store: memoryStore() });
    const bytes = await bytesOf(doc, versions, reader);

    for (const bad of damaged(bytes)) {
      for (const replica of [reader, doc]) assert.throws(() => replica.merge(bad), REFUSED);
      await assert.rejects(versions.view(bad), REFUSED);
    }
    assert.deepEqual(reader.inspect().seen, {});
    reader.merge(bytes);
    assert.deepEqual(reader.snapshot(), doc.snapshot());
  });
}
