// The binding in real editors, and beside plugins that were written for y-prosemirror.
import { EDITORS, plan, play, PRODUCTS } from "./rich/trials.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { addSuggestionMarks, enableSuggestChanges, suggestChanges, withSuggestChanges } from "@handlewithcare/prosemirror-suggest-changes";
import { Editor, Node } from "@tiptap/core";
import Image from "@tiptap/extension-image";
import UniqueID from "@tiptap/extension-unique-id";
import StarterKit from "@tiptap/starter-kit";
import { createDoc, t } from "crdt-wasm";
import { isRemote, nodeOf, richCollab } from "crdt-wasm/prosemirror-rich";
import { Collaboration } from "crdt-wasm/tiptap";
import { fromYjs } from "crdt-wasm/yjs";
import { undo as foreignUndo } from "prosemirror-history";
import { Schema } from "prosemirror-model";
import { EditorState, Plugin, Selection } from "prosemirror-state";
import { EditorView } from "prosemirror-view";
import { prosemirrorToYDoc } from "y-prosemirror";
import * as Y from "yjs";

import { meet, sleep } from "./help.mjs";
import { author } from "./rich/author.mjs";
import { eachSeed, holding, replica } from "./rich/editor.mjs";

for (const product of Object.keys(EDITORS)) {
  test(`${product}: concurrent commands lose no text, and all editors show one valid document with distinct ids`, () =>
    eachSeed(8, async (seed) => {
      const { faults, log } = await play("crdt-wasm", await plan(product, seed));
      // A move is a copy, so two of them can double a word, or bring a deleted one back.
      assert.deepEqual(faults.filter((kind) => kind !== "doubled" && kind !== "revived"), [], `${faults}\n${log}`);
    }));

  test(`${product} shows and exports what another editor has stored`, () =>
    eachSeed(4, async (seed) => {
      const { body } = holding(1, author(seed).write()).root;
      const editor = await EDITORS[product]([richCollab(body)]);
      await sleep(0);
      editor.view.state.doc.check();
      editor.export();
      assert.deepEqual([...`${body}`].filter((letter) => /\p{L}/u.test(letter) && !editor.view.state.doc.textContent.includes(letter)), []);
      await editor.close();
    }));
}

function tiptap(context, doc, ...more) {
  const editor = new Editor({ extensions: [StarterKit, Image, ...more, Collaboration.configure({ field: doc.root.body })] });
  context.after(() => editor.destroy());
  return editor;
}

test("an editor with UniqueID writes nothing until its user does, and then the id that it showed", async (context) => {
  const doc = replica(1);
  const [before, editor] = [doc.encode(), tiptap(context, doc, UniqueID.configure({ types: ["paragraph"] }))];
  await sleep(5);
  const { id } = editor.state.doc.firstChild.attrs;
  assert.deepEqual([typeof id, doc.encode()], ["string", before]);
  editor.commands.insertContent("a");
  assert.deepEqual(doc.root.body.snapshot()[0].attrs, { id });
});

test("only the user's own deletions are reported as such", async (context) => {
  const [doc, heard] = [replica(1), []];
  doc.root.body.assign(["/a", "/b"].map((src) => ({ content: [{ embed: { type: "image", src } }] })));
  const editor = tiptap(context, doc);
  editor.on("delete", ({ node }) => heard.push(node.attrs.src)).on("update", ({ transaction }) => heard.push(isRemote(transaction)));
  doc.root.body.delete(0, 2);
  editor.commands.deleteRange({ from: 0, to: 1 });
  await sleep(5);
  assert.deepEqual(heard, [true, false, "/b"]);
});

test("undo spares the text of others: through a second history, and after a remount", async (context) => {
  const ways = [
    (editor) => editor.commands.undo(),
    ({ view }) => foreignUndo(view.state, view.dispatch),
    (editor) => [editor.unmount(), editor.mount(document.createElement("div")), editor.commands.undo()],
    (editor, doc) => [editor.destroy(), tiptap(context, doc).commands.undo()],
  ];
  for (const way of ways) {
    const [mine, theirs] = [replica(1), replica(2)];
    const editor = tiptap(context, mine);
    editor.commands.insertContent("hot tea");
    meet(mine, theirs);
    theirs.root.body.insert("\nhot ".length, "black");
    meet(mine, theirs);
    way(editor, mine);
    await sleep(0);
    assert.equal(`${mine.root.body}`, "\nblack", `${way}`);
  }
});

const schema = new Schema({ nodes: { doc: { content: "paragraph+", marks: "_" }, paragraph: { content: "text*", toDOM: () => ["p", 0] }, text: {} }, marks: addSuggestionMarks({}) });
const viewOf = (body, dispatchTransaction) => new EditorView(null, { state: EditorState.create({ schema, plugins: [richCollab(body), suggestChanges()] }), dispatchTransaction });

test("track changes marks the user's edits, and not those of others", async () => {
  const { body } = replica(1).root;
  const view = viewOf(body, withSuggestChanges());
  enableSuggestChanges(view.state, view.dispatch);
  body.insert(0, "tea");
  await view.dispatch(view.state.tr.insertText("s", 4));
  assert.deepEqual([`${view.state.doc}`, `${body}`], ['doc(paragraph("tea", insertion("s")))', "teas"]);
});

test("an application that rewrites edits of others gets an error, and changes nothing", async (context) => {
  const errors = [];
  context.mock.method(globalThis, "queueMicrotask", (f) => Promise.resolve().then(f).catch(({ code }) => errors.push(code)));
  for (const isNew of [true, false]) {
    const { body } = replica(1).root;
    let count = 0;
    const view = viewOf(body, (tr) => count++ < 100 && view.updateState(view.state.apply((isNew ? view.state.tr : tr).insertText("!", 1))));
    body.insert(0, "tea");
    await sleep(0);
    assert.deepEqual([errors.splice(0), count < 100, `${body}`], [["SCHEMA"], true, "tea"]);
  }
});

