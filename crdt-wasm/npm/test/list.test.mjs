// Lists: items with ids, in an order that replicas agree on.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { createDoc, t } from "crdt-wasm";
import { SEED } from "./chance.mjs";
import { seam } from "../dist/ffi/wasm.js";
import { hex, meet, sleep } from "./help.mjs";

const schema = { todo: t.list(t.struct({ title: t.lwwRegister(), done: t.ewFlag(), tags: t.map(t.ewFlag()) })), lines: t.map(t.list(t.text())) };
const make = () => createDoc({ schema, documentId: "a list" });
const titles = ({ root }) => root.todo.snapshot().map(({ title }) => title).join(" ");
const step = (action, index, id) => ({ action, index, id });
const fill = ({ root }, words) => words.split(" ").forEach((word) => root.todo.push((item) => item.title.set(word)));

test("items are put in, found, moved and removed, by index or id", () => {
  const doc = make();
  const { todo } = doc.root;
  fill(doc, "a b c");
  const [a, b, c] = todo;
  assert.deepEqual([todo.length, todo.at(0).id, todo.at(-1).id, todo.at(3)], [3, a.id, c.id, undefined]);
  todo.move(2, 0);
  todo.move(a.id, 2);
  assert.equal(titles(doc), "c b a");
  assert.deepEqual([todo.remove(b.id), todo.remove(b.id), todo.move(b.id, 0)], [true, false, false]);
  todo.insert(1, (item) => item.title.set("x"));
  assert.equal(titles(doc), "c x a");
  assert.deepEqual([b.title.value, b.snapshot()], [undefined, { title: undefined, done: false, tags: {} }]);
  for (const wrong of [() => b.done.enable(), () => todo.insert(4), () => todo.insert(-1), () => todo.remove(3), () => todo.move(0, 3), () => todo.move(0.5, 0)]) {
    assert.throws(wrong, { code: "OUT_OF_RANGE" }, String(wrong));
  }
  assert.throws(() => todo.get("x"), { code: "BAD_VALUE" });
  assert.throws(() => createDoc({ schema: { x: t.list(t.struct({ id: t.text() })) } }), { code: "SCHEMA" });
  todo.clear();
  assert.deepEqual([todo.length, todo.snapshot()], [0, []]);
});

test("several items are inserted and removed as one edit and one step of undo", () => {
  const doc = make();
  const { todo } = doc.root;
  fill(doc, "a e");
  const history = doc.undo({ captureMs: 0 });
  let batches = 0;
  doc.onChange(() => batches++);

  const added = todo.insertAll(1, [{ title: "b" }, { title: "c", done: true }, { title: "d" }]);
  assert.deepEqual([titles(doc), batches], ["a b c d e", 1]);
  assert.deepEqual(added.map(({ id }) => id), todo.ids().slice(1, 4));
  assert.equal(todo.remove(2, 3), true);
  assert.deepEqual([titles(doc), batches], ["a b", 2]);

  history.undo();
  assert.equal(titles(doc), "a b c d e");
  history.undo();
  assert.equal(titles(doc), "a e");
  todo.ids().forEach(todo.remove, todo);
  assert.equal(todo.length, 0);
});

test("an empty or a refused range changes nothing", () => {
  const doc = make();
  const { todo } = doc.root;
  fill(doc, "a b");
  const before = hex(doc.encode());
  assert.deepEqual([todo.remove(2, 0), todo.insertAll(2, [])], [false, []]);
  for (const wrong of [() => todo.remove(1, 2), () => todo.remove(0, -1), () => todo.remove(0, 1.5), () => todo.remove(3, 0), () => todo.insertAll(3, [])]) {
    assert.throws(wrong, { code: "OUT_OF_RANGE" }, String(wrong));
  }
  for (const items of [{ title: "c" }, [{ title: "c" }, { title: new Date() }], [{ title: "c" }, undefined]]) {
    assert.throws(() => todo.insertAll(1, items), { code: "BAD_VALUE" });
  }
  assert.throws(() => todo.insertAll(1, [{ title: "c" }, { title: "x".repeat(1 << 20) }]), { code: "TOO_LARGE" });
  assert.equal(hex(doc.encode()), before);
});

