/** So few keys are searched faster than they are hashed. */
const SEARCHED_MAX = 8;

/** The keys or ids that a container had at one moment, in its order. Without `values`, a key has its index as value. */
export class Table<K = unknown, V = unknown> {
  /** Made for the first key that is asked for out of order. */
  #indexes: Map<unknown, number> | undefined;
  #nextIndex = 0;

  constructor(
    readonly keys: readonly K[],
    readonly values?: readonly V[],
  ) {}

  get(key: unknown): V | undefined {
    const index = this.#indexOf(key as K);
    if (index < 0) return undefined;
    return this.values ? this.values[index] : (index as V);
  }

  /** An iteration finds each key right behind the last one, or soon after it has begun, and needs no hashing. */
  #indexOf(key: K): number {
    const { keys } = this;
    if (key === undefined) return -1;
    if (this.#indexes) return this.#indexes.get(key) ?? -1;
    if (keys[this.#nextIndex] === key) return this.#nextIndex++;
    if (keys[this.#nextIndex - 1] === key) return this.#nextIndex - 1;

    for (let index = 0; index < Math.min(keys.length, SEARCHED_MAX); index++) {
      if (keys[index] !== key) continue;
      this.#nextIndex = index + 1;
      return index;
    }
    if (keys.length <= SEARCHED_MAX) return -1;

    const indexes = (this.#indexes = new Map());
    for (let index = 0; index < keys.length; index++) indexes.set(keys[index], index);
    return this.#indexOf(key);
  }

  /** Goes on from a key, if that is among the first `count`. */
  seek(key: K, count: number): void {
    this.#nextIndex = Math.max(0, this.keys.slice(0, count).indexOf(key));
  }
}

export const NO_ENTRIES = new Table<never, never>([]);
