// Checks plain data for a rich text, and finds what differs from a moment of it.
import { utf8 } from "../../base/bytes.js";
import { RichQuestion } from "../../ffi/tables.js";
import { match } from "../plain/compare.js";
import { isPlainObject, type Spot } from "../spot.js";
import { type Attrs, type Block, CELLS_MAX, COLUMNS_MAX, commonEnds, EMBED, equal, expandsByDefault, type Inline, NESTING_MAX, NONE, only, TABLE_LIMITS, type TableRow, without } from "./blocks.js";
import { moments } from "./cache.js";
import { alignByWords, behindFirstLine, type Draft, emptied, type GridDraft, isUnwritten, type Token, tokensOf } from "./draft.js";
import type { RichTextField } from "./field.js";
import { BLANK, type Flow, plainBlocks, plainCell, type Table } from "./lines.js";

/** So many UTF-16 code units fit one insertion, whatever the characters are. */
const TEXT_MAX = 40 << 20;

/** Writes a rich text. @returns a function that makes a snapshot of the written data, without what others have done since its base. */
type Write = (field: RichTextField) => () => readonly Block[];

export function planRichText(at: Spot, [base, now, data]: readonly [unknown, unknown, unknown]): Write | undefined {
  const blocks = checkedBlocks(at, data, 0);
  if (equal(blocks, base ?? now ?? checkedBlocks(at, "", 0)) || equal(blocks, now)) return undefined;
  const [core, moment] = base === undefined || equal(base, now) ? [at.core] : (moments.get(base as object) ?? []);
  if (core !== at.core) throw at.refusal("the base of a rich text must be one of its snapshots, and no copy");
  const dialect = { knows: () => true, expands: expandsByDefault, hidesReturns: false };
  return (field) => {
    const present = field.cache.now();
    const seen = moment ?? present;
    const isEmptied = seen.lines === present.lines && !present.lines[0]!.block && equal(blocks, [BLANK.block]);
    const flow = field.write(isEmptied ? emptied(present) : draftOfShared(field, seen, present, blocks), dialect);
    return () => {
      // If others have filled an empty text, the data follows their blocks.
      const shown = flow.lines.filter(({ block }) => block);
      const own = shown.length > blocks.length ? { ...flow, lines: shown.slice(-blocks.length) } : flow;
      const snapshot = shownBlocks(own);
      moments.set(snapshot, [core, own]);
      return snapshot;
    };
  };
}

const shownBlocks = ({ lines }: Flow) => plainBlocks(lines.map(({ block }) => block));
const hasContent = (blocks: readonly Block[]) => blocks.some(({ content }) => content.length > 0);

/**
 * The draft for a flow that others may fill, too. That is any flow but a cell of a new table. The blocks of writers who each fill an
 * empty flow stay apart. As in crdt-core.
 */
function draftOfShared(field: RichTextField, base: Flow, now: Flow, blocks: readonly Block[]): Draft {
  // Seeds and migrations keep the bytes of earlier releases.
  const begins = isUnwritten(base) && isUnwritten(now) && !equal(blocks, [BLANK.block]);
  if (begins && field.stored.ask(RichQuestion.IsWriterDerived).byte() === 0) {
    return behindFirstLine({ base, from: 0, to: 1, olds: [], news: newTokens(field, blocks) });
  }
  if (base.lines === now.lines) return draftOf(field, base, blocks);

  const seen = shownBlocks(base);
  if (seen.length !== 1 || hasContent(seen) || !hasContent(blocks)) return draftOf(field, base, blocks);

  // If others have filled it since the base, the data follows their blocks.
  const shown = shownBlocks(now);
  if (!hasContent(shown)) return draftOf(field, base, blocks);
  return { ...draftOf(field, now, [...shown, ...blocks]), ownLines: blocks.length };
}

export function checkedText(at: Spot, text: unknown): string {
  if (typeof text !== "string") throw at.expected("a string", text);
  if (!text.isWellFormed()) throw at.refusal("text with half a surrogate pair: cut strings between whole characters");
  if (text.length > TEXT_MAX) throw at.refusal(`longer than ${TEXT_MAX} characters`, "TOO_LARGE");
  return text;
}

export function checkedAttrs(at: Spot, attrs: unknown = NONE, reserved?: string): Attrs {
  if (!isPlainObject(attrs)) throw at.expected("a plain object", attrs);
  if (reserved && Object.hasOwn(attrs, reserved)) throw at.refusal(`the attribute "${reserved}" is reserved`);
  if (attrs === NONE) return NONE;
  // A long string is stored in parts.
  const long = only(attrs as Attrs, (_, value) => typeof value === "string" && value.length > 1 << 16);
  if (Object.values(long).some((text) => utf8(checkedText(at, text)).length > 16 << 20)) throw at.refusal("an attribute has at most 16 MiB", "TOO_LARGE");
  return { ...(at.value(without(attrs as Attrs, ...Object.keys(long))) as Attrs), ...long };
}

export const checkedMarks = (at: Spot, marks: unknown): Attrs => (marks === undefined ? NONE : (at.value(checkedAttrs(at, marks)) as Attrs));

/** Reads an object that has no other properties than these. */
function partsOf(at: Spot, data: unknown, ...names: string[]) {
  const parts = at.entries(data ?? null);
  for (const name of parts.keys()) if (!names.includes(name as string)) throw at.below(name).refusal(`expected one of ${names.join(", ")}`);
  return { parts, attrs: (name: string, reserved?: string) => only((name === "marks" ? checkedMarks : checkedAttrs)(at.below(name), parts.get(name), reserved), (_, value) => value !== null) };
}

