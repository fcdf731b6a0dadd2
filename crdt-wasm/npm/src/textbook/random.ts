import { randomBytes } from "../base/host.js";

export const ID_BYTES = 16;
const SEED_BYTES = 8;

/** A draw from the host takes longer than all the rest of a constructor, so one serves many replicas. */
const REPLICAS_PER_DRAW = 64;

let pool = new Uint8Array();
let used = 0;

/** Returns the random bytes of a new replica: its id, and then the seed of its hash tables. None is given out twice. */
export function drawIdAndSeed(): Uint8Array {
  if (used === pool.length) {
    pool = randomBytes(REPLICAS_PER_DRAW * (ID_BYTES + SEED_BYTES));
    used = 0;
  }

  const start = used;
  used += ID_BYTES + SEED_BYTES;
  return pool.subarray(start, used);
}
