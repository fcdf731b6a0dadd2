import { Reader } from "../base/bytes.js";
import { encodeValue, readValue, type Value } from "../base/values.js";
import type { Delta } from "./delta.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";

/**
 * A set in which adding wins over a concurrent removal. Elements are compared by their content: `{ a: 1, b: 2 }` and
 * `{ b: 2, a: 1 }` are the same. A removed element leaves no tombstone, and can be added again.
 *
 * ```ts
 * const [phone, laptop] = [new OrSet<string>(), new OrSet<string>()];
 * laptop.merge(phone.add("tea"));
 * laptop.add("tea");
 * laptop.merge(phone.delete("tea"));
 * laptop.has("tea");                  // true: the removal had not seen the second add
 * ```
 */
export class OrSet<T extends Value = Value> extends Replica<readonly T[]> implements Iterable<T> {
  readonly #core = this.core<raw.OrSet>();

  /** Makes an empty set. */
  constructor() {
    super("OrSet", raw.OrSet);
  }

  /** Makes a set from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array): OrSet<T> {
    return decodeInto(new OrSet<T>(), bytes);
  }

  /** The number of elements. */
  get size(): number {
    return this.#core.size();
  }

  /** Whether the set has this element. */
  has(element: T): boolean {
    return this.#core.has(encodeValue(element, "element"));
  }

  /** Adds an element. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  add(element: T): Delta<this> {
    return this.delta(this.#core.add(encodeValue(element, "element")));
  }

  /** Removes an element. If it is not there, the delta changes nothing. */
  delete(element: T): Delta<this> {
    return this.delta(this.#core.remove(encodeValue(element, "element")));
  }

  /** Removes all elements that this replica has seen. */
  clear(): Delta<this> {
    return this.delta(this.#core.clear());
  }

  /** Returns the elements, in the same order on all replicas: by type, then numbers by size and strings by their UTF-8 bytes. */
  override snapshot(): readonly T[] {
    const from = new Reader(this.#core.elements());
    const elements: T[] = [];
    while (!from.done) elements.push(readValue(from) as T);
    return Object.freeze(elements);
  }

  /** Iterates over the {@link snapshot}. */
  [Symbol.iterator](): Iterator<T> {
    return this.snapshot()[Symbol.iterator]();
  }
}
