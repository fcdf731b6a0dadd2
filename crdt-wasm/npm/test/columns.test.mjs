// A series of reads takes a constant number of calls of the wasm, and gives what each read would give by itself.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { openVersions } from "crdt-wasm/versions";

import { SEED } from "./chance.mjs";
import { Dice, isList, mapValues, spell, typeOf } from "./events/shapes.mjs";
import { sleep } from "./wait.mjs";
import { seam } from "../dist/ffi/wasm.js";
import { Cache } from "../dist/fields/rich/cache.js";

const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));

/** Counts the calls of the wasm that a function makes, the bytes of their answers, and its weak references. */
function counted(work) {
  const real = { ...seam };
  const RealRef = WeakRef;
  const count = { calls: 0, bytes: 0, refs: 0 };
  globalThis.WeakRef = function (target) {
    count.refs++;
    return new RealRef(target);
  };
  for (const name of Object.keys(real)) {
    seam[name] = (...given) => {
      const answer = real[name](...given);
      count.calls++;
      count.bytes += answer?.length ?? 0;
      return answer;
    };
  }
  try {
    work();
  } finally {
    Object.assign(seam, real);
    globalThis.WeakRef = RealRef;
  }
  return count;
}

function loaded(type, data) {
  const options = { schema: { field: type }, documentId: "d", voters: ["1".repeat(32)] };
  const first = createDoc(options);
  first.root.field.assign(data);
  return createDoc({ ...options, initial: first.encode() });
}

/** From 1,000 entries on, a document asks for finer reports, which takes other calls. */
const [FEW, MANY] = [1_000, 3_000];
const key = (nth) => `key ${nth}`;
const card = t.struct({ rank: t.lwwRegister(), done: t.ewFlag(), more: t.struct({ votes: t.counter(), title: t.text() }) });
const cardOf = (rank) => ({ rank, done: rank % 2 === 0, more: { votes: rank, title: key(rank) } });
const readCard = ({ rank, done, more }) => ({ rank: rank.value, done: done.value, more: { votes: more.votes.value, title: `${more.title}` } });

const cards = (size) => times(size, cardOf);
const byKey = (size, make = cardOf) => Object.fromEntries(times(size, (nth) => [key(nth), make(nth)]));
const nodes = (size) => ({ root: times(size / 2, (nth) => ({ data: cardOf(2 * nth), children: [{ data: cardOf(2 * nth + 1) }] })) });
const below = (tree, parent) => tree.children(parent).flatMap((id) => (assert.equal(tree.parentOf(id), parent), [id, ...below(tree, id)]));
const byRank = (all) => all.toSorted((one, other) => one.rank - other.rank);
const cardsIf = (size, has) => cards(size).filter(({ rank }) => has(key(rank)) && !has(key(-1 - rank)));

