import { narrow } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { brief } from "../base/path.js";
import type { Delta } from "./delta.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";

const G_COUNTER = { name: "GCounter", Core: raw.GCounter };
const PN_COUNTER = { name: "PnCounter", Core: raw.PnCounter };

/** The reads of both counters. The snapshot is the count, as a bigint only if it is beyond 2^53. */
abstract class CounterReplica extends Replica<number | bigint> {
  /** The count. @throws `OUT_OF_RANGE` beyond 2^53, where numbers lose digits: use {@link valueBigInt} there. */
  get value(): number {
    const value = this.current();
    if (typeof value === "bigint") throw new CrdtError("OUT_OF_RANGE", "the count is beyond 2^53: use valueBigInt");
    return value;
  }

  /** The count, exact at any size. */
  get valueBigInt(): bigint {
    return BigInt(this.current());
  }

  /** @internal */
  protected override read(): number | bigint {
    return narrow(this.core<raw.GCounter | raw.PnCounter>().value());
  }
}

/**
 * A counter that only goes up. Concurrent counts add up, and each counts once, however often it arrives.
 *
 * ```ts
 * const [phone, laptop] = [new GCounter(), new GCounter()];
 * laptop.increment(4);
 * laptop.merge(phone.increment(3));
 * laptop.value;                       // 7
 * ```
 */
export class GCounter extends CounterReplica {
  readonly #core = this.core<raw.GCounter>();

  /** Makes a counter, and counts up by this amount. @throws `BAD_VALUE` if it is no number, and as {@link increment} does. */
  constructor(value = 0) {
    super(G_COUNTER);
    if (typeof value !== "number") throw this.badContent("a number", value);
    if (value !== 0) this.increment(value);
  }

  /** Makes a counter from the bytes of `encode`, with an id of its own. @throws as `merge` does. */
  static decode(bytes: Uint8Array | ArrayBuffer): GCounter {
    return decodeInto(new GCounter(), bytes);
  }

  /** Counts up. @throws `OUT_OF_RANGE` if `by` is negative or not an integer, or if this replica's total would pass 2^64. */
  increment(by = 1): Delta<this> {
    const amount = checkedAmount(by);
    if (amount < 0) throw new CrdtError("OUT_OF_RANGE", `${by} is below 0: only a PnCounter counts down`);
    return this.edited(this.#core.add(amount));
  }
}

/**
 * A counter that goes up and down. Concurrent counts add up, and each counts once.
 *
 * ```ts
 * const [phone, laptop] = [new PnCounter(), new PnCounter()];
 * laptop.decrement(4);
 * laptop.merge(phone.increment(3));
 * laptop.value;                       // -1
 * ```
 */
export class PnCounter extends CounterReplica {
  readonly #core = this.core<raw.PnCounter>();

  /** Makes a counter, and counts up by this amount. @throws `BAD_VALUE` if it is no number, and as {@link increment} does. */
  constructor(value = 0) {
    super(PN_COUNTER);
    if (typeof value !== "number") throw this.badContent("a number", value);
    if (value !== 0) this.increment(value);
  }

  /** Makes a counter from the bytes of `encode`, with an id of its own. @throws as `merge` does. */
  static decode(bytes: Uint8Array | ArrayBuffer): PnCounter {
    return decodeInto(new PnCounter(), bytes);
  }

  /** Counts up. @throws `OUT_OF_RANGE` if `by` is not an integer, or if this replica's total would pass 2^64. */
  increment(by = 1): Delta<this> {
    return this.edited(this.#core.add(checkedAmount(by)));
  }

  /** Counts down. @throws `OUT_OF_RANGE` as {@link increment} does. */
  decrement(by = 1): Delta<this> {
    return this.edited(this.#core.add(-checkedAmount(by)));
  }
}

/** Validates that an amount is a safe integer. */
export function checkedAmount(by: number): number {
  if (!Number.isSafeInteger(by)) {
    throw new CrdtError("OUT_OF_RANGE", `expected a safe integer to count by, but got ${brief(by)} (${typeof by})`);
  }
  return by;
}
