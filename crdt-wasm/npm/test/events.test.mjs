// Random histories of edits, events and undo steps keep their invariants, and the short path for new items changes nothing in them.
// `events/history.mjs` makes the histories.
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { createDoc, t } from "crdt-wasm";

import { seam } from "../dist/ffi/wasm.js";
import { SEED } from "./chance.mjs";
import { missedFloors } from "./events/floors.mjs";
import { play } from "./events/history.mjs";
import { playLinked } from "./events/linked.mjs";
import { reportOf } from "./events/report.mjs";
import { linesOf } from "./events/transcript.mjs";

/** The floors count these first seeds, so only the later ones follow the variable SEED. */
const COUNTED = 120;
const SEEDS = process.env.SHORT ? COUNTED : 400;
/** These first seeds are played several times. */
const REPLAYED = SEEDS / 8;

const firstLines = new Map();
const faulty = [];
const counts = new Map();

/** The pause lets go of the documents, which weak references keep until then. */
async function transcriptOf(seed) {
  await setImmediate();
  return play(seed);
}

async function playsAsBefore(seed) {
  assertSameLines(seed, linesOf(await transcriptOf(seed)), firstLines.get(seed));
}

function addCounts(transcript, wanted = /./) {
  for (const [what, count] of transcript.counts) if (wanted.test(what)) counts.set(what, (counts.get(what) ?? 0) + count);
}

function assertSameLines(seed, lines, expected) {
  for (let at = 0; at < Math.max(lines.length, expected.length); at += 1) assert.equal(`seed ${seed}, ${lines[at]}`, `seed ${seed}, ${expected[at]}`);
}

before(async () => {
  for (let nth = 1; nth <= SEEDS; nth += 1) {
    const seed = nth <= COUNTED ? nth : SEED + nth;
    const transcript = await transcriptOf(seed);
    if (transcript.faults.length > 0) faulty.push(seed);
    if (nth <= REPLAYED) firstLines.set(seed, linesOf(transcript));
    if (nth <= COUNTED) addCounts(transcript);
  }
});

test("every error has a code, no assign stops halfway, no snapshot has a key without a value, and in the end all documents show what a new one shows", () => {
  if (faulty.length > 0) assert.fail(`${faulty.length} seeds have a fault, first ${reportOf(faulty[0])}`);
});

test("a seed gives the same transcript again, whatever was played before", async () => {
  for (let seed = 4; seed > 0; seed -= 1) await playsAsBefore(seed);
});

/** Plays the first seeds with other functions in the seam. Returns how often each function of `counted` has written rows. */
async function replay(functions, counted) {
  const real = { ...seam };
  const written = Object.fromEntries(counted.map((name) => [name, 0]));
  Object.assign(seam, functions);
  for (const name of counted) {
    seam[name] = (...given) => {
      const answer = real[name](...given);
      if (name === "write_open_rows" || answer > 0) written[name] += 1;
      return answer;
    };
  }

  try {
    for (let seed = 1; seed <= REPLAYED; seed += 1) await playsAsBefore(seed);
  } finally {
    Object.assign(seam, real);
  }
  return written;
}

test("items from rows give the events, values and bytes of items that are written field by field", async () => {
  const written = await replay({}, ["insert_row", "write_open_rows"]);
  for (const [name, count] of Object.entries(written)) assert.ok(count > REPLAYED, `${name} wrote rows ${count} times`);

  const declining = { insert_row: () => 0, open_rows: () => Uint8Array.of(0) };
  assert.deepEqual(await replay(declining, ["write_open_rows"]), { write_open_rows: 0 });
});

test("edits that throw, alone or inside others, change no event, value or undo step of a history", async () => {
  // Snapshots that such an edit has read anew are equal to the earlier ones, but other objects.
  const linesBesideKept = (transcript) => linesOf(transcript).filter((line) => !line.includes('values: ["kept"'));
  let withOtherBytes = 0;
  for (let nth = 1; nth <= SEEDS / 2; nth += 1) {
    const seed = nth <= COUNTED / 2 ? nth : SEED + nth;
    const expected = linesBesideKept(await transcriptOf(seed));
    const transcript = play(seed, undefined, { fails: true });
    assert.deepEqual(transcript.faults, [], `seed ${seed}`);

    // A list or a text that was empty for a moment forgets where removed items stood, so later ones may get other positions.
    const lines = linesBesideKept(transcript);
    const first = expected.findIndex((line, at) => line !== lines[at]);
    if (expected[first]?.includes(", bytes: ")) withOtherBytes += 1;
    else assertSameLines(seed, lines, expected);
    if (nth <= COUNTED / 2) addCounts(transcript, /^fail/);
  }
  assert.ok(withOtherBytes < SEEDS / 2 / 6, `${withOtherBytes} histories have other bytes`);
});