/** Each way of reading has a type, the data for a size, and a function that returns all cards. */
const WAYS = {
  "a list, by iteration": [t.wholeList(card), cards, (list) => [...list].map(readCard)],
  "a list, by index": [t.list(card), cards, (list, size) => times(size, (nth) => nth < list.length && readCard(list.at(nth)))],
  "a list, by the snapshots of its items": [t.list(card), cards, (list) => [...list].map((item) => item.snapshot())],
  "a list with checks, by snapshot": [t.list(t.struct({ ...card.fields, rank: t.lwwRegister({ check: Number.isInteger }) })), cards, (list) => list.snapshot()],
  "a list in a map": [t.map(t.list(card)), (size) => ({ a: cards(size) }), (map, size) => times(size, (nth) => readCard(map.get("a").at(nth)))],
  "a tree, from parent to child": [t.tree(card), nodes, (tree) => below(tree, "root").map((id) => readCard(tree.get(id)))],
  "a list, by the indexes of its ids": [t.list(card), cards, (list) => list.ids().map((id) => cardOf(list.indexOf(id)))],
  "a tree, by the places of its nodes": [t.tree(card), nodes, (tree) => below(tree, "root").map((id, nth) => tree.topOf(id) === "root" && tree.indexOf(id) === (nth % 2 ? 0 : nth / 2) && cardOf(nth))],
  "a list, by its conflicts": [t.list(t.mvRegister()), (size) => times(size, () => [1]), (list) => [...list].map((item, nth) => !item.conflict && cardOf(nth))],
  "a set, by element": [t.orSet(), (size) => times(size, key), (set, size) => cardsIf(size, (name) => set.has(name))],
  "a map of values, by presence": [t.lwwMap(), byKey, (map, size) => cardsIf(size, (name) => map.has(name))],
  "a map of values, by key": [t.lwwMap(), byKey, (map, size) => times(size, (nth) => map.get(key(nth)))],
  JSON: [t.json(), byKey, (json, size) => times(size, (nth) => json.snapshot()[key(nth)])],
};
for (const kind of ["map", "growMap", "wholeMap"]) {
  WAYS[`a ${kind}, by snapshot`] = [t[kind](card), byKey, (map) => byRank(Object.values(map.snapshot()))];
  WAYS[`a ${kind}, by iteration`] = [t[kind](card), byKey, (map) => byRank([...map].map(([, value]) => readCard(value)))];
  WAYS[`a ${kind}, by key`] = [t[kind](card), byKey, (map, size) => times(size, (nth) => map.has(key(nth)) && readCard(map.get(key(nth))))];
}

/** Each field inside an entry has a type, the data for a rank, and functions that return the rank. */
const INSIDE = {
  mvRegister: [t.mvRegister(), (rank) => [rank], ({ values }) => values[0].replica && values[0].value],
  text: [t.text(), (rank) => `#${rank}`, (text) => Number(text.slice(1, text.length))],
  // To fill each would take long.
  richText: [t.richText(), (rank) => (rank % 100 ? undefined : `${rank}`), (text, nth) => (text.length + text.toString().length > 0 ? Number(text.toString()) : nth % 100 && nth)],
  orSet: [t.orSet(), (rank) => [rank], (set) => set.size === 1 && !set.has(-1) && [...set][0]],
  lwwMap: [t.lwwMap(), (rank) => ({ rank }), (map) => map.size === 1 && map.has(map.keys()[0]) && [...map].length && map.get("rank")],
  map: [t.map(t.counter()), (rank) => ({ rank: rank + 1 }), (map) => map.size === 1 && map.has("rank") && [...map][0][1].value - 1],
  list: [t.list(t.list(t.lwwRegister())), (rank) => [[], [rank]], (list) => list.indexOf(list.ids()[1]) === list.length - 1 && [...list][1].at(0).value],
  tree: [t.tree(t.lwwRegister()), (rank) => ({ root: [{ data: rank }] }), (tree) => tree.size === 1 && tree.get(below(tree, "root")[0]).value],
  json: [t.json(), (rank) => ({ rank }), (json) => json.snapshot().rank],
  "list of snapshots": [t.list(t.lwwRegister()), (rank) => [rank], (list) => list.at(0).snapshot()],
};
for (const [name, [inner, dataOf, rankOf]] of Object.entries(INSIDE)) {
  const read = (list) => [...list].map((item, nth) => cardOf(rankOf(item.inner, nth)));
  WAYS[`a ${name} in each item`] = [t.list(t.struct({ inner })), (size) => times(size, (rank) => ({ inner: dataOf(rank) })), read];
}

