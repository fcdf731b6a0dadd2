import { CrdtError } from "../base/errors.js";

/**
 * How much a read must be able to rely on. Several of them can be asked for at once.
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
 * What a read got. `session`: everything is there that the client had read and written before, which is all that
 * `sequential` asks for. For the age of the data, see {@link Answer.ageMs}.
 */
export type Achieved = Exclude<Level, "bounded" | "sequential"> | "session";

/** A time limit. Every call that can wait needs one. */
export interface Within {
  /** For how many milliseconds to wait. */
  readonly within: number;
}

/** Options of a read. */
export interface ReadOptions extends Within {
  /** For the level `bounded`: how old the data may be, in milliseconds. */
  readonly ms?: number;
  /**
   * Weaker levels that will do when the time is over. If the best answer has one of them, the read returns it instead of throwing
   * `NOT_YET`. Nobody is asked for them. A session still keeps its own guarantees.
   */
  readonly fallback?: readonly Level[];
}

/** What a read returned, and what you can rely on. */
export interface Answer<R> {
  /** What the function returned. */
  readonly value: R;
  /** What the read got. It is measured, and may be more than was asked for. */
  readonly achieved: readonly Achieved[];
  /**
   * Everything is there that the voters had so many milliseconds before the read. It is never understated, whatever the clocks
   * say. `null` if not every voter was heard.
   */
  readonly ageMs: number | null;
  /** What the client has seen now, as text: pass it to `doc.session` of another replica. */
  readonly token: string;
}

/**
 * Who must have an edit on disk: more than half of the voters, all voters, every server that was active in the last 24 hours, or so
 * many servers, whoever they are. Only the first two need a relay, or {@link VoterOptions.voters}.
 */
export type Ack = "majority" | "all" | "active" | number;

/** Who has an edit on disk. */
export interface Acked {
  /** The ids of the replicas that confirmed it. Nobody for `active`, where nobody is asked. */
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
   * Asks the voters about twice in so many milliseconds what they have. Reads at the level `bounded` with this age or a higher one
   * then take no round trip.
   */
  keepFresh?: number;
  /**
   * Edits throw `UNAVAILABLE` while so many writes of this replica are not known to be on disk at most voters. Without voters,
   * each active server counts, and a replica that knows none has no limit. An `edit` that has begun is never cut, and may go beyond
   * the window. By default there is no limit.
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
