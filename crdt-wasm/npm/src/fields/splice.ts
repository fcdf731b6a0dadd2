import type { Reader } from "../base/bytes.js";

/**
 * One step along a text: keep so many characters, insert some, or delete so many. One of the three is there. Characters are counted as
 * JavaScript counts them, in UTF-16 code units. Quill and Yjs call a list of such steps a delta.
 */
export interface Splice {
  readonly retain?: number;
  readonly insert?: string;
  readonly delete?: number;
}

/** The text after these steps. */
export function spliced(text: string, steps: readonly Splice[]): string {
  let [done, at] = ["", 0];
  for (const { retain = 0, insert = "", delete: gone = 0 } of steps) {
    done += text.slice(at, at + retain) + insert;
    at += retain + gone;
  }
  return done + text.slice(at);
}

/** How much of the new text a step goes along. */
const lengthOf = ({ retain = 0, insert = "" }: Splice) => retain + insert.length;

/** A part of a step along the new text. */
const cut = ({ insert }: Splice, from: number, to: number): Splice =>
  insert === undefined ? { retain: to - from } : { insert: insert.slice(from, to) };

/** Steps from the start of a text, as far as something is different there. */
class Walk {
  readonly steps: Splice[] = [];
  /** Where they end in the new text. */
  end = 0;
  /** The steps that follow them, the last one first. */
  readonly #behind: Splice[] = [];

  go(step: Splice): void {
    const { retain = 0, insert = "", delete: gone = 0 } = step;
    if (retain + insert.length + gone === 0) return;
    this.end += lengthOf(step);
    const { steps } = this;
    const last = steps.at(-1);
    if (insert && last?.delete) {
      // What is new comes first: so there is one way to say it.
      steps.pop();
      this.end -= insert.length;
      this.go(step);
      steps.push(last);
    } else if (last && Object.keys(last)[0] === Object.keys(step)[0]) {
      steps[steps.length - 1] = retain ? { retain: last.retain! + retain } : insert ? { insert: last.insert + insert } : { delete: last.delete! + gone };
    } else steps.push(step);
  }

  /** Takes the next step, or as much of it as goes along so many characters. */
  #next(most: number): Splice {
    const next = this.#behind.pop() ?? { retain: most };
    const length = lengthOf(next);
    if (length <= most) return next;
    this.#behind.push(cut(next, most, length));
    return cut(next, 0, most);
  }

  /** Replaces a piece of the new text. It costs the steps between this piece and the one before. */
  replace(at: number, removed: number, insert: string): void {
    while (this.end > at) {
      const last = this.steps.pop() as Splice;
      this.end -= lengthOf(last);
      this.#behind.push(last);
    }
    while (this.end < at) this.go(this.#next(at - this.end));
    this.go({ insert });
    while (removed > 0) {
      const next = this.#next(removed);
      removed -= lengthOf(next);
      // What was inserted and is deleted again is not said at all.
      if (next.insert === undefined) this.go({ delete: next.delete ?? lengthOf(next) });
    }
  }

  done(): readonly Splice[] {
    for (const step of this.#behind.reverse()) this.go(step);
    if (this.steps.at(-1)?.retain) this.steps.pop();
    return Object.freeze(this.steps);
  }
}

/** Reads pieces that were replaced one after the other, and says the same in one walk along the text. */
export function readSplices(from: Reader): readonly Splice[] {
  const walk = new Walk();
  while (!from.done) walk.replace(from.varint(), from.varint(), from.text());
  return walk.done();
}

/** Says in one walk what several changes did, one after the other. */
export function compose(changes: readonly (readonly Splice[])[]): readonly Splice[] {
  if (changes.length < 2) return changes[0] ?? [];
  // By halves: one by one, changes at scattered places would cost the square of their number.
  const [walk, half] = [new Walk(), changes.length >> 1];
  for (const steps of [compose(changes.slice(0, half)), compose(changes.slice(half))]) {
    let at = 0;
    for (const { retain = 0, insert = "", delete: gone = 0 } of steps) {
      if (retain === 0) walk.replace(at, gone, insert);
      at += retain + insert.length;
    }
  }
  return walk.done();
}
