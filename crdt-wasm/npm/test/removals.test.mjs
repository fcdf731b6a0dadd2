// An item that is removed or restored is one change, unless somebody listens to what is in it.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t, takeBlocks, takeInstructions } from "./growth/meter.mjs";

const SIZES = [
  { rows: 40, columns: 20 },
  { rows: 80, columns: 40 },
];

/** The most blocks of JavaScript for a row, however many cells it has. The change of one cell takes about 100. */
const BLOCKS_MAX = 150;
/** The same with a listener of changes, which also keeps the list of the rows. */
const UNREAD_BLOCKS_MAX = 450;
/** The most instructions, as a share of those that a report of every cell takes. */
const SHARE_MAX = 0.8;
/** The most instructions with a subscriber or an edit inside one row, as a multiple of those without. That row may cost ten. */
const INSIDER_MAX = 1.25;
/** The most blocks of JavaScript for a large undo that nobody listens to, however many rows it has. */
const UNHEARD_BLOCKS_MAX = 1_000;

const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));
const row = t.struct({ cells: t.map(t.lwwRegister()), note: t.text() });
const byKey = (rows) => Object.fromEntries(rows.map((data, nth) => [`row ${nth}`, data]));
const CONTAINERS = {
  list: { type: t.list(row), dataOf: (rows) => rows, first: (list) => list.at(0) },
  map: { type: t.map(row), dataOf: byKey, first: (map) => map.get("row 0") },
  "whole map": { type: t.wholeMap(row), dataOf: byKey, first: (map) => map.get("row 0") },
  tree: {
    type: t.tree(row),
    dataOf: (rows) => ({ root: rows.map((data) => ({ data, children: [] })) }),
    first: (tree) => tree.get(tree.children()[0]),
  },
};

function costOf(f) {
  takeInstructions();
  takeBlocks();
  f();
  return { instructions: takeInstructions(), blocks: takeBlocks(true, false) };
}

