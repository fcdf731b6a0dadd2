// Overruled formatting in the user's words.
import { type Conflict, copyOf, createDoc, type Schema, type SnapshotOf, type StoredDoc } from "crdt-wasm";

import { pageSchema } from "../data/schema";

type Blocks = SnapshotOf<typeof pageSchema.body>;

const MARKS = new Map([
  ["bold", "bold"],
  ["italic", "italics"],
  ["strike", "strikethrough"],
  ["underline", "underlining"],
  ["code", "the code format"],
  ["link", "a link"],
  ["comment", "a comment"],
]);

const BLOCKS = new Map([
  ["heading", "a heading"],
  ["codeBlock", "a code block"],
  ["bulletList", "a bullet list"],
  ["orderedList", "a numbered list"],
  ["taskList", "a task list"],
  ["blockquote", "a quote"],
]);

/** What the user did to a passage, as in "ticked “Buy tea”". The keys are those under which editors store formats. */
export function formatting(style: unknown, passage: string): string {
  const [key = "", value] = Object.entries(Object(style))[0] ?? [];
  const mark = MARKS.get(key.split(":")[0]);
  if (mark) return value === null ? `removed ${mark} from ${passage}` : `added ${mark} to ${passage}`;
  if (key.endsWith(".checked")) return `${value ? "ticked" : "unticked"} ${passage}`;
  if (key === "level" && value) return `made ${passage} a ${Number(value) > 2 ? "subheading" : "heading"}`;
  if (key === "type" || key === "level") return `made ${passage} ${BLOCKS.get(String(value)) ?? "a paragraph"}`;
  if (key !== "path") return `formatted ${passage}`;

  const wrappers = Array.isArray(value) ? value.flat() : [];
  const innermost = BLOCKS.get(wrappers.findLast((name) => BLOCKS.has(name)));
  return innermost ? `put ${passage} into ${innermost}` : `took ${passage} out of a list or a quote`;
}

/** The text that has lost the format. A report does not name it, so this writes the format again in a copy, and compares. */
export async function passageOf(doc: StoredDoc<Schema>, conflict: Conflict): Promise<string> {
  const bytes = await copyOf(doc, { hidden: true });
  const copy = createDoc({ schema: pageSchema, documentId: doc.documentId });
  try {
    copy.merge(bytes);
    const before = [...lettersOf(copy.root.body.snapshot())];
    copy.writeAgain(conflict);
    const after = [...lettersOf(copy.root.body.snapshot())];

    const changed = after.map(({ letter, format }, at) => (format === before[at]?.format ? " " : letter));
    return changed.join("").replace(/\s+/g, " ");
  } finally {
    copy.dispose();
  }
}

function* lettersOf(blocks: Blocks): Generator<{ letter: string; format: string }> {
  for (const { attrs, content } of blocks) {
    for (const { text = " ", marks, rows = [] } of content) {
      const format = JSON.stringify([attrs, marks]);
      for (const letter of text) yield { letter, format };
      for (const cell of rows.flatMap(({ cells }) => cells)) yield* lettersOf(cell?.blocks ?? []);
    }
    yield { letter: " ", format: "" };
  }
}
