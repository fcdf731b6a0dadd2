// `t.richText()` without an editor.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, createSeed, t } from "crdt-wasm";
import { fromYjs } from "crdt-wasm/yjs";
import * as Y from "yjs";

import { chance } from "./chance.mjs";
import { meet } from "./help.mjs";
import { schema as editorSchema } from "./rich/pairs.mjs";

const schema = { body: t.richText(), pages: t.wholeMap(t.richText()), cards: t.wholeList(t.struct({ notes: t.richText() })) };
const make = (initial) => createDoc({ schema, documentId: "rich", initial });
const text = (letters, marks = {}) => ({ text: letters, marks });
const block = (attrs, ...content) => ({ attrs, content });
const cell = (letters) => ({ attrs: {}, blocks: [block({}, ...(letters ? [text(letters)] : []))] });
const table = (...rows) => ({ embed: { type: "table" }, marks: {}, rows: rows.map((cells) => ({ attrs: {}, cells: cells.map(cell) })) });

test("marks, blocks, embeds and tables show in a snapshot, which assign and seeds take back", () => {
  const doc = make();
  const { body } = doc.root;
  body.insert(0, "😀 one\n");
  body.setBlock(2, { type: "heading", level: 2 });
  body.mark(3, 6, "bold");
  body.mark(0, 4, "comment:1");
  body.mark(3, 6, "link", { href: "/" });
  body.insert(6, "!");
  body.insert(7, "?", { bold: null });
  body.insertEmbed(9, "image", { src: "a.png" });
  const grid = body.insertTable(10, 1, 2);
  const last = grid.cell(0, 1);
  grid.insertRows(0);
  grid.deleteColumns(0);
  last.insert(0, "42");
  const both = { bold: true, link: { href: "/" } };
  assert.deepEqual(body.snapshot(), [
    block({ type: "heading", level: 2 }, text("😀 ", { "comment:1": true }), text("o", { ...both, "comment:1": true }), text("ne", both), text("!", { bold: true }), text("?")),
    block({}, { embed: { type: "image", src: "a.png" }, marks: {} }, table([""], ["42"])),
  ]);
  assert.deepEqual([grid.rows, grid.columns, `${body.tables()[0].cell(1, 0)}`], [2, 1, "42"]);
  const [bytes, data] = [doc.encode(), JSON.parse(JSON.stringify(body))];
  body.assign(data);
  assert.deepEqual(doc.encode(), bytes);
  assert.deepEqual(createSeed(schema, { body: data }), createSeed(schema, { body: data }));
  assert.deepEqual(make(createSeed(schema, { cards: [{ notes: data }] })).root.cards.snapshot(), [{ notes: data }]);
  body.assign("");
  assert.equal(doc.inspect().entries, 0);
});

test("after random edits, undos and merges, snapshots and splices are those of a new replica", () => {
  const below = chance(1);
  const docs = [make(), make()];
  const histories = docs.map((doc) => doc.undo({ captureMs: 0 }));
  let told = "";
  docs[0].root.body.onSplice((splices) => {
    let at = 0;
    for (const { retain = 0, insert = "", delete: gone = 0 } of splices) [told, at] = [told.slice(0, at) + insert + told.slice(at + gone), at + retain + insert.length];
  });
  for (let round = 0; round < 300; round++) {
    const who = below(2);
    const { body } = docs[who].root;
    for (let edits = round === 250 ? 200 : below(4); edits > 0; edits--) {
      const [grid] = body.tables();
      const flow = grid && below(3) === 0 ? grid.cell(below(grid.rows), below(grid.columns)) : body;
      const at = below(flow.length + 1);
      const count = Math.min(below(7), flow.length - at);
      const splice = () => flow.splice(at, count * below(2), ["", "a", "\n", "word", "b\n\nc"][below(5)]);
      const rare = [() => flow.insertTable(at, 2, 2), () => grid?.insertColumns(1), () => grid?.deleteRows(0), () => histories[who].undo()][below(4)];
      [splice, splice, splice, () => flow.mark(at, at + count, "color", below(3) || null), () => flow.setBlock(at, { level: below(3) }), rare][below(6)]();
    }
    if (below(3) === 0) docs[who].merge(docs[1 - who].encode());
    const fresh = make(docs[who].encode());
    assert.deepEqual([body.snapshot(), told], [fresh.root.body.snapshot(), `${docs[0].root.body}`], `round ${round}`);
    fresh.dispose();
  }
});

