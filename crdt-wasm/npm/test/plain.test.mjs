// The laws of `assign`, over random schemas and over JSON as real files have it.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { copyOf, createDoc, readAs, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { meet } from "./help.mjs";
import { bare, forSeeds, placesOf, tokensOf, typeOf, withLeaf } from "./plain/data.mjs";

const docs = [];
afterEach(() => docs.splice(0).forEach((doc) => doc.dispose()));
const open = (schema, from) => docs[docs.push(createDoc({ schema, documentId: "d", initial: from?.encode() })) - 1];
const JSONS = ["json", "wholeJson"];

/** Two replicas with equal data: of a random schema, or a file in a field of JSON. */
function start(make, isFile = make.below(2) === 0) {
  const kind = make.of(JSONS);
  const { shape, schema } = isFile ? { shape: { struct: { x: kind } }, schema: { x: t[kind]() } } : make.root();
  const a = open(schema);
  a.assign(isFile ? { x: make.file() } : make.data(shape));
  return { shape, schema, a, b: open(schema, a), data: a.snapshot(), leaves: placesOf(shape, [a.snapshot()], 0).filter(({ isLeaf }) => isLeaf) };
}

test("a document reads as what was assigned, and assigning what it read writes nothing", () =>
  forSeeds(100, (make) => {
    const { shape, schema, a, b } = start(make);
    for (let round = 0; round < 4; round += 1) {
      for (const doc of [a, b]) {
        const data = make.below(5) ? make.vary(shape, doc.snapshot()) : make.data(shape);
        doc.assign(data);
        assert.deepEqual(bare(doc.snapshot()), bare(data));
      }
      meet(a, b);
      const bytes = a.encode();
      assert.deepEqual(open(schema, b).snapshot(), a.snapshot());
      a.assign(structuredClone(a.snapshot()));
      assert.deepEqual(a.encode(), bytes);
    }
  }));

/** Whether a new value replaces the only string of a row around it. `assign` may take that row for a new one. */
function rewritesRow(data, { path }, value) {
  const at = (all, length) => path.slice(0, length).reduce((inner, key) => inner[key], all);
  const stringsIn = (it) => (Object(it) === it ? Object.values(it).flatMap(stringsIn) : typeof it === "string" && it !== "" ? [it] : []);
  const changed = withLeaf(data, path, value);
  const isRow = (length) => Array.isArray(at(data, length - 1)) && Object(at(data, length)) === at(data, length);
  return path.some((_, length) => length > 0 && isRow(length) && [data, changed].every((all) => stringsIn(at(all, length)).length === 1) && typeof value === "string");
}

const isTuple = (data) => Array.isArray(data) && data.every(Number.isFinite);

test("changes of two leaves both stay, and of one leaf or one tuple, one of them", () =>
  forSeeds(400, (make) => {
    const { a, b, data, leaves } = start(make);
    if (leaves.length === 0) return;
    const one = make.of(leaves);
    const other = make.of([one, make.of(leaves), make.of(leaves.filter(({ around }) => around === one.around))]);
    // A new value may be one that its neighbours have.
    const [mine, theirs] = [one, other].map((leaf) => make.of([make.token(), 7, make.of(leaves).value].filter((value) => value !== leaf.value)));
    a.assign(withLeaf(data, one.path, mine));
    b.assign(withLeaf(data, other.path, theirs));
    meet(a, b);
    if (rewritesRow(data, one, mine) || rewritesRow(data, other, theirs)) {
      const kept = tokensOf([a.snapshot(), a.conflicts().map(({ written }) => written)]);
      return assert.deepEqual(tokensOf([mine, theirs]).filter((token) => !kept.includes(token)), []);
    }
    if (one !== other && one.around === other.around && isTuple(one.around) && [mine, theirs].some(Number.isFinite)) {
      // A new number writes the whole tuple. What that overrules is reported.
      const [own, others] = [one.around.with(one.key, mine), one.around.with(other.key, theirs)];
      const shown = one.path.slice(0, -1).reduce((at, key) => at[key], a.snapshot());
      assert.deepEqual(a.snapshot(), withLeaf(data, one.path.slice(0, -1), shown));
      const allowed = isTuple(own) && isTuple(others) ? [own, others] : [own, others, own.with(other.key, theirs)];
      assert.ok(allowed.some((tuple) => isDeepStrictEqual(tuple, shown)), `${shown}`);
      const reported = a.conflicts().flatMap(({ written }) => written);
      for (const [{ key }, value] of [[one, mine], [other, theirs]]) assert.ok(shown[key] === value || reported.includes(value), `${value} is lost`);
      return;
    }
    const isMine = one === other && one.path.reduce((at, key) => at[key], a.snapshot()) === mine;
    assert.deepEqual(a.snapshot(), withLeaf(withLeaf(data, one.path, mine), other.path, isMine ? mine : theirs));
  }));

