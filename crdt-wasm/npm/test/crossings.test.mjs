// What new items cost in calls of the wasm and in bytes of reports, and that listeners hear of them all the same.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { createDoc, t } from "crdt-wasm";
import { signIn } from "crdt-wasm/versions";

import { SEED } from "./chance.mjs";
import { until } from "./wait.mjs";
import { seam } from "../dist/ffi/wasm.js";

/** The calls that a function makes, those of them that plan or write plain data, and the bytes in which changes are reported. */
function counted(work) {
  const [real, count] = [{ ...seam }, { calls: 0, reported: 0, planning: 0 }];
  for (const name of Object.keys(real)) {
    seam[name] = (...given) => {
      const answer = real[name](...given);
      count.calls++;
      if (name === "plan" || name === "write_planned") count.planning++;
      if (name === "commit" || name === "poll") count.reported += answer.length;
      return answer;
    };
  }
  try {
    work();
  } finally {
    Object.assign(seam, real);
  }
  return count;
}

const open = (field, initial) => createDoc({ schema: { field }, documentId: "d", initial });
const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));
const card = t.struct({ title: t.text(), tags: t.orSet(), steps: t.wholeList(t.struct({ done: t.ewFlag(), votes: t.counter() })), more: t.wholeJson() });
const cardOf = (size) => ({
  title: "Tea",
  tags: times(size, (nth) => nth),
  steps: times(size, (nth) => ({ done: true, votes: nth + 1 })),
  more: Object.fromEntries(times(size, (nth) => [`key ${nth}`, nth])),
});

for (const [name, type, add, read] of [
  ["push", t.list(card), (list, data) => list.push(data), (list) => list.snapshot()[0]],
  ["assign to a list", t.wholeList(card), (list, data) => list.assign([data]), (list) => list.snapshot()[0]],
  ["set in a whole map", t.wholeMap(card), (map, data) => map.set("k", data), (map) => map.snapshot().k],
  ["create", t.tree(card), (tree, data) => tree.create("root", data), (tree) => tree.snapshot().root[0].data],
  ["assign to a tree", t.tree(card), (tree, data) => tree.assign({ root: [{ data, children: [{ data }] }] }), (tree) => tree.snapshot().root[0].children[0].data],
]) {
  test(`${name}: the calls and the report do not grow with the content of the item`, () => {
    const [small, large] = [2, 20].map((size) => {
      const { field } = open(type).root;
      let heard = 0;
      field.subscribe(() => heard++);
      const count = counted(() => add(field, cardOf(size)));
      assert.deepEqual([heard, read(field)], [1, cardOf(size)]);
      return count;
    });
    assert.deepEqual(large, small);
  });

  test(`${name}: nor does the report of its arrival`, () => {
    const [small, large] = [2, 20].map((size) => {
      const [here, there, heard] = [open(type), open(type), []];
      add(here.root.field, cardOf(size));
      there.root.field.snapshot();
      there.root.field.subscribe(() => heard.push(read(there.root.field)));
      const { reported } = counted(() => there.merge(here.encode()));
      assert.deepEqual(heard, [cardOf(size)]);
      return reported;
    });
    assert.equal(large, small);
  });
}

test("the calls for a whole array do not grow either", () => {
  const calls = (size) => counted(() => open(t.list(t.lwwRegister())).root.field.assign(times(size, (nth) => nth))).calls;
  assert.deepEqual(calls(20), calls(2));
});

test("an item that a function fills is one change, too", () => {
  const [small, large] = [2, 20].map((size) => {
    const { field } = open(t.list(card)).root;
    field.subscribe(() => {});
    return counted(() => field.push((item) => times(size, (nth) => item.steps.push((step) => step.votes.increment(nth + 1))))).reported;
  });
  assert.equal(large, small);
});

test("onChange hears of each field of a new item, as a peer's listener does", () => {
  const [here, there] = [open(t.list(card)), open(t.list(card))];
  const [local, remote] = [here, there].map((doc) => {
    const heard = [];
    doc.root.field.subscribe(() => {});
    doc.onChange(({ changes }) => heard.push(...changes.map((change) => JSON.stringify(change))));
    return heard;
  });
  here.root.field.assign([cardOf(2), cardOf(1)]);
  there.merge(here.encode());
  assert.ok(local.length > 10);
  assert.deepEqual(local.sort(), remote.sort());
});

test("who begins to listen to a new item within its edit hears what is written there", () => {
  const doc = open(t.list(card));
  const heard = [];
  doc.root.field.subscribe(() => {});
  doc.edit(() => {
    const { title } = doc.root.field.push({ title: "Tea" });
    title.onSplice((splices) => heard.push(splices));
    title.insert(3, "!");
  });
  assert.deepEqual(heard, [[{ retain: 3 }, { insert: "!" }]]);
});

