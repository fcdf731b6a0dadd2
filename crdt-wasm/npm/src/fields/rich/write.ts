// Turns a draft into edits. Others may have edited since its base: it finds characters by their ids, and writes only what differs.
import { utf8 } from "../../base/bytes.js";
import type { Value } from "../../base/values.js";
import { rising } from "../plain/compare.js";
import { Spot } from "../spot.js";
import { checkedAttrs } from "./assign.js";
import { type Attrs, CELLS_MAX, changesOf, COLUMNS_MAX, equal, get, NONE, only, sumOf, TABLE_LIMITS, without } from "./blocks.js";
import type { Cache } from "./cache.js";
import { type Dialect, type Draft, emptied, gapsOf, type GridDraft, linesOf, type Offsets, type Token } from "./draft.js";
import { BLANK, type Cell, type Flow, flowId, GONE, spansOf, type Table, trackId } from "./lines.js";
import { idsOf, overlaps } from "./spans.js";
import { type Stored } from "./stored.js";
import { RichAction } from "../../ffi/tables.js";

/** The sets have the offset of each "\n" behind a "\r", and of each behind a later line that is gone. */
type Found = [places: Map<number | undefined, number>, returns: Set<number>, hidden: Set<number>, end: number];

const EMPTY_CELL: Flow = { id: flowId(""), identity: {}, attrs: NONE, lines: [BLANK] };

export class Writing {
  constructor(
    readonly stored: Stored,
    readonly cache: Cache,
    readonly dialect: Dialect,
  ) {}

  /** @returns a function that makes the base with this draft alone, which an editor shows until it has caught up. */
  flow(draft: Draft): () => Flow {
    const { base, from, to, news, attrs = [NONE, NONE] } = draft;
    this.#check(draft);
    const found = this.#find(draft);
    if (draft.skipsFirstLine) this.#skipFirstLine(base.id);
    const handedOver = draft.handOver ? draft.handOver(this.stored, found[0]) : keepFirstLine(draft);
    const strays = this.#adoptStrays(draft);
    const offsets = this.#text(draft, found);
    handedOver?.(offsets);
    const inherited = this.#readInserted(base.id, offsets);
    writeMarks(this.stored, this.dialect, base.id, offsets, inherited);
    for (const [token, at] of offsets) {
      const had = token.old?.attrs ?? NONE;
      const changes = changesOf(had, strays.has(token) ? { ...token.attrs, table: token.table!.id } : token.attrs);
      if (token.char === "\n") this.stored.set(draft.handOver ? RichAction.Rewrite : RichAction.Block, base.id, at + 1, 0, changes);
      else this.stored.set(RichAction.Embed, base.id, at, 0, changes);
    }
    const changes = changesOf(...attrs);
    this.stored.set(RichAction.Flow, base.id, 0, 0, changes);
    const tables = news.filter(({ grid }) => grid).map((token) => [token, this.#table(token.table!, strays.get(token) ?? token.grid!())] as const);
    return () => {
      for (const [token, table] of tables) token.table = table();
      const lines = base.lines.slice(0, from).concat(linesOf(news), base.lines.slice(to));
      const known = draft.ownLines ? lines.slice(-draft.ownLines) : lines;
      return { id: base.id, identity: base.identity, attrs: { ...base.attrs, ...Object.fromEntries(changes) }, lines: known };
    };
  }

  /**
   * The first line stays gone after an undo, as it would come back as an empty block above what others have written since. But in a
   * cell or under a key, the attribute that says so would keep the table or the key there.
   */
  #skipFirstLine(id: string): void {
    const { field } = this.stored;
    const skip = () => this.stored.set(RichAction.Block, id, 0, 0, [[GONE, true]]);

    let around = field.up;
    while (around?.type.kind === "struct") around = around.up;
    if (id || around) skip();
    else field.core.unrecorded(skip);
  }

  /** An edit cannot be taken back halfway. So what is too large, such as a pasted image, is refused before the text changes. */
  #check({ news }: Draft): void {
    const at = Spot.of(this.stored.field);
    let checked = NONE;
    for (const { attrs, marks, old, grid } of news) {
      if (!equal(attrs, old?.attrs ?? NONE)) checkedAttrs(at, attrs);
      if (marks !== checked && !equal(marks, old?.marks ?? NONE)) at.value((checked = marks));
      if (!grid || old) continue;
      const table = this.#checkSize(grid());
      for (const row of table.sources[0].keys()) {
        for (const column of table.sources[1].keys()) {
          const cell = table.span(row, column) && table.cell(row, column, EMPTY_CELL);
          if (cell) this.#check(cell);
        }
      }
    }
  }

