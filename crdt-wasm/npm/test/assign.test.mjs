// Plain values in: assign, JSON and text.update.
import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { createDoc, t } from "crdt-wasm";
import { chance, SEED } from "./chance.mjs";
import { meet } from "./help.mjs";

const card = t.struct({ title: t.lwwRegister(), done: t.ewFlag() });
const schema = {
  body: t.text(),
  stock: t.pnCounter(),
  shut: t.dwFlag(),
  price: t.mvRegister(),
  tags: t.orSet(),
  names: t.lwwMap(),
  cards: t.wholeList(card),
  rows: t.list(t.list(t.counter())),
  notes: t.wholeMap(t.text(), { keys: "number" }),
  json: t.json({ idKey: "id" }),
};
const runs = { numRuns: process.env.SHORT ? 20 : 150, seed: 1 + SEED };

function pair(data, fields = schema) {
  const [a, b] = [0, 1].map(() => createDoc({ schema: fields, documentId: "d" }));
  a.assign(data);
  meet(a, b);
  return [a, b];
}

/** What two replicas show after each has assigned one of these to a field. */
function merged(name, base, one, other) {
  const [a, b] = pair({ [name]: base });
  a.assign({ [name]: one });
  b.assign({ [name]: other });
  meet(a, b);
  assert.deepEqual(a.snapshot(), b.snapshot());
  return a.snapshot()[name];
}

const text = fc.string({ unit: fc.constantFrom("a", "bc ", " ", "de", "\n", "😀", "😁", "語"), maxLength: 20 });
const key = fc.constantFrom("a", "b", "id", "__proto__");
const few = (item) => fc.array(item, { maxLength: 5 });
const keyed = (keys, item) => few(fc.tuple(keys, item)).map(Object.fromEntries);
const { json } = fc.letrec((tie) => ({ json: fc.oneof({ maxDepth: 3 }, fc.constantFrom(null, true, 0, 1.5, "", "x"), few(tie("json")), keyed(key, tie("json"))) }));
const record = (fields) => fc.record(fields, { noNullPrototype: true });
const data = record({
  body: text,
  stock: fc.integer(),
  shut: fc.boolean(),
  price: fc.array(json, { maxLength: 1 }),
  tags: fc.subarray([1, "1", [1]]),
  names: keyed(key, json),
  cards: few(record({ title: fc.constantFrom(undefined, null, "a", "b"), done: fc.boolean() })),
  rows: few(few(fc.nat(2))),
  notes: keyed(fc.nat(3), text),
  json: keyed(key, json),
});

test("assign is the inverse of snapshot, writes nothing for equal data, and is undone in one step", async () => {
  await fc.assert(fc.property(data, data, fc.boolean(), (first, second, listens) => {
    const [a, b] = pair(first);
    if (listens) for (const doc of [a, b]) doc.onChange(() => {});
    const history = a.undo();
    assert.deepEqual(b.snapshot(), first);
    a.assign(second);
    meet(a, b);
    for (const doc of [a, b]) assert.deepEqual(doc.snapshot(), second);
    assert.deepEqual(b.edit(() => b.assign(structuredClone(second))).dots, []);
    assert.deepEqual(b.edit(() => b.assign(first, { base: structuredClone(first) })).dots, []);
    history.undo();
    assert.deepEqual(a.snapshot(), first);
    for (const doc of [a, b]) doc.dispose();
  }), runs);
});

test("concurrent assignments, also from a stale base, end in what a new reader sees", async () => {
  await fc.assert(fc.property(data, data, data, data, (first, one, other, late) => {
    const [a, b] = pair(first);
    const base = a.snapshot();
    a.onChange(() => {});
    a.assign(one);
    b.assign(other);
    meet(a, b);
    b.snapshot();
    a.assign(late, { base });
    meet(a, b);
    const loaded = createDoc({ schema, documentId: "d", initial: a.encode() });
    for (const doc of [a, b]) assert.deepEqual(doc.snapshot(), loaded.snapshot());
    for (const doc of [a, b, loaded]) doc.dispose();
  }), runs);
});

const cards = (titles) => [...titles].map((title) => ({ title: title.toLowerCase(), done: title < "a" }));