test("an item that arrives is one change, unless somebody waits for a field of it", () => {
  const [small, large] = [2, 20].map((size) => {
    const [here, there, waiting] = times(3, () => open(t.list(card)));
    const { id } = here.root.field.push(cardOf(size));
    const heard = [];
    there.root.field.subscribe(() => heard.push(there.root.field.snapshot()));
    waiting.root.field.get(id).title.onSplice((splices) => heard.push(splices));
    const { reported } = counted(() => there.merge(here.encode()));
    waiting.merge(here.encode());
    assert.deepEqual(heard, [[cardOf(size)], [{ insert: "Tea" }]]);
    return reported;
  });
  assert.equal(large, small);
});

test("an item that comes and goes within one edit is no change", () => {
  for (const remove of [(list, { id }) => list.remove(id), (list) => list.clear()]) {
    const doc = open(t.list(card));
    doc.root.field.subscribe(() => assert.fail("nothing has changed"));
    const { reported } = counted(() => doc.edit(() => remove(doc.root.field, doc.root.field.push(cardOf(2)))));
    assert.equal(reported, counted(() => doc.edit(() => {})).reported);
  }
});

test("who listens under a key of a whole map hears each value that the key gets", () => {
  const [here, there] = times(2, () => open(t.wholeMap(card)));
  const step = (edit) => (edit(here.root.field), there.merge(here.encode()));
  step((map) => map.set("k", { title: "Tea" }));
  const heard = [[], []];
  [here, there].forEach((doc, nth) => doc.root.field.get("k").title.onSplice((splices) => heard[nth].push(...splices)));
  step((map) => map.delete("k"));
  step((map) => map.set("k", { title: "Milk" }));
  assert.deepEqual(heard, times(2, () => [{ delete: 3 }, { insert: "Milk" }]));
});

test("a text that was read before its item arrived is not patched from that", () => {
  const [here, there] = times(2, () => open(t.list(card)));
  const { id, title } = here.root.field.push({ title: "abc" });
  there.root.field.subscribe(() => {});
  const early = there.root.field.get(id).title;
  assert.equal(early.toString(), "");
  for (const edit of [() => {}, () => title.insert(3, "x"), () => title.delete(1, 3)]) {
    edit();
    there.merge(here.encode());
  }
  assert.equal(early.toString(), "a");
});

test("in random histories, a listener of the whole field always shows what a new replica reads", () => {
  const type = t.wholeMap(t.struct({ title: t.text(), tree: t.tree(t.wholeMap(t.text())) }));
  const plain = (field) => JSON.stringify(field.snapshot());
  for (let seed = 1; seed <= (process.env.SHORT ? 6 : 30); seed++) {
    let state = seed + SEED;
    const random = (below) => (state = (state * 48_271) % 0x7fff_ffff) % below;
    const replicas = times(2, () => {
      const doc = open(type);
      const replica = { doc, history: doc.undo(), shown: plain(doc.root.field) };
      doc.root.field.subscribe(() => (replica.shown = plain(doc.root.field)));
      return replica;
    });
    const editMap = (map, data, editValue) => {
      const key = "ab"[random(2)];
      if (!map.has(key) || random(8) === 0) map.set(key, data);
      else if (random(6) === 0) map.delete(key);
      else editValue(map.get(key));
    };
    const retype = (text) => text.splice(0, Math.min(text.length, 1), String(random(20)));
    const editValue = ({ title, tree }) => {
      const id = tree.snapshot().root[random(2)]?.id;
      if (random(4) === 0) retype(title);
      else if (id === undefined) tree.create("root", { a: "node" });
      else if (random(5) === 0) tree.remove(id);
      else editMap(tree.get(id), "inner", retype);
    };
    for (let step = 0; step < 60; step++) {
      const [replica, other] = random(2) === 0 ? replicas : replicas.toReversed();
      const { doc } = replica;
      if (random(3) === 0) doc.merge(other.doc.encode());
      else if (random(10) === 0) replica.history.undo();
      else doc.edit(() => times(1 + random(3), () => editMap(doc.root.field, { title: `value ${step}` }, editValue)));
      const fresh = open(type, doc.encode());
      assert.equal(replica.shown, plain(fresh.root.field), `seed ${seed}, step ${step}`);
      fresh.dispose();
    }
  }
});

test("assign makes as many calls for a hundred fields that exist as for one", () => {
  const [one, hundred] = [1, 100].map((changed) => {
    const { field } = open(t.list(t.struct({ x: t.lwwRegister(), votes: t.counter() }))).root;
    field.assign(times(100, (x) => ({ x, votes: 1 })));
    const next = field.snapshot().map((item, nth) => (nth < changed ? { ...item, votes: 3 } : item));
    const { calls } = counted(() => field.assign(next));
    assert.deepEqual(field.snapshot(), next);
    return calls;
  });
  assert.equal(hundred, one);
});