test("arrays keep their lengths, however many leaves two users change", () =>
  forSeeds(200, (make) => {
    const { a, b, data, leaves } = start(make, true);
    for (const doc of [a, b]) doc.assign(leaves.filter(({ key }) => key !== "id" && make.below(2)).reduce((all, { path }) => withLeaf(all, path, 10 + make.below(1e6)), data));
    meet(a, b);
    const outline = (file) => JSON.stringify(file, (_, it) => (Object(it) === it ? it : 0));
    assert.equal(outline(a.snapshot()), outline(data));
  }));

test("with a base, a form does what it would have done before the colleague's edits arrived", () =>
  forSeeds(300, (make) => {
    const { shape, schema, a, b, data, leaves } = start(make);
    if (leaves.length === 0) return;
    const [early, mine] = [open(schema, a), make.token()];
    const leaf = make.of(leaves);
    const form = withLeaf(data, leaf.path, mine);
    b.assign(make.vary(shape, data));
    a.merge(b.encode());
    a.assign(structuredClone(data), { base: make.of([data, structuredClone(data)]) });
    assert.deepEqual(a.encode(), b.encode(), "an unchanged form writes nothing");
    a.assign(form, { base: data });
    early.assign(form);
    early.merge(b.encode());
    // The colleague may have replaced or removed this very leaf.
    if (early.conflicts().length > 0 || /"(list|map)"/.test(JSON.stringify(shape))) return;
    // A new row may stand on either side of the colleague's new rows.
    if (rewritesRow(data, leaf, mine)) assert.deepEqual(tokensOf(a).toSorted(), tokensOf(early).toSorted());
    else assert.deepEqual(a.snapshot(), early.snapshot());
  }));

test("an older schema keeps the newer fields of each item that stays, in assign and in restore", () =>
  forSeeds(100, async (make) => {
    const [around, unknown] = [make.of(["wholeList", "list", "wholeMap", "map", "tree"]), make.root().shape.struct.x];
    const [older, newer] = [{}, { unknown }].map((more) => ({ [around]: { struct: { name: "lwwRegister", ...more } } }));
    const old = open({ x: typeOf(older) });
    old.assign({ x: make.data(older) });
    const versions = await openVersions(old, { store: memoryStore() });
    const [version, fresh] = [await versions.save("v"), open({ x: typeOf(newer), y: typeOf(unknown) }, old)];
    const data = structuredClone(fresh.snapshot());
    for (const place of placesOf(newer, data, "x")) if (place.key === "unknown") place.around.unknown = make.data(unknown);
    fresh.assign({ ...data, y: make.data(unknown) });
    meet(old, fresh);
    const before = fresh.snapshot();
    const names = placesOf(older, old.snapshot(), "x", ["x"]).filter(({ isLeaf }) => isLeaf && make.below(3));
    const renamed = (all) => names.reduce((it, { path, value }) => withLeaf(it, path, `${value}!`), all);
    old.assign(renamed(old.snapshot()));
    meet(old, fresh);
    assert.deepEqual(fresh.snapshot(), renamed(before));
    await versions.restore(version.id, { force: make.below(2) === 0 });
    meet(old, fresh);
    assert.deepEqual(fresh.snapshot(), before);
  }));

