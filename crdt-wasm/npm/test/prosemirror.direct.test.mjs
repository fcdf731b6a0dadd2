// Edits within one text block take a short path. It must do just what the general one does.
import { PRODUCTS } from "./rich/products.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { redo, richCollab, undo } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";
import { Plugin, TextSelection } from "prosemirror-state";

import { DirectEdits } from "../dist/editors/rich/direct.js";
import { sleep } from "./help.mjs";
import { author, older, schema } from "./rich/author.mjs";
import { eachSeed, editor, holding, replica } from "./rich/editor.mjs";

/** An editor with this plugin takes only the general path. */
const GENERAL = new Plugin({});
const ran = { write: 0, stepTo: 0, key: 0, declined: 0 };
for (const [name, stateAt] of [["write", 1], ["stepTo", 0]]) {
  const method = DirectEdits.prototype[name];
  DirectEdits.prototype[name] = function (...args) {
    if (args[stateAt].plugins.includes(GENERAL)) return undefined;
    const result = method.apply(this, args);
    ran[result ? name : "declined"]++;
    if (result && name === "stepTo" && args[1].key?.after === args[1].lines) ran.key++;
    return result;
  };
}

const hex = (bytes) => Buffer.from(bytes).toString("hex");
/** Letter by letter, since comments on one letter have no fixed order. */
function spelled(doc) {
  const parts = [];
  doc.descendants(({ type, attrs, marks, text, nodeSize }, pos) => {
    const format = JSON.stringify([type.name, attrs, marks.map((mark) => JSON.stringify(mark)).sort()]);
    parts.push(...(text?.split("") ?? [` ${pos} ${nodeSize}`]).map((unit) => format + unit));
  });
  return parts;
}
const settle = async () => {
  for (let turn = 0; turn < 6; turn++) await undefined;
};

async function person(id, source, ownSchema, plugins) {
  const [doc, heard, sent] = [replica(id, source), [], []];
  doc.root.body.onSplice((splices) => heard.push(splices));
  doc.onDelta((delta) => sent.push(hex(delta)));
  const maps = new Plugin({ state: { init() {}, apply: (tr) => void heard.push(tr.mapping.maps.map(String)) } });
  const view = await editor(doc, ownSchema, [...plugins, maps], (field) => richCollab(field, { history: doc.undo({ captureMs: 0 }) }));
  await settle();
  return Object.assign(view, { heard, sent });
}

let letters = 0;
/** Letters differ. Among equal ones, the general path may map a position to another of them. */
const letter = (first = 0x6000) => String.fromCodePoint(first + (letters++ % 0x3000));

/** Mostly an edit within a block. The same function makes it in both editors. */
function drawEdit({ int, pick, caret }, { doc, schema: { marks } }) {
  const { $from } = caret(doc);
  const [from, to] = [$from.pos, Math.min($from.pos + int(5), $from.parent.isTextblock && int(8) ? $from.end() : doc.content.size)];
  const text = int(8) ? pick([letter(), letter() + letter(), letter(0x20000)]) : letter() + pick(["\n", "\r", "\u2028", "\ufffc", "\ud800"]) + letter();
  const type = pick(Object.values(marks));
  const mark = type.create({ href: pick(["/a", "/b", "javascript:go()"]), id: int(3) });
  const typing = (tr) => tr.insertText(text, from);
  const isHalf = (pos) => /^[\udc00-\udfff]/.test(doc.resolve(pos).nodeAfter?.text ?? "");
  const isInBlock = $from.parent.isTextblock && to <= $from.end();
  if (!$from.parent.isTextblock || isHalf(to)) return (tr) => tr;
  return pick([
    typing,
    typing,
    (tr) => tr.setSelection(TextSelection.create(tr.doc, from)).addStoredMark(mark).insertText(text),
    (tr) => (isInBlock ? tr.insertText(text, from, to) : tr),
    (tr) => (isInBlock ? tr.delete(from, to) : tr),
    (tr) => tr.addMark(from, to, mark),
    (tr) => tr.removeMark(from, to),
    (tr) => ($from.depth === 1 ? tr.split(from) : typing(tr)),
  ]);
}

