// A rich text at one moment. Nothing here ever changes, and later moments share what stays. Each character has an id, so any two
// moments can be compared exactly, and an edit of an old one still hits the characters that its user saw.
import { compose, type Splice } from "../splice.js";
import { type Attrs, type Block, cached, equal, type Inline, NONE, sharedEnds, type TableRow, without } from "./blocks.js";
import { cut, type Ids, IDS_KIND, overlaps, type Span } from "./spans.js";
import { type Kind, spliced } from "./stretches.js";

/** Characters with equal marks, or one embed. */
export interface Run {
  readonly text: string;
  readonly marks: Attrs;
  readonly embed?: Attrs | undefined;
  readonly table?: Table | undefined;
}

/** The attribute in which editors note the ids of a line's wrappers. No snapshot has it. */
export const IDS = "^ids";

/** The attribute of a deleted block whose line had to stay. While that line is empty, it is no block. As in crdt-core. */
export const GONE = "^gone";

/** A block with the ids of its characters. */
export interface Line {
  /** That of the "\n" before it. It is 0 for the first line, and negative for one that only shows a table whose embed is gone. */
  readonly id: number;
  /** Those of its block, {@link IDS} and {@link GONE}. */
  readonly attrs: Attrs;
  readonly spans: readonly Ids[];
  readonly text: string;
  readonly runs: readonly Run[];
  /** Nothing if it is {@link GONE}. */
  readonly block: Block | undefined;
  /** The embeds of tables among its runs. */
  readonly tables: readonly Run[];
  readonly parts?: Parts;
}

/** What the runs of an edited line were made of: older ones up to an offset, new ones, and older ones from an offset on. */
export type Parts = readonly [before: readonly Run[], head: number, middle: readonly Run[], behind: readonly Run[], tail: number];

/** The main text, or that of a cell. */
export interface Flow {
  readonly id: string;
  readonly attrs: Attrs;
  readonly lines: readonly Line[];
  /** The same object in all moments of this flow. */
  readonly identity: object;
}

export interface Cell {
  readonly flow: Flow;
  readonly rowspan: number;
  readonly colspan: number;
}

/** For rows, then for columns. */
export type ByAxis<T> = readonly [T, T];

export interface Table {
  readonly id: string;
  readonly tracks: ByAxis<readonly string[]>;
  readonly attrs: ByAxis<readonly Attrs[]>;
  /** A row is the same array only while its attributes stay, too. */
  readonly cells: readonly (readonly (Cell | null)[])[];
}

export const flowId = (table: string, row = "", column = ""): string => `${table}/${row}/${column}`;
export const trackId = (table: string, axis: number, track: string): string => (axis ? flowId(table, "", track) : flowId(table, track));
export const tableIdOf = ({ embed }: Run): string | undefined => (typeof embed?.table === "string" ? embed.table : undefined);

/** An embed shows nothing if its table has no cells, or is shown elsewhere. */
export const isShown = (run: Run): boolean => run.table !== undefined || tableIdOf(run) === undefined;

const { freeze } = Object;

export const RUNS_KIND: Kind<Run> = {
  size: ({ embed, text }) => (embed ? 1 : text.length),
  cut: (run, from, to) => (run.embed ? run : freeze({ ...run, text: run.text.slice(from, to) })),
  join: (one, next) => !one.embed && !next.embed && equal(one.marks, next.marks) && freeze({ ...one, text: one.text + next.text }),
};

/** The last three follow from the runs. */
export function lineOf(
  id: number,
  attrs: Attrs,
  runs: readonly Run[],
  spans: readonly Ids[],
  text = runs.map((run) => run.text).join(""),
  content: readonly Inline[] = runs.filter(isShown).map(inlineOf),
  tables = runs.filter((run) => tableIdOf(run) !== undefined),
): Line {
  const block = freeze({ attrs: IDS in attrs || GONE in attrs ? without(attrs, IDS, GONE) : attrs, content: freeze(content) });
  return { id, attrs, spans, runs, tables, text, block: runs.length > 0 || !(GONE in attrs) ? block : undefined };
}

export const BLANK = lineOf(0, NONE, [], []);

/** A line with the start of an older one before its text, and the end of an older one behind that. */
export function extended(line: Line, before: Line, head: number, behind: Line, tail: number): Line {
  if (head === 0 && tail === behind.text.length) return line;
  const all = <T>(kind: Kind<T>, of: (part: Line) => readonly T[]) => spliced(kind, of(before), head, of(line), of(behind), tail);
  const [parts, runs] = [[before, line, behind], all(RUNS_KIND, (part) => part.runs)];
  // The three texts of an edited line with one run are one string, so that a key copies it only once.
  const isOneRun = runs.length === 1 && runs !== before.runs;
  const content = !isOneRun && parts.every(({ tables }) => tables.every(isShown)) ? all(RUNS_KIND, ({ block }) => (block?.content ?? []) as Run[]) : undefined;
  const tables = [...new Set(parts.flatMap((part) => part.tables))].filter((run) => runs.includes(run));
  const text = isOneRun ? runs[0]!.text : before.text.slice(0, head) + line.text + behind.text.slice(tail);
  const whole = lineOf(line.id, line.attrs, runs, all(IDS_KIND, ({ spans }) => spans), text, content as Inline[] | undefined, tables);
  return { ...whole, parts: [before.runs, head, line.runs, behind.runs, tail] };
}