for (const [name, { type, dataOf, first }] of Object.entries(CONTAINERS)) {
  const open = (initial) => createDoc({ schema: { table: type, title: t.text() }, documentId: "d", initial });

  /** Clears a table, and undoes and redoes that, while `listen` has added listeners. Returns the cost of each step. */
  function costsOf({ rows, columns }, listen) {
    const cells = Object.fromEntries(times(columns, (column) => [`c${column}`, column]));
    const here = open();
    here.root.table.assign(dataOf(times(rows, () => ({ cells }))));
    const history = here.undo({ captureMs: 0 });
    const there = open(here.encode());
    const full = open(here.encode()).snapshot();

    for (const doc of [here, there]) listen(doc.root.table, doc);
    const costOfMerge = () => {
      const delta = here.deltaSince(there.version());
      return costOf(() => there.merge(delta));
    };
    const costs = {
      clear: costOf(() => here.root.table.clear()),
      "merged clear": costOfMerge(),
      undo: costOf(() => history.undo()),
      "merged undo": costOfMerge(),
      redo: costOf(() => history.redo()),
    };

    assert.deepEqual(there.snapshot(), full);
    assert.deepEqual(here.snapshot(), open().snapshot());
    return costs;
  }

  for (const size of SIZES) {
    test(`a ${name} of ${size.rows} rows with ${size.columns} cells is cleared and restored by the row`, (context) => {
      // A subscriber of a whole row needs no more than one of the table.
      let heard = 0;
      const byRow = costsOf(size, (table) => {
        for (const field of [table, first(table)]) field.subscribe(() => heard++);
      });
      assert.equal(heard, 2 * Object.keys(byRow).length);

      // A subscriber that waits for a row makes the wasm report each cell.
      const byCell = costsOf(size, (table, doc) => {
        doc.onChange(({ changes }) => changes);
        doc.inside.core.awaited.add(table);
        doc.inside.core.listen();
      });

      // A listener that does not read the changes, or only those of another field, gets the data of each row in one piece.
      const unread = costsOf(size, (_, doc) => doc.onChange(() => {}));
      const beside = costsOf(size, (_, doc) => doc.onChange(doc.root.title, () => assert.fail("it has not changed")));
      for (const [step, { instructions, blocks }] of [unread, beside].flatMap(Object.entries)) {
        const share = instructions / byCell[step].instructions;
        const blocksPerRow = Math.round(blocks / size.rows);
        const line = `${step}: ${share.toFixed(2)} of the instructions, and ${blocksPerRow} blocks a row with onChange`;
        context.diagnostic(line);
        assert.ok(share <= SHARE_MAX && blocksPerRow <= UNREAD_BLOCKS_MAX, line);
      }

      for (const [step, { instructions, blocks }] of Object.entries(byRow)) {
        const share = instructions / byCell[step].instructions;
        const blocksPerRow = Math.round(blocks / size.rows);
        const line = `${step}: ${share.toFixed(2)} of the instructions, and ${blocksPerRow} blocks a row`;
        context.diagnostic(line);
        assert.ok(share <= SHARE_MAX && blocksPerRow <= BLOCKS_MAX, line);
      }

      // A subscriber of one cell needs the cells of its own row only.
      const inside = costsOf(size, (table) => first(table).cells.get("c0").subscribe(() => {}));
      for (const [step, { instructions }] of Object.entries(inside)) {
        const multiple = instructions / byRow[step].instructions;
        const line = `${step}: ${multiple.toFixed(2)} times the instructions with a subscriber of a cell`;
        context.diagnostic(line);
        assert.ok(multiple <= INSIDER_MAX, line);
      }
    });
  }

  for (const { rows, columns } of SIZES) {
    test(`a ${name} of ${rows} rows is cleared by the row, also after other edits in the same step`, (context) => {
      const cells = Object.fromEntries(times(columns, (column) => [`c${column}`, column]));
      function costAfter(edit) {
        const doc = createDoc({ schema: { table: type, other: type } });
        const { table } = doc.root;
        table.assign(dataOf(times(rows, () => ({ cells }))));
        doc.onChange(() => {});
        return costOf(() => doc.edit(() => (edit(doc.root), table.clear()))).instructions;
      }

      const alone = costAfter(() => {});
      for (const [what, edit] of Object.entries({
        "an overwrite": ({ table }) => first(table).cells.get("c0").set(-1),
        "a letter": ({ table }) => first(table).note.insert(0, "a"),
        "a new row": ({ other }) => other.assign(dataOf([{ cells }])),
      })) {
        const multiple = costAfter(edit) / alone;
        const line = `${multiple.toFixed(2)} times the instructions after ${what}`;
        context.diagnostic(line);
        assert.ok(multiple <= INSIDER_MAX, line);
      }
    });
  }

  test(`listeners inside a row of a ${name} hear what goes and comes with it, unless their place is empty`, () => {
    const doc = open();
    const { table } = doc.root;
    table.assign(dataOf([{ cells: { a: 1 }, note: "soon" }]));
    const history = doc.undo();

    const heard = [];
    const { cells, note } = first(table);
    for (const key of ["a", "b"]) cells.get(key).subscribe(() => heard.push([key, cells.get(key).value]));
    note.onSplice((splices) => heard.push(splices));

    table.clear();
    assert.deepEqual(new Set(heard.splice(0)), new Set([["a", undefined], [{ delete: 4 }]]));
    history.undo();
    assert.deepEqual(new Set(heard), new Set([["a", 1], [{ insert: "soon" }]]));
  });

  test(`a subscriber inside a row of a ${name} still hears of it after all others have left`, () => {
    const doc = open();
    const { table } = doc.root;
    table.assign(dataOf([{ cells: { a: 1, b: 2, c: 3 } }]));

    const heard = [];
    const { cells } = first(table);
    const [, ...others] = ["a", "b", "c"].map((key) => cells.get(key).subscribe(() => heard.push(key)));
    for (const unsubscribe of others) unsubscribe();

    table.clear();
    assert.deepEqual(heard, ["a"]);
  });

  for (const rows of [1_100, 2_200]) {
    test(`without a subscriber, the removal and return of ${rows} rows of a ${name} is one change`, () => {
      const doc = createDoc({ schema: { table: type, other: t.struct({ title: t.text() }) }, documentId: "d" });
      const { table, other } = doc.root;
      table.assign(dataOf(times(rows, () => ({ note: "soon" }))));
      const history = doc.undo();
      const { note } = first(table);
      const untouched = other.snapshot();
      assert.equal(note.snapshot(), "soon");

      doc.edit(() => {
        table.clear();
        assert.equal(note.snapshot(), "");
      });
      for (const [direction, expected] of [
        ["undo", "soon"],
        ["redo", ""],
      ]) {
        const { blocks } = costOf(() => history[direction]());
        assert.ok(blocks <= UNHEARD_BLOCKS_MAX, `${direction}: ${blocks} blocks`);
        assert.equal(note.snapshot(), expected);
      }
      assert.equal(other.snapshot(), untouched);
    });
  }
}

