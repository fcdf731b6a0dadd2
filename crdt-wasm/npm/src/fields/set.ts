import { Base } from "./base.js";
import { lookUp, sizeAhead, tableAhead, UNREAD } from "./column.js";
import { Sorted } from "./sorted.js";
import { Table } from "./table.js";
import { type Key, keysOf } from "./tree.js";
import type { Reader } from "../base/bytes.js";
import { isShortText, readValue, type Value } from "../base/values.js";
import { seam } from "../ffi/wasm.js";

/** Elements whose order among each other is known here. */
const SORTABLE = [(element: Value) => typeof element === "string", Number.isSafeInteger];

/**
 * A set to which elements can only be added. Elements are compared by their content: `{ a: 1, b: 2 }` and `{ b: 2, a: 1 }` are
 * the same.
 */
export class GrowSet<T extends Value> extends Base<readonly T[]> implements Iterable<T> {
  readonly #sorted = new Sorted<Key, Key>(this);
  /** The test of {@link SORTABLE} that all elements pass. Without one, each change makes the set read all elements again. */
  #isSortable: ((element: Value) => boolean) | undefined;

  /** Adds an element. @throws `BAD_VALUE` or `TOO_LARGE` for what a document cannot hold. */
  add(element: T): void {
    const bytes = this.encode(element);
    if (!this.core.rows?.addElement(this, bytes)) this.edit((doc, handle) => seam.insert(doc, handle, bytes));
  }

  /** Whether the set has this element. */
  has(element: T): boolean {
    // A `Map` compares only such elements as the wasm does.
    const isKey = isShortText(element) || Number.isSafeInteger(element);
    const index = isKey ? lookUp(this, element as Key) : UNREAD;
    if (index !== UNREAD) return index !== undefined;

    const bytes = this.encode(element);
    return this.ask((doc, handle) => seam.has(doc, handle, bytes)) === 1;
  }

  /** @internal All elements, also those that fail the schema's check. */
  readTable(): Table<Value> {
    return this.readContent();
  }

  /** @internal */
  decode(from: Reader): Table<Value> {
    if (from.byte() === 1) return new Table(from.texts(from.u32()));
    const elements: Value[] = [];
    for (let left = from.u32(); left > 0; left--) elements.push(readValue(from));
    return new Table(elements);
  }

  /** The number of elements, including those that fail the schema's check. */
  get size(): number {
    return sizeAhead(this) ?? this.ask(seam.size);
  }

  /** The elements, in the same order on all replicas: by type, then numbers by size and strings by their UTF-8 bytes. */
  [Symbol.iterator](): Iterator<T> {
    const table = tableAhead(this);
    return (table ? this.#shown(table) : this.current())[Symbol.iterator]();
  }

  #shown({ keys }: Table<Value>): readonly T[] {
    return (this.type.check ? keys.filter((element) => this.core.fits(this as Base<unknown>, element)) : keys) as readonly T[];
  }

  /** @internal */
  override assume(snapshot: readonly T[]): void {
    super.assume(snapshot);
    const items = snapshot as readonly unknown[] as readonly Key[];
    this.#isSortable = SORTABLE.find((test) => items.every(test));
    this.#sorted.assume(items, items, snapshot);
  }

  /** @internal */
  override make(): readonly T[] {
    return this.#sorted.snapshot((tree) => Object.freeze(keysOf(tree))) as readonly unknown[] as readonly T[];
  }

  /** @internal */
  readAll(): [Key[], Key[]] {
    const items = this.#shown(this.readTable()) as readonly Value[] as Key[];
    this.core.wasRead(items.length);
    this.#isSortable = SORTABLE.find((test) => items.every(test));
    return [items, items];
  }

  /** @internal */
  look(_element: Key, noted: Key | undefined): Key | undefined {
    return noted !== undefined && this.core.fits(this as Base<unknown>, noted) ? noted : undefined;
  }

  /** @internal */
  override note(element: Value, now?: Value): void {
    super.note(element);
    if (this.#isSortable?.(element)) this.#sorted.note(element as Key, now as Key | undefined);
    else this.#sorted.forget();
  }

  /** @internal */
  override drop(): void {
    super.drop();
    this.#sorted.forget();
  }
}

/**
 * A set. If an element is added and removed at the same time, a `t.orSet` keeps it and a `t.rwSet` removes it, on all replicas.
 * You can add a removed element again.
 */
export class ValueSet<T extends Value> extends GrowSet<T> {
  /** Removes an element. @returns whether it was there. */
  delete(element: T): boolean {
    const bytes = this.encode(element);
    return this.edit((doc, handle) => seam.remove(doc, handle, bytes));
  }

  /** Removes all elements that this replica has seen, in one edit. */
  clear(): void {
    this.core.step(() => {
      for (const element of this.readTable().keys) this.delete(element as T);
    });
  }
}
