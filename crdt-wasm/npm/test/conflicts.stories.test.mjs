// The smallest cases of reports and of getting an edit back. conflicts.test.mjs has the random ones.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { withPeople } from "./conflicts/people.mjs";
import { meet, sleep, until } from "./help.mjs";

const docs = [];
afterEach(() => docs.splice(0).forEach((doc) => doc.dispose()));
const open = (schema, initial) => docs[docs.push(createDoc({ schema, documentId: "d", initial })) - 1];

function watched(doc) {
  const told = [];
  doc.onConflict((conflict) => told.push(conflict));
  return told;
}

test("a mark whose text is gone does not keep the typed text from coming back", () => {
  const schema = { cards: t.wholeList(t.richText()) };
  const ann = open(schema);
  const card = ann.root.cards.push();
  card.insert(0, "Tea.");
  const bob = open(schema, ann.encode());
  card.mark(0, 3, "bold");
  card.insert(4, " Green.");
  bob.root.cards.remove(0);
  meet(ann, bob);
  ann.writeAgain(ann.conflicts()[0]);
  assert.deepEqual([ann.snapshot().cards[0][0].content, ann.conflicts()], [[{ text: " Green.", marks: {} }], []]);
});

const HIDDEN_MARKS = {
  "below another": (body) => body.mark(0, 8, "link", "/b"),
  "whose text is gone": (body) => body.delete(2, 4),
};
const SWEEPS = { mark: (body) => body.mark(0, 3, "link", "/c"), deletion: (body) => body.delete(2, 1) };

for (const [where, hide] of Object.entries(HIDDEN_MARKS)) {
  for (const [name, sweep] of Object.entries(SWEEPS)) {
    test(`the undo of a ${name} does not make a mark ${where} an edit of the one who undoes`, () => {
      const schema = { body: t.richText() };
      const ann = open(schema);
      ann.root.body.insert(0, "abcdefgh");
      const [bob, cem] = [0, 1].map(() => open(schema, ann.encode()));
      ann.root.body.mark(2, 6, "link", "/a");
      // So Bob's mark outranks Ann's.
      if (where === "below another") bob.root.body.mark(0, 8, "link", "/first");
      hide(bob.root.body);
      for (const other of [ann, bob]) cem.merge(other.encode());
      const [before, history] = [cem.snapshot(), cem.undo()];
      assert.deepEqual(cem.conflicts().map(({ replica }) => replica), [ann.replicaId]);
      sweep(cem.root.body);
      history.undo();
      assert.deepEqual([cem.snapshot(), cem.conflicts().filter(({ local }) => local)], [before, []]);
    });
  }
}

test("a mark that one undo brings back without its text shows after the next ones", () => {
  const doc = open({ body: t.richText() });
  const { body } = doc.root;
  body.insert(0, "ab\ncd");
  body.mark(0, 5, "bold");
  const [before, history] = [doc.snapshot(), doc.undo({ captureMs: 0 })];
  for (const [at, count] of [[3, 2], [0, 2], [0, 1]]) body.delete(at, count);
  for (let step = 0; step < 3; step += 1) history.undo();
  assert.deepEqual(doc.snapshot(), before);
});

test("a value that an undo brings back hidden is no edit of the one who undoes", async () => {
  const [ann, bob] = [0, 1].map(() => open({ day: t.lwwRegister() }));
  const set = async (doc, day) => (await sleep(3), doc.root.day.set(day));
  await set(ann, "Tuesday");
  await set(bob, "Monday");
  meet(ann, bob);
  const history = bob.undo();
  await set(bob, "Wednesday");
  history.undo();
  assert.deepEqual(bob.conflicts(), []);
  await set(ann, "Friday");
  meet(ann, bob);
  assert.deepEqual(bob.conflicts().map(({ written }) => written), ["Monday"]);
  bob.writeAgain(bob.conflicts()[0]);
  assert.deepEqual([bob.root.day.value, bob.conflicts()], ["Monday", []]);
});

test("text in one of two values of a key has a report of its own", () => {
  const schema = { weeks: t.wholeMap(t.wholeMap(t.text())) };
  // The ids are random, and they decide.
  for (let round = 0; round < 12; round += 1) {
    const ann = open(schema);
    ann.assign({ weeks: { first: { monday: "old" } } });
    const [bob, told, history] = [open(schema, ann.encode()), watched(ann), ann.undo()];
    ann.root.weeks.delete("first");
    bob.root.weeks.get("first").set("monday", "new");
    meet(ann, bob);
    history.undo();
    ann.root.weeks.get("first").get("monday").insert(0, "typed ");
    bob.root.weeks.set("first", { monday: "other" });
    meet(ann, bob);
    for (const report of told) if (JSON.stringify(report.written).includes("typed")) ann.writeAgain(report);
    assert.match(ann.snapshot().weeks.first.monday, /^typed /);
  }
});

