// Keeps the latest moment of a rich text, and reads only the ranges again that Rust names. It asks, and waits for no event: so it is
// right inside of edits and listeners, too.
import { CELLS_MAX, EMBED, equal, NESTING_MAX, NONE, withPart } from "./blocks.js";
import { BLANK, extended, type Flow, flowId, type Line, lineOf, type Run, type Table, tableIdOf, trackId } from "./lines.js";
import type { Ids } from "./spans.js";
import { END, QUESTION, type Stored } from "./stored.js";

/** Arrays beside the lines spare a walk over all of them. */
export interface IndexedFlow extends Flow {
  readonly starts: readonly number[];
  readonly sizes: readonly number[];
  readonly blocks: readonly Line["block"][];
  /** The lines with embeds of tables. */
  readonly holders: readonly Line[];
}

type Range = readonly [from: number, to: number];

const tableOfFlow = (id: string) => id.split("/", 1)[0]!;
const isHolder = (line: Line) => line.isHolder;
const sameItems = <T>(one: readonly T[], other: readonly T[], same: (a: T, b: T) => boolean = Object.is) =>
  one === other || (one.length === other.length && one.every((item, at) => same(item, other[at] as T)));
const sameRun = (one: Run, other: Run) => one.text === other.text && equal(one.marks, other.marks) && equal(one.embed, other.embed);
const sameIds = (one: Ids, other: Ids) => one[0] === other[0] && one[1] === other[1];

const isEmpty = ({ lines }: Flow) => lines.length === 1 && lines[0]!.text === "";
const gridOf = ({ tracks, cells }: Table) => ({ tracks, spans: cells.map((row) => row.map((cell) => [cell?.rowspan ?? 0, cell?.colspan ?? 0] as const)) });

/** The row and the column that the id of a flow names. */
const placeOf = ({ tracks }: Table, id: string) => tracks.map((all, axis) => all.indexOf(id.split("/")[axis + 1]!)) as [number, number];

function replaced(flow: IndexedFlow, from: number, to: number, lines: readonly Line[]): IndexedFlow {
  const olds = flow.lines.slice(from, to);
  if (sameItems(olds, lines)) return flow;
  const put = <T>(all: readonly T[], of: (line: Line) => T) => withPart(all, from, to, lines.map(of));
  const [starts, sizes] = [put(flow.starts, ({ id }) => id), put(flow.sizes, ({ text }) => text.length + 1)];
  let { holders } = flow;
  if (olds.some(isHolder) || lines.some(isHolder)) {
    const before = holders.findIndex(({ id }) => flow.starts.includes(id, from));
    holders = before < 0 ? holders.concat(lines.filter(isHolder)) : holders.slice(0, before).concat(lines.filter(isHolder), holders.slice(before + olds.filter(isHolder).length));
  }
  return { ...flow, lines: put(flow.lines, (line) => line), blocks: put(flow.blocks, ({ block }) => block), starts, sizes, holders };
}

export class Cache {
  readonly #stored: Stored;
  readonly #flows = new Map<string, IndexedFlow>();
  /** The tables that are shown, and whether each holds others. */
  #tables = new Map<string, readonly [Table, isOuter: boolean]>();
  #strays = new Map<string, Line>();
  #lastStray = 0;
  #filled: string[] = [];
  #revision: Uint8Array = new Uint8Array(8);
  #root: IndexedFlow | undefined;

  constructor(stored: Stored) {
    this.#stored = stored;
  }

