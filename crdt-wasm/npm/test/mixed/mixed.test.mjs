// The real package and relay of the last release, linked with today's.
// `RELEASE` is its commit, `RELEASE_CHECKOUT` a checkout in which both are built, and `CRDT_RELAY` today's relay.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { portPair } from "crdt-wasm/testing";

import { startRelay, startVoters } from "../browser/relay.mjs";
import { forSeeds } from "../plain/data.mjs";
import { loadCheckout, meet, stateOf } from "../releases/checkout.mjs";
import { dataOf, documentId, editAll, schemaOf } from "../releases/sample.mjs";
import { until } from "../wait.mjs";

const { RELEASE, RELEASE_CHECKOUT, CRDT_RELAY } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT && CRDT_RELAY, "set RELEASE, RELEASE_CHECKOUT and CRDT_RELAY");
const old = await loadCheckout(RELEASE_CHECKOUT);
const today = { ...(await loadCheckout(join(import.meta.dirname, "../../../.."))), relay: CRDT_RELAY };

const LONG = { within: 60_000 };
const [folder, docs] = [mkdtempSync(join(tmpdir(), "crdt-mixed-")), []];
afterEach(() => Promise.all(docs.splice(0).map((doc) => doc.dispose())));
after(() => rmSync(folder, { recursive: true }));

/** A document of one version, with the fields that both know. */
async function open(version, options) {
  docs.push(await version.openDoc({ schema: schemaOf(version.t, Object.keys(old.t)), documentId, store: version.memoryStore(), ...options }));
  return docs.at(-1);
}

const same = (a, b) => until(() => isDeepStrictEqual(dataOf(a), dataOf(b)), "both have the same data");

test(`a relay of ${RELEASE} is upgraded, then its client, and the edits that were not sent arrive`, async (context) => {
  const relay = await startRelay("", old.relay);
  context.after(relay.stop);
  const doc = await open(old, { store: old.fileStore(folder) });
  const first = old.link(doc, relay);
  await editAll(doc, 0).stored;
  await until(() => doc.status.snapshot().unacked === 0);
  first.close();
  await relay.kill();
  await relay.start(today.relay);
  const reader = await open(today);
  today.link(reader, relay);
  await same(reader, doc);

  await editAll(doc, 1).stored;
  const data = dataOf(doc);
  assert.notDeepEqual(dataOf(reader), data);
  await doc.dispose();
  const upgraded = await open(today, { store: today.fileStore(folder) });
  today.link(upgraded, relay);
  await same(reader, upgraded);
  assert.deepEqual(dataOf(reader), data);
});

test(`${RELEASE} edits JSON along, and passes whole JSON on`, () =>
  forSeeds(10, (make) => {
    const [older, newer] = [old.createDoc({ schema: { x: old.t.json() }, documentId }), today.createDoc({ schema: { x: today.t.json(), y: today.t.wholeJson() }, documentId })];
    docs.push(older, newer);
    for (let round = 0; round < 6; round += 1) {
      for (const doc of [older, newer]) doc.root.x.assign(make.vary("json", doc.snapshot().x));
      newer.root.y.assign(make.vary("wholeJson", newer.snapshot().y));
      meet(older, newer);
      assert.deepEqual([older.snapshot().x, stateOf(older)], [newer.snapshot().x, stateOf(newer)]);
    }
  }));

for (const [name, server] of [["today's relay", today], [`the relay of ${RELEASE}`, old]]) {
  test(`old and new clients share edits, tokens and presence through ${name}`, async (context) => {
    const relay = await startRelay("", server.relay);
    context.after(relay.stop);
    const [a, b] = [await open(old), await open(today)];
    // Edits before the link travel in a repair, later ones in pushes.
    editAll(a, 0);
    editAll(b, 1);
    old.link(a, relay);
    today.link(b, relay);
    await same(a, b);
    for (const [from, to, round] of [[a, b, 2], [b, a, 3]]) {
      const session = from.session();
      await session.edit(() => void editAll(from, round), LONG);
      assert.ok((await to.session(await session.token()).read("eventual", LONG, () => to.root.orSet.has(`kept ${round}`))).value);
    }
    await same(a, b);
    const presences = [old.openPresence(a), today.openPresence(b)];
    for (const presence of presences) presence.set("here");
    await until(() => presences.every((presence) => presence.snapshot().length === 1));
    // Newcomers of both versions see all without waiting for a beat: at the relay, and behind a client of each version.
    for (const [version, host] of [old, today].flatMap((version) => [undefined, a, b].map((host) => [version, host]))) {
      const doc = await open(version);
      const [near, far] = portPair();
      if (host) (host === a ? old : today).connect(host, far);
      const link = host ? version.connect(doc, near) : version.link(doc, relay);
      await until(() => link.status.snapshot().state === "synced");
      presences.push(version.openPresence(doc));
      presences.at(-1).set("new");
      await until(() => presences.every((presence) => presence.snapshot().length === presences.length - 1), "all see each other", 8_000);
    }
    presences.splice(2).forEach((presence) => presence.close());
    await until(() => presences.every((presence) => presence.snapshot().length === 1), "the newcomers have left", 8_000);

    // The last release ignores a state of this size, and its links go on.
    presences[1].set("x".repeat(250_000));
    presences[1].set("small again");
    await until(() => presences[0].snapshot()[0]?.state === "small again", "the next state arrives", 8_000);
  });
}

