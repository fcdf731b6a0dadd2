/** The number in the id of an item. */
export const counterOf = (id: string): number => Number(id.slice(33));

/** After so many edits, reading the list again is cheaper than following them. */
const BEHIND_MAX = 256;

/** The ids of the items of a list, in order. Edits made here are noted, and applied only when all ids are needed again. */
export class Order {
  readonly #ids: string[];
  readonly #behind: (readonly [from: number, to: number, id: string])[] = [];
  length: number;

  constructor(
    ids: string[],
    /** The machine's `telling` when the ids were read. */
    readonly telling: number,
  ) {
    this.#ids = ids;
    this.length = ids.length;
  }

  get ids(): readonly string[] {
    for (const [from, to, id] of this.#behind.splice(0)) {
      const item = from < 0 ? id : (this.#ids.splice(from, 1)[0] as string);
      if (to >= 0) this.#ids.splice(to, 0, item);
    }
    return this.#ids;
  }

  /** Notes that an item was moved, removed (`to` is −1), or inserted with this id (`from` is −1). @returns whether to keep the order. */
  follow(from: number, to: number, id: string): boolean {
    this.length += Number(from < 0) - Number(to < 0);
    return this.#behind.push([from, to, id]) <= BEHIND_MAX;
  }
}
