import { readValue, type Value } from "../base/values.js";
import { Answers } from "./answers.js";
import type { Delta } from "./delta.js";
import * as raw from "./raw.js";
import { decodeInto, isCollection, Replica } from "./replica.js";
import { putValue, takeList } from "./tray.js";

const KIND = { name: "OrSet", Core: raw.OrSet };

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
 *
 * The snapshot has the elements in the same order on all replicas: by type, then numbers by size and strings by their UTF-8 bytes.
 */
export class OrSet<T extends Value = Value> extends Replica<readonly T[]> implements Iterable<T> {
  readonly #core = this.core<raw.OrSet>();
  #size: number | undefined;
  #members: Answers<boolean> | undefined;

  /** Makes a set, and adds these elements. @throws `BAD_VALUE` for a string, bytes or what is not iterable, and as {@link add} does. */
  constructor(elements: Iterable<T> = []) {
    super(KIND);
    if (!isCollection(elements)) throw this.badContent("a collection of elements", elements);
    for (const element of elements) this.add(element);
  }

  /** Makes a set from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array | ArrayBuffer): OrSet<T> {
    return decodeInto(new OrSet<T>(), bytes);
  }

  /** The number of elements. */
  get size(): number {
    return (this.#size ??= this.#core.size());
  }

  /** Whether the set has this element. */
  has(element: T): boolean {
    this.#members ??= new Answers(this.size, (asked) => {
      putValue(asked, "element");
      return this.#core.has();
    });
    return this.#members.get(element, "element");
  }

  /** Adds an element. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  add(element: T): Delta<this> {
    putValue(element, "element");
    return this.edited(this.#core.add());
  }

  /** Removes an element. If it is not there, the delta changes nothing. */
  delete(element: T): Delta<this> {
    putValue(element, "element");
    return this.edited(this.#core.remove());
  }

  /** Removes all elements that this replica has seen. */
  clear(): Delta<this> {
    return this.edited(this.#core.clear());
  }

  /** Iterates over the snapshot. */
  [Symbol.iterator](): Iterator<T> {
    return this.current()[Symbol.iterator]();
  }

  /** @internal */
  protected override read(): readonly T[] {
    return Object.freeze(takeList(this.#core.elements(), readValue) as T[]);
  }

  /** @internal */
  protected override forget(): void {
    this.#size = undefined;
    this.#members = undefined;
  }
}
