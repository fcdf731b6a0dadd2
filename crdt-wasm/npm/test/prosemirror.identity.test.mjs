// Each pair of concurrent edits of some blocks, against a model in which blocks and wrappers are objects.
import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeOf, undo } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";
import { sinkListItem, splitListItem } from "prosemirror-schema-list";
import { TextSelection } from "prosemirror-state";

import { chance } from "./chance.mjs";
import { meet } from "./help.mjs";
import { eachSeed, editor, holding, replica } from "./rich/editor.mjs";

const attrs = { on: { default: false } };
const basic = { doc: { content: "block+" }, paragraph: { group: "block", content: "inline*", attrs }, text: { group: "inline" } };
const more = { list: { group: "block", content: "task+" }, task: { content: "paragraph block*", attrs }, columns: { group: "block", content: "column{2,}" }, column: { content: "block+", attrs } };
const [older, schema] = [basic, { ...basic, ...more, note: { inline: true, group: "inline", content: "text*" } }].map((nodes) => new Schema({ nodes }));
const node = (type, ...content) => schema.node(type, { on: content[0] === true }, content.filter((it) => typeof it !== "boolean").map((it) => (it.type ? it : schema.text(it))));
const [p, task] = [(text, on = false) => node("paragraph", on, text), (text, on = false, ...rest) => node("task", on, p(text), ...rest)];

/** The position before a letter. */
function find(doc, letter) {
  let found;
  doc.descendants(({ text }, pos) => void (text?.includes(letter) && (found = doc.resolve(pos + text.indexOf(letter)))));
  return found;
}

/** Makes an edit in each editor, and merges. Checks what they show with `check`, in both orders of their ids. */
async function together(start, edits, check, schemas = [schema, schema]) {
  const base = holding(2, start);
  for (const ids of [[1, 3], [3, 1]]) {
    const views = await Promise.all(ids.map((id, at) => editor(replica(id, base), schemas[at])));
    for (const [at, edit] of edits.entries()) await views[at].dispatch(edit(views[at].state.tr, views[at]));
    meet(views[0].doc, views[1].doc);
    const fresh = nodeOf(replica(8, views[0].doc).root.body, schema);
    assert.ok(views.every(({ state }) => state.schema !== schema || state.doc.eq(fresh)), "a new editor differs");
    await check(fresh, views);
    for (const { doc } of views) doc.dispose();
  }
}

const LAYOUTS = {
  paragraphs: [p, (blocks) => blocks],
  tasks: [task, (blocks) => [node("list", ...blocks)]],
  "a column": [p, (blocks) => [node("columns", node("column", p("z")), node("column", true, ...blocks))]],
  "tasks in a column": [task, (blocks) => [node("columns", node("column", p("z")), node("column", true, node("list", ...blocks)))]],
};

