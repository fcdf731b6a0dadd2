// What happens to the work of a team when the result of a migration that it has edited is replaced.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, dismissMissed, migrate, t } from "crdt-wasm";

import { chance } from "./chance.mjs";
import { sleep } from "./help.mjs";
import { bare, forSeeds } from "./plain/data.mjs";

const from = { names: t.list(t.lwwRegister()) };
const row = t.struct({ title: t.lwwRegister(), note: t.text() });
const rowOf = (title) => ({ title, note: "" });
const byName = (names, value) => Object.fromEntries(names.map((name) => [name, value(name)]));
const LIST = {
  to: (names) => names.map(rowOf),
  edits: {
    note: (list, word) => list.at(0).note.insert(0, word),
    title: (list, word) => list.at(1).title.set(word),
    push: (list, word) => list.push(rowOf(word)),
    remove: (list) => list.remove(1),
    move: (list) => list.move(0, 2),
  },
};
const MAP = {
  to: (names) => byName(names, rowOf),
  edits: { note: (map, word) => map.get("milk").note.insert(0, word), add: (map, word) => map.assign({ ...map.snapshot(), [word]: rowOf(word) }), remove: (map) => map.delete("Bob") },
};
const TEXT = { to: (names) => names.join(" "), edits: { type: (text, word) => text.insert(4, word), remove: (text) => text.delete(5, 4) } };
const update = (change) => (field, word) => {
  const data = structuredClone(field.snapshot());
  change(data, word);
  field.assign(data);
};
/** Each has a type, its data for some names, and edits. An edit writes the word that it gets, unless it removes, moves or marks. */
const FIELDS = {
  list: { type: t.list(row), ...LIST },
  wholeMap: { type: t.wholeMap(row), ...MAP },
  map: { type: t.map(row), ...MAP },
  text: { type: t.text(), ...TEXT },
  richText: { type: t.richText(), ...TEXT, edits: { ...TEXT.edits, mark: (text) => text.mark(0, 4, "bold", true) } },
  set: { type: t.orSet(), to: (names) => names, edits: { add: (set, word) => set.add(word), remove: (set) => set.delete("Bob") } },
  tree: {
    type: t.tree(row),
    to: (names) => ({ root: names.map((name) => ({ data: rowOf(name), children: [] })) }),
    edits: {
      note: update(({ root }, word) => (root[0].data.note += word)),
      add: update(({ root }, word) => root[0].children.push({ data: rowOf(word), children: [] })),
      remove: update(({ root }) => root.splice(1, 1)),
      move: update(({ root }) => root.push(root.shift())),
    },
  },
  json: {
    type: t.wholeJson(),
    to: (names) => ({ rows: names.map(rowOf) }),
    edits: { note: (json, word) => json.setIn(["rows", 0, "note"], word), remove: update(({ rows }) => rows.splice(1, 1)) },
  },
};

function open(schema, initial, ...migrations) {
  const [doc, reports, notices] = [createDoc({ schema, documentId: "d", initial }), [], []];
  doc.onConflict((conflict) => reports.push(conflict));
  doc.onNotice((notice) => notices.push(notice));
  for (const migration of migrations) migrate(doc, migration);
  return Object.assign(doc, { reports, notices });
}

/** The old data as the team has it, and with more new names than the team makes edits. */
function oldData() {
  const old = open(from);
  old.assign({ names: ["milk", "Bob", "tea", "call", "shop", "walk"] });
  const less = old.encode();
  for (let nth = 0; nth < 20; nth++) old.root.names.push(`pay ${nth}`);
  return [less, old.encode()];
}

/** The laptop has seen more of the old data, and migrates first. Nobody edits the fields beside `work`, which differ, too. */
function teamAndLaptop(context, { type, to }) {
  const [less, more] = oldData();
  const schema = { before: t.text(), work: type, after: t.list(t.text()) };
  const migration = { name: "work", from, to: ({ names }) => ({ before: String(names), work: to(names), after: names }) };
  const clock = context.mock.method(Date, "now", () => 1e12);
  const laptop = open(schema, more, migration);
  clock.mock.restore();
  return [open(schema, less, migration), laptop, (doc) => open(schema, doc.encode(), migration)];
}

function sync(...docs) {
  for (let round = 0; round < 2; round++) for (const doc of docs) for (const other of docs) doc.merge(other.encode());
}

const workOf = (doc) => bare(doc.snapshot()).work;
const hasWord = (doc, word) => JSON.stringify(workOf(doc)).includes(word);

/** The team comes first, or the laptop, or the laptop has replaced the result before the team's edits reach anybody. */
const MEETINGS = {
  team: (team, laptop) => sync(team, laptop),
  laptop: (team, laptop) => sync(laptop, team),
  late: (team, laptop, unedited) => (laptop.merge(unedited), sync(laptop, team)),
};

