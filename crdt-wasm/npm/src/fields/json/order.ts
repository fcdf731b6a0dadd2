const CHUNK_MAX = 128;

/** The ids of an array in order. They lie in chunks, so that an edit moves few of them. */
export class Order<V> {
  readonly #chunks: string[][] = [];
  readonly #homes = new Map<string, string[]>();
  /** The values of the chunks that have the same items as at the last call of {@link values}. */
  readonly #values = new Map<string[], V[]>();
  /** The items whose values may have changed since then. */
  readonly #touched = new Set<string>();
  /** Snapshots share it until the order changes. */
  #all: readonly string[] | undefined;

  constructor(ids: readonly string[], values: readonly V[]) {
    this.#all = ids;
    // Slices of frozen arrays are slow.
    const [allIds, allValues] = [[...ids], [...values]];
    for (let start = 0; start === 0 || start < ids.length; start += CHUNK_MAX) {
      const chunk = allIds.slice(start, start + CHUNK_MAX);
      this.#chunks.push(chunk);
      this.#values.set(chunk, allValues.slice(start, start + CHUNK_MAX));
      for (const id of chunk) this.#homes.set(id, chunk);
    }
  }

  /** Asks only for the items that were touched since the last call, and for the chunks in which some came or went. */
  values(valueOf: (id: string) => V): V[] {
    const known = this.#values;
    for (const id of this.#touched) {
      const home = this.#homes.get(id) as string[];
      const values = known.get(home);
      if (values) values[home.indexOf(id)] = valueOf(id);
    }
    this.#touched.clear();
    return ([] as V[]).concat(...this.#chunks.map((chunk) => known.get(chunk) ?? (known.set(chunk, chunk.map(valueOf)).get(chunk) as V[])));
  }

  /** The value of an item may have changed. */
  touch(id: string): void {
    if (this.#homes.has(id)) this.#touched.add(id);
  }

  all(): readonly string[] {
    return (this.#all ??= ([] as string[]).concat(...this.#chunks));
  }

  indexOf(id: string): number {
    const home = this.#homes.get(id) as string[];
    let index = home.indexOf(id);
    for (const chunk of this.#chunks) {
      if (chunk === home) break;
      index += chunk.length;
    }
    return index;
  }

  insert(index: number, id: string): void {
    // From the end, as most arrays grow there.
    let [nth, start, chunk] = [this.#chunks.length, this.#homes.size, [] as string[]];
    do start -= (chunk = this.#chunks[--nth] as string[]).length;
    while (start > index);
    chunk.splice(index - start, 0, id);
    this.#all = undefined;
    this.#homes.set(id, chunk);
    this.#values.delete(chunk);
    if (chunk.length <= CHUNK_MAX) return;
    const rest = chunk.splice(CHUNK_MAX / 2);
    this.#chunks.splice(nth + 1, 0, rest);
    for (const moved of rest) this.#homes.set(moved, rest);
  }

  remove(id: string): void {
    const home = this.#homes.get(id) as string[];
    home.splice(home.indexOf(id), 1);
    this.#values.delete(home);
    this.#touched.delete(id);
    this.#all = undefined;
    this.#homes.delete(id);
    if (home.length === 0 && this.#chunks.length > 1) this.#chunks.splice(this.#chunks.indexOf(home), 1);
  }
}
