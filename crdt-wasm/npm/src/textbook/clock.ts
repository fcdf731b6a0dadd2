import { CrdtError } from "../base/errors.js";
import type { Delta } from "./delta.js";
import { readEntry } from "./entries.js";
import * as raw from "./raw.js";
import { decodeInto, Replica } from "./replica.js";
import { takeList } from "./tray.js";

/** How one clock relates to another. Two clocks are `"concurrent"` if each has seen an event that the other has not. */
export type Causality = "before" | "after" | "equal" | "concurrent";

/** By the numbers that the wasm answers with. */
const CAUSALITIES = ["equal", "before", "after", "concurrent"] as const;

const KIND = { name: "VectorClock", Core: raw.VectorClock };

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
 *
 * The snapshot has the number of events of each replica that has any, by its `replicaId`.
 */
export class VectorClock extends Replica<Readonly<Record<string, number>>> {
  readonly #core = this.core<raw.VectorClock>();

  /** Makes a clock that has seen no event. @throws `BAD_VALUE` for any argument, as a replica counts only its own events. */
  constructor(content?: never) {
    super(KIND);
    if (content !== undefined) throw this.badContent("no content", content);
  }

  /** Makes a clock from the bytes of `encode`, with an id of its own. @throws as `merge` does. */
  static decode(bytes: Uint8Array | ArrayBuffer): VectorClock {
    return decodeInto(new VectorClock(), bytes);
  }

  /**
   * Counts one event of this replica. The delta is the event's timestamp: the whole clock, as it is now.
   * @throws `BAD_VALUE` for any argument, such as the name of a replica.
   */
  increment(replica?: never): Delta<this> {
    if (replica !== undefined) {
      throw new CrdtError("BAD_VALUE", "increment takes no argument: a clock counts one event under its own replicaId");
    }
    return this.edited(this.#core.increment());
  }

  /** Tells how this clock relates to another one, to a delta, or to the bytes of either. @throws as `merge` does. */
  compare(other: VectorClock | Delta<VectorClock> | Uint8Array | ArrayBuffer): Causality {
    return CAUSALITIES[this.#relationTo(other)] as Causality;
  }

  #relationTo(other: unknown): number {
    if (other instanceof VectorClock) return this.#core.compare(other.#core);
    if (!this.isDelta(other)) return this.#core.compare_bytes(this.checkedBytes(other));

    other.putOnTray();
    return this.#core.compare_delta();
  }

  /** @internal */
  protected override read(): Readonly<Record<string, number>> {
    const entries = takeList(this.#core.entries(), readEntry<number>);
    return Object.freeze(Object.fromEntries(entries.map(({ replica, value }) => [replica, value])));
  }
}
