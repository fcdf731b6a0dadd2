// Pages of the last release and of today edit, plant and migrate one list. `RELEASE_CHECKOUT` is a checkout in which its package is built.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { chance } from "../chance.mjs";
import { sleep } from "../help.mjs";
import { forSeeds } from "../plain/data.mjs";
import { loadCheckout, meet, stateOf } from "../releases/checkout.mjs";

const { RELEASE, RELEASE_CHECKOUT } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT, "set RELEASE and RELEASE_CHECKOUT");
const old = await loadCheckout(RELEASE_CHECKOUT);
const today = await loadCheckout(join(import.meta.dirname, "../../../.."));

const schemaOf = ({ t }, kind) => ({ cards: t[kind](t.struct({ title: t.lwwRegister(), notes: t.orSet() })) });

function open(version, schema, initial) {
  const doc = version.createDoc({ schema, documentId: "d", initial });
  const reports = [];
  doc.onConflict(({ written }) => reports.push(written));
  return Object.assign(doc, { reports });
}

async function settle(docs) {
  for (let round = 0; round < 3; round++) {
    for (const doc of docs.slice(1)) meet(docs[0], doc);
    await sleep(0);
  }
  for (const doc of docs) assert.deepEqual(doc.snapshot(), docs[0].snapshot());
}

const isReported = (docs, word) => docs.some(({ reports }) => JSON.stringify(reports).includes(word));

for (const kind of ["list", "wholeList"]) {
  test(`with a ${kind} of ${RELEASE}, each note shows once, was removed by somebody who saw it, or is reported`, async () => {
    const reached = { reported: 0, storedCameBack: 0 };
    await forSeeds(200, async (_, seed) => {
      const below = chance(seed);
      const docs = [open(old, schemaOf(old, kind)), open(today, schemaOf(today, "list")), open(today, schemaOf(today, "list"))];
      const notes = [];
      const removedNotes = new Set();
      const madeToday = new Set();

      for (let step = 0; step < 40; step++) {
        const doc = docs[below(docs.length)];
        const { cards } = doc.root;
        const index = below(cards.length || 1);
        const action = cards.length === 0 ? "insert" : ["insert", "note", "note", "move", "remove", "meet"][below(6)];
        if (action === "insert") {
          const { id } = cards.insert(below(cards.length + 1), { title: "card" });
          if (doc !== docs[0]) madeToday.add(id);
        } else if (action === "note") {
          notes.push(`<${step}>`);
          cards.at(index).notes.add(`<${step}>`);
        } else if (action === "move") {
          cards.move(index, below(cards.length));
        } else if (action === "remove") {
          for (const note of cards.at(index).snapshot().notes) removedNotes.add(note);
          cards.remove(index);
        } else {
          meet(doc, docs[below(docs.length)]);
          await sleep(0);
        }
      }
      await settle(docs);

      const shown = docs[0].snapshot().cards.flatMap((card) => card.notes);
      assert.equal(new Set(shown).size, shown.length);
      for (const note of notes.filter((note) => !shown.includes(note) && !removedNotes.has(note))) {
        assert.ok(isReported(docs, note), `${note} is lost without a report`);
        reached.reported++;
      }
      for (const card of docs[0].root.cards) {
        if (card.title.value !== undefined) continue;
        assert.ok(!madeToday.has(card.id), "half of a new card is back");
        reached.storedCameBack++;
      }
      for (const doc of docs) doc.dispose();
    });
    assert.ok(reached.reported > 0);
    assert.equal(reached.storedCameBack > 0, kind === "list");
  });

  test(`a migration into a ${kind} of ${RELEASE} and into today's list counts once, and each note shows or is reported`, async () => {
    const fromOf = ({ t }) => ({ titles: t.orSet() });
    const before = open(today, fromOf(today));
    before.assign({ titles: ["milk", "tea"] });

    for (const noteCounts of [[0, 0], [1, 0], [0, 1], [1, 3], [3, 1]]) {
      for (const isOldFirst of [true, false]) {
        const docs = [open(old, schemaOf(old, kind), stateOf(before)), open(today, schemaOf(today, "list"), stateOf(before))];
        const notes = [];
        for (const [nth, version] of [old, today].entries()) {
          version.migrate(docs[nth], { name: "cards", from: fromOf(version), to: ({ titles }) => ({ cards: titles.map((title) => ({ title })) }) });
          for (let count = 0; count < noteCounts[nth]; count++) {
            notes.push(`<${notes.length}>`);
            docs[nth].root.cards.at(0).notes.add(notes.at(-1));
          }
        }
        await settle(isOldFirst ? docs : docs.toReversed());

        const { cards } = docs[0].snapshot();
        assert.deepEqual(cards.map(({ title }) => title), ["milk", "tea"]);
        for (const note of notes) assert.ok(cards[0].notes.includes(note) || (kind === "list" && isReported(docs, note)), note);
      }
    }
  });
}

