import type { TextField } from "../fields/text.js";
import { answerOf, currentInstance, ok, seam } from "../ffi/wasm.js";
import type { Breaks } from "./breaks.js";
import { type Piece, piecesOf, type Splices, splicesOf } from "./pieces.js";

/** A passage that was deleted, and a history whose only step is that deletion. */
interface Removal {
  readonly passage: string;
  /** The passage as the editor showed it. */
  readonly shown: string;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly history: number;
}

/** So much is kept. What is older comes back as new text. */
const REMOVALS_MAX = 1_000;
const LETTERS_MAX = 1_000_000;

/**
 * What one editor has deleted. Its undo only says "insert these letters here". As new text they would lose their anchors,
 * so they are looked up here and put back at their old places. Each passage has a history of its own, because the editor
 * decides what it undoes together, and what never.
 */
export class Removals {
  readonly #text: TextField;
  readonly #breaks: Breaks;
  readonly #origin: unknown;
  /** The oldest first. */
  readonly #all = new Set<Removal>();
  #letters = 0;
  #instance = currentInstance();

  constructor(text: TextField, breaks: Breaks, origin: unknown) {
    this.#text = text;
    this.#breaks = breaks;
    this.#origin = origin;
  }

  /** Only one history can record an edit, and those of the application come first. */
  get isRecording(): boolean {
    const { core, path } = this.#text;
    return !core.isEditing && !core.histories.some((history) => history.covers(path, this.#origin));
  }

  /** Edits the text, which reads `before` now, and keeps what that deletes. */
  apply(splices: Splices, before: string): void {
    const [text, pieces] = [this.#text, piecesOf(splices)];
    const gone = pieces.reduce((sum, { from, to }) => sum + to - from, 0);
    if (gone === 0 || gone > LETTERS_MAX || pieces.length > REMOVALS_MAX || !this.isRecording) {
      return text.apply(splices, { origin: this.#origin });
    }
    this.#dropStale();
    text.core.step(() => {
      // Anchors refuse a wrong position before anything has changed.
      const anchored = pieces.map((piece) => ({ ...piece, start: text.anchor(piece.from, "after"), end: text.anchor(piece.to, "before") }));
      text.apply(splicesOf(pieces.map((piece) => ({ ...piece, to: piece.from }))));
      let shift = 0;
      for (const { from, to, insert, start, end } of anchored) {
        shift += insert.length;
        if (from < to) this.#delete(from + shift, before.slice(from, to), start, end);
        shift -= to - from;
      }
    }, this.#origin);
    for (const oldest of this.#all) {
      if (this.#all.size <= REMOVALS_MAX && this.#letters <= LETTERS_MAX) break;
      this.#forget(oldest);
    }
  }

  /**
   * Of these insertions into `before`, makes those that bring back deleted passages. Each is an edit, which a listener may answer:
   * so it goes on only while `isAlone`. @returns what has come back, and what is left to insert after that.
   */
  restore(insertions: Splices, before: string, isAlone: () => boolean): [restored: Splices, left: Splices] {
    this.#dropStale();
    const [text, breaks] = [this.#text, this.#breaks];
    const pieces = piecesOf(insertions);
    const places = Array.from(this.#all, (removal) => ({ removal, at: text.resolve(removal.start) })).reverse();
    const restored: Piece[] = [];
    let shift = 0;
    const left = pieces.flatMap(({ from: first, insert: wanted }) => {
      // Both sides of a hidden line break are one place to the editor.
      let last = first;
      while (last < before.length && breaks.shown(before.charAt(last)) === "") last++;
      const near = places.filter(({ removal, at }) => first <= at && at <= last && isAmong(removal.shown, wanted));
      const from = near[0]?.at ?? first;
      const start = from + shift;
      let back = "";
      for (const removal of likeliest(near.flatMap((place) => (place.at === from ? place.removal : [])), wanted)) {
        if (!isAlone()) break;
        const at = text.resolve(removal.start);
        const more = back.slice(0, at - start) + removal.passage + back.slice(at - start);
        if (text.resolve(removal.end) === at && isAmong(breaks.shown(more), wanted) && this.#putBack(removal)) back = more;
      }
      shift += back.length;
      restored.push({ from, to: from, insert: back });
      return piecesOf([{ retain: start }, ...breaks.toText(missing(breaks.shown(back), wanted), back)]);
    });
    return [splicesOf(restored), splicesOf(left)];
  }

  close(): void {
    this.#dropStale();
    for (const removal of this.#all) this.#forget(removal);
  }

  #delete(at: number, slice: string, start: Uint8Array, end: Uint8Array): void {
    const { core } = this.#text;
    // A copy: the slice would keep the whole text of this moment in memory.
    const passage = Array.from(slice).join("");
    const removal = { passage, shown: this.#breaks.shown(passage), start, end, history: ok(seam.history_open(core.doc, 1)) };
    this.#all.add(removal);
    this.#letters += removal.passage.length;
    // Histories that do not want the edit would switch recording off.
    const others = core.histories.splice(0);
    try {
      seam.history_record(core.doc, removal.history, 0);
      this.#text.delete(at, passage.length);
    } finally {
      core.histories.push(...others);
      if (core.machine.usable) seam.history_record(core.doc, -1, 0);
    }
  }

  #putBack(removal: Removal): boolean {
    const { core } = this.#text;
    return core.step(() => {
      const answer = answerOf(seam.undo(core.doc, removal.history, 0));
      const isBack = answer.byte() > 0;
      core.undone(answer, this.#origin);
      this.#forget(removal);
      return isBack;
    }, this.#origin);
  }

  #forget(removal: Removal): void {
    const { core } = this.#text;
    this.#all.delete(removal);
    this.#letters -= removal.passage.length;
    if (core.machine.usable && this.#instance === currentInstance()) seam.history_close(core.doc, removal.history);
  }

  /** Histories do not survive a crash of the package. */
  #dropStale(): void {
    if (this.#instance !== currentInstance()) for (const removal of this.#all) this.#forget(removal);
    this.#instance = currentInstance();
  }
}

/** Whether all these letters are in `wanted`, in this order. */
function isAmong(letters: string, wanted: string): boolean {
  let at = 0;
  for (const letter of letters) {
    at = wanted.indexOf(letter, at) + 1;
    if (at === 0) return false;
  }
  return true;
}

/** Of the removals at one place, the newest first: the newest row of them that is as long as what is wanted, or else all. */
function likeliest(removals: readonly Removal[], wanted: string): readonly Removal[] {
  const row: Removal[] = [];
  let length = 0;
  for (const removal of removals) {
    row.push(removal);
    length += removal.shown.length;
    while (length > wanted.length) length -= (row.shift() as Removal).shown.length;
    if (length === wanted.length) return row;
  }
  return removals;
}

/** The insertions that turn `back` into `wanted`. */
function missing(back: string, wanted: string): Splices {
  const pieces: Piece[] = [];
  let [at, insert] = [0, ""];
  for (const letter of wanted) {
    if (back.startsWith(letter, at)) {
      if (insert) pieces.push({ from: at, to: at, insert });
      [at, insert] = [at + letter.length, ""];
    } else insert += letter;
  }
  return splicesOf([...pieces, { from: at, to: at, insert }]);
}
