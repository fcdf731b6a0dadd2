// What is a step of an undo history, and the data that a program keeps with each.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { chance } from "./chance.mjs";
import { meet } from "./help.mjs";

const values = { title: t.lwwRegister(), price: t.mvRegister(), done: t.ewFlag(), tags: t.orSet(), names: t.lwwMap() };
const schema = { ...values, shut: t.dwFlag(), banned: t.rwSet(), cards: t.list(t.struct(values)), byKey: t.map(t.struct(values)), other: t.lwwRegister() };
const make = () => createDoc({ schema, documentId: "steps" });

/** Functions that give a field the value with a number. */
const WRITERS = {
  title: (field, nth) => field.set(nth === 2 ? {} : nth),
  price: (field, nth) => field.set(nth),
  done: (field, nth) => field.set(nth % 2 === 1),
  shut: (field, nth) => field.set(nth % 2 === 1),
  tags: (field, nth) => (nth % 2 === 1 ? field.add("x") : field.delete("x")),
  banned: (field, nth) => (nth % 2 === 1 ? field.add("x") : field.delete("x")),
  names: (field, nth) => (nth > 0 ? field.set("x", nth) : field.delete("x")),
};

test("an edit that changes nothing for the reader is no step, and all other steps still undo and redo", () => {
  const reached = { rewrites: 0, undos: 0, redos: 0 };
  for (let seed = 0; seed < 150; seed += 1) {
    const below = chance(seed);
    const doc = make();
    doc.assign({ cards: [{ title: 0 }], byKey: { a: { title: 0 } } });
    const history = doc.undo({ captureMs: 0, exceptOrigins: ["unrecorded"] });
    const all = [doc.root, doc.root.cards.at(0), doc.root.byKey.get("a")].flatMap((parts) =>
      Object.keys(WRITERS).filter((name) => parts[name]).map((name) => ({ field: parts[name], write: WRITERS[name], name })),
    );
    const places = [0, 1, 2].map(() => all[below(all.length)]);

    /** The number of the value at each place, if that is known, and the snapshot: now, and for each step. */
    let present = { numbers: new Map(), snapshot: doc.snapshot() };
    const stacks = { undo: [], redo: [] };
    for (let left = 40; left > 0; left -= 1) {
      const place = places[below(places.length)];
      const known = present.numbers.get(place);
      const action = ["write", "write", "rewrite", "rewrite", "undo", "redo"][below(6)];
      if (action === "rewrite" && known !== undefined) {
        const edit = () => place.write(place.field, known);
        if (below(3) === 0) edit();
        else doc.edit(() => (edit(), below(2) === 0 && doc.snapshot()), { origin: below(2) === 0 ? "unrecorded" : undefined });
        reached.rewrites += 1;
      } else if (action === "write") {
        // Removing what was never there is the subject of another test.
        const nth = known === undefined ? 1 : below(4);
        place.write(place.field, nth);
        const next = { numbers: new Map(present.numbers).set(place, nth), snapshot: doc.snapshot() };
        if (JSON.stringify(next.snapshot) !== JSON.stringify(present.snapshot)) {
          stacks.undo.push(present);
          stacks.redo = [];
        }
        present = next;
      } else if (stacks[action]?.length > 0) {
        assert.ok(history[action](), `seed ${seed}`);
        stacks[action === "undo" ? "redo" : "undo"].push(present);
        present = stacks[action].pop();
        reached[`${action}s`] += 1;
      }

      const expected = [present.snapshot, stacks.undo.length > 0, stacks.redo.length > 0];
      assert.deepEqual([doc.snapshot(), history.canUndo, history.canRedo], expected, `seed ${seed}, after ${action} at ${place.field.path}`);
    }
  }
  for (const [what, count] of Object.entries(reached)) assert.ok(count > 100, `${count} ${what}`);
});

test("removing what is not there is no step", () => {
  const doc = make();
  const history = doc.undo();
  doc.root.other.set(1);
  history.undo();
  for (const name of ["done", "shut", "tags", "banned", "names"]) WRITERS[name](doc.root[name], 0);
  assert.deepEqual(history.snapshot(), { canUndo: false, canRedo: true });
});

test("a register that is set to its present value still wins against an earlier, concurrent write", () => {
  const [doc, other] = [make(), make()];
  doc.root.price.set(1);
  meet(doc, other);
  const history = doc.undo();
  other.root.price.clear();
  doc.root.price.set(1);
  meet(doc, other);
  assert.deepEqual([other.root.price.snapshot(), history.canUndo], [[1], false]);
});

test("a listener that writes unchanged values leaves each step its effect", () => {
  const [doc, colleague] = [make(), make()];
  const { title, done, other } = doc.root;
  const history = doc.undo({ captureMs: Infinity });
  other.subscribe(() => doc.edit(() => (title.set(title.value), done.set(done.value))));

  // The step is still open, and has overwritten its own write.
  for (const word of ["t", "te", "tea"]) title.set(word);
  done.enable();
  for (const nth of [1, 2, 3, 4, 5]) {
    colleague.root.other.set(nth);
    doc.merge(colleague.encode());
  }
  history.undo();
  assert.deepEqual([title.value, done.value], [undefined, false]);
});

/** A history that keeps the value of `selection.at` with its steps. */
function withSelection(doc, options) {
  const selection = { at: "start" };
  const history = doc.undo({ captureMs: 0, ...options, save: () => selection.at, restore: (at) => (selection.at = at) });
  const edit = (name, value) => {
    doc.root[name].set(value);
    selection.at = `${name} ${value}`;
  };
  const go = (...ways) => ways.map((way) => (history[way](), selection.at));
  return { selection, history, edit, go };
}

test("an undo restores the data from before its step, and a redo that from before the undo", () => {
  const { selection, history, edit, go } = withSelection(make(), { captureMs: Infinity });
  edit("title", 1);
  edit("title", 2);
  history.endStep();
  edit("price", 3);
  selection.at = "elsewhere";
  assert.deepEqual(go("undo", "undo", "undo", "redo", "redo", "undo"), ["title 2", "start", "start", "title 2", "elsewhere", "title 2"]);
});

test("data stays with its step when steps are skipped, dropped or cleared, and when edits make none", () => {
  const [doc, colleague] = [make(), make()];
  const { history, edit, go } = withSelection(doc, { steps: 3 });
  for (const value of [1, 2, 3, 3]) edit("title", value);
  assert.throws(() => doc.edit(() => (doc.root.title.set(4), assert.fail())));
  edit("other", 5);
  colleague.merge(doc.encode());
  colleague.root.other.set(6);
  doc.merge(colleague.encode());
  assert.deepEqual(go("undo", "undo", "undo"), ["title 2", "title 1", "title 1"]);

  edit("price", 7);
  assert.deepEqual(go("redo", "undo"), ["price 7", "title 1"]);
  history.clear();
  edit("price", 8);
  assert.deepEqual(go("undo"), ["title 1"]);
});

test("save sees the document before the edit, and restore comes after the listeners", () => {
  const doc = make();
  const heard = [];
  const history = doc.undo({ save: () => doc.snapshot().title, restore: (title) => heard.push(`restore ${title}`) });
  doc.root.title.set("tea");
  history.endStep();
  doc.root.title.set("milk");
  doc.root.title.subscribe(() => heard.push("listener"));
  history.undo();
  assert.deepEqual(heard, ["listener", "restore tea"]);
});
