// What each release wrote opens whole, and its programs go on working.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { connect, createDeltaCodec, createDoc, migrate, openDoc, openPresence, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore, splitRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";
import * as textbook from "crdt-wasm/textbook";
import { authorsOf, openVersions } from "crdt-wasm/versions";

import { make, until } from "./help.mjs";
import { readDefaults, WRITER } from "./releases/defaults.mjs";
import { bytesOf, fixture, packedFixtures, placeFiles, RELEASES, writeFiles } from "./releases/fixtures.mjs";
import { readLibrary } from "./releases/library.mjs";
import { openNew, runMigration } from "./releases/migration.mjs";
import { dataOf, documentId, editAll, FIELDS, schemaOf } from "./releases/sample.mjs";
import { EDITS } from "./releases/textbook.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));

const optionsOf = ({ data }) => ({ schema: schemaOf(t, Object.keys(data)), documentId });

/** The store has its data and rights, sends them, and keeps them through new edits and a fold. */
async function worksOn(context, store, expected) {
  const options = optionsOf(expected);
  const [doc, peer] = [await openDoc({ ...options, store }), createDoc(options)];
  context.after(() => Promise.all([doc.dispose(), peer.dispose()]));
  assert.deepEqual(dataOf(doc), expected.data);
  assert.equal(doc.root.boundedCounter.rights, expected.rights);
  const [left, right] = portPair();
  connect(doc, left);
  connect(peer, right);
  await until(() => peer.root.orSet.has("unsent"));
  assert.deepEqual(dataOf(peer), expected.data);
  assert.ok(doc.root.boundedCounter.tryDecrement(expected.rights));
  await editAll(doc, 5).stored;
  await until(() => peer.root.orSet.has("kept 5"));
  await doc.inside.keeper.settled();
  await doc.inside.keeper.fold();
  await doc.dispose();
  const again = await openDoc({ ...options, store });
  assert.deepEqual(dataOf(again), dataOf(peer));
  await again.dispose();
}

for (const release of RELEASES) {
  test(`the fileStore of ${release} opens whole, and sends its unsent edits`, (context) =>
    worksOn(context, fileStore(placeFiles(release, join(folder, release))), fixture(release, "files")));

  test(`the rows of ${release} in an application's own store do so, too`, async (context) => {
    const recorded = fixture(release, "rows");
    const pieces = recorded.pieces.map(bytesOf);
    assert.deepEqual(new Set(pieces.flatMap((piece) => Array.from(splitRows(piece), ([key]) => String.fromCharCode(key[0])))), new Set("dmrs"));
    const kept = await memoryStore().open(documentId);
    for (const piece of pieces) await kept.append(piece);
    await worksOn(context, { open: async () => ({ ...kept, id: bytesOf(recorded.id) }) }, recorded);
  });

  const recorded = fixture(release, "bytes");
  const merged = (...all) => {
    const doc = createDoc(optionsOf(recorded));
    for (const bytes of all) doc.merge(bytesOf(bytes));
    return doc;
  };

  test(`the bytes of encode, version and deltaSince of ${release} merge`, () => {
    assert.deepEqual(dataOf(merged(recorded.whole)), recorded.data);
    assert.deepEqual(dataOf(merged(recorded.since, recorded.half)), recorded.data);
    const half = merged(recorded.half);
    half.merge(merged(recorded.whole).deltaSince(bytesOf(recorded.version)));
    assert.deepEqual(dataOf(half), recorded.data);
  });

  test(`the bytes of onDelta of ${release} merge, in either order`, () => {
    for (const deltas of [recorded.deltas, recorded.deltas.toReversed()]) assert.deepEqual(dataOf(merged(recorded.initial, ...deltas)), recorded.data);
  });

  if (!recorded.token) continue;
  test(`a token and an anchor of ${release} mean what they meant`, async () => {
    const doc = merged(recorded.half);
    const read = (within) => doc.session(recorded.token).read("eventual", { within }, () => dataOf(doc));
    await assert.rejects(read(10), { code: "NOT_YET" });
    doc.merge(bytesOf(recorded.whole));
    assert.deepEqual((await read(30_000)).value, recorded.data);
    assert.equal(doc.root.text.resolve(bytesOf(recorded.anchor.bytes)), recorded.anchor.at);
  });
}

for (const [release, { files }] of packedFixtures("library")) {
  test(`the list of documents and the versions of ${release} open whole in a fileStore`, async () => {
    const store = fileStore(writeFiles(join(folder, `library of ${release}`), files.stored));
    assert.deepEqual(await readLibrary({ openDocuments, openVersions, authorsOf, t }, store, files.expected.fields), files.expected);
  });
}

