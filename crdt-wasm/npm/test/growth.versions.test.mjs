// What versions cost, counted in instructions of the wasm and blocks of JavaScript, for ten edits among few and many cards.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, memoryStore, t, takeBlocks, takeInstructions } from "./growth/meter.mjs";

// The engine counts only in code that it loads after the meter.
const { openVersions } = await import("crdt-wasm/versions");

const FEW = 500;
const MANY = 50_000;
const EDITS = 10;
const card = t.struct({ title: t.lwwRegister(), done: t.ewFlag() });

const cardsOf = (count) => Array.from({ length: count }, (_, nth) => ({ title: `card ${nth}`, done: nth % 2 === 0 }));

/** How to fill each container with cards, and how to make the nth edit. */
const BOARDS = {
  list: {
    type: t.wholeList(card),
    fill: (cards, all) => cards.assign(all),
    edit(cards, nth) {
      if (nth === 0) cards.remove(3);
      else if (nth === 1) cards.move(5, 90);
      else cards.at(40 * nth).title.set("changed");
    },
  },
  map: {
    type: t.wholeMap(card),
    fill: (cards, all) => cards.assign(Object.fromEntries(all.entries())),
    edit: (cards, nth) => (nth === 0 ? cards.delete("3") : cards.get(String(40 * nth)).title.set("changed")),
  },
};

async function costOf(call) {
  await new Promise(setImmediate);
  takeInstructions();
  takeBlocks();
  await call();
  return { instructions: takeInstructions(), blocks: takeBlocks() };
}

async function costsAmong(count, { type, fill, edit }) {
  using doc = createDoc({ schema: { cards: type } });
  fill(doc.root.cards, cardsOf(count));
  const versions = await openVersions(doc, { store: memoryStore() });
  let id;
  const firstSave = await costOf(async () => ({ id } = await versions.save("first")));
  const firstEncode = await costOf(() => doc.encode());
  for (let nth = 0; nth < EDITS; nth++) edit(doc.root.cards, nth);

  return {
    firstSave,
    firstEncode,
    encode: await costOf(() => doc.encode()),
    diff: await costOf(async () => assert.ok((await versions.diff(id)).length >= EDITS - 1)),
    save: await costOf(() => versions.save("second")),
    restore: await costOf(() => versions.restore(id)),
  };
}

for (const [name, board] of Object.entries(BOARDS)) {
  test(`versions of cards in a ${name} cost what differs`, async (context) => {
    const few = await costsAmong(FEW, board);
    const many = await costsAmong(MANY, board);
    context.diagnostic(JSON.stringify({ few, many }));

    for (const unit of ["instructions", "blocks"]) {
      for (const call of ["diff", "restore"]) {
        assert.ok(many[call][unit] <= 2 * few[call][unit], `${call}: ${many[call][unit]} ${unit}, and ${few[call][unit]} among few`);
      }
    }
    assert.ok(many.save.blocks <= 2 * few.save.blocks, `save: ${many.save.blocks} blocks, and ${few.save.blocks} among few`);
    for (const { save, encode, firstSave, firstEncode } of [few, many]) {
      assert.ok(save.instructions <= 2 * encode.instructions, `save: ${save.instructions} instructions, and ${encode.instructions} to encode`);
      assert.ok(firstSave.instructions <= 2 * firstEncode.instructions, `first save: ${firstSave.instructions} instructions, and ${firstEncode.instructions} to encode`);
    }
  });
}

for (const count of [FEW, 10 * FEW]) {
  test(`after a reload, the versions of ${count} cards are decoded and compared once`, async (context) => {
    const { type, fill, edit } = BOARDS.list;
    const store = memoryStore();
    using before = createDoc({ schema: { cards: type } });
    fill(before.root.cards, cardsOf(count));
    const { id } = await (await openVersions(before, { store })).save("first");

    using doc = createDoc({ schema: { cards: type }, documentId: before.documentId, initial: await before.encode() });
    const { instructions: encode } = await costOf(() => doc.encode());
    const assertEncodes = async (encodesMax, what, call) => {
      const encodes = (await costOf(call)).instructions / encode;
      context.diagnostic(`${what}: ${encodes.toFixed(1)} encodings`);
      assert.ok(encodes <= encodesMax, `${what} takes as much as ${encodes} encodings`);
    };

    let versions;
    await assertEncodes(9, "opening", async () => (versions = await openVersions(doc, { store })));
    for (let nth = 0; nth < EDITS; nth++) edit(doc.root.cards, nth);
    await assertEncodes(2, "the first save", () => versions.save("second"));
    await assertEncodes(2, "the next save", () => versions.save("third"));
    const bytes = await versions.encode(id);
    await assertEncodes(6, "a diff with bytes", () => versions.diff(bytes));

    // After another tab has saved, one save has to load the archive again. The next does not.
    await (await openVersions(before, { store })).save("of another tab");
    await assertEncodes(12, "a save after that of another tab", () => versions.save("fourth"));
    await assertEncodes(2, "the save after it", () => versions.save("fifth"));
  });
}
