import type { Delta } from "./delta.js";
import { readEntries } from "./entries.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";

/** How one clock relates to another. Two clocks are `"concurrent"` if each has seen an event that the other has not. */
export type Causality = "before" | "after" | "equal" | "concurrent";

/**
 * Counts the events of each replica, and so tells whether one event could have caused another. In Rust it is `VersionVector`.
 *
 * ```ts
 * const [east, west] = [new VectorClock(), new VectorClock()];
 * const sent = east.increment();
 * west.compare(east);                 // "before"
 * west.increment();
 * west.compare(east);                 // "concurrent"
 * west.merge(sent);
 * west.compare(east);                 // "after"
 * ```
 */
export class VectorClock extends Replica<Readonly<Record<string, number>>> {
  readonly #core = this.core<raw.VectorClock>();

  /** Makes a clock that has seen no event. */
  constructor() {
    super("VectorClock", raw.VectorClock);
  }

  /** Makes a clock from the bytes of `encode`, with an id of its own. @throws as `merge` does. */
  static decode(bytes: Uint8Array): VectorClock {
    return decodeInto(new VectorClock(), bytes);
  }

  /** Counts one event of this replica. The delta is the event's timestamp: the whole clock, as it is now. */
  increment(): Delta<this> {
    return this.delta(this.#core.increment());
  }

  /** Tells how this clock relates to another one, to a delta, or to the bytes of either. @throws as `merge` does. */
  compare(other: VectorClock | Delta<VectorClock> | Uint8Array): Causality {
    return this.#core.compare(this.bytesOf(other)) as Causality;
  }

  /** Returns the number of events of each replica that has any, by its `replicaId`. */
  override snapshot(): Readonly<Record<string, number>> {
    const entries = readEntries<number>(this.#core.entries());
    return Object.freeze(Object.fromEntries(entries.map(({ replica, value }) => [replica, value])));
  }
}
