// The edit of a listener follows the batch that it reacts to: it joins that step, or is not recorded.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { chance } from "./chance.mjs";
import { meet } from "./help.mjs";

const schema = {
  cells: t.lwwMap(),
  body: t.text(),
  cards: t.wholeList(t.struct({ name: t.lwwRegister(), rank: t.lwwRegister() })),
  theirs: t.counter(),
  visits: t.gCounter(),
  total: t.lwwRegister(),
  label: t.lwwRegister(),
  title: t.text(),
  updatedAt: t.lwwRegister(),
};
const make = () => createDoc({ schema, documentId: "listeners" });
const sumOf = (cells) => Object.values(cells).reduce((sum, value) => sum + value, 0);

function keepTotal({ root: { cells, total } }) {
  cells.subscribe(() => total.set(sumOf(cells.snapshot())));
}

function keepTime(doc) {
  let time = 0;
  doc.onChange(({ changes }) => {
    if (changes.some(({ path }) => path[0] !== "updatedAt")) doc.root.updatedAt.set(++time);
  });
}

test("each undo takes back one entry with its total, and a redo brings it back", () => {
  const doc = make();
  const history = doc.undo();
  keepTotal(doc);
  for (const key of ["A1", "A2", "A3"]) {
    doc.root.cells.set(key, 10);
    history.endStep();
  }

  const totals = ["undo", "undo", "undo", "redo"].map((way) => (history[way](), doc.root.total.value));
  assert.deepEqual(totals, [20, 10, 0, 10]);
});

test("what a listener removes comes back with the step that it reacted to", () => {
  const doc = make();
  const { cells, body } = doc.root;
  doc.assign({ cells: { A1: 1 }, body: "a note on A1" });
  const history = doc.undo({ captureMs: 0 });
  cells.subscribe(() => cells.has("A1") || body.assign(""));
  cells.delete("A1");
  assert.equal(body.snapshot(), "");

  history.undo();
  assert.deepEqual([cells.get("A1"), body.snapshot(), history.canUndo], [1, "a note on A1", false]);
});

const UNRECORDED = {
  "a colleague": (doc) => {
    const other = make();
    other.root.theirs.increment();
    meet(doc, other);
  },
  "another origin": (doc) => doc.edit(() => doc.root.theirs.increment(), { origin: "robot" }),
  "a field that is never undone": (doc) => doc.root.visits.increment(),
};

for (const [who, edit] of Object.entries(UNRECORDED)) {
  test(`a listener that reacts to ${who} makes no step, and leaves the redo`, () => {
    const doc = make();
    const history = doc.undo({ captureMs: 0, origins: [undefined] });
    keepTime(doc);
    doc.root.body.insert(0, "mine");
    history.undo();
    const timeBefore = doc.root.updatedAt.value;
    edit(doc);

    assert.deepEqual([doc.root.updatedAt.value, history.canUndo], [timeBefore + 1, false]);
    assert.deepEqual([history.redo(), doc.root.body.snapshot()], [true, "mine"]);
  });
}

test("a listener's edit stays out of a history that does not cover it, and out of every other one", () => {
  const doc = make();
  const [ofCells, ofTotal] = [doc.root.cells, doc.root.total].map((field) => doc.undo({ fields: [field] }));
  const stop = doc.root.cells.subscribe(() => doc.root.total.set(1));
  doc.root.cells.set("A1", 1);
  stop();

  ofCells.undo();
  assert.deepEqual([doc.root.total.value, ofTotal.canUndo], [1, false]);
});

test("after a listener has undone an edit, later listeners of that edit make no step", () => {
  const doc = make();
  const history = doc.undo();
  const stop = doc.root.body.subscribe(() => (stop(), history.undo()));
  keepTime(doc);
  doc.root.body.insert(0, "refused");
  assert.deepEqual([doc.root.body.snapshot(), history.canUndo, history.canRedo], ["", false, true]);
});