// The first three releases have neither a codec nor migrations.
for (const release of RELEASES.slice(3)) {
  test(`the packed deltas of ${release} unpack to the very bytes, and merge`, () => {
    const recorded = fixture(release, "packed");
    const [codec, doc] = [createDeltaCodec(), createDoc(optionsOf(recorded))];
    const deltas = recorded.packed.map((message) => codec.unpack(bytesOf(message)));
    assert.deepEqual(deltas, recorded.deltas.map(bytesOf));
    assert.ok(recorded.packed.filter((message, at) => 2 * message.length < recorded.deltas[at].length).length > 10, "they were packed");
    for (const delta of deltas) doc.merge(delta);
    assert.deepEqual(dataOf(doc), recorded.data);
  });

  const [crdt, migration] = [{ createDoc, migrate, t }, fixture(release, "migration")];

  test(`a migration that ${release} has run keeps its result, and does not run again`, () => {
    assert.deepEqual([migration.after.data.title, migration.settled.data.title], ["Plan", "Plan for May!"]);
    for (const { bytes, data } of [migration.after, migration.settled]) {
      const doc = openNew(crdt, bytesOf(bytes));
      assert.deepEqual(dataOf(doc), data);
      assert.equal(runMigration(crdt, doc), false);
      assert.deepEqual(dataOf(doc), data);
    }
  });

  test(`a migration that ${release} and this version both run counts once`, () => {
    const doc = openNew(crdt, bytesOf(migration.before));
    assert.equal(runMigration(crdt, doc), true);
    doc.merge(bytesOf(migration.after.bytes));
    runMigration(crdt, doc);
    assert.deepEqual(dataOf(doc), migration.after.data);
  });
}

// Earlier releases store no defaults, and have no entry `textbook`.
for (const release of RELEASES.slice(RELEASES.indexOf("90405b1"))) {
  for (const [writer, { bytes, data, node }] of Object.entries(fixture(release, "defaults"))) {
    test(`a rich text from the ${writer} of ${release} shows its writer's defaults, whatever the reader's are`, () => {
      const { attrs, content: [text, mention] } = data.body.find(({ content }) => content[0].text === "tea");
      for (const holder of [attrs, text.marks.link, mention.embed]) assert.deepEqual(holder.$defaults, { note: null });

      for (const reader of [WRITER, { note: "draft", author: "Bob" }]) {
        // Blocks do not hold the attributes of the top node.
        const top = writer === "blocksOf" ? reader : node.attrs;
        assert.deepEqual(readDefaults(bytesOf(bytes), reader), { data, node: { ...node, attrs: top } });
      }
    });
  }

  for (const [name, { deltas, states, whole, data }] of Object.entries(fixture(release, "textbook"))) {
    test(`the states and deltas of a textbook ${name} of ${release} merge, in either order`, () => {
      assert.deepEqual(dataOf(textbook[name].decode(bytesOf(whole))), data);
      for (const messages of [states, states.toReversed(), deltas, deltas.toReversed()]) {
        const replica = new textbook[name]();
        for (const message of messages) replica.merge(bytesOf(message));
        assert.deepEqual(dataOf(replica), data);
        assert.equal(replica.merge(bytesOf(whole)), false, "the whole state has nothing more");
      }
    });
  }
}

test("the next release will write every type of field, and every class of the textbook", () => {
  assert.deepEqual(Object.keys(FIELDS).sort(), Object.keys(t).sort());
  assert.deepEqual(Object.keys(EDITS).sort(), Object.keys(textbook).filter((name) => name !== "CrdtError"));
});

test("a delta with a flipped bit does not pass for one without a check", async () => {
  const [doc, other, deltas] = [make(), make(), []];
  doc.onDelta((bytes) => deltas.push(bytes));
  // One bit makes this value four bytes longer, so that it takes in the check.
  doc.root.tags.add(Uint8Array.of(1, 2, 3));
  await until(() => deltas.length > 0);
  const delta = deltas.at(-1);
  for (let bit = 0; bit < 8 * delta.length; bit++) {
    assert.throws(() => other.merge(delta.with(bit >> 3, delta[bit >> 3] ^ (1 << (bit & 7)))), { code: "BAD_BYTES" }, `bit ${bit}`);
  }
  assert.ok(other.merge(delta).grew);
});

test("doc.connect and doc.presence work beside connect and openPresence, also inside an edit", async (context) => {
  const [a, b, [left, right]] = [make(), make(), portPair()];
  context.after(() => [a, b].forEach((doc) => doc.dispose()));
  a.root.stock.increment(3);
  const link = a.edit(() => a.connect(left)).value;
  connect(b, right);
  const [mine, theirs] = [a.presence({ timeoutMs: 60_000 }), openPresence(b)];
  mine.set("a");
  theirs.set("b");
  await until(() => link.status.snapshot().state === "synced" && b.root.stock.value === 3);
  await until(() => mine.snapshot()[0]?.state === "b" && theirs.snapshot()[0]?.state === "a");
  a.dispose();
  for (const use of [() => a.connect(left), () => a.presence()]) assert.throws(use, { code: "DISPOSED" });
});
