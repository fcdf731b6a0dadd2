// One `doc.edit` reaches the store and other replicas whole, whatever its function calls in between.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, openDoc, openPresence, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { gated, sleep, until } from "./help.mjs";

const options = { schema: { from: t.pnCounter(), to: t.pnCounter(), other: t.pnCounter(), seats: t.boundedCounter() }, documentId: "d" };
const soon = { within: 50 };
const nothing = () => {};

/** Two ports that hand each frame over within `send`. */
function directPair() {
  const ends = [0, 1].map((here) => ({
    ordered: true,
    early: [],
    send: (frame) => (ends[1 - here].receive ? ends[1 - here].receive(frame) : ends[1 - here].early.push(frame)),
    open(receive) {
      this.receive = receive;
      this.early.splice(0).forEach(receive);
      return () => (this.receive = nothing);
    },
  }));
  return ends;
}

/** A stored document with a peer. `seen` gets the sum of `from` and `to` in every state that the store or the peer has. */
async function watched() {
  const [memory, seen] = [memoryStore(), { store: new Set(), peer: new Set() }];
  const sumOf = ({ root }) => root.from.value + root.to.value;
  const withAppend = (append) => ({ open: (id) => memory.open(id).then((kept) => ({ ...kept, append: (rows) => append(kept, rows) })) });
  const store = withAppend(async (kept, rows) => {
    await kept.append(rows);
    const copy = await openDoc({ ...options, store: withAppend(nothing) });
    seen.store.add(sumOf(copy));
    await copy.dispose();
  });
  const [doc, peer, [left, right]] = [await openDoc({ ...options, store }), createDoc(options), directPair()];
  connect(doc, left);
  connect(peer, right);
  await until(() => doc.status.snapshot().link === "synced");
  peer.onChange(() => seen.peer.add(sumOf(peer)));
  let host;
  const spare = connect(doc, { start: (_, given) => ((host = given), nothing) });
  host.port(portPair()[0]);
  const [presence, history] = [openPresence(doc), doc.undo()];
  await sleep(20);
  return { doc, peer, seen, spare, host, presence, history };
}

/** Moves 5 from one counter to the other, and calls something half way. */
async function staysWhole(call, before = (doc) => doc.edit(() => doc.root.other.increment())) {
  const all = await watched();
  const { doc, peer, seen } = all;
  const earlier = before(doc);
  let answer;
  const receipt = doc.edit(() => {
    doc.root.from.decrement(5);
    answer = (async () => call({ ...all, earlier }))().catch((error) => error);
    doc.root.to.increment(5);
  });
  const { code } = (await answer) ?? {};
  assert.ok([undefined, "ASYNC_EDIT"].includes(code) && !((await answer) instanceof TypeError), String(await answer));
  await receipt.stored;
  await until(() => peer.root.to.value === 5);
  assert.deepEqual(seen, { store: new Set([0]), peer: new Set([0]) });
  await Promise.all([doc.dispose(), peer.dispose()]);
}

const METHODS = {
  edit: ({ doc }) => doc.edit(() => doc.root.other.increment()).stored,
  assign: ({ doc }) => doc.assign({ other: doc.root.other.value + 1 }),
  undo: ({ doc }) => doc.undo(),
  rights: ({ doc }) => doc.rights(doc.root.seats, 1, soon),
  readAt: ({ doc }) => doc.readAt("eventual", soon, nothing),
  readTwice: ({ doc }) => doc.readTwice("eventual", soon, nothing),
  health: ({ doc }) => doc.health(),
  until: ({ doc }) => doc.until(() => true, soon),
  session: ({ doc }) => doc.session().token(),
  onSpan: ({ doc }) => doc.onSpan(nothing),
  onChange: ({ doc }) => doc.onChange(nothing),
  onDelta: ({ doc }) => doc.onDelta(nothing),
  onConflict: ({ doc }) => doc.onConflict(nothing),
  conflicts: ({ doc }) => doc.conflicts(),
  writeAgain: ({ doc }) => doc.writeAgain({ path: [], edit: new Uint8Array() }),
  dismiss: ({ doc }) => doc.dismiss({ path: [], edit: new Uint8Array() }),
  onNotice: ({ doc }) => doc.onNotice(nothing),
  merge: ({ doc, peer }) => doc.merge(peer.encode()),
  connect: ({ doc }) => doc.connect(portPair()[0]),
  reconnect: ({ doc, host }) => {
    host.status({ state: "offline", retryMs: 0 });
    doc.reconnect();
  },
  whenSynced: ({ doc }) => doc.whenSynced(soon),
  toJSON: ({ doc }) => doc.toJSON(),
  presence: ({ doc }) => doc.presence().set("here"),
  inspect: ({ doc }) => doc.inspect(),
  policy: ({ doc }) => doc.policy([{ data: "*", read: ["eventual"], cutOff: "answer" }]).of("a").read(soon, () => {}),
  encode: ({ doc }) => doc.encode(),
  version: ({ doc }) => doc.version(),
  deltaSince: ({ doc, peer }) => doc.deltaSince(peer.version()),
};

const OTHERS = {
  "asks whether an earlier edit is stored": ({ earlier }) => earlier.stored,
  "asks who has an earlier edit": ({ earlier }) => earlier.acked(1, soon),
  "sets the presence": ({ presence }) => presence.set({ busy: true }),
  "undoes an edit": ({ history }) => history.undo(),
  "opens a link": ({ doc }) => connect(doc, portPair()[0]),
  "makes a hub find a port": ({ host }) => host.port(portPair()[0]),
  "closes a link": ({ spare }) => spare.close(),
  "makes a peer send an edit at once": ({ peer }) => {
    peer.root.other.increment();
    peer.encode();
    connect(peer, portPair()[0]);
  },
};

for (const [name, call] of Object.entries(METHODS)) test(`an edit stays whole if it calls ${name}`, () => staysWhole(call));
for (const [name, call] of Object.entries(OTHERS)) test(`an edit stays whole if it ${name}`, () => staysWhole(call));

test("every method of a document is tried above", async () => {
  const doc = await openDoc({ ...options, store: memoryStore() });
  const own = Object.getPrototypeOf(doc);
  const members = [own, Object.getPrototypeOf(own)].flatMap((type) => Object.entries(Object.getOwnPropertyDescriptors(type)));
  const methods = members.filter(([, { value }]) => typeof value === "function").map(([name]) => name);
  // A commit needs voters, and the others begin or end the document.
  assert.deepEqual(methods.filter((name) => !Object.hasOwn(METHODS, name)).sort(), ["commit", "constructor", "constructor", "dispose"]);
  await doc.dispose();
});

test("an edit stays whole if earlier ones have nearly used up the dots of a record", () =>
  staysWhole(nothing, (doc) => {
    for (let count = 1; count < 2 ** 16; count++) doc.root.other.increment();
  }));

test("an edit inside another one counts as stored only when the store has it", async () => {
  const store = gated(memoryStore());
  const doc = await openDoc({ ...options, store });
  const { value: stored } = doc.edit(() => ({ inner: doc.edit(() => doc.root.other.increment()).stored }));
  assert.equal(await Promise.race([stored.inner.then(() => "stored"), sleep(100).then(() => "waits")]), "waits");
  store.release();
  await stored.inner;
  await doc.dispose();
});