/** Each field whose snapshot is more than its plain data has a type, the data for a rank, and a function that returns the rank. */
const cellOf = (rank) => [{ content: [{ embed: { type: "table" }, rows: [{ cells: [{ blocks: `${rank}` }, {}] }] }] }];
const SNAPSHOTS = {
  tree: [t.tree(t.lwwRegister()), (rank) => ({ root: [{ data: 0, children: [{ data: rank }] }] }), ({ root }) => root[0].children[0].data],
  "large map": [t.map(t.lwwRegister(), { large: true }), (rank) => ({ rank }), (map) => map.get("rank")],
  "large map of values": [t.lwwMap({ large: true }), (rank) => ({ rank }), (map) => map.get("rank")],
  "map of numbers": [t.map(t.lwwRegister(), { keys: "number" }), (rank) => new Map([[2.5, rank]]), (map) => map[2.5]],
  "register with a check": [t.lwwRegister({ check: Number.isInteger }), (rank) => rank, (rank) => rank],
  richText: [t.richText(), (rank) => (rank % 100 ? undefined : `${rank}`), ([{ content }], nth) => Number(content[0]?.text ?? (nth % 100 && nth))],
  table: [t.richText(), (rank) => (rank % 100 ? undefined : cellOf(rank)), (blocks, nth) => Number(JSON.stringify(blocks).match(/"text":"(\d+)"/)?.[1] ?? (nth % 100 && nth))],
};
for (const [name, [inner, dataOf, rankOf]] of Object.entries(SNAPSHOTS)) {
  const filled = [t.list(t.struct({ inner })), (size) => times(size, (rank) => ({ inner: dataOf(rank) }))];
  WAYS[`a ${name} in each item, by snapshot`] = [...filled, (list) => list.snapshot().map((item, nth) => cardOf(rankOf(item.inner, nth)))];
  WAYS[`a ${name} in each item, by their snapshots`] = [...filled, (list) => [...list].map((item, nth) => cardOf(rankOf(item.inner.snapshot(), nth)))];
}
WAYS["a list, by iteration after its snapshot"] = [t.list(card), cards, (list) => list.snapshot() && [...list].map(readCard)];
WAYS["a set under each key"] = [t.map(t.orSet()), (size) => byKey(size, (nth) => [nth]), (map, size) => times(size, (nth) => map.get(key(nth)).has(nth) && cardOf(nth))];

for (const [name, [type, dataOf, read]] of Object.entries(WAYS)) {
  test(`reading ${name} takes as many calls and handles for ${MANY} entries as for ${FEW}`, () => {
    const [few, many] = [FEW, MANY].map((size) => {
      const { field } = loaded(type, dataOf(size)).root;
      const first = counted(() => assert.deepEqual(read(field, size), cards(size)));
      const again = counted(() => read(field, size));
      assert.ok(again.calls < 5, `${again.calls} calls to read it again`);
      return { calls: first.calls, refs: first.refs + again.refs };
    });
    assert.deepEqual(many, few);
  });
}

test("an iteration asks the wasm for no more than its first entries", () => {
  const { field } = loaded(t.wholeList(card), cards(FEW)).root;
  const { calls } = counted(() => [...field].map(({ rank, done }) => [rank.value, done.value]));
  assert.ok(calls < 40, `${calls} calls`);
});

test("reading the texts of a few items after an iteration does not read the others", () => {
  const { field } = loaded(t.list(t.struct({ rank: t.lwwRegister(), body: t.text() })), times(FEW, (rank) => ({ rank, body: "x".repeat(200) }))).root;
  const found = [...field].filter(({ rank }) => rank.value < 20);
  const { bytes } = counted(() => found.map(({ body }) => body.toString()));
  assert.ok(bytes < 2 * 20 * 200, `${bytes} bytes`);
});

test("reading in a commit takes as many calls for many items as for few, before its first edit and after it", () => {
  const [few, many] = [FEW, MANY].map((size) => {
    const doc = loaded(t.list(card), cards(size));
    const { field } = doc.root;
    const readEditRead = () => {
      assert.deepEqual([...field].map(readCard), cards(size));
      field.at(0).rank.set(-1);
      assert.deepEqual([...field].map(readCard), cards(size).with(0, { ...cardOf(0), rank: -1 }));
      assert.fail("abandoned");
    };
    const { calls } = counted(() => assert.throws(() => doc.inside.core.draft(readEditRead), /abandoned/));
    assert.deepEqual([...field].map(readCard), cards(size));
    return calls;
  });
  assert.equal(many, few);
});

