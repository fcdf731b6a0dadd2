// Writers edit inside values that have lost, and inside items that are removed. The changes still add up to the data.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { createDoc, t } from "crdt-wasm";

import { SEED } from "./chance.mjs";
import { copy } from "./events/data.mjs";
import { Editor } from "./events/editor.mjs";
import { Follower } from "./events/follower.mjs";
import { Dice, mockNoise, spell, typeOf } from "./events/shapes.mjs";

const CONTAINERS = ["wholeMap", "map", "list", "wholeList", "tree"];

/** Stands in for a transcript. Random calls may be refused, but only with a code. */
const calls = {
  count() {},
  call({ field }, method, args, run = () => field[method](...args)) {
    try {
      return run();
    } catch (error) {
      if (!error.code || error.code === "POISONED") throw error;
      return undefined;
    }
  },
};

/** Makes only calls with usual values. */
class PlainEditor extends Editor {
  refused() {}
}

/** Plays the history of a seed. Returns how many merges have changed the reader's bytes, but not its data. */
function play(seed) {
  // With only two keys, the writers often choose the same one.
  const dice = Object.assign(new Dice().reset(seed), { text: () => dice.words(3), key: (of) => dice.of(of?.options.keys ? [0, 1] : "ab") });
  const editor = new PlainEditor(dice, calls, { assigns: true, readsEvery: 0 });
  // Only in a whole map do hidden and visible values share their paths.
  const container = (item) => ({ kind: dice.oneIn(2) ? "wholeMap" : dice.of(CONTAINERS), options: {}, item });
  const shape = container(container(dice.shape(dice.below(2), false)));
  const open = () => createDoc({ schema: { all: typeOf(t, shape) }, documentId: "d" });
  const [reader, ...writers] = [open(), open(), open()];
  const follower = new Follower(reader);
  // Without onChange, the wasm reports less.
  const subscriber = open();
  let shown = subscriber.snapshot();
  subscriber.subscribe(() => (shown = subscriber.snapshot()));
  const histories = new Map([reader, ...writers].map((doc) => [doc, doc.undo({ captureMs: 0 })]));

  const top = (doc) => ({ field: doc.root.all, shape });
  const inside = (doc) => editor.find(top(doc), (inner) => inner.item && inner !== shape) ?? top(doc);
  const edits = [
    (doc) => editor.edit(editor.find(top(doc))),
    (doc) => editor.edit(top(doc)),
    (doc) => editor.add(top(doc), "data", 4),
    (doc) => editor.add(inside(doc), "data"),
    (doc) => editor.add(inside(doc), "data"),
    (doc) => calls.call(inside(doc), "clear", []),
    (doc) => histories.get(doc)[dice.of(["undo", "undo", "redo"])](),
  ];

  // Both writers create the same keys. Or they share all items, of which the reader then removes some.
  const data = dice.data(shape);
  const isShared = dice.oneIn(2);
  writers[0].root.all.assign(data);
  if (isShared) writers[1].merge(writers[0].encode());
  else writers[1].root.all.assign(dice.vary(shape, data));
  for (const writer of writers) reader.merge(writer.encode());
  if (isShared) calls.call(top(reader), "clear", []);

  let unseen = 0;
  for (let step = 0; step < 20; step++) {
    const writer = dice.of(writers);
    const [lines, bytes] = [follower.lines().join(), reader.encode().toHex()];
    dice.some(1, 3, () => dice.of(edits)(writer));
    reader.merge(writer.encode());
    if (follower.lines().join() === lines && reader.encode().toHex() !== bytes) unseen += 1;
    if (dice.oneIn(4)) dice.of(edits)(reader);
    if (dice.oneIn(5)) writer.merge(reader.encode());

    const fresh = open();
    const expected = new Follower(fresh);
    fresh.merge(reader.encode());
    subscriber.merge(reader.encode());
    const where = `seed ${seed}, step ${step}, ${spell(shape)}`;
    assert.deepEqual([follower.faults, follower.lines()], [[], expected.lines()], where);
    for (const data of [reader.snapshot(), shown]) assert.deepEqual(copy(data), copy(fresh.snapshot()), where);
    fresh.dispose();
  }
  for (const doc of [reader, subscriber, ...writers]) doc.dispose();
  return unseen;
}

test("edits that a reader cannot see are told only when they come into view", async ({ mock }) => {
  const noise = mockNoise(mock);
  const histories = process.env.SHORT ? 25 : 400;
  let unseen = 0;
  for (let seed = SEED * histories; seed < (SEED + 1) * histories; seed++) {
    noise.reset(seed);
    unseen += play(seed);
    await setImmediate();
  }
  assert.ok(unseen > 2 * histories, `${unseen} merges were not seen`);
});

for (const [kind, data] of Object.entries({ wholeMap: { a: "x" }, map: { a: "x" }, list: ["x"] })) {
  test(`a removal from a ${kind} inside a value that has lost is no change`, () => {
    const schema = { named: t.wholeMap(t.struct({ who: t.lwwRegister(), steps: t[kind](t.text()) })) };
    const [reader, ...writers] = [0, 1, 2].map(() => createDoc({ schema, documentId: "d" }));
    writers.forEach((doc, who) => (doc.root.named.set("k", { who, steps: data }), reader.merge(doc.encode())));
    const heard = [];
    reader.onChange(({ changes }) => heard.push(...changes));

    const loser = writers[1 - reader.snapshot().named.k.who];
    loser.root.named.get("k").steps.clear();
    reader.merge(loser.encode());
    assert.deepEqual(heard, []);
  });
}

test("sweeping what was written in a replaced value is no change", () => {
  const [ada, bob] = [0, 1].map(() => createDoc({ schema: { all: t.wholeMap(t.wholeMap(t.counter())) }, documentId: "d" }));
  ada.root.all.set("k");
  bob.merge(ada.encode());
  bob.root.all.get("k").set("x", 1);
  ada.root.all.set("k", { x: 7 });
  ada.merge(bob.encode());
  bob.merge(ada.encode());

  const heard = [];
  bob.onChange(({ changes }) => heard.push(...changes.map(({ path }) => path.join())));
  const { entries } = ada.inspect();
  ada.root.all.set("other");
  bob.merge(ada.encode());
  assert.ok(ada.inspect().entries < entries);
  assert.deepEqual(heard, ["all"]);
});
