import { Base } from "./base.js";
import { isBytes, type Reader, Writer } from "../base/bytes.js";
import type { Batch } from "./change.js";
import { readLeaf, sizeAhead } from "./column.js";
import type { AssignOptions } from "./schema.js";
import { Listeners } from "../base/listeners.js";
import { type Splice, spliced } from "./splice.js";
import { writeText } from "../base/values.js";
import { bytesOf, seam, textOf } from "../ffi/wasm.js";

/** What may be inserted at once. */
const BYTES_MAX = 128 << 20;
/** All edits share it. No code of the application runs while it is in use. */
const writer = new Writer(BYTES_MAX);

const SURROGATE_PAIR = /[\u{10000}-\u{10ffff}]/gu;

/** After more changes than this, it is cheaper to read the text again. */
const BEHIND_MAX = 8;

/** Reading so many letters costs about as much as reading an element of a set. */
const LETTERS_PER_ITEM = 32;

/** A piece that is replaced: where it begins, how long it is, and what comes in its place. */
type Piece = readonly [at: number, count: number, text: string];

/**
 * Text that several people type in at the same time. What each of them types stays together, and a removal removes only what its
 * replica had seen.
 *
 * Positions and lengths are those of JavaScript strings, in UTF-16 code units. A position beyond the end or in the middle of a
 * character throws `OUT_OF_RANGE`, and then the call has changed nothing.
 */
export class TextField extends Base<string> {
  #spliced: Listeners<[splices: readonly Splice[], batch: Batch | undefined]> | undefined;
  /** The text as it was read last, and what changed since. */
  #mirror: { readonly text: string; readonly era: number; readonly since: (readonly Splice[])[] } | undefined;

  /**
   * Returns the text. The string is cached, and is patched after each change while the field has listeners or a long text is read
   * repeatedly.
   */
  override toString(): string {
    return readLeaf(this) ?? "";
  }

  /** @internal */
  readKey(): string {
    return this.current();
  }

  /** @internal */
  decode(from: Reader, length: number): string {
    return from.text(length);
  }

  /** The length of the text. */
  get length(): number {
    return sizeAhead(this) ?? this.ask(seam.size);
  }

  /** A part of the text, as `slice` of a string. */
  slice(start?: number, end?: number): string {
    return this.toString().slice(start, end);
  }

  /** Inserts text before the character at position `at`. */
  insert(at: number, text: string): void {
    this.splice(at, 0, text);
  }

  /** Deletes `count` characters, starting at position `at`. */
  delete(at: number, count: number): void {
    this.splice(at, count, "");
  }

  /** Replaces `count` characters at position `at` by `text`. */
  splice(at: number, count: number, text: string): void {
    this.#replace([[at, count, text]], undefined);
  }

  /** Turns the text into this one by replacing the words that differ. What others type elsewhere in it stays, and so do anchors. */
  update(text: string, options: AssignOptions<string> = {}): void {
    this.assign(this.#checked(text), options);
  }

  /**
   * Makes all changes of an editor in one edit. It takes what {@link onSplice} gives, which is also the form of Quill's deltas:
   *
   * ```ts
   * body.apply([{ retain: 3 }, { insert: "x" }, { delete: 2 }], { origin: editor });
   * ```
   */
  apply(splices: readonly Splice[], options: { origin?: unknown } = {}): void {
    const pieces: Piece[] = [];
    let [at, count, text] = [0, 0, ""];
    const put = () => {
      if (count !== 0 || text !== "") pieces.push([at, count, text]);
      [at, count, text] = [at + text.length, 0, ""];
    };
    for (const { retain = 0, insert = "", delete: gone = 0 } of splices) {
      if (retain !== 0) put();
      at += retain;
      count += gone;
      text += this.#checked(insert);
    }
    put();
    this.#replace(pieces, options.origin);
  }

  /**
   * A position that stays in its place while people edit, as bytes that you can send or store. `side` says whether it stands before or
   * after what is inserted exactly there.
   */
  anchor(at: number, side: "before" | "after"): Uint8Array {
    if (side !== "before" && side !== "after") throw this.refusal("BAD_VALUE", 'a side is "before" or "after"');
    const position = typeof at === "number" ? at : -1;
    try {
      return this.reach((handle) => bytesOf(seam.anchor(this.core.doc, handle, position, side === "after" ? 1 : 0)));
    } catch (error) {
      throw this.explained(error, () => misplaced([[at, 0, ""]], this.length));
    }
  }

  /**
   * Returns the current position of an {@link anchor}. This works on every replica, even if the text around the anchor was deleted.
   * @throws `BAD_BYTES` if the bytes are not an anchor.
   */
  resolve(anchor: Uint8Array): number {
    if (!isBytes(anchor)) throw this.refusal("BAD_BYTES", "expected the Uint8Array that anchor returns");
    return this.ask((doc, handle) => seam.resolve(doc, handle, anchor));
  }

  /** Removes all text that this replica has seen. */
  clear(): void {
    this.edit(seam.clear);
  }

  /**
   * Calls a function with what changed in the text, once for each edit and once for each batch of edits from elsewhere: the steps that
   * turn the text from before into the new one. Use it to keep an editor up to date. `local` says whether the change was made on this
   * replica. `origin` is what was passed to `apply`, `edit` or `merge`, or the link that it came from.
   *
   * ```ts
   * body.onSplice((splices, { origin }) => {
   *   if (origin !== editor) editor.updateContents(splices);
   * });
   * ```
   * @returns a function that removes the listener.
   */
  onSplice(listener: (splices: readonly Splice[], by: Pick<Batch, "local" | "origin">) => void): () => void {
    // Only what is watched is told of.
    const unwatch = this.subscribe(() => {});
    const text = this.settled() as TextField;
    // The text as it is now has these already.
    const before = new Set(this.core.batches.map(({ batch }) => batch));
    let { length } = text;
    const end = (text.#spliced ??= new Listeners()).add((splices, batch) => {
      if (batch && before.has(batch)) return;
      const steps = batch ? splices : [{ insert: text.current() }, { delete: length }];
      for (const { insert = "", delete: gone = 0 } of steps) length += insert.length - gone;
      if (steps.length > 0) listener(steps, batch ?? { local: false, origin: undefined });
    });
    return () => {
      end();
      unwatch();
    };
  }

