// The binding for ProseMirror without a browser: steps of every shape, and schemas that it refuses.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { collab } from "crdt-wasm/prosemirror";
import { closeHistory, history, redo, undo } from "prosemirror-history";
import { Schema } from "prosemirror-model";
import { EditorState, Plugin, TextSelection } from "prosemirror-state";

import { chance, SEED } from "./chance.mjs";
import { meet } from "./help.mjs";

const nodes = { doc: { content: "paragraph+" }, paragraph: { content: "text*" }, text: {} };
const schema = new Schema({ nodes });
const make = () => createDoc({ schema: { body: t.text() }, documentId: "paragraphs" });

/** As much of a view as the binding uses. */
function editor(doc = make(), others = []) {
  const plugin = collab(doc.root.body);
  const view = {
    doc,
    state: EditorState.create({ schema, plugins: [...others, plugin] }),
    lines: () => view.state.doc.children.map(({ textContent }) => textContent),
    dispatch: (tr) => view.updateState(view.state.apply(tr)),
    updateState(state) {
      view.state = state;
      binding.update(view);
    },
  };
  const binding = plugin.spec.view(view);
  return view;
}

test("after any steps and merges, the paragraphs are the lines of the text", () => {
  let seed = 1 + SEED;
  const below = (end) => (seed = (seed * 48_271) % 0x7fffffff) % end;
  const range = ({ doc }) => [0, 0].map(() => below(doc.content.size + 1)).sort((a, b) => a - b);
  const moves = [
    (tr) => tr.insertText(["a", "aab", "b\na", "\n\n", "word"][below(5)], range(tr)[below(2)]),
    (tr) => tr.insert(range(tr)[below(2)], schema.node("paragraph")),
    (tr) => tr.replace(...range(tr), tr.doc.slice(...range(tr))),
    (tr) => tr.delete(...range(tr)),
    (tr) => tr.setNodeMarkup(0, schema.nodes.paragraph),
  ];
  const views = [editor(), editor()];
  for (let round = 0; round < 2_000; round++) {
    const view = views[below(2)];
    const { tr } = view.state;
    for (let steps = below(3); steps >= 0; steps--) moves[below(moves.length)](tr);
    view.dispatch(tr);
    if (below(4) === 0) meet(views[0].doc, views[1].doc);
    for (const { doc, lines } of views) assert.deepEqual(lines(), `${doc.root.body}`.split("\n"), `round ${round}`);
  }
});

test("two people split one paragraph while one types in its end: nothing is doubled or left behind", async () => {
  const [a, doc] = [editor(), make()];
  a.dispatch(a.state.tr.insertText("onetwothree"));
  meet(a.doc, doc);
  // An editor takes over a text that is there already.
  const b = await editor(doc);
  a.dispatch(a.state.tr.split(4));
  b.dispatch(b.state.tr.insertText("!", 12).split(7));
  meet(a.doc, b.doc);
  for (const { lines } of [a, b]) assert.deepEqual(lines(), ["one", "two", "three!"]);
});

test("a schema is refused if it allows what is not shared, or forbids what others can type", () => {
  const refuses = (spec, message) =>
    assert.throws(() => EditorState.create({ schema: new Schema(spec), plugins: [collab(make().root.body)] }), { code: "SCHEMA", message });
  refuses({ nodes: { ...nodes, image: {} }, marks: { bold: {} } }, /remove bold, image from/);
  refuses({ nodes: { ...nodes, paragraph: { content: "text*", attrs: { align: { default: null } } } } }, /paragraph\.align/);
  refuses({ nodes: { ...nodes, doc: { content: "paragraph" } } }, /must be "paragraph\+"/);
});

test("an edit of each of many lines comes as one step", () => {
  const [view, other] = [editor(), make()];
  other.root.body.insert(0, "ab\n".repeat(1_000));
  view.doc.merge(other.encode());
  for (let line = 0; line < 1_000; line++) other.root.body.splice(3 * line, 1, "c");
  const [{ dispatch }, steps] = [view, []];
  view.dispatch = (tr) => (steps.push(...tr.steps), dispatch(tr));
  view.doc.merge(other.encode());
  assert.deepEqual([steps.length, view.lines().join("\n")], [1, "cb\n".repeat(1_000)]);
});

