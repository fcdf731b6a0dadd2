// The calls of the seam for one rich text; see `rich.rs`.
import { type Reader, utf8 } from "../../base/bytes.js";
import { CrdtError } from "../../base/errors.js";
import { readValue, type Value } from "../../base/values.js";
import { answerOf, seam } from "../../seam/wasm.js";
import type { Base } from "../base.js";
import { type Attrs, NONE, TABLE_LIMITS } from "./blocks.js";
import { type ByAxis, type Line, lineOf, type Run } from "./lines.js";
import { cut, joined, type Span } from "./spans.js";

export const ACTION = { splice: 0, mark: 1, expandingMark: 2, block: 3, embed: 4, flow: 5, table: 6, insertTracks: 8, removeTracks: 10 } as const;
/** The actions by which editors set attributes of blocks; see `Rewrite` in crdt-core. */
export const REWRITE = { changed: 12, renewed: 13, fromNext: 14, original: 15, fromFirst: 16 } as const;
export const QUESTION = { length: 0, passage: 1, changes: 2, table: 3, filledTables: 4, attrs: 5, anchor: 6, resolve: 7, text: 8 } as const;

/** The greatest position that the seam takes. */
export const END = 2 ** 32 - 1;
const NO_BYTES: Uint8Array = new Uint8Array();

/** Whole lines, where they begin and end, and the indexes of the known lines that they replace. */
export interface Passage {
  readonly start: number;
  readonly end: number;
  readonly lines: Line[];
  readonly replaces: readonly [from: number, to: number];
}

/** Lines that were read before, with their ids. */
interface Known {
  readonly lines: readonly Line[];
  readonly starts: readonly number[];
}

const list = <T>(from: Reader, read: () => T): T[] => Array.from({ length: from.u32() }, read);

function payloadOf(first: number, second: number, key = NO_BYTES, value = NO_BYTES): Uint8Array {
  const bytes = new Uint8Array(8 + key.length + value.length);
  [first, second].forEach((count, nth) => new DataView(bytes.buffer).setUint32(4 * nth, count, true));
  bytes.set(key, 8);
  bytes.set(value, 8 + key.length);
  return bytes;
}

export class Stored {
  constructor(readonly field: Base<unknown>) {}

