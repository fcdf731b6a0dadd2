import { type Command, type EditorState, Plugin, PluginKey } from "prosemirror-state";
import type { EditorView } from "prosemirror-view";
import { soon } from "../../base/host.js";
import type { RichTextField } from "../../fields/rich/field.js";
import { isRepairInReadOnlyView } from "../prosemirror/editable.js";
import { Binding, type Causes, REMOTE, restrain, selectionsBefore } from "./binding.js";
import { clipboardProps } from "./clipboard.js";
import { adaptPlugins } from "./places.js";
import { Renderer } from "./render.js";
import { checkField, type RichOptions } from "./session.js";

const key = new PluginKey("crdt-wasm/rich");
const closing = new Set<() => unknown>();
const bindings = new WeakMap<Plugin, Map<EditorView, Binding>>();

/** Commands may come without their view. */
export function bindingOf(state: EditorState, view?: EditorView): Binding | undefined {
  const all = bindings.get(key.get(state)!);
  return (view && all?.get(view)) ?? all?.values().next().value;
}

/**
 * A ProseMirror plugin that binds an editor to a rich text field. It handles the shortcuts for undo and redo, so leave
 * `prosemirror-history` out.
 *
 * ```ts
 * new EditorView(document.body, { state: EditorState.create({ schema, plugins: [richCollab(doc.root.body)] }) });
 * ```
 *
 * The editor shows the text, whatever it was created with. What its schema does not know stays stored, and is hidden. If the text
 * refuses an edit, the editor takes the edit back, and the error is reported as an uncaught one. While the view is not editable,
 * plugins write nothing by themselves.
 *
 * Creating the state throws `SCHEMA` if the schema has no text block.
 */
export function richCollab(field: RichTextField, options: RichOptions = {}): Plugin {
  checkField(field);
  const [causes, views]: [Causes, Map<EditorView, Binding>] = [new WeakMap(), new Map()];
  const travel = (view: EditorView, way: "undo" | "redo" | undefined) => {
    if (way) views.get(view)?.travel(way);
    return way !== undefined;
  };
  const plugin: Plugin = new Plugin({
    key,
    state: {
      init(_, { schema }) {
        Renderer.of(schema);
        return {};
      },
      apply(tr, identity, before) {
        if (tr.doc !== tr.before) {
          causes.set(tr.doc, tr);
          selectionsBefore.set(tr, before.selection);
        }
        return identity;
      },
    },
    filterTransaction(tr, state) {
      if (!tr.getMeta(REMOTE) && isRepairInReadOnlyView(tr, state, plugin, views.keys())) return false;
      // An undo of prosemirror-history would take along what others have typed inside of its step. Ours runs in its place.
      const foreign: { redo: boolean } | undefined = tr.docChanged ? tr.getMeta("history$") : undefined;
      if (foreign) soon(() => bindingOf(state)?.travel(foreign.redo ? "redo" : "undo"));
      // The state of the application may be ahead of the view. The change is shown again when the view has caught up.
      return !foreign && (!tr.getMeta(REMOTE) || tr.before === state.doc);
    },
    props: {
      ...clipboardProps(),
      handleKeyDown: (view, event) => travel(view, wayOf(event as never)),
      handleDOMEvents: {
        beforeinput(view: EditorView, event: { inputType: string; preventDefault(): void }) {
          if (travel(view, ({ historyUndo: "undo", historyRedo: "redo" } as const)[event.inputType])) event.preventDefault();
        },
      },
    },
    view(view) {
      restrain(view.state.plugins.filter((other) => other !== plugin));
      adaptPlugins(view.state);
      // A view that was destroyed in this task has a history to pass on.
      for (const close of closing) close();
      const binding = views.get(view) ?? new Binding(view, field, options, causes);
      views.set(view, binding);
      binding.update();
      // ProseMirror also ends this view whenever another plugin is added. The history has to outlast that.
      const close = () => (view.isDestroyed || !view.state.plugins.includes(plugin)) && views.delete(view) && binding.close();
      return {
        update: () => binding.update(),
        destroy() {
          close();
          closing.add(close);
          soon(() => closing.delete(close) && close());
        },
      };
    },
  });
  bindings.set(plugin, views);
  return plugin;
}

function wayOf(event: { key: string; keyCode: number; ctrlKey: boolean; metaKey: boolean; altKey: boolean; shiftKey: boolean }): "undo" | "redo" | undefined {
  if (event.ctrlKey === event.metaKey || event.altKey) return undefined;
  // Layouts of other scripts have the shortcuts at the places of the Latin letters.
  const letter = (/^[ -~]/.test(event.key) ? event.key : String.fromCharCode(event.keyCode)).toLowerCase();
  if (letter === "z") return event.shiftKey ? "redo" : "undo";
  return letter === "y" && !event.shiftKey ? "redo" : undefined;
}

const command =
  (way: "undo" | "redo"): Command =>
  (state, dispatch, view) => {
    const binding = bindingOf(state, view);
    const can = binding?.canTravel(way) ?? false;
    if (can && dispatch) binding?.travel(way);
    return can;
  };

/** A command that undoes the user's latest step, and leaves the edits of others. It dispatches through the view. */
export const undo: Command = command("undo");

/** A command that reverts the latest {@link undo}. */
export const redo: Command = command("redo");