test("what does not change stays the same object, and each change is told once", () => {
  const [a, b] = [make(), make()];
  fill(a, "one two three");
  meet(a, b);
  const heard = [];
  b.root.todo.subscribe(() => heard.push("list"));
  b.root.todo.at(0).subscribe(() => heard.push("first"));
  const changes = [];
  b.onChange((batch) => changes.push(...batch.changes));
  const before = b.snapshot();
  a.root.todo.at(1).tags.get("new").enable();
  meet(a, b);
  const after = b.snapshot();
  assert.deepEqual([heard.splice(0), after.todo[0] === before.todo[0], after.todo[1].tags], [["list"], true, { new: true }]);
  assert.deepEqual(changes.splice(0).map(({ kind }) => kind).sort(), ["flag", "map"]);
  const [one, two, three] = a.root.todo.ids();
  for (const doc of [a, b]) {
    doc.edit(() => {
      doc.root.todo.move(two, 0);
      doc.root.todo.remove(three);
      doc.root.todo.push();
    });
    const steps = [step("remove", 1, two), step("insert", 0, two), step("remove", 2, three), step("insert", 2, doc.root.todo.at(-1).id)];
    const told = doc === a ? [] : changes.splice(0);
    if (doc === b) assert.deepEqual(told.filter(({ kind }) => kind === "list"), [{ path: ["todo"], kind: "list", added: [doc.root.todo.at(-1).id], removed: [three], moved: [two], steps }]);
  }
  assert.deepEqual(heard.splice(0), ["list"]);
  assert.equal(b.root.todo.at(1).id, one);
  meet(a, b);
  changes.length = 0;
  const { id } = a.root.todo.at(0);
  a.root.todo.move(0, 2);
  b.merge(a.encode());
  assert.deepEqual(changes, [{ path: ["todo"], kind: "list", added: [], removed: [], moved: [id], steps: [step("remove", 0, id), step("insert", 2, id)] }]);
  assert.equal(b.snapshot().todo.length, b.root.todo.length);
});

test("who edits at the same time agrees on the order, and an edit that a removal hides is reported", async () => {
  const [a, b] = [make(), make()];
  const reports = [];
  b.onConflict(({ kind, path, written }) => kind === "removed" && reports.push([kind, path, written]));
  fill(a, "a b c d");
  meet(a, b);
  const [first, second] = a.root.todo.ids();
  a.root.todo.move(first, 3);
  b.root.todo.move(first, 1);
  a.root.todo.remove(second);
  b.root.todo.get(second).done.enable();
  a.root.lines.get("k").push((line) => line.insert(0, "left"));
  b.root.lines.get("k").push((line) => line.insert(0, "right"));
  meet(a, b);
  await sleep(0);
  assert.equal(hex(a.encode()), hex(b.encode()));
  assert.deepEqual(a.snapshot(), b.snapshot());
  assert.equal(a.root.todo.ids().filter((id) => id === first).length, 1);
  assert.equal(a.root.todo.indexOf(second), -1);
  assert.deepEqual(reports, [["removed", ["todo", second, "done"], true]]);
  assert.deepEqual(a.snapshot().lines.k.toSorted(), ["left", "right"]);
});

test("an operation on one item never reads the whole list, whoever edited it last", ({ mock }) => {
  const [a, b] = [make(), make()];
  fill(a, "a b c d e f");
  const { todo } = b.root;
  const read = mock.method(seam, "read");
  for (const operate of [() => todo.at(-2), (id) => todo.move(id, 0), (id) => todo.remove(id), () => todo.remove(1), (id) => assert.equal(todo.indexOf(id), 2)]) {
    meet(a, b);
    const { id } = a.root.todo.insert(2);
    meet(a, b);
    read.mock.resetCalls();
    operate(id);
    assert.equal(read.mock.callCount(), 0, String(operate));
  }
  for (const index of [NaN, 1.5, -0.5, -99, 2 ** 32, Infinity]) assert.equal(todo.at(index)?.id, todo.ids().at(index));
  for (const id of ["x", ...[0, 1, 2 ** 48, 2 ** 49].map((counter) => `${"0".repeat(32)}:${counter}`)]) assert.equal(todo.indexOf(id), -1);
});

test("the steps of changes keep a copy of each list right: after edits, undos and merges of many records", async () => {
  let seed = 1 + SEED;
  const below = (bound) => (seed = (seed * 48_271) % 0x7f_ff_ff_ff) % bound;
  const sides = [0, 1].map(() => {
    const doc = createDoc({ schema: { rows: t.map(t.list(t.list(t.counter()))) }, documentId: "steps" });
    const [copies, sent] = [{}, []];
    doc.onDelta((delta) => sent.push(delta));
    doc.onChange(({ changes }) => {
      for (const { path, steps = [] } of changes) {
        for (const { action, index, id } of steps) {
          const copy = (copies[path.join()] ??= []);
          if (action === "insert") copy.splice(index, 0, id);
          else if (copy.splice(index, 1)[0] !== id) copy.push("a wrong item was removed");
        }
      }
    });
    return { doc, copies, sent, history: doc.undo({ captureMs: 0 }) };
  });
  const edit = ({ rows }) => {
    const outer = rows.get("k");
    const list = (below(2) && outer.at(below(3))) || outer;
    const choice = list.length === 0 ? 0 : below(40);
    if (choice < 20) list.insert(below(list.length + 1));
    else if (choice < 32) list.move(below(list.length), below(list.length));
    else if (choice < 38) list.remove(below(list.length));
    else if (choice < 39) list.clear();
    else rows.delete("k");
  };
  for (let turn = 0; turn < 400; turn++) {
    const who = below(2);
    const { doc, copies, history } = sides[who];
    const choice = below(8);
    // The later ones wait for the first, and all come as one batch.
    if (choice === 0) for (const delta of sides[1 - who].sent.splice(0).reverse()) doc.merge(delta);
    else if (choice === 1) history.undo();
    else doc.edit(() => Array.from({ length: 1 + below(3) }, () => edit(doc.root)));
    await new Promise(setImmediate);
    const outer = doc.root.rows.get("k");
    const lists = [["rows,k", outer.ids()], ...[...outer].map((inner) => [`rows,k,${inner.id}`, inner.ids()])];
    const filled = (entries) => Object.fromEntries(entries.filter(([, ids]) => ids.length > 0));
    assert.deepEqual(filled(Object.entries(copies)), filled(lists), `turn ${turn}`);
  }
});

