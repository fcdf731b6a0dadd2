// An editor shows what the writer stored, whatever its own defaults are. What it hides for safety stays stored.
import { PRODUCTS } from "./rich/products.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { nodeOf, richCollab } from "crdt-wasm/prosemirror-rich";
import { bindQuill } from "crdt-wasm/quill";
import { Schema } from "prosemirror-model";
import { EditorState, NodeSelection, Plugin } from "prosemirror-state";
import { EditorView } from "prosemirror-view";
import Quill from "quill";

import { meet, sleep } from "./help.mjs";
import { editor, replica } from "./rich/editor.mjs";

const SVG = `data:image/svg+xml;base64,${btoa('<svg xmlns="http://www.w3.org/2000/svg"><circle r="9"/></svg>')}`;
const PAGE = "data:text/html,<p>Hello";

/** Each node and mark has an `author`, whose default is the user. */
function schemaOf(user) {
  const attrs = { author: { default: user } };
  const media = { group: "block", attrs: { ...attrs, src: { default: null } } };
  return new Schema({
    nodes: {
      doc: { content: "block+", attrs },
      paragraph: { group: "block", content: "text*", attrs, toDOM: () => ["p", 0] },
      quote: { group: "block", content: "block+", attrs },
      image: { ...media, parseDOM: [{ tag: "img[src]" }], toDOM: (node) => ["img", { src: node.attrs.src }] },
      linkedImage: { ...media, toDOM: ({ attrs: { src } }) => ["a", { href: src }, ["img", { src }]] },
      frame: { ...media, toDOM: (node) => ["iframe", { src: node.attrs.src }] },
      figure: { ...media, content: "text*", toDOM: (node) => ["figure", ["embed", { src: node.attrs.src }], ["p", 0]] },
      table: { group: "block", content: "row+", tableRole: "table", attrs },
      row: { content: "cell+", tableRole: "row", attrs },
      cell: { content: "block+", tableRole: "cell", attrs },
      text: {},
    },
    marks: {
      bold: {},
      comment: { attrs, excludes: "" },
      link: { attrs: { ...attrs, href: {}, target: { default: user } }, toDOM: (mark) => ["a", { href: mark.attrs.href }] },
    },
  });
}

async function editorOf(blocks, plugins) {
  const doc = replica(1);
  doc.root.body.assign(blocks);
  return editor(doc, schemaOf("Bob"), plugins);
}

function quillOf(context, blocks) {
  const { body } = replica(1).root;
  body.assign(blocks);
  const quill = new Quill(document.body.appendChild(document.createElement("div")));
  context.after(bindQuill(body, quill));
  return { body, quill };
}

for (const writer of ["Ann", null]) {
  test(`each kind of node and mark keeps the default ${writer} of its writer`, async () => {
    const schema = schemaOf(writer);
    const view = await editor(replica(1), schema);
    const node = (type, ...content) => schema.node(type, null, content);
    const paragraph = node("paragraph", schema.text("tea", [schema.mark("comment"), schema.mark("link", { href: "/" })]));
    view.dispatch(view.state.tr.insertText("first"));
    const table = node("table", node("row", node("cell", paragraph)));
    view.dispatch(view.state.tr.insert(view.state.doc.content.size, [node("quote", paragraph), node("image"), table]));

    const reader = await editor(replica(2, view.doc), schemaOf("Bob"));
    assert.deepEqual(reader.state.doc.toJSON(), view.state.doc.toJSON());
    const written = view.doc.root.body.snapshot()[0].attrs;
    reader.dispatch(reader.state.tr.split(3));
    assert.deepEqual(reader.doc.root.body.snapshot()[0].attrs, written);
  });
}

test("a value that is set back to null stays null, and a snapshot has no value for it", async () => {
  const view = await editor(replica(1), schemaOf(null));
  view.dispatch(view.state.tr.insertText("tea"));
  for (const author of ["Eve", null]) {
    view.dispatch(view.state.tr.setNodeAttribute(0, "author", author).setDocAttribute("author", author));
    const read = nodeOf(view.doc.root.body, schemaOf("Bob"));
    assert.deepEqual([read.attrs.author, read.firstChild.attrs.author], [author, author]);
    assert.equal(view.doc.root.body.snapshot()[0].attrs.author, author ?? undefined);
  }
});

test("the defaults of the top node give way to a value that is set concurrently", async () => {
  for (const ids of [[1, 2], [2, 1]]) {
    const [ann, bob] = await Promise.all(ids.map((id) => editor(replica(id), schemaOf("nobody"))));
    ann.dispatch(ann.state.tr.setDocAttribute("author", "Ann"));
    bob.dispatch(bob.state.tr.insertText("tea"));
    meet(ann.doc, bob.doc);
    assert.equal(bob.state.doc.attrs.author, "Ann");
  }
});

test("typing and marking write no default into content that was stored without it", async () => {
  const marks = { link: { href: "/tea" }, "comment:{}": true };
  const view = await editorOf([{ content: [{ text: "tea", marks }] }]);
  view.dispatch(view.state.tr.insertText("e", 2));
  view.dispatch(view.state.tr.addMark(1, 5, view.state.schema.mark("bold")));
  view.dispatch(view.state.tr.split(5));

  assert.deepEqual(view.doc.root.body.snapshot(), [
    { attrs: {}, content: [{ text: "teea", marks: { ...marks, bold: true } }] },
    { attrs: { author: "Bob" }, content: [] },
  ]);
});

