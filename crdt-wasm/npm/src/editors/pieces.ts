// Arithmetic on changes of a text.
import { isSecondHalf } from "./difference.js";
import { compose, type Splice } from "../fields/splice.js";

export type Splices = readonly Splice[];

/** A range of the text before a change, and what comes in its place. */
export interface Piece {
  readonly from: number;
  readonly to: number;
  readonly insert: string;
}

/** A selection. It began at `anchor`, and the caret is at `head`. */
export interface Selection {
  readonly anchor: number;
  readonly head: number;
}

/** The pieces of a change, in order. No two of them touch. */
export function piecesOf(splices: Splices): Piece[] {
  const pieces: Piece[] = [];
  let at = 0;
  for (const { retain = 0, insert = "", delete: gone = 0 } of splices) {
    at += retain;
    if (!insert && !gone) continue;
    const last = pieces.at(-1)?.to === at ? pieces.pop() : undefined;
    pieces.push({ from: last?.from ?? at, to: at + gone, insert: (last?.insert ?? "") + insert });
    at += gone;
  }
  return pieces;
}

/** The opposite of {@link piecesOf}. */
export function splicesOf(pieces: readonly Piece[]): Splice[] {
  const splices: Splice[] = [];
  let at = 0;
  for (const { from, to, insert } of pieces) {
    if (!insert && from === to) continue;
    if (from > at) splices.push({ retain: from - at });
    if (insert) splices.push({ insert });
    if (to > from) splices.push({ delete: to - from });
    at = to;
  }
  return splices;
}

/** By how much a change makes the text longer. */
export function growthOf(splices: Splices): number {
  return splices.reduce((sum, { insert = "", delete: gone = 0 }) => sum + insert.length - gone, 0);
}

/** What takes a change back. `read` gives a range of the text before it. */
export function inverse(splices: Splices, read: (from: number, to: number) => string): Splices {
  let shift = 0;
  return splicesOf(
    piecesOf(splices).map(({ from, to, insert }) => {
      const at = from + shift;
      shift += insert.length - (to - from);
      return { from: at, to: at + insert.length, insert: from < to ? read(from, to) : "" };
    }),
  );
}

/** The same change in whole characters. An editor that replaces one emoji by another may report only the half that differs. */
export function widened(splices: Splices, before: string): Splices {
  return splicesOf(
    piecesOf(splices).map(({ from, to, insert }) => {
      const [start, end] = [isSecondHalf(before, from) ? from - 1 : from, isSecondHalf(before, to) ? to + 1 : to];
      return { from: start, to: end, insert: before.slice(start, from) + insert + before.slice(to, end) };
    }),
  );
}

/** Where a position is after a change: before or after what is inserted there. */
export function moved(at: number, pieces: readonly Piece[], side: "before" | "after"): number {
  let shift = 0;
  for (const { from, to, insert } of pieces) {
    if (at < from) break;
    if (at <= to) return from + shift + (side === "after" ? insert.length : 0);
    shift += insert.length - (to - from);
  }
  return at + shift;
}

/** A selection after a change of others. What they insert at its ends stays outside, and behind a caret. */
export function movedSelection({ anchor, head }: Selection, pieces: readonly Piece[]): Selection {
  const start = moved(Math.min(anchor, head), pieces, "after");
  const end = moved(Math.max(anchor, head), pieces, "before");
  if (start < end) return anchor < head ? { anchor: start, head: end } : { anchor: end, head: start };
  const caret = pieces.some(({ from, to }) => from < head && head === to) ? start : end;
  return { anchor: caret, head: caret };
}

/**
 * Takes two changes of the same text, and gives each as it reads after the other. Neither deletes what the other
 * inserts. At one place ours inserts first, unless it replaces what follows: then it stays with that.
 */
export function rebase(ours: Splices, theirs: Splices): [ours: Splices, theirs: Splices] {
  if (ours.length === 0 || theirs.length === 0) return [ours, theirs];
  const [a, b] = [new Side(ours), new Side(theirs)];
  while (a.left.length > 0 || b.left.length > 0) {
    if (a.next.insert && !(b.next.insert && a.left.at(-2)?.delete)) a.insertBeside(b);
    else if (b.next.insert) b.insertBeside(a);
    else {
      const count = Math.min(a.reach, b.reach);
      const [ofA, ofB] = [a.take(count), b.take(count)];
      if (ofB.retain) a.done.push(ofA);
      if (ofA.retain) b.done.push(ofB);
    }
  }
  return [compose([a.done, []]), compose([b.done, []])];
}

/** One of the two changes in {@link rebase}. */
class Side {
  /** Its steps to come, the next one last. */
  readonly left: Splice[];
  readonly done: Splice[] = [];

  constructor(splices: Splices) {
    this.left = splicesOf(piecesOf(splices)).reverse();
  }

  get next(): Splice {
    return this.left.at(-1) ?? {};
  }

  get reach(): number {
    return this.next.retain ?? this.next.delete ?? Infinity;
  }

  insertBeside(other: Side): void {
    const insert = this.left.pop()?.insert ?? "";
    this.done.push({ insert });
    other.done.push({ retain: insert.length });
  }

  take(count: number): Splice {
    const [kind, rest] = [this.next.delete ? "delete" : "retain", this.reach - count];
    if (this.left.pop() && rest > 0) this.left.push({ [kind]: rest });
    return { [kind]: count };
  }
}
