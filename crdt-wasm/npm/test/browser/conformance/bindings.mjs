// The editors under test. A binding joins the suite with one entry in `BINDINGS`.
import { defaultKeymap, history, historyKeymap, insertNewline, isolateHistory } from "@codemirror/commands";
import { EditorState } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { collab } from "crdt-wasm/codemirror";
import { collab as paragraphs } from "crdt-wasm/prosemirror";
import { bindTextarea } from "crdt-wasm/textarea";
import { baseKeymap } from "prosemirror-commands";
import * as past from "prosemirror-history";
import { keymap as keys } from "prosemirror-keymap";
import { Schema } from "prosemirror-model";
import { Plugin, EditorState as ProseState, TextSelection } from "prosemirror-state";
import { EditorView as ProseView } from "prosemirror-view";

/**
 * `shows(text)`: what the editor has to show of a text. `keepsHistory`: whether undo reaches past edits of others.
 * `isRich`: whether the text is a rich one. `composesAlone`: whether the editor tells of a composition only at its end.
 * `mount(text, parent, doc)` runs in the page, and returns:
 *
 *     view                  the editor, with `focus()`
 *     shown()               its content as a string
 *     selection()           [anchor, head] in that string
 *     select(anchor, head)
 *     insert(at, letters)   an edit by a program
 *     limit(isOn)           switches a filter that lets the content get no longer
 *     endStep()             the next edit is undone alone
 *     close()
 */
export const BINDINGS = {
  textarea: { mount: (text, parent) => area("textarea", text, parent), shows: (text) => text.replace(/\r\n?/g, "\n"), keepsHistory: false },
  input: { mount: (text, parent) => area("input", text, parent), shows: (text) => text.replace(/[\r\n]/g, ""), keepsHistory: false },
  codemirror: { mount: codemirror, shows: (text) => text, keepsHistory: true },
  prosemirror: { mount: prosemirror, shows: (text) => text.replace(/\r\n?/g, "\n"), keepsHistory: true },
  tiptap: { mount: tiptap, shows: (text) => text.replaceAll("\r", ""), keepsHistory: true, isRich: true },
  quill: { mount: quill, shows: (text) => text.replaceAll("\r", ""), keepsHistory: true, isRich: true, composesAlone: true },
};

/** So the speed of the machine does not decide what is undone together. */
const HISTORY = { newGroupDelay: 1e9 };

function area(tag, text, parent) {
  const view = parent.appendChild(document.createElement(tag));
  view.wrap = "off";
  return {
    view,
    shown: () => view.value,
    selection: () => (view.selectionDirection === "backward" ? [view.selectionEnd, view.selectionStart] : [view.selectionStart, view.selectionEnd]),
    select: (anchor, head) => view.setSelectionRange(Math.min(anchor, head), Math.max(anchor, head), head < anchor ? "backward" : "forward"),
    insert(at, letters) {
      view.setRangeText(letters, at, at);
      view.dispatchEvent(new Event("input"));
    },
    limit: (isOn) => (isOn ? view.setAttribute("maxlength", 0) : view.removeAttribute("maxlength")),
    endStep() {
      view.blur();
      view.focus();
    },
    close: bindTextarea(text, view),
  };
}

function codemirror(text, parent) {
  let isLimited = false;
  const limit = EditorState.changeFilter.of((tr) => !isLimited || tr.newDoc.length <= tr.startState.doc.length);
  // The default of Enter also eats white space and indents.
  const enter = { key: "Enter", run: insertNewline };
  const view = new EditorView({ parent, extensions: [history(HISTORY), keymap.of([enter, ...defaultKeymap, ...historyKeymap]), limit, collab(text)] });
  return {
    view,
    shown: () => view.state.doc.toString(),
    selection: () => [view.state.selection.main.anchor, view.state.selection.main.head],
    select: (anchor, head) => view.dispatch({ selection: { anchor, head } }),
    insert: (from, insert) => view.dispatch({ changes: { from, insert } }),
    limit: (isOn) => (isLimited = isOn),
    endStep: () => view.dispatch({ annotations: isolateHistory.of("full") }),
    close: () => view.destroy(),
  };
}

function prosemirror(text, parent) {
  let isLimited = false;
  const limit = new Plugin({ filterTransaction: (tr) => !isLimited || tr.doc.nodeSize <= tr.before.nodeSize });
  const paragraph = { content: "text*", toDOM: () => ["p", 0], parseDOM: [{ tag: "p" }] };
  const schema = new Schema({ nodes: { doc: { content: "paragraph+" }, paragraph, text: {} } });
  const plugins = [past.history(HISTORY), keys({ ...baseKeymap, "Mod-z": past.undo, "Mod-Shift-z": past.redo }), limit, paragraphs(text)];
  const view = new ProseView(parent, { state: ProseState.create({ schema, plugins }), attributes: { style: "white-space: pre" } });
  return { ...handsOn(view), limit: (isOn) => (isLimited = isOn), endStep: () => view.dispatch(past.closeHistory(view.state.tr)) };
}

/** Quill cannot be imported outside of a page, so the page brings both editors as `rich`. */
function tiptap(field, parent, doc) {
  let isLimited = false;
  const steps = doc.undo({ captureMs: Infinity });
  const editor = rich.openTiptap(parent, { field, history: steps });
  editor.registerPlugin(new Plugin({ filterTransaction: (tr) => !isLimited || tr.doc.nodeSize <= tr.before.nodeSize }));
  return { ...handsOn(editor.view), tiptap: editor, limit: (isOn) => (isLimited = isOn), endStep: () => steps.endStep(), close: () => editor.destroy() };
}

function quill(field, parent, doc) {
  let isLimited = false;
  const [view, close] = rich.openQuill(parent, field, { history: doc.undo({ captureMs: Infinity }) });
  // Quill itself drops a pasted "\r", and still counts it for the caret.
  const paste = view.clipboard.onPaste.bind(view.clipboard);
  view.clipboard.onPaste = (range, { text, html }) => paste(range, { text: text.replaceAll("\r", ""), html });
  view.root.addEventListener("beforeinput", (event) => isLimited && event.data && event.preventDefault());
  return {
    view,
    shown: () => Array.from(view.root.children, (line) => line.textContent).join("\n"),
    selection() {
      const { index, length } = view.getSelection();
      return getSelection().direction === "backward" ? [index + length, index] : [index, index + length];
    },
    select(anchor, head) {
      view.setSelection(Math.min(anchor, head), Math.abs(head - anchor));
      const range = getSelection().getRangeAt(0);
      const ends = [[range.startContainer, range.startOffset], [range.endContainer, range.endOffset]];
      getSelection().setBaseAndExtent(...(head < anchor ? ends.reverse() : ends).flat());
    },
    insert: (at, letters) => view.insertText(at, letters),
    limit: (isOn) => (isLimited = isOn),
    endStep: () => view.history.cutoff(),
    close,
  };
}

function handsOn(view) {
  const shown = () => Array.from(view.dom.children, (line) => line.textContent).join("\n");
  const position = (offset) => offset + shown().slice(0, offset).split("\n").length;
  return {
    view,
    shown,
    selection() {
      // ProseMirror lets the browser move the caret, and hears of it later.
      document.dispatchEvent(new Event("selectionchange"));
      const { doc, selection } = view.state;
      return [selection.anchor, selection.head].map((at) => doc.textBetween(0, at, "\n").length);
    },
    select: (anchor, head) => view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, position(anchor), position(head)))),
    insert: (at, letters) => view.dispatch(view.state.tr.insertText(letters, position(at))),
    close: () => view.destroy(),
  };
}