  #checkSize(table: GridDraft): GridDraft {
    const [{ length: height }, { length: width }] = table.sources;
    if (width > COLUMNS_MAX || width * height > CELLS_MAX) throw this.stored.field.refusal("TOO_LARGE", TABLE_LIMITS);
    return table;
  }

  /** A table that is shown without an embed gets one, or is removed. */
  #adoptStrays({ olds, news }: Draft): Map<Token, GridDraft> {
    const [adopted, left] = [new Map<Token, GridDraft>(), new Set(olds.filter(({ id }) => id! < 0))];
    for (const token of news) {
      token.id = token.old?.id;
      token.table = token.old?.table;
      if (left.size === 0 || !left.delete(token.old!)) continue;
      if (token.grid) adopted.set(token, token.grid());
      token.old = undefined;
    }
    for (const { table } of left) if (table) for (const axis of [0, 1] as const) this.#tracks(table, axis, []);
    return adopted;
  }

  /** Where the characters of a draft's lines stand now, and where those lines end. */
  #find({ base, root, from, to, olds }: Draft): Found {
    const { lines, starts, sizes } = this.cache.flow(base.id);
    let [first, last] = [-1, -1];
    for (let at = Math.min(from, to - 1); first < 0; at--) first = at > 0 ? starts.indexOf(base.lines[at]!.id) : 0;
    for (let at = to; last < 0; at++) last = at < base.lines.length ? starts.indexOf(base.lines[at]!.id, first) : lines.length;
    // What ends the lines before them may go with their first "\n".
    while (first > 0 && !lines[--first]!.block);
    let offset = sumOf(sizes, 0, first) - 1;
    const [near, isPresent] = [lines.slice(first, last), root && lines === base.lines];
    const present = isPresent ? [] : overlaps(olds.map(({ id = NaN }, at) => [id, 1, at]), spansOf(near, offset));
    const [places, returns, hidden] = [new Map(present.map(([at, place]) => [olds[at]!.id, place])), new Set<number>(), new Set<number>()];
    const breaks = new Map<number | undefined, number>();
    for (const { id, text, block } of near) {
      breaks.set(id, offset);
      offset += text.length + 1;
      if (text.endsWith("\r")) returns.add(offset);
      if (id && !block) hidden.add(offset);
    }
    let start = 0;
    if (isPresent) for (const { id, at } of olds) places.set(id, at === undefined ? (start = breaks.get(id)!) : start + 1 + at);
    return [places, returns, hidden, offset];
  }

  #text({ base, olds, news }: Draft, [places, returns, hidden, end]: Found): Offsets {
    const offsets: Offsets = new Map();
    let [behind, shift] = [places.get(olds.find(({ id }) => places.has(id))?.id) ?? end, 0];
    for (const [gone, fresh, kept] of gapsOf(olds, news)) {
      const ranges: [from: number, to: number][] = [];
      for (const { id, char } of gone) {
        const at = places.get(id);
        if (at === undefined) continue;
        // Editors hide a "\r". It goes with its "\n".
        let from = this.dialect.hidesReturns && returns.has(at) ? at - 1 : at;
        // Text must not get into a line that is gone.
        while (hidden.has(from) && [fresh[0], kept].some((token) => token && token.char !== "\n")) from--;
        const last = ranges.at(-1);
        if (last?.[1] === from) last[1] = at + char.length;
        else ranges.push([from, at + char.length]);
      }
      if (fresh.length > 0 && ranges.length === 0) ranges.push([behind, behind]);
      for (const [from, to] of ranges) {
        shift += this.#splice(base.id, from + shift, to - from, fresh.splice(0), offsets) - (to - from);
        behind = to;
      }
      const at = places.get(kept?.id);
      if (at === undefined) continue;
      offsets.set(kept!, at + shift);
      behind = at + kept!.char.length;
    }
    return offsets;
  }

  /** @returns the length of what was inserted. */
  #splice(id: string, start: number, count: number, tokens: readonly Token[], offsets: Offsets): number {
    const tables = tokens.filter(({ grid, table }) => grid && !table);
    let [text, at] = ["", start];
    for (const token of tokens) {
      offsets.set(token, at);
      at += token.char.length;
      if (!token.grid || token.table) text += token.char;
    }
    this.stored.edit(RichAction.Splice, id, start, count, utf8(text));
    for (const token of tables) token.table = { id: this.stored.insertTable(id, offsets.get(token)!, 0, 0), tracks: [[], []], attrs: [[], []], cells: [] };
    return at - start;
  }

  /** Gives inserted tokens their ids. @returns the marks that each has got from its neighbours. */
  #readInserted(id: string, offsets: Offsets): Map<Token, Attrs> {
    const [fresh, inherited] = [new Map<number, Token>(), new Map<Token, Attrs>()];
    let last = 0;
    for (const [token, at] of offsets) if (!token.old) fresh.set((last = at), token);
    if (fresh.size === 0) return inherited;
    let at = fresh.keys().next().value! - 1;
    for (const line of this.stored.passage(id, at + 1, last + fresh.get(last)!.char.length).lines) {
      if (fresh.has(at)) fresh.get(at)!.id = line.id;
      const [start, ids] = [++at, idsOf(line.spans)];
      for (const run of line.runs) {
        const marks = only(run.marks, this.dialect.knows);
        for (const end = at + run.text.length; at < end; at++) {
          if (fresh.has(at)) inherited.set(Object.assign(fresh.get(at)!, { id: ids[at - start] }), marks);
        }
      }
    }
    return inherited;
  }

  #table(base: Table, draft: GridDraft): () => Table {
    this.#checkSize(draft);
    // A row or column may be there only for text that goes now.
    for (const axis of [0, 1] as const) {
      base.tracks[axis].forEach((track, at) => base.attrs[axis][at]!.here ?? this.stored.set(RichAction.Flow, trackId(base.id, axis, track), 0, 0, [["here", true]]));
    }
    // Columns that go make room for rows.
    const fewer = draft.sources[1].length < base.tracks[1].length ? this.#tracks(base, 1, draft.sources[1]) : undefined;
    const tracks = [this.#tracks(base, 0, draft.sources[0]), fewer ?? this.#tracks(base, 1, draft.sources[1])] as const;
    const olds = new Map(base.cells.flat().map((cell) => [cell?.flow.id, cell?.flow]));
    const oldRows = new Map(base.tracks[0].map((track, at) => [track, without(base.attrs[0][at]!, "here")]));
    const rowAttrs = tracks[0].map((track, row) => {
      const attrs = draft.rowAttrs(row, oldRows.get(track) ?? NONE);
      this.stored.set(RichAction.Flow, flowId(base.id, track), 0, 0, changesOf(...attrs));
      return { ...attrs[1], here: true };
    });
    const cellAt = (row: number, column: number): (() => Cell | null) => {
      const [id, span] = [flowId(base.id, tracks[0][row], tracks[1][column]), draft.span(row, column)];
      if (!span) {
        const covered = olds.get(id);
        if (covered) this.flow({ ...emptied(covered), attrs: [covered.attrs, NONE] });
        return () => null;
      }
      const [flow, [rowspan, colspan]] = [olds.get(id) ?? this.cache.flow(id), span];
      const last = rowspan * colspan > 1 ? [tracks[0][row + rowspan - 1]!, tracks[1][column + colspan - 1]!] : null;
      if (!equal(flow.attrs.span ?? null, last)) this.stored.set(RichAction.Flow, id, 0, 0, [["span", last]]);
      const inner = draft.cell(row, column, flow);
      const written = inner && this.flow(inner);
      return () => ({ flow: written?.() ?? flow, rowspan, colspan });
    };
    const cells = tracks[0].map((_, row) => tracks[1].map((__, column) => cellAt(row, column)));
    return () => ({ id: base.id, tracks, attrs: [rowAttrs, tracks[1].map(() => ({ here: true }))], cells: cells.map((row) => row.map((cell) => cell())) });
  }

  /** Removes and inserts rows or columns. @returns the id of each wanted one. */
  #tracks(base: Table, axis: 0 | 1, sources: readonly number[]): readonly string[] {
    const olds = base.tracks[axis];
    if (olds.length === sources.length && sources.every((was, is) => was < 0 || was === is)) return olds;
    const ids = keptTracks(olds, sources);
    const gone = new Set(olds);
    for (const id of ids) gone.delete(id!);
    const read = () => this.stored.grid(base.id).tracks[axis];
    for (let now = gone.size > 0 ? read() : [], end = now.length, start = end; end > 0; end = --start) {
      while (gone.has(now[start - 1]!)) start--;
      if (start < end) this.stored.edit(RichAction.RemoveRows + axis, base.id, start, end - start);
    }
    for (let start = 0, end = 0; start < ids.length; start = ++end) {
      while (end < ids.length && !ids[end]) end++;
      if (start === end) continue;
      const at = read().filter((track) => track <= (ids[start - 1] ?? "")).length;
      this.stored.edit(RichAction.InsertRows + axis, base.id, at, end - start);
      read().slice(at, at + end - start).forEach((track, nth) => (ids[start + nth] = track));
    }
    return ids as string[];
  }
}