test("dismissing a mark that has lost in part ends its report, and changes nothing that shows", () => {
  const ann = open({ body: t.richText() });
  ann.root.body.insert(0, "read the new contract today");
  const bob = open({ body: t.richText() }, ann.encode());
  ann.root.body.mark(0, 27, "link", "/a");
  for (const [from, to] of [[5, 8], [13, 21]]) bob.root.body.mark(from, to, "link", "/b");
  meet(ann, bob);
  const [data, [conflict, ...others]] = [ann.snapshot(), ann.conflicts()];
  assert.deepEqual([conflict.kind, conflict.written, conflict.shown, others], ["styled", { link: "/a" }, { link: "/b" }, []]);
  ann.dismiss(conflict);
  meet(ann, bob);
  assert.deepEqual([bob.snapshot(), bob.conflicts()], [data, []]);
});

test("edits that follow each other cause no report", () =>
  Promise.all([false, true].map((isLinked) =>
    withPeople(["Ann", "Bob"], { done: t.ewFlag(), day: t.lwwRegister(), body: t.richText() }, isLinked, async (people, meetAll) => {
      people[0].doc.root.body.insert(0, "abcdefgh");
      await meetAll();
      for (let turn = 0; turn < 6; turn += 1) {
        const { done, day, body } = people[turn % 2].doc.root;
        done.set(!done.value);
        if (turn % 3 === 1) day.clear();
        else day.set(turn);
        body.mark(turn, 8, "link", turn);
        await meetAll();
      }
      for (const person of people) await person.close();
      assert.deepEqual(people.flatMap(({ reports }) => reports), []);
    }),
  )));

test("two people who keep writing one value over links get one report, with the last value that lost", () =>
  withPeople(["Ann", "Bob"], { x: t.lwwRegister() }, true, async (people, meetAll) => {
    await meetAll();
    for (let frame = 1; frame <= 30; frame += 1) {
      for (const { doc, name } of people) doc.root.x.set(`${name} ${frame}`);
      await meetAll();
    }
    const lost = people[0].doc.root.x.value === "Ann 30" ? "Bob 30" : "Ann 30";
    await until(() => people.every(({ reports }) => reports.at(-1)?.written === lost));
    // A stall of the machine ends a stream, too.
    for (const { reports } of people) assert.ok(reports.length <= 4, `${reports.length} reports`);
  }));

test("merge reports the first conflicts of a stream at once, and its last one at the end", () => {
  const pair = [0, 1].map(() => open({ x: t.lwwRegister() }));
  const told = watched(pair[0]);
  for (let frame = 1; frame <= 20; frame += 1) {
    pair.forEach((doc, nth) => doc.root.x.set([frame, nth]));
    meet(...pair);
  }
  pair[0].dispose();
  const frames = told.map(({ written }) => written[0]);
  // A stall of the machine begins a second stream.
  assert.deepEqual([frames[0], frames[1], frames.at(-1), frames.length <= 6], [1, 2, 20, true], String(frames));
});

test("conflicts at one value that lie apart by the wall clock are no stream, and merge reports each at once", (context) => {
  const pair = [0, 1].map(() => open({ x: t.lwwRegister() }));
  const told = watched(pair[0]);
  let nowMs = Date.now();
  context.mock.method(Date, "now", () => nowMs);
  for (let round = 1; round <= 5; round += 1) {
    nowMs += 20_000;
    pair.forEach((doc, nth) => doc.root.x.set([round, nth]));
    meet(...pair);
    assert.equal(told.at(-1).written[0], round);
  }
});

for (const [name, change] of [["removal", (json, path) => json.deleteIn(path)], ["overwrite", (json, path) => json.setIn(path, 7)]]) {
  for (const [points, path] of [[[10, 20], [0]], [[[10, 20], [30, 40]], [0, 0]]]) {
    test(`a number that the undo of its ${name} brings back is reported if ${JSON.stringify(points)} is removed meanwhile`, () => {
      const [ann, bob] = [0, 1].map(() => open({ shape: t.wholeJson() }));
      const told = watched(ann);
      const history = ann.undo({ captureMs: 0 });
      ann.root.shape.setIn(["points"], points);
      change(ann.root.shape, ["points", ...path]);
      const changed = ann.snapshot();

      // Alone, the steps lead back and forth, and leave nothing to report.
      const walk = (step) => (history[step](), ann.snapshot().shape);
      assert.deepEqual(["undo", "undo"].map(walk), [{ points }, {}]);
      assert.deepEqual(ann.conflicts(), []);
      assert.deepEqual(["redo", "redo"].map(walk), [{ points }, changed.shape]);

      ann.root.shape.setIn(["points"], null);
      ann.root.shape.setIn(["points"], points);
      change(ann.root.shape, ["points", ...path]);
      meet(ann, bob);
      history.undo();
      bob.root.shape.deleteIn(["points"]);
      meet(ann, bob);
      assert.deepEqual(told.map(({ kind, written, local }) => ({ kind, written, local })), [{ kind: "removed", written: 10, local: true }]);
    });
  }
}

