// The movable tree: its calls, snapshots, events, `assign` and undo.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDeltaCodec, createDoc, createSeed, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

import { chance } from "./chance.mjs";
import { meet, until } from "./help.mjs";

const ROUNDS = Number(process.env.TREE_ROUNDS ?? (process.env.SHORT ? 6 : 30));
const options = { schema: { pages: t.tree(t.struct({ title: t.text() })) }, documentId: "d" };
const page = (title, ...children) => ({ data: { title }, children });
const all = (nodes) => nodes.flatMap((node) => [node, ...all(node.children)]);
const nodesOf = (snapshot) => all(Object.values(snapshot).flat());
const spell = (nodes) => nodes.map(({ data, children }) => `${data.title}(${spell(children)})`).join(" ").replaceAll("()", "");
const show = (tree) => Object.values(tree.snapshot()).map(spell).join("|");

function start() {
  const initial = createSeed(options.schema, { pages: { root: [page("a", page("x")), page("b"), page("c")] } });
  const docs = [0, 1].map(() => createDoc({ ...options, initial }));
  const [mine, theirs] = docs.map((doc) => doc.root.pages);
  return { docs, mine, theirs, ...Object.fromEntries(nodesOf(mine.snapshot()).map(({ id, data }) => [data.title, id])) };
}

test("the bin keeps concurrent edits, and a removal leaves new children as strays", () => {
  const { docs, mine, theirs, a, b, x } = start();
  mine.trash(a);
  mine.remove(b);
  theirs.get(x).title.insert(1, "!");
  const { id } = theirs.create(b, { title: "n" });
  meet(...docs);
  assert.deepEqual([show(mine), mine.topOf(x), mine.parentOf(id), mine.children("bin"), mine.size], ["c|a(x!)|n", "bin", "strays", [a], 4]);
  assert.deepEqual([a, id, a, b].map((node) => mine.restore(node)), [true, true, false, false]);
  assert.equal(show(mine), "a(x!) c n||");
});

test("a refused call names its cause, and changes nothing", () => {
  const { docs, mine, a, b, x } = start();
  mine.remove(b);
  const [before, loop] = [docs[0].encode(), page("loop")];
  loop.children.push(loop);
  for (const [call, message] of [
    [() => mine.move(a, x), /^pages: .*below itself/],
    [() => mine.move(b, a), /not in the tree/],
    [() => mine.move("root", a), /expected the id of a node/],
    [() => mine.move(a, "root", 2), /index 2 is out of range/],
    [() => mine.create(b), /as the parent, not/],
    [() => mine.create("strays"), /as the parent, not/],
    [() => mine.create(null), /expected the id of a node/],
    [() => mine.create(a, {}, -1), /index -1 is out of range/],
    [() => mine.create(a, { title: 1 }), /title: expected a string/],
    [() => mine.get(b).title.insert(0, "!"), /removed from its tree/],
    [() => mine.assign([]), /expected a plain object/],
    [() => mine.assign({ root: [page("fine"), page(1)] }), /title: expected a string/],
    [() => mine.assign({ root: [{ title: "n" }] }), /not title/],
    [() => mine.assign({ root: [{ id: a }, { id: a }] }), /twice/],
    [() => mine.assign({ root: [loop] }), /contains itself/],
    [() => createDoc({ schema: { tree: t.tree(t.pnCounter()) } }), /cannot be used/],
  ]) {
    assert.throws(call, { name: "CrdtError", message });
  }
  assert.deepEqual(docs[0].encode(), before);
  assert.deepEqual([x, b, "strays", "bin"].map((parent) => mine.canMove(a, parent)), [false, false, false, true]);
  assert.throws(() => mine.create(a, () => assert.fail("in fill")), /in fill/);
  assert.equal(show(mine), "a(x) c||");
});

test("a snapshot shares the nodes that did not change", () => {
  const { mine, b, x } = start();
  const before = mine.snapshot();
  mine.move(x, b);
  const { root, bin } = mine.snapshot();
  assert.ok(root[2] === before.root[2] && root[1].children[0] === before.root[0].children[0] && bin === before.bin);
  assert.equal(spell(before.root), "a(x) b c");
});

function edit(tree, below) {
  const ids = ["root", "bin", "strays"].flatMap((top) => tree.children(top));
  for (const id of ids) ids.push(...tree.children(id));
  const [id, parent, what] = [ids[below(ids.length)], ids[below(ids.length + 1)] ?? "root", below(16)];
  const index = below(tree.children(parent).filter((child) => child !== id).length + 1);
  if (!id || what < 4) tree.create(parent, { title: `${below(99)}` }, index);
  else if (what < 10) void (tree.canMove(id, parent) && tree.move(id, parent, index));
  else if (what < 12) tree.get(id).title.insert(0, "e");
  else tree[["trash", "restore", "remove", "emptyBin"][what - 12]](id);
}