test("reading two long lists of a map side by side does not read the others", () => {
  const [few, many] = [3, 30].map((lists) => {
    const { field } = loaded(t.map(t.list(t.lwwRegister())), byKey(lists, () => times(300, Number))).root;
    return counted(() => times(300, (nth) => assert.equal(field.get(key(0)).at(nth).value, field.get(key(1)).at(nth).value)));
  });
  assert.deepEqual(many, few);
});

test("reads after a write cost as much in a large map as in a small one, whether all was read before or not", () => {
  for (const [reads, readsAllFirst] of [[1, false], [1, true], [200, true]]) {
    const [few, many] = [FEW, MANY].map((size) => {
      const { field } = loaded(t.wholeMap(card), byKey(size)).root;
      if (readsAllFirst) for (const [, value] of field) readCard(value);
      return counted(() => {
        for (let round = 0; round < 150; round++) {
          field.get(key(round)).rank.set(-1);
          times(reads, (nth) => assert.equal(field.get(key(round + nth)).rank.value, nth === 0 ? -1 : round + nth));
        }
      });
    });
    assert.deepEqual(many, few);
  }
});

test("reading one field of all items does not read the others", () => {
  const [short, long] = ["x", "x".repeat(200)].map((body) => {
    const { field } = loaded(t.list(t.struct({ rank: t.lwwRegister(), body: t.text() })), times(FEW, (rank) => ({ rank, body }))).root;
    return counted(() => [...field].map(({ rank }) => rank.value));
  });
  assert.deepEqual(long, short);
});

test("after a rollback, a snapshot takes as many calls for many items as for few, and keeps the others", () => {
  const [few, many] = [FEW, MANY].map((size) => {
    const doc = loaded(t.list(card), cards(size));
    const { field } = doc.root;
    const before = field.snapshot();
    assert.throws(() => doc.edit(() => (field.at(1).rank.set(-1), field.snapshot(), assert.fail("rolled back"))), /rolled back/);
    const { calls } = counted(field.snapshot);
    assert.deepEqual(field.snapshot(), before);
    assert.equal(field.snapshot()[0], before[0]);
    return calls;
  });
  assert.equal(many, few);
});

test("the snapshots of a series are parts of the list's snapshot, and forget what was rolled back", () => {
  const doc = loaded(t.list(t.struct({ steps: t.list(card) })), times(200, (rank) => ({ steps: [cardOf(rank)] })));
  const { field } = doc.root;
  const readLast = () => [...field].map(({ steps }) => steps.at(0).more.snapshot()).at(-1);
  const editAndRead = () => {
    field.at(-1).steps.at(0).more.votes.increment();
    assert.equal(readLast(), field.snapshot().at(-1).steps[0].more);
    assert.equal(readLast().votes, 200);
    assert.fail("rolled back");
  };
  assert.throws(() => doc.edit(editAndRead), /rolled back$/);
  assert.deepEqual(readLast(), cardOf(199).more);
});

test("an item that was rolled back stays empty when a later one gets its id", () => {
  const doc = loaded(t.list(card), cards(FEW));
  const { field } = doc.root;
  let gone;
  assert.throws(() => doc.edit(() => ((gone = field.push(cardOf(-1))), assert.fail("rolled back"))), /rolled back/);
  field.push(cardOf(FEW));
  assert.deepEqual([...field].map(readCard), cards(FEW + 1));
  assert.equal(gone.rank.value, undefined);
});

test("a series refuses bad keys, applies checks, and gives each reader its own bytes", () => {
  const data = byKey(FEW, (nth) => (nth === 0 ? { bytes: Uint8Array.of(1) } : nth));
  const initial = loaded(t.wholeMap(t.lwwRegister()), data).encode();
  const doc = createDoc({ schema: { field: t.wholeMap(t.lwwRegister({ check: (value) => value !== 7 })) }, documentId: "d", initial });
  doc.onNotice(() => {});
  const { field } = doc.root;
  for (const [name, register] of field) assert.ok(field.has(name) && (register.value === undefined) === (name === key(7)));

  field.get(key(0)).value.bytes[0] = 2;
  assert.deepEqual(field.get(key(0)).value, { bytes: Uint8Array.of(1) });
  for (const bad of [1, "\ud800"]) for (const member of ["get", "has"]) assert.throws(() => field[member](bad), { code: "BAD_VALUE" });
  doc.dispose();
  assert.throws(() => field.has(key(1)), { code: "DISPOSED" });
});

