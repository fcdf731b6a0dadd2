// The data of all benchmarks, and how they are timed and checked.
export type Patch = [at: number, count: number, text: string];
export type Card = { title: string; done: boolean; rank: number };
export type Shape = { x: number; y: number; label: string; tags: string[] };

/** Whole numbers below a bound, the same in each run. */
export const randomFrom = (seed: number) => (bound: number) => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;

export const applied = (patches: Patch[], start = "") =>
  patches.reduce((text, [at, count, more]) => text.slice(0, at) + more + text.slice(at + count), start);

/** A share of a count, and at least one. */
export const part = (count: number, share: number) => Math.max(1, Math.round(count * share));

export const cardsOf = (share: number): Card[] =>
  Array.from({ length: part(16_000, share) }, (_, rank) => ({
    title: `What to do about card ${rank}`,
    done: rank % 2 === 0,
    rank,
  }));

export const shapesOf = (share: number): Shape[] =>
  Array.from({ length: part(5_000, share) }, (_, at) => ({
    x: 1_000 + at,
    y: at / 4,
    label: `Shape ${at}`,
    tags: ["a", `t${at % 7}`],
  }));

/** A hundred pastes of 100 kB. */
export function pastesOf(share: number): Patch[] {
  const below = randomFrom(1);
  const paste = Array.from({ length: 100_000 }, () => "  eettaoinshrdlu"[below(16)]).join("");
  return Array.from({ length: part(100, share) }, (_, at) => [at * paste.length, 0, paste]);
}

export function check(isRight: boolean): void {
  if (!isRight) throw new Error("a replica shows other data than was written");
}

export function checkCards(shown: readonly unknown[], all: Card[]): void {
  // Automerge wraps the title in an object.
  const spelled = (cards: Card[]) => JSON.stringify(cards.map(({ title, done, rank }) => [String(title), done, rank]));
  check(spelled(shown as Card[]) === spelled(all));
}

export function checkShapes(shown: readonly unknown[], all: Shape[]): void {
  const spelled = (shapes: Shape[]) => JSON.stringify(shapes.map(({ x, y, label, tags }) => [x, y, label, tags]));
  check(spelled(shown as Shape[]) === spelled(all));
}

export async function timed<R>(f: () => R): Promise<[ms: number, result: Awaited<R>]> {
  globalThis.gc?.();
  const start = performance.now();
  const result = await f();
  return [performance.now() - start, result];
}