for (const [kind, field] of Object.entries(FIELDS)) {
  test(`each edit of the team in a replaced ${kind} shows, or comes back from a conflict`, async (context) => {
    const faults = [];
    for (const [name, edit] of Object.entries(field.edits)) {
      for (const [meeting, meet] of Object.entries(MEETINGS)) {
        const [team, laptop] = teamAndLaptop(context, field);
        const unedited = team.encode();
        edit(team.root.work, "<word>");
        const expected = workOf(team);
        meet(team, laptop, unedited);
        await sleep(0);
        assert.ok(hasWord(team, "pay"), "the laptop's result has won");
        for (const { path } of [...team.reports, ...laptop.reports]) assert.equal(path[0], "work");
        // The text of a mark is gone until its field is back.
        for (const conflict of team.reports.splice(0)) if (conflict.kind !== "styled") team.writeAgain(conflict);
        sync(team, laptop);
        const isBack = ["remove", "move", "mark"].includes(name) ? JSON.stringify(workOf(laptop)) === JSON.stringify(expected) : hasWord(laptop, "<word>");
        if (!isBack) faults.push(`${name}, ${meeting}: ${JSON.stringify(workOf(laptop))}`);
        for (const doc of [team, laptop]) doc.dispose();
      }
    }
    assert.deepEqual(faults, []);
  });
}

test("a week of random edits comes back as it was, and stays after a restart", async (context) => {
  await forSeeds(36, async (_, seed) => {
    const [below, field] = [chance(seed), Object.values(FIELDS)[seed % Object.keys(FIELDS).length]];
    const [[team, laptop, reopen], edits] = [teamAndLaptop(context, field), Object.values(field.edits)];
    const unedited = team.encode();
    for (let step = 0; step < 3; step++) edits[below(edits.length)](team.root.work, `<${step}>`);
    field.edits.remove(team.root.work);
    const expected = workOf(team);
    Object.values(MEETINGS)[below(3)](team, laptop, unedited);
    await sleep(0);
    team.writeAgain(team.reports.findLast(({ path }) => path.length === 1));
    sync(team, laptop);
    const again = reopen(laptop);
    assert.deepEqual(workOf(again), expected);
    for (const doc of [team, laptop, again]) doc.dispose();
  });
});

test("the device that replaces a result reports the deletions in it, too", async (context) => {
  const [team, laptop] = teamAndLaptop(context, FIELDS.list);
  team.root.work.remove(1);
  laptop.merge(team.encode());
  await sleep(0);
  const reports = laptop.reports.map(({ kind, path, written, shown }) => ({ kind, path, written, shown }));
  assert.deepEqual(reports, [{ kind: "overruled", path: ["work"], written: team.snapshot().work, shown: laptop.snapshot().work }]);
});

test("a field that two users bring back at once has each item once, and keeps later ones", async (context) => {
  const [team, laptop] = teamAndLaptop(context, FIELDS.list);
  team.root.work.remove(1);
  const expected = [...workOf(team), rowOf("later")];
  sync(laptop, team);
  team.root.work.push(rowOf("later"));
  for (const doc of [team, laptop]) doc.writeAgain(doc.reports[0]);
  sync(laptop, team);
  const sorted = (rows) => rows.map(({ title }) => title).sort();
  assert.deepEqual(sorted(workOf(laptop)), sorted(expected));
});

test("a result that arrives with its removal gives no conflict", async (context) => {
  const [team, laptop, reopen] = teamAndLaptop(context, FIELDS.list);
  const bystander = reopen(laptop);
  sync(laptop, team);
  bystander.merge(laptop.encode());
  await sleep(0);
  assert.deepEqual([team, laptop, bystander].flatMap(({ reports }) => reports), []);
});

// The second migration had run again after the first one's result was replaced, and took the hidden note for carried over.
for (const kind of ["list", "tree"]) {
  test(`an edit in a replaced ${kind} that a second migration reads is missed until it is dismissed`, async () => {
    for (const left of [[], ["milk"]]) {
      const [{ type, to, edits }, [stale], last] = [FIELDS[kind], oldData(), { lines: t.text() }];
      const first = { name: "work", from, into: { work: type }, to: ({ names }) => ({ work: to(names) }) };
      const second = { name: "lines", from: first.into, to: ({ work }) => ({ lines: (work.root ?? work).map((item) => Object.values(item.data ?? item)).join() }) };
      const old = open(from, stale);
      old.assign({ names: left });
      const [office, laptop] = [old.encode(), stale].map((bytes) => open(first.into, bytes, first));
      edits.note(laptop.root.work, "<word>");
      office.merge(laptop.encode());
      const missedBy = async (doc) => (await sleep(0), JSON.stringify(doc.notices.filter(({ missed }) => missed)));
      const doc = open(last, office.encode(), first, second);
      assert.match(await missedBy(doc), /<word>/);
      assert.match(await missedBy(open(last, doc.encode(), first, second)), /<word>/);
      dismissMissed(doc, "lines");
      assert.equal(await missedBy(open(last, doc.encode(), first, second)), "[]");
    }
  });
}

