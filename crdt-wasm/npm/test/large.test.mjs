// Maps, sets and lists remember what they have read. They must show what a naive model shows.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { SEED } from "./chance.mjs";

const randomOf = (first, seed = first + SEED) => (below) => (seed = (seed * 48271) % 2147483647) % below;
const make = (schema, initial) => createDoc({ schema, documentId: "d", initial });

test("a large map follows a Map while it grows and shrinks, and old snapshots stay as they were", () => {
  const KEYS = 9_000;
  const random = randomOf(3);
  const doc = make({ map: t.map(t.lwwRegister(), { keys: "number", large: true }) });
  const { map } = doc.root;
  const [model, taken] = [new Map(), []];
  const change = (key, value) => {
    if (value === undefined) assert.equal(map.delete(key), model.delete(key));
    else map.get(key).set(value), model.set(key, value);
    if (random(10)) return;
    const [snapshot, probe] = [map.snapshot(), random(KEYS)];
    assert.deepEqual([snapshot.size, map.size, snapshot.get(probe), snapshot.has(key)], [model.size, model.size, model.get(probe), model.has(key)]);
    if (random(100) === 0) taken.push([snapshot, map.keys(), [...model].sort(([a], [b]) => a - b)]);
  };
  for (let step = 0; step < 10_000; step++) change(random(KEYS), random(8) ? step : undefined);
  assert.ok(model.size > 64 * 64, "the tree has three levels");
  for (let step = 0; step < KEYS; step++) change((step + KEYS / 2) % KEYS, undefined);
  assert.deepEqual([...map.snapshot()], []);
  assert.ok(taken.length > 10);
  for (const [snapshot, keys, entries] of taken) assert.deepEqual([[...snapshot], keys], [entries, entries.map(([key]) => key)]);
});

test("the snapshot of a large map is a ReadonlyMap that no copy silently empties", () => {
  const doc = make({ names: t.lwwMap({ large: true }), other: t.counter() });
  const { names } = doc.root;
  for (const key of ["b", "__proto__"]) names.set(key, key.length);
  const first = names.snapshot();
  assert.deepEqual([[...first.keys()], [...first.values()], first.get(null)], [["__proto__", "b"], [9, 1], undefined]);
  const copy = new Map();
  first.forEach((value, key) => copy.set(key, value));
  assert.deepEqual(structuredClone(new Map(first)), copy);
  assert.equal(JSON.stringify(first), '{"__proto__":9,"b":1}');
  assert.throws(() => structuredClone(doc.snapshot()), { name: "DataCloneError" });
  assert.ok(Object.isFrozen(first));
  doc.root.other.increment();
  names.set("b", 1);
  assert.equal(doc.snapshot().names, first);
  names.set("b", 2);
  assert.notDeepEqual(names.snapshot(), first);
});

for (const isWatched of [false, true]) {
  test(`replicas that edit at random show what a new reader sees (${isWatched ? "with" : "without"} listeners)`, () => {
    const random = randomOf(isWatched ? 5 : 11);
    const parts = (large) => ({ list: t.list(t.orSet()), map: t.map(t.orSet(), { large }), names: t.lwwMap({ large }), set: t.orSet() });
    const schema = (large) => ({ ...parts(large), rooms: t.map(t.struct(parts(large)), { large }) });
    const docs = [make(schema(true)), make(schema(true))];
    if (isWatched) for (const doc of docs) doc.onChange(() => {});
    const places = ({ root }) => [root, root.rooms.get("a")];
    const key = () => ["a", "é", "\u{1F600}", "\uFFFD", "10", "2"][random(6)];
    const item = (list) => list.at(random(list.length || 1));
    const edits = [
      ({ list }) => list.insert(random(list.length + 1)),
      ({ list }) => list.length && list.move(item(list).id, random(list.length)),
      ({ list }) => list.length && list.remove(item(list).id),
      ({ list }) => item(list)?.add(1),
      ({ list }) => item(list)?.delete(1),
      ({ map }) => map.get(key()).add(1),
      ({ map }) => map.get(key()).delete(1),
      ({ map }) => map.delete(key()),
      ({ names }) => (random(3) ? names.set(key(), random(3)) : names.delete(key())),
      ({ set }) => set[random(3) ? "add" : "delete"](random(30) ? 100 * (random(9) - 4) : [0.5, "a", -0][random(3)]),
      (place) => random(4) || place[["list", "map", "names", "set", "rooms"][random(5)]]?.clear(),
    ];
    const outline = (doc) => places(doc).map(({ list, map, names }) => [list.ids(), map.keys(), map.size, [...names]]);
    for (let round = 0; round < (process.env.SHORT ? 300 : 1_000); round++) {
      const at = random(2);
      const doc = docs[at];
      if (random(6) === 0) doc.merge(docs[1 - at].encode());
      else doc.edit(() => {
        for (let more = random(5); more >= 0; more--) edits[random(edits.length)](places(doc)[random(2)]);
        if (random(2)) outline(doc);
      });
      const anew = make(schema(false), doc.encode());
      assert.deepEqual(outline(doc), outline(anew), `round ${round}`);
      if (random(2)) assert.equal(JSON.stringify(doc.snapshot()), JSON.stringify(anew.snapshot()), `round ${round}`);
      anew.dispose();
    }
  });
}

test("a listener removes the right item, even if a move has arrived that it was not told of yet", () => {
  const schema = { list: t.list(t.counter()), bell: t.counter() };
  const doc = make(schema);
  const { list, bell } = doc.root;
  const [first, second] = [list.push().id, list.push().id];
  const other = make(schema, doc.encode());
  other.root.bell.increment();
  const rung = other.encode();
  other.root.list.move(0, 1);
  bell.subscribe(() => {
    list.ids();
    doc.merge(other.encode());
    list.remove(first);
  });
  doc.merge(rung);
  assert.deepEqual(list.ids(), [second]);
});

for (const kind of ["map", "wholeMap"]) {
  test(`a ${kind} that was loaded with integers and fractions as keys shows them in order, and follows its edits`, () => {
    const schema = { map: t[kind](t.lwwRegister(), { keys: "number", large: true }) };
    const keys = [1, 3, 7, -1.5, 0.5, 2 ** 60];
    const source = make(schema);
    source.root.map.assign(new Map(keys.map((key) => [key, "old"])));

    const { map } = make(schema, source.encode()).root;
    assert.deepEqual([map.keys(), [...map.snapshot().keys()]], [keys, keys]);
    for (const key of keys) map.get(key).set("new");
    assert.deepEqual([...map.snapshot()], keys.map((key) => [key, "new"]));
  });
}