  /** @internal */
  override notify(splices: readonly Splice[], batch?: Batch): void {
    super.notify(splices, batch);
    this.#spliced?.emit(splices, batch);
  }

  /** @internal No splices say what a new item holds. */
  override drop(): void {
    super.drop();
    this.#mirror = undefined;
  }

  /** @internal */
  follow(splices: readonly Splice[], local: boolean): void {
    // An edit from `onDelta` or `onNotice` may be reported before older changes. Patching in that order would give a wrong text.
    if (this.#mirror && (this.#mirror.since.push(splices) > BEHIND_MAX || (local && this.core.machine.telling !== 0))) this.#mirror = undefined;
  }

  /** @internal */
  override make(last: string | undefined): string {
    // Asking for the length also takes in what has arrived.
    const length = this.ask(seam.size);
    if (last) this.core.wasRead(length / LETTERS_PER_ITEM);
    const [{ era }, mirror] = [this.core, this.#mirror];
    let text = mirror?.era === era ? mirror.since.reduce(spliced, mirror.text) : undefined;
    if (text?.length !== length) text = this.reach((handle) => textOf(seam.text(this.core.doc, handle)));
    if (era > 0) this.#mirror = { text, era, since: [] };
    return text;
  }

  #replace(pieces: readonly Piece[], origin: unknown): void {
    const to = writer.clear();
    for (const [at, count, text] of pieces) {
      for (const int of [at, count]) if (!Number.isSafeInteger(int) || int < 0) throw this.refusal("OUT_OF_RANGE", noPosition(int));
      this.#checked(text);
      try {
        to.varint(at);
        to.varint(count);
        writeText(text, to);
      } catch (error) {
        throw this.explained(error);
      }
    }
    const bytes = to.done();
    to.clear();
    if (this.core.rows && this.#addToRows(pieces)) return;
    this.core.step(() => this.edit((doc, handle) => seam.splice(doc, handle, bytes), () => misplaced(pieces, this.length)), origin);
  }

  /** Returns whether the open rows have taken these pieces as the first text of a new item. */
  #addToRows(pieces: readonly Piece[]): boolean {
    const [at, count, text] = pieces[0] ?? [0, 0, ""];
    if (pieces.length !== 1 || at + count > 0 || text === "") return false;
    return this.core.rows?.addScalar(this, text, text.replace(SURROGATE_PAIR, " ").length) ?? false;
  }

  /** What Quill inserts may be an image, too. */
  #checked(text: unknown): string {
    if (typeof text === "string") return text;
    throw this.refusal("BAD_VALUE", `a text takes strings, not ${typeof text}`);
  }
}

const noPosition = (at: number) => `expected an integer of 0 or more as the position or count, not ${at}`;

/** What was wrong with the positions in a text of this length. */
function misplaced(pieces: readonly Piece[], length: number): string {
  for (const [at, count, text] of pieces) {
    if (!Number.isSafeInteger(at) || at < 0) return noPosition(at);
    if (at + count > length) return `position ${at + count} is beyond the end of the text: its length is ${length}`;
    length += text.length - count;
  }
  return "a position is in the middle of a character, between the halves of a surrogate pair";
}