test("a snapshot leaves out a value that fails its check, wherever that lies in an entry", () => {
  const typeWith = (options) => t.map(t.struct({ steps: t.list(t.lwwRegister(options)), tags: t.orSet(options), names: t.lwwMap(options) }));
  const good = { steps: [1], tags: [1], names: { a: 1 } };
  for (const [name, bad, shown] of [["steps", [7], [undefined]], ["tags", [7], []], ["names", { a: 7 }, {}]]) {
    const initial = loaded(typeWith({}), { good, bad: { ...good, [name]: bad } }).encode();
    const doc = createDoc({ schema: { field: typeWith({ check: (value) => value !== 7 }) }, documentId: "d", initial });
    doc.onNotice(() => {});
    assert.deepEqual(doc.snapshot().field, { good, bad: { ...good, [name]: shown } });
  }
});

test("a value that fails its check makes only its own entry cost calls, and gives its notice only when that is read", async () => {
  const [few, many] = [FEW, MANY].map((size) => {
    const initial = loaded(t.list(t.lwwRegister()), times(size, (nth) => nth)).encode();
    const doc = createDoc({ schema: { field: t.list(t.lwwRegister({ check: (value) => value !== 500 })) }, documentId: "d", initial });
    const misfits = [];
    doc.inside.core.misfit = (_, value) => misfits.push(value);
    const { field } = doc.root;
    assert.deepEqual(times(400, (nth) => field.at(nth).snapshot()), times(400, (nth) => nth));
    assert.deepEqual(misfits, []);

    const { calls } = counted(() => assert.deepEqual(field.snapshot(), times(size, (nth) => (nth === 500 ? undefined : nth))));
    assert.deepEqual(misfits, [500]);
    return calls;
  });
  assert.equal(many, few);
});

test("an edit in a tree, a large map or a rich text that was read with its entry keeps the other parts of the snapshot", () => {
  const item = t.struct({ tree: t.tree(t.text()), map: t.map(t.orSet(), { large: true, keys: "number" }), body: t.richText() });
  const data = { tree: { root: [{ data: "a" }, { data: "b", children: [{ data: "c" }] }] }, map: new Map([[10, [1]], [9, [2]], [0.5, [3]]]), body: "one\ntwo" };
  const doc = loaded(t.list(item), [data, data]);
  const { field } = doc.root;
  const before = field.snapshot();

  const { tree, map, body } = field.at(0);
  tree.get(before[0].tree.root[0].id).insert(1, "!");
  map.get(9).add(4);
  body.insert(body.length, "!");
  const after = field.snapshot();
  assert.deepEqual(after, createDoc({ schema: { field: t.list(item) }, documentId: "d", initial: doc.encode() }).root.field.snapshot().map((each, nth) => ({ ...each, map: after[nth].map })));
  assert.deepEqual([...after[0].map], [[9, [2, 4]], [10, [1]], [0.5, [3]]]);
  for (const partOf of [(all) => all[1], ([first]) => first.tree.root[1], ([first]) => first.map.get(10), ([first]) => first.body[0]]) assert.equal(partOf(after), partOf(before));

  // The old snapshot still serves as a base.
  body.assign("One\ntwo", { base: before[0].body });
  assert.match(body.toString(), /One\ntwo!$/);
});

const KEYS = { text: [..."abcd"], number: [0, 1, 2.5, -7] };

