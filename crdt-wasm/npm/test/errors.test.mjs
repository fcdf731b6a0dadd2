// A call that is refused says where and why, and leaves nothing behind.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import * as fc from "fast-check";

import { SEED } from "./chance.mjs";
import { dataOf, editAll, schemaOf } from "./releases/sample.mjs";

const inner = { n: t.counter(), flag: t.ewFlag(), one: t.lwwRegister(), many: t.mvRegister(), set: t.orSet(), names: t.lwwMap(), text: t.text(), map: t.map(t.ewFlag()), list: t.list(t.lwwRegister()) };
const schema = { ...inner, up: t.gCounter(), seats: t.boundedCounter(), items: t.list(t.struct(inner)), rooms: t.map(t.struct(inner)) };
const open = (initial) => createDoc({ schema, documentId: "d", initial });

/** The field, the call, its arguments, the code, and the cause. */
const REFUSED = [
  ["n", "increment", [0.5], "OUT_OF_RANGE", "expected a safe integer, not the number 0.5"],
  ["one", "set", [{ task: { dueAt: NaN } }], "BAD_VALUE", "value.task.dueAt: expected a finite number, not NaN"],
  ["one", "set", [{ photo: new Uint8Array(1 << 20) }], "TOO_LARGE", "value.photo: a value of"],
  ["many", "set", [[1, new Date(0)]], "BAD_VALUE", "value[1]: an instance of Date"],
  ...["add", "has", "delete"].map((call) => ["set", call, [{ "a b": [undefined] }], "BAD_VALUE", 'value["a b"][0]: expected plain data or null, not undefined']),
  ["names", "set", ["k", 2n ** 200n], "OUT_OF_RANGE", "value: an integer of more than 128 bits"],
  ...["set", "has", "delete"].map((call) => ["names", call, ["\ud800", 1], "BAD_VALUE", "key: text with half"]),
  ...["get", "has", "delete"].map((call) => ["map", call, [1], "BAD_VALUE", "not number"]),
  ["text", "insert", [3, "x"], "OUT_OF_RANGE", "position 3 is beyond the end"],
  ["text", "insert", [0, "\ud800"], "BAD_VALUE", "half a surrogate pair"],
  ["text", "insert", [0, 1], "BAD_VALUE", "not number"],
  ["text", "delete", [-1, 1], "OUT_OF_RANGE", "as the position or count, not -1"],
  ["text", "apply", [[{ insert: "a" }, { retain: 5 }, { insert: "b" }]], "OUT_OF_RANGE", "beyond the end"],
  ["text", "anchor", [3, "after"], "OUT_OF_RANGE", "position 3 is beyond the end"],
  ["text", "resolve", [Uint8Array.of(255)], "BAD_BYTES", "damaged"],
  ["list", "insert", [2], "OUT_OF_RANGE", "index 2 is beyond the end of the list: its length is 0"],
  ["list", "remove", [2], "OUT_OF_RANGE", "index 2 is beyond the end"],
  ["list", "move", [0.5, 0], "OUT_OF_RANGE", "as the index, not 0.5"],
  ["list", "get", ["first"], "BAD_VALUE", 'expected the id of an item, not "first"'],
];
const ONLY_AT_ROOT = [
  ["up", "increment", [-1], "OUT_OF_RANGE", "0 or more, not -1"],
  ["seats", "tryDecrement", [NaN], "OUT_OF_RANGE", "expected a safe integer, not the number NaN"],
  ["seats", "grant", ["0".repeat(32), 0.5], "OUT_OF_RANGE", "expected a safe integer, not the number 0.5"],
  ["seats", "grant", ["Ada", 1], "BAD_VALUE", 'replicaId of a document, 32 hex digits, not "Ada"'],
];

function refuses(call, code, path, cause) {
  assert.throws(call, (error) => error.code === code && error.message.startsWith(`${path}: `) && error.message.includes(cause), `${path}: ${cause}`);
}