/** Each release plants its own seed while they are apart, and edits that. */
async function planted(schemaFor, data, edit) {
  const docs = [old, today].map((version) => {
    const schema = schemaFor(version);
    const doc = open(version, schema);
    version.plantSeed(doc, version.createSeed(schema, data));
    return doc;
  });
  edit(...docs);
  await settle(docs);
  return docs;
}

test(`a seed with a wholeList of ${RELEASE} and one with today's list count once, and a removed card stays removed`, async () => {
  const schemaFor = (version) => schemaOf(version, version === old ? "wholeList" : "list");
  const docs = await planted(schemaFor, { cards: [{ title: "milk" }, { title: "tea" }] }, (ofOld, ofToday) => {
    for (const card of ofOld.root.cards) card.notes.add(`<${card.title.value}>`);
    ofToday.root.cards.remove(1);
  });
  assert.deepEqual(docs[0].snapshot().cards, [{ title: "milk", notes: ["<milk>"] }]);
  assert.ok(isReported(docs, "<tea>"));
});

test(`seeds of ${RELEASE} and of today with maps and JSON count once`, async () => {
  const schemaFor = ({ t }) => ({ pages: t.map(t.struct({ body: t.text(), votes: t.counter() })), look: t.json(), view: t.wholeJson() });
  const data = { pages: { home: { body: "Welcome", votes: 1 } }, look: { size: [800, 600], tabs: ["a"] }, view: { at: [1, 2], tabs: ["b"] } };
  const [doc] = await planted(schemaFor, data, (ofOld) => ofOld.root.pages.get("home").body.insert(7, "!"));
  assert.deepEqual(doc.snapshot(), { ...data, pages: { home: { body: "Welcome!", votes: 1 } } });
});

test(`the shipped bytes of a seed with a list of ${RELEASE} count once`, async () => {
  const seed = old.createSeed(schemaOf(old, "list"), { cards: [{ title: "milk" }] });
  const docs = [old, today].map((version) => {
    const doc = open(version, schemaOf(version, "list"));
    version.plantSeed(doc, seed);
    return doc;
  });
  await settle(docs);
  assert.deepEqual(docs[0].snapshot().cards, [{ title: "milk", notes: [] }]);
});

const todosOf = ({ t }) => ({ todos: t.wholeList(t.lwwRegister()) });

function migrated(version, initial, runs = true) {
  const { createDoc, migrate, t } = version;
  const [doc, notices] = [createDoc({ schema: { tasks: t.wholeList(t.text()) }, documentId: "d", initial }), []];
  doc.onNotice((notice) => notices.push(notice));
  if (runs) migrate(doc, { name: "tasks", from: todosOf(version), to: ({ todos }) => ({ tasks: todos }) });
  return Object.assign(doc, { notices });
}