test("a text that is longer than a filter allows is shown", async () => {
  const doc = make();
  doc.root.body.insert(0, "more than twelve letters");
  const view = await editor(doc, [new Plugin({ filterTransaction: (tr) => tr.doc.textContent.length <= 12 })]);
  view.dispatch(view.state.tr.insertText("!"));
  assert.deepEqual(view.lines(), ["more than twelve letters"]);
});

test("a view may get its states late", async () => {
  const view = editor();
  const { body } = view.doc.root;
  let { state } = view;
  view.dispatch = (tr) => (state = state.apply(tr));
  const draw = async () => {
    while (view.state !== state) await view.updateState(state);
  };
  body.insert(0, "one");
  body.insert(3, " two");
  await draw();
  view.dispatch(state.tr.insertText("!", 8));
  body.insert(0, "> ");
  await draw();
  assert.deepEqual([view.lines(), `${body}`], [["> one two!"], "> one two!"]);
});

test("in a view that drops what others did, an edit hits what its user saw", () => {
  const view = editor();
  const [{ dispatch }, { body }] = [view, view.doc.root];
  body.insert(0, "keep drop");
  view.dispatch = () => {};
  body.apply([{ insert: "> " }, { retain: 7 }, { insert: "THEIRS" }]);
  dispatch(view.state.tr.delete(6, 10));
  assert.equal(`${body}`, "> keep THEIRS");
});

test("after any edits, undos and redos, to undo all leaves exactly what others wrote", () => {
  for (let seed = 1; seed <= 25; seed++) {
    const [view, below] = [editor(make(), [history({ newGroupDelay: 1e9 })]), chance(seed)];
    const { body } = view.doc.root;
    const range = () => [0, 0].map(() => below(view.state.doc.content.size + 1)).sort((a, b) => a - b);
    let theirs = 0;
    const moves = [
      () => view.dispatch(view.state.tr.insertText(["a", "aab", "b\na", "a\r\n\r"][below(4)], range()[below(2)])),
      () => view.dispatch(view.state.tr.replaceWith(...range(), schema.node("paragraph", null, schema.text("ab")))),
      () => view.dispatch(view.state.tr.delete(...range())),
      () => view.dispatch(closeHistory(view.state.tr)),
      () => undo(view.state, view.dispatch),
      () => redo(view.state, view.dispatch),
      () => body.insert(below(body.length + 1), String.fromCharCode(0x4e00 + theirs++)),
    ];
    for (let step = 0; step < 50; step++) {
      moves[below(moves.length)]();
      assert.equal(view.lines().join("\n"), `${body}`, `seed ${seed}`);
    }
    while (undo(view.state, view.dispatch));
    const wanted = Array.from({ length: theirs }, (_, at) => String.fromCharCode(0x4e00 + at));
    assert.deepEqual(Array.from(`${body}`).sort(), wanted, `seed ${seed}`);
  }
});

test("after an undo, the caret is not inside an emoji that others typed", async () => {
  const doc = make();
  const { body } = doc.root;
  body.insert(0, "a");
  const view = await editor(doc, [history({ newGroupDelay: 1e9 })]);
  view.dispatch(view.state.tr.insertText("😀"));
  view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, 1, 4)));
  view.dispatch(view.state.tr.insertText("😀"));
  body.insert(2, "😁");
  undo(view.state, view.dispatch);
  view.dispatch(view.state.tr.insertText("!"));
  assert.deepEqual([view.lines(), `${body}`], [["a!😁"], "a!😁"]);
});

test("a plugin that trims the document deletes nothing in answer to others", async () => {
  const doc = make();
  doc.root.body.insert(0, "too long");
  const trim = new Plugin({ appendTransaction: (_, __, { tr }) => (tr.doc.textContent.length > 3 ? tr.delete(4, tr.doc.content.size - 1) : null) });
  const view = await editor(doc, [trim]);
  assert.deepEqual([view.lines(), `${doc.root.body}`], [["too long"], "too long"]);
  view.dispatch(view.state.tr.insertText("!", 1));
  assert.equal(`${doc.root.body}`, "!to");
});