test("three voters are upgraded one by one while commits run, and each commit has its own place", async (context) => {
  const { relays, voters } = await startVoters(old.relay);
  let isRunning = true;
  context.after(() => Promise.all(relays.map((relay) => relay.stop())));
  const [answered, refused, counts] = [new Map(), [], [0, 0, 0]];

  /** Each commit notes how many it has seen before it. */
  async function commitOn(version, at) {
    const doc = await open(version, { voters });
    version.link(doc, relays[at]);
    for (let round = 0; isRunning; round++) {
      const name = `${at} ${round}`;
      const take = () => {
        doc.root.red.set(name, doc.root.red.size);
        return doc.root.red.get(name);
      };
      try {
        answered.set(name, await doc.commit(take, { within: 5_000 }));
        counts[at]++;
      } catch (error) {
        if (error.code === "NOT_YET") refused.push(name);
        else if (error.code !== "UNKNOWN") throw error;
      }
    }
    return doc;
  }

  /** Waits until each client has made three more commits, except the one whose relay is down. */
  function progress(down) {
    const before = [...counts];
    return until(() => counts.every((count, at) => at === down || count >= before[at] + 3), `commits go on from ${before}`, 120_000);
  }

  async function upgrade() {
    await progress();
    for (const [at, relay] of relays.entries()) {
      await relay.kill();
      await progress(at);
      await relay.start(today.relay);
      await progress();
    }
  }

  const [, ...clients] = await Promise.all([upgrade().finally(() => (isRunning = false)), ...[old, today, old].map(commitOn)]);
  for (const doc of clients) {
    const { value: places } = await doc.readAt("linearizable", LONG, doc.root.red.snapshot);
    assert.deepEqual(Object.values(places).sort((a, b) => a - b), Object.keys(places).map((_, at) => at));
    for (const [name, place] of answered) assert.equal(places[name], place, name);
    for (const name of refused) assert.ok(!(name in places), name);
  }
  context.diagnostic(`${answered.size} commits answered, ${refused.length} refused`);
});

test(`a client of ${RELEASE} fetches a large document, is held at the quota, and deletes`, async (context) => {
  const relay = await startRelay("document_bytes_max = 3_050_000\n", today.relay);
  context.after(relay.stop);
  const [writer, other] = await Promise.all([old, today].map((version) => open(version, { schema: { values: version.t.lwwMap() } })));
  const value = "x".repeat(100_000);
  for (let key = 0; key < 30; key++) other.root.values.set(`${key}`, value);
  today.link(other, relay);
  await until(() => other.status.snapshot().server === "synced");
  old.link(writer, relay);
  await until(() => writer.root.values.size === 30);
  writer.root.values.set("more", value);
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  assert.deepEqual([writer.status.snapshot().unacked, other.root.values.has("more")], [1, false]);
  writer.root.values.delete("0");
  await until(() => other.root.values.has("more") && writer.status.snapshot().unacked === 0);
});

test(`a document of a lone relay of ${RELEASE} gets commits, and its old client goes on`, async (context) => {
  const relay = await startRelay("", old.relay);
  context.after(relay.stop);
  const [a, b] = [await open(old), await open(today)];
  editAll(a, 0);
  old.link(a, relay);
  today.link(b, relay);
  await same(a, b);
  const commit = (name) => b.commit(() => b.root.red.set(name, 1), LONG);
  await relay.kill();
  await relay.start(today.relay);
  await until(() => b.status.snapshot().server === "synced");
  await commit("first");
  editAll(a, 1);
  await commit("second");
  const late = await open(old);
  old.link(late, relay);
  await until(() => a.root.red.size === 2 && late.root.red.size === 2);
  await same(a, b);
  await same(late, b);
  assert.equal(a.health().violations, 0);
});

test(`a page of ${RELEASE} reads the grants to many visitors, and waits for the causes of a short first delta`, async () => {
  const make = ({ createDoc, t }, initial) => {
    docs.push(createDoc({ schema: { stock: t.boundedCounter() }, documentId, initial }));
    return docs.at(-1);
  };
  const [bank, page] = [make(today), make(old)];
  bank.root.stock.increment(100);
  for (let n = 1; n <= 40; n++) for (const to of [String(n).padStart(32, "0"), page.replicaId]) assert.ok(bank.root.stock.grant(to, 1));
  assert.ok(bank.root.stock.tryDecrement(5));
  page.merge(stateOf(bank));
  assert.deepEqual([page.root.stock.value, page.root.stock.rights, stateOf(page)], [95, 40, stateOf(bank)]);

  let [saved, visit, sent] = [undefined, bank, undefined];
  for (let n = 0; n < 40; n++) {
    if (saved) page.merge(saved);
    const next = (visit = make(today, (saved = stateOf(visit))));
    sent = new Promise((got) => next.onDelta(got));
    next.root.stock.increment(1);
  }
  assert.ok((await sent).length < 200);
  assert.deepEqual([page.merge(await sent).waiting, page.merge(saved).waiting, page.root.stock.value], [1, 0, 135]);
});
