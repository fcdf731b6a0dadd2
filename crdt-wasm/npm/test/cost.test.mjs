// Reading after a change costs the change. The engine counts the blocks of code that run, and the bytes that they allocate.
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { test } from "node:test";
import { getHeapStatistics } from "node:v8";

assert.ok(process.execArgv.includes("--no-opt"), "run this with test/run.mjs, which gives V8 its flags");

const engine = new Session();
engine.connect();
await engine.post("Profiler.enable");
await engine.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
// The engine counts only in code that it loads afterwards.
const { createDoc, t } = await import("crdt-wasm");

async function stepsSinceLast() {
  const { result } = await engine.post("Profiler.takePreciseCoverage");
  const blocks = result.filter(({ url }) => url.includes("/dist/")).flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges));
  return blocks.reduce((sum, { count }) => sum + count, 0);
}

const [FEW, MANY, ROUNDS] = [1_000, 16_000, 9];

/** What one round costs in a field of n entries. A copy of an array takes no steps, but it shows in the bytes. */
async function costOf(n, type, write, round) {
  const options = { schema: { field: type }, documentId: "d" };
  const doc = createDoc(options);
  doc.edit(() => {
    for (let at = 0; at < n; at++) write(doc.root.field, at, 0);
  });
  const other = createDoc({ ...options, initial: doc.encode() });
  const send = () => other.merge(doc.deltaSince(other.version()));
  const run = (at) => {
    const before = getHeapStatistics().used_heap_size;
    round({ doc, other, field: doc.root.field, send, at });
    return getHeapStatistics().used_heap_size - before;
  };
  run(1);
  await stepsSinceLast();
  // The collector or the compiler may disturb some of the rounds.
  const bytes = Array.from({ length: ROUNDS }, (_, at) => run(at + 2)).sort((a, b) => a - b)[ROUNDS >> 1];
  const steps = Math.round((await stepsSinceLast()) / ROUNDS);
  doc.dispose();
  other.dispose();
  return { steps, bytes };
}

function flat(name, type, write, round, bytesMax = Infinity) {
  test(name, async (context) => {
    const [few, many] = [await costOf(FEW, type, write, round), await costOf(MANY, type, write, round)];
    context.diagnostic(JSON.stringify({ few, many }));
    assert.ok(few.steps > 0 && many.steps < 2 * few.steps, `${few.steps} steps grow to ${many.steps}`);
    assert.ok(many.bytes < bytesMax, `${many.bytes} bytes`);
  });
}

/** One array of all keys at each of the two replicas. */
const COPY_BYTES = 2 * 8 * MANY;

for (const [name, type, write] of [
  ["map", t.map(t.lwwRegister(), { large: true }), (map, at, value) => map.get(`key ${at}`).set(value)],
  ["lwwMap", t.lwwMap({ large: true }), (map, at, value) => map.set(`key ${at}`, value)],
]) {
  flat(`the snapshot and the size of a large ${name} cost the change, here and at a peer`, type, write, ({ doc, other, field, send, at }) => {
    write(field, at, at);
    write(field, -at, at);
    field.delete(`key ${500 + at}`);
    send();
    for (const reader of [doc, other]) assert.equal(reader.snapshot().field.size, reader.root.field.size);
  }, COPY_BYTES);

  flat(`many changes of a large ${name} cost those changes`, type, write, ({ field, at }) => {
    for (let key = 0; key < 120; key++) write(field, key, at);
    field.snapshot();
  });
}

flat("a set of integers does not read its elements again", t.orSet(), (set, at) => set.add(at), ({ field, at }) => {
  for (let more = 0; more < 10; more++) field.add(-10 * at - more);
  assert.equal(field.snapshot()[0], -10 * at - 9);
});

flat("finding, moving and removing items does not read the list again", t.list(t.counter()), (list) => list.push(), ({ doc, field, at }) => {
  if (at === 5) doc.subscribe(() => {});
  field.at(at).increment();
  field.move(field.at(-1).id, at);
  field.remove(field.insert(at).id);
  field.remove(at);
}, COPY_BYTES / 2);