const board = { cards: t.wholeList(t.struct({ title: t.text(), note: t.text() })), shapes: t.json() };

test("a closed document that was sent reports who has removed its card and its object, until that is settled", () =>
  withPeople(["Ann", "Bob"], board, true, async ([ann, bob], meetAll) => {
    ann.doc.assign({ cards: [{ title: "Tea", note: "hot" }], shapes: { line: { id: 1, to: [1, 2] } } });
    await meetAll();
    ann.documents.pause();
    ann.doc.root.cards.at(0).note.insert(3, ", green");
    ann.doc.root.shapes.setIn(["line", "to", 1], 11);
    const mine = ann.doc.snapshot();
    await ann.close();
    bob.doc.assign({ cards: [], shapes: {} });
    await bob.sync();
    await ann.sync();
    const reopened = async () => (ann.reports.splice(0), await ann.restart(), await sleep(0), ann.reports);
    await reopened();
    assert.deepEqual((await reopened()).map(({ kind, by }) => [kind, by]), [["removed", "Bob"], ["removed", "Bob"]]);
    for (const report of ann.reports) ann.doc.writeAgain(report);
    assert.deepEqual([ann.doc.snapshot(), await reopened()], [mine, []]);
  }));

test("erase and delete leave nothing of a removed card in the stored reports", async () => {
  for (const end of ["erase", "delete"]) {
    const store = memoryStore();
    const documents = await openDocuments({ store });
    const { doc } = await documents.open({ schema: board, documentId: "d" });
    const [told, card] = [watched(doc), doc.root.cards.push({ title: "secret" })];
    const other = open(board, await doc.encode());
    card.note.update("mine");
    other.root.cards.remove(0);
    doc.merge(other.encode());
    const isStored = async () => {
      const kept = await store.open("$documents");
      return Buffer.concat(await kept.load().finally(() => kept.close())).includes("secret");
    };
    await until(async () => told.length === 1 && (await isStored()));
    await (end === "erase" ? (await openVersions(doc, { store })).erase(doc) : documents.delete("d", { discard: true }));
    assert.equal(await isStored(), false, end);
    await documents.dispose();
  }
});

test("a stream of writes into a removed card gives no report for each write", async () => {
  const options = { schema: { cards: t.wholeList(t.struct({ x: t.lwwRegister() })) }, documentId: "d" };
  const ann = createDoc(options);
  ann.root.cards.push({ x: 0 });
  const [bob, reports] = [createDoc({ ...options, initial: ann.encode() }), []];
  bob.onConflict(({ written }) => reports.push(written));
  bob.root.cards.remove(0);
  for (let x = 1; x <= 30; x++) {
    ann.root.cards.at(0).x.set(x);
    bob.merge(ann.encode());
  }
  await until(() => reports.at(-1) === 30);
  assert.ok(reports.length < 10, `${reports}`);
  for (const doc of [ann, bob]) doc.dispose();
});

test("the old value of a restored card is an edit of the one who undoes, whether a concurrent write arrives before or after the undo", async () => {
  const schema = { cards: t.wholeList(t.struct({ title: t.lwwRegister() })) };
  for (const arrivesFirst of [true, false]) {
    const ann = open(schema);
    ann.root.cards.push({ title: "old" });
    const bob = open(schema, ann.encode());
    const [history, told] = [bob.undo({ captureMs: 0 }), watched(ann)];
    ann.root.cards.at(0).title.set("new");
    bob.root.cards.remove(0);
    if (arrivesFirst) bob.merge(ann.encode());
    history.undo();
    meet(ann, bob);
    await until(() => told.length > 0);
    assert.deepEqual(told.map(({ written, shown, replica }) => [written, shown, replica]), [["old", "new", bob.replicaId]]);
  }
});

test("writing a value again does not make a deleted edit of an earlier value under that key one's own", async () => {
  const schema = { notes: t.wholeMap(t.text()) };
  const ann = open(schema);
  ann.root.notes.set("k", "Tea");
  const [bob, cem] = [0, 1].map(() => open(schema, ann.encode()));
  const told = watched(ann);
  bob.root.notes.get("k").insert(3, ", green");
  cem.merge(bob.encode());
  ann.root.notes.set("k", "Ann's");
  ann.merge(bob.encode());

  // One merge removes Bob's hidden edit, and brings a rival of Ann's value. Either of the two may lose.
  cem.root.notes.set("k", "Cem's");
  ann.merge(cem.encode());
  const lost = told.find(({ kind }) => kind === "overruled");
  ann.writeAgain(lost);
  assert.deepEqual([ann.snapshot().notes, ann.conflicts()], [{ k: lost.written }, []]);
});
