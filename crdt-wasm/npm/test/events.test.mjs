// Events, values and bytes of random histories are those that were recorded. `events/history.mjs` makes the histories.
//
// To see what differs, run `node test/events/compare.mjs OTHER_DIST` with a build that passes. If the difference is wanted, or the
// histories have changed, record them again with `node test/events/compare.mjs dist --record`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, test } from "node:test";

import { HASHES, lineOf, loadOwn, RECORDED, transcriptOf } from "./events/builds.mjs";
import { KINDS } from "./events/shapes.mjs";
import { CHANNELS } from "./events/transcript.mjs";
import { seam } from "../dist/ffi/wasm.js";

/** How often each thing happens at least: about half as often as when it was recorded. */
const FLOORS = {
  family: { plain: 200, undo: 100, overwrite: 100 },
  mode: { nobody: 35, snapshots: 35, subscribe: 40, onChange: 85 },
  step: {
    single: 700,
    stale: 30,
    several: 120,
    twice: 55,
    reversal: 55,
    idle: 55,
    shortLived: 55,
    rewrite: 45,
    midRead: 60,
    refused: 50,
    run: 100,
    table: 30,
    arrange: 80,
    "assign random": 50,
    "assign varied": 140,
    "assign with base": 100,
    listen: 25,
    exchange: 1_300,
    endStep: 60,
    drag: 80,
    "write into a drag": 35,
  },
  done: { undo: 170, redo: 85 },
  history: { 0: 70, "0 limited": 50, Infinity: 100, "Infinity limited": 70 },
  item: { empty: 300, data: 850, fill: 1_000 },
  fill: { "reads back": 190, "writes again": 270, throws: 60 },
  long: { run: 7 },
  call: { "list.move": 55, "list.clear": 15, "wholeList.move": 60, "wholeList.clear": 20, "tree.create": 470, "tree.move": 45, "tree.remove": 35, "map.delete": 75, "wholeMap.delete": 75 },
  error: { BAD_VALUE: 35, OUT_OF_RANGE: 110, SCHEMA: 20, THROWN: 130 },
  snapshot: { kept: 550, new: 1_500 },
  batch: { local: 1_200, remote: 400, undo: 120 },
  change: {
    counter: 490,
    flag: 300,
    register: 3_400,
    "register conflict": 15,
    set: 440,
    map: 1_900,
    text: 550,
    richText: 330,
    list: 1_500,
    "list moved": 65,
    tree: 370,
    "tree moved": 25,
  },
  heard: { subscribe: 1_200, "subscribe in an item": 90, onSplice: 25, "onSplice in an item": 20 },
};

const [lines, faults, counts] = [[], [], new Map()];
let api;

before(async () => {
  api = await loadOwn();
  for (let seed = 1; seed <= RECORDED; seed += 1) {
    const transcript = await transcriptOf(api, seed);
    lines.push(lineOf(seed, transcript));
    faults.push(...transcript.faults.map((fault) => `seed ${seed}, ${fault}`));
    for (const [what, count] of transcript.counts) counts.set(what, (counts.get(what) ?? 0) + count);
  }
});

test("every error has a code, and in the end all documents show what a new one shows", () => assert.deepEqual(faults.slice(0, 3), []));

for (const [nth, channel] of CHANNELS.entries()) {
  test(`the ${channel} are those that were recorded`, () => {
    const recorded = readFileSync(HASHES, "utf8").trim().split(/\r?\n/);
    assert.equal(recorded.length, lines.length);
    const hashIn = (line) => line.split(" ")[1 + nth];
    const seeds = lines.flatMap((line, at) => (hashIn(line) === hashIn(recorded[at]) ? [] : [at + 1]));
    assert.ok(seeds.length === 0, `${seeds.length} seeds differ, first ${seeds.slice(0, 20).join(", ")}: see test/events/compare.mjs`);
  });
}

test("a seed gives the same transcript again, whatever was played before", async () => {
  for (let seed = 8; seed > 0; seed -= 1) assert.equal(lineOf(seed, await transcriptOf(api, seed)), lines[seed - 1]);
});

/** Plays the first seeds, and inspects the document after each of these calls. Returns how many items were attached in bulk. */
async function replay(calls) {
  const [real, attached] = [{ ...seam }, new Map()];
  for (const name of calls) {
    seam[name] = (doc, ...more) => {
      const [answer, { buffer, byteLength }] = [real[name](doc, ...more), real.inspect(doc)];
      if (byteLength > 8) attached.set(doc, new DataView(buffer).getFloat64(byteLength - 8, true));
      return answer;
    };
  }
  let total = 0;
  try {
    for (let seed = 1; seed <= 100; seed += 1) {
      attached.clear();
      assert.equal(lineOf(seed, await transcriptOf(api, seed)), lines[seed - 1]);
      for (const count of attached.values()) total += count;
    }
  } finally {
    Object.assign(seam, real);
  }
  return total;
}

// New items wait for their fields until another call looks at the document, as `inspect` does.
test("items that are filled in bulk give the events, values and bytes of items that are written field by field", async () => {
  const [inBulk, byField] = [await replay(["commit", "end"]), await replay(["arrange", "insert", "tree_edit", "commit", "end"])];
  assert.ok(inBulk > 500 && byField === 0, `${inBulk} and ${byField} items were attached`);
});

test("each kind of step and event occurs often enough", () => {
  const floors = Object.entries(FLOORS).flatMap(([group, inGroup]) => Object.entries(inGroup).map(([name, floor]) => [`${group} ${name}`, floor]));
  const assigns = KINDS.map((kind) => [`call ${kind}.assign`, 5]);
  const missed = [...floors, ...assigns].filter(([what, floor]) => (counts.get(what) ?? 0) < floor);
  assert.deepEqual(missed.map(([what, floor]) => `${what}: ${counts.get(what) ?? 0} of ${floor}`), []);
});

test("an edit tells a rich text in the order of its writes, unless it has begun that text", () => {
  const { createDoc, t } = api;
  const doc = createDoc({ schema: { body: t.richText(), title: t.lwwRegister() }, documentId: "d" });
  const heard = [];
  doc.onChange(({ changes }) => heard.push(changes.map(({ path }) => path[0])));
  for (const word of ["a", "b"]) doc.edit(() => (doc.root.body.insert(0, word), doc.root.title.set(word)));
  assert.deepEqual(heard, [["title", "body"], ["body", "title"]]);
});
