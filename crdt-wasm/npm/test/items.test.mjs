// Whole lists and maps.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { spliced } from "../dist/fields/splice.js";
import { chance } from "./chance.mjs";
import { hex, meet, stateIn } from "./help.mjs";

const card = t.struct({ title: t.lwwRegister(), done: t.ewFlag(), body: t.text(), steps: t.wholeMap(t.text()) });
const schema = { cards: t.wholeList(card), named: t.wholeMap(card), notes: t.wholeMap(t.text()) };

function replicas(count, fields = schema) {
  return Array.from({ length: count }, (_, at) => {
    const doc = createDoc({ schema: fields, documentId: "board" });
    doc.inside.machine.adopt(new Uint8Array(16).fill(at + 1, 15), 1);
    return doc;
  });
}

function agree(a, b, field, expected) {
  meet(a, b);
  for (const doc of [a, b]) assert.deepEqual(doc.snapshot()[field], expected);
}

test("a card that is removed and ticked at the same time is gone, and the next edit drops the tick", () => {
  const [a, b] = replicas(2);
  const { id } = a.root.cards.push({ title: "tea" });
  meet(a, b);
  a.root.cards.remove(id);
  b.root.cards.get(id).done.enable();
  const heard = [];
  a.onChange((batch) => heard.push(batch));
  agree(a, b, "cards", []);
  assert.deepEqual([heard, b.root.cards.length, b.root.cards.indexOf(id), b.root.cards.get(id).done.value], [[], 0, -1, false]);
  assert.throws(() => b.root.cards.get(id).title.set("x"), { code: "OUT_OF_RANGE" });
  b.root.cards.push();
  assert.equal(b.inspect().entries, 1);
});

test("undoing a new card takes the tick of another along, and a redo brings both back", () => {
  const [a, b] = replicas(2);
  const history = a.undo();
  const { id } = a.root.cards.push({ title: "tea" });
  meet(a, b);
  b.root.cards.get(id).assign({ title: "milk", done: true });
  meet(a, b);
  history.undo();
  agree(a, b, "cards", []);
  history.redo();
  agree(a, b, "cards", [{ title: "milk", done: true, body: "", steps: {} }]);
  assert.deepEqual(b.root.cards.ids(), [id]);
});

const field = t.struct({ value: t.lwwRegister(), many: t.mvRegister(), names: t.lwwMap(), tags: t.orSet(), on: t.ewFlag(), json: t.json(), body: t.text() });
const holders = {
  wholeList: { add: (all, data) => all.push(data).id, get: (all, id) => all.get(id), remove: (all, id) => all.remove(id) },
  wholeMap: { add: (all, data) => (all.set("k", data), "k"), get: (all, id) => all.get(id), remove: (all, id) => all.delete(id) },
  tree: { add: (all, data) => all.create("root", data).id, get: (all, id) => all.get(id), remove: (all, id) => all.remove(id) },
};
const write = (item, value) => [item.assign({ value, many: [value], names: { a: value }, json: { at: value } }), item.on.enable(), item.tags.add("a")];
const edits = {
  writing: (item) => write(item, 2),
  clearing: (item) => [item.value.clear(), item.many.clear(), item.names.clear(), item.tags.clear(), item.on.disable(), item.assign({ json: {} })],
};
for (const [kind, { add, get, remove }] of Object.entries(holders)) {
  for (const [remover, edit] of ["the same user", "another user"].flatMap((user) => Object.keys(edits).map((name) => [user, name]))) {
    test(`an undo of ${edit} in an item of a ${kind} that ${remover} has restored brings the old value back, if a concurrent write is swept`, () => {
      const [ada, bob, cem] = replicas(3, { all: t[kind](field) });
      const old = { value: 0, many: [0], names: { a: 0 }, tags: ["a"], on: true, json: { at: { x: 0 } }, body: "text" };
      const id = add(ada.root.all, old);
      for (const other of [bob, cem]) meet(ada, other);
      const [history, third] = [bob, cem].map((doc) => doc.undo({ captureMs: 0 }));
      ada.edit(() => write(get(ada.root.all, id), 1));
      bob.edit(() => edits[edit](get(bob.root.all, id)));
      meet(bob, cem);
      const [doc, removals] = remover === "another user" ? [cem, third] : [bob, history];
      remove(doc.root.all, id);
      meet(ada, doc);
      removals.undo();
      meet(bob, doc);
      history.undo();
      // Ada has seen only the removal, so her next insertion sweeps her own writes.
      if (kind === "wholeMap") ada.root.all.set("other", {});
      else add(ada.root.all, {});
      meet(ada, bob);
      assert.deepEqual(get(ada.root.all, id).snapshot(), old);
    });
  }
}

test("a key outlives its last letter, and no undo or edit brings it back once it is removed", () => {
  const [a, b] = replicas(2);
  const text = a.root.notes.set("notes", "h");
  const history = a.undo();
  text.delete(0, 1);
  agree(a, b, "notes", { notes: "" });
  assert.deepEqual([b.root.notes.delete("notes"), b.root.notes.delete("notes")], [true, false]);
  meet(a, b);
  assert.equal(history.undo(), false);
  assert.throws(() => text.insert(0, "x"), { code: "OUT_OF_RANGE", message: /^notes.notes: the key is not in its map/ });
  agree(a, b, "notes", {});
});

test("stored items of the last release keep their rule, and new ones among them are whole", () => {
  // What `t.list(t.text())` of 90405b14 has made of ["b", "d"].
  const stored = Uint8Array.fromHex("c1013c8ebf60d1d5b365e94372e4586d0341010004000e01056c696e65731101010102020205000001000303010100000002100101010402020201080202020001620164");
  const [a, b] = replicas(2, { lines: t.list(t.text()) });
  a.merge(stored);
  a.assign({ lines: [..."abcde"] });
  agree(a, b, "lines", [..."abcde"]);
  a.root.lines.clear();
  for (const line of b.root.lines) line.insert(0, line.toString().toUpperCase());
  agree(a, b, "lines", ["B", "D"]);
});

