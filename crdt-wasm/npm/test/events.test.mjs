// Events, values, bytes and errors of random histories are those that were recorded from the release 2fc81441. `events/history.mjs`
// makes the histories.
//
// To see what differs, run `node test/events/compare.mjs . RELEASE SEED 1`, where RELEASE is the built package of that release. If the
// histories have changed, record them again with `node test/events/compare.mjs RELEASE --record`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, test } from "node:test";

import { HASHES, lineOf, loadOwn, RECORDED, transcriptOf } from "./events/builds.mjs";
import { missedFloors } from "./events/floors.mjs";
import { CHANNELS } from "./events/transcript.mjs";
import { seam } from "../dist/ffi/wasm.js";

/** The floors count these first seeds. */
const SHORT_SEEDS = 120;
const SEEDS = process.env.SHORT ? SHORT_SEEDS : RECORDED;

const lines = [];
const faults = [];
const counts = new Map();
let api;

before(async () => {
  api = await loadOwn();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const transcript = await transcriptOf(api, seed);
    lines.push(lineOf(seed, transcript));
    faults.push(...transcript.faults.map((fault) => `seed ${seed}, ${fault}`));
    if (seed > SHORT_SEEDS) continue;
    for (const [what, count] of transcript.counts) counts.set(what, (counts.get(what) ?? 0) + count);
  }
});

test("every error has a code, no assign stops halfway, no snapshot has a key without a value, and in the end all documents show what a new one shows", () => assert.deepEqual(faults.slice(0, 3), []));

for (const [nth, channel] of CHANNELS.entries()) {
  test(`the ${channel} are those that were recorded`, () => {
    const recorded = readFileSync(HASHES, "utf8").trim().split(/\r?\n/);
    assert.equal(recorded.length, RECORDED);
    const hashIn = (line) => line.split(" ")[1 + nth];
    const seeds = lines.flatMap((line, at) => (hashIn(line) === hashIn(recorded[at]) ? [] : [at + 1]));
    assert.ok(seeds.length === 0, `${seeds.length} seeds differ, first ${seeds.slice(0, 20).join(", ")}: see test/events/compare.mjs`);
  });
}

test("a seed gives the same transcript again, whatever was played before", async () => {
  for (let seed = 4; seed > 0; seed -= 1) assert.equal(lineOf(seed, await transcriptOf(api, seed)), lines[seed - 1]);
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
    for (let seed = 1; seed <= SEEDS / 8; seed += 1) assert.equal(lineOf(seed, await transcriptOf(api, seed)), lines[seed - 1]);
  } finally {
    Object.assign(seam, real);
  }
  return written;
}

test("items from rows give the events, values and bytes of items that are written field by field", async () => {
  const written = await replay({}, ["insert_row", "write_open_rows"]);
  for (const [name, count] of Object.entries(written)) assert.ok(count > SEEDS / 8, `${name} wrote rows ${count} times`);

  const declining = { insert_row: () => 0, open_rows: () => Uint8Array.of(0) };
  assert.deepEqual(await replay(declining, ["write_open_rows"]), { write_open_rows: 0 });
});

test("each kind of step and event occurs often enough", (context) => {
  context.diagnostic(JSON.stringify(Object.fromEntries([...counts].filter(([what]) => !what.startsWith("call ")).sort())));
  assert.deepEqual(missedFloors(counts), []);
});

test("an edit tells a rich text in the order of its writes, unless it has begun that text", () => {
  const { createDoc, t } = api;
  const doc = createDoc({ schema: { body: t.richText(), title: t.lwwRegister() }, documentId: "d" });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(changes.map(({ path }) => path[0])));
  for (const word of ["a", "b"]) doc.edit(() => (doc.root.body.insert(0, word), doc.root.title.set(word)));
  assert.deepEqual(heard, [["title", "body"], ["body", "title"]]);
});
