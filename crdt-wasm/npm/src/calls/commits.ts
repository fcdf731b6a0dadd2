import { type Asks, notAsync } from "./asks.js";
import { CrdtError } from "../base/errors.js";
import { later, steady } from "../base/host.js";
import { msOf, type Within } from "./level.js";
import { currentInstance, ok, seam } from "../ffi/wasm.js";
import { End } from "../ffi/tables.js";

const NO_MAJORITY = "most voters did not answer in time";
const CONTENDED = "other commits came first until the timeout";

const notYet = (why: string) => new CrdtError("NOT_YET", `${why}, so nothing was committed`);

/** Edits that take effect only if no other one came first. */
export class Commits {
  /** Resolves when all commits so far have ended. Two at once would only be in each other's way. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(readonly asks: Asks) {}

  /** Commits for the client of this token, and tells what the client has seen by it. */
  commit<R>(token: string, f: () => R, options: Within, note?: (token: string) => void): Promise<R> {
    // Nothing is answered that a crash could take back here.
    const show = async (wrote: boolean) => {
      const seen = this.asks.seen(token, wrote ? -1 : undefined);
      await this.asks.reach(seen.ticket);
      note?.(seen.token);
    };
    const before = this.#last;
    const { promise, resolve: done } = Promise.withResolvers<unknown>();
    this.#last = promise;
    return this.#ready(token, options, before)
      .then((by) => this.#decide(f, by, show))
      .finally(() => done(before));
  }

  /** Waits for all commits that were answered anywhere, and for those that were begun here. Answers when the time ends. */
  async #ready(token: string, options: Within, before: Promise<unknown>): Promise<number> {
    const within = msOf("within", options.within);
    const by = steady() + within;
    // A page is often far behind. If it proposed at once, nobody might remember who got that place, and the answer would be UNKNOWN.
    const end = await this.asks.catchUp(token, within);
    if (end === End.NoMajority) this.asks.needsVoters("commit");
    if (end !== End.Here) throw this.#unreached(end === End.NoMajority ? NO_MAJORITY : "earlier edits have not arrived in time");
    return new Promise((resolve, reject) => {
      const cancel = later(() => reject(notYet(CONTENDED)), Math.max(0, by - steady()));
      void before.then(() => {
        cancel();
        resolve(by);
      });
    });
  }

  async #decide<R>(f: () => R, by: number, show: (wrote: boolean) => Promise<void>): Promise<R> {
    const { asks } = this;
    const { core } = asks;
    do {
      let value: R;
      // Below 0 if the function changed nothing.
      let call: number;
      try {
        [value, call] = core.draft(
          () => notAsync(f(), "commit"),
          (doc) => ok(seam.propose(doc, Math.max(0, Math.ceil(by - steady())), steady(), Date.now())) - 1,
        );
      } catch (refusal) {
        await show(false);
        throw refusal;
      }
      const outcome = this.#outcome(call, show);
      const end = call < 0 ? End.Committed : await asks.call("commit", () => call, ({ end }) => end);
      if (end === End.NoMajority) throw this.#unreached(NO_MAJORITY);
      if (end === End.OverQuota) throw new CrdtError("TOO_LARGE", "the document would exceed the quota of its server, so nothing was committed");
      if (end === End.Undecided) throw unknown(outcome);
      if (end === End.Committed) return show(call >= 0).then(() => value);
    } while (steady() < by);
    throw notYet(CONTENDED);
  }

  /** `NOT_YET` invites another try, which is of no use to a client that was refused. */
  #unreached(why: string): CrdtError {
    return this.asks.isRefused ? new CrdtError("UNAUTHORIZED", "the commit is forbidden: the server has refused this client") : notYet(why);
  }

  /** The function that finds out what became of a commit. */
  #outcome(call: number, show: (wrote: boolean) => Promise<void>): Outcome {
    const { asks } = this;
    const instance = currentInstance();
    // Rust tells it once.
    let known: boolean | undefined;
    const outcome: Outcome = (options) => asks.spans.around("outcome", () => find(options));
    const find: Outcome = async ({ within }) => {
      if (known === undefined) {
        // The number means another call in another instance.
        if (instance !== currentInstance()) throw new CrdtError("POISONED", "crdt-wasm crashed before there was an answer");
        const end = await asks.call("outcome", (now) => seam.follow(asks.core.doc, call, msOf("within", within), ...now), ({ end }) => end);
        if (end === End.Undecided) throw unknown(outcome);
        known = end === End.Committed;
      }
      await show(known);
      return known;
    };
    return outcome;
  }
}

type Outcome = NonNullable<CrdtError["outcome"]>;

const unknown = (outcome: Outcome) => new CrdtError("UNKNOWN", "the commit is not decided yet, and may still take effect", { outcome });
