// Migrations on devices that were apart: which result stays, what is reported, and versions from before them.
import assert from "node:assert/strict";
import { test } from "node:test";

import { copyOf, createDoc, dismissMissed, idsOf, migrate, readAs, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { chance } from "./chance.mjs";
import { meet, sleep } from "./help.mjs";
import { bare, forSeeds } from "./plain/data.mjs";

const rows = (title) => t.list(t.struct({ title, note: t.text() }));
const [a, b, c] = [{ todos: t.list(t.struct({ title: t.lwwRegister() })) }, { tasks: rows(t.text()) }, { cards: rows(t.lwwRegister()) }];
const toTasks = { name: "tasks", from: a, into: b, to: ({ todos }) => ({ tasks: todos }) };
const toCards = { name: "cards", from: b, to: ({ tasks }) => ({ cards: tasks }) };
const RELEASES = [[a, []], [b, [toTasks]], [c, [toTasks, toCards]]];

/** Opens some bytes as one release of an application does. `told` gets its notices and conflicts. */
function open(release, initial, told = []) {
  const [fields, migrations] = RELEASES[release];
  const doc = createDoc({ schema: { ...fields, zoom: t.lwwRegister() }, documentId: "d", initial });
  doc.onNotice((notice) => told.push(notice));
  doc.onConflict(({ written }) => told.push({ written }));
  for (const migration of migrations) migrate(doc, migration);
  return Object.assign(doc, { told, list: doc.root[Object.keys(fields)[0]] });
}

function withTodos(...titles) {
  const doc = open(0);
  doc.assign({ todos: titles.map((title) => ({ title })) });
  return doc;
}

const titlesOf = (doc) => doc.list.snapshot().map(({ title }) => title);

for (const release of [1, 2]) {
  test(`a stale device changes nothing, however much it has edited elsewhere, after ${release} migrations`, async () => {
    const old = withTodos("milk", "Bob", "an obsolete thing");
    const stale = open(0, old.encode());
    for (let zoom = 0; zoom < 50; zoom++) stale.root.zoom.set(zoom);
    const laptop = open(release, stale.encode());
    old.list.remove(2);
    await sleep(2);
    const office = open(release, old.encode());
    office.list.at(0).note.update("a week of notes");
    office.list.remove(1);
    meet(laptop, office);
    for (const doc of [laptop, office]) assert.deepEqual(doc.list.snapshot(), [{ title: "milk", note: "a week of notes" }]);
    assert.deepEqual(office.told.filter(({ missed, written }) => missed ?? written), []);
  });
}

for (const release of [1, 2]) {
  test(`a stale device that migrates first takes over what the team did meanwhile, after ${release} migrations`, () => {
    for (const work of [(list) => list.remove(1), (list) => list.push({ title: "pay" }), (list) => list.at(0).title.set("tea")]) {
      const old = withTodos("milk", "Bob");
      const laptop = open(release, old.encode());
      work(old.list);
      old.merge(laptop.encode());
      const office = open(release, old.encode());
      laptop.merge(old.encode());
      assert.deepEqual([titlesOf(laptop), titlesOf(office)], [titlesOf(old), titlesOf(old)]);
      meet(laptop, office);
      assert.deepEqual([titlesOf(laptop), titlesOf(office)], [titlesOf(old), titlesOf(old)]);
    }
  });

  test(`an earlier result with one more old edit gives way to the team's work, after ${release} migrations`, async () => {
    const old = withTodos("milk", "Bob");
    const stale = old.encode();
    old.list.push({ title: "pay" });
    const laptop = open(release, old.encode());
    laptop.list.at(0).note.update("!");
    await sleep(2);
    const office = open(release, stale);
    office.list.at(0).note.update("a week of notes");
    office.list.remove(1);
    for (let round = 0; round < 2; round++) meet(laptop, office);
    for (const doc of [laptop, office]) assert.deepEqual(doc.list.snapshot(), [{ title: "milk", note: "a week of notes" }]);
  });
}

test("a removal in the old fields is noticed on a document that nobody reads", () => {
  const old = withTodos("milk", "Bob");
  const doc = createDoc({ schema: b, documentId: "d", initial: old.encode() });
  migrate(doc, toTasks);
  old.list.remove(1);
  doc.merge(old.encode());
  assert.deepEqual(doc.snapshot().tasks, [{ title: "milk", note: "" }]);
});

test("equal results of different histories count once, with everybody's edits", () => {
  const old = withTodos("milk");
  const phone = open(1, old.encode());
  old.list.assign([{ title: "tea" }]);
  old.list.assign([{ title: "milk" }]);
  const laptop = open(1, old.encode());
  phone.list.at(0).note.update("one");
  laptop.list.at(0).title.insert(4, "!");
  meet(phone, laptop);
  assert.deepEqual([phone.list.snapshot(), phone.told, laptop.told], [[{ title: "milk!", note: "one" }], [], []]);
});

test("a replaced result is reported whole, with its deletions", async () => {
  const old = withTodos("milk", "Bob");
  const stale = old.encode();
  const added = ["pay", "tea", "call", "shop", "walk"];
  for (const title of added) old.list.push({ title });
  const laptop = open(1, old.encode());
  const office = open(1, stale);
  office.list.at(0).note.update("oat");
  office.list.remove(1);
  laptop.merge(office.encode());
  await sleep(0);
  assert.deepEqual(titlesOf(laptop), ["milk", "Bob", ...added]);
  assert.deepEqual(laptop.told.find(({ replaced }) => replaced).replaced.tasks, [{ title: "milk", note: "oat" }]);
  assert.ok(laptop.told.some(({ written }) => written === "oat"));
});

for (const release of [1, 2]) {
  test(`a late device with one more old edit leaves the team's work alone, after ${release} migrations`, async () => {
    for (const work of [(list) => list.at(0).note.update("a week of notes"), (list) => list.remove(1)]) {
      const old = withTodos("milk", "Bob");
      const office = open(release, old.encode());
      work(office.list);
      const expected = office.list.snapshot();
      old.list.push({ title: "pay" });
      await sleep(2);
      const laptop = open(release, old.encode());
      for (let round = 0; round < 2; round++) meet(laptop, office);
      const again = open(release, laptop.encode());
      await sleep(0);
      for (const doc of [laptop, office, again]) assert.deepEqual(doc.list.snapshot(), expected);
      assert.match(JSON.stringify(again.told.filter(({ missed }) => missed)), /pay/);
    }
  });
}

test("a dismissal does not make a stale result win", async () => {
  const old = withTodos("milk");
  const stale = old.encode();
  old.list.push({ title: "Bob" });
  const [office, laptop] = [old.encode(), stale].map((bytes) => open(1, bytes));
  for (const doc of [office, laptop]) doc.list.at(0).note.update("!");
  old.list.push({ title: "pay" });
  laptop.merge(old.encode());
  dismissMissed(laptop, "tasks");
  meet(laptop, office);
  assert.deepEqual([titlesOf(laptop), titlesOf(office)], [["milk", "Bob"], ["milk", "Bob"]]);
});

test("a dismissal takes space for what was missed, not for the old data", () => {
  const from = { body: t.text() };
  const old = createDoc({ schema: from, documentId: "d" });
  old.root.body.insert(0, "ab".repeat(500));
  old.edit(() => Array.from({ length: 500 }, (_, at) => old.root.body.delete(at, 1)));
  const doc = createDoc({ schema: { copy: t.text() }, documentId: "d", initial: old.encode() });
  migrate(doc, { name: "copy", from, to: ({ body }) => ({ copy: body }) });
  old.root.body.insert(0, "x");
  doc.merge(old.encode());
  const before = doc.encode().length;
  dismissMissed(doc, "copy");
  assert.ok(doc.encode().length - before < 200);
});

test("a restore goes with the result that it was made in, whoever sees it first", async () => {
  const [from, schema] = [{ name: t.lwwRegister(), log: t.text() }, { text: t.text(), rows: t.list(t.text()), tree: t.tree(t.text()) }];
  const to = ({ name }) => ({ text: name, rows: [name], tree: { root: [{ data: name, children: [] }] } });
  for (const isLate of [false, true]) {
    const [old, store] = [createDoc({ schema: from, documentId: "d" }), memoryStore()];
    const { id } = await (old.root.name.set("Draft"), await openVersions(old, { store })).save();
    // The laptop has more old edits than the restore makes.
    const [office, laptop] = [{ name: "Plan" }, { name: "Late", log: "x".repeat(100) }].map((data) => (old.assign(data), createDoc({ schema, documentId: "d", initial: old.encode() })));
    for (const doc of [laptop, office]) migrate(doc, { name: "all", from, to });
    const expected = bare(laptop);
    if (isLate) laptop.merge(office.encode());
    await (await openVersions(office, { store })).restore(id);
    const told = [];
    laptop.onNotice(({ replaced }) => told.push(replaced?.text));
    laptop.merge(office.encode());
    office.merge(laptop.encode());
    await sleep(0);
    assert.deepEqual([bare(laptop), bare(office), told.includes("Draft")], [expected, expected, true]);
  }
});

/** Returns two devices whose results have the same content but not the same id: one was computed again. */
async function withEqualResults() {
  const [old, store] = [withTodos("milk"), memoryStore()];
  const { id } = await (await openVersions(old, { store })).save();
  const upgraded = () => {
    const doc = createDoc({ schema: { tasks: t.list(t.struct({ title: t.text(), note: t.text() })) }, documentId: "d", initial: old.encode() });
    migrate(doc, { name: "tasks", from: a, to: toTasks.to });
    return doc;
  };
  old.list.push({ title: "tea" });
  const office = upgraded();
  old.list.push({ title: "pay" });
  office.merge(old.encode());
  return { office, laptop: upgraded(), restore: async (doc) => (await openVersions(doc, { store })).restore(id) };
}

test("a restore of a list stays when another result with the same content is replaced", async () => {
  const { office, laptop, restore } = await withEqualResults();
  await restore(laptop);
  meet(laptop, office);
  for (const doc of [laptop, office]) assert.deepEqual(doc.snapshot().tasks, [{ title: "milk", note: "" }]);
});

test("a restore of a list goes with its result, although one with the same content stays", async () => {
  const { office, laptop, restore } = await withEqualResults();
  office.root.tasks.at(0).note.update("a week of notes, and more of them than the restore makes edits");
  const expected = office.snapshot();
  await restore(laptop);
  meet(laptop, office);
  for (const doc of [laptop, office]) assert.deepEqual(doc.snapshot(), expected);
});

test("an edited row of a list goes with its result, although one with the same content stays", async () => {
  const { office, laptop } = await withEqualResults();
  office.root.tasks.at(0).note.update("a week of notes");
  laptop.root.tasks.at(1).note.update("!");
  const expected = office.snapshot();
  meet(laptop, office);
  for (const doc of [laptop, office]) assert.deepEqual(doc.snapshot(), expected);
});

test("two restores into equal states both go with their result", async () => {
  const [old, store] = [withTodos("milk"), memoryStore()];
  const { id } = await (await openVersions(old, { store })).save();
  old.list.push({ title: "tea" });
  const laptop = open(1, old.encode());
  const phone = open(1, laptop.encode());
  old.list.push({ title: "pay" });
  const office = open(1, old.encode());
  office.list.at(0).note.update("a week of notes, and more of them than the restores make edits");
  for (const doc of [laptop, phone]) {
    await sleep(2);
    await (await openVersions(doc, { store })).restore(id);
    office.merge(doc.encode());
    assert.deepEqual(titlesOf(office), ["milk", "tea", "pay"]);
  }
});

test("an edit in a replaced result can be written again, and stays", async () => {
  const old = withTodos("milk");
  const stale = old.encode();
  for (const title of ["pay", "tea"]) old.list.push({ title });
  const [office, laptop] = [old.encode(), stale].map((bytes) => open(1, bytes));
  const conflicts = [];
  laptop.onConflict((conflict) => conflicts.push(conflict));
  laptop.list.at(0).note.update("oat");
  meet(laptop, office);
  await sleep(0);
  laptop.writeAgain(conflicts[0]);
  meet(laptop, office);
  assert.ok(open(1, office.encode()).list.snapshot().some(({ note }) => note === "oat"));
});

test("late edits of the old fields are reported at each opening, until they are dismissed", async () => {
  const old = withTodos("milk", "Bob", "tea");
  const doc = open(1, old.encode());
  doc.list.at(2).note.update("green");
  old.list.at(1).title.set("Ann");
  old.list.remove(0);
  doc.merge(old.encode());
  const again = open(1, doc.encode());
  const dismissing = createDoc({ schema: b, documentId: "d", initial: doc.encode() });
  dismissing.onNotice(({ name }) => dismissMissed(dismissing, name));
  migrate(dismissing, toTasks);
  const last = open(1, dismissing.encode());
  await sleep(0);
  const notice = { kind: "migrated", name: "tasks", missed: { written: { todos: [{ title: "Ann" }] }, removed: 3 } };
  assert.deepEqual([doc.told, again.told, last.told], [[notice], [notice], []]);
  assert.throws(() => dismissMissed(doc, "other"), { code: "BAD_VALUE" });
});

test("a later migration reports that an earlier one's result has given way to an empty one", async () => {
  const old = withTodos("milk");
  const doc = open(2, old.encode());
  old.list.remove(0);
  doc.merge(open(1, old.encode()).encode());
  await sleep(0);
  assert.ok(doc.told.some(({ name, missed }) => name === "cards" && missed.removed > 0));
});

test("`to` carries a reference to an item over", () => {
  const from = { ...a, chosen: t.lwwRegister() };
  const old = createDoc({ schema: from, documentId: "d" });
  old.assign({ todos: [{ title: "milk" }, { title: "Bob" }] });
  old.root.chosen.set(old.root.todos.ids()[1]);
  const doc = createDoc({ schema: { titles: t.lwwMap(), current: t.text() }, documentId: "d", initial: old.encode() });
  migrate(doc, { name: "by id", from, to: ({ todos, chosen }) => ({ current: chosen, titles: Object.fromEntries(idsOf(todos).map((id, at) => [id, todos[at].title])) }) });
  assert.equal(doc.snapshot().titles[doc.snapshot().current], "Bob");
  assert.throws(() => idsOf([1]), { code: "BAD_VALUE" });
});

for (const release of [1, 2]) {
  test(`versions from before ${release} migrations are viewed and restored with their content`, async () => {
    const [old, store] = [withTodos(), memoryStore()];
    const [before, saved] = [await openVersions(old, { store }), []];
    for (const titles of [[], ["milk", "Bob"], ["Bob", "pay"]]) {
      old.assign({ todos: titles.map((title) => ({ title })) });
      saved.push([(await before.save()).id, titles]);
    }
    for (const [id, titles] of saved) {
      for (const force of [false, true]) {
        const doc = open(release, old.encode());
        doc.list.push({ title: "later" });
        const [versions, twin, history] = [await openVersions(doc, { store }), open(release, doc.encode()), doc.undo()];
        assert.deepEqual(Object.values((await versions.view(id)).snapshot())[0].map(({ title }) => title), titles);
        assert.deepEqual(await versions.restore(id, { force }), { skipped: [] });
        if (!force) await (await openVersions(twin, { store })).restore(id);
        const restored = open(release, doc.encode());
        meet(restored, twin);
        assert.deepEqual(titlesOf(restored), titles);
        history.undo();
        assert.deepEqual(titlesOf(doc), ["Bob", "pay", "later"]);
      }
    }
    const doc = open(release, old.encode());
    const versions = await openVersions(doc, { store });
    assert.deepEqual(await versions.diff(saved[2][0]), []);
    doc.merge(await copyOf(await versions.view(saved[1][0])));
    assert.deepEqual(titlesOf(doc), ["Bob", "pay"]);
  });
}

test("a version is restored into each type of field that a migration has filled", async () => {
  const [from, store] = [{ name: t.lwwRegister() }, memoryStore()];
  const schema = { name: t.text(), rich: t.richText(), tree: t.tree(t.text()), json: t.wholeJson(), map: t.wholeMap(t.text()), count: t.counter(), last: t.lwwRegister() };
  const to = ({ name }) => ({ name, rich: name, tree: { root: [{ data: name, children: [] }] }, json: { names: [name] }, map: { [name]: name }, count: name.length, last: name });
  const [old, migration] = [createDoc({ schema: from, documentId: "d" }), { name: "all", from, to }];
  old.root.name.set("Draft");
  const { id } = await (await openVersions(old, { store })).save();
  old.root.name.set("Plan");
  const [doc, expected] = [createDoc({ schema, documentId: "d", initial: old.encode() }), createDoc({ schema })];
  migrate(doc, migration);
  await (await openVersions(doc, { store })).restore(id);
  const again = createDoc({ schema, documentId: "d", initial: doc.encode() });
  expected.assign(to({ name: "Draft" }));
  assert.equal(migrate(again, migration), false);
  assert.deepEqual([bare(doc), bare(again)], [bare(expected), bare(expected)]);
});

test("without its migration, an older version is refused, but an older client still restores it", async () => {
  const [old, store] = [withTodos("milk"), memoryStore()];
  const before = await openVersions(old, { store });
  const { id } = await before.save();
  old.list.push({ title: "Bob" });
  old.merge(open(2, old.encode()).encode());
  const doc = createDoc({ schema: c, documentId: "d", initial: old.encode() });
  const versions = await openVersions(doc, { store });
  for (const call of ["view", "restore", "diff"]) await assert.rejects(versions[call](id), { code: "SCHEMA", message: /^cards/ });
  migrate(doc, toCards);
  await assert.rejects(versions.view(id), { code: "SCHEMA", message: /^tasks/ });
  assert.deepEqual([await before.restore(id), titlesOf(old), readAs(old, c).cards.length], [{ skipped: [] }, ["milk"], 2]);
});

for (const newest of [1, 2]) {
  test(`in random histories with ${newest} migrations, each word shows once, was removed, or is reported`, async (context) => {
    const tally = { contested: 0, equal: 0, reported: 0 };
    let now = 0;
    context.mock.method(Date, "now", () => now);
    await forSeeds(160, async (_, seed) => {
      const [below, told, words, removed, runs] = [chance(seed), [], ["<a>", "<b>", "<c>"], new Set(), []];
      const first = withTodos(...words);
      // `history` has the edits of the first schema that a device has seen.
      const devices = [0, 1, 2].map(() => ({ release: 0, doc: open(0, first.encode(), told), history: new Set() }));
      let current;
      const spy = context.mock.method(toTasks, "to", ({ todos }) => (runs.push([new Set(current.history), String(todos.map(({ title }) => title)), now]), { tasks: todos }));
      const word = () => words[words.push(`<${words.length}>`) - 1];
      const restart = (release) => {
        const { doc } = current;
        Object.assign(current, { release, doc: open(release, doc.encode(), told) });
        doc.dispose();
      };
      const take = ({ doc, history }) => (history.forEach((edit) => current.history.add(edit)), current.doc.merge(doc.encode()));
      const notes = [];
      for (let step = 0; step < 18; step++) {
        [current, now] = [devices[below(3)], 1e12 + 1_000 * step + below(20_000)];
        const { doc, release, history } = current;
        const [act, count] = [below(9), titlesOf(doc).length];
        if (act === 0) take(devices[below(3)]);
        else if (act === 1) for (let zoom = 0; zoom < 9; zoom++) doc.root.zoom.set(zoom);
        else if (act < 4) restart(Math.min(newest, release + below(3)));
        else if (release > 0) {
          if (count > 0) doc.list.at(below(count)).note.insert(0, notes[notes.push(word()) - 1]);
        } else if (act === 4) history.add(doc.list.push({ title: word() }) && words.at(-1));
        else if (act === 5 && count > 0) {
          const at = below(count);
          history.add(`-${titlesOf(doc)[at]}`);
          removed.add(titlesOf(doc)[at]);
          doc.list.remove(at);
        }
      }
      for (current of devices) restart(newest);
      for (let round = 0; round < 3; round++) for (current of devices) devices.forEach(take);
      const last = open(newest, current.doc.encode());
      await sleep(0);
      spy.mock.restore();

      for (const { doc } of devices) assert.deepEqual(doc.encode(), last.encode());
      const [titles, shown] = [titlesOf(last), JSON.stringify(last.list)];
      const missed = last.told.filter((notice) => notice.missed);
      // A whole snapshot has nearly all words, so it does not count. The old fields must be reported to a new device, too.
      const reports = JSON.stringify([missed, told.filter(({ written }) => written)]);
      for (const each of words) {
        assert.ok(shown.split(each).length <= 2, `${each} shows twice`);
        assert.ok(shown.includes(each) || removed.has(each) || reports.includes(each), `${each} is lost`);
        assert.ok(!(shown.includes(each) && removed.has(each)) || missed.length > 0, `${each} is back`);
      }
      if (newest === 1) {
        // Only a result that is no later, and that has more other work, outdates an edited one. A row is a position and a title.
        const typed = notes.filter((note) => shown.includes(note)).join("").length;
        const rowsApart = (other) => words.filter((each) => other.includes(each) !== titles.includes(each)).length;
        const isOutdated = (seen, until) => runs.some(([more, other, time]) => time <= until && 2 * rowsApart(other) > typed && more.size > seen.size && [...seen].every((edit) => more.has(edit)));
        assert.ok(runs.some(([seen, own, time]) => own === String(titles) && !isOutdated(seen, typed > 0 ? time : Infinity)), "an outdated result stays");
      }
      const isEqual = runs.every(([, own]) => own === runs[0][1]);
      if (isEqual && newest === 1) assert.ok(notes.every((note) => shown.includes(note)));
      tally[isEqual ? "equal" : "contested"]++;
      tally.reported += Number(notes.some((note) => !shown.includes(note)));
      for (const doc of [first, last, ...devices.map((device) => device.doc)]) doc.dispose();
    });
    assert.ok(tally.contested >= 10 && tally.equal >= 1 && tally.reported >= 5, JSON.stringify(tally));
  });
}

test("in random histories with restores and dismissals, no row of a list is doubled or partial", async (context) => {
  const schema = { tasks: t.list(t.struct({ title: t.text(), note: t.text() })) };
  const tally = { restores: 0, replaced: 0, dismissals: 0 };
  let now = 0;
  context.mock.method(Date, "now", () => now);
  await forSeeds(60, async (_, seed) => {
    const [below, told, notes, store, first] = [chance(seed), [], [], memoryStore(), withTodos("<a>", "<b>")];
    const { id } = await (await openVersions(first, { store })).save();
    first.list.push({ title: "<c>" });
    const upgraded = (initial) => {
      const doc = createDoc({ schema, documentId: "d", initial });
      doc.onNotice(({ replaced }) => replaced && (told.push(replaced), tally.replaced++));
      doc.onConflict(({ written }) => told.push(written));
      migrate(doc, { name: "tasks", from: a, to: toTasks.to });
      return doc;
    };
    const docs = [0, 1, 2].map(() => open(0, first.encode()));
    let hasRestored = false;
    for (let step = 0; step < 20; step++) {
      now = 1e12 + 1_000 * step + below(20_000);
      const [at, act] = [below(3), below(8)];
      const doc = docs[at];
      if (act === 0) doc.merge(docs[below(3)].encode());
      else if (doc.list && act < 4) doc.list.push({ title: `<${step}>` });
      else if (doc.list || act === 1) docs[at] = upgraded(doc.encode());
      else if (act === 2) {
        dismissMissed(doc, "tasks");
        tally.dismissals++;
      } else if (act === 3) {
        await (await openVersions(doc, { store })).restore(id);
        [hasRestored, tally.restores] = [true, tally.restores + 1];
      } else if (doc.root.tasks.length > 0) doc.root.tasks.at(below(doc.root.tasks.length)).note.insert(0, notes[notes.push(`(${step})`) - 1]);
    }
    const all = docs.map((doc) => (doc.list ? upgraded(doc.encode()) : doc));
    for (let round = 0; round < 3; round++) for (const doc of all) for (const other of all) doc.merge(other.encode());
    const last = upgraded(all[0].encode());
    await sleep(0);
    for (const doc of all) assert.deepEqual(doc.encode(), last.encode());
    const titles = last.snapshot().tasks.map(({ title }) => title);
    assert.ok(titles.every(Boolean), `a partial row in ${JSON.stringify(last)}`);
    assert.deepEqual([...new Set(titles)], titles);
    assert.ok(titles.includes("<a>") && titles.includes("<b>"));
    if (!hasRestored) for (const note of notes) assert.ok(JSON.stringify([last, told]).includes(note), `${note} is lost`);
    for (const doc of new Set([first, last, ...docs, ...all])) doc.dispose();
  });
  assert.ok(Object.values(tally).every((count) => count >= 10), JSON.stringify(tally));
});
