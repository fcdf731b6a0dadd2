// How editors and `assign` say what they want: some lines as they were shown, and as they shall be, character by character.
import { splicesBetween } from "../plain/compare.js";
import { type Attrs, EMBED, NONE, without } from "./blocks.js";
import { type ByAxis, type Flow, GONE, IDS, isShown, type Line, lineOf, type Run, type Table } from "./lines.js";
import { idsOf, type Ids } from "./spans.js";
import type { Stored } from "./stored.js";

/** A character, an embed, or the "\n" that starts a line. The first line has one, too. */
export interface Token {
  readonly char: string;
  attrs: Attrs;
  marks: Attrs;
  /** Of a stored one. */
  id?: number | undefined;
  /** Its offset in its line, which a draft with a `root` has for all but a "\n". */
  at?: number;
  table?: Table | undefined;
  /** Of a wanted one: the stored one that it goes on from, and the table that it shall be. */
  old?: this | undefined;
  grid?: (() => GridDraft) | undefined;
}

/** Where each token stands once the text is written. Those that others have removed are missing. */
export type Offsets = Map<Token, number>;

export interface Draft {
  readonly base: Flow;
  /** The lines of the base that the old tokens come from. What these leave out of them stays as it is. */
  readonly from: number;
  readonly to: number;
  readonly olds: readonly Token[];
  readonly news: readonly Token[];
  readonly attrs?: readonly [before: Attrs, after: Attrs];
  /** The main text that the base is part of. A draft has it only if that is the present one. */
  readonly root?: Flow | undefined;
  /** Whether it comes from {@link behindFirstLine}. */
  readonly skipsFirstLine?: boolean;
  /** How many lines at the end its writer knows of, if the others were written since its base. A later save must not remove those. */
  readonly ownLines?: number;
  /** Only an editor knows which blocks change lines. This runs before the text is written, and its result afterwards. */
  readonly handOver?: (stored: Stored, places: ReadonlyMap<number | undefined, number>) => (offsets: Offsets) => void;
}

export interface GridDraft {
  /** For each row and column, the index of an old one that it seems to be, or −1. */
  readonly sources: ByAxis<readonly number[]>;
  rowAttrs(row: number, stored: Attrs): readonly [before: Attrs, after: Attrs];
  /** `null` if a merged cell covers it. */
  span(row: number, column: number): ByAxis<number> | null;
  /** Nothing if the cell is as it was. */
  cell(row: number, column: number, base: Flow): Draft | undefined;
}

/** What an editor knows of marks. Others stay on its text as they are. */
export interface Dialect {
  knows(key: string): boolean;
  expands(key: string): boolean;
  /** What the editor would store for marks once it has shown them. */
  readBack?(marks: Attrs): Attrs;
  readonly hidesReturns: boolean;
}

export function tokensOf(lines: readonly Line[]): Token[] {
  const tokens: Token[] = [];
  for (const { id, attrs, spans, block, runs } of lines) {
    if (!block) continue;
    const ids = idsOf(spans);
    tokens.push({ char: "\n", attrs: without(attrs, IDS), marks: NONE, id });
    let at = 0;
    for (const run of runs) {
      for (const char of run.text) {
        if (isShown(run)) tokens.push({ char, attrs: run.embed ? without(run.embed, "table") : NONE, marks: run.marks, id: ids[at], table: run.table });
        at += char.length;
      }
    }
  }
  return tokens;
}

/** The opposite of {@link tokensOf}. */
export function linesOf(tokens: readonly Token[]): Line[] {
  const lines: [id: number, attrs: Attrs, runs: Run[], spans: Ids[]][] = [];
  for (const { char, attrs, marks, id = NaN, table } of tokens) {
    if (char === "\n") {
      lines.push([id, attrs, [], []]);
      continue;
    }
    const [, , runs, spans] = lines.at(-1)!;
    const [embed, last] = [char === EMBED && attrs !== NONE ? attrs : undefined, runs.at(-1)];
    const before = !embed && !last?.embed && last?.marks === marks ? runs.pop()!.text : "";
    runs.push({ text: before + char, marks, embed, table });
    for (const own of [id, -id].slice(0, char.length)) spans.push([own, 1]);
  }
  return lines.map((line) => lineOf(...line));
}

/** Whether a line is the first of its flow, and has neither text nor attributes. */
export const isBlank = ({ id, text, attrs }: Line): boolean => id === 0 && !text && Object.keys(attrs).length === 0;

/** Whether a flow has no block that somebody has written. An editor still shows an empty one. */
export const isUnwritten = ({ lines }: Flow): boolean => lines.length === 1 && isBlank(lines[0]!);