test("an SVG shows only as the source of an img, also in a node view", async () => {
  const blocks = ["image", "linkedImage", "frame"].map((type) => ({ content: [{ embed: { type, src: SVG } }] }));
  for (const nodeViews of [{}, { image() {} }]) {
    const { state } = await editorOf(blocks, [new Plugin({ props: { nodeViews } })]);
    const sources = Object.fromEntries(state.doc.children.map(({ type, attrs }) => [type.name, attrs.src]));
    assert.deepEqual(sources, { image: SVG, linkedImage: null, frame: null });
  }
});

test("BlockNote shows an SVG in an image block, and not as a file", async () => {
  const docs = [replica(1), replica(2)];
  const [ann, bob] = docs.map((doc) => PRODUCTS.BlockNote([richCollab(doc.root.body)]));
  await sleep(0);
  const blocks = ["image", "file"].map((type) => ({ type, props: { url: SVG } }));
  ann.editor.replaceBlocks(ann.editor.document, blocks);
  meet(...docs);
  await sleep(0);
  assert.deepEqual(bob.editor.document.slice(0, blocks.length).map(({ props }) => props.url), [SVG, ""]);
  assert.equal(bob.view.dom.querySelector("img").getAttribute("src"), SVG);
  for (const { close } of [ann, bob]) close();
});

test("an image block in BlockNote's form gets no SVG if it has no preview, as it is then exported as a link", () => {
  const toDOM = ({ attrs }) => ["div", { "data-content-type": "image", "data-file-block": "", "data-url": attrs.url, "data-show-preview": `${attrs.showPreview}` }];
  const image = { attrs: { url: { default: "" }, showPreview: { default: true } }, toDOM };
  const schema = new Schema({ nodes: { doc: { content: "(paragraph | image)+" }, paragraph: { content: "text*" }, image, text: {} } });
  const { body } = replica(1).root;
  body.assign([true, false].map((showPreview) => ({ content: [{ embed: { type: "image", url: SVG, showPreview } }] })));
  assert.deepEqual(nodeOf(body, schema).children.map(({ attrs }) => attrs.url), [SVG, ""]);
});

test("Quill shows an SVG as an image, and not as a video", (context) => {
  const content = ["image", "video"].map((type) => ({ embed: { type, src: SVG } }));
  const { quill } = quillOf(context, [{ content }]);
  assert.deepEqual(quill.getContents().ops, [{ insert: { image: SVG } }, { insert: "\n" }]);
});

test("Quill keeps the attributes of a link that it does not show, when the user types in it", async (context) => {
  const marks = { link: { href: "/tea", target: "_blank" } };
  const { body, quill } = quillOf(context, [{ content: [{ text: "tea", marks }] }]);
  quill.insertText(1, "e", { link: "/tea" });
  await sleep(0);
  assert.deepEqual(body.snapshot()[0].content, [{ text: "teea", marks }]);
});

const remove = ({ tr, doc }) => tr.delete(0, doc.firstChild.nodeSize);
const append = (tr, node) => tr.insert(tr.doc.content.size, node);
const drag = (view) => view.dispatch(append(remove(view.state), view.state.doc.firstChild));
const EDITS = {
  "a drag": drag,
  "a change of another attribute and a drag"(view) {
    view.dispatch(view.state.tr.setNodeAttribute(0, "author", "Eve"));
    drag(view);
  },
  "a move by way of JSON"({ state, dispatch }) {
    dispatch(append(remove(state), state.schema.nodeFromJSON(state.doc.firstChild.toJSON())));
  },
  "a move in two edits"(view) {
    const node = view.state.doc.firstChild;
    view.dispatch(remove(view.state));
    view.dispatch(append(view.state.tr, node));
  },
};
const HOLDERS = {
  "an embed": { content: [{ embed: { type: "frame", src: PAGE } }] },
  "a block": { attrs: { type: "figure", src: PAGE }, content: [{ text: "caption" }] },
};

for (const [holder, block] of Object.entries(HOLDERS)) {
  for (const [name, edit] of Object.entries(EDITS)) {
    test(`the hidden source of ${holder} outlasts ${name}`, async () => {
      const view = await editorOf([block, { content: [{ text: "tea" }] }]);
      edit(view);
      await sleep(0);
      const { attrs, content } = view.doc.root.body.snapshot().at(-1);
      assert.equal((content[0].embed ?? attrs).src, PAGE);
      assert.equal(view.state.doc.lastChild.attrs.src, null);
    });
  }
}

test("a hidden source outlasts cut and paste, and other HTML does not get it", async (context) => {
  const { body } = replica(1).root;
  body.assign([{ content: [{ embed: { type: "image", src: PAGE } }] }, { content: "tea" }]);
  const state = EditorState.create({ schema: schemaOf("Bob"), plugins: [richCollab(body)] });
  const view = new EditorView(document.createElement("div"), { state, handleScrollToSelection: () => true });
  context.after(() => view.destroy());
  const sources = () => body.snapshot().flatMap(({ content }) => content.flatMap(({ embed }) => embed?.src ?? []));
  await sleep(0);

  view.dispatch(view.state.tr.setSelection(NodeSelection.create(view.state.doc, 0)));
  const { dom } = view.serializeForClipboard(view.state.selection.content());
  view.dispatch(view.state.tr.deleteSelection());
  view.pasteHTML("<img src='/other'>", {});
  assert.deepEqual(sources(), []);
  view.pasteHTML(`<meta charset="utf-8">${dom.innerHTML}`, {});
  assert.deepEqual(sources(), [PAGE]);
});

test("a hidden link outlasts another mark on its text", async () => {
  const link = { href: PAGE };
  const view = await editorOf([{ content: [{ text: "tea", marks: { link } }] }]);
  view.dispatch(view.state.tr.addMark(0, 5, view.state.schema.mark("bold")));
  assert.deepEqual(view.doc.root.body.snapshot()[0].content, [{ text: "tea", marks: { link, bold: true } }]);
});