/** The bytes of one document, after each of these assignments. */
function history(...lists) {
  const doc = today.createDoc({ schema: todosOf(today), documentId: "d" });
  return lists.map((todos) => (doc.assign({ todos }), stateOf(doc)));
}

test(`equal results of ${RELEASE} and of today count once, with the edits of both`, () => {
  const [bytes] = history(["milk", "Bob"]);
  const [one, other] = [old, today].map((version) => migrated(version, bytes));
  one.root.tasks.at(0).insert(0, "oat ");
  other.root.tasks.remove(1);
  meet(one, other);
  for (const doc of [one, other]) assert.deepEqual(doc.snapshot().tasks, ["oat milk"]);
});

test(`a stale device of today leaves the work in a result of ${RELEASE} alone`, async () => {
  const [stale, newer] = history(["milk", "an obsolete thing"], ["milk"]);
  const team = migrated(old, newer);
  team.root.tasks.at(0).insert(0, "oat ");
  const [office, laptop] = [migrated(today, team.encode(), false), migrated(today, stale)];
  laptop.merge(office.encode());
  office.merge(laptop.encode());
  await sleep(0);
  for (const doc of [office, laptop]) assert.deepEqual(doc.snapshot().tasks, ["oat milk"]);
  assert.ok(laptop.notices.every(({ missed }) => !missed));
});

test(`what a result of ${RELEASE} has missed is reported`, async () => {
  const [first, second] = history(["milk"], ["milk", "pay"]);
  const [compared, late] = [0, 1].map(() => migrated(old, first));
  for (const doc of [compared, late]) doc.root.tasks.at(0).insert(0, "oat ");
  late.merge(second);
  const docs = [compared, late].map((doc) => migrated(today, doc.encode()));
  docs[0].merge(second);
  await sleep(0);
  assert.deepEqual(docs.map(({ notices }) => notices.map(({ missed }) => missed.written.todos)), [[["pay"]], [["pay"]]]);
});

test(`while ${RELEASE} migrates along, all end with the newer data, and edits in a removed result are reported`, async () => {
  const [short, long] = [["milk"], ["milk", "a long thing"]];
  for (const lists of [[short, long], [long, short]]) {
    for (const versions of [[old, today], [today, old]]) {
      for (const first of [0, 1]) {
        const [docs, reports] = [history(...lists).map((bytes, at) => migrated(versions[at], bytes)), []];
        docs[1].onConflict(({ written }) => reports.push(written));
        docs[1].root.tasks.at(0).insert(0, "oat ");
        for (let round = 0; round < 3; round++) meet(docs[first], docs[1 - first]);
        await sleep(0);
        const [story, { tasks }] = [JSON.stringify([lists, versions[0] === old, first]), docs[0].snapshot()];
        assert.deepEqual(docs[1].snapshot().tasks, tasks, story);
        assert.deepEqual(tasks.map((task) => task.replace("oat ", "")), lists[1], story);
        assert.ok(tasks[0] === "oat milk" || reports.includes("oat "), story);
      }
    }
  }
});

test(`a late device with one more old edit keeps an edited result of ${RELEASE}`, async () => {
  const [first, second] = history(["milk", "Bob"], ["milk", "Bob", "pay"]);
  const team = migrated(old, first);
  team.root.tasks.at(0).insert(0, "oat ");
  const laptop = migrated(today, second);
  laptop.merge(team.encode());
  await sleep(0);
  assert.deepEqual(laptop.snapshot().tasks, ["oat milk", "Bob"]);
  assert.ok(laptop.notices.some(({ missed }) => missed?.written.todos.includes("pay")));

  const reports = [];
  laptop.onConflict(({ written }) => reports.push(written));
  for (let round = 0; round < 3; round++) meet(team, laptop);
  await sleep(0);
  for (const doc of [team, laptop]) assert.deepEqual(doc.snapshot().tasks, ["oat milk", "Bob"]);
  assert.ok(!reports.includes("oat "));
});