test("a second restore of a version writes nothing, and the author can still undo what was restored", () =>
  forSeeds(100, async (make) => {
    const { shape, schema } = make.root(["text", "json", "wholeJson", "lwwMap"]);
    const [a, b] = [open(schema), open(schema)];
    const history = a.undo();
    a.assign(make.data(shape));
    meet(a, b);
    const [versions, data, version] = [await openVersions(b, { store: memoryStore() }), b.snapshot(), make.of([b.encode(), await copyOf(b)])];
    b.assign(make.vary(shape, data, { count: 4, moves: false }));
    await versions.restore(version);
    const bytes = b.encode();
    await versions.restore(version);
    assert.deepEqual([b.snapshot(), b.encode()], [data, bytes]);
    meet(a, b);
    history.undo();
    assert.deepEqual(tokensOf(a.snapshot()), []);
  }));

/** A copy of the field `x` that knows nothing but the changes. */
function mirrorOf(doc) {
  const root = { tag: {}, names: [], parts: new Map() };
  const below = ({ parts }, name) => parts.get(name) ?? parts.set(name, { names: [], parts: new Map() }).get(name);
  doc.onChange(({ changes }) => {
    for (const { path, kind, after, added, removed, steps } of changes) {
      const at = path.slice(1).reduce(below, root);
      if (kind === "register") at.tag = after;
      else if (kind === "map") at.names = [...at.names.filter((name) => !removed.includes(name)), ...added];
      else for (const { action, index, id } of steps) at.names.splice(index, ...(action === "insert" ? [0, id] : [1]));
    }
  });
  const read = (at) => {
    const parts = at.names.map((name) => [name, read(below(at, name))]);
    return Array.isArray(at.tag) ? parts.map(([, part]) => part) : Object(at.tag) === at.tag ? Object.fromEntries(parts) : at.tag;
  };
  return () => read(root);
}

test("a mirror that follows onChange equals the snapshot of JSON, in any order of arrival", () =>
  forSeeds(60, (make) => {
    const [kind, deltas] = [make.of(JSONS), []];
    const schema = { x: t[kind]() };
    const users = [0, 1, 2].map(() => open(schema)).map((doc) => ({ doc, mirror: mirrorOf(doc), history: doc.undo({ captureMs: 0 }) }));
    for (const { doc } of users) doc.onDelta((delta) => deltas.push(delta));
    for (let step = 0; step < 40; step += 1) {
      const [{ doc, mirror, history }, dice] = [make.of(users), make.below(8)];
      if (dice < 4) doc.root.x.assign(make.vary(kind, doc.snapshot().x));
      else if (dice === 4) history[make.of(["undo", "redo"])]();
      else doc.merge((dice === 5 && make.of(deltas)) || make.of(users).doc.encode());
      assert.deepEqual([mirror(), doc.snapshot().x], Array(2).fill(readAs(doc, schema).x));
    }
  }));

test("two new containers at one place of a wholeJson never mix", () =>
  forSeeds(50, (make) => {
    const [a, b] = [0, 1].map(() => open({ x: t.wholeJson() }));
    const values = [a, b].map((doc) => (doc.root.x.setIn(["v"], make.of([[800, 600], make.file(), make.json(2)])), JSON.stringify(doc)));
    meet(a, b);
    assert.ok(values.includes(JSON.stringify(a)));
  }));

