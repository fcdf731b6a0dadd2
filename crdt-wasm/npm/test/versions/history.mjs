// Random histories over random schemas, in which three replicas edit, merge, undo, save, compare and restore.
import { createDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { Editor } from "../events/editor.mjs";
import { isAny, mapValues, typeOf } from "../events/shapes.mjs";
import { UnusualDice } from "../events/unusual.mjs";

const STEPS = 70;

/** Makes the editor's calls, of which the package may refuse some. */
const caller = {
  count() {},
  call(place, method, args, make = () => place.field[method](...args)) {
    try {
      return make();
    } catch (error) {
      if (error.code === undefined) throw error;
      return undefined;
    }
  },
};

/**
 * Plays the history of a seed. `checks` hears of each `step`, and its `save`, `diff` and `restore` make those calls. Each
 * gets the replica whose turn it is, and the last two also get ids of versions. Two of the replicas share their store.
 */
export async function play(seed, checks) {
  const dice = new UnusualDice().reset(seed);
  const shape = dice.root();
  const editor = new Editor(dice, caller, { assigns: true, readsEvery: 0 });
  const stores = [memoryStore(), memoryStore()];

  // In some histories, one replica has other types under the same names.
  const shapes = [shape, shape, dice.oneIn(4) ? dice.root() : shape];
  const replicas = [];
  for (const [nth, own] of shapes.entries()) {
    const schema = mapValues(own.fields, (field) => typeOf(t, field));
    const doc = createDoc({ schema, documentId: "d" });
    doc.inside.machine.adopt(new Uint8Array(16).fill(0x31 + nth), 1);
    const store = stores[nth >> 1];
    const versions = await openVersions(doc, { store, keep: { count: 6 } });
    const root = { field: doc, parts: doc.root, shape: own };
    replicas.push({ doc, schema, store, versions, root, history: doc.undo({ captureMs: 0 }) });
  }

  const meet = (one, other) => one.doc.merge(other.doc.encode());
  caller.call(replicas[0].root, "assign", [dice.data(shape)]);
  for (const other of replicas.slice(1)) meet(other, replicas[0]);

  for (let step = 0; step < STEPS; step++) {
    const replica = dice.of(replicas);
    const ids = (await replica.versions.list()).map(({ id }) => id);
    const roll = dice.below(20);
    checks.step(step);
    if (roll < 7) editSome(editor, dice, replica);
    else if (roll < 11) meet(replica, dice.of(replicas));
    else if (roll < 12) replica.history.undo();
    else if (roll < 15 || ids.length === 0) await checks.save(replica);
    else if (roll < 18) await checks.diff(replica, dice.of(ids), dice.oneIn(2) ? dice.of(ids) : undefined);
    else {
      for (const other of replicas.slice(0, 2)) meet(replica, other);
      await checks.restore(replica, dice.of(ids));
    }
  }
  for (const { doc } of replicas) doc.dispose();
}

function editSome(editor, dice, { root }) {
  for (let left = dice.between(1, 5); left > 0; left--) {
    const isAssigned = dice.oneIn(4);
    const place = isAssigned ? editor.find(root, isAny) : editor.find(root);
    if (place && isAssigned) caller.call(place, "assign", [dice.vary(place.shape, place.field.snapshot())]);
    else if (place) editor.edit(place);
  }
}
