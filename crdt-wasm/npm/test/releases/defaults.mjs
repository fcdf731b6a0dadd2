// A rich text whose writer has stored the defaults of its schema, in every place that can hold them.
import { createDoc, t } from "crdt-wasm";
import { blocksOf, nodeOf } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";

import { editor } from "../rich/editor.mjs";
import { dataOf, documentId } from "./sample.mjs";

/** A default that is null goes to `$defaults`, and another one to a key of its own. The top node has both in `$defaults`. */
export const WRITER = { note: null, author: "Ann" };

/** Each node and mark has these attributes, with these defaults. */
function schemaOf(defaults) {
  const attrs = { note: { default: defaults.note }, author: { default: defaults.author } };
  return new Schema({
    nodes: {
      doc: { content: "block+", attrs },
      paragraph: { group: "block", content: "inline*", attrs },
      quote: { group: "block", content: "block+", attrs },
      rule: { group: "block", attrs },
      table: { group: "block", content: "row+", tableRole: "table", attrs },
      row: { content: "cell+", tableRole: "row", attrs },
      cell: { content: "block+", tableRole: "cell", attrs },
      mention: { group: "inline", inline: true, attrs },
      text: { group: "inline" },
    },
    marks: { link: { attrs }, comment: { attrs, excludes: "" } },
  });
}

function blocksIn(schema) {
  const node = (type, ...content) => schema.node(type, null, content);
  const marks = [schema.mark("link"), schema.mark("comment")];
  const paragraph = node("paragraph", schema.text("tea", marks), node("mention").mark(marks));
  const annotated = schema.node("paragraph", { note: "set", author: null }, schema.text("milk"));
  return [paragraph, annotated, node("quote", paragraph), node("rule"), node("table", node("row", node("cell", paragraph)))];
}

const open = (initial) => createDoc({ schema: { body: t.richText() }, documentId, initial });

/** Writes the text once through an editor, and once with `blocksOf`. Returns the bytes of each, with the document that was written. */
export async function writeDefaults() {
  const schema = schemaOf(WRITER);
  const view = await editor(open(), schema);
  view.dispatch(view.state.tr.insertText("first"));
  view.dispatch(view.state.tr.insert(view.state.doc.content.size, blocksIn(schema)));

  const assigned = open();
  assigned.root.body.assign(blocksOf(view.state.doc));

  const sampleOf = (doc) => ({ bytes: doc.encode().toBase64(), data: dataOf(doc), node: view.state.doc.toJSON() });
  return { editor: sampleOf(view.doc), blocksOf: sampleOf(assigned) };
}

/** The data of such bytes, and the document that a reader with these defaults sees. */
export function readDefaults(bytes, defaults) {
  const doc = open(bytes);
  return { data: dataOf(doc), node: JSON.parse(JSON.stringify(nodeOf(doc.root.body, schemaOf(defaults)))) };
}
