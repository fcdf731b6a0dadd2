// Random commands at the top of a document, against a model in which each block is an object.
import assert from "node:assert/strict";
import { test } from "node:test";

import { blocksOf, nodeOf, richCollab } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";

import { chance } from "./chance.mjs";
import { meet } from "./help.mjs";
import { eachSeed, editor, holding, replica } from "./rich/editor.mjs";

const attrs = { name: { default: null }, on: { default: false } };
const text = { group: "block", content: "text*", attrs };
const schema = new Schema({ nodes: { doc: { content: "block+" }, paragraph: text, heading: text, list: { group: "block", content: "task+" }, task: { content: "block", attrs }, text: {} } });
const leaf = (name, own) => schema.node(name.charCodeAt(0) % 2 ? "heading" : "paragraph", own, schema.text(name));
const LAYOUTS = {
  blocks: [(name) => leaf(name, { name }), (blocks) => blocks],
  tasks: [(name) => schema.node("task", { name }, leaf(name)), (blocks) => schema.node("list", null, blocks)],
};

function blocksIn(doc) {
  const all = [];
  doc.descendants((node, pos) => node.type.name === "list" || !all.push({ node, pos, name: /[a-z]/.exec(node.textContent)?.[0] }));
  return all;
}

/** Editors of blocks with these letters. A step is an editor's index, a command, and the letter of a block or the index of another editor. */
async function play([block, around], letters, ids, steps, begin = holding) {
  const base = await begin(2, schema.node("doc", null, around([...letters].map(block))));
  const docs = ids.map((id) => replica(id, base));
  const histories = docs.map((doc) => doc.undo({ steps: 1, captureMs: 0 }));
  const views = await Promise.all(docs.map((doc, at) => editor(doc, schema, [], (body) => richCollab(body, { history: histories[at] }))));
  const [done, latest, log] = [[...letters].map((name) => ({ command: "add", name })), [], []];
  for (const [at, command, target] of steps(views)) {
    log.push(`${at} ${command} ${target ?? ""}`);
    const { tr } = views[at].state;
    if (command === "merge") docs[at].merge(docs[target].encode());
    if (command === "undo" && latest[at]) {
      histories[at].undo();
      latest[at].isUndone = true;
    }
    const { node, pos } = blocksIn(tr.doc).find(({ name }) => name && name === target) ?? {};
    if (!node || command === "undo" || (command === "tick" && done.some((it) => it.command === command && it.name === target))) continue;
    const name = command === "add" ? String.fromCharCode(97 + done.length) : target;
    if (command === "add") tr.insert(pos, block(name));
    if (command === "delete") tr.delete(pos, pos + node.nodeSize);
    if (command === "tick") tr.setNodeAttribute(pos, "on", true);
    if (command === "type") tr.insertText(name.toUpperCase(), pos + node.nodeSize - (node.isTextblock ? 1 : 2));
    done.push((latest[at] = { command, name }));
    await views[at].dispatch(tr);
    assert.deepEqual(views[at].state.doc.toJSON(), tr.doc.toJSON(), `${log}`);
    assert.deepEqual(docs[at].root.body.snapshot().map(({ content }) => content), blocksOf(tr.doc).map(({ content }) => content), `${log}`);
  }
  for (const doc of [...docs, ...docs]) meet(docs[0], doc);
  const fresh = replica(8, docs[0]);
  const shown = nodeOf(fresh.root.body, schema);
  const why = `${log.join(", ")}: ${blocksIn(shown).map(({ node }) => `${node} ${node.attrs.name} ${node.attrs.on}`).join(", ")}`;
  assert.ok(views.every(({ state }) => state.doc.eq(shown)), `editors differ after ${why}`);
  for (const { name, isUndone } of done.filter(({ command }) => command === "add")) {
    const own = (command) => done.filter((it) => it.command === command && it.name === name);
    if (isUndone || own("delete").some((it) => !it.isUndone)) continue;
    const { node } = blocksIn(shown).find((it) => it.node.textContent.includes(name)) ?? assert.fail(`${name} is lost after ${why}`);
    const typeOf = (it) => (it.isTextblock ? it : it.firstChild).type.name;
    assert.deepEqual([node.textContent.replace(/[A-Z]/g, ""), typeOf(node), node.attrs.name], [name, typeOf(block(name)), name], why);
    // A tick that was set while the block was deleted may go.
    const isTicked = own("tick").some((it) => !it.isUndone);
    assert.ok(node.attrs.on === isTicked || (isTicked && own("delete").length > 0), `the tick of ${name} after ${why}`);
  }
  for (const doc of [base, fresh, ...docs]) doc.dispose();
  return shown;
}