for (const [name, [block, around]] of Object.entries(LAYOUTS)) {
  const depth = block === p ? undefined : -1;
  const ACTIONS = {
    toggle: (tr, $at) => tr.setNodeMarkup($at.before(depth), null, { on: !$at.node(depth).attrs.on }),
    remove: (tr, $at) => tr.delete($at.before(depth), $at.after(depth)),
    insert: (tr, $at, own) => tr.insert($at.before(depth), block(own)),
    type: (tr, $at) => tr.insertText("!", $at.pos + 1),
  };
  const edits = Object.keys(ACTIONS).flatMap((action) => ["a", "b"].map((letter) => [action, letter]));
  test(`${name}: a tick stays with its block, and text in its column`, async () => {
    const wrong = [];
    for (const ticked of ["ac", "b"]) {
      for (const pair of edits.flatMap((one, at) => edits.slice(at).map((other) => [one, other]))) {
        const has = (...edit) => pair.some((other) => `${other}` === `${edit}`);
        // The manual's table has this pair.
        const isMiss = name.includes("column") && has("remove", "a") && has("insert", "b");
        const left = [..."abc"].filter((letter) => !has("remove", letter)).concat(pair.flatMap(([action], at) => (action === "insert" ? "xy"[at] : [])));
        const start = node("doc", ...around([..."abc"].map((letter) => block(letter, ticked.includes(letter)))));
        const check = (doc) => {
          const isRight = (letter) => find(doc, letter).node(depth).attrs.on === (ticked.includes(letter) !== has("toggle", letter));
          const columns = doc.firstChild.children.map((column) => `${column.textContent === "z"} ${column.attrs.on}`);
          if ((!isMiss && !left.every(isRight)) || (name.includes("column") && `${columns},${doc.childCount}` !== "true false,false true,1")) wrong.push(`${ticked}: ${pair.join(" ∥ ")}: ${doc}`);
        };
        await together(start, pair.map(([action, letter], at) => (tr) => ACTIONS[action](tr, find(tr.doc, letter), "xy"[at])), async (doc, [view]) => {
          check(doc);
          for (const letter of left) view.dispatch(view.state.tr.insertText("-", find(view.state.doc, letter).pos));
          check(nodeOf(view.doc.root.body, schema));
        });
      }
    }
    assert.deepEqual([...new Set(wrong)], []);
  });

  test(`${name}: two new first blocks each keep their own tick, also one that is set later`, async () => {
    for (const ticked of ["", "a", "x", "ax", "xy"]) {
      const add = (own) => (tr, view) => {
        view.dispatch(ACTIONS.insert(tr, find(tr.doc, "a"), own));
        return ticked.includes(own) ? ACTIONS.toggle(view.state.tr, find(view.state.doc, own)) : view.state.tr;
      };
      await together(node("doc", ...around([block("a", ticked.includes("a"))])), [add("x"), add("y")], (doc) => {
        assert.equal([..."axy"].filter((letter) => find(doc, letter).node(depth).attrs.on).join(""), ticked, `${doc}`);
      });
    }
  });

  test(`${name}: a tick stays when the block above it comes back, and is no conflict`, async () => {
    const page = (...ticks) => node("doc", ...around(ticks.map((on, at) => block("ab"[at], on))));
    for (const [a, b] of [[false, false], [false, true], [true, false], [true, true]]) {
      await together(page(a, b), [(tr) => ACTIONS.remove(tr, find(tr.doc, "a"))], (doc, [mine, theirs]) => {
        theirs.dispatch(ACTIONS.toggle(theirs.state.tr, find(doc, "b")));
        meet(mine.doc, theirs.doc);
        assert.deepEqual(mine.doc.conflicts(), []);
        undo(mine.state, mine.dispatch);
        assert.deepEqual(mine.state.doc.toJSON(), page(a, !b).toJSON());
      });
    }
  });
}

const run = (command, letter) => (tr, view) => {
  view.dispatch(tr.setSelection(TextSelection.create(tr.doc, find(tr.doc, letter).pos + 1)));
  command(view.state, view.dispatch);
  return view.state.tr;
};

test("a new item goes where another has moved its list", async () => {
  const start = node("doc", node("list", task("a"), task("b", false, node("list", task("c"), task("d")))));
  const add = (tr, view) => run(splitListItem(schema.nodes.task), "c")(tr, view).insertText("x");
  await together(start, [run(sinkListItem(schema.nodes.task), "b"), add], (doc) => {
    assert.equal(`${doc}`, `${node("doc", node("list", task("a", false, node("list", task("b", false, node("list", task("c"), task("x"), task("d")))))))}`);
  });
});

test("an older editor leaves the wrappers whole that it does not know", async () => {
  const start = node("doc", node("columns", node("column", true, p("ab"), p("cd")), node("column", true, p("ef"), p("gh"))));
  const remove = (tr, $at) => tr.delete($at.before(), $at.after());
  for (const letter of "aceg") {
    for (const action of [remove, ...[1, 2].map((offset) => (tr, $at) => tr.split($at.pos + offset))]) {
      const edit = (tr) => action(tr, find(tr.doc, letter));
      const wanted = edit((await editor(holding(2, start), schema)).state.tr).doc;
      await together(start, [edit], (doc) => assert.deepEqual(doc.toJSON(), wanted.toJSON()), [older, schema]);
    }
  }
});