test("an error names the field and the cause, at any depth, and nothing is written", () => {
  const doc = open();
  const item = doc.root.items.push();
  const before = doc.encode();
  for (const [place, path] of [[doc.root, ""], [item, `items["${item.id}"].`], [doc.root.rooms.get("a b"), 'rooms["a b"].']]) {
    for (const [name, call, given, code, cause] of path ? REFUSED : [...REFUSED, ...ONLY_AT_ROOT]) refuses(() => place[name][call](...given), code, path + name, cause);
  }
  assert.deepEqual(doc.encode(), before);
});

test("an error leads to the part of a value that was refused", async () => {
  const { one } = open().root;
  const step = fc.oneof(fc.nat(3), fc.stringMatching(/^[b-y]{1,5}$/));
  await fc.assert(fc.property(fc.array(step, { maxLength: 6 }), fc.constantFrom(NaN, () => {}, new Map(), Symbol(), "\udc00"), (way, bad) => {
    const around = (value, key) => (typeof key === "number" ? [...Array(key).fill([{ a: 1 }]), value, 2] : { a: [1], [key]: value, z: 2 });
    const path = way.map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("");
    refuses(() => one.set(way.reduceRight(around, bad)), "BAD_VALUE", `one: value${path}`, "");
  }), { seed: 1 + SEED });
});

test("each edit in a removed item says that it was removed", () => {
  const { items } = open().root;
  const item = items.push();
  const nested = item.list.push();
  items.remove(0);
  const edits = { n: ["increment"], flag: ["enable"], one: ["set", 1], many: ["set", 1], set: ["add", 1], names: ["set", "k", 1], text: ["insert", 0, "x"], list: ["push"] };
  const says = (edit, path) => refuses(edit, "OUT_OF_RANGE", `items["${item.id}"].${path}`, "the item was removed");
  for (const [name, [call, ...given]] of Object.entries(edits)) says(() => item[name][call](...given), name);
  says(() => item.map.get("k").enable(), "map.k");
  says(() => nested.set(1), `list["${nested.id}"]`);
});

test("an item whose function throws is gone: here, elsewhere, for listeners, and after undo and redo", () => {
  const doc = open();
  const { items, rooms } = doc.root;
  items.push((item) => item.one.set("stays"));
  const [before, history, heard] = [doc.snapshot(), doc.undo(), []];
  doc.onChange(({ changes }) => heard.push(...changes));
  const bad = (item) => item.set(new Date(0));
  const calls = [
    () => items.push((item) => bad(item.one)),
    () => items.insert(0, (item) => [item.text.insert(0, "half"), item.n.increment(), items.move(item.id, 1), item.list.push(bad)]),
    () => rooms.get("new").list.push(bad),
  ];
  for (const call of calls) assert.throws(call, /Date/);
  assert.deepEqual(heard, []);
  for (const next of [() => {}, () => history.undo(), () => history.redo()]) {
    next();
    assert.deepEqual([doc.snapshot(), open(doc.encode()).snapshot()], [before, before]);
  }
});

test("a document and each of its fields turn into the JSON of their snapshots", () => {
  const doc = createDoc({ schema: schemaOf(t, Object.keys(t)) });
  editAll(doc, 1);
  const json = (value) => JSON.stringify(value, (_, part) => (typeof part === "bigint" ? String(part) : part));
  for (const name of Object.keys(dataOf(doc))) assert.equal(json(doc.root[name]), json(doc.snapshot()[name]), name);
  for (const whole of [doc, doc.root]) assert.equal(json(whole), json(doc.snapshot()));
  const odd = createDoc({ schema: { toJSON: t.lwwMap({ large: true }) } });
  odd.root.toJSON.set("a", 1);
  assert.equal(json([odd, odd.root.toJSON]), '[{"toJSON":{"a":1}},{"a":1}]');
});
