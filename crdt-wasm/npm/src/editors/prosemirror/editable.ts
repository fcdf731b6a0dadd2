import type { EditorState, Plugin } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";

/** Asks the props, as `view.editable` is only as new as the last update. */
export const isReadOnly = (view: EditorView): boolean =>
  Boolean(view.someProp?.("editable", (isEditable) => isEditable(view.state) === false));

/**
 * Whether a state belongs to a view that is not editable. One plugin may serve several views, and a filter is not told of its view.
 * So the plugin's state has to be an object that `init` makes and `apply` keeps.
 */
export function isInReadOnlyView(plugin: Plugin, state: EditorState, views: Iterable<EditorView>): boolean {
  for (const view of views) if (plugin.getState(view.state) === plugin.getState(state)) return isReadOnly(view);
  return false;
}
