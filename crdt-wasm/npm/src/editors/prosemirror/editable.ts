import type { EditorState, Plugin, Transaction } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";

/** Asks the props, as `view.editable` is only as new as the last update. */
export const isReadOnly = (view: EditorView): boolean =>
  Boolean(view.someProp?.("editable", (isEditable) => isEditable(view.state) === false));

/**
 * Whether a plugin changes the document of a view that is not editable, as by adding a last paragraph or ids. A command of the
 * application is no such repair, and neither is what plugins append to it.
 *
 * One plugin may serve several views, and a filter is not told of its view. So the plugin's state has to be an object that `init` makes
 * and `apply` keeps.
 */
export function isRepairInReadOnlyView(
  tr: Transaction,
  state: EditorState,
  plugin: Plugin,
  views: Iterable<EditorView>,
): boolean {
  const view = tr.docChanged && [...views].find((each) => plugin.getState(each.state) === plugin.getState(state));
  if (!view || !isReadOnly(view)) return false;
  // A filter sees a transaction before it is marked as appended. Its state has then left that of the view already.
  if (state !== view.state) return state.doc === view.state.doc;
  return tr.getMeta("addToHistory") === false && tr.doc.textContent === tr.before.textContent;
}
