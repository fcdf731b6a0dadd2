import { CrdtError } from "../base/errors.js";
import { readValue } from "../base/values.js";
import type { Doc } from "../document/doc.js";
import type { RichTextField } from "../fields/rich/field.js";
import type { Schema } from "../fields/schema.js";
import type { TextField } from "../fields/text.js";
import { answerOf, seam } from "../ffi/wasm.js";

/**
 * Attributes this replica's edits to a user from now on. Call it in every client, each time you open the document. Until
 * then, edits count for nobody.
 *
 * The next edit writes the name into the document permanently, so pass the id of an account. The name is not verified.
 */
export function signIn<S extends Schema>(doc: Doc<S>, user: string): void {
  if (typeof user !== "string" || user === "" || user.length > 1_024) throw new CrdtError("BAD_VALUE", "a user is a string of 1 to 1,024 characters");
  doc.inside.core.signIn(user);
}

/** A part of a text, in UTF-16 code units. */
export interface Passage {
  readonly start: number;
  readonly end: number;
  /** Who first typed it, if they had signed in. An undo or a restore does not change that. */
  readonly author: string | undefined;
}

/** Splits the whole text into passages by author. The tables of a rich text are left out. */
export function authorsOf(text: TextField | RichTextField): Passage[] {
  const [from, passages] = [text.reach((handle) => answerOf(seam.authors(text.core.doc, handle))), [] as Passage[]];
  while (!from.done) {
    const [end, user] = [from.u32(), readValue(from)];
    const author = typeof user === "string" ? user : undefined;
    if (passages.at(-1)?.author === author) passages.pop();
    passages.push({ start: passages.at(-1)?.end ?? 0, end, author });
  }
  return passages;
}
