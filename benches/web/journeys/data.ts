// The data of all benchmarks, and how they are timed and checked.
export type Patch = [at: number, count: number, text: string];
export type Card = { title: string; done: boolean; rank: number };

/** Whole numbers below a bound, the same in each run. */
export const randomFrom = (seed: number) => (bound: number) => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;

export const applied = (patches: Patch[], start = "") =>
  patches.reduce((text, [at, count, more]) => text.slice(0, at) + more + text.slice(at + count), start);

export const cardsOf = (share: number): Card[] =>
  Array.from({ length: 16_000 * share }, (_, rank) => ({
    title: `What to do about card ${rank}`,
    done: rank % 2 === 0,
    rank,
  }));

/** A hundred pastes of 100 kB. */
export function pastesOf(share: number): Patch[] {
  const below = randomFrom(1);
  const paste = Array.from({ length: 100_000 }, () => "  eettaoinshrdlu"[below(16)]).join("");
  return Array.from({ length: 100 * share }, (_, at) => [at * paste.length, 0, paste]);
}

export function check(isRight: boolean): void {
  if (!isRight) throw new Error("a replica shows other data than was written");
}

export async function timed<R>(f: () => R): Promise<[ms: number, result: Awaited<R>]> {
  globalThis.gc?.();
  const start = performance.now();
  const result = await f();
  return [performance.now() - start, result];
}