test("assign plans and writes in one call, also with a base, a history and an author", () => {
  const doc = open(t.wholeMap(card));
  const [{ field }, history] = [doc.root, doc.undo({ captureMs: 0 })];
  signIn(doc, "Ann");
  field.assign({ a: cardOf(1), b: cardOf(2) });
  const base = field.snapshot();
  field.get("a").title.insert(3, "!");
  const before = field.snapshot();
  for (const [data, options] of [[{ a: cardOf(3), c: cardOf(2) }, {}], [{ a: cardOf(3) }, { base }]]) {
    assert.equal(counted(() => field.assign(data, options)).planning, 1);
    assert.deepEqual(field.snapshot().a.steps, cardOf(3).steps);
    history.undo();
    assert.deepEqual(field.snapshot(), before);
  }
});

test("an assign that writes nothing names no author, and does not join two steps of undo", (context) => {
  let now = performance.now();
  context.mock.method(performance, "now", () => now);
  const doc = open(t.orSet());
  const [{ field }, history] = [doc.root, doc.undo({ captureMs: 500 })];
  signIn(doc, "Ann");
  assert.deepEqual(doc.edit(() => field.assign([])).dots, []);
  for (const data of [[1], [1], [1, 2]]) {
    now += 400;
    field.assign(data);
  }
  history.undo();
  assert.deepEqual(field.snapshot(), [1]);
});

test("a list with lists in its items is read in as many calls as a short one, and an edit keeps the other snapshots", () => {
  const type = t.list(t.struct({ x: t.lwwRegister(), steps: t.wholeList(t.struct({ title: t.text() })) }));
  const [short, long] = [2, 20].map((length) => {
    const [here, data] = [open(type), times(length, (x) => ({ x, steps: [{ title: "a" }, { title: "b" }] }))];
    here.root.field.assign(data);
    const { field } = open(type, here.encode()).root;
    const [{ calls }, before] = [counted(field.snapshot), field.snapshot()];
    assert.deepEqual(before, data);
    field.at(1).steps.at(0).title.insert(1, "!");
    const after = field.snapshot();
    assert.deepEqual(after[1].steps, [{ title: "a!" }, { title: "b" }]);
    assert.ok(after[0] === before[0] && after[1].steps[1] === before[1].steps[1]);
    return calls;
  });
  assert.equal(long, short);
});

test("many new items leave in one delta, with its origin", async () => {
  const letters = (length) => "x".repeat(length);
  for (const add of [
    (list) => times(140, () => list.push({ x: letters(1_000) })),
    (list) => times(30, () => list.push((item) => item.value.set(letters(20_000)))),
    (list) => list.push((item) => times(9, () => item.x.insert(0, letters(10_000)))),
    (list) => list.assign(times(3, () => ({ x: letters(35_000), y: letters(35_000) }))),
  ]) {
    const [here, there] = times(2, () => open(t.list(t.struct({ x: t.text(), y: t.text(), value: t.lwwRegister() }))));
    const heard = [];
    here.onDelta((delta, origin) => (there.merge(delta), heard.push(origin)));
    here.edit(() => add(here.root.field), { origin: "me" });
    await until(() => isDeepStrictEqual(there.snapshot(), here.snapshot()));
    assert.deepEqual(heard, ["me"]);
  }
});

test("reading a map of a new item after each write costs no more as the map grows", () => {
  const [short, long] = [20, 200].map((size) => {
    const doc = open(t.list(t.struct({ votes: t.map(t.counter()) })));
    doc.snapshot();
    let read = 0;
    const real = seam.read;
    seam.read = (...given) => (read++, real(...given));
    try {
      doc.root.field.push(({ votes }) => times(size, (nth) => (votes.get(`key ${nth}`).increment(1), assert.equal(votes.size, nth + 1))));
    } finally {
      seam.read = real;
    }
    return read;
  });
  assert.equal(long, short);
});

const points = t.map(t.struct({ x: t.lwwRegister(), y: t.lwwRegister() }));
const pointsAt = (size, x) => Object.fromEntries(times(size, (nth) => [`key ${nth}`, { x, y: x }]));

for (const [name, prepare, undone] of [
  ["as the first edit of an author", (doc) => signIn(doc, "Ann")],
  ["beside the history of another field", (doc) => doc.undo({ fields: [doc.root.other.get("k").x] }), {}],
  ["around the field of a history", (doc) => doc.undo({ fields: [doc.root.field.get("key 1").y] }), { "key 1": { x: 2, y: 1 } }],
]) {
  test(`assign ${name} makes as many calls for thirty entries as for three`, () => {
    const [few, many] = [3, 30].map((size) => {
      const doc = createDoc({ schema: { field: points, other: points }, documentId: "d" });
      const { field } = doc.root;
      field.assign(pointsAt(size, 1));
      const history = prepare(doc);
      field.snapshot();
      const { calls } = counted(() => field.assign(pointsAt(size, 2)));
      assert.deepEqual(field.snapshot(), pointsAt(size, 2));
      history?.undo();
      assert.deepEqual(field.snapshot(), { ...pointsAt(size, 2), ...undone });
      return calls;
    });
    assert.equal(many, few);
  });
}
