import { decodeValue, encodeValue, type Value } from "../base/values.js";
import type { Written } from "../fields/register.js";
import type { Delta } from "./delta.js";
import { readEntries } from "./entries.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";

/**
 * One value. Of concurrent writes, the one with the later clock wins; if the clocks are equal, the one with the greater replica id.
 * A write always replaces the value that its replica has seen. There is no `clear`: write `null` instead.
 *
 * ```ts
 * const [phone, laptop] = [new LwwRegister<string>(), new LwwRegister<string>()];
 * laptop.merge(phone.set("dark"));
 * phone.merge(laptop.set("light"));
 * phone.value;                        // "light"
 * ```
 */
export class LwwRegister<T extends Value = Value> extends Replica<T | undefined> {
  readonly #core = this.core<raw.LwwRegister>();

  /** Makes a register without a value. */
  constructor() {
    super("LwwRegister", raw.LwwRegister);
  }

  /** Makes a register from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array): LwwRegister<T> {
    return decodeInto(new LwwRegister<T>(), bytes);
  }

  /** The value, or `undefined` before the first write. */
  get value(): T | undefined {
    const bytes = this.#core.value();
    return bytes && (decodeValue(bytes) as T);
  }

  /** Writes a value. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  set(value: T): Delta<this> {
    const wallMs = BigInt(Math.max(0, Math.floor(Date.now())));
    return this.delta(this.#core.set(encodeValue(value), wallMs));
  }

  /** Returns the {@link value}. */
  override snapshot(): T | undefined {
    return this.value;
  }
}

/**
 * One value, or several that were written concurrently. All replicas show the same values in the same order until somebody
 * writes again.
 *
 * ```ts
 * const [phone, laptop] = [new MvRegister<number>(), new MvRegister<number>()];
 * laptop.set(12);
 * laptop.merge(phone.set(9));
 * laptop.conflict;                    // true
 * phone.merge(laptop.resolve((prices) => Math.max(...prices)));
 * phone.snapshot();                   // [12]
 * ```
 */
export class MvRegister<T extends Value = Value> extends Replica<readonly T[]> {
  readonly #core = this.core<raw.MvRegister>();

  /** Makes a register without a value. */
  constructor() {
    super("MvRegister", raw.MvRegister);
  }

  /** Makes a register from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array): MvRegister<T> {
    return decodeInto(new MvRegister<T>(), bytes);
  }

  /** All current values, each with the `replicaId` that wrote it. */
  get values(): readonly Written<T>[] {
    return Object.freeze(readEntries<T>(this.#core.entries()));
  }

  /** Whether there are several values. */
  get conflict(): boolean {
    return this.values.length > 1;
  }

  /** Writes a value that replaces all current ones. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  set(value: T): Delta<this> {
    return this.delta(this.#core.set(encodeValue(value)));
  }

  /** Replaces all current values by one that you choose. If there is no value, the delta changes nothing. */
  resolve(choose: (values: readonly T[]) => T): Delta<this> {
    const values = this.snapshot();
    return values.length > 0 ? this.set(choose(values)) : this.clear();
  }

  /** Removes all current values. A value that is written concurrently stays. */
  clear(): Delta<this> {
    return this.delta(this.#core.clear());
  }

  /** Returns all current values, without their replicas. */
  override snapshot(): readonly T[] {
    return Object.freeze(this.values.map(({ value }) => value));
  }
}