test("a plugin that puts back what the view drops gets an error, and the tab goes on", async (context) => {
  const errors = [];
  context.mock.method(globalThis, "queueMicrotask", (f) => Promise.resolve().then(f).catch(({ code }) => errors.push(code)));
  const linked = new Schema({ nodes: { doc: { content: "p+" }, p: { content: "text*", attrs: { to: { default: null } }, toDOM: ({ attrs }) => ["a", { href: attrs.to }, 0] }, text: {} } });
  for (const isAtOnce of [true, false]) {
    const { body } = replica(1).root;
    let count = 0;
    const answer = ({ state, dispatch }) => state.doc.firstChild.attrs.to || count++ > 100 || dispatch(state.tr.setNodeAttribute(0, "to", `javascript:a(${isAtOnce && count})`).setMeta("addToHistory", isAtOnce));
    const plugin = new Plugin({ view: () => ({ update: (view) => (isAtOnce ? answer(view) : queueMicrotask(() => answer(view))) }) });
    const view = new EditorView(null, { state: EditorState.create({ schema: linked, plugins: [richCollab(body), plugin] }) });
    body.insert(0, "tea");
    await sleep(0);
    body.insert(3, "s");
    await sleep(0);
    assert.deepEqual([errors.splice(0), count < 100, view.state.doc.textContent], [["SCHEMA", "SCHEMA"], true, "teas"]);
    view.destroy();
  }
});

test("Milkdown keeps the id of a heading that begins like a script", async () => {
  const { body } = replica(1).root;
  const editor = await PRODUCTS.Milkdown([richCollab(body)]);
  editor.load("<h1>JavaScript: first steps</h1>");
  await sleep(0);
  assert.equal(nodeOf(body, editor.view.state.schema).firstChild.attrs.id, "javascript:-first-steps");
  await editor.close();
});

test("a node view of TipTap never gets a script, not even with the first content", (context) => {
  const [doc, seen] = [replica(1), []];
  doc.root.body.insertEmbed(0, "card", { title: "javascript:a()" });
  const addNodeView = () => ({ node }) => (seen.push(node.attrs.title), { dom: document.createElement("a") });
  tiptap(context, doc, Node.create({ name: "card", group: "block", addAttributes: () => ({ title: { default: "" } }), renderHTML: ({ node }) => ["div", node.attrs.title], addNodeView }));
  assert.deepEqual([...new Set(seen)], [""]);
});

test("fromYjs keeps the links of each editor, and nodeOf shows them with the schema of a closed one", async () => {
  for (const [name, open] of Object.entries(PRODUCTS)) {
    const editor = await open([]);
    editor.load('<p><a href="https://a.b/">one</a> <a href="/c" title="JavaScript: more">two</a> <b><a href="mailto:a@b.c">six</a></b></p>');
    const { doc, schema: editorSchema } = editor.view.state;
    await editor.close();
    const [fields, repairs] = [{ body: t.richText() }, []];
    const ydoc = new Y.Doc();
    Y.applyUpdate(ydoc, Y.encodeStateAsUpdate(prosemirrorToYDoc(doc, "body")));
    const { body } = createDoc({ schema: fields, initial: fromYjs(fields, ydoc, { editorSchema, onRepair: (repair) => repairs.push(repair) }) }).root;
    assert.deepEqual([nodeOf(body, editorSchema).toJSON(), repairs], [doc.toJSON(), []], name);
    assert.equal(body.snapshot()[0].content.filter(({ marks }) => marks.link?.href).length, 3, name);
  }
});

test("a schema that parses an attribute as HTML never gets to see a handler", () => {
  const parsed = [];
  const toDOM = ({ attrs }) => (parsed.push(attrs.html), Object.assign(document.createElement("div"), { innerHTML: attrs.html }));
  const attrs = { html: { default: "" }, name: { default: "" } };
  const nodes = { doc: { content: "(p | card | code)+" }, p: { content: "text*" }, text: {}, card: { attrs, toDOM }, code: { attrs, toDOM: (node) => ["pre", node.attrs.html] } };
  const [{ body }, bad] = [replica(1).root, "<img src=x onerror=a()>"];
  for (const [type, html] of [["card", bad], ["card", "<b>fine</b>"], ["code", bad]]) body.insertEmbed(body.length, type, { html, name: "javascript:a()" });
  assert.deepEqual(nodeOf(body, new Schema({ nodes })).children.map((node) => node.attrs.html), ["", "<b>fine</b>", bad]);
  assert.ok(!parsed.includes(bad));
});

test("BlockNote: two people press Enter at the top, and each block has its own id and type", async () => {
  const docs = [replica(1), replica(2)];
  const editors = docs.map((doc) => PRODUCTS.BlockNote([richCollab(doc.root.body)]));
  editors[0].load("<h1>title</h1><p>text</p>");
  meet(...docs);
  const ids = editors[0].export().map(({ id }) => id);
  for (const { view, export: blocks } of editors) {
    view.dispatch(view.state.tr.setSelection(Selection.atStart(view.state.doc)));
    view.someProp("handleKeyDown", (handle) => handle(view, new KeyboardEvent("keydown", { key: "Enter" })));
    ids.push(...blocks().map(({ id }) => id));
  }
  meet(...docs);
  for (const editor of editors) {
    assert.deepEqual(editor.export().map(({ id }) => id).sort(), [...new Set(ids)].sort());
    editor.close();
  }
});
