// Keeps the latest moment of a rich text, and reads only the ranges again that Rust names. It asks, and waits for no event: so it is
// right inside of edits and listeners, too.
import type { Core } from "../core.js";
import { type Block, CELLS_MAX, EMBED, equal, NESTING_MAX, NONE, sharedEnds, withPart } from "./blocks.js";
import { type Key, Keys } from "./keys.js";
import { BLANK, extended, type Flow, flowId, type Line, lineOf, plainBlocks, type Run, type Table, tableIdOf, trackId } from "./lines.js";
import type { Ids } from "./spans.js";
import { END, type Stored } from "./stored.js";
import { RichQuestion } from "../../ffi/tables.js";

/** The moment that each snapshot shows. */
export const moments = new WeakMap<object, readonly [Core, Flow]>();

/** Arrays beside the lines spare a walk over all of them. */
export interface IndexedFlow extends Flow {
  readonly starts: readonly number[];
  readonly sizes: readonly number[];
  readonly blocks: readonly Line["block"][];
  /** The lines with embeds of tables. */
  readonly holders: readonly Line[];
  /** The last key that took the short path. It has led to this moment if its `after` are these lines. */
  readonly key?: Key;
}

type Range = readonly [from: number, to: number];

/** The flow and the line that have the embed of a table. */
type Host = readonly [flow: string, line: number];

/** A table that is shown, whether it holds others, and whether a merged cell of it has fallen apart. */
type Shown = [table: Table, isOuter: boolean, isTorn: boolean, host: Host | undefined];

const tableOfFlow = (id: string) => id.split("/", 1)[0]!;
const isHolder = (line: Line) => line.tables.length > 0;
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
  const [all, gone, fresh] = [put(flow.lines, (line) => line), olds.filter(isHolder), lines.filter(isHolder)];
  const at = flow.holders.indexOf(gone[0]!);
  const holders = at >= 0 ? withPart(flow.holders, at, at + gone.length, fresh) : fresh.length > 0 ? all.filter(isHolder) : flow.holders;
  return { ...flow, lines: all, blocks: put(flow.blocks, ({ block }) => block), starts, sizes, holders };
}

function withTables(line: Line, tableOf: (run: Run) => Table | undefined): Line {
  const runs = line.runs.map((run) => ({ ...run, table: tableOf(run) }));
  return sameItems(runs, line.runs, (one, other) => one.table === other.table) ? line : lineOf(line.id, line.attrs, runs, line.spans);
}

export class Cache {
  #stored: Stored;
  #keys: Keys | undefined;
  readonly #flows = new Map<string, IndexedFlow>();
  #tables = new Map<string, Shown>();
  #strays = new Map<string, Line>();
  #lastStray = 0;
  #revision: Uint8Array = new Uint8Array(8);
  /** After a rollback, other text may get the same ids and revisions. */
  #rollbacks = 0;
  #root: IndexedFlow | undefined;

  constructor(stored: Stored) {
    this.#stored = stored;
  }

  /** Names the entries that it has read last. */
  get revision(): string {
    return this.#revision.toHex();
  }

  /** Asks another source of the same text from now on. */
  moveTo(stored: Stored): this {
    this.#stored = stored;
    this.#keys = undefined;
    return this;
  }