test("the bytes are those that Rust writes", () => {
  const [a, b] = replicas(2, { cards: t.wholeList(t.struct({ title: t.mvRegister(), votes: t.counter() })), notes: schema.notes });
  a.assign({ cards: [{ title: ["tea"], votes: 1 }], notes: { a: "hi" } });
  meet(a, b);
  a.root.cards.push({ title: ["rice"], votes: 1 });
  a.root.notes.set("b", "lost");
  a.root.notes.set("c");
  a.root.cards.remove(0);
  a.root.notes.delete("a");
  b.root.cards.at(0).title.set("milk");
  b.root.notes.get("a").insert(2, "!");
  b.root.notes.set("b", "won");
  agree(a, b, "notes", { b: "won", c: "" });
  const golden = readFileSync(new URL("../../../crdt-core/tests/golden/whole/board.state.hex", import.meta.url), "utf8");
  assert.equal(hex(stateIn(a.encode())), golden.replaceAll("\n", ""));
});

/** Follows a document by its events alone. Returns a function that compares. */
function follow(doc) {
  const places = new Map();
  doc.onChange(({ changes }) => {
    for (const { path, kind, splices, after, value, steps, added, removed } of changes) {
      const before = places.get(String(path));
      const names = kind === "map" || kind === "list" ? (before ?? []) : [];
      for (const { action, index, id } of steps ?? []) {
        if (action === "insert") names.splice(index, 0, id);
        else assert.deepEqual(names.splice(index, 1), [id]);
      }
      const next = {
        text: () => spliced(before ?? "", splices),
        register: () => after,
        flag: () => value,
        list: () => names,
        map: () => [...names.filter((key) => !removed.includes(key)), ...added].sort(),
      };
      places.set(String(path), next[kind]());
    }
  });
  const placesOf = (field) => {
    if (field.ids) return [[field.path, field.ids()], ...[...field].flatMap(placesOf)];
    if (field.keys) return [[field.path, field.keys()], ...[...field].flatMap(([, value]) => placesOf(value))];
    return field.title ? [field.title, field.done, field.body, field.steps].flatMap(placesOf) : [[field.path, field.snapshot()]];
  };
  const shown = (pairs) => Object.fromEntries(pairs.filter(([, value]) => value && value.length !== 0));
  return () => assert.deepEqual(shown([...places]), shown([doc.root.cards, doc.root.named].flatMap(placesOf)));
}

test("in random histories with undo no card lacks its title, and events and snapshots follow", () => {
  for (let seed = 0; seed < (process.env.SHORT ? 5 : 30); seed++) {
    const below = chance(seed);
    const docs = replicas(3);
    const histories = docs.map((doc) => doc.undo({ captureMs: 0 }));
    // The third has no listener, so it learns of changes in another way.
    const compare = docs.slice(0, 2).map(follow);
    for (let step = 0; step < 100; step++) {
      const who = below(3);
      const [doc, history] = [docs[who], histories[who]];
      const { cards, named } = doc.root;
      const edit = () => {
        const [key, fresh] = ["ab"[below(2)], { title: `new ${step}`, body: "text", steps: { a: "x" } }];
        const one = below(2) && named.has(key) ? named.get(key) : cards.at(below(cards.length));
        const edits = [
          () => cards.insert(below(cards.length + 1), fresh),
          () => named.set(key, fresh),
          () => (below(4) ? named.delete(key) : named.clear()),
          () => cards.length > 0 && cards.remove(below(cards.length)),
          () => cards.length > 0 && cards.move(0, below(cards.length)),
          () => one?.assign({ title: `title ${step}`, done: !one.done.value }),
          () => one?.body.splice(below(one.body.length), Math.min(1, one.body.length), `${step}`),
          () => one?.steps.assign({ ["ab"[below(2)]]: `x${step}` }),
        ];
        edits[below(edits.length)]();
      };
      const merge = () => doc.merge(docs[(who + 1 + below(2)) % 3].deltaSince(doc.version()));
      [edit, edit, () => doc.edit(() => [edit(), edit(), edit()]), merge, merge, () => history.undo(), () => history.redo()][below(7)]();
      const [data, where] = [doc.snapshot(), `seed ${seed}, step ${step}`];
      assert.ok([...data.cards, ...Object.values(data.named)].every(({ title }) => title), where);
      const loaded = createDoc({ schema, documentId: "board", initial: doc.encode() });
      assert.deepEqual(data, loaded.snapshot(), where);
      loaded.dispose();
      compare[who]?.();
    }
    for (const other of [1, 2, 1]) meet(docs[0], docs[other]);
    assert.deepEqual(docs[1].snapshot(), docs[2].snapshot());
    for (const doc of docs) doc.dispose();
  }
});

test("a key whose register is empty is in no snapshot, whether its item is read alone or with all others", () => {
  const schema = { cards: t.list(t.struct({ votes: t.wholeMap(t.lwwRegister()) })) };
  const doc = createDoc({ schema, documentId: "d" });
  const { votes } = doc.root.cards.push();
  votes.set("ann").set(1);
  votes.set("bob");

  const loaded = createDoc({ schema, documentId: "d" });
  loaded.merge(doc.encode());
  assert.deepEqual(votes.snapshot(), { ann: 1 });
  assert.deepEqual(loaded.root.cards.snapshot(), [{ votes: { ann: 1 } }]);
  assert.deepEqual([...loaded.root.cards.at(0).votes.keys()], ["ann", "bob"]);
});
