// A schema changes, while older clients go on.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, migrate, readAs, t } from "crdt-wasm";

import { meet, sleep } from "./help.mjs";
import { typeOf } from "./plain/data.mjs";

function open(schema, from) {
  const [doc, notices] = [createDoc({ schema, documentId: "d" }), []];
  doc.onNotice(({ kind }) => notices.push(kind));
  if (from) doc.merge(from.encode());
  return Object.assign(doc, { notices });
}

const node = (data) => ({ root: [{ data, children: [] }] });
const TYPES = [
  ...["gCounter", "pnCounter", "counter"].map((shape) => [shape, 1, 2]),
  ...["ewFlag", "dwFlag"].map((shape) => [shape, true, true]),
  ...["lwwRegister", "text"].map((shape) => [shape, "old", "new"]),
  ...["mvRegister", "gSet", "orSet", "rwSet", { wholeList: "text" }].map((shape) => [shape, ["old"], ["new"]]),
  ...["lwwMap", { map: "text" }, { wholeMap: "text" }, { growMap: "text" }].map((shape) => [shape, { a: "old", b: "old" }, { a: "new" }]),
  ...["json", "wholeJson"].map((shape) => [shape, { a: { b: ["old"] }, b: 1 }, { a: ["new"] }]),
  [{ map: "counter" }, { a: 1, b: 1 }, { a: 2 }],
  [{ struct: { a: "text" } }, { a: "old" }, { a: "new" }],
  [{ tree: "text" }, node("old"), node("new")],
];

test("for all pairs of types, a retyped field keeps the old data and says so", async () => {
  const faults = [];
  for (const [from, data] of TYPES) {
    for (const [to, , next] of TYPES.filter(([shape]) => shape !== from)) {
      const old = open({ x: typeOf(from) });
      old.assign({ x: data });
      const retyped = open({ x: typeOf(to) }, old);
      try {
        retyped.assign({ x: next });
      } catch (error) {
        assert.match(error.message, /data of another type/);
      }
      await sleep(0);
      if (!retyped.notices.includes("otherKind")) faults.push(["silent", from, to]);
      if (JSON.stringify(readAs(retyped, { x: typeOf(from) })) !== JSON.stringify(old)) faults.push(["changed", from, to]);
      for (const doc of [old, retyped]) doc.dispose();
    }
  }
  assert.equal(faults.map((fault) => JSON.stringify(fault)).join("\n"), "");
});

test("JSON and maps of registers share their scalars, and tell of all else", async () => {
  const [flat, nested] = [{ map: "lwwRegister" }, { map: { map: "lwwRegister" } }];
  const pairs = [[flat, { a: 1 }], [flat, { a: { b: 1 } }], [nested, { a: { b: 1 } }], [{ map: { wholeList: "lwwRegister" } }, { a: [1] }]];
  for (const [before, after, x] of pairs.flatMap(([map, data]) => [[map, "json", data], ["json", map, data]])) {
    const old = open({ x: typeOf(before) });
    old.assign({ x });
    const retyped = open({ x: typeOf(after) }, old);
    retyped.assign(JSON.parse(JSON.stringify(retyped)));
    await sleep(0);
    assert.ok(retyped.notices.includes("otherKind") || JSON.stringify(retyped) === JSON.stringify(old), JSON.stringify([before, after]));
    assert.deepEqual(retyped.encode(), old.encode());
  }
});

test("data of another type in one field costs the others no change", async () => {
  const item = t.struct({ file: t.json(), count: t.counter() });
  const [writer, other] = [open({ rows: t.wholeList(item), old: t.text() }), open({ rows: t.wholeList(item) })];
  const row = writer.root.rows.push({ file: { a: {} }, count: 1 });
  writer.root.old.insert(0, "text");
  other.merge(writer.encode());
  row.file.assign({});
  other.root.rows.at(0).file.setIn(["a", "late"], 1);
  writer.merge(other.encode());
  const [reader, told] = [open({ rows: t.wholeList(item), old: t.counter() }, writer), []];
  await sleep(0);
  reader.onChange(({ changes }) => told.push(...changes.map(({ by }) => by)));
  const deltas = [3, 4].map((by) => {
    const version = writer.version();
    row.count.increment(by);
    return writer.deltaSince(version);
  });
  // The second one waits for the first, so one call brings both.
  for (const delta of deltas.reverse()) reader.merge(delta);
  assert.deepEqual([told, reader.notices.includes("otherKind")], [[3, 4], true]);
});

const from = { title: t.lwwRegister(), tags: t.orSet() };
const schema = { title: t.text(), tags: t.wholeList(t.text()), count: t.counter() };
const run = (doc) => migrate(doc, { name: "as text", from, to: (old) => ({ ...old, count: old.tags.length }) });

test("a migration that two offline devices run counts once, with the edits of both", () => {
  const old = open(from);
  old.assign({ title: "Plan", tags: ["a", "b"] });
  const [phone, laptop] = [open(schema, old), open(schema, old)];
  assert.deepEqual([phone, laptop, phone].map(run), [true, true, false]);
  phone.root.title.insert(4, "s");
  laptop.root.tags.remove(0);
  old.root.title.set("Late");
  meet(phone, old);
  meet(phone, laptop);
  assert.equal(run(laptop), false);
  assert.deepEqual([laptop.snapshot(), readAs(laptop, from).title], [{ title: "Plans", tags: ["b"], count: 2 }, "Late"]);
});

test("of two results from different old data, one stays", async () => {
  const old = open(from);
  const [phone, laptop] = ["Plan", "Plan for May"].map((title) => (old.assign({ title, tags: ["a"] }), open(schema, old)));
  [phone, laptop].forEach(run);
  meet(phone, laptop);
  await sleep(0);
  for (const doc of [phone, laptop]) assert.deepEqual([doc.snapshot(), doc.notices.includes("migrated")], [{ title: "Plan for May", tags: ["a"], count: 1 }, true]);
  assert.deepEqual(phone.encode(), laptop.encode());
});

test("a migration that would add to an old field is refused", () => {
  const [before, after] = [t.lwwRegister(), t.text()].map((title) => ({ board: t.struct({ title, cards: t.wholeList(title) }) }));
  const old = open(before);
  old.assign({ board: { title: "Plan", cards: ["Tea"] } });
  const doc = open(after, old);
  assert.throws(() => migrate(doc, { name: "m", from: before, to: (all) => all }), { code: "SCHEMA", message: /cards/ });
  assert.ok(migrate(doc, { name: "m", from: before, to: ({ board: { title } }) => ({ board: { title } }) }));
});

test("edits of a field that the schema still has are not missed, though `from` names it", () => {
  const from = { name: t.lwwRegister(), notes: t.text() };
  const old = createDoc({ schema: from, documentId: "d" });
  old.root.name.set("Plan");
  const doc = createDoc({ schema: { title: t.text(), notes: t.text() }, documentId: "d", initial: old.encode() });
  const missed = [];
  doc.onNotice((notice) => notice.missed && missed.push(notice.missed.written.name));
  migrate(doc, { name: "title", from, to: ({ name }) => ({ title: name }) });
  doc.root.title.insert(4, "s");
  old.root.notes.insert(0, "typed");
  doc.merge(old.encode());
  assert.deepEqual(missed, []);
  old.root.name.set("Late");
  doc.merge(old.encode());
  assert.deepEqual(missed, ["Late"]);
});
