// What differs between two texts, by words. This is patience diff: words that occur once in both hold the texts together.
import { rising } from "./match.js";
import type { Splice } from "./splice.js";

/** A part of the old text, and what replaces it. */
type Piece = readonly [start: number, end: number, text: string];

/** A word is a run of these, or one other character. In scripts without spaces, each character is a word. */
const LETTER = /(?![\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}])[\p{L}\p{N}\p{M}]/u;
const WORD_MAX = 64;
const WORDS = new RegExp(`(?:${LETTER.source}){1,${WORD_MAX}}|.`, "gsu");

/** Each round reads the texts at most once. What still differs after the last one is replaced whole. */
const ROUNDS = 8;

const isSecondHalf = (text: string, at: number) => (text.charCodeAt(at) & 0xfc00) === 0xdc00;

/** The steps that turn one text into another. */
export function splicesBetween(before: string, after: string): Splice[] {
  const pieces = piecesBetween(before, after);
  return pieces.flatMap(([start, end, insert], at) => [{ retain: start - (pieces[at - 1]?.[1] ?? 0) }, { insert }, { delete: end - start }]);
}

/** The text with the changes of both sides. A change that both made counts once. */
export function mergeTexts(base: string, theirs: string, mine: string): string {
  if (base === theirs) return mine;
  const pieces = [...piecesBetween(base, theirs), ...piecesBetween(base, mine)].sort((one, other) => one[0] - other[0] || one[1] - other[1]);
  let [merged, done] = ["", 0];
  pieces.forEach((piece, at) => {
    if (pieces[at - 1]?.every((part, which) => part === piece[which])) return;
    merged += base.slice(done, piece[0]) + piece[2];
    done = Math.max(done, piece[1]);
  });
  return merged + base.slice(done);
}

function piecesBetween(before: string, after: string, offset = 0, rounds = ROUNDS, pieces: Piece[] = []): Piece[] {
  if (before === after) return pieces;
  const most = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < most && before[head] === after[head]) head++;
  while (tail < most - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  // Two characters may have one half in common.
  if (head > 0 && isSecondHalf(before, head)) head--;
  if (tail > 0 && isSecondHalf(before, before.length - tail)) tail--;
  if (head + tail < most) {
    // A replacement takes whole words. Else two at once could leave a word or a number that nobody wrote, and that looks right.
    const isLetter = (at: number) => [before, after].some((text) => LETTER.test(text.at(at) ?? ""));
    for (let left = WORD_MAX; left > 0 && head > 0 && isLetter(head) && isLetter(head - 1); left--) head--;
    for (let left = WORD_MAX; left > 0 && tail > 0 && isLetter(-1 - tail) && isLetter(-tail); left--) tail--;
  }
  const [gone, come, start] = [before.slice(head, before.length - tail), after.slice(head, after.length - tail), offset + head];
  const common = rounds > 0 && gone && come ? commonWords(gone, come) : [];
  if (common.length === 0) {
    pieces.push([start, start + gone.length, come]);
    return pieces;
  }
  let [from, to] = [0, 0];
  for (const [was, is, length] of [...common, [gone.length, come.length, 0] as const]) {
    piecesBetween(gone.slice(from, was), come.slice(to, is), start + from, rounds - 1, pieces);
    [from, to] = [was + length, is + length];
  }
  return pieces;
}

/** Words that stay, in order: the rarest of those that both texts have equally often. */
function commonWords(before: string, after: string): (readonly [was: number, is: number, length: number])[] {
  const now = positionsOfWords(after);
  const shared = [...positionsOfWords(before)].filter(([word, were]) => were.length === now.get(word)?.length && word !== " ");
  const fewest = shared.reduce((least, [, were]) => Math.min(least, were.length), Infinity);
  const pairs = shared
    .filter(([, were]) => were.length === fewest)
    .flatMap(([word, were]) => were.map((was, nth) => [was, now.get(word)?.[nth] as number, word.length] as const))
    .sort((one, other) => one[0] - other[0]);
  const staying = rising(pairs.map(([, is]) => is));
  return pairs.filter((_, at) => staying.has(at));
}

function positionsOfWords(text: string): Map<string, number[]> {
  const positions = new Map<string, number[]>();
  for (const { 0: word, index } of text.matchAll(WORDS)) if (!positions.get(word)?.push(index)) positions.set(word, [index]);
  return positions;
}