test("undo keeps a new block in which another has written, and joins one that was split off", async () => {
  for (const [letter, wanted] of [["a", [p("axb"), p("c")]], ["b", [p("ab"), p("x", true), p("c")]], ["c", [p("ab"), p("c"), p("x", true)]]]) {
    await together(node("doc", p("ab"), p("c")), [(tr) => tr.split(find(tr.doc, letter).pos + 1, 1, [p("x", true)])], (doc, [mine, theirs]) => {
      theirs.dispatch(theirs.state.tr.insertText("x", find(doc, letter).pos + 3));
      meet(mine.doc, theirs.doc);
      undo(mine.state, mine.dispatch);
      assert.deepEqual(mine.state.doc.toJSON(), node("doc", ...wanted).toJSON());
    });
  }
});

test("keys among footnotes, hidden embeds and returns show as in a new editor, and move no other letter", () =>
  eachSeed(7, async (seed) => {
    const below = chance(seed);
    const own = new Schema({ nodes: schema.spec.nodes.addToEnd("image", { inline: true, group: "inline" }), marks: { bold: {} } });
    let code = 0x4e00;
    const word = (length = 1 + below(12)) => String.fromCharCode(...Array.from({ length }, () => code++));
    const note = () => ({ embed: { type: "note", span: true }, rows: [{ cells: [{ blocks: word() }] }] });
    const parts = [note, () => ({ embed: { type: "unknown" } }), () => ({ embed: { type: "image" } }), () => ({ text: `${word()}\r${word()}` }), () => ({ text: word(), marks: { bold: true } })];
    const base = replica(9);
    base.root.body.assign([{ content: Array.from({ length: 12 }, () => [parts[below(5)](), { text: word() }]).flat() }]);
    const views = await Promise.all([1, 2].map((id) => editor(replica(id, base), own)));
    const places = ({ doc }) => {
      const all = new Map();
      doc.descendants(({ text = "" }, pos) => text.split("").forEach((letter, at) => all.set(letter, pos + at)));
      return all;
    };
    for (let round = 0; round < 40; round++) {
      const [here, there] = below(2) ? views : views.toReversed();
      const [{ tr }, before] = [here.state, places(there.state)];
      const pos = [...before.values()][below(before.size)];
      const isOuter = tr.doc.resolve(pos).depth === 1;
      const next = tr.doc.nodeAt(pos + 1);
      const keys = [() => tr.insertText(word(1), pos + below(2)), () => tr.delete(pos, pos + 1 + (next?.isText === false ? next.nodeSize : 0)), () => tr.addMark(pos, pos + 1, own.mark("bold")), () => tr.split(pos), () => tr.insert(pos, own.node("image"))];
      here.dispatch(keys[below(2) ? 0 : below(isOuter ? 5 : 3)]());
      there.doc.merge(here.doc.encode());
      for (const view of [...views, await editor(replica(3, there.doc), own)]) assert.ok(view.state.doc.eq(tr.doc), `round ${round}\n${view.state.doc}\n${tr.doc}`);
      // In a footnote, marking a letter that has the mark makes a step that changes nothing.
      if (tr.doc.eq(tr.before)) continue;
      for (const [letter, is] of places(there.state)) if (before.has(letter)) assert.equal(there.last.mapping.map(before.get(letter)), is, `round ${round}: ${there.last.mapping.maps}\n${tr.before}\n${tr.doc}`);
    }
  }));

test("a join that inserts the second block anew copies no text, and two people can type in one footnote", async () => {
  const type = (text, letter) => (tr) => tr.insertText(text, find(tr.doc, letter).pos);
  await together(node("doc", node("list", task("a")), p("bc")), [(tr) => tr.delete(7, 11).insertText("bc", 4), type("x", "c")], (doc) => assert.equal(doc.textContent, "abxc"));
  await together(node("doc", node("paragraph", "a", node("note", "bc"), "d")), [type("x", "b"), type("y", "c")], (doc) => assert.equal(`${doc}`, 'doc(paragraph("a", note("xbyc"), "d"))'));
});