test("items that are moved or edited keep the concurrent edits of others", () => {
  assert.deepEqual(merged("cards", cards("abcd"), cards("dabc"), cards("abcD")), cards("Dabc"));
  assert.deepEqual(merged("cards", cards("abc"), cards(["a", "bx", "c"]), cards("aBc")), cards(["a", "Bx", "c"]));
  assert.deepEqual(merged("cards", cards("abc"), cards("Bc"), cards(["a", "bx", "c"])), cards(["Bx", "c"]));
  const [a] = pair({ cards: cards("abcdef") });
  assert.equal(a.edit(() => a.assign({ cards: cards("bcdefa") })).dots.length, 1);
});

test("every order of a list's items is taken, also if one has concurrent values", () => {
  const schema = { rows: t.list(t.mvRegister()) };
  for (const others of [[[], []], [[7], [7]], [[7], [8]]]) {
    for (const order of [[0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]) {
      const docs = [0, 1].map(() => createDoc({ schema, documentId: "d" }));
      const { rows } = docs[0].root;
      rows.assign([[0], ...others]);
      meet(...docs);
      docs.forEach((doc, value) => doc.root.rows.at(0).assign([value + 1]));
      meet(...docs);
      const data = order.map((from) => rows.snapshot()[from]);
      rows.assign(data);
      assert.deepEqual(rows.snapshot(), data);
      assert.throws(() => rows.assign(data.with(0, [3, 4])), { code: "BAD_VALUE" });
    }
  }
});

test("an item that takes the place of another one is an edit of that, but a base removes only what it knows", () => {
  assert.deepEqual(merged("json", { a: ["x", "tag 1"] }, { a: ["x", "tag 2"] }, { a: ["x"] }), { a: ["x"] });
  const titlesAfter = (mine, theirs) => merged("cards", cards(["Buy tea"]), cards([mine]), cards([theirs])).map(({ title }) => title);
  assert.equal(titlesAfter("Buy rice", "Buy milk").length, 1);
  assert.deepEqual(titlesAfter("Call Bob", "Pay rent").sort(), ["call bob", "pay rent"], "rows with nothing in common are new ones");
  const [{ root }] = pair({ cards: cards(["a", "theirs"]) });
  root.cards.assign(cards("a"), { base: cards(["a", "the old one"]) });
  assert.deepEqual(root.cards.snapshot(), cards(["a", "theirs"]));
});

test("the late edits of a removed JSON value can be dropped", () => {
  for (const drop of [(field) => field.deleteIn(["gone"]), (field) => field.assign({ other: 2 })]) {
    const [a, b] = pair({ json: { gone: {}, other: 1 } });
    a.root.json.deleteIn(["gone"]);
    b.root.json.setIn(["gone", "late"], 1);
    meet(a, b);
    drop(a.root.json);
    assert.equal(a.inspect().entries, 1);
  }
});

test("with a base, the edits since then stay", () => {
  for (const copy of [(base) => base, structuredClone]) {
    const [a] = pair({ body: "one two three", stock: 5, tags: [1], cards: cards("abc"), notes: { 1: "x", 2: "y" }, json: { a: 1, b: { c: 1 } } });
    const base = copy(a.snapshot());
    a.assign({ body: "1 two three", stock: 6, tags: [1, 2], cards: cards("xAb"), notes: { 1: "x" }, json: { a: 2 } });
    a.assign({ body: "one two 3", stock: 7, tags: [], cards: cards("aByC"), notes: { 1: "z", 2: "z" }, json: { a: 1, b: { c: 2 }, d: 1 } }, { base });
    assert.deepEqual(a.snapshot(), { ...base, body: "1 two 3", stock: 8, tags: [2], cards: cards("xABy"), notes: { 1: "z" }, json: { a: 2, d: 1 } });
  }
});

test("the edit of an item of the base does not land on the item that has taken its place", () => {
  const [{ root }] = pair({ cards: cards("a") });
  const base = root.cards.snapshot();
  root.cards.remove(0);
  root.cards.push({ title: "a" });
  root.cards.assign(cards("A"), { base });
  assert.deepEqual(root.cards.snapshot(), cards("a"));
});

test("refused data names its path and changes nothing", () => {
  const more = { visits: t.gCounter(), seen: t.gSet(), ever: t.growMap(t.counter()), seats: t.boundedCounter(), owner: t.red(t.text()), age: t.lwwRegister({ check: Number.isInteger }) };
  const [doc] = pair({ visits: 1, seen: [1], ever: { a: 1 }, cards: cards("a"), notes: { 1: "x" } }, { ...schema, ...more });
  const circle = {};
  circle.b = circle.a = circle;
  const before = doc.encode();
  for (const [given, path, code = "BAD_VALUE"] of [
    [{ nothing: 1 }, "nothing"],
    [{ cards: [{}, { done: "yes" }] }, "cards[1].done"],
    [{ cards: [{ title: circle }] }, "cards[0].title"],
    [{ cards: {} }, "cards"],
    [{ stock: 0.5 }, "stock"],
    [{ price: [1, 2] }, "price"],
    [{ tags: [1, Number.NaN] }, "tags[1]"],
    [{ notes: { x: "" } }, "notes.x"],
    [{ notes: { 1: "\ud800" } }, "notes[1]"],
    [{ names: { a: "x".repeat(600_000) } }, "names.a", "TOO_LARGE"],
    ...[new Date(), new Map(), undefined, 1n, Infinity, () => {}, new Uint8Array(1)].map((bad) => [{ json: { a: [0, bad] } }, "json.a[1]"]),
    [{ json: { ["k".repeat(100_000)]: "x".repeat(450_000) } }, `json["${"k".repeat(60)}…"]`, "TOO_LARGE"],
    [{ json: [] }, "json"],
    [{ json: circle }, `json${".a".repeat(32)}`],
    [{ visits: 0 }, "visits", "OUT_OF_RANGE"],
    [{ seen: [] }, "seen"],
    [{ ever: {} }, "ever.a"],
    [{ seats: 1 }, "seats", "SCHEMA"],
    [{ owner: "ada" }, "owner", "SCHEMA"],
    [{ age: "old" }, "age"],
  ]) {
    assert.throws(() => doc.assign({ body: "written first", ...given }), (error) => error.code === code && error.message.startsWith(`${path}: `), path);
  }
  assert.throws(() => doc.root.cards.push({ title: "b", don: true }), { message: "cards[1].don: the schema has no such field" });
  assert.throws(() => doc.root.notes.set(1, 5), { message: "notes[1]: expected a string, not number" });
  assert.deepEqual(doc.encode(), before);
});

test("a struct has assign, also if its schema is that of a document, too", () => {
  pair({});
  const [{ root }] = pair({ all: { stock: 1 } }, { all: t.struct(schema) });
  root.all.assign({ body: "x" });
  assert.deepEqual([root.all.snapshot().body, root.all.stock.value], ["x", 1]);
});

test("at every depth, data is either taken or refused before the first write", () => {
  const nested = (depth, wrap) => (depth === 0 ? 1 : wrap(nested(depth - 1, wrap)));
  const deep = (depth) => (depth === 0 ? t.json() : t.wholeMap(deep(depth - 1)));
  for (const [type, wrap] of [[t.json(), (a) => [a]], [t.json(), (a) => ({ a })], [t.lwwRegister(), (a) => [a]], [deep(17), (a) => ({ a })]]) {
    const outcomes = new Set();
    for (let depth = 26; depth < 34; depth++) {
      const [given, [a, b]] = [{ body: "x", field: { a: nested(depth, wrap) } }, pair({}, { body: t.text(), field: type })];
      try {
        a.assign(given);
      } catch (error) {
        assert.deepEqual([error.code, a.inspect().seen], ["BAD_VALUE", {}]);
        outcomes.add("refused");
        continue;
      }
      meet(a, b);
      assert.deepEqual(b.snapshot(), given);
      outcomes.add("taken");
    }
    assert.equal(outcomes.size, 2);
  }
});

test("JSON merges by key and by item, and a removal wins", () => {
  assert.deepEqual(merged("json", {}, { a: { x: 1 } }, { a: { y: 2 } }), { a: { x: 1, y: 2 } });
  assert.deepEqual(merged("json", { a: { x: 1 } }, {}, { a: { x: 2 } }), {});
  assert.deepEqual(merged("json", { a: { x: 1 } }, { a: [] }, { a: { x: 2 } }), { a: [] });
  assert.deepEqual(merged("json", { a: [1] }, { a: [0, 1] }, { a: [1, 2] }), { a: [0, 1, 2] });
  assert.deepEqual(merged("json", { a: [{ id: 1 }] }, { a: [{ id: 2 }] }, { a: [{ id: 1, x: 1 }] }), { a: [{ id: 2 }] });
});

test("JSON is edited by path, tells its changes, and keeps the parts that did not change", () => {
  const [a, b] = pair({ json: { kept: { x: [1] }, theme: { dark: false }, recent: ["a"] } });
  const { kept } = b.snapshot().json;
  const heard = [[], []];
  [a, b].forEach((doc, who) => doc.onChange(({ changes }) => heard[who].push(...changes)));
  a.root.json.setIn(["theme", "dark"], true);
  meet(a, b);
  for (const changes of heard) assert.deepEqual(changes, [{ path: ["json", "theme", "dark"], kind: "register", before: false, after: true, conflict: false }]);
  a.root.json.setIn(["recent", 1], null);
  assert.deepEqual([["recent", 0], ["theme"], ["theme", "dark"]].map((path) => a.root.json.deleteIn(path)), [true, true, false]);
  for (const path of [["theme", "dark"], ["recent", 2], ["recent", "x"]]) assert.throws(() => a.root.json.setIn(path, 1), { code: "OUT_OF_RANGE" });
  b.root.json.setIn(["theme", "late"], 1);
  heard[0].length = 0;
  meet(a, b);
  assert.deepEqual(heard[0], []);
  b.root.json.setIn(["theme"], {});
  assert.deepEqual(b.snapshot().json, { kept, theme: {}, recent: [null] });
  assert.equal(b.snapshot().json.kept, kept);
});

test("update replaces only the words that differ", () => {
  assert.equal(merged("body", "The cat sat on the mat.", "A cat sat on the rug.", "The cat sat down on the mat."), "A cat sat down on the rug.");
  assert.match(merged("body", "on Monday", "on Sunday", "on Friday"), /^on (SundayFriday|FridaySunday)$/);
  const below = chance(1);
  const words = Array.from({ length: 10_000 }, () => `w${below(2_000)}`);
  const [doc] = pair({ body: words.join(" ") });
  for (let left = 100; left > 0; left--) words[below(words.length)] = "new";
  assert.ok(doc.edit(() => doc.root.body.update(words.join(" "))).dots.length <= 330);
  assert.equal(doc.root.body.toString(), words.join(" "));
});

/** The containers that may lie around a field. Each makes its type, and returns the field inside it. */
const CONTAINERS = {
  struct: { around: (inner) => t.struct({ inner }), enter: (struct) => struct.inner },
  map: { around: (inner) => t.map(inner), enter: (map) => map.get("key") },
  wholeMap: { around: (inner) => t.wholeMap(inner), enter: (map) => (map.set("key"), map.get("key")) },
  wholeList: { around: (inner) => t.wholeList(inner), enter: (list) => list.push() },
};

test("an assign writes each field to its own place, wherever JSON and rich texts alternate", () => {
  const names = Object.keys(CONTAINERS);
  const nestings = names.flatMap((outer) => [[outer], ...names.map((inner) => [outer, inner])]);
  const note = t.struct({ before: t.wholeJson(), body: t.richText(), later: t.wholeJson() });
  const blocks = (text) => [{ attrs: {}, content: text ? [{ text, marks: {} }] : [] }];

  // An empty rich text needs no write, so the writes on both sides of it are made in one call.
  for (const text of ["", "Hello"]) {
    for (const nesting of nestings) {
      const containers = nesting.map((name) => CONTAINERS[name]);
      const top = containers.reduceRight((inner, { around }) => around(inner), t.map(note));
      const doc = createDoc({ schema: { top }, documentId: "d" });
      const notes = containers.reduce((field, { enter }) => enter(field), doc.root.top);
      notes.assign({ old: { before: { n: 0 } } });

      const data = {
        old: { before: { n: 1 }, body: blocks(""), later: {} },
        young: { before: { n: 2 }, body: blocks(text), later: { n: 3 } },
      };
      notes.assign(data);
      assert.deepEqual(notes.snapshot(), data, `${nesting.join(" > ")}, ${JSON.stringify(text)}`);
    }
  }
});