test("cells that fill and empty, also in removed rows, merged cells and inner tables, show as in a new replica", () => {
  const below = chance(2);
  for (let history = 0; history < (process.env.SHORT ? 20 : 80); history++) {
    const docs = [make(), make()];
    docs[0].root.body.assign([block({}, table(["", "", ""], ["", "", ""], ["", "", ""]))]);
    meet(...docs);
    for (let round = 0; round < 30; round++) {
      const who = below(2);
      const { body } = docs[who].root;
      const cellOf = (grid) => grid?.cell(below(Math.min(2, grid.rows)), below(Math.min(2, grid.columns)));
      const [grid] = body.tables();
      if (!grid) break;
      const own = cellOf(cellOf(grid).tables()[0] ?? grid);
      const mergeCells = () => {
        const blocks = structuredClone(body.snapshot());
        const { cells } = blocks.flatMap(({ content }) => content).find(({ rows }) => rows).rows[0];
        if (!cells[0] || !cells[1] || cells[1].attrs.colspan) return;
        [cells[0].attrs.colspan, cells[1]] = [2, null];
        body.assign(blocks);
      };
      const rare = [() => grid.deleteRows(0), () => grid.deleteColumns(0), () => body.delete(0, body.length), () => own.insertTable(0, 1, 1), mergeCells, mergeCells];
      if (below(5) === 0) rare[below(6)]();
      else if (below(4) === 0) docs[who].merge(docs[1 - who].encode());
      else own.splice(0, own.length, own.length > 0 ? "" : "x");
      const fresh = make(docs[who].encode());
      assert.deepEqual(body.snapshot(), fresh.root.body.snapshot(), `history ${history}, round ${round}`);
      fresh.dispose();
    }
  }
});

test("a change is told once, also under a key, and blocks that stay are the same objects", () => {
  const [a, b] = [make(), make()];
  a.root.pages.set("p", "one\ntwo");
  meet(a, b);
  const [page, told] = [b.root.pages.get("p"), []];
  const before = page.snapshot();
  for (const doc of [a, b]) doc.onChange(({ changes }) => told.push(changes));
  page.subscribe(() => told.push(page.snapshot().length));
  a.edit(() => a.root.pages.get("p").insertTable(7, 1, 1).cell(0, 0).insert(0, "x"));
  meet(a, b);
  const change = [{ path: ["pages", "p"], kind: "richText" }];
  assert.deepEqual(told, [change, 2, change]);
  assert.deepEqual(page.snapshot().map((now, at) => now === before[at]), [true, false]);
  a.root.pages.set("p", "new");
  meet(a, b);
  assert.deepEqual(page.snapshot(), [block({}, text("new"))]);
});

test("assign with a base leaves what others did since", () => {
  const { body } = make().root;
  body.assign([block({}, text("one two")), block({}, table(["a", "b"]))]);
  const base = body.snapshot();
  body.insert(1, "zero\n");
  body.tables()[0].insertColumns(0);
  const next = [block({}, text("one "), text("six", { bold: true })), block({}, table(["new", "row"], ["a", "b"]))];
  assert.throws(() => body.assign(next, { base: structuredClone(base) }), /no copy/);
  body.assign(next, { base });
  assert.deepEqual(body.snapshot(), [block({}, text("zero")), next[0], block({}, table(["", "new", "row"], ["", "a", "b"]))]);
});

