/** The variable SEED moves all random tests to other cases. A page has none. */
export const SEED = Number(globalThis.process?.env.SEED ?? 0);

/** `below(end)` gives whole numbers that look random, and are the same for the same seed and SEED. */
export function chance(seed) {
  let state = seed + Math.imul(SEED, 0x9e3779b1);
  return (end) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % end;
  };
}
