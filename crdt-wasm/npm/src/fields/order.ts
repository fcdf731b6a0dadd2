/** The number in the id of an item. */
export const counterOf = (id: string): number => Number(id.slice(33));

/** The ids of the items of a list, in order. Edits made here keep it up to date, so that a loop reads the list only once. */
export class Order {
  /** Ids begin alike, so comparing them is slow. A search looks through their numbers instead. */
  readonly #counters: number[];

  constructor(
    readonly ids: string[],
    /** The machine's `telling` when the ids were read. */
    readonly telling: number,
  ) {
    this.#counters = ids.map(counterOf);
  }

  indexOf(id: string): number {
    const counter = counterOf(id);
    let at = -1;
    do at = this.#counters.indexOf(counter, at + 1);
    while (at >= 0 && this.ids[at] !== id);
    return at;
  }

  insert(at: number, id: string): void {
    this.ids.splice(at, 0, id);
    this.#counters.splice(at, 0, counterOf(id));
  }

  remove(at: number): string {
    this.#counters.splice(at, 1);
    return this.ids.splice(at, 1)[0] as string;
  }
}