test("text in a table that another one removed shows at the end, where it can be kept or removed", () => {
  const [a, b] = [make(), make()];
  a.root.body.assign([block({}, table(["a", "b"])), block({}, text("end"))]);
  meet(a, b);
  a.root.body.delete(1, 2);
  b.root.body.tables()[0].cell(0, 1).insert(1, "X");
  meet(a, b);
  const left = [block({}, text("end")), block({}, table(["X"]))];
  assert.deepEqual(a.root.body.snapshot(), left);
  for (const [{ root }, next] of [[a, [...left, block({}, text("more"))]], [b, left.slice(0, 1)]]) {
    root.body.assign(next);
    assert.deepEqual(root.body.snapshot(), next);
  }
});

test("a removed table goes with its last letter, also if its row and column are new", () => {
  const [a, b] = [make(), make()];
  a.root.body.assign([block({}, table(["a"]))]);
  meet(a, b);
  a.root.body.delete(1, 1);
  const [grid] = b.root.body.tables();
  grid.insertRows(0);
  grid.insertColumns(0);
  grid.cell(0, 0).insert(0, "X");
  meet(a, b);
  b.root.body.tables()[0].cell(0, 0).delete(0, 1);
  assert.deepEqual(b.root.body.snapshot(), [block({})]);
});

test("the first letter of a table beyond the limit of nesting shows as in a new replica", () => {
  const [outer, inner] = [make(), make()].sort((one, other) => (one.replicaId < other.replicaId ? 1 : -1));
  let flow = outer.root.body;
  for (let depth = 0; depth < 9; depth++) flow = flow.insertTable(0, 1, 1).cell(0, 0);
  flow.insert(0, "ninth");
  meet(outer, inner);
  const { body } = inner.root;
  const tenth = body.tables()[1].cell(0, 0).insertTable(0, 1, 1);
  body.snapshot();
  tenth.cell(0, 0).insert(0, "x");
  assert.deepEqual(body.snapshot(), make(inner.encode()).root.body.snapshot());
});

test("several new lines end a mark that had expanded over them", () => {
  for (const places of [[2, 3], [3, 6], [6, 3], [9, 6, 3]]) {
    const [a, b] = [make(), make()];
    a.root.body.insert(0, "x");
    meet(a, b);
    b.root.body.mark(0, 1, "bold");
    a.root.body.insert(1, " and more words");
    b.merge(a.encode());
    assert.deepEqual(b.root.body.snapshot(), [block({}, text("x and more words", { bold: true }))]);
    a.edit(() => places.forEach((at) => a.root.body.insert(at, "\n")));
    b.merge(a.encode());
    assert.deepEqual(b.root.body.snapshot(), make(b.encode()).root.body.snapshot());
  }
});

test("a character shows 64 marks at most", () => {
  const { body } = make().root;
  body.insert(0, "a", Object.fromEntries(Array.from({ length: 70 }, (_, at) => [at ? `comment:${at}` : "underline", true])));
  const [{ marks }] = body.snapshot()[0].content;
  assert.deepEqual([Object.keys(marks).length, marks.underline], [64, true]);
});

test("a text shows no tables beyond its limit of cells", () => {
  const { body } = make().root;
  body.insert(0, "a");
  body.insertTable(1, 256, 256);
  body.insertTable(2, 1, 1);
  assert.deepEqual(body.tables().map(({ rows }) => rows), [256]);
  body.delete(1, 1);
  assert.deepEqual(body.tables().map(({ rows }) => rows), [1]);
});

