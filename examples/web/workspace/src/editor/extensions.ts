import { Mark } from "@tiptap/core";
import { Code } from "@tiptap/extension-code";
import { CodeBlock } from "@tiptap/extension-code-block";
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
export const CONTENT = [
  StarterKit.configure({ undoRedo: false, code: false, codeBlock: false }),
  // TipTap's code takes no other marks, and so no comments.
  Code.extend({ excludes: "code bold italic strike underline link" }),
  CodeBlock.extend({ marks: "comment" }),
  TaskList,
  TaskItem.configure({ nested: true }),
  TableKit,
  Comment,
];