/** Each adds a listener that edits, and has a check of what that keeps. */
const LISTENERS = {
  total: {
    add: keepTotal,
    check: ({ cells, total = 0 }) => assert.equal(total, sumOf(cells)),
  },
  "a listener of a listener": {
    add: ({ root: { total, label } }) => total.subscribe(() => label.set(`sum ${total.value ?? 0}`)),
    check: ({ total = 0, label = "sum 0" }) => assert.equal(label, `sum ${total}`),
  },
  title: {
    add: ({ root: { body, title } }) => body.onSplice(() => title.assign(body.snapshot().slice(0, 3))),
    check: ({ body, title }) => assert.equal(title, body.slice(0, 3)),
  },
  ranks: {
    add: ({ root: { cards } }) => cards.subscribe(() => cards.ids().forEach((id, at) => cards.get(id).rank.value === at || cards.get(id).rank.set(at))),
    check: ({ cards }) => cards.forEach(({ rank }, at) => assert.equal(rank, at)),
  },
  time: { add: keepTime, check() {} },
};

/** Each changes what the user sees. `fresh` is a number that was not used before. */
const EDITS = [
  ({ cells }, below, fresh) => cells.set(`A${below(3)}`, fresh),
  ({ body }, below, fresh) => body.insert(below(body.length + 1), String(fresh)),
  ({ body }, below) => (body.length > 0 ? body.delete(below(body.length), 1) : body.insert(0, "a")),
  ({ cards }, below, fresh) => cards.insert(below(cards.length + 1), { name: fresh }),
  ({ cards }, below, fresh) => (cards.length > 0 ? cards.at(below(cards.length)).name.set(fresh) : cards.push({ name: fresh })),
  ({ cards }, below, fresh) => (cards.length > 1 ? cards.move(0, 1 + below(cards.length - 1)) : cards.push({ name: fresh })),
  ({ cards }, below, fresh) => (cards.length > 0 ? cards.remove(below(cards.length)) : cards.push({ name: fresh })),
];

/** Plays a history beside a model, which has a stack of what the user saw for each way. */
function play(seed, counts) {
  const below = chance(seed);
  const [doc, colleague] = [make(), make()];
  const joins = below(2) === 0;
  const history = doc.undo({ captureMs: joins ? Infinity : 0 });
  const listeners = Object.values(LISTENERS).filter(() => below(3) > 0);
  for (const { add } of listeners) add(doc);

  const seen = () => [doc.root.cells.snapshot(), doc.root.body.snapshot(), doc.root.cards.snapshot().map(({ name }) => name)];
  const stacks = { undo: [], redo: [] };
  let fresh = 0;

  const edit = () => {
    stacks.undo.push(seen());
    stacks.redo = [];
    EDITS[below(EDITS.length)](doc.root, below, ++fresh);
    if (joins && below(2) === 0) doc.root.cells.set("B", ++fresh);
    if (joins) history.endStep();
  };
  const travel = (way, back) => {
    const [before, expected] = [seen(), stacks[way].pop()];
    assert.deepEqual([history[way](), seen()], [expected !== undefined, expected ?? before]);
    if (!expected) return;
    stacks[back].push(before);
    counts[way]++;
  };
  const hear = () => {
    colleague.root.theirs.increment();
    meet(doc, colleague);
    if (history.canRedo) counts.heardBeforeRedo++;
  };
  const [undo, redo] = [() => travel("undo", "redo"), () => travel("redo", "undo")];
  const actions = [edit, edit, edit, undo, undo, redo, redo, hear];

  for (let left = 60; left > 0; left--) {
    actions[below(actions.length)]();
    assert.deepEqual([history.canUndo, history.canRedo], [stacks.undo.length > 0, stacks.redo.length > 0]);
    for (const { check } of listeners) check(doc.snapshot());
  }
  for (const each of [doc, colleague]) each.dispose();
}

test("in random histories with listeners that edit, each undo and redo moves by one step of the user", () => {
  const histories = process.env.SHORT ? 100 : 400;
  const counts = { undo: 0, redo: 0, heardBeforeRedo: 0 };
  for (let seed = 1; seed <= histories; seed++) {
    try {
      play(seed, counts);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
  for (const [what, count] of Object.entries(counts)) assert.ok(count > histories, `${what}: ${count}`);
});
