import { CrdtError } from "../base/errors.js";

/**
 * The consistency level that a read requires. You can ask for several at once.
 *
 * | level | the read shows | messages | without a link to most voters |
 * |---|---|---|---|
 * | `eventual` | what is here | none | works |
 * | `bounded` | also everything that the voters had `ms` milliseconds ago | none while that is fresh, else one round trip | `NOT_YET` |
 * | `quorum` | also every edit that a majority of the voters had confirmed before the read began | one round trip | `NOT_YET` |
 * | `sequential` | commits in their one order, and those of this client; it may be out of date | none | works |
 * | `linearizable` | as `quorum`, and every commit that anybody was shown before the read began | one round trip | `NOT_YET` |
 * | `committed` | only what a majority of the voters has on disk | one round trip | `NOT_YET` |
 * | `stable` | only what every active server has on disk | none, but it waits for the slowest one | `NOT_YET` |
 *
 * `bounded`, `quorum`, `linearizable` and `committed` need a relay, or {@link VoterOptions.voters}.
 */
export type Level = "eventual" | "bounded" | "quorum" | "sequential" | "linearizable" | "committed" | "stable";

/**
 * A guarantee that a read achieved. `session` means that the read shows everything that the client had read and written before, which
 * is all that `sequential` asks for. For the age of the data, see {@link Answer.ageMs}.
 */
export type Achieved = Exclude<Level, "bounded" | "sequential"> | "session";

/** A time limit. Every call that can wait needs one. */
export interface Within {
  /** The timeout, in milliseconds. */
  readonly within: number;
}

/** Options of a read. */
export interface ReadOptions extends Within {
  /** For the level `bounded`: how old the data may be, in milliseconds. */
  readonly ms?: number;
  /**
   * Weaker levels that are acceptable after a timeout. If the best answer meets one of them, the read returns it instead of throwing
   * `NOT_YET`. They cause no further requests. A session still keeps its own guarantees.
   */
  readonly fallback?: readonly Level[];
}

/** The result of a read, with the guarantees that it achieved. */
export interface Answer<R> {
  /** What the function returned. */
  readonly value: R;
  /** The guarantees that the read achieved. They are measured, and may be more than you asked for. */
  readonly achieved: readonly Achieved[];
  /**
   * An upper bound on staleness: the read shows everything that the voters had this many milliseconds earlier. Clock skew cannot make
   * it too low. It is `null` if not every voter has answered.
   */
  readonly ageMs: number | null;
  /** A session token for what the client has now seen. Pass it to `doc.session` of another replica. */
  readonly token: string;
}

/**
 * The write concern of an edit, which says who must have it on disk: a majority of the voters, all voters, every server that was active
 * in the last 24 hours, or a number of any servers. Only the first two need a relay, or {@link VoterOptions.voters}.
 */
export type Ack = "majority" | "all" | "active" | number;

/** Who has an edit on disk. */
export interface Acked {
  /** The ids of the replicas that confirmed the edit. It is empty for `active`, where the server answers for all. */
  readonly by: readonly string[];
}

/** The servers whose answers decide whether a read or an edit is confirmed. */
export interface VoterOptions {
  /**
   * The `replicaId` of each voter, or what `crdt-relay --id` prints; three or five are usual. It must be the same at all replicas of the
   * document. Only servers can be voters: replicas in Rust, and Node programs with a `fileStore`.
   * Only those in Rust, such as `crdt-relay`, decide commits.
   *
   * A client of `crdt-relay` can leave this out: the relay names its voters.
   */
  voters?: readonly string[];
  /**
   * Polls the voters about twice in this many milliseconds. Reads at the level `bounded` with this age or a higher one then take no
   * round trip.
   */
  keepFresh?: number;
  /**
   * Limits replication lag: edits throw `UNAVAILABLE` while this many local writes are not known to be on disk at a majority of the
   * voters. By default there is no limit. Without voters, each active server counts, and a replica that knows none has no limit. An
   * `edit` that has begun is never interrupted, and may exceed the window.
   */
  window?: number;
}

/** @internal Whether an answer has a level, and all that its client had seen before. */
export function meets({ achieved, ageMs }: Answer<unknown>, level: Level, ms = 0): boolean {
  const has = level === "bounded" ? (ageMs ?? Infinity) <= ms : level === "sequential" || achieved.includes(level);
  return has && achieved.includes("session");
}

/** A number of milliseconds. */
export function msOf(name: string, ms: unknown): number {
  // No timer takes more.
  if (typeof ms === "number" && ms >= 0 && ms < 2 ** 31) return Math.ceil(ms);
  throw new CrdtError("OUT_OF_RANGE", `the option ${name} must be a number of milliseconds`);
}