/**
 * Starts the blocks of an unwritten text behind its first line, which stays empty and is no block. All replicas share that line, so
 * blocks that concurrent writers put on it would become one. Any old characters of the draft are removed.
 */
export function behindFirstLine(draft: Draft): Draft {
  const first: Token = { char: "\n", attrs: { [GONE]: true }, marks: NONE, id: 0 };
  for (const token of draft.news) token.old = undefined;
  const olds = [first, ...draft.olds.filter(({ char }) => char !== "\n")];
  return { ...draft, olds, news: [{ ...first, old: first }, ...draft.news], skipsFirstLine: true };
}

/** Leaves no character in a flow, even if its first line is gone. */
export function emptied(base: Flow): Draft {
  const { block, attrs } = base.lines[0]!;
  const gone: Token[] = block ? [] : [{ char: "\n", attrs, marks: NONE, id: 0 }];
  const olds = gone.concat(tokensOf(base.lines));
  return { base, from: 0, to: base.lines.length, olds, news: [{ char: "\n", attrs: NONE, marks: NONE }] };
}

export const mayContinue = (old: Token, token: Token): boolean =>
  old.char === token.char && (old.char !== EMBED || (old.attrs.type === token.attrs.type && !old.table === !token.grid));

/** What is removed and inserted before each token that stays, and at the end. */
export function* gapsOf<T extends Token>(olds: readonly T[], news: readonly T[]): Generator<[gone: T[], fresh: T[], kept: T | undefined]> {
  for (let [was, start, end] = [0, 0, 0]; end <= news.length; end++) {
    const kept = news[end];
    if (kept && !kept.old) continue;
    const to = kept ? olds.indexOf(kept.old!, was) : olds.length;
    yield [olds.slice(was, to), news.slice(start, end), kept];
    [was, start] = [to + 1, end + 1];
  }
}

/** Links the tokens of words that stay. */
export function alignByWords<T extends Token>(olds: readonly T[], news: readonly T[]): void {
  const [before, after] = [olds, news].map((tokens) => tokens.map(({ char }) => char).join("")) as [string, string];
  const pairs: number[][] = [];
  let [was, is] = [0, 0];
  for (const step of [...splicesBetween(before, after), { retain: Infinity }]) {
    let { retain = 0, delete: gone = 0 } = step;
    for (; retain > 0 && was < olds.length; was++, is++) {
      retain -= olds[was]!.char.length;
      pairs.push([was, is]);
    }
    while (gone > 0) gone -= olds[was++]!.char.length;
    for (let left = step.insert?.length ?? 0; left > 0; ) left -= news[is++]!.char.length;
  }
  keepBlocksWhole([olds, news], pairs);
  for (const [old, token] of pairs.map(([one, other]) => [olds[one!]!, news[other!]!] as const)) if (mayContinue(old, token)) token.old = old;
}

/** Where a block comes or goes before one that begins alike, that beginning belongs to the block that stays. As in crdt-core. */
function keepBlocksWhole(sides: readonly (readonly Token[])[], pairs: number[][]): void {
  let start = -1;
  pairs.forEach((pair, nth) => {
    if (sides[0]![pair[0]!]!.char === "\n") return void (start = nth);
    if (start < 0 || pair.every((at, side) => at === pairs[nth - 1]![side]! + 1)) return;
    const head = pairs.slice(start, nth);
    sides.forEach((tokens, side) => {
      let last = pair[side]!;
      while (tokens[last]!.char !== "\n") last--;
      if (last + head.length <= pair[side]! && head.every((own, at) => tokens[own[side]!]!.char === tokens[last + at]!.char)) head.forEach((own, at) => (own[side] = last + at));
    });
    start = -1;
  });
}

/** An editor that replaces whole blocks, as `setContent` does, tells nothing of what stays in them. */
export function alignReplacedBlocks<T extends Token>(olds: readonly T[], news: readonly T[]): void {
  const hasBlock = (tokens: T[]) => tokens.some(({ char, table, grid }) => char === "\n" || table || grid);
  for (const [gone, fresh] of gapsOf(olds, news)) {
    // Some commands join two blocks by inserting the content of the second one anew.
    const letters = gone.filter(({ char }) => char !== "\n");
    const isJoin = letters.length < gone.length && letters.length === fresh.length && fresh.every((token, at) => mayContinue(letters[at]!, token));
    if (isJoin) fresh.forEach((token, at) => (token.old = letters[at]));
    else if (hasBlock(gone) && hasBlock(fresh)) alignByWords(gone, fresh);
  }
}
