import { Base } from "./base.js";
import { readLeaf } from "./column.js";
import { type Reader, unhex } from "../base/bytes.js";
import { answerOf, seam } from "../ffi/wasm.js";

/** What all counters have. */
abstract class Counting extends Base<number | bigint> {
  /**
   * The count. Takes time in proportion to the number of replicas that have counted.
   * @throws `OUT_OF_RANGE` beyond 2^53, where numbers lose digits: use {@link valueBigInt} there.
   */
  get value(): number {
    const value = readLeaf(this) ?? 0;
    if (typeof value === "bigint") throw this.refusal("OUT_OF_RANGE", "the count is beyond 2^53: use valueBigInt");
    return value;
  }

  /** The count, exact at any size. */
  get valueBigInt(): bigint {
    return BigInt(readLeaf(this) ?? 0);
  }

  /** @internal */
  override make(): number | bigint {
    return this.readKey();
  }

  /** @internal */
  readKey(): number | bigint {
    const { doc } = this.core;
    return this.reach((handle) => {
      const value = seam.counter(doc, handle);
      // Not a number: too large for one, or the handle is wrong, of which the other call tells more.
      return Number.isNaN(value) ? answerOf(seam.read(doc, handle)).i128() : value;
    });
  }

  /** @internal */
  decode(from: Reader): number | bigint {
    return from.i128();
  }

  /** @internal */
  by(by: number): boolean {
    this.#checkInteger(by);
    if (by !== 0 && this.core.rows?.addScalar(this, by)) return true;
    return this.edit((doc, handle) => seam.add(doc, handle, by), () => "the count would overflow");
  }

  /** @internal */
  positive(by: number): number {
    // Not `by` itself: `grant` and `tryDecrement` take what converts to an integer.
    this.#checkInteger(Number(by));
    if (by < 0) throw this.refusal("OUT_OF_RANGE", `expected an amount of 0 or more, not ${by}`);
    return by;
  }

  #checkInteger(by: number): void {
    if (!Number.isSafeInteger(by)) throw this.refusal("OUT_OF_RANGE", `expected a safe integer, not the ${typeof by} ${by}`);
  }
}

/** A counter that only goes up. Concurrent counts add up, and each counts once, however often it arrives. */
export class GCounter extends Counting {
  /**
   * Counts up.
   * @throws `OUT_OF_RANGE` if `by` is negative or not an integer, or if the count would overflow.
   */
  increment(by = 1): void {
    this.by(this.positive(by));
  }
}

/** A counter that goes up and down. Concurrent counts add up, and each counts once. */
export class PnCounter extends Counting {
  /** Counts up. @throws `OUT_OF_RANGE` if `by` is not an integer, or if the count would overflow. */
  increment(by = 1): void {
    this.by(by);
  }

  /** Counts down. @throws `OUT_OF_RANGE` as {@link increment}. */
  decrement(by = 1): void {
    this.by(-by);
  }
}

/** A counter that can be used in a map. If its key is removed, only the counts that the removal had seen are lost. */
export class Counter extends PnCounter {
  /** Removes all counts that this replica has seen. Counts that others make at the same time stay. */
  clear(): void {
    this.edit(seam.clear);
  }
}

/**
 * A counter that never falls below 0, even if replicas count down while they are offline. Each replica can only count down as far
 * as it has rights. It gets rights by counting up, and from other replicas.
 */
export class BoundedCounter extends Counting {
  /**
   * Counts up, and gives this replica the rights to count down by the same amount. @throws `OUT_OF_RANGE` as with other counters.
   */
  increment(by = 1): void {
    this.by(this.positive(by));
  }

  /**
   * Counts down, if this replica has enough rights.
   * @returns `false`, and does nothing, if it has too few. The count itself may still be high enough: then other replicas have
   * the rights, and `doc.rights` fetches them.
   */
  tryDecrement(by = 1): boolean {
    return this.positive(by) === 0 || this.#use(by, () => this.by(-by));
  }

  /** How far this replica can count down without asking others. */
  get rights(): number {
    return this.#rights()[this.core.inherits ? 1 : 0];
  }

  #rights(): [own: number, withFormerIds: number] {
    return this.reach((handle) => {
      const from = answerOf(seam.read(this.core.doc, handle));
      from.i128();
      return [Number(from.u64()), Number(from.u64())];
    });
  }

  /** Inherits the rights and debts of former ids first, unless `amount` would be refused either way. */
  #use(amount: number, edit: () => boolean): boolean {
    return this.core.step(() => {
      if (this.core.inherits) {
        const [own, all] = this.#rights();
        if (own !== all && amount <= Math.max(own, all)) this.edit(seam.inherit);
      }
      return edit();
    });
  }

  /**
   * Gives some of this replica's rights to another replica.
   * @param replicaId the `doc.replicaId` of the other replica.
   * @returns `false`, and does nothing, if this replica has too few.
   */
  grant(replicaId: string, amount: number): boolean {
    const to = unhex(replicaId);
    if (to.length !== 16) throw this.refusal("BAD_VALUE", `expected the replicaId of a document, 32 hex digits, not "${replicaId}"`);
    return this.#use(this.positive(amount), () => this.edit((doc, handle) => seam.grant(doc, handle, to, amount)));
  }
}