/** Gives tokens their marks. New ones have `inherited` some from their neighbours. @returns whether it has written any. */
export function writeMarks(stored: Stored, dialect: Dialect, id: string, offsets: Offsets, inherited: Map<Token, Attrs>): boolean {
  type Stroke = { key: string; value: Value; from: number; to: number; last: Token };
  const [strokes, open] = [[] as Stroke[], new Map<string, Stroke>()];
  let [previous, had, changes] = [undefined as Token | undefined, NONE, [] as [string, Value][]];
  for (const [token, at] of offsets) {
    if (token.char === "\n") continue;
    const has = token.old?.marks ?? inherited.get(token)!;
    if (has !== had || token.marks !== previous?.marks) changes = markChanges(dialect, (had = has), token.marks);
    for (const [key, value] of changes) {
      let stroke = open.get(key);
      if (!stroke || stroke.last !== previous || !equal(stroke.value, value)) strokes.push((stroke = { key, value, from: at, to: at, last: token }));
      open.set(key, Object.assign(stroke, { to: at + token.char.length, last: token }));
    }
    previous = token;
  }
  for (const { key, value, from, to } of strokes) {
    stored.set(value === null || dialect.expands(key) ? RichAction.ExpandingMark : RichAction.Mark, id, from, to - from, [[key, value]]);
  }
  return strokes.length > 0;
}

