// A short array of numbers in JSON is one value. Two points once merged to a third, and two new sizes to four numbers.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { chance } from "./chance.mjs";
import { meet, sleep } from "./help.mjs";

const TYPES = { json: t.json(), wholeJson: t.wholeJson() };
const SEEDS = process.env.SHORT ? 60 : 600;

const open = (type, initial) => createDoc({ schema: { data: type }, documentId: "d", initial });

/** Two documents that begin with this data. Their snapshots follow each change from now on. */
function pair(type, data) {
  const ann = open(type);
  ann.root.data.assign(data);

  const docs = [ann, open(type, ann.encode())];
  for (const doc of docs) doc.root.data.subscribe(() => doc.snapshot());
  return docs;
}

/** Lets two documents meet, and returns what both show, as does one that is loaded anew. */
function merged(type, ann, bob) {
  meet(ann, bob);
  const { data } = open(type, ann.encode()).snapshot();
  assert.deepEqual(ann.snapshot().data, data);
  assert.deepEqual(bob.snapshot().data, data);
  return data;
}

const same = (one, other) => JSON.stringify(one) === JSON.stringify(other);

for (const [name, type] of Object.entries(TYPES)) {
  test(`${name}: of two tuples one stays whole, and the other is reported and can be written again`, () => {
    let reported = 0;
    for (let seed = 0; seed < SEEDS; seed++) {
      const below = chance(seed);
      const tuple = (length) => Array.from({ length }, () => below(4) / 2);
      const length = 1 + below(below(4) === 0 ? 16 : 4);
      const start = below(2) === 0 ? tuple(length) : undefined;
      const docs = pair(type, { shape: start ? { at: start } : {} });

      const written = docs.map(() => tuple(start || below(2) === 0 ? length : 1 + below(4)));
      for (const [nth, { root }] of docs.entries()) {
        if (below(2) === 0) root.data.setIn(["shape", "at"], written[nth]);
        else root.data.assign({ shape: { at: written[nth] } });
      }

      const { at } = merged(type, ...docs).shape;
      assert.ok(
        written.some((own) => same(own, at)),
        `seed ${seed}: ${JSON.stringify({ start, written, at })}`,
      );

      const lost = written.find((own) => !same(own, at) && !same(own, start));
      const conflicts = docs[0].conflicts();
      // Setting a packed array of one number is the same as setting that number, and is reported so.
      const isNumber = name === "wholeJson" && start?.length === 1;
      const reports = conflicts.map(({ path, written, shown }) => (isNumber ? [path.slice(0, -1), [written], [shown]] : [path, written, shown]));
      assert.deepEqual(reports, lost ? [[["data", "shape", "at"], lost, at]] : [], `seed ${seed}`);
      if (!lost) continue;

      reported++;
      docs[0].writeAgain(conflicts[0]);
      assert.deepEqual(merged(type, ...docs).shape.at, lost, `seed ${seed}`);
      assert.deepEqual(docs[1].conflicts(), [], `seed ${seed}`);
    }
    assert.ok(reported > SEEDS / 2);
  });

  test(`${name}: indexes, insertions and removals in a tuple merge`, () => {
    const [ann, bob] = pair(type, { at: [10, 20], likedBy: [7], ids: [1, 2, 3] });
    ann.root.data.assign({ at: [10, 20], likedBy: [7, 8], ids: [2, 3] });
    bob.root.data.assign({ at: [10, 20], likedBy: [7, 9], ids: [1, 2, 3, 4] });
    ann.root.data.setIn(["at", 0], 11);
    bob.root.data.setIn(["at", 1], 25);

    const { at, likedBy, ids } = merged(type, ann, bob);
    assert.deepEqual({ at, likedBy: likedBy.toSorted(), ids }, { at: [11, 25], likedBy: [7, 8, 9], ids: [2, 3, 4] });
    assert.deepEqual(ann.conflicts(), []);
  });

  test(`${name}: a point in an array of points is one value`, () => {
    const line = (x, y) => ({ points: [[0, 0]].concat([[x, y]]) });
    const [ann, bob] = pair(type, line(10, 20));
    ann.root.data.assign(line(11, 20));
    bob.root.data.assign(line(10, 25));

    const shown = merged(type, ann, bob);
    const [{ written }] = ann.conflicts();
    assert.deepEqual([shown.points[1].join(), written.join()].toSorted(), ["10,25", "11,20"]);
  });

  test(`${name}: a form saves all numbers of a tuple, and reports the one that it overwrites`, async () => {
    const [ann, bob] = pair(type, { at: [10, 20] });
    const base = ann.root.data.snapshot();
    bob.root.data.setIn(["at"], [10, 25]);
    meet(ann, bob);

    const told = [];
    ann.onConflict(({ written, shown }) => told.push({ written, shown }));
    ann.root.data.assign({ at: [11, 20] }, { base });
    await sleep(0);
    assert.deepEqual(told, [{ written: [10, 25], shown: [11, 20] }]);
  });

  test(`${name}: an edit of a removed number is reported`, () => {
    const [ann, bob] = pair(type, { at: [10, 20] });
    ann.root.data.deleteIn(["at", 1]);
    bob.root.data.setIn(["at", 1], 25);

    assert.deepEqual(merged(type, ann, bob), { at: [10] });
    assert.deepEqual(
      ann.conflicts().map(({ written }) => written),
      [25],
    );
  });

  test(`${name}: to undo the creation of a tuple leaves the one that another has created`, async () => {
    for (const own of [[1, 2], [1], [1, 2, 3]]) {
      for (const removesFirst of [false, true]) {
        const [ann, bob] = pair(type, {});
        const history = ann.undo({ captureMs: 0 });
        ann.root.data.setIn(["at"], own);
        history.endStep();
        if (removesFirst) ann.root.data.deleteIn(["at"]);

        // An equal write of the same millisecond would pass for a copy of Ann's.
        await sleep(3);
        bob.root.data.setIn(["at"], [5, 6]);
        meet(ann, bob);

        while (history.canUndo) history.undo();
        assert.deepEqual(merged(type, ann, bob), { at: [5, 6] });
      }
    }
  });
}

test("a shorter tuple does not appear for one who empties the longer one, but does if they had not seen it", () => {
  for (const hasSeen of [true, false]) {
    const [ann, bob] = pair(TYPES.json, {});
    ann.root.data.setIn(["at"], [1, 2, 3]);
    bob.root.data.setIn(["at"], [5, 6]);
    bob.merge(ann.encode());
    assert.deepEqual(bob.snapshot().data, { at: [1, 2, 3] });
    if (hasSeen) ann.merge(bob.encode());

    ann.root.data.assign({ at: [] });
    assert.deepEqual(merged(TYPES.json, ann, bob), { at: hasSeen ? [] : [5, 6] });
  }
});
