// Listeners hear the same, whether the wasm reports each place, or has the content of items in one piece.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { createDoc, t } from "crdt-wasm";

import { SEED } from "./chance.mjs";
import { Dice, mapValues, mockNoise, spell, typeOf } from "./events/shapes.mjs";

const CONTAINERS = ["list", "tree", "map", "wholeMap"];
const PATHS = [[], ["a"], ["b"], ["b", "p"], ["b", "q"]];

const isBelow = (path) => (change) => path.every((step, depth) => step === change.path[depth]);
const fieldAt = (doc, path) => path.reduce((field, name) => field[name], doc.root);

/** What a batch says of each place, whatever the order of the places. `events.test.mjs` checks that the steps of lists fit. */
function netOf(changes) {
  const lines = [];
  for (const [place, own] of Map.groupBy(changes, ({ kind, path }) => JSON.stringify([path, kind]))) {
    const sorted = (name) => own.flatMap((change) => change[name] ?? []).map((each) => JSON.stringify(each)).sort();
    const [first, last] = [own[0], own.at(-1)];
    const net = {
      register: () => !isDeepStrictEqual(first.before, last.after) && [first.before, last.after, last.conflict],
      counter: () => own.reduce((sum, { by }) => sum + by, 0),
      flag: () => own.length % 2 === 1 && [last.value],
      text: () => own.flatMap(({ splices }) => splices).reduce((sum, splice) => sum + (splice.insert?.length ?? 0) - (splice.delete ?? 0), 0),
      richText: () => true,
    }[first.kind] ?? (() => ["added", "removed", "moved"].map(sorted));
    if (net()) lines.push(`${place} ${JSON.stringify(net())}`);
  }
  return lines.sort();
}

/** Plays the history of a seed, and returns what was heard at each path. With `isWhole`, the wasm reports each place. */
function heardIn(seed, isWhole) {
  const dice = new Dice().reset(seed);
  const container = () => dice.shape(dice.between(1, 2), false, dice.of(CONTAINERS));
  const fields = { a: container(), b: { kind: "struct", options: {}, fields: { p: container(), q: container() } } };
  const shape = { kind: "struct", options: {}, fields };
  const schema = mapValues(fields, (field) => typeOf(t, field));
  const [here, there] = [0, 1].map(() => createDoc({ schema, documentId: "d" }));
  const history = here.undo({ captureMs: 0 });

  if (isWhole) here.inside.core.awaited.add(here.inside.core.root);

  const heard = [];
  function listen() {
    const path = dice.of(PATHS);
    const own = [];
    heard.push([path, own]);
    const hear = ({ changes }) => own.push(...[netOf(changes.filter(isBelow(path)))].filter((lines) => lines.length > 0));
    if (isWhole || path.length === 0) here.onChange(hear);
    else here.onChange(fieldAt(here, path), hear);
  }

  function edit(doc) {
    const name = dice.of(["a", "b"]);
    doc.root[name].assign(dice.oneIn(2) ? dice.data(fields[name]) : dice.vary(fields[name], doc.root[name].snapshot()));
  }

  const steps = [
    () => edit(here),
    () => fieldAt(here, dice.of([["a"], ["b", "p"], ["b", "q"]])).clear(),
    () => here.edit(() => dice.some(2, 4, () => dice.of(steps.slice(0, 2))())),
    () => (edit(there), here.merge(there.encode())),
    () => there.merge(here.encode()),
    () => (dice.oneIn(3) ? history.redo() : history.undo()),
    () => dice.oneIn(2) && listen(),
  ];
  listen();
  for (let left = 25; left > 0; left--) dice.of(steps)();
  for (const doc of [here, there]) doc.dispose();
  return [spell(shape), heard];
}

test("in random histories, onChange hears of each place in its field", ({ mock }) => {
  // Both plays of a history get the same ids and times.
  const noise = mockNoise(mock);
  const histories = process.env.SHORT ? 40 : 300;
  let batches = 0;
  for (let seed = SEED * histories; seed < (SEED + 1) * histories; seed++) {
    const [[shape, whole], [, own]] = [true, false].map((isWhole) => (noise.reset(seed), heardIn(seed, isWhole)));
    assert.deepEqual(own, whole, `seed ${seed}, ${shape}`);
    batches += own.reduce((sum, [, heard]) => sum + heard.length, 0);
  }
  assert.ok(batches > 5 * histories, `${batches} batches`);
});

for (const kind of ["list", "tree", "wholeMap"]) {
  test(`a single value in an item of a ${kind} is told once, if a step edits and removes it`, () => {
    for (const [type, edit, told] of [
      [t.counter(), (item) => item.increment(1), ({ by }) => by],
      [t.ewFlag(), (item) => item.set(true), ({ value }) => (value ? 1 : -1)],
      [t.text(), (item) => item.insert(0, "a"), ({ splices }) => splices.reduce((sum, step) => sum + (step.insert?.length ?? 0) - (step.delete ?? 0), 0)],
    ]) {
      const doc = createDoc({ schema: { field: t[kind](type) } });
      const { field } = doc.root;
      let total = 0;
      doc.onChange(({ changes }) => changes.forEach((change) => (total += change.path.length > 1 ? told(change) : 0)));
      const item = { list: () => field.push(), tree: () => field.create("root"), wholeMap: () => field.set("k") }[kind]();
      edit(item);

      const history = doc.undo({ captureMs: 0 });
      doc.edit(() => (edit(item), field.clear()));
      const totals = [total];
      for (const direction of ["undo", "redo", "undo"]) totals.push((history[direction](), total));
      assert.deepEqual(totals, [0, 1, 0, 1], type.kind);
    }
  });
}

test("an undo that replaces the value of a key tells first that the old one has gone", () => {
  const doc = createDoc({ schema: { map: t.wholeMap(t.lwwRegister()) } });
  const { map } = doc.root;
  map.set("k", 1);
  const history = doc.undo();
  doc.edit(() => (map.clear(), map.set("k", 2)));

  let value = 2;
  doc.onChange(({ changes }) => changes.forEach((change) => change.kind === "register" && (value = change.after)));
  history.undo();
  assert.equal(value, 1);
});

test("a new value under a key is told as what differs from the old one", () => {
  const doc = createDoc({ schema: { points: t.map(t.struct({ x: t.lwwRegister(), y: t.lwwRegister() })) } });
  doc.root.points.set("k", { x: 1, y: 1 });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(...changes));
  doc.root.points.set("k", { x: 2, y: 1 });
  assert.deepEqual(heard, [{ path: ["points", "k", "x"], kind: "register", before: 1, after: 2, conflict: false }]);
});

test("a listener that is added in an edit which is rolled back knows the keys from before, and so do the others", () => {
  const doc = createDoc({ schema: { a: t.map(t.counter()), b: t.map(t.counter()) } });
  const { a, b } = doc.root;
  const keys = [];
  const hear = ({ changes }) => keys.push(...changes.flatMap(({ added = [] }) => added));
  doc.onChange(a, hear);

  doc.edit(() => {
    a.get("first").increment(1);
    const abandoned = () => {
      b.get("second").increment(1);
      doc.onChange(b, hear);
      throw new Error("abandoned");
    };
    assert.throws(() => doc.edit(abandoned), /abandoned/);
  });
  b.get("second").increment(1);
  assert.deepEqual(keys, ["first", "second"]);
});
