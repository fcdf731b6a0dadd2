import { readValue, type Value } from "../base/values.js";
import type { Written } from "../fields/register.js";
import type { Delta } from "./delta.js";
import { readEntry } from "./entries.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";
import { putValue, takeList } from "./tray.js";

const LWW_REGISTER = { name: "LwwRegister", Core: raw.LwwRegister };
const MV_REGISTER = { name: "MvRegister", Core: raw.MvRegister };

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
 *
 * The snapshot is the {@link value}.
 */
export class LwwRegister<T extends Value = Value> extends Replica<T | undefined> {
  readonly #core = this.core<raw.LwwRegister>();

  /** Makes a register, and writes this value if there is one. That write competes like any other. @throws as {@link set} does. */
  constructor(value?: T) {
    super(LWW_REGISTER);
    if (value !== undefined) this.set(value);
  }

  /** Makes a register from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array | ArrayBuffer): LwwRegister<T> {
    return decodeInto(new LwwRegister<T>(), bytes);
  }

  /** The value, or `undefined` before the first write. */
  get value(): T | undefined {
    return this.current();
  }

  /** Writes a value. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  set(value: T): Delta<this> {
    const wallMs = Date.now();
    putValue(value, "value");
    return this.edited(this.#core.set(wallMs));
  }

  /** @internal */
  protected override read(): T | undefined {
    return takeList(this.#core.value(), readValue)[0] as T | undefined;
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
 *
 * The snapshot has all current values, without their replicas.
 */
export class MvRegister<T extends Value = Value> extends Replica<readonly T[]> {
  readonly #core = this.core<raw.MvRegister>();
  #values: readonly Written<T>[] | undefined;

  /** Makes a register, and writes this value if there is one. That write competes like any other. @throws as {@link set} does. */
  constructor(value?: T) {
    super(MV_REGISTER);
    if (value !== undefined) this.set(value);
  }

  /** Makes a register from the bytes of `encode`, with an id of its own. Nothing checks `T`. @throws as `merge` does. */
  static decode<T extends Value = Value>(bytes: Uint8Array | ArrayBuffer): MvRegister<T> {
    return decodeInto(new MvRegister<T>(), bytes);
  }

  /** All current values, each with the `replicaId` that wrote it. */
  get values(): readonly Written<T>[] {
    return (this.#values ??= Object.freeze(takeList(this.#core.entries(), readEntry<T>)));
  }

  /** Whether there are several values. */
  get conflict(): boolean {
    return this.values.length > 1;
  }

  /** Writes a value that replaces all current ones. @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. */
  set(value: T): Delta<this> {
    putValue(value, "value");
    return this.edited(this.#core.set());
  }

  /** Replaces all current values by one that you choose. If there is no value, the delta changes nothing. */
  resolve(choose: (values: readonly T[]) => T): Delta<this> {
    const values = this.current();
    return values.length > 0 ? this.set(choose(values)) : this.clear();
  }

  /** Removes all current values. A value that is written concurrently stays. */
  clear(): Delta<this> {
    return this.edited(this.#core.clear());
  }

  /** @internal */
  protected override read(): readonly T[] {
    return Object.freeze(this.values.map(({ value }) => value));
  }

  /** @internal */
  protected override forget(): void {
    this.#values = undefined;
  }
}