export function checkedBlocks(at: Spot, data: unknown, depth: number): Block[] {
  const blocks = typeof data === "string" ? data.split(/\r?\n/).map((content) => ({ content })) : at.array(data);
  return (blocks.length > 0 ? blocks : [{}]).map((block, index) => {
    const { parts, attrs } = partsOf(at.below(index), block, "attrs", "content");
    const [inner, content] = [at.below(index).below("content"), parts.get("content")];
    const inlines = (typeof content === "string" ? [{ text: content }] : inner.array(content)).map((inline, nth) => checkedInline(inner.below(nth), inline, depth));
    return { attrs: attrs("attrs"), content: inlines.filter(({ text }) => text !== "") };
  });
}

function checkedInline(at: Spot, data: unknown, depth: number): Inline {
  const isText = !isPlainObject(data) || "text" in data;
  const { parts, attrs } = partsOf(at, data, "marks", ...(isText ? ["text"] : ["embed", "rows"]));
  const [marks, embed] = [attrs("marks"), attrs("embed", "table")];
  if (parts.has("rows")) return { embed: { type: "table", ...embed }, marks, rows: checkedRows(at.below("rows"), parts.get("rows"), depth) };
  if (embed !== NONE) return { embed, marks };
  const text = checkedText(at.below("text"), parts.get("text"));
  if (text.includes("\n")) throw at.below("text").refusal('a "\\n" starts a new block: use "\\u2028" for a line break inside of one');
  return { text, marks };
}

function checkedRows(at: Spot, data: unknown, depth: number): TableRow[] {
  if (depth >= NESTING_MAX) throw at.refusal(`tables nest at most ${NESTING_MAX} deep`);
  const rows = at.array(data).map((row, index) => partsOf(at.below(index), row, "attrs", "cells"));
  const width = at.below(0).below("cells").array(rows[0]?.parts.get("cells")).length;
  if (width === 0) throw at.refusal("a table needs at least one row and one column");
  if (width > COLUMNS_MAX || width * rows.length > CELLS_MAX) throw at.refusal(TABLE_LIMITS, "TOO_LARGE");
  // For each column, the first row that no cell covers yet.
  const free = Array.from({ length: width }, () => 0);
  const checkedCell = (inner: Spot, cell: unknown, row: number, column: number) => {
    if (cell === null && free[column]! > row) return null;
    const { parts, attrs } = partsOf(inner, cell, "attrs", "blocks");
    const own = attrs("attrs", "span");
    const [down, across] = spanOf(own);
    const fits = [down, across].every((count) => Number.isInteger(count) && count > 0) && row + down <= rows.length && column + across <= width;
    if (!fits || free.slice(column, column + across).some((first) => first > row)) throw inner.refusal("cells overlap or leave the table: a covered cell is null");
    free.fill(row + down, column, column + across);
    return { attrs: own, blocks: checkedBlocks(inner.below("blocks"), parts.get("blocks"), depth + 1) };
  };
  return rows.map(({ parts, attrs }, row) => {
    const inner = at.below(row).below("cells");
    const cells = inner.array(parts.get("cells"));
    if (cells.length !== width) throw inner.refusal(`expected ${width} cells, as in the first row`);
    return { attrs: attrs("attrs", "here"), cells: cells.map((cell, column) => checkedCell(inner.below(column), cell, row, column)) };
  });
}

const spanOf = ({ rowspan = 1, colspan = 1 }: Attrs) => [rowspan, colspan] as [number, number];

function draftOf(field: RichTextField, base: Flow, blocks: readonly Block[]): Draft {
  const lines = base.lines.filter(({ block }) => block);
  const [head, most] = commonEnds(lines, blocks, (line, block) => line.id >= 0 && equal(line.block, block));
  // Nothing can be put before the start of the first line, so that takes part.
  const tail = Math.min(most, Math.max(lines.length - 1, 0), blocks.length - 1);
  const [olds, news] = [tokensOf(lines.slice(head, lines.length - tail)), newTokens(field, blocks.slice(head, blocks.length - tail))];
  alignByWords(olds, news);
  return { base, from: head, to: tail ? base.lines.indexOf(lines.at(-tail)!) : base.lines.length, olds, news };
}

function newTokens(field: RichTextField, blocks: readonly Block[]): Token[] {
  const news: Token[] = [];
  for (const { attrs, content } of blocks) {
    news.push({ char: "\n", attrs, marks: NONE });
    for (const { text = EMBED, embed = NONE, marks, rows } of content) {
      for (const char of text) news.push({ char, attrs: embed, marks });
      const token = news.at(-1)!;
      if (rows) token.grid = () => gridOf(field, token.old?.table, rows);
    }
  }
  return news;
}

function gridOf(field: RichTextField, base: Table | undefined, rows: readonly TableRow[]): GridDraft {
  const [olds, news] = [base?.cells.map((cells) => cells.map(plainCell)) ?? [], rows.map(({ cells }) => cells)];
  const columnsOf = (all: typeof news) => all[0]?.map((_, column) => all.map((cells) => cells[column])) ?? [];
  return {
    sources: [match(olds, news), match(columnsOf(olds), columnsOf(news))],
    rowAttrs: (row, stored) => [stored, rows[row]!.attrs],
    span: (row, column) => (news[row]![column] ? spanOf(news[row]![column].attrs) : null),
    cell(row, column, flow) {
      const { attrs, blocks } = news[row]![column]!;
      const draft = base ? draftOfShared(field, flow, field.cache.flow(flow.id), blocks) : draftOf(field, flow, blocks);
      return { ...draft, attrs: [without(flow.attrs, "span"), without(attrs, "rowspan", "colspan")] };
    },
  };
}
