// A form may be saved again without being filled anew, as by a double click or an autosave.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { meet, sleep } from "./help.mjs";
import { bare, forSeeds, tokensOf } from "./plain/data.mjs";

const LEAVES = ["text", "json", "wholeJson", "orSet", "lwwMap", "lwwRegister", "mvRegister", "counter", "ewFlag"];

const docs = [];
const disposeAll = () => docs.splice(0).forEach((doc) => doc.dispose());
afterEach(disposeAll);
const open = (schema, from) => docs[docs.push(createDoc({ schema, documentId: "d", initial: from?.encode() })) - 1];
const without = (tokens, ...others) => tokens.filter((token) => !others.some((other) => other.includes(token)));
const throughJson = (data) => JSON.parse(JSON.stringify(data));

function filled(schema, data) {
  const doc = open(schema);
  doc.assign(data);
  return doc;
}

/** Returns the conflicts that a function causes. */
async function reportsOf(doc, work) {
  const told = [];
  const end = doc.onConflict((conflict) => told.push(conflict));
  await sleep(0);
  told.length = 0;
  work();
  await sleep(0);
  end();
  return told;
}

test("saves with one base write what assignments without a base do, if nobody else edits", () =>
  forSeeds(300, async (make) => {
    const { shape, schema } = make.root(LEAVES);
    const ann = filled(schema, make.data(shape));
    const twin = open(schema, ann);
    const base = make.below(3) ? ann.snapshot() : throughJson(ann.snapshot());

    let form = ann.snapshot();
    const told = await reportsOf(ann, () => {
      for (let round = 0; round < 4; round++) {
        form = make.vary(shape, form);
        ann.assign(form, { base });
        twin.assign(form);
        assert.deepEqual(bare(ann), bare(twin), `save ${round}`);
      }
    });
    assert.deepEqual(told, []);
    disposeAll();
  }));

test("between the edits of others, an autosave doubles nothing, loses nothing silently, and a double click writes nothing", async () => {
  let arrivals = 0;
  await forSeeds(300, async (make) => {
    const { shape, schema } = make.root(LEAVES);
    const ann = filled(schema, make.data(shape));
    const bob = open(schema, ann);
    const base = ann.snapshot();

    let form = base;
    for (let round = 0; round < 3; round++) {
      bob.assign(make.vary(shape, bob.snapshot(), { count: 1, moves: false }));
      meet(ann, bob);
      const last = form;
      form = make.vary(shape, last, { moves: false });
      const arrived = without(tokensOf(ann), tokensOf(last));
      const typed = without(tokensOf(form), tokensOf(last));
      arrivals += arrived.length;

      const told = await reportsOf(ann, () => ann.assign(form, { base }));
      const shown = tokensOf(ann);
      assert.deepEqual(without([...arrived, ...typed], shown, tokensOf(told.map(({ written }) => written))), []);
      assert.deepEqual(shown, [...new Set(shown)]);

      const saved = ann.encode();
      assert.deepEqual(await reportsOf(ann, () => ann.assign(structuredClone(form), { base })), []);
      assert.deepEqual(ann.encode(), saved);
      meet(ann, bob);
    }
    disposeAll();
  });
  assert.ok(arrivals > 100, `${arrivals} values arrived`);
});

const todo = t.struct({ title: t.text(), done: t.ewFlag() });
const row = (title, done = false) => ({ title, done });

test("a row that an autosave has added keeps its id and a tick, and stays removed", () => {
  const ann = filled({ rows: t.list(todo) }, { rows: [row("tea")] });
  const { rows } = ann.root;
  const base = rows.snapshot();

  rows.assign([...base, row("mi")], { base });
  const ids = rows.ids();
  rows.at(1).done.enable();
  rows.assign([...base, row("milk")], { base });
  assert.deepEqual([rows.snapshot(), rows.ids()], [[row("tea"), row("milk", true)], ids]);

  rows.remove(ids[1]);
  rows.assign([...base, row("milk")], { base });
  assert.deepEqual(rows.snapshot(), [row("tea")]);
});

test("a node that an autosave has added keeps its id and the children of others", () => {
  const { pages } = open({ pages: t.tree(t.text()) }).root;
  const base = pages.snapshot();

  pages.assign({ root: [{ data: "Pla" }] }, { base });
  const [plan] = pages.children("root");
  const child = pages.create(plan).id;
  pages.assign({ root: [{ data: "Plan" }] }, { base });
  assert.deepEqual([pages.children("root"), pages.children(plan), pages.get(plan).toString()], [[plan], [child], "Plan"]);
});

test("a text and a counter are saved by themselves, also back to their base", () => {
  const { note, stock } = filled({ note: t.text(), stock: t.counter() }, { note: "Buy tea", stock: 1 }).root;
  for (const typed of ["Buy gre tea", "Buy green tea", "Buy green tea", "Buy tea"]) {
    note.assign(typed, { base: "Buy tea" });
    assert.equal(note.snapshot(), typed);
  }

  stock.assign(3, { base: 1 });
  stock.increment(10);
  stock.assign(4, { base: 1 });
  assert.equal(stock.value, 14);

  // The next form is filled with the same number as the first.
  stock.assign(1);
  stock.assign(4, { base: 1 });
  assert.equal(stock.value, 4);
});

for (const [name, start, theirs, expected] of [
  ["has words", "Buy tea", (body) => body.insert(1, "Ann: "), "Ann: Buy green tea\nand milk"],
  ["was empty", "", (body) => body.assign("Notes"), "Notes\nBuy green tea\nand milk"],
]) {
  test(`an autosave of a rich text that ${name} keeps what others write`, () => {
    const ann = filled({ body: t.richText() }, { body: start });
    const base = ann.snapshot();
    theirs(ann.root.body);
    for (const body of ["Buy gre tea", "Buy green tea", "Buy green tea\nand", "Buy green tea\nand milk", "Buy green tea\nand milk"]) ann.assign({ body }, { base });
    assert.deepEqual(ann.snapshot().body.map(({ content }) => content[0].text), expected.split("\n"));
  });
}