for (const kind of JSONS) {
  test(`${kind}: what others wrote into removed objects does not pile up`, () => {
    const [a, b] = [0, 1].map(() => open({ x: t[kind]() }));
    for (let round = 0; round < 100; round += 1) {
      a.root.x.setIn([`k${round}`], {});
      meet(a, b);
      a.root.x.deleteIn([`k${round}`]);
      b.root.x.setIn([`k${round}`, "note"], `${round}`.padEnd(1_000));
      meet(a, b);
    }
    assert.ok(a.encode().length < 5_000, `${a.encode().length} bytes`);
  });

  test(`${kind}: a long array follows edits at any place`, () =>
    forSeeds(2, (make, seed) => {
      const [doc, all] = [open({ x: t[kind]() }), Array.from({ length: seed % 2 ? 400 : 1_100 }, (_, nth) => nth)];
      const mirror = mirrorOf(doc);
      for (let step = 0; step < 20; step += 1) {
        doc.assign({ x: { all } });
        assert.deepEqual([mirror(), doc.snapshot().x], [{ all }, { all }]);
        all.splice(make.below(all.length + 1), make.below(150), ...Array.from({ length: make.below(150) }, make.token));
      }
    }));

  test(`${kind}: an image of 600 kB fits, and of two, one stays whole`, () => {
    const [a, b] = [0, 1].map(() => open({ x: t[kind]() }));
    const images = ["é😀".repeat(1e5), "b".repeat(11e5)];
    a.assign({ x: { image: images[0], caption: undefined } });
    b.assign({ x: { image: images[1] } });
    assert.deepEqual(open({ x: t[kind]() }, a).snapshot().x, { image: images[0] });
    meet(a, b);
    assert.ok(images.includes(a.snapshot().x.image) && a.snapshot().x.image === b.snapshot().x.image);
  });
}

for (const [what, before, after, paid] of [
  ["ranks that are given anew", [{ name: "gas", rank: 1 }, { name: "rent", rank: 2 }, { name: "water", rank: 3 }], [{ name: "rent", rank: 1 }, { name: "water", rank: 2 }], ["rent"]],
  ["an equal price", [{ name: "gas" }, { name: "rent", eur: 40 }], [{ name: "phone", eur: 40 }, { name: "gas" }], []],
  ["another id at its place", [{ id: 1, name: "gas" }, { id: 2, name: "rent" }], [{ id: 1, name: "gas" }, { id: 3, name: "phone" }], []],
]) {
  test(`a tick does not pass to another item because of ${what}`, () => {
    const [a, b] = [0, 1].map(() => open({ x: t.wholeJson() }));
    a.root.x.setIn(["bills"], before);
    meet(a, b);
    a.root.x.setIn(["bills"], after);
    b.root.x.setIn(["bills", 1, "paid"], true);
    meet(a, b);
    assert.deepEqual(a.snapshot().x.bills.filter((bill) => bill.paid).map(({ name }) => name), paid);
  });
}

test("the numbers of a list keep their identity when they shift", () => {
  const [a, b] = [0, 1].map(() => open({ x: t.wholeList(t.lwwRegister()) }));
  a.assign({ x: [101, 102, 103] });
  meet(a, b);
  a.assign({ x: [102, 103, 104] });
  b.root.x.remove(1);
  meet(a, b);
  assert.deepEqual(a.snapshot().x, [103, 104]);
});

test("nodes return from the bin to their places, in any order", () =>
  forSeeds(30, (make) => {
    const { x: tree } = open({ x: t.tree(t.text()) }).root;
    for (let nth = 0; nth < 6; nth += 1) tree.create("root", "", make.below(nth + 1));
    const ids = [...tree.children("root")];
    for (let nth = 0; nth < 4; nth += 1) tree.trash(make.of(tree.children("root")));
    for (let nth = 0; nth < 4; nth += 1) tree.restore(make.of(tree.children("bin")));
    assert.deepEqual(tree.children("root"), ids);
  }));

test("new strays are assigned as strays, and that can be undone and redone", () => {
  const [doc, node] = [open({ x: t.tree(t.text()) }), (data, ...children) => ({ data, children })];
  const [history, added, x] = [doc.undo(), [], { root: [], bin: [], strays: [node("a", node("b")), node("c")] }];
  doc.onChange(({ changes }) => added.push(...changes.flatMap((change) => change.added ?? [])));
  doc.assign({ x });
  assert.deepEqual([bare(doc), added.length], [{ x }, 3]);
  assert.deepEqual([history.undo(), doc.root.x.size, history.redo(), bare(doc)], [true, 0, true, { x }]);
});

test("no two places of a snapshot share an empty object, so a clone can be changed", () => {
  const doc = open({ x: t.tree(t.wholeJson()) });
  doc.snapshot();
  const [one, other] = [0, 1].map(() => doc.root.x.create("root").snapshot());
  assert.notEqual(one, other);
  assert.notEqual(...doc.snapshot().x.root.map(({ children }) => children));
});