/** Reads all that a column can answer at and below a field. It adds the entries that it meets to `met`. */
function readAll(shape, field, met) {
  const { kind, item, fields } = shape;
  const inner = (entry) => (met.set(JSON.stringify(entry.path), [item, entry]), [readAll(item, entry, met), met.withSnapshots && entry.snapshot()]);
  const keys = KEYS[shape.options.keys ?? "text"];
  const node = (id) => [id, field.has(id), field.parentOf(id), field.indexOf(id), field.topOf(id), inner(field.get(id)), field.children(id).map(node)];

  if (fields) return Object.keys(fields).map((name) => readAll(fields[name], field[name], met));
  if (kind === "tree") return [field.size, ["root", "bin", "strays"].map((top) => field.children(top).map(node))];
  if (isList(shape)) return times(field.length, (nth) => [field.at(nth).path, field.indexOf(field.ids()[nth]), inner(field.at(nth))]);
  if (item) return [field.size, field.keys(), keys.map((name) => [field.has(name), inner(field.get(name))])];
  if (kind === "lwwMap") return [field.size, [...field], keys.map((name) => [field.has(name), field.get(name)])];
  if (kind.endsWith("Set")) return [field.size, [...field], ["x", "y", "z", 1, 2, [1]].map((element) => field.has(element))];
  if (kind === "mvRegister") return [field.conflict, field.values];
  return /text$/i.test(kind) ? [field.length, field.toString()] : field.value;
}

/** Makes the snapshot of a field from single reads of its leaves. */
function madeByObjects(shape, field) {
  const { kind, item, fields, options } = shape;
  const inner = (entry) => madeByObjects(item, entry);
  const node = (id) => ({ id, data: inner(field.get(id)), children: field.children(id).map(node) });

  if (fields) return Object.fromEntries(Object.keys(fields).map((name) => [name, madeByObjects(fields[name], field[name])]));
  if (kind === "tree") return Object.fromEntries(["root", "bin", "strays"].map((top) => [top, field.children(top).map(node)]));
  if (isList(shape)) return [...field].map(inner);
  if (kind === "richText") return new Cache(field.stored).snapshot();
  if (!item && kind !== "lwwMap") return field.snapshot();

  const entries = [...field].map(([name, value]) => [name, item ? inner(value) : value]).filter(([, value]) => value !== undefined);
  return options.large ? new Map(entries) : Object.fromEntries(entries);
}

/** Gives large maps their entries as an array, so that their order counts. */
function comparable(snapshot) {
  if (Object(snapshot) !== snapshot) return snapshot;
  return snapshot[Symbol.iterator] ? Array.from(snapshot, comparable) : mapValues(snapshot, comparable);
}

/** Runs a function as if each read of a document were the first one after an edit, or one of a long series. */
function reading(doc, isInSeries, read) {
  const { core } = doc.inside;
  // 62 is enough for a series, and gives each inner container its turn.
  Object.defineProperty(core, "readsInSeries", { get: () => (isInSeries ? 62 : 0), set() {}, configurable: true });
  try {
    return read();
  } finally {
    Object.defineProperty(core, "readsInSeries", { value: 0, writable: true });
  }
}

test("in random histories, a series shows what single reads show, at every moment", async ({ mock }) => {
  const { Column } = await import("../dist/fields/column.js");
  const { isDue } = Column.prototype;
  Column.prototype.isDue = () => true;
  const columnsRead = mock.method(seam, "read_column");
  const histories = process.env.SHORT ? 25 : 200;
  try {
    for (let seed = SEED * histories; seed < (SEED + 1) * histories; seed++) await runHistory(seed);
  } finally {
    Column.prototype.isDue = isDue;
  }
  assert.ok(columnsRead.mock.callCount() > histories);
});