test("the short path gives the bytes, documents, selections, events and undo of the general one", async (context) => {
  context.mock.timers.enable({ apis: ["Date"], now: 1e12 });
  await eachSeed(24, async (seed) => {
    const dice = author(seed);
    const start = holding(1, dice.write());
    const worlds = [];
    for (const plugins of [[], [GENERAL]]) worlds.push([await person(2, start, schema, plugins), await person(3, start, seed % 2 ? older : schema, plugins)]);
    // Wrappers get random ids. So one more editor makes those edits for both worlds.
    const other = await editor(replica(4, start), schema);
    for (let turn = 0; turn < 60; turn++) {
      const [who, kind, isMerged] = [dice.int(2), dice.int(20), dice.int(6) > 0];
      const edit = drawEdit(dice, worlds[0][who].state);
      if (kind === 0) {
        other.doc.merge(worlds[0][0].doc.encode());
        await settle();
        other.dispatch(dice.edit(other.state.doc).tr.steps.reduce((tr, step) => tr.step(step), other.state.tr));
      }
      for (const people of worlds) {
        const [view, peer] = [people[who], people[1 - who]];
        if (kind === 0) view.doc.merge(other.doc.encode());
        else if (kind < 4) (kind < 3 ? undo : redo)(view.state, view.dispatch, view);
        else view.dispatch(edit(view.state.tr));
        await settle();
        if (isMerged) peer.doc.merge(view.doc.encode());
        await settle();
      }
      const [short, general] = worlds.map((people) =>
        people.map(({ doc, state, heard, sent }) => ({ doc: spelled(state.doc), selection: state.selection.toJSON(), heard: heard.splice(0), sent: sent.splice(0), bytes: hex(doc.encode()) })),
      );
      assert.deepEqual(short, general, `turn ${turn}, kind ${kind}`);
    }
  });
  context.diagnostic(JSON.stringify(ran));
  for (const [name, count] of Object.entries(ran)) assert.ok(count >= 40, `${name} ran ${count} times`);
});

test("a line that loses its embed becomes the block that it now fits", async () => {
  const nodes = { doc: { content: "title paragraph*" }, paragraph: { content: "inline*" }, title: { content: "text*" }, text: { group: "inline" }, image: { inline: true, group: "inline" } };
  for (const isLocal of [true, false]) {
    const doc = replica(1);
    doc.root.body.assign([{ content: [{ text: "ab" }, { embed: { type: "image" } }] }]);
    const view = await editor(doc, new Schema({ nodes }));
    await settle();
    assert.equal(`${view.state.doc}`, 'doc(title, paragraph("ab", image))');
    if (isLocal) view.dispatch(view.state.tr.delete(5, 6));
    else doc.root.body.delete("\nab".length, 1);
    await settle();
    assert.equal(`${view.state.doc}`, 'doc(title("ab"))');
  }
});

for (const product of Object.keys(PRODUCTS)) {
  test(`${product}: typing, deleting and marks take the short path, here and there`, async () => {
    const docs = [replica(1), replica(2)];
    const [here, there] = [await PRODUCTS[product]([richCollab(docs[0].root.body)]), await PRODUCTS[product]([richCollab(docs[1].root.body)])];
    const { view } = here;
    const sync = async () => (await sleep(0), docs[1].merge(docs[0].encode()), sleep(0));
    here.load("<p>one</p><ul><li><p>two words</p></li></ul><p>three</p>");
    await sync();
    let at;
    view.state.doc.descendants((node, pos) => void (node.text === "two words" && (at = pos)));
    const edits = {
      typing: () => view.dispatch(view.state.tr.insertText("x", at + 3)),
      deleting: () => view.dispatch(view.state.tr.delete(at, at + 1)),
      bold: () => (view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, at, at + 3))), here.bold()),
    };
    for (const [name, edit] of Object.entries(edits)) {
      const before = { ...ran };
      edit();
      await sync();
      assert.deepEqual(ran, { ...before, write: before.write + 1, stepTo: before.stepTo + 1, key: before.key + Number(name !== "bold") }, name);
      assert.deepEqual(there.view.state.doc.toJSON(), view.state.doc.toJSON());
    }
    assert.equal(`${docs[1].root.body}`, "\none\nwox words\nthree");
    await Promise.all([here.close(), there.close()]);
  });
}