  ask(question: number, id = "", from = 0, to = 0, payload = NO_BYTES): Reader {
    const { field } = this;
    try {
      return field.reach((handle) => answerOf(seam.rich_read(field.core.doc, handle, question, id ? utf8(id) : NO_BYTES, from, to, payload)));
    } catch (error) {
      throw field.explained(error, () => this.#whyNot(ACTION.splice, id, from));
    }
  }

  edit(action: number, id: string, at: number, count: number, payload = NO_BYTES): void {
    try {
      this.field.edit((doc, handle) => seam.rich_edit(doc, handle, action, id ? utf8(id) : NO_BYTES, at, count, payload), () => this.#whyNot(action, id, at + count));
    } catch (error) {
      throw action >= ACTION.table && action < REWRITE.changed && CrdtError.is(error) && error.code === "TOO_LARGE" ? this.field.refusal(error.code, TABLE_LIMITS) : error;
    }
  }

  /** Writes marks or attributes. */
  set(action: number, id: string, at: number, count: number, changes: readonly (readonly [string, Value])[]): void {
    for (const [key, value] of changes) {
      const [name, isText] = [utf8(key), typeof value === "string"];
      this.edit(action, id, at, count, payloadOf(Number(isText), name.length, name, isText ? utf8(value as string) : this.field.encode(value)));
    }
  }

  /** @returns its id. */
  insertTable(id: string, at: number, rows: number, columns: number): string {
    this.edit(ACTION.table, id, at, 0, payloadOf(rows, columns));
    const { start, lines } = this.passage(id, at, at);
    let end = start;
    return lines[0]!.runs.find(({ text }) => (end += text.length) > at)!.embed!.table as string;
  }

  attrs(id: string): Attrs {
    return readValue(this.ask(QUESTION.attrs, id)) as Attrs;
  }

  /** A cell that a merged one covers has the span 0. */
  grid(table: string): { tracks: ByAxis<string[]>; spans: ByAxis<number>[][] } {
    const from = this.ask(QUESTION.table, table);
    const tracks = [list(from, () => from.blockText()), list(from, () => from.blockText())] as const;
    return { tracks, spans: tracks[0].map(() => tracks[1].map(() => [from.u32(), from.u32()])) };
  }

  /** Only the characters in a range are read. The rest of its first and last line comes from the known ones, or is blank. */
  passage(id: string, first: number, last: number, known: Known = { lines: [], starts: [] }): Passage {
    const from = this.ask(QUESTION.passage, id, first, last);
    const [start, head, end, middle] = [from.u32(), from.u32(), from.u32(), from.blockText()];
    const placed = () => list(from, () => [from.u32() - start, readValue(from) as Attrs] as const);
    const [blocks, embeds, cuts] = [placed(), new Map(placed()), readCuts(from, start)];
    const spansOf = spanReader(from);
    const [own, inner, next] = [start && spansOf("\n")[0]![0], spansOf(middle), spansOf("\n")[0]];
    const top = start && known.starts.indexOf(own);
    const bottom = next ? known.starts.indexOf(next[0], top) : known.starts.length;
    const [before, behind] = [known.lines[top], known.lines[bottom - 1]];
    const [kept, shift] = [head - start, end - start - (behind?.text.length ?? 0)];
    const rest = kept + middle.length - shift;
    const text = ((before?.text ?? "").slice(0, kept).padEnd(kept) + middle + (behind?.text.slice(rest) ?? "")).padEnd(end - start);
    const spans = joined(cut(before?.spans ?? [], 0, kept), cut(inner, 0, END, kept), cut(behind?.spans ?? [], rest, END, shift));
    for (const at of embeds.keys()) cuts.push([at], [at + 1]);
    // From the back, and what ends before what begins.
    cuts.sort((one, other) => other[0] - one[0] || other.length - one.length);
    const open = new OpenMarks();
    let marks = NONE;
    const lines = blocks.map(([begin, attrs], line) => {
      const [stop, runs] = [(blocks[line + 1]?.[0] ?? text.length + 1) - 1, [] as Run[]];
      for (let at = begin, to; at < stop; at = to) {
        const left = cuts.length;
        while ((to = Math.min(cuts.at(-1)?.[0] ?? stop, stop)) <= at) {
          const [, key, value] = cuts.pop()!;
          if (key !== undefined) open.set(key, value);
        }
        if (cuts.length < left) marks = open.shown();
        runs.push({ text: text.slice(at, to), marks, embed: embeds.get(at) });
      }
      return lineOf(line ? cut(spans, begin - 1, begin)[0]![0] : own, attrs, runs, cut(spans, begin, stop, -begin));
    });
    return { start, end, lines, replaces: [top, bottom] };
  }

  #whyNot(action: number, id: string, at: number): string {
    if (action >= ACTION.insertTracks) return `the table has fewer than ${at} ${action % 2 ? "columns" : "rows"}`;
    const length = this.ask(QUESTION.length, id).u32();
    if (at > length) return `position ${at} is beyond the end of the text: its length is ${length}`;
    return action === ACTION.embed ? `no embed is at position ${at}` : "a position is in the middle of a character, between the halves of a surrogate pair";
  }
}

/** Each run has a copy of its marks. Without a limit, nested comments would take the square of their number. */
const MARKS_MAX = 64;

/** The marks at a position, by key. Those that may overlap come last, so they never hide bold. */
class OpenMarks {
  readonly #all: [key: string, value: Value][] = [];

  /** Begins a mark, or without a value ends it. */
  set(key: string, value: Value | undefined): void {
    const isBefore = (other: string) => (other.includes(":") === key.includes(":") ? other < key : key.includes(":"));
    let [low, high] = [0, this.#all.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (isBefore(this.#all[middle]![0])) low = middle + 1;
      else high = middle;
    }
    if (value === undefined) this.#all.splice(low, 1);
    else this.#all.splice(low, 0, [key, value]);
  }

  shown(): Attrs {
    return this.#all.length > 0 ? Object.freeze(Object.fromEntries(this.#all.slice(0, MARKS_MAX))) : NONE;
  }
}

/** Where a run ends: perhaps with a mark that ends there, or one that begins with a value. */
type Cut = [at: number, key?: string, value?: Value];

function readCuts(from: Reader, start: number): Cut[] {
  const styles: (readonly [string, Value])[] = [];
  return list(from, (): Cut[] => {
    const [begin, end] = [from.u32() - start, from.u32() - start];
    const style = styles[from.u32()] ?? [from.blockText(), readValue(from)];
    styles.push(style);
    return [[begin, ...style], [end, style[0]]];
  }).flat();
}

/** Makes a function that reads the ids of the next piece of text. */
function spanReader(from: Reader): (text: string) => Span[] {
  let [id, left] = [0, 0];
  return (text) => {
    const spans: Span[] = [];
    let at = 0;
    for (const { length } of text.split(/[\udc00-\udfff]/)) {
      if (at > 0) spans.push([1 - id, at++, 1]);
      for (const end = at + length; at < end && (left > 0 || !from.done); ) {
        if (left === 0) [id, left] = [from.float(), from.u32()];
        const count = Math.min(left, end - at);
        spans.push([id, at, count]);
        [id, at, left] = [id + count, at + count, left - count];
      }
    }
    return spans;
  };
}