  /** The blocks as they are now: the last ones again, if nothing differs. */
  snapshot(last: readonly Block[] | undefined): readonly Block[] {
    const now = this.now();
    if (last && moments.get(last)?.[1].lines === now.lines) return last;
    const blocks = plainBlocks(now.blocks);
    moments.set(blocks, [this.#stored.field.core, now]);
    return blocks;
  }

  /** The main text as it is now. Tables whose embed is gone follow it. */
  now(): IndexedFlow {
    // Listeners run first. They may come here, too.
    const { core } = this.#stored.field;
    core.machine.catchUp();
    const from = this.#stored.ask(RichQuestion.Changes, "", 0, 0, this.#revision);
    const revision = from.raw(8);
    const isKnown = from.byte() > 0 && this.#root !== undefined && this.#rollbacks === core.rollbacks;
    this.#rollbacks = core.rollbacks;
    if (isKnown && from.done) return this.#root!;

    const changes = new Map<string, Range[]>(isKnown ? [] : Array.from(this.#flows.keys(), (id) => [id, [[0, END]]]));
    while (!from.done) {
      const [id, range] = [from.blockText(), [from.u32(), from.u32()] as const];
      if (!changes.get(id)?.push(range)) changes.set(id, [range]);
    }

    const ranges = changes.get("");
    const mayBeKey = isKnown && changes.size === 1 && ranges?.length === 1 && this.#strays.size === 0;
    const typed = mayBeKey && (this.#keys ??= new Keys(this.#stored)).follow(this.flow(""), ranges[0]![0], ranges[0]![1]);
    if (typed) {
      this.#flows.set("", typed);
      this.#revision = revision;
      return (this.#root = typed);
    }

    // Most edits in a cell leave all tables, rows and spans as they are.
    let isReshaped = !isKnown;
    for (const [id, ranges] of changes) {
      const old = this.#flows.get(id);
      const flow = old && this.#reread(old, ranges);
      if (flow) this.#flows.set(id, flow);
      isReshaped ||= !old || !flow || !this.#followEmbeds(old, flow) || old.attrs !== flow.attrs || (isEmpty(old) !== isEmpty(flow) && !this.#keepsShape(id, isEmpty(old)));
    }
    if (isReshaped) this.#placeTables(new Set(Array.from(changes.keys(), tableOfFlow)));
    else for (const id of changes.keys()) this.#placeCell(id);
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
  #placeTables(changed: ReadonlySet<string>): void {
    // Empty cells take no bytes, so a peer could send millions.
    let cellsLeft = CELLS_MAX;
    const [before, strays, met] = [this.#tables, this.#strays, new Set<string>()];
    [this.#tables, this.#strays] = [new Map(), new Map()];
    const fill = (id: string, depth: number) => {
      let at = 0;
      for (const line of this.flow(id).holders) at = this.#putLine([id, line.id], (run) => place(tableIdOf(run), depth, [id, line.id]), at);
      return this.flow(id);
    };
    const place = (id: string | undefined, depth: number, host?: Host): Table | undefined => {
      if (id === undefined || depth >= NESTING_MAX || cellsLeft <= 0 || met.has(id)) return undefined;
      met.add(id);
      const old = before.get(id);
      const grid = old && !changed.has(id) ? undefined : this.#stored.grid(id);
      const { tracks } = grid ?? old![0];
      cellsLeft -= tracks[0].length * tracks[1].length;
      const now = grid || old![1] ? this.#readTable(id, grid ?? gridOf(old![0]), old?.[0], (cell) => fill(cell, depth + 1)) : old;
      if (now) this.#tables.set(id, [now[0], now[1], now[2], host]);
      return now?.[0];
    };
    fill("", 0);
    const filled: string[] = [];
    for (const from = this.#stored.ask(RichQuestion.FilledTables); !from.done; ) filled.push(from.blockText());
    for (const name of filled) {
      const table = place(name, 0);
      if (!table) continue;
      const run = { text: EMBED, marks: NONE, embed: { type: "table", table: name } };
      const line = strays.get(name) ?? lineOf((this.#lastStray -= 2), NONE, [run], [[this.#lastStray + 1, 1]]);
      this.#strays.set(name, withTables(line, () => table));
    }
    for (const [id, [old]] of before) this.#forget(old, this.#tables.get(id)?.[0]);
  }

  /** Notes in which lines the embeds of tables are now. @returns whether they are the same embeds. */
  #followEmbeds(old: IndexedFlow, now: IndexedFlow): boolean {
    const [head, tail] = sharedEnds(old.holders, now.holders);
    const [gone, fresh] = [old, now].map(({ holders }) => holders.slice(head, holders.length - tail)) as [Line[], Line[]];
    for (const { id, tables } of fresh) {
      for (const { table } of tables) {
        const shown = table && this.#tables.get(table.id);
        if (shown?.[3]?.[0] === now.id) shown[3] = [now.id, id];
      }
    }
    return sameItems(gone.flatMap(({ tables }) => tables), fresh.flatMap(({ tables }) => tables));
  }

  /** Gives the embeds of a line their tables. @returns its index, which is not below `from`. */
  #putLine([id, start]: Host, tableOf: (run: Run) => Table | undefined, from?: number): number {
    const flow = this.flow(id);
    const at = flow.starts.indexOf(start, from);
    this.#flows.set(id, replaced(flow, at, at + 1, [withTables(flow.lines[at]!, tableOf)]));
    return at;
  }

  /** Whether all rows, columns and spans stay when a cell gets its first letter, or loses its last one. Text decides which tables are strays. */
  #keepsShape(id: string, isFirst: boolean): unknown {
    const [table, , isTorn] = this.#tables.get(tableOfFlow(id)) ?? [];
    const [row, column] = table ? placeOf(table, id) : [];
    return this.#strays.size === 0 && table?.cells[row!]?.[column!] && (isFirst || (!isTorn && table.attrs[0][row!]!.here && table.attrs[1][column!]!.here));
  }

  /** Puts the present text of a cell into its table, that into its line, and so on outwards. */
  #placeCell(id: string): void {
    const [old, isOuter, isTorn, host] = this.#tables.get(tableOfFlow(id)) ?? [];
    if (!old) return;
    const [row, column] = placeOf(old, id);
    const [cell, flow] = [old.cells[row]?.[column], this.flow(id)];
    if (!cell || cell.flow === flow) return;
    const table = { ...old, cells: withPart(old.cells, row, row + 1, [withPart(old.cells[row]!, column, column + 1, [{ ...cell, flow }])]) };
    const tableOf = (run: Run) => (run.table === old ? table : run.table);
    this.#tables.set(old.id, [table, isOuter!, isTorn!, host]);
    if (!host) return void this.#strays.set(old.id, withTables(this.#strays.get(old.id)!, tableOf));
    this.#putLine(host, tableOf);
    this.#placeCell(host[0]);
  }

  #readTable(id: string, { tracks, spans }: ReturnType<typeof gridOf>, old: Table | undefined, read: (cell: string) => IndexedFlow): readonly [Table, boolean, boolean] | undefined {
    if (tracks.some(({ length }) => length === 0)) return undefined;
    const olds = new Map(old?.cells.flat().map((cell) => [cell?.flow, cell]));
    let [isOuter, isTorn] = [false, false];
    const attrsOf = (axis: 0 | 1) => tracks[axis].map((track) => this.flow(trackId(id, axis, track)).attrs);
    const [attrs, oldRows] = [[attrsOf(0), attrsOf(1)] as const, new Map(old?.tracks[0].map((track, row) => [track, row]))];
    const cells = spans.map((all, row) => {
      const was = oldRows.get(tracks[0][row]!)!;
      const own = all.map(([rowspan, colspan], column) => {
        if (rowspan === 0) return null;
        const flow = read(flowId(id, tracks[0][row], tracks[1][column]));
        const cell = olds.get(flow);
        isOuter ||= flow.holders.length > 0;
        isTorn ||= "span" in flow.attrs && rowspan * colspan === 1;
        return cell?.rowspan === rowspan && cell.colspan === colspan ? cell : { flow, rowspan, colspan };
      });
      return old?.attrs[0][was] === attrs[0][row] && sameItems(old!.cells[was]!, own) ? old!.cells[was]! : own;
    });
    const isSame = old && sameItems(old.cells, cells, sameItems) && equal([old.tracks, old.attrs], [tracks, attrs]);
    return [isSame ? old : { id, tracks, attrs, cells }, isOuter, isTorn];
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
