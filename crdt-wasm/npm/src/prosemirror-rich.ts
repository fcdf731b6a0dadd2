/** Binds ProseMirror to a rich text. */
import type { Node, Schema } from "prosemirror-model";
import { Renderer } from "./editors/rich/render.js";
import { checkField } from "./editors/rich/session.js";
import type { RichTextField } from "./fields/rich/field.js";

export { richCursors } from "./editors/rich/cursors.js";
export { blocksOf } from "./editors/rich/flatten.js";
export { redo, richCollab, undo } from "./editors/rich/plugin.js";
export type { RichOptions } from "./editors/rich/session.js";
export type { User } from "./editors/selections.js";

/** The document that an editor with this schema shows of a rich text. It needs no browser, so a server can make HTML of it. */
export function nodeOf(field: RichTextField, schema: Schema): Node {
  checkField(field);
  return Renderer.of(schema).flow(field.cache.now());
}