test("with stores and links, the changes add up to the data, a store has what its document had, and all edits arrive", async () => {
  for (let nth = 1; nth <= SEEDS / 8; nth += 1) {
    const seed = nth <= COUNTED / 8 ? nth : SEED + nth;
    const transcript = await playLinked(seed);
    assert.deepEqual(transcript.faults, [], `seed ${seed}`);
    if (nth <= COUNTED / 8) addCounts(transcript, /^linked|^step restart/);
  }
});

test("each kind of step and event occurs often enough", (context) => {
  context.diagnostic(JSON.stringify(Object.fromEntries([...counts].filter(([what]) => !what.startsWith("call ")).sort())));
  assert.deepEqual(missedFloors(counts), []);
});

test("an edit tells a rich text in the order of its writes, also if it has begun that text", () => {
  const doc = createDoc({ schema: { body: t.richText(), title: t.lwwRegister() }, documentId: "d" });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(changes.map(({ path }) => path[0])));
  for (const word of ["a", "b"]) doc.edit(() => (doc.root.body.insert(0, word), doc.root.title.set(word)));
  assert.deepEqual(heard, [["body", "title"], ["body", "title"]]);
});

test("the new keys of a map come in one change, whether or not the program holds an object for that map", () => {
  const schema = { cards: t.wholeList(t.struct({ votes: t.map(t.lwwRegister()) })) };
  const writes = {
    "one by one": (card) => ["b", "c"].forEach((key) => card().votes.get(key).set(1)),
    "at once": (card) => card().votes.assign({ a: 1, z: 1, b: 1, c: 1 }),
  };
  for (const isHeld of [false, true]) {
    for (const [how, write] of Object.entries(writes)) {
      const docs = [0, 1].map(() => createDoc({ schema, documentId: "d" }));
      const [writer, reader] = docs;
      const heard = docs.map((doc) => {
        const added = [];
        doc.onChange(({ changes }) => added.push(...changes.filter(({ kind }) => kind === "map").map((change) => change.added.toSorted())));
        return added;
      });

      writer.root.cards.push({ votes: { a: 1, z: 1 } });
      reader.merge(writer.encode());
      if (isHeld) for (const doc of docs) doc.root.cards.at(0).votes.subscribe(() => {});
      writer.edit(() => write(() => writer.root.cards.at(0)));
      reader.merge(writer.encode());
      for (const added of heard) assert.deepEqual(added, [["a", "z"], ["b", "c"]], `${how}, held: ${isHeld}`);
    }
  }
});

test("the keys of a change are sorted, in whatever order they were written", () => {
  const doc = createDoc({ schema: { lists: t.map(t.list(t.lwwRegister())) } });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(...changes.filter(({ kind }) => kind === "map").map(({ added, removed }) => [added, removed])));
  const { lists } = doc.root;
  doc.edit(() => {
    for (const key of ["c", "b", "a"]) lists.get(key).push(1);
    lists.get("b").clear();
  });
  doc.edit(() => ["c", "a"].forEach((key) => lists.delete(key)));
  assert.deepEqual(heard, [[["a", "b", "c"], []], [[], ["a", "c"]]]);
});

test("a new key shows, also if the only item of its list came and went in the same edit", () => {
  const doc = createDoc({ documentId: "transient", schema: { lists: t.map(t.list(t.lwwRegister())) } });
  assert.deepEqual(doc.snapshot(), { lists: {} });

  doc.edit(() => {
    const list = doc.root.lists.get("done");
    list.push(5);
    list.remove(0);
  });
  assert.deepEqual(doc.snapshot(), { lists: { done: [] } });
});
