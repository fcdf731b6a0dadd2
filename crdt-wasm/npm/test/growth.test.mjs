// No cost grows with what did not change: each operation of `growth/table.mjs`, at N and 10 N of size, writers and history.
// GROWTH=list,text takes only these rows, and prints all counts. GROWTH_N sets N.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

import { AXES, measure } from "./growth/measure.mjs";
import { createDoc, migrate, t, takeBlocks, takeInstructions } from "./growth/meter.mjs";
import { MODIFIERS, TABLE } from "./growth/table.mjs";

const N = Number(process.env.GROWTH_N ?? (process.env.SHORT ? 100 : 1_000));
/** What ten times as much may cost. A logarithm grows by half from 100 to 1,000. */
const [FLAT, LINEAR] = [1.7, 17];

const only = process.env.GROWTH?.split(",");
const rows = Object.entries(TABLE).filter(([name]) => only?.includes(name) ?? true);

const dist = new URL("../dist/", import.meta.url);
const declarations = readdirSync(dist, { recursive: true })
  .filter((file) => file.endsWith(".d.ts"))
  .map((file) => readFileSync(new URL(file, dist), "utf8"))
  .join("\n");

/** The members of an object's classes that the declarations show. Of a class without one, all count. */
function publicMembers(object) {
  const prototype = Object.getPrototypeOf(object);
  if (prototype === Object.prototype) return [];
  const body = new RegExp(`declare (?:abstract )?class ${prototype.constructor.name}\\b[^]*?^}`, "m").exec(declarations)?.[0];
  const declared = body?.matchAll(/^ {4}(?:get |set |readonly |\[Symbol\.)?(\w+)/gm);
  const names = declared ? Array.from(declared, ([, name]) => name) : Object.getOwnPropertyNames(prototype);
  return [...names.filter((name) => name !== "constructor"), ...publicMembers(prototype)];
}

const SECOND_NAMES = ["wholeList"];

test("the table has every type, and every public member of its field", () => {
  assert.deepEqual([...Object.keys(TABLE), ...MODIFIERS, ...SECOND_NAMES].sort(), Object.keys(t).sort());
  for (const [name, { type, operations }] of rows) {
    const members = publicMembers(createDoc({ schema: { field: type } }).root.field);
    assert.deepEqual(new Set(Object.keys(operations).map((operation) => operation.split(" ")[0])), new Set(members), `t.${name} has ${members}`);
  }
});

test("an arrival beside the old fields of a migration costs nothing in their size", () => {
  const from = { items: t.wholeList(t.lwwRegister()), title: t.lwwRegister() };
  const schema = { count: t.counter(), last: t.lwwRegister(), title: t.text() };
  const edits = [({ count }) => count.increment(), ({ last }) => last.set("new"), ({ title }) => title.insert(0, "x")];
  function costsAt(length) {
    const old = createDoc({ schema: from, documentId: "d" });
    old.assign({ items: Array.from({ length }, (_, nth) => nth), title: "Plan" });
    const ann = createDoc({ schema, documentId: "d", initial: old.encode() });
    migrate(ann, { name: "sum up", from, to: ({ items, title }) => ({ count: items.length, last: items.at(-1), title }) });
    const bob = createDoc({ schema, documentId: "d", initial: ann.encode() });
    return edits.map((edit) => {
      edit(bob.root);
      const delta = bob.deltaSince(ann.version());
      takeInstructions();
      ann.merge(delta);
      return takeInstructions();
    });
  }
  const [few, many] = [costsAt(500), costsAt(5_000)];
  assert.ok(many.every((count, nth) => count > 0 && count <= few[nth] * FLAT), `${few} instructions grow to ${many}`);
});

// The long form does not repeat the runs of the short one, unless GROWTH_N asks for that.
const RUNS = process.env.SHORT || process.env.GROWTH_N ? Object.keys(AXES).map((axis) => [axis, true]) : [];
// Where nobody listens, fields are read anew until that adds up to 1,000 items. So this takes the long form.
if (N >= 1_000) RUNS.push(["size", false]);

for (const [axis, isHeard] of RUNS) {
  test(`no cost grows with ${axis}${isHeard ? "" : ", where nobody listens"}`, async () => {
    const [few, many] = [await measure(rows, axis, N, isHeard), await measure(rows, axis, 10 * N, isHeard)];
    const grown = [];
    for (const [operation, { counts, mayGrow }] of many) {
      assert.ok(counts["blocks of JavaScript"] > 0 && counts["instructions of its arrival"] !== 0, `${operation} is counted`);
      for (const [what, count] of Object.entries(counts)) {
        const before = few.get(operation).counts[what];
        const line = `${operation}: ${before} to ${count} ${what}`;
        if (only) console.log(`${axis}: ${line}`);
        if (!(count <= before * (mayGrow ? LINEAR : FLAT))) grown.push(line);
      }
    }
    assert.ok(grown.length === 0, `from ${N} to ${10 * N}:\n${grown.join("\n")}`);
  });
}

test("where nobody listens, a list of some hundred items is not read anew after each arrival", () => {
  const [few, many] = [50, 500].map((length) => {
    const [here, there] = [0, 1].map(() => createDoc({ schema: { cards: TABLE.list.type }, documentId: "d" }));
    for (let title = 0; title < length; title++) here.root.cards.push({ title });
    for (let title = 0; title < 25; title++) {
      here.root.cards.push({ title });
      there.merge(here.deltaSince(there.version()));
      takeInstructions();
      assert.equal(there.root.cards.snapshot().at(-1).title, title);
    }
    return takeInstructions();
  });
  assert.ok(many <= FLAT * few, `${few} to ${many}`);
});

/** What costs more than it may at ten times the size. */
function grownOf(few, many, factor) {
  const lines = Array.from(many, ([what, count]) => [`${what}: ${few.get(what)} to ${count}`, count > 0 && count <= factor * few.get(what)]);
  if (only) lines.forEach(([line]) => console.log(line));
  return lines.flatMap(([line, isFine]) => (isFine ? [] : line));
}

/** Presses keys in one of two editors, and counts what each costs there and in the other. Other keys warm up before. */
async function costsOfKeys(place, fill, keys, warmUps = Object.values(keys).slice(0, 1)) {
  // Not before the meter has started its wasm.
  const [{ editor, replica }, { schema: usual }, { blocksOf }] = await Promise.all([import("./rich/editor.mjs"), import("./rich/pairs.mjs"), import("crdt-wasm/prosemirror-rich")]);
  const nodes = usual.spec.nodes.addToEnd("note", { inline: true, group: "inline", content: "text*" });
  const schema = new usual.constructor({ nodes, marks: usual.spec.marks });
  const base = replica(9);
  base.edit(() => fill(base.root.body));
  const [here, there] = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
  const [{ doc }, sent, counts] = [here.state, [], new Map()];
  // ProseMirror goes through the children of a block whenever it is to cut, compare or search them.
  const isNarrow = (node) => node.childCount < 10 && (node.isTextblock || node.isLeaf || isNarrow(node.lastChild));
  const withProseMirror = isNarrow(doc.lastChild);
  here.doc.onDelta((delta) => sent.push(delta));
  for (const [key, press] of [...warmUps.map((press) => [Object.keys(keys)[0], press]), ...Object.entries(keys)]) {
    takeBlocks();
    takeInstructions();
    for (const [where, act] of [["here", () => here.dispatch(press(here.state.tr, doc))], ["there", () => there.doc.merge(sent.pop())]]) {
      await Promise.resolve(void act());
      counts.set(`${place}, ${key} ${where}: instructions`, takeInstructions()).set(`${place}, ${key} ${where}: blocks of JavaScript`, takeBlocks(withProseMirror));
    }
  }
  assert.ok(there.state.doc.eq(here.state.doc) && !here.state.doc.eq(doc));
  const stored = replica(3, there.doc);
  assert.ok((await editor(stored, schema)).state.doc.eq(here.state.doc));
  if (!place.startsWith("repaired")) assert.deepEqual(blocksOf(here.state.doc), stored.root.body.snapshot());
  return counts;
}

const NOTE = { embed: { type: "note", span: true }, rows: [{ cells: [{ blocks: "a source" }] }] };
const times = (length, make) => Array.from({ length }, (_, nth) => make(nth));

test("a key in an editor costs as much in a long block as in a short one, here and for others", async () => {
  const keysAt = (at) => ({
    letter: (tr, doc) => tr.insertText("x", at(doc)),
    Enter: (tr, doc) => tr.split(at(doc)),
    join: (tr, doc) => tr.join(at(doc) + 1),
    backspace: (tr, doc) => tr.delete(at(doc), at(doc) + 1),
  });
  const [middle, end] = [keysAt(({ nodeSize }) => nodeSize >> 1), keysAt(({ content }) => content.size - 1)];
  const italic = (tr, doc) => tr.insert(doc.nodeSize >> 1, doc.type.schema.text("x", [doc.type.schema.mark("em")]));
  const block = (type, content) => (body) => body.assign([{ attrs: { type: "heading", level: 1 }, content: "title" }, { attrs: type ? { type } : {}, content }]);
  const words = (count) => times(count, () => [{ text: "plain " }, { text: "bold ", marks: { strong: true } }]).flat();
  const typed = (type, count) => (body) => {
    block(type, "ab".repeat(count))(body);
    times(count, (nth) => body.insert(7 + 3 * nth, "x"));
  };
  const switched = (count) => (body) => times(count, (nth) => body.insert(body.length, "some words ", { strong: nth % 2 ? true : null }));
  const letters = { letter: middle.letter, backspace: middle.backspace };
  const around = (part) => (count) => block("", [part, ...words(count), part]);
  // An item begins with a paragraph, so the editor shows one.
  const headingInItem = (count) => (body) => body.assign([{ attrs: { type: "heading" }, content: "title" }, { attrs: { type: "heading", path: [["bullet_list", "new"], ["list_item", "new"]] }, content: words(count) }]);
  const PLACES = {
    paragraph: [(count) => block("", [...words(1), { text: "One line of a long paragraph goes on. ".repeat(count) }]), middle],
    "code block": [(count) => block("code_block", "total = total + price(item, count);\u2028".repeat(count)), middle],
    "marked runs": [(count) => block("", words(count)), { ...middle, italic }],
    "the end of marked runs": [(count) => block("", words(count)), end],
    "typed runs": [(count) => typed("", count), middle],
    "typed code": [(count) => typed("code_block", count), middle],
    embeds: [(count) => block("", times(count, () => [{ text: "word" }, { embed: { type: "hard_break" } }]).flat()), middle],
    "bold switched on and off": [switched, letters],
    "the end of that": [switched, end],
    "between footnotes": [around(NOTE), letters],
    "repaired: an unknown embed": [around({ embed: { type: "unknown" } }), middle],
    "repaired: a return": [around({ text: "a\rb" }), middle],
    "repaired: an unknown type": [(count) => block("unknown", words(count)), middle],
    // The first key stores the repair at the block's start, and the second one walks from there.
    "repaired: a type": [headingInItem, letters, [middle.letter, middle.letter]],
  };
  const grown = [];
  for (const [place, [fill, ...keys]] of Object.entries(PLACES)) grown.push(...grownOf(await costsOfKeys(place, fill(100), ...keys), await costsOfKeys(place, fill(1_000), ...keys), FLAT));
  const storesRepair = (count) => costsOfKeys("repaired: a type, first key", headingInItem(count), { letter: middle.letter }, [(tr) => tr.insertText("x", 2)]);
  grown.push(...grownOf(await storesRepair(100), await storesRepair(1_000), LINEAR));
  assert.deepEqual(grown, []);
});

test("a key of others takes the short path, whatever the length of its block", async () => {
  // Reading the line anew and comparing its content takes over 1,100.
  const BLOCKS_MAX = 950;
  const middle = ({ nodeSize }) => nodeSize >> 1;
  const keys = { letter: (tr, doc) => tr.insertText("x", middle(doc)), backspace: (tr, doc) => tr.delete(middle(doc), middle(doc) + 1) };
  const costs = (count) => costsOfKeys("long block", (body) => body.assign([{ content: "One line of a long paragraph goes on. ".repeat(count) }]), keys);
  const few = await costs(10);
  const many = await costs(10_000);
  for (const key in keys) {
    const what = `long block, ${key} there: blocks of JavaScript`;
    assert.ok(many.get(what) <= Math.min(few.get(what), BLOCKS_MAX), `${what}: ${few.get(what)} to ${many.get(what)}`);
  }
  assert.deepEqual(grownOf(few, many, FLAT), []);
});

const instructionsOf = (counts) => new Map([...counts].filter(([what]) => what.endsWith("instructions")));

test("the first and the last letter of a cell read no more of a long table than of a short one", async () => {
  let column = 0;
  const costs = async (rows) => {
    const fill = (body) => body.assign([{ content: [{ rows: times(rows, (row) => ({ cells: times(4, () => ({ attrs: { $defaults: { colwidth: null } }, blocks: row ? "words" : "" })) })) }] }]);
    // From the right, so that the positions stay.
    column = 4;
    const keys = { letter: (tr) => tr.insertText("x", 4 * column--), backspace: (tr) => tr.delete(4 * column + 4, 4 * column + 5) };
    return instructionsOf(await costsOfKeys("table", fill, keys));
  };
  assert.deepEqual(grownOf(await costs(50), await costs(500), FLAT), []);
});

test("a key in or beside a footnote reads no other footnote", async () => {
  const fill = (count) => (body) => body.assign(times(count, () => ({ content: [{ text: "a claim" }, NOTE] })));
  const keys = { beside: (tr) => tr.insertText("x", 2), inside: (tr) => tr.insertText("x", 14), Enter: (tr) => tr.split(2), join: (tr) => tr.join(3) };
  const costs = (count) => costsOfKeys("footnotes", fill(count), keys);
  const [few, many] = [await costs(50), await costs(500)];
  assert.deepEqual(grownOf(instructionsOf(few), instructionsOf(many), FLAT), []);
  // Some arrays have a slot for each block.
  const letters = [...many].filter(([what]) => /(beside|inside).*JavaScript/.test(what));
  for (const [what, count] of letters) assert.ok(count - few.get(what) <= 30 * 450, `${what}: ${few.get(what)} to ${count}`);
});

test("to assign many embeds, marks or splices to one block costs their number", () => {
  const costs = (count) => {
    const [{ body }, counts] = [createDoc({ schema: { body: t.richText() } }).root, new Map()];
    for (const [what, word] of [["embeds and marks", "one"], ["splices", "two"]]) {
      const content = times(count, (nth) => [{ embed: { type: "image" } }, { text: ` w${nth} `, marks: { bold: true } }, { text: ` ${word} ` }]).flat();
      takeBlocks();
      takeInstructions();
      body.assign([{ content }]);
      counts.set(`${what}: instructions`, takeInstructions()).set(`${what}: blocks of JavaScript`, takeBlocks());
      assert.equal(body.snapshot()[0].content.length, 3 * count);
    }
    return counts;
  };
  assert.deepEqual(grownOf(costs(10), costs(100), LINEAR), []);
});