const REMAINS = {
  "a hidden edit": (doc) => LIST.edits.note(doc.root.work, "<word>"),
  "a new item": (doc) => LIST.edits.push(doc.root.work, "<word>"),
  "another old field": (doc) => doc.root.label.insert(0, "<word>"),
  "the result of another migration": (doc) => migrate(doc, { name: "label", from, to: () => ({ label: "<word>" }) }),
};

for (const [remains, write] of Object.entries(REMAINS)) {
  test(`a second migration misses the deletions of an empty result, although ${remains} remains`, async (context) => {
    context.mock.method(Date, "now", () => 1e12);
    const [old, into, last] = [open(from), { work: FIELDS.list.type, label: t.text() }, { lines: t.text() }];
    const first = { name: "work", from, into, to: ({ names }) => ({ work: LIST.to(names) }) };
    const second = { name: "lines", from: into, to: ({ work }) => ({ lines: work.map(({ title }) => title).join() }) };
    old.assign({ names: ["milk", "Bob", "tea", "call", "shop", "walk"] });
    const team = open(into, old.encode(), first);
    write(team);
    const doc = open(last, team.encode(), first, second);
    old.assign({ names: [] });
    doc.merge(open(into, old.encode(), first).encode());
    const again = open(last, doc.encode(), first, second);
    dismissMissed(again, "lines");
    const dismissed = open(last, again.encode(), first, second);
    await sleep(0);
    const hasRemovals = ({ notices }) => notices.some(({ name, missed }) => name === "lines" && missed?.removed > 0);
    assert.match(doc.snapshot().lines, /milk/);
    assert.deepEqual([doc, again, dismissed].map(hasRemovals), [true, true, false]);
  });
}

for (const kind of ["list", "tree", "text"]) {
  test(`an undo of a deletion in a ${kind} doubles nothing, before or after the result is replaced`, async (context) => {
    const faults = [];
    for (const isAfter of [false, true]) {
      const [team, laptop] = teamAndLaptop(context, FIELDS[kind]);
      const [history, expected] = [team.undo(), workOf(laptop)];
      FIELDS[kind].edits.remove(team.root.work);
      laptop.merge(team.encode());
      if (isAfter) sync(team, laptop);
      history.undo();
      sync(laptop, team);
      await sleep(0);
      for (const doc of [team, laptop]) if (JSON.stringify(workOf(doc)) !== JSON.stringify(expected)) faults.push([isAfter, JSON.stringify(workOf(doc))]);
    }
    assert.deepEqual(faults, []);
  });
}

test("an item that a listener brings back at once is not taken for that of an undo", async (context) => {
  const [team, laptop] = teamAndLaptop(context, FIELDS.list);
  laptop.merge(team.encode());
  team.root.work.at(0).note.insert(0, "<word>");
  team.onConflict((conflict) => team.writeAgain(conflict));
  sync(team, laptop);
  await sleep(0);
  assert.ok(hasWord(team, "<word>") && hasWord(laptop, "<word>"));
});

test("an edited row of a list that 90405b14 has migrated goes with its result, and is reported", async () => {
  // The set of the names "milk" and "tea", and what that release has made of it, with the note "!" in the first row.
  const names = Uint8Array.fromBase64("wQGfhxM6AxMoaeRKRykTtZL7AQACAA4BBW5hbWVzCoEIBG1pbGsDdGVh");
  const migrated = Uint8Array.fromBase64(
    [
      "wQQAAAC3Z7Qt/QAATjF6XxvqAAABt2e0Lf0AAAIb6mLEkY+iW2ltzhJ9Fl9x4fyLH+SfhxM6AxMoaeRKRykTtZL7BAAEAAECAAIBAAMCAA4DCyRtaWdyYXRp",
      "b25zCfEDAApEAQAAALdntC39AABOMXpfG+qfzaSqrzQIZc9Sz92Jd8sawaGfhxM6AxMoaeRKRykTtZL7AQACAAEAAgAIBAAAAAAAAAAJAko3ngmpnBSMBW5h",
      "bWVzCvEHAAgEbWlsawN0ZWEEd29yaxEBAQECAgIFAAABAAMDAQEAAAACDgIEbm90ZRABAAEDAQICAgIAASEFdGl0bGUFAQEAkJAAAAEBAggEbWlsawN0ZWE=",
    ].join(""),
  );
  const migration = { name: "work", from: { names: t.orSet() }, to: (old) => ({ work: old.names.map(rowOf) }) };
  const [team, laptop] = [names, migrated].map((initial) => open({ work: t.list(row) }, initial, migration));
  team.root.work.at(1).note.insert(0, "a week of notes");
  const expected = workOf(team);
  sync(team, laptop);
  await sleep(0);

  for (const doc of [team, laptop]) assert.deepEqual(workOf(doc), expected);
  assert.ok(laptop.reports.some(({ written }) => JSON.stringify(written).includes("!")));
});