test("snapshots and events follow edits, merges and undos", () => {
  for (let seed = 0; seed < ROUNDS; seed++) {
    const [below, { docs, mine }] = [chance(seed), start()];
    const histories = docs.map((doc) => doc.undo({ captureMs: 0 }));
    const parents = () => new Map(nodesOf(mine.snapshot()).map(({ id }) => [id, mine.parentOf(id)]));
    const told = parents();
    // Nobody listens to the other one, so that is told less.
    docs[0].onChange(({ changes }) => {
      for (const { added, removed, moved } of changes.filter(({ kind }) => kind === "tree")) {
        for (const id of [...removed, ...moved]) told.delete(id);
        for (const id of [...added, ...moved]) told.set(id, mine.parentOf(id));
      }
    });
    for (let step = 0; step < 60; step++) {
      const [who, what] = [below(2), below(8)];
      const doc = docs[who];
      if (what < 2) doc.merge(docs[1 - who].deltaSince(doc.version()));
      else if (what === 2) histories[who].undo();
      else doc.edit(() => Array.from({ length: 1 + below(3) }, () => edit(doc.root.pages, below)));
      if (below(2)) continue;
      const fresh = createDoc({ ...options, initial: doc.encode() });
      assert.deepEqual([doc.snapshot(), told], [fresh.snapshot(), parents()], `seed ${seed}`);
      fresh.dispose();
    }
  }
});

test("assign is the inverse of snapshot, and one undo takes it back", () => {
  for (let seed = 0; seed < 3 * ROUNDS; seed++) {
    const [below, { docs, mine, theirs }] = [chance(seed), start()];
    for (let step = 0; step < 24; step++) {
      edit(theirs, below);
      if (step === 11) meet(...docs);
    }
    const [before, history] = [mine.snapshot(), docs[0].undo()];
    mine.assign(theirs.snapshot());
    assert.equal(show(mine), show(theirs), `seed ${seed}`);
    assert.ok(nodesOf(before).every(({ id }) => mine.has(id) === theirs.has(id)));
    assert.deepEqual(docs[0].edit(() => mine.assign(structuredClone(mine.snapshot()))).dots, []);
    history.undo();
    assert.deepEqual(mine.snapshot(), before);
  }
});

test("assign with a base keeps what happened since", () => {
  const { mine, a, b, c, x } = start();
  const base = mine.snapshot();
  mine.move(b, x);
  mine.remove(c);
  mine.create("root", { title: "n" });
  mine.assign({ root: [{ id: b, ...page("B", base.root[0]) }, { id: c, ...page("C", page("m")) }] }, { base });
  assert.deepEqual([show(mine), mine.indexOf(a)], ["a(x(B)) n m||", 0]);
});

test("assign with a base removes no node that has come into a removed one since", () => {
  const { mine, a, b, x } = start();
  const base = mine.snapshot();
  mine.move(b, a);
  mine.create(x, { title: "n" });
  mine.assign({ root: base.root.slice(1) }, { base });
  assert.equal(show(mine), "b c n||");
});

test("containers in a node are told of its removal, and so is a tree in an item", () => {
  const doc = createDoc({ schema: { all: t.wholeList(t.tree(t.wholeList(t.text()))) } });
  const tree = doc.root.all.push({ root: [{ children: [{ data: ["text"] }] }, {}] });
  const [first, second] = tree.children();
  const [inner, changes] = [tree.get(tree.children(first)[0]), []];
  const [id] = inner.ids();
  doc.onChange((batch) => changes.push(...batch.changes));
  tree.remove(first);
  assert.deepEqual([inner.snapshot(), changes.splice(0).find(({ kind }) => kind === "list").steps], [[], [{ action: "remove", index: 0, id }]]);
  doc.root.all.remove(0);
  assert.deepEqual([tree.snapshot().root, changes.find(({ kind }) => kind === "tree").removed], [[], [second]]);
});

test("a tree may be deeper than the stack", () => {
  const tree = createDoc({ schema: { tree: t.tree(t.ewFlag()) } }).root.tree;
  tree.assign({ root: [Array.from({ length: 12_000 }).reduce((node) => ({ children: [node] }), {})] });
  const deepest = () => Array.from({ length: 12_000 }).reduce((node) => node.children[0], tree.snapshot().root[0]);
  tree.get(deepest().id).enable();
  assert.equal(deepest().data, true);
});

test("a tree travels by links, stores and packed deltas", async () => {
  const [store, ports, [here, there], sizes] = [memoryStore(), portPair(), [createDeltaCodec(), createDeltaCodec()], []];
  const [doc, linked, fed] = [createDoc(options), await openDoc({ ...options, store }), createDoc(options)];
  doc.onDelta((bytes) => {
    const packed = here.pack(bytes);
    sizes.push(packed.length / bytes.length);
    fed.merge(there.unpack(packed));
  });
  [doc, linked].forEach((end, at) => end.connect(ports[at]));
  for (const title of "abc") {
    const { id } = doc.root.pages.create("root", { title });
    await until(() => linked.root.pages.has(id));
  }
  await linked.dispose();
  const reopened = await openDoc({ ...options, store });
  assert.deepEqual([show(reopened.root.pages), show(fed.root.pages), sizes[0], sizes[2] < 0.5], ["a b c||", "a b c||", 1, true]);
  await Promise.all([doc.dispose(), reopened.dispose()]);
});

test("a move without a parent is refused, and does not go to the root", () => {
  const { tree } = createDoc({ schema: { tree: t.tree(t.lwwRegister()) }, documentId: "d" }).root;
  const parent = tree.create("root").id;
  const { id } = tree.create(parent);

  for (const index of [undefined, 0]) assert.throws(() => tree.move(id, undefined, index), { code: "BAD_VALUE" });
  assert.equal(tree.parentOf(id), parent);
});
