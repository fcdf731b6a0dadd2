// Real editors with their own schemas and commands. Each takes a binding as plugins of ProseMirror.
import "./dom.mjs";

import { BlockNoteEditor, createExtension } from "@blocknote/core";
import * as milkdown from "@milkdown/kit/core";
import { commonmark } from "@milkdown/kit/preset/commonmark";
import { gfm } from "@milkdown/kit/preset/gfm";
import { $prose, callCommand } from "@milkdown/kit/utils";
import { Editor, Extension } from "@tiptap/core";
import { TaskItem, TaskList } from "@tiptap/extension-list";
import { TableKit } from "@tiptap/extension-table";
import StarterKit from "@tiptap/starter-kit";
import { DOMParser } from "prosemirror-model";
import { addColumnAfter, addRowAfter } from "prosemirror-tables";

function load({ state, dispatch }, html) {
  const { content } = DOMParser.fromSchema(state.schema).parse(Object.assign(document.createElement("div"), { innerHTML: html }));
  dispatch(state.tr.replaceWith(0, state.doc.content.size, content));
}

/** Ticks or unticks the innermost task at the caret. */
function tick({ state, dispatch }) {
  const { $from } = state.selection;
  for (let depth = $from.depth; depth > 0; depth--) {
    const { attrs } = $from.node(depth);
    if (typeof attrs.checked === "boolean") return dispatch(state.tr.setNodeMarkup($from.before(depth), null, { ...attrs, checked: !attrs.checked }));
  }
}

const shared = (view) => ({ view, load: (html) => load(view, html), tick: () => tick(view), addRow: () => addRowAfter(view.state, view.dispatch), addColumn: () => addColumnAfter(view.state, view.dispatch) });

export const PRODUCTS = {
  TipTap(plugins, extensions = []) {
    const binding = Extension.create({ priority: 1_000, addProseMirrorPlugins: () => plugins });
    const editor = new Editor({ injectCSS: false, extensions: [StarterKit.configure({ undoRedo: false }), TableKit, TaskList, TaskItem.configure({ nested: true }), ...extensions, binding] });
    const run = (name, ...rest) => () => editor.commands[name](...rest);
    return {
      ...shared(editor.view),
      editor,
      bold: run("toggleBold"),
      italic: run("toggleItalic"),
      link: run("setLink", { href: "/b" }),
      heading: run("toggleHeading", { level: 2 }),
      bullets: run("toggleBulletList"),
      numbers: run("toggleOrderedList"),
      tasks: run("toggleTaskList"),
      quote: run("toggleBlockquote"),
      code: run("toggleCodeBlock"),
      rule: run("setHorizontalRule"),
      export: () => editor.getHTML(),
      close: () => editor.destroy(),
    };
  },

  BlockNote(plugins) {
    const editor = BlockNoteEditor.create({ disableExtensions: ["history"], extensions: [createExtension({ key: "shared", prosemirrorPlugins: plugins })] });
    const element = document.body.appendChild(document.createElement("div"));
    editor.mount(element);
    const retype = (type) => () => editor.updateBlock(editor.getTextCursorPosition().block, { type });
    return {
      ...shared(editor.prosemirrorView),
      editor,
      load: (html) => editor.replaceBlocks(editor.document, editor.tryParseHTMLToBlocks(html)),
      bold: () => editor.toggleStyles({ bold: true }),
      italic: () => editor.toggleStyles({ italic: true }),
      link: () => editor.createLink("/b"),
      heading: retype("heading"),
      bullets: retype("bulletListItem"),
      numbers: retype("numberedListItem"),
      tasks: retype("checkListItem"),
      quote: retype("quote"),
      code: retype("codeBlock"),
      rule: () => editor.insertBlocks([{ type: "divider" }], editor.getTextCursorPosition().block, "after"),
      export: () => editor.document,
      close() {
        editor.unmount();
        element.remove();
      },
    };
  },

  async Milkdown(plugins) {
    const editor = await milkdown.Editor.make().use(commonmark).use(gfm).use(plugins.map((plugin) => $prose(() => plugin))).create();
    const [view, run] = [editor.ctx.get(milkdown.editorViewCtx), (name, payload) => () => editor.action(callCommand(name, payload))];
    return {
      ...shared(view),
      bold: run("ToggleStrong"),
      italic: run("ToggleEmphasis"),
      link: run("ToggleLink", { href: "/b" }),
      heading: run("WrapInHeading", 2),
      bullets: run("WrapInBulletList"),
      numbers: run("WrapInOrderedList"),
      quote: run("WrapInBlockquote"),
      code: run("CreateCodeBlock"),
      rule: run("InsertHr"),
      addRow: run("AddRowAfter"),
      addColumn: run("AddColAfter"),
      export: () => editor.ctx.get(milkdown.serializerCtx)(view.state.doc),
      close: () => editor.destroy(),
    };
  },
};