/** The blocks of some lines: at least one. */
export function plainBlocks(all: readonly Line["block"][]): readonly Block[] {
  const blocks = all.filter(Boolean) as Block[];
  return freeze(blocks.length > 0 ? blocks : [BLANK.block!]);
}

function inlineOf({ text, marks, embed, table }: Run): Inline {
  if (!embed) return freeze({ text, marks });
  const rowOf = (cells: readonly (Cell | null)[], row: number) =>
    cached(plainRows, cells, () => freeze({ attrs: without(table!.attrs[0][row]!, "here"), cells: freeze(cells.map(plainCell)) }));
  return freeze({ embed: without(embed, "table"), marks, ...(table && { rows: freeze(table.cells.map(rowOf)) }) });
}

const plainRows = new WeakMap<object, TableRow>();
const plainCells = new WeakMap<Cell, TableRow["cells"][number]>();

export function plainCell(cell: Cell | null): TableRow["cells"][number] {
  if (cell && !plainCells.has(cell)) {
    const { flow, rowspan, colspan } = cell;
    const attrs = freeze({ ...without(flow.attrs, "span", "rowspan", "colspan"), ...(rowspan > 1 && { rowspan }), ...(colspan > 1 && { colspan }) });
    plainCells.set(cell, freeze({ attrs, blocks: plainBlocks(flow.lines.map(({ block }) => block)) }));
  }
  return cell && plainCells.get(cell)!;
}

/** Where the text of a line begins. */
export function offsetOf(lines: readonly Line[], line: number): number {
  let offset = line;
  for (let at = 0; at < line; at++) offset += lines[at]!.text.length;
  return offset;
}

/** The line in which an offset lies, and the offset in it. */
export function lineAt(lines: readonly Line[], offset: number): [line: number, offset: number] {
  let line = 0;
  while (line < lines.length - 1 && offset > lines[line]!.text.length) offset -= lines[line++]!.text.length + 1;
  return [line, Math.min(offset, lines[line]!.text.length)];
}

/** The stretches in which two moments of a flow differ, each with the indexes of its first old and new line. */
export function* changedLines(before: readonly Line[], after: readonly Line[]): Generator<[from: number, olds: Line[], news: Line[], start: number]> {
  const [head, tail] = sharedEnds(before, after);
  const later = new Map(after.slice(head, after.length - tail).map((line, at) => [line, head + at]));
  for (let [from, start, to] = [head, head, head]; to <= before.length - tail; to++) {
    const end = to < before.length - tail ? later.get(before[to]!) : after.length - tail;
    if (end === undefined || end < start) continue;
    if (from < to || start < end) yield [from, before.slice(from, to), after.slice(start, end), start];
    [from, start] = [to + 1, end + 1];
  }
}

/** Those of some lines, each with its "\n". The first of these is at `start`. */
export function spansOf(lines: readonly Line[], start: number): Span[] {
  return lines.flatMap(({ id, spans, text }) => {
    const own: Span[] = [[id, 1, start], ...cut(spans, 0, text.length, start + 1)];
    start += text.length + 1;
    return own;
  });
}

/** What turns the text of one moment into that of another. */
export function splicesOfLines(before: readonly Line[], after: readonly Line[]): readonly Splice[] {
  const steps: Splice[] = [];
  let done = 0;
  for (const [from, olds, news] of changedLines(before, after)) {
    if (from > done) steps.push({ retain: offsetOf(before.slice(done, from), from - done) - Number(done === 0) });
    done = from + olds.length;
    const [old, now] = [olds, news].map((lines) => lines.map(({ id, text }) => (id === 0 ? text : `\n${text}`)).join("")) as [string, string];
    let [gone, next] = [0, 0];
    for (const [was, is, length] of [...overlaps(spansOf(olds, from ? 0 : -1), spansOf(news, from ? 0 : -1)), [old.length, now.length, 0] as const]) {
      if (was < 0 || old.slice(was, was + length) !== now.slice(is, is + length)) continue;
      steps.push({ delete: was - gone }, { insert: now.slice(next, is) }, { retain: length });
      [gone, next] = [was + length, is + length];
    }
  }
  return compose([steps.filter((step) => step.delete || step.insert || step.retain), []]);
}
