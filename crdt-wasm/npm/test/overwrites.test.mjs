// A register that is overwritten where it lies gives the events, values, bytes and undo steps of the general path.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { Reader } from "../dist/base/bytes.js";
import { encodeValue } from "../dist/base/values.js";
import { readChanges } from "../dist/fields/changes.js";
import { readFills } from "../dist/fields/parts.js";
import { seam } from "../dist/ffi/wasm.js";
import { SEED } from "./chance.mjs";
import { play } from "./overwrites/history.mjs";

const HISTORIES = process.env.SHORT ? 30 : 600;
const CHANGED = 2;

const real = { ...seam };

/** Runs `work` with other functions in the seam. */
async function withSeam(functions, work) {
  Object.assign(seam, functions);
  try {
    return await work();
  } finally {
    Object.assign(seam, real);
  }
}

const GENERAL = {
  overwrite_json: () => 0,
  is_item_at: () => 0,
  write_at(doc, start, way, bytes, number) {
    let handle = start;
    for (const from = new Reader(way); !from.done; ) {
      from.byte();
      const kind = from.u32();
      handle = real.pass(doc, handle, from.block(), kind);
    }
    return Math.min(0, real.write(doc, handle, bytes.length > 0 ? bytes : encodeValue(number)));
  },
};

function hasSummary(answerOfCommit) {
  // The code, the ticket, the writer and two counters come before the report.
  const from = new Reader(answerOfCommit, 41);
  readChanges(from);
  readFills(from);
  return from.byte() === 1;
}

/** Functions for the seam that count how often each short path is taken. */
function counting(counts) {
  const count = (name, isTaken) => (...given) => {
    const answer = real[name](...given);
    if (isTaken(answer, given)) counts[name] = (counts[name] ?? 0) + 1;
    return answer;
  };
  return {
    write_at: count("write_at", (answer) => answer === CHANGED),
    overwrite_json: count("overwrite_json", (answer) => answer === CHANGED),
    is_item_at: count("is_item_at", (answer) => answer === 1),
    commit: count("commit", (answer, [, flags]) => flags >= 2 && hasSummary(answer)),
  };
}

test("random histories are the same with and without overwrites in place", async (context) => {
  const counts = {};
  for (let seed = SEED + 1; seed <= SEED + HISTORIES; seed++) {
    const expected = await withSeam(GENERAL, () => play(seed));
    const found = await withSeam(counting(counts), () => play(seed));
    for (const [at, line] of expected.entries()) assert.equal(found[at], line, `seed ${seed}, line ${at}:\n${found[at]}\n${line}`);
    assert.equal(found.length, expected.length, `seed ${seed}`);
  }

  context.diagnostic(JSON.stringify(counts));
  for (const [name, floor] of Object.entries({ write_at: 20, overwrite_json: 10, is_item_at: 10, commit: 5 })) {
    assert.ok(counts[name] > floor * HISTORIES, `${name} took its short path ${counts[name]} times`);
  }
});

function board() {
  const schema = { shapes: t.wholeList(t.struct({ x: t.lwwRegister() })) };
  const doc = createDoc({ schema, documentId: "d" });
  doc.root.shapes.assign([{ x: 1 }, { x: 2 }]);
  return { doc, shapes: doc.root.shapes };
}

test("a batch that is read late tells what its edit did", () => {
  const { doc, shapes } = board();
  const { id } = shapes.at(0);
  const batches = [];
  doc.onChange((batch) => batches.push(batch));
  const written = { points: [3] };
  shapes.at(0).x.set(written);

  written.points.push(4);
  shapes.at(0).x.set(5);
  shapes.clear();
  doc.dispose();
  const change = { path: ["shapes", id, "x"], kind: "register", before: 1, after: { points: [3] }, conflict: false };
  assert.deepEqual(batches[0], { changes: [change], origin: undefined, local: true });
  assert.equal(batches[0].changes, batches[0].changes);
});

test("`at` finds the item that is at an index now, also after a drag", () => {
  const { shapes } = board();
  for (const x of [3, 4, 5]) shapes.at(0).x.set(x);
  shapes.move(0, 1);
  assert.deepEqual([shapes.at(0).x.value, shapes.at(1).x.value], [2, 5]);
});

test("an overwrite that JavaScript has failed to note is told all the same", async () => {
  const { doc, shapes } = board();
  const heard = [];
  doc.onChange(({ changes }) => heard.push(...changes.map(({ before, after }) => ({ before, after }))));

  // A full stack can throw between the answer of the wasm and the note.
  const losesFirst = (...given) => (real.write_at(...given) === CHANGED && given.at(-1) !== 3 ? CHANGED : 0);
  await withSeam({ write_at: losesFirst }, () => doc.edit(() => [3, 4].forEach((x, at) => shapes.at(at).x.set(x))));
  assert.deepEqual(heard, [{ before: 1, after: 3 }, { before: 2, after: 4 }]);
});