/** What to write to get from some marks to others. A mark that the editor has only filled with defaults, or hidden, stays as it is. */
function markChanges(dialect: Dialect, stored: Attrs, wanted: Attrs): [key: string, value: Value][] {
  const changes = changesOf(stored, wanted);
  const unchanged = changes.flatMap(([key]) => {
    if (!dialect.readBack || !Object.hasOwn(stored, key)) return [];
    const [shownKey, shown] = Object.entries(dialect.readBack({ [key]: stored[key]! }))[0] ?? [key, null];
    return equal(shown, get(wanted, shownKey)) ? [key, shownKey] : [];
  });
  return changes.filter(([key]) => !unchanged.includes(key));
}

/** No character starts the first line, so it always stays the first. */
function keepFirstLine({ olds: [line], news }: Draft): undefined {
  if (line?.id !== 0) return;
  for (const token of news) if (token.old === line) token.old = undefined;
  news[0]!.old = line;
}

/** Tracks keep their order. Between those that are recognised, old ones are used before new ones are made. */
function keptTracks(olds: readonly string[], sources: readonly number[]): (string | undefined)[] {
  const staying = rising(sources);
  const taken = new Set(Array.from(staying, (is) => sources[is]));
  let was = -1;
  return sources.map((source, is) => (staying.has(is) ? olds[(was = source)] : taken.has(was + 1) ? undefined : olds[++was]));
}
