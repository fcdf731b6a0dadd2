// What the most common edits cost in instructions of the wasm for pages. Unlike a time, the count is the same in each run.
// The bounds are for the optimised build, which `cargo xtask wasm` makes.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDeltaCodec, createDoc, t, takeBlocks, takeInstructions } from "./growth/meter.mjs";

/** The most instructions, and for some rows the most blocks of the package's JavaScript. */
const BOUNDS = {
  "a keystroke, with the codec and its merge at a second replica": { instructions: 117_000, blocks: 365 },
  "a new item by push": { instructions: 82_000 },
  "a new item from data": { instructions: 152_000 },
  "a frame that drags 200 shapes, with undo and onChange": { instructions: 73_000_000 },
};

const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));

/** The cost of some steps for each of so many units, with all that they put off to microtasks. */
async function costOf(count, step, units = count) {
  const settled = () => new Promise(setImmediate);
  await settled();
  takeInstructions();
  takeBlocks();
  let sum = 0;
  for (let nth = 0; nth < count; nth++) {
    step(nth);
    await settled();
    // The meter counts modulo 2³², so it is read after each step.
    sum += takeInstructions();
  }
  return { instructions: sum / units, blocks: takeBlocks(true, false) / units };
}

function bounded(what, measure) {
  test(what, async (context) => {
    const cost = await measure();
    for (const [unit, bound] of Object.entries(BOUNDS[what])) {
      const count = Math.round(cost[unit]);
      const line = `${count.toLocaleString("en")} ${unit}, and the bound is ${bound.toLocaleString("en")}`;
      context.diagnostic(line);
      assert.ok(count > 0 && count <= bound, line);
    }
  });
}

bounded("a keystroke, with the codec and its merge at a second replica", async () => {
  const options = { schema: { body: t.text() }, documentId: "d" };
  const here = createDoc(options);
  const there = createDoc({ ...options, initial: here.encode() });
  const sender = createDeltaCodec();
  const receiver = createDeltaCodec();
  here.onDelta((delta) => there.merge(receiver.unpack(sender.pack(delta))));
  // Somebody types nine letters and takes one back, and goes to another place after 200 keys.
  let [text, at] = ["", 0];
  const press = (nth) => {
    if (nth % 200 === 0) at = (nth * 7_919) % (text.length + 1);
    const [from, count, letter] = nth % 10 < 9 ? [at++, 0, "some words "[nth % 11]] : [--at, 1, ""];
    here.root.body.splice(from, count, letter);
    text = text.slice(0, from) + letter + text.slice(from + count);
  };
  await costOf(1_000, press);
  const cost = await costOf(1_000, (nth) => press(1_000 + nth));
  assert.equal(there.root.body.toString(), text);
  return cost;
});

/** The cost of each card, if one edit fills a list. */
async function costOfCard(fill) {
  const card = t.struct({ title: t.lwwRegister(), done: t.ewFlag(), rank: t.lwwRegister() });
  const doc = createDoc({ schema: { cards: t.list(card) }, documentId: "d" });
  const all = times(2_000, (rank) => ({ title: `What to do about card ${rank}`, done: rank % 2 === 0, rank }));
  const cost = await costOf(1, () => doc.edit(() => fill(doc.root.cards, all)), all.length);
  assert.deepEqual(doc.root.cards.snapshot(), all);
  return cost;
}

bounded("a new item by push", () =>
  costOfCard((cards, all) => {
    for (const { title, done, rank } of all) {
      cards.push((card) => {
        card.title.set(title);
        card.done.set(done);
        card.rank.set(rank);
      });
    }
  }),
);

bounded("a new item from data", () => costOfCard((cards, all) => cards.assign(all)));

bounded("a frame that drags 200 shapes, with undo and onChange", async () => {
  const [FRAMES, MOVED] = [10, 200];
  const shape = t.struct({ x: t.lwwRegister(), y: t.lwwRegister(), label: t.text(), tags: t.wholeList(t.lwwRegister()) });
  const doc = createDoc({ schema: { shapes: t.wholeList(shape) }, documentId: "d" });
  const { shapes } = doc.root;
  const all = times(1_000, (at) => ({ x: 1_000 + at, y: at / 4, label: `Shape ${at}`, tags: ["a", `t${at % 7}`] }));
  shapes.assign(all);
  const history = doc.undo({ captureMs: Infinity });
  const heard = new Set();
  let frame = 0;
  doc.onChange(() => heard.add(frame));
  const drag = () => {
    frame++;
    doc.edit(() => {
      for (let at = 0; at < MOVED; at++) {
        const moved = shapes.at(at);
        moved.x.set(frame);
        moved.y.set(frame);
      }
    });
    assert.equal(shapes.at(MOVED - 1).x.value, frame);
  };
  // The first frame also reads the list.
  await costOf(1, drag);
  const cost = await costOf(FRAMES, drag);
  assert.ok(times(frame, (nth) => nth + 1).every((each) => heard.has(each)));
  assert.deepEqual(shapes.snapshot(), all.map((data, at) => (at < MOVED ? { ...data, x: frame, y: frame } : data)));
  assert.ok(history.undo());
  assert.deepEqual(shapes.snapshot(), all);
  return cost;
});
