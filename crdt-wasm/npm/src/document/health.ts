import { type Reader } from "../base/bytes.js";

/** Whether a replica can do its work; see {@link Doc.health}. */
export interface Health {
  /**
   * Whether the replica accepts edits and commits, its store answers, and it reaches a majority of the voters. Without voters, it can
   * also be `true` offline.
   */
  readonly isWell: boolean;
  /**
   * Whether the replica is well and has caught up, so that a load balancer can send it requests. It has caught up once it has synced
   * with a server. Without a link to a server, a sync with any peer counts, and so does having no peer.
   */
  readonly isReady: boolean;
  /** `false` if the window is full, the store has failed, or too much waits for the store. */
  readonly takesEdits: boolean;
  /** The store has not answered for ten seconds. */
  readonly isStalled: boolean;
  /** How often this replica has found different data or an id that was used twice. It has dealt with each case. */
  readonly violations: number;
  /** The ids of the replicas at the other ends of open links. */
  readonly linked: readonly string[];
  /** `null` without the option `voters`, until a call has needed those of the relay. */
  readonly voters: {
    /** Whether this replica has a vote. */
    readonly votes: boolean;
    /** The voters that are linked, and this replica if it votes. A voter behind a relay counts if it answered lately: set `keepFresh`. */
    readonly reached: number;
    readonly majority: number;
    /** As {@link Answer.ageMs}. */
    readonly ageMs: number | null;
  } | null;
}

/** @internal */
export function readHealth(from: Reader, isStalled: boolean, hasCaughtUp: boolean): Health {
  const [isReplicaWell, takesEdits, violations] = [from.byte() === 1, from.byte() === 1, from.float()];
  const linked = Array.from({ length: from.u32() }, () => from.raw(16).toHex());
  const known = (ms: number) => (ms < 0 ? null : ms);
  const voters = from.done ? null : { votes: from.byte() === 1, reached: from.u32(), majority: from.u32(), ageMs: known(from.float()) };
  const isWell = isReplicaWell && takesEdits && !isStalled;
  return { isWell, isReady: isWell && hasCaughtUp, takesEdits, isStalled, violations, linked, voters };
}