for (const kind of ["map", "wholeMap"]) {
  test(`a key of a ${kind} that one edit removes and adds again loses its old content for all readers`, () => {
    const options = { schema: { table: t[kind](row) }, documentId: "d" };
    const doc = createDoc(options);
    const { table } = doc.root;
    table.set("k", { cells: { a: 1 }, note: "old" });
    const other = createDoc({ ...options, initial: doc.encode() });

    const heard = [];
    for (const { root } of [doc, other]) {
      root.table.snapshot();
      root.table.subscribe(() => heard.push(root.table.snapshot()));
    }
    doc.edit(() => {
      table.delete("k");
      table.set("k");
    });
    other.merge(doc.encode());

    const emptied = { k: { cells: {}, note: "" } };
    assert.deepEqual(JSON.parse(JSON.stringify(heard)), [emptied, emptied]);
  });
}

test("removals between edits that throw cost the same in a long step as in a short one", () => {
  const [few, many] = [100, 400].map((count) => {
    const doc = createDoc({ schema: { table: t.map(row) } });
    const { table } = doc.root;
    table.assign(byKey(times(2 * count, () => ({ cells: { a: 1 } }))));
    doc.onChange(() => {});

    function round(nth) {
      table.get(`row ${nth}`).note.insert(0, "a");
      assert.throws(() => doc.edit(() => (table.delete(`row ${count + nth}`), assert.fail())));
    }
    return costOf(() => doc.edit(() => times(count, round))).instructions / count;
  });
  assert.ok(many <= INSIDER_MAX * few, `${many} instructions a round, and ${few} in the short step`);
});

test("a key that was replaced before anybody listened is removed in one piece", () => {
  const cells = Object.fromEntries(times(200, (nth) => [`c${nth}`, nth]));
  const [once, twice] = [1, 2].map((count) => {
    const doc = createDoc({ schema: { table: t.map(row) } });
    times(count, () => doc.root.table.set("k", { cells }));
    doc.onChange(() => {});
    return costOf(() => doc.root.table.delete("k")).instructions;
  });
  assert.ok(twice <= INSIDER_MAX * once, `${twice} instructions, and ${once} without a replacement`);
});

test("an undo brings the items of an array of JSON back with their values", () => {
  const doc = createDoc({ schema: { data: t.wholeJson() }, documentId: "d" });
  const { data } = doc.root;
  data.assign({ list: [null, { name: "Ann" }] });
  data.setIn(["list", 0], 7);

  const history = doc.undo();
  data.setIn(["list"], "none");
  history.undo();
  assert.deepEqual(data.snapshot(), { list: [7, { name: "Ann" }] });
});
