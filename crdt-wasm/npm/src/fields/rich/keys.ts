// The fast path of the cache for a keystroke (a `Key`): letters that were typed into one run of the main text, or
// deleted from it. It takes only these letters from Rust, and changes that run in place of building the line anew. All
// else is left to `Cache`.
//
// A moment (a `Flow`) is the immutable state of a text at one time. It consists of lines, and a line of runs:
// characters with equal marks. Spans give the ids of a line's characters.
import type { Reader } from "../../base/bytes.js";
import { readValue } from "../../base/values.js";
import { RichQuestion } from "../../ffi/tables.js";
import { type Attrs, equal } from "./blocks.js";
import type { IndexedFlow } from "./cache.js";
import { type Line, type Run, RUNS_KIND } from "./lines.js";
import { type Ids, IDS_KIND } from "./spans.js";
import type { Stored } from "./stored.js";
import { find, spliced, withItem } from "./stretches.js";

/** The one edit that lies between two moments. It either inserts or removes. */
export interface Key {
  readonly before: readonly Line[];
  readonly after: readonly Line[];
  /** The index of its line, and its offset in that. */
  readonly line: number;
  readonly at: number;
  readonly removed: number;
  /** One run, or none. */
  readonly inserted: readonly Run[];
}

/** Characters that start a block, that editors hide or replace, or that have two ids. */
const SPECIAL = /[\n\r\u2028\ufffc\ud800-\udfff]/;

const { freeze } = Object;

/**
 * Keeps a string in two parts, split behind its last edit. An engine joins strings without a copy, but copies all of the result for
 * its first slice. So keys in a row must not slice it.
 */
class Caret {
  /** What the last edit has removed. */
  removed = "";
  #text = "";
  #head = "";
  #tail = "";

  /** Replaces `count` characters at an offset, and returns the new text. It reuses the split if the edit ends there. */
  splice(text: string, at: number, count: number, inserted: string): string {
    const end = at + count;
    if (end !== this.#head.length || text !== this.#text) {
      this.#head = text.slice(0, end);
      this.#tail = text.slice(end);
    }
    this.removed = count > 0 ? this.#head.slice(at) : "";
    this.#head = count > 0 ? this.#head.slice(0, at) : this.#head + inserted;
    return (this.#text = this.#head + this.#tail);
  }
}

export class Keys {
  readonly #inRun = new Caret();
  readonly #inLine = new Caret();

  constructor(readonly stored: Stored) {}

  /** Follows the one range that has changed in the main text. @returns the next moment, or nothing if that was no key. */
  follow(flow: IndexedFlow, from: number, to: number): IndexedFlow | undefined {
    // The attributes of the whole flow are reported at its start.
    if (from === 0) return undefined;

    // The answer has the form that `Stored.passage` reads.
    const answer = this.stored.ask(RichQuestion.Passage, "", from, to);
    const lineStart = answer.u32();
    const at = answer.u32() - lineStart;
    const length = answer.u32() - lineStart;
    answer.skip(1);
    const text = answer.blockText();
    if (SPECIAL.test(text)) return undefined;

    // Text without a line break lies in one block. Its count and its position come before its attributes.
    answer.skip(8);
    const attrs = readValue(answer);
    const embeds = answer.u32();
    const marks = embeds === 0 && readUniformMarks(answer, from, to);
    if (!marks) return undefined;

    const index = lineStart === 0 ? 0 : flow.starts.indexOf(readId(answer, 1));
    const id = text ? readId(answer, text.length) : 0;
    const next = answer.done ? undefined : readId(answer, 1);
    const old = flow.lines[index];
    if (!old || Number.isNaN(id) || next !== flow.starts[index + 1]) return undefined;

    const removed = old.text.length + text.length - length;
    const isKey = text ? removed === 0 : removed > 0;
    if (!isKey || old.tables.length > 0 || !equal(attrs, old.attrs)) return undefined;
    const line = this.#editLine(old, at, removed, { text, marks }, id);
    if (!line) return undefined;

    const lines = withSlot(flow.lines, index, line);
    const blocks = withSlot(flow.blocks, index, line.block);
    const sizes = withSlot(flow.sizes, index, length + 1);
    const key = { before: flow.lines, after: lines, line: index, at, removed, inserted: line.parts![2] };
    return { ...flow, lines, blocks, sizes, key };
  }

