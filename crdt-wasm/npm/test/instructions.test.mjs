// What the most common edits cost in instructions of the wasm for pages. Unlike a time, the count is the same in each run.
// The bounds are for the optimised build, which `cargo xtask wasm` makes.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { createDeltaCodec, createDoc, memoryStore, openDoc, t, takeBlocks, takeInstructions } from "./growth/meter.mjs";

/** The most instructions, and the most blocks of the package's JavaScript. */
const BOUNDS = {
  "a keystroke, with the codec and its merge at a second replica": { instructions: 117_000, blocks: 365 },
  "a new card by push": { instructions: 20_000, blocks: 175 },
  "a new card from data": { instructions: 20_000, blocks: 95 },
  "a new card by push, with a store and a subscriber": { instructions: 60_000, blocks: 210 },
  "a card that is loaded and read": { instructions: 50_000, blocks: 160 },
  "a new shape in a list, with undo and onChange": { instructions: 56_000, blocks: 160 },
  "a new shape whose changes the listener reads": { instructions: 100_000, blocks: 1_800 },
  "a new shape in a map": { instructions: 110_000, blocks: 320 },
  "a new shape in a tree": { instructions: 110_000, blocks: 320 },
  "a new shape in JSON": { instructions: 110_000, blocks: 320 },
  "a write of a drag in a list, with undo and onChange": { instructions: 23_000, blocks: 90 },
  "the same if the listener reads every change": { instructions: 30_000, blocks: 270 },
  "a write of a drag in a map": { instructions: 45_000, blocks: 150 },
  "a write of a drag in JSON": { instructions: 60_000, blocks: 180 },
  "a write of a drag that a second replica merges": { instructions: 66_000, blocks: 185 },
  "a paragraph with a bold word, of many that are set in italics": { instructions: 8_000, blocks: 1 },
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

/** What the allocator costs depends on what was freed before. So each row is counted in a process of its own. */
function bounded(what, measure) {
  const { ROW } = process.env;
  if (ROW === what) setImmediate(async () => process.stdout.write(JSON.stringify(await measure())));
  if (ROW) return;

  test(what, (context) => {
    const cost = JSON.parse(execFileSync(process.execPath, ["--no-opt", "--no-maglev", fileURLToPath(import.meta.url)], { env: { ...process.env, ROW: what } }));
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

const card = t.struct({ title: t.lwwRegister(), done: t.ewFlag(), rank: t.lwwRegister() });
const WITH_CARDS = { schema: { cards: t.list(card) }, documentId: "d" };
const cards = times(16_000, (rank) => ({ title: `What to do about card ${rank}`, done: rank % 2 === 0, rank }));

function pushCards(doc) {
  doc.edit(() => {
    for (const { title, done, rank } of cards) {
      doc.root.cards.push((item) => {
        item.title.set(title);
        item.done.set(done);
        item.rank.set(rank);
      });
    }
  });
}

/** The cost of each card, if one edit fills a list. */
async function costOfCard(doc, fill) {
  const cost = await costOf(1, () => fill(doc), cards.length);
  assert.deepEqual(doc.root.cards.snapshot(), cards);
  return cost;
}

bounded("a new card by push", () => costOfCard(createDoc(WITH_CARDS), pushCards));
bounded("a new card from data", () => costOfCard(createDoc(WITH_CARDS), (doc) => doc.root.cards.assign(cards)));

bounded("a new card by push, with a store and a subscriber", async () => {
  const doc = await openDoc({ ...WITH_CARDS, store: memoryStore() });
  doc.root.cards.subscribe(() => {});
  const cost = await costOfCard(doc, () => (pushCards(doc), doc.version()));
  doc.dispose();
  return cost;
});

bounded("a card that is loaded and read", async () => {
  const doc = createDoc(WITH_CARDS);
  doc.root.cards.assign(cards);
  const initial = doc.encode();

  let shown;
  const cost = await costOf(1, () => (shown = createDoc({ ...WITH_CARDS, initial }).root.cards.snapshot()), cards.length);
  assert.deepEqual(shown, cards);
  return cost;
});

const FRAMES = 60;
const MOVED = 200;
const WRITES = 2 * MOVED * FRAMES;

const shapes = times(4_000, (at) => ({ x: 1_000 + at, y: at / 4, label: `Shape ${at}`, tags: ["a", `t${at % 7}`] }));
const shapesByKey = Object.fromEntries(shapes.map((data, at) => [`s${at}`, data]));
const shape = t.struct({ x: t.lwwRegister(), y: t.lwwRegister(), label: t.text(), tags: t.wholeList(t.lwwRegister()) });

function moveShape({ x, y }, to) {
  x.set(to);
  y.set(to);
}

/** The same shapes in each kind of container. */
const IN_LIST = { type: t.wholeList(shape), data: shapes, move: (field, at, to) => moveShape(field.at(at), to) };
const IN_MAP = { type: t.wholeMap(shape), data: shapesByKey, move: (field, at, to) => moveShape(field.get(`s${at}`), to) };
const IN_TREE = { type: t.tree(shape), data: { root: shapes.map((data) => ({ data, children: [] })) } };
const IN_JSON = { type: t.wholeJson(), data: shapesByKey, move: (field, at, to) => ["x", "y"].forEach((name) => field.setIn([`s${at}`, name], to)) };

/** A document with undo and a listener. `heard` counts the batches, or their changes if the listener reads those. */
function boardOf({ type, move }, { readsChanges = false, initial } = {}) {
  const doc = createDoc({ schema: { shapes: type }, documentId: "d", initial });
  const field = doc.root.shapes;
  const drag = (frame) => doc.edit(() => times(MOVED, (at) => move(field, at, -1 - frame)));
  const board = { doc, field, drag, history: doc.undo({ captureMs: Infinity }), heard: 0 };
  doc.onChange((batch) => (board.heard += readsChanges ? batch.changes.length : 1));
  return board;
}

/** The cost of each shape, if one edit fills a board. */
async function costOfShape(container, readsChanges) {
  const board = boardOf(container, { readsChanges });
  const cost = await costOf(1, () => board.field.assign(container.data), shapes.length);
  assert.ok(readsChanges ? board.heard > shapes.length : board.heard === 1);
  assert.equal(JSON.stringify(board.field).split('"label"').length - 1, shapes.length);
  return cost;
}

bounded("a new shape in a list, with undo and onChange", () => costOfShape(IN_LIST));
bounded("a new shape whose changes the listener reads", () => costOfShape(IN_LIST, true));
bounded("a new shape in a map", () => costOfShape(IN_MAP));
bounded("a new shape in a tree", () => costOfShape(IN_TREE));
bounded("a new shape in JSON", () => costOfShape(IN_JSON));

/** The cost of each write of a drag, with the undo that takes all of it back. */
async function costOfDrag(container, readsChanges) {
  const board = boardOf(container, { readsChanges });
  board.field.assign(container.data);
  board.history.endStep();
  board.heard = 0;

  const cost = await costOf(FRAMES + 1, (frame) => (frame < FRAMES ? board.drag(frame) : board.history.undo()), WRITES);
  assert.equal(board.heard, (FRAMES + 1) * (readsChanges ? 2 * MOVED : 1));
  assert.deepEqual(JSON.parse(JSON.stringify(board.field)), container.data);
  return cost;
}

bounded("a write of a drag in a list, with undo and onChange", () => costOfDrag(IN_LIST));
bounded("the same if the listener reads every change", () => costOfDrag(IN_LIST, true));
bounded("a write of a drag in a map", () => costOfDrag(IN_MAP));
bounded("a write of a drag in JSON", () => costOfDrag(IN_JSON));

bounded("a write of a drag that a second replica merges", async () => {
  const here = boardOf(IN_LIST);
  here.field.assign(shapes);
  const there = boardOf(IN_LIST, { initial: here.doc.encode() });
  const deltas = [];
  await new Promise(setImmediate);
  here.doc.onDelta((delta) => deltas.push(delta));
  await costOf(FRAMES, here.drag);

  const cost = await costOf(deltas.length, (nth) => there.doc.merge(deltas[nth]), WRITES);
  assert.equal(there.field.at(MOVED - 1).y.value, -FRAMES);
  assert.equal(there.heard, FRAMES);
  return cost;
});

bounded("a paragraph with a bold word, of many that are set in italics", async () => {
  const { body } = createDoc({ schema: { body: t.richText() }, documentId: "d" }).root;
  body.insert(0, `${"some words ".repeat(9)}\n`.repeat(1_000));
  times(1_000, (nth) => body.mark(100 * nth + 5, 100 * nth + 10, "bold", true));

  const cost = await costOf(1, () => body.mark(0, body.length, "italic", true), 1_000);
  assert.equal(JSON.stringify(body.snapshot()).split('"italic"').length - 1, 3_000);
  return { ...cost, blocks: Math.ceil(cost.blocks) };
});