async function runHistory(seed) {
  const dice = new Dice().reset(seed);
  const shape = dice.shape(dice.between(1, 3), true, ["list", "tree", "map", "wholeMap", undefined][seed % 5]);
  const [here, there] = times(2, () => createDoc({ schema: { field: typeOf(t, shape) }, documentId: "d", voters: ["1".repeat(32)] }));
  const { field } = here.root;
  // A snapshot gives its entry an object, and entries without one have to be tried, too.
  const met = Object.assign(new Map(), { withSnapshots: dice.oneIn(2) });
  const failures = [];

  // It holds on to the entries that it has met, so it also reads those that were removed or rolled back.
  function compare(moment, doc = here) {
    const entries = doc === here ? [...met.values()].slice(-8) : [];
    const read = () => [[shape, doc.root.field], ...entries].map((each) => readAll(...each, doc === here ? met : new Map()));
    try {
      assert.deepEqual(reading(doc, true, read), reading(doc, false, read));
      if (met.withSnapshots && !moment.startsWith("in a port")) assert.deepEqual(comparable(doc.root.field.snapshot()), comparable(madeByObjects(shape, doc.root.field)));
    } catch (error) {
      // What a listener throws does not reach the caller of the edit.
      failures.push(`seed ${seed}, ${moment}, ${spell(shape)}: ${error.stack}`);
    }
  }

  // The data comes from the other replica's snapshot, so that this one has no objects for its entries.
  const edit = (doc) => doc.root.field.assign(dice.oneIn(4) ? dice.data(shape) : dice.vary(shape, (dice.oneIn(2) ? doc : there).root.field.snapshot()));
  const tryEdit = (doc) => {
    try {
      edit(doc);
    } catch (error) {
      // A counter or a set that only grows refuses some data.
      if (!["OUT_OF_RANGE", "BAD_VALUE", "SCHEMA"].includes(error.code)) throw error;
    }
  };
  const abandoned = (run) => assert.throws(() => run(() => (tryEdit(here), compare("before it is abandoned"), tryEdit(here), assert.fail("abandoned"))), /abandoned/);

  tryEdit(there);
  here.merge(there.encode());
  const history = here.undo({ captureMs: 0 });
  const versions = await openVersions(here, { store: memoryStore() });
  const { id } = await versions.save("first");
  if (dice.oneIn(3)) field.subscribe(() => compare("in a subscriber"));
  if (dice.oneIn(3)) here.onChange(() => compare("in onChange"));
  if (dice.oneIn(3)) here.onDelta(() => compare("in onDelta"));

  const steps = {
    edit: () => tryEdit(here),
    batch: () => here.edit(() => times(3, () => (tryEdit(here), compare("inside an edit")))),
    rollback: () => abandoned((work) => here.edit(work)),
    "inner rollback": () => here.edit(() => (tryEdit(here), abandoned((work) => here.edit(work)), compare("after an inner rollback"))),
    draft: () => abandoned((work) => here.inside.core.draft(work)),
    merge: () => (times(2, () => tryEdit(there)), here.merge(there.encode())),
    send: () => there.merge(here.encode()),
    undo: () => (dice.oneIn(3) ? history.redo() : history.undo()),
    restore: () => versions.restore(id),
    async view() {
      const view = await versions.view(id);
      compare("in a saved version", view);
      view.dispose();
    },
    async link() {
      const [left, right] = portPair();
      const port = {
        ...left,
        open: (receive) => left.open((frame) => (receive(frame), here.inside.machine.usable && compare("right after a frame"))),
        // A merge in the middle of a poll is reported only after that.
        send(frame) {
          left.send(frame);
          if (!dice.oneIn(3)) return;
          steps.merge();
          compare("in a port, after a merge");
        },
      };
      const links = [connect(here, port), connect(there, right)];
      for (let turn = 0; turn < 4; turn++) {
        if (turn === 2) tryEdit(there);
        await sleep(1);
      }
      for (const link of links) link.close();
    },
  };
  for (let left = 14; left > 0; left--) {
    const name = dice.of(Object.keys(steps));
    await steps[name]();
    if (!dice.oneIn(4)) compare(`after ${name}`);
  }
  for (const doc of [here, there]) await doc.dispose();
  assert.deepEqual(failures.slice(0, 1), []);
}