const shop = () => filled({ rows: t.list(t.lwwRegister()), stock: t.counter() }, { rows: ["tea"], stock: 1 });
const order = { rows: ["tea", "milk"], stock: 3 };

test("a form may change in place, and may save other fields each time", () => {
  const doc = shop();
  const base = doc.snapshot();
  const form = structuredClone(order);
  doc.assign(form, { base });
  doc.assign({ stock: 4 }, { base });
  form.rows.push("rice");
  doc.assign({ rows: form.rows }, { base });
  assert.deepEqual(doc.snapshot(), { rows: ["tea", "milk", "rice"], stock: 4 });
});

test("a repeated request counts once, but that of another user with an equal base takes nothing back", () => {
  const doc = shop();
  const sent = JSON.stringify(doc);
  for (const form of [order, order, { rows: ["rice", "tea"], stock: 1 }]) doc.assign(form, { base: JSON.parse(sent) });
  assert.deepEqual(doc.snapshot(), { rows: ["rice", "tea", "milk"], stock: 3 });
});

test("an object that is filled anew is a new base", () => {
  const doc = shop();
  const base = { ...doc.snapshot() };
  doc.assign(order, { base });
  doc.root.stock.increment(10);
  Object.assign(base, doc.snapshot());
  doc.assign({ stock: 14 }, { base });
  assert.equal(doc.root.stock.value, 14);
});

test("a save that was undone or refused is written by the next one", () => {
  const doc = shop();
  const history = doc.undo();
  const base = doc.snapshot();
  assert.throws(() => doc.assign({ ...order, stock: "many" }, { base }), { code: "BAD_VALUE" });
  doc.assign(order, { base });
  history.undo();
  doc.assign(order, { base });
  assert.deepEqual(doc.snapshot(), order);
});

// A rollback must call the function of `Saves.checkpoint`, or the form would count as saved.
test("after an edit that has thrown, the next save leaves the form's data", () => {
  const doc = shop();
  const base = doc.snapshot();
  const failing = () => {
    doc.assign(order, { base });
    throw new Error("later");
  };
  assert.throws(() => doc.edit(failing), /later/);
  doc.root.stock.increment(10);
  doc.assign(order, { base });
  assert.deepEqual(doc.snapshot(), { ...order, stock: 13 });
});

for (const kind of ["json", "wholeJson"]) {
  for (const kept of [[], [row("call Ann")]]) {
    test(`in ${kind}, a tick does not pass to a row with nothing in common, behind ${kept.length} others`, () => {
      const schema = { data: t[kind]() };
      const ann = filled(schema, { data: { rows: [...kept, row("tea")] } });
      const bob = open(schema, ann);
      bob.root.data.setIn(["rows", kept.length, "done"], true);
      ann.assign({ data: { rows: [...kept, row("pay rent")] } });
      meet(ann, bob);
      assert.deepEqual(ann.snapshot().data.rows, [...kept, row("pay rent")]);
    });
  }
}

test("an older schema keeps the newer fields of a row that it renames", () => {
  const newer = filled({ rows: t.list(todo) }, { rows: [row("tea", true)] });
  const older = open({ rows: t.list(t.struct({ title: t.text() })) }, newer);
  older.assign({ rows: [{ title: "coffee" }] });
  meet(newer, older);
  assert.deepEqual(newer.snapshot().rows, [row("coffee", true)]);
});

test("a form that removes a ticked row and appends another reports the tick", async () => {
  const { root } = filled({ rows: t.list(todo) }, { rows: [row("milk"), row("tea")] });
  const base = root.rows.snapshot();
  root.rows.at(1).done.enable();
  const told = await reportsOf(docs.at(-1), () => root.rows.assign([row("milk"), row("pay rent")], { base }));
  assert.deepEqual(root.rows.snapshot(), [row("milk"), row("pay rent")]);
  assert.deepEqual(told.map(({ kind, written }) => [kind, written]), [["removed", row("tea", true)]]);
});

test("a row that keeps a word, a blank row and a point are edited in place", () => {
  for (const [type, old, edited] of [
    [todo, row("milk"), row("Get more milk today")],
    [todo, row(""), row("tea")],
    [t.struct({ x: t.lwwRegister(), y: t.lwwRegister() }), { x: 1, y: 2 }, { x: 3, y: 4 }],
  ]) {
    const { rows } = filled({ rows: t.list(type) }, { rows: [old] }).root;
    const ids = rows.ids();
    rows.assign([edited]);
    assert.deepEqual(rows.ids(), ids);
  }
});

test("concurrent values stay in a row that is changed beyond recognition, but none can be made up", () => {
  const schema = { rows: t.list(t.struct({ sku: t.lwwRegister(), title: t.text(), owner: t.mvRegister() }), { idKey: "sku" }) };
  const ann = filled(schema, { rows: [{ sku: 1, title: "tea" }] });
  const bob = open(schema, ann);
  ann.root.rows.at(0).owner.set("Ann");
  bob.root.rows.at(0).owner.set("Bob");
  meet(ann, bob);

  const changed = [{ ...ann.snapshot().rows[0], sku: 2, title: "pay rent" }];
  ann.assign({ rows: changed });
  assert.deepEqual(ann.snapshot().rows.map(({ owner }) => owner.toSorted()), [["Ann", "Bob"]]);
  assert.throws(() => ann.assign({ rows: [{ sku: 3, owner: ["Eve", "Zoe"] }] }), { code: "BAD_VALUE" });
});