const CARD = t.struct({ title: t.lwwRegister({ key: "t" }), inner: t.struct({ done: t.ewFlag(), votes: t.counter() }), body: t.text() });

for (const isHeard of [false, true]) {
  test(`snapshots and ids follow every change, and keep the objects of other items, ${isHeard ? "with" : "without"} a listener`, () => {
    let seed = 7 + SEED;
    const below = (bound) => (seed = (seed * 48_271) % 0x7f_ff_ff_ff) % bound;
    const open = (initial) => createDoc({ schema: { cards: t.list(CARD) }, documentId: "cards", initial });
    const any = (cards) => below(cards.length);
    const EDITS = [
      (cards) => cards.insert(below(cards.length + 1), (card) => below(3) > 0 && card.title.set(`é${below(9)}`)),
      (cards) => cards.move(any(cards), any(cards)),
      (cards) => cards.move(below(3), below(3)),
      (cards) => cards.remove(any(cards)),
      (cards) => cards.at(any(cards)).inner.votes.increment(-3),
      (cards) => cards.at(any(cards)).inner.done.enable(),
      (cards) => cards.at(any(cards)).body.insert(0, "words"),
    ];
    // Reads no snapshot of the list, so that its items stay without objects.
    const direct = ({ title, inner, body }) => ({ title: title.value, inner: { done: inner.done.value, votes: inner.votes.value }, body: body.toString() });
    let initial;
    for (let story = 0; story < 10; story++) {
      const sides = [open(initial), open(initial)].map((doc) => ({ doc, history: doc.undo({ captureMs: 0 }), last: new Map() }));
      if (isHeard) for (const { doc } of sides) doc.subscribe(() => {});
      for (let turn = 0; turn < 25; turn++) {
        const [who, choice] = [below(2), below(6)];
        const { doc, history, last } = sides[who];
        const { cards } = doc.root;
        if (choice < 2) doc.merge(sides[1 - who].doc.deltaSince(doc.version()));
        else if (choice === 2) history.undo();
        else doc.edit(() => Array.from({ length: 1 + below(4) }, () => EDITS[cards.length < 10 ? 0 : below(EDITS.length)](cards)));
        const [fresh, shown, ids] = [open((initial = doc.encode())), cards.snapshot(), cards.ids()];
        assert.deepEqual([ids, shown], [fresh.root.cards.ids(), Array.from(fresh.root.cards, direct)], `story ${story}, turn ${turn}`);
        fresh.dispose();
        ids.forEach((id, at) => {
          assert.ok(Object.isFrozen(shown[at].inner));
          for (const [was, is] of [[last.get(id), shown[at]], [last.get(id)?.inner, shown[at].inner]]) assert.equal(was === is, isDeepStrictEqual(was, is));
        });
        assert.equal(cards.at(-1)?.snapshot(), shown.at(-1));
        sides[who].last = new Map(ids.map((id, at) => [id, shown[at]]));
      }
    }
  });
}

test("the first snapshot of a list takes one call for its items", ({ mock }) => {
  const { cards } = createDoc({ schema: { cards: t.list(CARD) } }).root;
  for (let at = 0; at < 100; at++) cards.push((card) => card.title.set(at));
  const [read, items] = [mock.method(seam, "read"), mock.method(seam, "read_items")];
  const shown = cards.snapshot();
  assert.deepEqual([shown[99].title, read.mock.callCount(), items.mock.callCount()], [99, 1, 1]);
  cards.move(3, 50);
  cards.move(50, 3);
  assert.equal(cards.snapshot(), shown);
});

test("the array of ids belongs to its caller, who may reverse it in place", () => {
  const { cards } = createDoc({ schema: { cards: t.wholeList(t.text()) } }).root;
  const ids = ["a", "b"].map((title) => cards.push(title).id);
  const [earlier, newestFirst] = [cards.ids(), cards.ids().reverse()];
  assert.deepEqual([earlier, newestFirst, cards.ids()], [ids, ids.toReversed(), ids]);
});
