// Runs in the page: TipTap and Quill, set up as an application would.
import { Editor } from "@tiptap/core";
import Image from "@tiptap/extension-image";
import { TaskItem, TaskList } from "@tiptap/extension-list";
import Mention from "@tiptap/extension-mention";
import { TableKit } from "@tiptap/extension-table";
import StarterKit from "@tiptap/starter-kit";
import { bindQuill } from "crdt-wasm/quill";
import { Collaboration } from "crdt-wasm/tiptap";
import Quill from "quill";

export { connect } from "crdt-wasm";
export { messagePort } from "crdt-wasm/connect";
export { chance } from "../../chance.mjs";

const inside = (parent) => parent.appendChild(document.createElement("div"));

export function openTiptap(parent, options) {
  const extensions = [StarterKit.configure({ undoRedo: false }), TaskList, TaskItem, TableKit, Image, Mention, Collaboration.configure(options)];
  return new Editor({ element: inside(parent), extensions, editorProps: { attributes: { style: "white-space: pre" } } });
}

export function openQuill(parent, field, options) {
  const quill = new Quill(inside(parent));
  quill.root.style.whiteSpace = "pre";
  return [quill, bindQuill(field, quill, options)];
}
