import { CrdtError } from "../base/errors.js";
import { isBuiltIn } from "../base/foreign.js";
import { readValue, type Value } from "../base/values.js";
import { Answers } from "./answers.js";
import { checkedAmount } from "./counter.js";
import type { Delta } from "./delta.js";
import * as raw from "./raw.js";
import { decodeInto, describe, isCollection, Replica } from "./replica.js";
import { putValue, takeList } from "./tray.js";

const KIND = { name: "CounterMap", Core: raw.CounterMap };

/**
 * A counter under each string, such as the votes for each answer or the likes of each post. Concurrent counts add up. Deleting a key
 * removes the counts that this replica has seen, so a concurrent count stays. For that, the map remembers each count until its key
 * is deleted, in at most a few bytes. In Rust it is `GMap<String, Counter>`.
 *
 * ```ts
 * const [phone, laptop] = [new CounterMap(), new CounterMap()];
 * laptop.merge(phone.increment("tea", 5));
 * laptop.increment("tea", 2);
 * laptop.merge(phone.delete("tea"));
 * laptop.get("tea");                  // 2: the removal had not seen these
 * ```
 *
 * The snapshot is an object with the count of each key, which is a bigint only if it is beyond 2^53. It has no prototype, so a key
 * such as `constructor` is absent until it is counted.
 */
export class CounterMap
  extends Replica<Readonly<Record<string, number | bigint>>>
  implements Iterable<[string, number | bigint]>
{
  readonly #core = this.core<raw.CounterMap>();
  #size: number | undefined;

  /** The count of each key that was asked for, or `null` if the map lacks it. */
  #counts: Answers<number | bigint | null> | undefined;

  /**
   * Makes a map, and counts these amounts. They are an object, or pairs as in a `Map`. An amount of 0 creates no key.
   * @throws `BAD_VALUE` for anything else, and as {@link increment} does.
   */
  constructor(counts: Readonly<Record<string, number>> | Iterable<readonly [string, number]> = []) {
    super(KIND);
    if (!isCollection(counts) && !isBuiltIn(counts, "Object")) throw this.badContent("an object or pairs", counts);

    for (const pair of isCollection(counts) ? counts : Object.entries(counts)) {
      if (!Array.isArray(pair)) throw this.badContent("pairs of a key and an amount", pair);
      this.increment(pair[0], checkedAmount(pair[1]));
    }
  }

  /** Makes a map from the bytes of `encode`, with an id of its own. @throws as `merge` does. */
  static decode(bytes: Uint8Array | ArrayBuffer): CounterMap {
    return decodeInto(new CounterMap(), bytes);
  }

  /** The number of keys. */
  get size(): number {
    return (this.#size ??= this.#core.size());
  }

  /** Whether the map has this key. A key stays until it is deleted, also if its count returns to 0. */
  has(key: string): boolean {
    return this.#count(key) !== null;
  }

  /** The count under a key, or 0 if there is none. @throws `OUT_OF_RANGE` beyond 2^53: read the snapshot there. */
  get(key: string): number {
    const count = this.#count(key) ?? 0;
    if (typeof count === "bigint") throw new CrdtError("OUT_OF_RANGE", "the count is beyond 2^53: use snapshot()");
    return count;
  }

  /** Counts up under a key. @throws `BAD_VALUE` if the key is no string, and `OUT_OF_RANGE` if `by` is not an integer. */
  increment(key: string, by = 1): Delta<this> {
    putKey(key);
    return this.edited(this.#core.add(checkedAmount(by)));
  }

  /** Counts down under a key. @throws as {@link increment} does. */
  decrement(key: string, by = 1): Delta<this> {
    return this.increment(key, -checkedAmount(by));
  }

  /** Removes a key. If it is not there, the delta changes nothing. */
  delete(key: string): Delta<this> {
    putKey(key);
    return this.edited(this.#core.remove());
  }

  /** Removes all counts that this replica has seen. */
  clear(): Delta<this> {
    return this.edited(this.#core.clear());
  }

  /** Iterates over the keys and their counts, in the order of the snapshot, which is the same on all replicas. */
  [Symbol.iterator](): Iterator<[string, number | bigint]> {
    return Object.entries(this.current())[Symbol.iterator]();
  }

  /** @internal */
  protected override read(): Readonly<Record<string, number | bigint>> {
    const entries = takeList(this.#core.entries(), (from) => [readValue(from), readValue(from)]);
    return Object.freeze(Object.setPrototypeOf(Object.fromEntries(entries), null));
  }

  /** @internal */
  protected override forget(): void {
    this.#size = undefined;
    this.#counts = undefined;
  }

  #count(key: string): number | bigint | null {
    this.#counts ??= new Answers(this.size, (asked) => {
      putKey(asked);
      const [count = null] = takeList(this.#core.get(), readValue);
      return count as number | bigint | null;
    });
    return this.#counts.get(key, "key");
  }
}

function putKey(key: Value): void {
  if (typeof key !== "string")
    throw new CrdtError("BAD_VALUE", `expected a string as the key, but got ${describe(key)}`);
  putValue(key, "key");
}