  /**
   * Returns a line after `removed` characters were deleted at an offset, or `typed` was inserted there with ids from
   * `id` on. Returns nothing if a run would come or go, or a special character is deleted.
   */
  #editLine(old: Line, at: number, removed: number, typed: Run, id: number): Line | undefined {
    // `find` returns the index and the start of the run around an offset. Typed text joins the run before the caret, or
    // else the one behind it, whichever has its marks.
    let place = find(RUNS_KIND, old.runs, removed > 0 ? at : at - 1);
    if (removed === 0 && !canExtend(old.runs[place[0]], typed)) place = find(RUNS_KIND, old.runs, at);
    const [index, runStart] = place;
    const run = old.runs[index];
    if (!run || (removed === 0 && !canExtend(run, typed))) return undefined;

    // A deletion must neither empty the run nor reach beyond it.
    if (removed >= run.text.length || at + removed > runStart + run.text.length) return undefined;

    const runText = this.#inRun.splice(run.text, at - runStart, removed, typed.text);
    if (SPECIAL.test(this.#inRun.removed)) return undefined;

    // Copy the line with that one run replaced. Its `parts` say which runs are old, so that an editor updates only the
    // rest.
    const changed = freeze({ text: runText, marks: run.marks });
    const runs = withItem(old.runs, place, changed);
    const content = withItem(old.block!.content, place, changed);
    const middle = removed > 0 ? [] : [{ text: typed.text, marks: run.marks }];
    return {
      id: old.id,
      attrs: old.attrs,
      spans: spansAfter(old, at, removed, [id, typed.text.length]),
      runs,
      tables: old.tables,
      text: runs.length === 1 ? runText : this.#inLine.splice(old.text, at, removed, typed.text),
      block: freeze({ attrs: old.block!.attrs, content: freeze(content) }),
      parts: [old.runs, at, middle, old.runs, at + removed],
    };
  }
}

/**
 * Reads the marks of the range `from` to `to`, for a run of typed text. @returns nothing unless each covers all of it.
 */
function readUniformMarks(answer: Reader, from: number, to: number): Attrs | undefined {
  const marks: [string, unknown][] = [];
  for (let left = answer.u32(); left > 0; left--) {
    const start = answer.u32();
    const end = answer.u32();
    // A mark that repeats the value of an earlier one has that one's number here, and no key and value of its own.
    const isSpelledOut = answer.u32() === marks.length;
    if (start > from || end < to || !isSpelledOut) return undefined;
    marks.push([answer.blockText(), readValue(answer)]);
  }
  return Object.fromEntries(marks) as Attrs;
}

/**
 * Reads a span of ids, which is its first id and its length, and returns that id.
 * @returns NaN unless the span covers exactly `count` characters.
 */
function readId(answer: Reader, count: number): number {
  const id = answer.float();
  return answer.u32() === count ? id : NaN;
}

/**
 * Returns the id spans of a line after a keystroke. Letters that are typed in a row have consecutive ids, so they
 * extend one span.
 */
function spansAfter({ spans }: Line, at: number, removed: number, typed: Ids): readonly Ids[] {
  if (removed > 0) return spliced(IDS_KIND, spans, at, [], spans, at + removed);
  const place = find(IDS_KIND, spans, at - 1);
  const [index, start] = place;

  // A span is `[first id, length]`. The one before the caret grows if it ends there and the typed ids follow its own.
  const longer = start + spans[index]![1] === at && IDS_KIND.join(spans[index]!, typed);
  return longer ? withItem(spans, place, longer) : spliced(IDS_KIND, spans, at, [typed], spans, at);
}

/** Returns true if typed text can join a run: that is no embed, and has the same marks. */
const canExtend = (run: Run | undefined, { marks }: Run) => run !== undefined && !run.embed && equal(run.marks, marks);

/** Returns a copy of an array with another item at an index. */
function withSlot<T>(all: readonly T[], index: number, item: T): T[] {
  const copy = all.slice();
  copy[index] = item;
  return copy;
}
