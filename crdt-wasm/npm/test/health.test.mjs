// A replica that cannot do its work says so: a full window, voters out of reach, and a store that hangs.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

import { make, schema, until } from "./help.mjs";

const voters = ["11", "22", "33"].map((byte) => byte.repeat(16));
const link = (...docs) => portPair().slice(0, 2).map((port, at) => connect(docs[at], port));

/** A server with the id of a voter. Each write waits for `disk`. */
async function server(at, options, disk = () => {}) {
  const kept = await memoryStore().open("a document");
  const append = async (rows) => (await disk(), kept.append(rows));
  const open = async () => ({ ...kept, id: Buffer.from(voters[at], "hex"), sole: true, append });
  return openDoc({ schema, documentId: "a document", store: { open }, ...options });
}

test("a full window refuses edits until most voters have caught up, and never cuts an edit", async () => {
  const doc = make({ voters, window: 2 });
  doc.root.tags.add("a");
  doc.edit(() => [..."bcd"].forEach((tag) => doc.root.tags.add(tag)));
  assert.throws(() => doc.root.tags.add("e"), { code: "UNAVAILABLE", message: /window/ });
  link(doc, await server(0, { voters }));
  await until(() => doc.status.snapshot().unacked === 0);
  assert.equal(doc.health().takesEdits, false, "one of three is too few");
  link(doc, await server(1, { voters }));
  await until(() => doc.health().takesEdits);
  doc.root.tags.add("f");
  assert.deepEqual(doc.snapshot().tags, [..."abcdf"]);
  for (const window of [0, -1, 1.5, NaN]) assert.throws(() => make({ window }), { code: "OUT_OF_RANGE" });
});

for (const [name, options] of [["as a voter", { voters }], ["without voters", {}]]) {
  test(`the window of a server waits for one other server: ${name}`, async () => {
    const [doc, other] = [await server(0, { ...options, window: 1 }), await server(1, options)];
    link(doc, other);
    doc.root.stock.increment();
    await until(() => doc.status.snapshot().unacked === 0 && doc.health().isWell);
    doc.root.stock.increment();
    assert.equal(doc.health().isWell, false);
    await until(() => doc.health().isWell);
  });
}

test("a write that was refused shows in no snapshot", async () => {
  const doc = make({ voters: [voters[0]], window: 1 });
  const { tags, names } = doc.root;
  const write = (key) => doc.edit(() => (tags.add(key), names.set(key, 1)));
  write("a");
  doc.snapshot();
  for (const refused of [() => tags.add("x"), () => tags.delete("a"), () => names.delete("a")]) assert.throws(refused, { code: "UNAVAILABLE" });
  link(doc, await server(0));
  await until(() => doc.health().takesEdits);
  write("b");
  assert.deepEqual([tags.snapshot(), names.snapshot()], [["a", "b"], { a: 1, b: 1 }]);
});

test("a voter tells its peers that it decides no commits, so that no change of voters relies on it", async () => {
  const [FEATURES_AT, ABSTAINS] = [39, 32];
  const abstains = async (doc) => {
    const frames = [];
    const connection = connect(doc, { ordered: true, send: (frame) => frames.push(frame), open: () => () => {} });
    await until(() => frames.length > 0);
    connection.close();
    return (frames[0][FEATURES_AT] & ABSTAINS) !== 0;
  };
  const docs = [await server(0, { voters }), await server(0), make({ voters })];
  assert.deepEqual(await Promise.all(docs.map(abstains)), [true, false, false]);
});

test("health says who is linked, and whether most voters are", async () => {
  const alone = { isWell: true, isReady: true, takesEdits: true, isStalled: false, violations: 0, linked: [], voters: null };
  assert.deepEqual(make().health(), alone);
  const doc = await server(0, { voters });
  assert.deepEqual(doc.health(), { ...alone, isWell: false, isReady: false, voters: { votes: true, reached: 1, majority: 2, ageMs: null } });
  const links = link(doc, await server(1, { voters }));
  await until(() => doc.health().isWell);
  assert.deepEqual(doc.health().linked, [voters[1]]);
  links.forEach((one) => one.close());
  assert.equal(doc.health().isWell, false);
});

test("a replica is ready once it has the data of its peer, and stays so without it", async () => {
  const [fresh, peer] = [make(), make()];
  peer.root.tags.add("tea");
  const links = link(fresh, peer);
  assert.equal(fresh.health().isWell, true);
  assert.equal(fresh.health().isReady, false);

  await until(() => fresh.health().isReady);
  assert.deepEqual(fresh.snapshot().tags, ["tea"]);
  links.forEach((one) => one.close());
  assert.equal(fresh.health().isReady, true);
});

