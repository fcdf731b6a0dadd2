import { Mark } from "@tiptap/core";
import { TaskItem, TaskList } from "@tiptap/extension-list";
import { TableKit } from "@tiptap/extension-table";
import { StarterKit } from "@tiptap/starter-kit";

/** Marks the text that a thread is about. Comments may overlap, as the mark excludes nothing. */
const Comment = Mark.create({
  name: "comment",
  excludes: "",
  inclusive: false,
  keepOnSplit: false,
  addAttributes: () => ({ id: { default: "", parseHTML: (element) => element.dataset.thread, renderHTML: ({ id }) => ({ "data-thread": id }) } }),
  parseHTML: () => [{ tag: "span[data-thread]" }],
  renderHTML: ({ HTMLAttributes }) => ["span", HTMLAttributes, 0],
});

/** What a page can hold. Undo comes with `Collaboration`. */
export const CONTENT = [StarterKit.configure({ undoRedo: false }), TaskList, TaskItem.configure({ nested: true }), TableKit, Comment];
