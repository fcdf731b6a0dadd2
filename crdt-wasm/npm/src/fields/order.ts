import { TreeMap } from "./snapshot.js";

/** Where the items come from. */
export interface Source<V> {
  readAll(): [ids: string[], values: V[]];
  /** −1 if the item is not in the list. */
  indexOf(id: string): number;
  look(id: string): V;
}

/** When more items have changed, reading the list again is cheaper than following them. */
const CHANGED_MAX = 256;

/** For so few ids, the engine's own search is faster than one pass that looks each item up. */
const SEARCHED_MAX = 4;

/** The ids of the items in each snapshot of a list. By them, `assign` finds the items of an older one. */
export const idsOfSnapshots = new WeakMap<readonly unknown[], readonly string[]>();

/** The revision from which the snapshot of a rich text was read. Equal blocks of another one may have other characters. */
export const revisionsOfSnapshots = new WeakMap<object, string>();

/** Whether two snapshots have the same content, and their lists the same items. A tree may be deeper than the stack. */
export function isSame(first: unknown, second: unknown): boolean {
  const pairs = [first, second];
  while (pairs.length > 0) {
    const [other, one] = [pairs.pop(), pairs.pop()];
    if (one === other) continue;
    if (Object(one) !== one || Object(other) !== other || Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
    const ones = partsOf(one as object);
    const others = partsOf(other as object);
    if (ones.length !== others.length) return false;
    ones.forEach((part, at) => part !== others[at] && pairs.push(part, others[at]));
  }
  return true;
}

function partsOf(snapshot: object): unknown[] {
  if (snapshot instanceof TreeMap) return [...snapshot.keys(), ...snapshot.values()];
  const revision = revisionsOfSnapshots.get(snapshot);
  return revision ? [revision] : [...(idsOfSnapshots.get(snapshot as []) ?? Object.keys(snapshot)), ...Object.values(snapshot)];
}

/** What a list held when it was read last, and which items changed since. Reading it again looks only at those. */
export class Order<V> {
  #ids: string[] = [];
  /** A copy of the ids, which snapshots share until the order changes. */
  #shownIds: readonly string[] | undefined;
  #values: V[] = [];
  /** Not there before the first read, and when nobody knows what changed. */
  #changed: Set<string> | undefined;
  #shown: readonly V[];

  /** `shown` is given again if the first read finds the same values. */
  constructor(
    readonly source: Source<V>,
    shown: readonly V[] = Object.freeze([]),
  ) {
    this.#shown = shown;
  }

  /** This item was inserted, removed, moved or edited. */
  note(id: string): void {
    if (this.#changed && this.#changed.add(id).size > CHANGED_MAX) this.forget();
  }

  /** Nobody knows what changed. */
  forget(): void {
    this.#changed = undefined;
  }

  /** The present values, frozen: the same array until something differs. */
  get values(): readonly V[] {
    const changed = this.#changed;
    if (changed?.size === 0) return this.#shown;
    this.#changed = new Set();
    try {
      if (!(changed ? this.#follow(changed) : this.#readAll())) this.#shown = Object.freeze(this.#values.slice());
    } catch (error) {
      // A check of the schema may throw.
      this.forget();
      throw error;
    }
    idsOfSnapshots.set(this.#shown, (this.#shownIds ??= this.#ids.slice()));
    return this.#shown;
  }

  /** @returns whether the values are those that are shown. */
  #readAll(): boolean {
    [this.#ids, this.#values] = this.source.readAll();
    this.#shownIds = undefined;
    return this.#isShown(0, this.#values.length);
  }

  /** The other items keep their order. So changed ones that have left their places are taken out, and put in again from the front. @returns as above. */
  #follow(changed: Set<string>): boolean {
    const [ids, values, { source }] = [this.#ids, this.#values, this];
    const items = Array.from(changed, (id) => ({ id, to: source.indexOf(id) }));
    if (items.every(({ id, to }) => ids[to] === id)) {
      for (const { id, to } of items) values[to] = source.look(id);
      return items.every(({ to }) => this.#isShown(to, to + 1));
    }
    this.#shownIds = undefined;
    const were = indexesOf(changed, ids).sort((a, b) => b - a);
    const are = items.filter(({ to }) => to >= 0).sort((a, b) => a.to - b.to);
    for (const from of were) for (const array of [ids, values]) array.splice(from, 1);
    for (const { id, to } of are) {
      ids.splice(to, 0, id);
      values.splice(to, 0, source.look(id));
    }
    if (were.length !== are.length) return false;
    return are.every(({ to }) => {
      const from = were.pop() as number;
      return this.#isShown(Math.min(from, to), Math.max(from, to) + 1);
    });
  }

  #isShown(start: number, end: number): boolean {
    if (this.#values.length !== this.#shown.length) return false;
    for (let at = start; at < end; at++) if (this.#values[at] !== this.#shown[at]) return false;
    return true;
  }
}

function indexesOf(wanted: Set<string>, ids: readonly string[]): number[] {
  const indexes = wanted.size <= SEARCHED_MAX ? Array.from(wanted, (id) => ids.indexOf(id)) : ids.map((id, at) => (wanted.has(id) ? at : -1));
  return indexes.filter((at) => at >= 0);
}
