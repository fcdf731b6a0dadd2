// The calls of the seam for one rich text; see `rich.rs`.
import { type Reader, utf8 } from "../../base/bytes.js";
import { CrdtError } from "../../base/errors.js";
import { readValue, type Value } from "../../base/values.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import { type Attrs, NONE, TABLE_LIMITS } from "./blocks.js";
import { type ByAxis, type Line, lineOf, type Run, RUNS_KIND } from "./lines.js";
import { cut, type Ids } from "./spans.js";
import { joined } from "./stretches.js";
import { RichAction, RichQuestion } from "../../ffi/tables.js";


/** The greatest position that the seam takes. */
export const END = 2 ** 32 - 1;
const NO_BYTES: Uint8Array = new Uint8Array();

/** A range as lines. The first one lacks what stands before the range, and the last one what stands behind it. */
export interface Passage {
  readonly lines: Line[];
  /** How many code units these two lack. */
  readonly head: number;
  readonly rest: number;
  /** Where the last one ends, and the id of the line behind it. */
  readonly end: number;
  readonly next: number | undefined;
  /** Whether a "\n" that has come or gone in the range can have changed marks in the rest of the last line. */
  readonly expands: boolean;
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
      throw field.explained(error, () => this.#whyNot(RichAction.Splice, id, from));
    }
  }

  edit(action: number, id: string, at: number, count: number, payload = NO_BYTES): void {
    try {
      this.field.edit((doc, handle) => seam.rich_edit(doc, handle, action, id ? utf8(id) : NO_BYTES, at, count, payload), () => this.#whyNot(action, id, at + count));
    } catch (error) {
      throw action >= RichAction.Table && action < RichAction.Rewrite && CrdtError.is(error) && error.code === "TOO_LARGE" ? this.field.refusal(error.code, TABLE_LIMITS) : error;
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
    this.edit(RichAction.Table, id, at, 0, payloadOf(rows, columns));
    return this.passage(id, at, at + 1).lines[0]!.runs[0]!.embed!.table as string;
  }

  attrs(id: string): Attrs {
    return readValue(this.ask(RichQuestion.Attrs, id)) as Attrs;
  }

  /** A cell that a merged one covers has the span 0. */
  grid(table: string): { tracks: ByAxis<string[]>; spans: ByAxis<number>[][] } {
    const from = this.ask(RichQuestion.Table, table);
    const tracks = [list(from, () => from.blockText()), list(from, () => from.blockText())] as const;
    return { tracks, spans: tracks[0].map(() => tracks[1].map(() => [from.u32(), from.u32()])) };
  }

  passage(id: string, first: number, last: number): Passage {
    const from = this.ask(RichQuestion.Passage, id, first, last);
    const [top, start, end, expands, text] = [from.u32(), from.u32(), from.u32(), from.byte() > 0, from.blockText()];
    const placed = () => list(from, () => [Math.max(0, from.u32() - start), readValue(from) as Attrs] as const);
    const [blocks, embeds, cuts] = [placed(), new Map(placed()), readCuts(from, start)];
    const spansOf = spanReader(from);
    const [own, spans, next] = [top && spansOf("\n")[0]![0], spansOf(text), spansOf("\n")[0]?.[0]];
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
      return lineOf(line ? cut(spans, begin - 1, begin)[0]![0] : own, attrs, joined(RUNS_KIND, runs), cut(spans, begin, stop));
    });
    return { lines, head: start - top, rest: end - start - text.length, end, next, expands };
  }

  #whyNot(action: number, id: string, at: number): string {
    if (action >= RichAction.InsertRows) return `the table has fewer than ${at} ${action % 2 ? "columns" : "rows"}`;
    const length = this.ask(RichQuestion.Length, id).u32();
    if (at > length) return `position ${at} is beyond the end of the text: its length is ${length}`;
    return action === RichAction.Embed ? `no embed is at position ${at}` : "a position is in the middle of a character, between the halves of a surrogate pair";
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
function spanReader(from: Reader): (text: string) => Ids[] {
  let [id, left] = [0, 0];
  return (text) => {
    const spans: Ids[] = [];
    for (let { length } of text.split(/[\udc00-\udfff]/)) {
      if (spans.length > 0) spans.push([1 - id, 1]);
      while (length > 0 && (left > 0 || !from.done)) {
        if (left === 0) [id, left] = [from.float(), from.u32()];
        const count = Math.min(left, length);
        spans.push([id, count]);
        [id, length, left] = [id + count, length - count, left - count];
      }
    }
    return spans;
  };
}
