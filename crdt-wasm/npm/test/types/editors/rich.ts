// The bindings of rich text take the real editors.
import { Editor } from "@tiptap/core";
import { createDoc, createSeed, openPresence, t } from "crdt-wasm";
import { blocksOf, nodeOf } from "crdt-wasm/prosemirror-rich";
import { bindQuill, blocksOfDelta } from "crdt-wasm/quill";
import { Collaboration } from "crdt-wasm/tiptap";
import Quill from "quill";

const schema = { body: t.richText(), pages: t.wholeMap(t.richText()) };
const doc = createDoc({ schema });
const { body } = doc.root;

const editor = new Editor({ extensions: [Collaboration.configure({ field: body, presence: openPresence(doc), user: { name: "Ada" } })] });
editor.commands.undo();
const quill = new Quill("#editor");
bindQuill(body, quill, { history: doc.undo() });

createSeed(schema, { body: blocksOf(nodeOf(body, editor.schema)), pages: { a: "plain", b: blocksOfDelta(quill.getContents().ops), c: body.snapshot() } });
// @ts-expect-error The type of a block is one of its attributes.
body.assign([{ type: "heading" }]);
