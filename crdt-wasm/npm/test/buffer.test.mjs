// A list reads its items in one buffer. That must give what reading field by field gives, and go on from there in the same way.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { SEED } from "./chance.mjs";
import { contains, Dice, spell, typeOf } from "./events/shapes.mjs";
import { seam } from "../dist/ffi/wasm.js";

const HISTORIES = process.env.SHORT ? 60 : 300;

/** An item with a value that fails its check is read field by field. Neither schema shows that value. */
const byField = (shape) => t.struct({ data: typeOf(t, shape), other: t.lwwRegister({ check: () => false }) });
const flat = (shape) => t.struct({ data: typeOf(t, shape), other: t.lwwRegister({ key: "empty" }) });
const unchecked = (shape) => t.struct({ data: typeOf(t, shape), other: t.lwwRegister() });

/** The paths of the objects that two snapshots share. */
function shared(one, other, path = "", paths = new Set()) {
  if (Object(one) !== one || Object(other) !== other) return paths;
  if (one === other) paths.add(path);
  for (const key of Object.keys(one)) shared(one[key], other[key], `${path}/${key}`, paths);
  return paths;
}

/** Counts the places in items that a function looks up. */
function lookupsOf(work) {
  const real = seam.pass;
  let count = 0;
  seam.pass = (...given) => (count++, real(...given));
  try {
    work();
  } finally {
    seam.pass = real;
  }
  return count;
}

test("items that are read in one buffer show and share what they do when they are read field by field", () => {
  const reached = new Map(["map", "wholeMap", "orSet", "lwwMap", "mvRegister", "json", "wholeJson", "list", "tree", "richText"].map((kind) => [kind, 0]));
  for (let seed = SEED * HISTORIES; seed < (SEED + 1) * HISTORIES; seed++) {
    const dice = new Dice().reset(seed);
    const [shape, list] = [dice.shape(dice.below(3), false), dice.of(["list", "wholeList"])];
    const open = (item, initial) => createDoc({ schema: { items: t[list](item(shape)) }, documentId: "d", initial });
    const first = open(unchecked);
    first.root.items.assign(dice.some(2, 4, () => ({ data: dice.data(shape), other: 0 })));
    const writers = [first, open(unchecked, first.encode())];
    const edit = (doc) => {
      const { data } = doc.root.items.at(dice.below(doc.root.items.length));
      data.assign(dice.vary(shape, data.snapshot()));
    };
    // Concurrent writes leave several values in one place.
    for (let left = 4; left > 0; left--) edit(writers[left % 2]);
    first.merge(writers[1].encode());

    const readers = [flat, byField].map((item) => open(item, first.encode()));
    for (const doc of readers) doc.onNotice(() => {});
    if (dice.oneIn(2)) for (const doc of readers) doc.root.items.subscribe(() => {});
    const [lookups, without] = readers.map((doc) => lookupsOf(() => doc.root.items.snapshot()));
    assert.ok(without > 0);
    if (lookups === 0) for (const [kind, count] of reached) reached.set(kind, count + Number(contains(shape, (inner) => inner.kind === kind)));

    let before = [];
    for (let step = 0; step < 5; step++) {
      const at = `seed ${seed}, step ${step}, ${list} of ${spell(shape)}`;
      const [short, general] = readers.map((doc) => doc.root.items.snapshot());
      assert.equal(JSON.stringify(short), JSON.stringify(general), at);
      const kept = shared(short, before[0]);
      assert.deepEqual([...shared(general, before[1])].filter((path) => !kept.has(path)), [], at);
      before = [short, general];
      edit(first);
      for (const doc of readers) doc.merge(first.encode());
    }
    for (const doc of [...writers, ...readers]) doc.dispose();
  }
  for (const [kind, count] of reached) assert.ok(count > 0, `no list with a ${kind} was read in one buffer`);
});
