// Keeps the selection with each undo step. It is stored as anchors, so it stays with its text while others edit.
import type { Node } from "prosemirror-model";
import { type Selection, TextSelection } from "prosemirror-state";
import type { RichTextField } from "../../fields/rich/field.js";
import { flowIn, offsetAt, positionAt } from "./positions.js";
import type { SavedSelection } from "./session.js";

/** Anchors a selection of text within one flow. `rendered` must show the present moment of the field. */
export function anchorSelection(
  field: RichTextField,
  rendered: Node,
  selection: Selection,
): SavedSelection | undefined {
  if (!(selection instanceof TextSelection)) return undefined;
  const root = field.cache.now();
  const anchor = offsetAt(root, rendered, selection.anchor);
  const head = offsetAt(root, rendered, selection.head);
  if (!anchor || anchor.flow !== head?.flow) return undefined;

  // Each end sticks to the selected text, and a caret to the text before it.
  const text = field.inFlow(head.flow.id);
  return {
    flow: head.flow.id,
    anchor: text.anchor(anchor.offset, anchor.offset < head.offset ? "after" : "before"),
    head: text.anchor(head.offset, head.offset < anchor.offset ? "after" : "before"),
  };
}

/** Returns where a saved selection is now in `doc`, which equals `rendered`, unless its text is gone or hidden. */
export function resolveSelection(
  field: RichTextField,
  rendered: Node,
  doc: Node,
  saved: SavedSelection,
): Selection | undefined {
  const flow = flowIn(field.cache.now(), saved.flow);
  if (!flow) return undefined;

  const text = field.inFlow(saved.flow);
  const anchor = positionAt(flow, rendered, text.resolve(saved.anchor));
  const head = positionAt(flow, rendered, text.resolve(saved.head));
  if (anchor === undefined || head === undefined || Math.max(anchor, head) > doc.content.size) return undefined;
  return TextSelection.between(doc.resolve(anchor), doc.resolve(head));
}