  /** The main text as it is now. Tables whose embed is gone follow it. */
  now(): IndexedFlow {
    // Listeners run first. They may come here, too.
    this.#stored.field.core.machine.catchUp();
    const from = this.#stored.ask(QUESTION.changes, "", 0, 0, this.#revision);
    const [revision, isKnown] = [from.raw(8), from.byte() > 0 && this.#root !== undefined];
    if (isKnown && from.done) return this.#root!;
    const changes = new Map<string, Range[]>(isKnown ? [] : Array.from(this.#flows.keys(), (id) => [id, [[0, END]]]));
    while (!from.done) {
      const [id, range] = [from.blockText(), [from.u32(), from.u32()] as const];
      if (!changes.get(id)?.push(range)) changes.set(id, [range]);
    }
    // Most edits in a cell leave all tables, rows and spans as they are. So does the first letter of one that is shown.
    let isReshaped = !isKnown;
    for (const [id, ranges] of changes) {
      const old = this.#flows.get(id);
      const flow = old && this.#reread(old, ranges);
      if (flow) this.#flows.set(id, flow);
      isReshaped ||= !old || !flow || old.holders !== flow.holders || old.attrs !== flow.attrs || (isEmpty(old) !== isEmpty(flow) && !(isEmpty(old) && this.#isShown(id)));
    }
    if (isReshaped || changes.size > Number(changes.has(""))) this.#placeTables([...changes.keys()], isReshaped);
    const main = this.flow("");
    this.#revision = revision;
    return (this.#root = replaced(main, main.lines.length, main.lines.length, [...this.#strays.values()]));
  }

  /** A flow as of the last call of {@link now}, or later. */
  flow(id: string): IndexedFlow {
    let flow = this.#flows.get(id);
    if (!flow) this.#flows.set(id, (flow = this.#reread({ id, attrs: NONE, lines: [], identity: {}, starts: [], sizes: [], blocks: [], holders: [] }, [[0, END]])));
    return flow;
  }

  #reread(flow: IndexedFlow, ranges: Range[]): IndexedFlow {
    ranges.sort((one, other) => other[0] - one[0]);
    const attrs = ranges.at(-1)?.[0] === 0 ? this.#stored.attrs(flow.id) : flow.attrs;
    if (!equal(attrs, flow.attrs)) flow = { ...flow, attrs };
    for (let range; (range = ranges.pop()); ) {
      const first = range[0];
      let last = range[1];
      while ((ranges.at(-1)?.[0] ?? Infinity) <= last) last = Math.max(last, ranges.pop()![1]);
      const { lines, head, rest, end, next, expands } = this.#stored.passage(flow.id, first, last);
      const from = lines[0]!.id && flow.starts.indexOf(lines[0]!.id);
      const [to, later] = [next === undefined ? flow.starts.length : flow.starts.indexOf(next, from), ranges.at(-1)?.[0] ?? Infinity];
      if (later <= end || (expands && lines.length + to - from > 2)) {
        // The rest of the last line has changed, too. The range doubles at least, so nothing is read more than a few times.
        ranges.push([first, later <= end ? Math.max(later, 2 * last - first) : end]);
        continue;
      }
      const olds = new Map(flow.lines.slice(from, to).map((line) => [line.id, line]));
      const whole = lines.map((part, nth) => {
        const [before = BLANK, behind = BLANK] = [nth ? BLANK : flow.lines[from], nth < lines.length - 1 ? BLANK : flow.lines[to - 1]];
        const [line, old] = [extended(part, before, nth ? 0 : head, behind, behind.text.length && behind.text.length - rest), olds.get(part.id)];
        return old?.text === line.text && equal(old.attrs, line.attrs) && sameItems(old.runs, line.runs, sameRun) && sameItems(old.spans, line.spans, sameIds) ? old : line;
      });
      flow = replaced(flow, from, to, whole);
    }
    return flow;
  }

  /** Each table shows at its first embed, so none is inside itself. */
  #placeTables(flows: readonly string[], isReshaped: boolean): void {
    const changed = new Set(flows.map(tableOfFlow));
    // Empty cells take no bytes, so a peer could send millions.
    let cellsLeft = CELLS_MAX;
    const [before, strays, met] = [this.#tables, this.#strays, new Set<string>()];
    [this.#tables, this.#strays] = [new Map(), new Map()];
    const fill = (id: string, depth: number) => {
      let flow = this.flow(id);
      for (const line of flow.holders) {
        const runs = line.runs.map((run) => ({ ...run, table: place(tableIdOf(run), depth) }));
        if (sameItems(runs, line.runs, (one, other) => one.table === other.table)) continue;
        const at = flow.lines.indexOf(line);
        flow = replaced(flow, at, at + 1, [lineOf(line.id, line.attrs, runs, line.spans)]);
      }
      this.#flows.set(id, flow);
      return flow;
    };
    const place = (id: string | undefined, depth: number): Table | undefined => {
      if (id === undefined || depth >= NESTING_MAX || cellsLeft <= 0 || met.has(id)) return undefined;
      met.add(id);
      const old = before.get(id);
      const grid = old && !(isReshaped && changed.has(id)) ? undefined : this.#stored.grid(id);
      const { tracks } = grid ?? old![0];
      cellsLeft -= tracks[0].length * tracks[1].length;
      const now =
        grid || old![1]
          ? this.#readTable(id, grid ?? gridOf(old![0]), old?.[0], (cell) => fill(cell, depth + 1))
          : ([(changed.has(id) ? flows : []).reduce((table, cell) => this.#withCell(table, cell), old![0]), false] as const);
      if (now) this.#tables.set(id, now);
      return now?.[0];
    };
    fill("", 0);
    if (isReshaped) {
      this.#filled = [];
      for (const from = this.#stored.ask(QUESTION.filledTables); !from.done; ) this.#filled.push(from.blockText());
    }
    for (const filled of this.#filled) {
      const table = place(filled, 0);
      if (!table) continue;
      const old = strays.get(table.id);
      const id = old?.id ?? (this.#lastStray -= 2);
      const run = { text: EMBED, marks: NONE, embed: { type: "table", table: table.id }, table };
      this.#strays.set(table.id, old?.runs[0]?.table === table ? old : lineOf(id, NONE, [run], [[id + 1, 1]]));
    }
    for (const [id, [old]] of before) this.#forget(old, this.#tables.get(id)?.[0]);
  }

  #isShown(id: string): unknown {
    const table = this.#tables.get(tableOfFlow(id))?.[0];
    const [row, column] = table ? placeOf(table, id) : [];
    return table?.cells[row!]?.[column!];
  }

  /** A table with the present text of one flow, if that is among its cells. */
  #withCell(table: Table, id: string): Table {
    const [row, column] = placeOf(table, id);
    const [cell, flow] = [table.cells[row]?.[column], this.#flows.get(id)!];
    if (cell?.flow.id !== id || cell.flow === flow) return table;
    return { ...table, cells: withPart(table.cells, row, row + 1, [withPart(table.cells[row]!, column, column + 1, [{ ...cell, flow }])]) };
  }

  #readTable(id: string, { tracks, spans }: ReturnType<typeof gridOf>, old: Table | undefined, read: (cell: string) => IndexedFlow): readonly [Table, boolean] | undefined {
    if (tracks.some(({ length }) => length === 0)) return undefined;
    const olds = new Map(old?.cells.flat().map((cell) => [cell?.flow, cell]));
    let isOuter = false;
    const attrsOf = (axis: 0 | 1) => tracks[axis].map((track) => this.flow(trackId(id, axis, track)).attrs);
    const [attrs, oldRows] = [[attrsOf(0), attrsOf(1)] as const, new Map(old?.tracks[0].map((track, row) => [track, row]))];
    const cells = spans.map((all, row) => {
      const was = oldRows.get(tracks[0][row]!)!;
      const own = all.map(([rowspan, colspan], column) => {
        if (rowspan === 0) return null;
        const flow = read(flowId(id, tracks[0][row], tracks[1][column]));
        const cell = olds.get(flow);
        isOuter ||= flow.holders.length > 0;
        return cell?.rowspan === rowspan && cell.colspan === colspan ? cell : { flow, rowspan, colspan };
      });
      return old?.attrs[0][was] === attrs[0][row] && sameItems(old!.cells[was]!, own) ? old!.cells[was]! : own;
    });
    const isSame = old && sameItems(old.cells, cells, sameItems) && equal([old.tracks, old.attrs], [tracks, attrs]);
    return [isSame ? old : { id, tracks, attrs, cells }, isOuter];
  }

  /** Drops the flows of rows and columns that are gone. */
  #forget(old: Table, now: Table | undefined): void {
    if (equal(old.tracks, now?.tracks)) return;
    const left = new Set(["", ...(now?.tracks.flat() ?? [])]);
    for (const row of ["", ...old.tracks[0]]) {
      for (const column of ["", ...old.tracks[1]]) if (!left.has(row) || !left.has(column)) this.#flows.delete(flowId(old.id, row, column));
    }
  }
}
