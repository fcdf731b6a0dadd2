/** Binds TipTap to a rich text. */
import { type CommandProps, Extension } from "@tiptap/core";
import type { Command } from "prosemirror-state";
import type { Value } from "./base/values.js";
import type { Presence } from "./document/presence.js";
import { Renderer } from "./editors/rich/render.js";
import type { RichTextField } from "./fields/rich/field.js";
import { nodeOf, redo, richCollab, richCursors, type RichOptions, undo, type User } from "./prosemirror-rich.js";

export { isRemote } from "./prosemirror-rich.js";

/** Options of {@link Collaboration}. */
export interface CollaborationOptions extends RichOptions {
  /** The text. It is required. */
  readonly field: RichTextField;
  /** With it, editors show each other their cursors. */
  readonly presence?: Presence<Value> | undefined;
  /** What others see beside this editor's cursor. */
  readonly user?: User | undefined;
}

declare module "@tiptap/core" {
  interface Commands<ReturnType> {
    crdtWasm: {
      /** Takes back the user's latest step, and nothing of others. */
      undo: () => ReturnType;
      /** Takes back the latest undo. */
      redo: () => ReturnType;
    };
  }
}

/** The binding dispatches the change, so the transaction of the chain is out of date. */
const chained = (command: Command) => () => ({ tr, editor, dispatch }: CommandProps) => {
  tr.setMeta("preventDispatch", true);
  return command(editor.state, dispatch, editor.view);
};

/**
 * A TipTap extension that binds an editor to a rich text field, with undo and remote cursors; see `richCollab`.
 *
 * ```ts
 * new Editor({ extensions: [StarterKit.configure({ undoRedo: false }), Collaboration.configure({ field: doc.root.body })] });
 * ```
 */
export const Collaboration: Extension<CollaborationOptions> = Extension.create<CollaborationOptions>({
  name: "crdtWasm",
  priority: 1_000,
  addOptions: () => ({}) as CollaborationOptions,
  // So the editor has the text from its first moment.
  onBeforeCreate() {
    const { options, schema, extensionManager: { nodeViews, markViews } } = this.editor;
    Renderer.noteIds(schema, this.editor);
    options.content = nodeOf(this.options.field, schema, { nodeViews: { ...nodeViews, ...markViews } }).toJSON();
  },
  // The commands of the last extension count. So these replace those of a history that was left on.
  addExtensions: () => [Extension.create({ name: "crdtWasmHistory", priority: 1, addCommands: () => ({ undo: chained(undo), redo: chained(redo) }) })],
  addProseMirrorPlugins() {
    const { field, presence, user = { name: "" } } = this.options;
    return [richCollab(field, this.options), ...(presence ? [richCursors(field, presence, user)] : [])];
  },
});
