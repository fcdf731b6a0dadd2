// What new items cost in calls of the wasm and in bytes of reports, and that listeners hear of them all the same.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { seam } from "../dist/seam/wasm.js";

/** The calls that a function makes, and the bytes in which changes are reported. */
function counted(work) {
  const [real, count] = [{ ...seam }, { calls: 0, reported: 0 }];
  for (const name of Object.keys(real)) {
    seam[name] = (...given) => {
      const answer = real[name](...given);
      count.calls++;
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
}

test("the calls for a value of a whole map, and for a whole array, do not grow either", () => {
  const calls = (size) => [
    counted(() => open(t.wholeMap(card)).root.field.set("k", cardOf(size))).calls,
    counted(() => open(t.list(t.lwwRegister())).root.field.assign(times(size, (nth) => nth))).calls,
  ];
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
