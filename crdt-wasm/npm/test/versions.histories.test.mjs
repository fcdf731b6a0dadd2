// Saving, comparing and restoring look only at what differs. Here they must agree with ways that take whole states.
import assert from "node:assert/strict";
import { test } from "node:test";

import { copyOf, createDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { contains } from "./events/shapes.mjs";
import { spellData } from "./events/transcript.mjs";
import { play } from "./versions/history.mjs";

const SEEDS = process.env.SHORT ? 10 : 40;

/** A `growMap` keeps its keys, and an `mvRegister` may keep two copies of one write. */
const mayKeepMore = ({ kind }) => kind === "growMap" || kind === "mvRegister";

/** The changes that a listener hears when a state merges a later one, or nothing if the second one is not later. */
function changesByMerge(schema, earlier, later) {
  using doc = createDoc({ schema, initial: earlier });
  using expected = createDoc({ schema, initial: later });
  const changes = [];
  // A subscriber that waits for an item makes the wasm report each place, which gives the order of a diff.
  doc.inside.core.awaited.add(doc.inside.core.root);
  doc.onChange((batch) => void changes.push(...batch.changes));
  doc.merge(later);
  return Buffer.from(doc.encode()).subarray(18, -8).equals(expected.encode().subarray(18, -8)) ? changes : undefined;
}

test("versions hold their states, a diff tells what a merge does, and a restore shows the version", async (context) => {
  let now = 1_700_000_000_000;
  context.mock.method(Date, "now", () => now);
  const counts = { changes: 0, restores: 0 };
  const checks = {
    step: () => now++,

    async save({ doc, schema, store, versions }) {
      const state = await copyOf(doc, { hidden: true });
      const { id } = await versions.save();
      using reader = createDoc({ schema, documentId: "d" });
      for (const each of [versions, await openVersions(reader, { store })]) assert.deepEqual(await each.encode(id, { hidden: true }), state);
    },

    async diff({ doc, schema, versions }, from, to) {
      const earlier = await versions.encode(from, { hidden: true });
      const later = await (to ? versions.encode(to, { hidden: true }) : copyOf(doc, { hidden: true }));
      const changes = await versions.diff(from, to);
      assert.deepEqual(changes, await versions.diff(earlier, later));

      const expected = changesByMerge(schema, earlier, later);
      if (expected) assert.deepEqual(changes, expected);
      counts.changes += expected?.length ?? 0;
    },

    async restore({ doc, schema, versions, root }, id) {
      const state = await versions.encode(id, { hidden: true });
      using twin = createDoc({ schema, initial: await copyOf(doc, { hidden: true }) });
      const { skipped } = await versions.restore(id);
      assert.deepEqual(await (await openVersions(twin, { store: memoryStore() })).restore(state), { skipped });

      using view = await versions.view(state);
      const isExact = (name) => !contains(root.shape.fields[name], mayKeepMore) && !skipped.some(([first]) => first === name);
      const restored = Object.keys(schema).filter(isExact);
      for (const name of restored) assert.equal(spellData(doc.snapshot()[name]), spellData(view.snapshot()[name]));
      assert.deepEqual(await versions.encode(id, { hidden: true }), state);
      counts.restores++;
    },
  };

  for (let seed = 1; seed <= SEEDS; seed++) {
    await play(seed, checks).catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
  assert.ok(counts.changes > 5 * SEEDS && counts.restores > 2 * SEEDS, JSON.stringify(counts));
});
