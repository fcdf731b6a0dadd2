// An edit of any size reaches listeners, readers and stores whole, by each way that it can take.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { broadcast } from "crdt-wasm/connect";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { chance } from "./chance.mjs";
import { until } from "./help.mjs";

const schema = {
  begun: t.pnCounter(),
  ended: t.pnCounter(),
  body: t.text(),
  files: t.lwwMap(),
  cards: t.list(t.struct({ title: t.text() })),
};
const options = { schema, documentId: "atomic" };
const times = (count, f) => Array.from({ length: count }, (_, nth) => f(nth));

/** Each writes about so many bytes, in some calls. */
const WRITES = [
  ({ body }, bytes, calls) => times(calls, () => body.insert(body.length, "x".repeat(bytes / calls))),
  ({ files, begun }, bytes, calls) => times(calls, (nth) => files.set(`${begun.value}/${nth}`, "x".repeat(bytes / calls))),
  ({ cards }, bytes, calls) => times(calls, () => cards.push({ title: "x".repeat(bytes / calls) })),
  ({ cards }, bytes, calls) => cards.assign(times(calls, () => ({ title: "y".repeat(bytes / calls) }))),
];

/** One size each for a datagram, for a record, above the dots of a record, and above its bytes. */
const SIZES = [100, 30_000, 70_000, 270_000];

function editAtRandom(doc, below, least, origin) {
  const { root } = doc;
  const write = WRITES[below(WRITES.length)];
  const edit = () => {
    root.begun.increment();
    write(root, least + below(least / 2), 2 + below(30));
    root.ended.increment();
  };
  doc.edit(edit, { origin });
}

const lengthOf = (texts) => texts.reduce((sum, text) => sum + text.length, 0);

/** Differs between any two states within the edits above. */
function outline(doc) {
  const { begun, ended, body, files, cards } = doc.snapshot();
  return [begun, ended, body.length, lengthOf(Object.values(files)), lengthOf(cards.map(({ title }) => title))].join();
}

/** Links two documents. The second one is read after each frame. */
function link(from, to, look, path) {
  const [left, right] = portPair(path);
  connect(from, left);
  const open = (receive) => right.open((frame) => (receive(frame), frame && look()));
  const { status } = connect(to, { ...right, open });
  return until(() => status.snapshot().state === "synced");
}

/** Each way connects a writer with a reader, and may return more documents to dispose of. */
const WAYS = {
  "a stream": (writer, reader, look) => link(writer, reader, look),
  datagrams: (writer, reader, look) => link(writer, reader, look, { lossy: { loss: 0, repeat: 0.1, delayMs: 3, seed: 1 } }),
  async "a replica in between"(writer, reader, look) {
    const between = createDoc(options);
    await Promise.all([link(writer, between, look), link(between, reader, look)]);
    return [between];
  },
  async "the channel of tabs"(writer, reader) {
    const links = [writer, reader].map((doc) => connect(doc, broadcast()));
    await until(() => links.every(({ status }) => status.snapshot().state === "synced"));
  },
  "onDelta and merge": (writer, reader, look) => void writer.onDelta((bytes) => (reader.merge(bytes), look())),
};

for (const [seed, [way, join]] of Object.entries(WAYS).entries()) {
  test(`an edit of any size arrives whole through ${way}`, async () => {
    const below = chance(seed);
    const [writer, reader] = [await openDoc({ ...options, store: memoryStore() }), createDoc(options)];
    const [made, seen] = [[outline(writer)], new Set()];
    const look = () => void seen.add(outline(reader));
    const others = (await join(writer, reader, look)) ?? [];
    try {
      reader.subscribe(look);
      for (const least of [...SIZES, SIZES[below(4)], SIZES[below(4)]]) {
        editAtRandom(writer, below, least);
        made.push(outline(writer));
        if (made.length <= SIZES.length + 1) await until(() => seen.has(made.at(-1)));
      }
      await until(() => seen.has(made.at(-1)));
      assert.deepEqual([...seen].filter((state) => !made.includes(state)), []);
    } finally {
      await Promise.all([writer, reader, ...others].map((doc) => doc.dispose()));
    }
  });
}

test("a store that stops after any write has whole edits", async () => {
  const [below, writes, memory] = [chance(7), [], memoryStore()];
  const append = (kept, rows) => (writes.push(rows), kept.append(rows));
  const store = { open: (id) => memory.open(id).then((kept) => ({ ...kept, append: (rows) => append(kept, rows) })) };
  const writer = await openDoc({ ...options, store });
  const made = [outline(writer)];
  for (const least of SIZES.toReversed()) {
    editAtRandom(writer, below, least);
    made.push(outline(writer));
    await writer.edit(() => {}).stored;
  }
  await writer.dispose();
  const seen = new Set();
  for (let count = 0; count <= writes.length; count++) {
    const crashed = memoryStore();
    const kept = await crashed.open(options.documentId);
    for (const rows of writes.slice(0, count)) await kept.append(rows);
    const reopened = await openDoc({ ...options, store: crashed });
    seen.add(outline(reopened));
    await reopened.dispose();
  }
  assert.deepEqual([...seen], made);
});

test("onDelta gives an edit that fits no record with its origin, and without the rest of the document", async () => {
  const [writer, heard] = [createDoc(options), []];
  writer.root.files.set("old", "x".repeat(400_000));
  const reader = createDoc({ ...options, initial: writer.encode() });
  writer.onDelta((bytes, origin) => heard.push({ bytes, origin }));
  writer.edit(() => times(10, () => writer.root.body.insert(0, "x".repeat(10_000))), { origin: "paste" });
  await until(() => heard.length > 0);
  writer.edit(() => writer.root.body.insert(0, "!"), { origin: "key" });
  await until(() => heard.at(-1).origin === "key");
  assert.deepEqual(heard.map(({ origin }) => origin), ["paste", "key"]);
  assert.ok(heard[0].bytes.length < 110_000, `${heard[0].bytes.length} bytes`);
  assert.deepEqual(reader.merge(heard[1].bytes), { grew: false, waiting: 1 });
  assert.deepEqual(reader.merge(heard[0].bytes), { grew: true, waiting: 0 });
  assert.equal(outline(reader), outline(writer));
});

test("a large edit does not take the origin of the edit that follows it", async () => {
  const doc = createDoc({ schema: { body: t.text(), count: t.counter() }, documentId: "d" });
  const heard = [];
  doc.onDelta((delta, origin) => delta.length > 1_000 && heard.push(origin));
  doc.edit(() => doc.root.body.insert(0, "x".repeat(100_000)), { origin: "paste" });
  doc.edit(() => doc.root.count.increment(), { origin: "skip" });
  await new Promise(setImmediate);
  assert.deepEqual(heard, [undefined]);
  doc.dispose();
});