test("what is refused says why, and changes nothing", () => {
  const doc = make();
  const { body } = doc.root;
  body.insert(0, "😀");
  const grid = body.insertTable(2, 1, 1);
  const before = doc.encode();
  const rows = (...cells) => () => body.assign([{ content: "fine" }, { content: [{ rows: cells.map((all) => ({ cells: all })) }] }]);
  for (const [call, code, message] of [
    [() => body.insert(4, "x"), "OUT_OF_RANGE", /length is 3/],
    [() => body.insert(1, "x"), "OUT_OF_RANGE", /middle of a character/],
    [() => body.delete(-1, 1), "OUT_OF_RANGE", /as the position or count, not -1/],
    [() => body.mark(2, 0, "bold"), "OUT_OF_RANGE", /ends before/],
    [() => body.setEmbed(0, { a: 1 }), "OUT_OF_RANGE", /no embed/],
    [() => grid.deleteRows(1), "OUT_OF_RANGE", /fewer than 2 rows/],
    [() => grid.cell(0, 1), "OUT_OF_RANGE", /no cell/],
    [() => body.insertTable(0, 1e9, 2), "TOO_LARGE", /65536 cells/],
    [() => body.insert(0, "\ud800"), "BAD_VALUE", /half a surrogate/],
    [() => body.insert(0, "x", { size: NaN }), "BAD_VALUE", /size: expected a finite number, not NaN/],
    [() => body.setEmbed(2, { table: null }), "BAD_VALUE", /reserved/],
    [() => body.resolve(new Uint8Array(3)), "BAD_BYTES", /body/],
    [() => body.assign([{ content: "fine" }, { type: "heading" }]), "BAD_VALUE", /body\[1\]\.type: expected one of/],
    [() => body.assign([{ content: "a\nb" }]), "BAD_VALUE", /starts a new block/],
    [rows([{}], [{}, {}]), "BAD_VALUE", /rows\[1\]\.cells: expected 1/],
    [rows([{ attrs: { colspan: 2 } }, {}]), "BAD_VALUE", /cells\[1\]: cells overlap/],
  ]) assert.throws(call, { code, message });
  assert.deepEqual(doc.encode(), before);
});

test("formatted text and XML of Yjs are imported, and XML that would be lost is refused", () => {
  const ydoc = new Y.Doc();
  ydoc.getMap("pages").set("p", new Y.Text()).applyDelta([{ insert: "a", attributes: { link: "/" } }, { insert: { image: "a.png" } }, { insert: "\n", attributes: { header: 2 } }]);
  const [quote, heading, letters] = [new Y.XmlElement("blockquote"), new Y.XmlElement("heading"), new Y.XmlText()];
  ydoc.getXmlFragment("body").push([quote]);
  quote.push([heading]);
  heading.push([letters]);
  heading.setAttribute("level", 3);
  letters.insert(0, "b", { strong: {}, "comment--AbCd12+=": { id: 7 } });
  assert.deepEqual(make(fromYjs(schema, ydoc, { editorSchema })).snapshot(), {
    body: [block({ type: "heading", level: 3, path: [["blockquote", "first"]] }, text("b", { strong: true, "comment:7": { id: 7 } }))],
    pages: { p: [block({ type: "heading", level: 2 }, text("a", { link: { href: "/" } }), { embed: { type: "image", src: "a.png" }, marks: {} })] },
    cards: [],
  });
  assert.throws(() => fromYjs(schema, ydoc), /body\[0\]: cannot import XML/);
  heading.setAttribute("color", "red");
  const [callout, repairs] = [new Y.XmlElement("callout"), []];
  callout.push([new Y.XmlText("c")]);
  ydoc.getXmlFragment("body").push([callout, new Y.XmlElement("table")]);
  const { body } = make(fromYjs(schema, ydoc, { editorSchema, onRepair: ({ path, what }) => repairs.push(`${path}: ${what}`) })).root;
  assert.equal(`${body}`, "b\nc");
  assert.deepEqual(repairs, ['body: "heading.color", which the editorSchema lacks', 'body: "callout", which the editorSchema lacks', 'body: content that "doc" does not allow']);
});

test("the lines of a string may end as on Windows", () => {
  const { body } = make().root;
  body.assign("a\r\nb");
  assert.deepEqual(body.snapshot(), [block({}, text("a")), block({}, text("b"))]);
});
