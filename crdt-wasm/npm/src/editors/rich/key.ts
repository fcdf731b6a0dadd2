// The short path for a key of others: the cache says what it did, and that is the step. No content is rendered, cut or compared.
import type { Node } from "prosemirror-model";
import type { Transaction } from "prosemirror-state";
import type { Key } from "../../fields/rich/keys.js";
import { shownMarks } from "./attrs.js";

/**
 * Adds the step of a key to a transaction. The content of its text block begins at `start`, and has a position for each code unit.
 * A key only makes a run longer or shorter, so the block stays valid.
 */
export function addKey(tr: Transaction, { type }: Node, start: number, { at, removed, inserted }: Key): void {
  const { schema } = type;
  const content = inserted.map(({ text, marks }) => schema.text(text, shownMarks(marks, schema, type)));
  tr.replaceWith(start + at, start + at + removed, content);
}