/** A replica whose text an editor has begun. */
async function typed(id, { content }) {
  const view = await editor(replica(id), schema);
  view.dispatch(view.state.tr.replaceWith(0, view.state.doc.content.size, content));
  return view.doc;
}

for (const [name, layout] of Object.entries(LAYOUTS)) {
  test(`${name}: in a text that an editor has begun, all may add, tick, delete and undo at the top`, () =>
    eachSeed(60, (seed) => {
      const int = chance(seed);
      function* steps(views) {
        for (let left = 2 + int(9); left > 0; left--) {
          const at = int(views.length);
          const command = ["add", "add", "add", "delete", "tick", "undo", "merge"][int(7)];
          const blocks = blocksIn(views[at].state.doc);
          const target = command === "merge" ? (at + 1) % views.length : blocks[int(2)]?.name;
          if (command !== "delete" || blocks.length > 1) yield [at, command, target];
        }
      }
      return play(layout, "abc", [[1, 3], [3, 1], [3, 1, 4]][int(3)], steps, typed);
    }));

  test(`${name}: each block at the top keeps its own text, type and attributes`, () =>
    eachSeed(60, (seed) => {
      const int = chance(seed);
      return play(layout, "abc", [[1, 3], [3, 1], [3, 1, 4]][int(3)], function* (views) {
        // The manual's table has what can go wrong in a text that a seed has begun, when a block comes before the first one. So only one
        // editor adds blocks at the very top, and all merge before and after an edit that removes such a "\n".
        const [adder, displaced] = [int(views.length), new Set()];
        const meeting = [...views.keys(), ...views.keys()].flatMap((at) => [[0, "merge", at], [at, "merge", 0]]);
        for (let left = 2 + int(7); left > 0; left--) {
          const [at, command] = [int(views.length), ["add", "add", "delete", "delete", "tick", "type", "undo", "undo", "merge", "merge"][int(10)]];
          const [all, index] = [blocksIn(views[at].state.doc), command === "add" && at !== adder ? 1 : int(2)];
          const target = command === "merge" ? (at + 1 + int(views.length - 1)) % views.length : all[index]?.name;
          const removes = command === "undo" ? at === adder && displaced.size > 0 : command === "delete" && index > 0 && displaced.has(target);
          if (command === "add" && index === 0) displaced.add(target);
          if (command !== "delete" || all.length > 1) yield* removes ? [...meeting, [at, command, target], ...meeting] : [[at, command, target]];
        }
      });
    }));
}

const CASES = {
  "one deletes the first block, and another adds one behind it": ["0 delete a, 1 add b", "ebc"],
  "one deletes it and adds one, and another adds one": ["0 delete a, 0 add b, 1 add a", "febc"],
  "one deletes it, and undoes that when another has added one": ["0 delete a, 1 merge 0, 1 add b, 0 merge 1, 0 undo", "aebc"],
  "one undoes a tick of a new first block": ["0 add a, 0 tick d, 0 undo", "dabc"],
  "both add one, and one undoes that": ["0 add a, 1 add a, 0 merge 1, 0 undo", "eabc"],
  "both add one, and one ticks the old one": ["0 add a, 1 add a, 0 tick a", "(de|ed)abc"],
  "one adds one, and undoes that when another has ticked the old one": ["0 add a, 1 merge 0, 1 tick a, 0 merge 1, 0 undo", "abc"],
  "one adds one, and undoes that when another has added one behind it": ["0 add a, 1 merge 0, 1 add a, 0 merge 1, 0 undo", "_eabc"],
  "one adds one, and undoes that when another has added one before it": ["0 add a, 1 merge 0, 1 add d, 0 merge 1, 0 undo", "e_abc"],
  "one adds one, and undoes that when another has typed in it": ["0 add a, 1 merge 0, 1 type d, 0 merge 1, 0 undo", "Dabc"],
  "each deletes one of two": ["0 delete c, 1 merge 0, 0 delete a, 1 delete b", "_"],
};

for (const [name, [script, wanted]] of Object.entries(CASES)) {
  test(name, async () => {
    const steps = script.split(", ").map((step) => step.split(" "));
    for (const ids of [[1, 3], [3, 1]]) {
      const shown = await play(LAYOUTS.blocks, "abc", ids, () => steps);
      assert.match(shown.children.map(({ textContent }) => textContent || "_").join(""), new RegExp(`^(${wanted})$`));
    }
  });
}
