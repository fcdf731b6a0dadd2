// Random documents and edits in TipTap's own schema. Every character is unique, so a loss or a copy shows.
import { getSchema, Mark } from "@tiptap/core";
import Image from "@tiptap/extension-image";
import { TaskItem, TaskList } from "@tiptap/extension-list";
import Mention from "@tiptap/extension-mention";
import { TableKit } from "@tiptap/extension-table";
import StarterKit from "@tiptap/starter-kit";
import assert from "node:assert";
import * as commands from "prosemirror-commands";
import * as lists from "prosemirror-schema-list";
import { EditorState, TextSelection } from "prosemirror-state";
import * as tables from "prosemirror-tables";

import { chance } from "../chance.mjs";

const Comment = Mark.create({ name: "comment", excludes: "", inclusive: false, addAttributes: () => ({ id: { default: 0 } }) });
export const schema = getSchema([StarterKit, TableKit, Image, Mention, TaskList, TaskItem.configure({ nested: true }), Comment]);
export const older = getSchema([StarterKit.configure({ heading: false, bold: false, blockquote: false })]);
const { nodes: n, marks: m } = schema;

export function author(seed) {
  const int = chance(seed);
  const pick = (items) => items[int(items.length)];
  let code = 0x4e00;
  const some = (count, make) => Array.from({ length: count }, make);
  const word = () => some(1 + int(4), () => String.fromCodePoint(code++ + (int(8) ? 0 : 0x20000))).join("");
  const mark = () => pick([m.bold.create(), m.italic.create(), m.code.create(), m.link.create({ href: `${int(2)}` }), m.comment.create({ id: int(3) })]);
  const embed = () => pick([n.hardBreak.create(), n.mention.create({ id: `${int(9)}` })]);
  const inline = () => some(int(4), () => (int(6) ? schema.text(word(), int(3) ? [] : [mark()]) : embed()));
  const paragraph = () => n.paragraph.create(null, inline());
  const blocks = (count, depth) => some(count, () => block(depth + 1));
  const items = (type, depth) => some(1 + int(3), () => type.create({ checked: !int(2) }, [paragraph(), ...blocks(int(2), depth)]));
  const row = (width, depth) => n.tableRow.create(null, some(width, () => (int(5) ? n.tableCell : n.tableHeader).create(null, blocks(1, depth + 1))));
  const block = (depth) =>
    [
      paragraph,
      paragraph,
      () => n.heading.create({ level: 1 + int(3) }, inline()),
      () => n.codeBlock.create(null, schema.text(word())),
      () => pick([n.horizontalRule.create(), n.image.create({ src: `${int(9)}` })]),
      () => n.blockquote.create(null, blocks(1 + int(2), depth)),
      () => pick([n.bulletList, n.orderedList]).create({ start: 1 + int(2) }, items(n.listItem, depth)),
      () => n.taskList.create(null, items(n.taskItem, depth)),
      (width = 1 + int(3)) => n.table.create(null, some(1 + int(3), () => row(width, depth))),
    ][int(depth > 2 ? 5 : 9)]();
  const step = (change) => (state, dispatch) => dispatch(change(state.tr, state.selection));
  const mergeCells = (state, dispatch) => {
    const $cell = tables.cellAround(state.selection.$from);
    const $other = $cell && tables.nextCell($cell, pick(["horiz", "vert"]), 1);
    if ($other) tables.mergeCells(state.apply(state.tr.setSelection(new tables.CellSelection($cell, $other))), dispatch);
  };
  const actions = () => ({
    type: step((tr) => tr.insertText(word())),
    embed: step((tr) => tr.replaceSelectionWith(embed())),
    paste: step((tr) => tr.replaceSelectionWith(block(2))),
    mark: step((tr, { from, to }) => tr.addMark(from, to, mark())),
    unmark: step((tr, { from, to }) => tr.removeMark(from, to)),
    remove: commands.deleteSelection,
    split: commands.splitBlock,
    joinBackward: commands.joinBackward,
    joinForward: commands.joinForward,
    lift: commands.lift,
    quote: commands.wrapIn(n.blockquote),
    retype: commands.setBlockType(pick([n.heading, n.paragraph, n.codeBlock])),
    list: lists.wrapInList(pick([n.bulletList, n.orderedList, n.taskList])),
    ...Object.fromEntries(["splitListItem", "sinkListItem", "liftListItem"].map((name) => [name, lists[name](pick([n.listItem, n.taskItem]))])),
    ...Object.fromEntries(["addRowAfter", "addColumnBefore", "deleteRow", "deleteColumn", "deleteTable", "splitCell", "toggleHeaderCell"].map((name) => [name, tables[name]])),
    mergeCells,
  });
  const whole = (doc, pos) => doc.resolve(/^\p{Surrogate}/u.test(doc.resolve(pos).nodeAfter?.text ?? "") ? pos + 1 : pos);
  const caret = (doc) => TextSelection.near(whole(doc, int(doc.content.size + 1)));
  const edit = (doc) => {
    for (;;) {
      let [selection, tr] = [caret(doc)];
      if (!int(2)) selection = TextSelection.between(selection.$from, whole(doc, Math.min(doc.content.size, selection.from + int(12))));
      const [name, action] = pick(Object.entries(actions()));
      try {
        action(EditorState.create({ doc, selection }), (made) => (tr = made));
        if (tr?.docChanged) return check(tr.doc), { name, tr, selection };
      } catch {
        // The editor itself refused, or left a ragged table. Try another edit.
      }
    }
  };
  return { int, pick, edit, caret, write: () => n.doc.create(null, blocks(1 + int(4), -1)) };
}

export function check(doc) {
  doc.check();
  doc.descendants((node) => assert(node.type !== n.table || !tables.TableMap.get(node).problems, "ragged table"));
}
