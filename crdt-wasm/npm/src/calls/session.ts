import type { Asks, Seen } from "./asks.js";
import type { Commits } from "./commits.js";
import type { Receipt } from "../document/doc.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import type { Answer, Level, ReadOptions, Within } from "./level.js";

/**
 * Gives one client causal consistency, even if it moves between replicas. The client sees everything that it has written, and never
 * older data than before. Whoever sees one of its edits also sees its earlier edits, and what it had read before. Made by
 * {@link Doc.session}.
 *
 * The client carries a token from replica to replica. A replica that lacks edits which the token names waits for them.
 */
export class Session {
  #token: string;
  /** What was taken over from other tabs. */
  #heard = "";
  /** Resolves when all edits and commits so far have ended. It holds none of their results. */
  #edits: Promise<void> = Promise.resolve();
  /** How many edits and commits ended because the store hung, and how many of those the token names. */
  #stalled = 0;
  #named = 0;

  /** @internal */
  constructor(
    private readonly asks: Asks,
    private readonly commits: Commits,
    private readonly change: <R>(f: () => R, options: { origin?: unknown }) => Receipt<R>,
    /** The counter of the last edit that was made here. */
    private readonly made: () => number,
    token: string,
  ) {
    this.#token = asks.join(token, "");
  }

  /** What the client has seen, also in other tabs. */
  #seen(): string {
    const { elsewhere } = this.asks;
    if (elsewhere !== this.#heard) this.#token = this.asks.join(this.#token, (this.#heard = elsewhere));
    return this.#token;
  }

  /** The client has seen more: everything in this token is stored. */
  #note(before: string, token: string): void {
    // Meanwhile it may have seen something by another call.
    this.#token = this.#token === before ? token : this.asks.join(token, this.#token);
    this.asks.tellTabs(this.#token);
  }

  /**
   * Reads once everything is here that this client has read and written before, and the read has this level. The function is called
   * once, and must not be async.
   *
   * ```ts
   * const { value } = await session.read("eventual", { within: 300 }, () => doc.root.title.value);
   * ```
   * @throws as {@link Doc.readAt}.
   */
  async read<R>(level: Level | readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>> {
    return this.readAfter(true, level, options, f);
  }

  /** @internal The token records the read, also if it does not wait for what the client has seen. */
  async readAfter<R>(waits: boolean, level: Level | readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>> {
    const before = waits ? this.#seen() : "";
    try {
      const answer = await this.asks.spans.around("read", () => this.asks.read(before, level, options, f), level);
      this.#note(before, answer.token);
      return answer;
    } catch (error) {
      // Whoever shows that has seen it.
      if (CrdtError.is(error) && error.best) this.#note(before, error.best.token);
      throw error;
    }
  }

  /**
   * Edits once everything is here that this client has read and written before. Resolves when the edit is stored.
   *
   * @throws `NOT_YET` if edits that the client has seen have not arrived in time. Then nothing has changed. Also what
   * {@link Doc.edit} throws, and `STORAGE`. After `STORE_STALLED` the edit stands.
   */
  edit<R>(f: () => R, options: Within & { origin?: unknown }): Promise<Receipt<R>> {
    return this.editAfter(true, f, options);
  }

  /** @internal As {@link readAfter}. */
  editAfter<R>(waits: boolean, f: () => R, options: Within & { origin?: unknown }): Promise<Receipt<R>> {
    return this.#track(this.asks.spans.around("edit", () => this.#edit(waits, f, options)));
  }

  /** @internal */
  isOf(asks: Asks): boolean {
    return this.asks === asks;
  }

  #track<R>(edit: Promise<R>): Promise<R> {
    const before = this.#edits;
    const failed = (error: unknown) => {
      if (CrdtError.is(error) && error.code === "STORE_STALLED") this.#stalled++;
    };
    this.#edits = edit.catch(failed).then(() => before);
    return edit;
  }

  async #edit<R>(waits: boolean, f: () => R, options: Within & { origin?: unknown }): Promise<Receipt<R>> {
    const before = waits ? this.#seen() : "";
    let seen: Seen | undefined;
    try {
      return await this.asks.after(before, options, () => {
        const made = this.made();
        try {
          return this.change(f, options);
        } finally {
          // A function that throws writes nothing, but the client may have learnt something from what it has read.
          seen = this.asks.seen(before, made);
        }
      });
    } finally {
      if (seen) {
        await this.asks.reach(seen.ticket);
        this.#note(before, seen.token);
      }
    }
  }

  /** Commits after everything that this client has read and written before; see {@link Doc.commit}. */
  async commit<R>(f: () => R, options: Within): Promise<R> {
    const before = this.#seen();
    const commit = () => this.commits.commit(before, f, options, (token) => this.#note(before, token));
    return this.#track(this.asks.spans.around("commit", commit));
  }

  /**
   * Returns a token for what the client has read and written so far: some 50 characters, for a cookie, a URL or `localStorage`. Pass it
   * to `doc.session` of another replica, in JavaScript or Rust. It names only edits that are stored here, so it stays valid after a
   * crash.
   *
   * A token is not a proof of identity, and grants no access.
   * @throws `STORE_STALLED` if an edit of this client waits for a store that hangs.
   */
  async token(): Promise<string> {
    await this.#edits;
    const stalled = this.#stalled;
    if (stalled > this.#named) {
      const before = this.#seen();
      const { token, ticket } = this.asks.seen(before);
      await this.asks.reach(ticket);
      this.#note(before, token);
      this.#named = stalled;
    }
    return this.#seen();
  }
}

keepUnwrapped(Session.prototype, "Session");
