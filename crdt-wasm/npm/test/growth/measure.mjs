// Counts what each operation of the table costs in a document that has grown along one axis.
import assert from "node:assert/strict";

import { createDoc, t, elementsOf, takeBlocks, takeInstructions } from "./meter.mjs";
import { NEVER_UNDONE } from "./table.mjs";

/** The costs of so many rounds are added up, so that work which only some calls do counts, too. */
const ROUNDS = 5;
/** The size of each field on the other axes. */
const SMALL = 12;
/** The nodes of a tree on the way to some keys have no more. */
const FEW_ELEMENTS = 300;

let serial;
/** All have as many digits. */
const next = () => serial++;
const times = (count, f) => Array.from({ length: count }, f);

/** Each axis takes the steps on the way to two replicas, and returns those. */
export const AXES = {
  size({ first, grow, open }, n) {
    first.edit(() => times(n, () => grow(first)));
    return open();
  },
  writers({ first, churn, open }, n) {
    times(n, () => {
      first.inside.machine.adopt(crypto.getRandomValues(new Uint8Array(16)), 1);
      first.edit(() => churn(first));
    });
    return open();
  },
  /** In the replica that is measured, so that its log and its steps of undo are long, too. */
  history({ churn, open }, n) {
    const pair = open();
    // Once seven eighths of all entries are gone, the rest is stored anew, which those removals have paid for. Without entries
    // that stay, a `clear` would reach that point at one N and not at the other.
    pair.here.root.ballast.insert(0, "x".repeat(n));
    times(n, () => pair.here.edit(() => churn(pair.here)));
    pair.there.merge(pair.here.deltaSince(pair.there.version()));
    return pair;
  },
};

function grown(rows, axis, n) {
  const options = { schema: { ballast: t.text(), ...Object.fromEntries(rows.map(([name, { type }]) => [name, type])) }, documentId: "growth" };
  const [grow, churn] = ["grow", "churn"].map((step) => (doc) => rows.forEach(([name, row]) => row[step]?.(doc.root[name], next())));
  const first = createDoc(options);
  times(SMALL, () => grow(first));
  const open = () => {
    const initial = first.encode();
    first.dispose();
    const [here, there] = times(2, () => createDoc({ ...options, initial }));
    return { here, there, history: here.undo({ captureMs: 0, steps: 1e6 }) };
  };
  return AXES[axis]({ first, grow, churn, open }, n);
}

/** The costs of all operations, by `type.operation`. The second replica takes a snapshot after each arrival. */
export async function measure(rows, axis, n, isHeard) {
  serial = 100_000;
  const pair = { ...grown(rows, axis, n), sent: [] };
  pair.here.onDelta((bytes) => pair.sent.push(bytes));
  if (isHeard) for (const doc of [pair.here, pair.there]) doc.onChange(() => {});
  const all = rows.flatMap(([name, row]) => Object.entries(row.operations).map(([member, operation]) => ({ name, member, row, run: operation, ...operation })));
  const costs = new Map([...wholeDocument(pair.there), visitorMerged(pair.there, rows)]);
  for (const operation of all.sort((a, b) => Boolean(a.empties) - Boolean(b.empties))) {
    const counts = {};
    const note = (what, count) => (counts[what] = (counts[what] ?? 0) + count);
    // The first read of a field reads all of it, which `wholeDocument` bounds.
    if (!operation.empties) await round(pair, operation, () => {}, false);
    for (let left = operation.empties ? 1 : ROUNDS; left > 0; left--) await round(pair, operation, note, left === 1);
    costs.set(`${operation.name}.${operation.member}`, { counts, mayGrow: operation.growsWith?.includes(axis) });
  }
  assert.deepEqual(pair.there.encode(), pair.here.encode());
  for (const doc of [pair.here, pair.there]) doc.dispose();
  return costs;
}

/** What happens once for each visit. It may grow in proportion. */
function* wholeDocument(source) {
  let initial, doc;
  const { schema, documentId } = source.inside.definition;
  for (const [name, step] of [
    ["encode", () => (initial = source.encode())],
    ["createDoc", () => (doc = createDoc({ schema, documentId, initial }))],
    ["deltaSince", () => doc.deltaSince(doc.version())],
    ...Object.keys(schema).map((field) => [`the first snapshot of ${field}`, () => doc.root[field].snapshot()]),
  ]) {
    takeBlocks();
    takeInstructions();
    step();
    yield [name, { counts: { instructions: takeInstructions(), "blocks of JavaScript": takeBlocks() }, mayGrow: true }];
  }
  doc.dispose();
}

/** The whole state of a new writer, which has made one edit. */
function visitorMerged(source, [[name, row]]) {
  const { schema, documentId } = source.inside.definition;
  const hub = createDoc({ schema, documentId, initial: source.encode() });
  const rounds = times(ROUNDS, () => {
    const visitor = createDoc({ schema, documentId });
    (row.grow ?? row.churn)(visitor.root[name], 0);
    const bytes = visitor.encode();
    visitor.dispose();
    takeBlocks();
    takeInstructions();
    assert.ok(hub.merge(bytes).grew);
    return { instructions: takeInstructions(), "blocks of JavaScript": takeBlocks() };
  });
  hub.dispose();
  return ["merge of a visitor", { counts: Object.fromEntries(Object.keys(rounds[0]).map((what) => [what, rounds.reduce((sum, counts) => sum + counts[what], 0)])) }];
}

async function round({ here, there, history, sent }, { name, row, before, run }, note, countsBlocks) {
  const field = here.root[name];
  const count = async (what, f) => {
    takeInstructions();
    // Deltas leave in a microtask.
    await Promise.resolve(void f());
    note(`instructions of ${what}`, takeInstructions());
  };
  const arrive = () => {
    for (const bytes of sent.splice(0)) there.merge(bytes);
    there.root[name].snapshot();
  };
  row.churn(field, next());
  const n = next();
  const prepared = await before?.(field, n);
  arrive();
  // Asking the engine is slow, so all stages of one round are counted together.
  if (countsBlocks) takeBlocks();
  await count("the call", () => note("elements of arrays", Math.max(FEW_ELEMENTS, elementsOf(() => run(field, n, prepared)))));
  if (sent.length > 0) {
    note("bytes of the delta", Buffer.concat(sent).length);
    await count("its arrival", arrive);
    if (!NEVER_UNDONE.includes(name)) for (const way of ["undo", "redo"]) await count(way, () => assert.ok(history[way]()));
    await count("the arrival of undo and redo", arrive);
  }
  if (countsBlocks) note("blocks of JavaScript", takeBlocks());
}