test("a replica with a server is ready only once it has synced with that", async () => {
  const [fresh, peer, relay] = [make(), make(), make()];
  const [near, far] = portPair();
  connect(fresh, { ...near, server: true });
  link(fresh, peer);
  await until(() => fresh.status.snapshot().lastSyncedMs !== null);
  assert.equal(fresh.health().isReady, false, "a peer may be as empty as this replica");

  connect(relay, far);
  await until(() => fresh.health().isReady);
  assert.equal(fresh.status.snapshot().server, "synced");
});

test("calls end when the store hangs, and work again when it answers", { timeout: 60_000 }, async (context) => {
  let [disk, answer, ahead] = [undefined, undefined, 0];
  const now = performance.now.bind(performance);
  context.mock.method(performance, "now", () => now() + ahead);
  const doc = await server(0, {}, () => disk);
  const [session, soon] = [doc.session(), { within: 20 }];
  await doc.edit(() => doc.root.stock.increment()).stored;
  ahead += 60_000;
  assert.equal(doc.health().isStalled, false, "a store with nothing to do");

  disk = new Promise((resolve) => (answer = resolve));
  const receipt = doc.edit(() => doc.root.stock.increment());
  // Reading at a level sends the edit to the store at once.
  doc.readAt("eventual", soon, () => 1).catch(() => {});
  await new Promise(setImmediate);
  assert.equal(doc.health().isStalled, false);
  ahead += 9_900;
  const calls = [
    doc.readAt("eventual", soon, () => 1),
    doc.until(() => true, soon),
    session.read("eventual", soon, () => 1),
    session.edit(() => doc.root.title.set("stands"), soon),
    session.token(),
    receipt.stored,
    doc.encode(),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: "STORE_STALLED" })));
  await assert.rejects(receipt.acked(1, soon), { code: "UNKNOWN" });
  assert.deepEqual([doc.health().isStalled, doc.health().isWell], [true, false]);

  answer();
  await until(() => !doc.health().isStalled);
  await doc.edit(() => {}).stored;
  assert.equal(doc.health().isWell, true);
  const elsewhere = make().session(await session.token());
  await assert.rejects(elsewhere.read("eventual", soon, () => 1), { code: "NOT_YET" }, "the token names the edit");
  await doc.dispose();
});

test("each call with a time limit is reported once, with what became of it", async () => {
  const [doc, spans, soon] = [make({ voters }), [], { within: 30 }];
  const stop = doc.onSpan((span) => spans.push(span));
  const session = doc.session();
  const { acked } = await session.edit(() => doc.root.stock.increment(), soon);
  assert.equal((await session.read("eventual", soon, () => doc.root.stock.value)).value, 1);
  await assert.rejects(doc.readAt("quorum", soon, () => 0), { code: "NOT_YET" });
  await assert.rejects(acked("majority", soon), { code: "UNKNOWN" });
  for (const caller of [doc, session]) await assert.rejects(caller.commit(() => 0, soon), { code: "NOT_YET" });
  await assert.rejects(doc.until(() => assert.fail("mine"), soon), /mine/);
  stop();
  await doc.readAt("eventual", soon, () => 0);
  const ends = ["edit ok", "read ok", "read NOT_YET", "acked UNKNOWN", "commit NOT_YET", "commit NOT_YET", "until thrown"];
  assert.deepEqual(spans.map(({ name, outcome }) => `${name} ${outcome}`), ends);
  const { asked, achieved, ms } = spans[2];
  assert.deepEqual([asked, achieved, ms >= 25], [["quorum"], ["eventual", "session"], true]);
});

test("the window stays full over a reload under a new id, until the voter has the edits", async (context) => {
  const [kept, options] = [memoryStore(), { voters: [voters[0]] }];
  const store = { open: async (...given) => ({ ...(await kept.open(...given)), id: undefined }) };
  const open = () => openDoc({ ...options, schema, documentId: "a document", store, window: 2 });
  const before = await open();
  for (const tag of "ab") before.root.tags.add(tag);
  const { replicaId } = before;
  await before.dispose();
  const [doc, voter] = [await open(), await server(0, options)];
  context.after(() => Promise.all([doc.dispose(), voter.dispose()]));
  assert.notEqual(doc.replicaId, replicaId);
  assert.throws(() => doc.root.tags.add("c"), { code: "UNAVAILABLE" });
  link(doc, voter);
  await until(() => doc.health().takesEdits);
});
