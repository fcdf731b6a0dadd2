import { type Reader, unhex, utf8 } from "../base/bytes.js";
import type { Core } from "../fields/core.js";
import { CrdtError } from "../base/errors.js";
import type { BoundedCounter } from "../fields/counter.js";
import type { Field } from "../base/field.js";
import { later, soon, steady } from "../base/host.js";
import { type Achieved, type Ack, type Acked, type Answer, type Level, meets, msOf, type ReadOptions, type Within } from "./level.js";
import type { Links } from "../document/link.js";
import { Listeners } from "../base/listeners.js";
import { Spans } from "./span.js";
import { answerOf, ok, seam } from "../ffi/wasm.js";
import { Acker, End, Quorum } from "../ffi/tables.js";

interface Ended {
  readonly end: End;
  readonly achieved: readonly Achieved[];
  readonly ageMs: number | null;
  readonly by: readonly string[];
  readonly rights: readonly [here: number, elsewhere: number];
}

const WHY = {
  [End.NotYet]: "edits that this read must show have not arrived in time",
  [End.TooOld]: "a voter did not answer in time, so the data may be stale",
  [End.NoMajority]: "most voters did not answer in time: check the connection, and retry",
} as Readonly<Record<End, string | undefined>>;

const ACKS = { active: -Acker.Active, majority: -Acker.Majority, all: -Acker.All };
/** What is confirmed after the read, and by whom. */
const CONFIRMED = [
  ["committed", "majority"],
  ["stable", "active"],
] as const;
const NEED_VOTERS: readonly unknown[] = ["bounded", "quorum", "linearizable", "commit", "committed", "majority", "all"];

/** Somebody who has seen something. */
export interface Seen {
  readonly token: string;
  /** It may be shown to others once this is stored. */
  readonly ticket: number;
  /** Bit 0 if all that is here is committed, bit 1 if it is stable. */
  readonly confirmed: number;
}

/** @throws if a function returned a promise: what it reads later is not what was promised. */
export function notAsync<R>(value: R, what: string): R {
  if (typeof (value as { then?: unknown } | null | undefined)?.then !== "function") return value;
  throw new CrdtError("ASYNC_EDIT", `${what} needs a synchronous function, not an async one`);
}

/** Questions whose answer takes time: reads at a level, acknowledgements, and conditions. */
export class Asks {
  readonly #calls = new Map<number, (ended: Ended) => void>();
  /** Answers that wait for {@link deliver}. */
  readonly #answers: (readonly [call: number, ended: Ended])[] = [];
  #isDelivering = false;
  readonly #ends = new Listeners<[CrdtError]>();
  /** The conditions of `until`. */
  readonly #conditions = new Listeners<[]>();
  /** @internal */
  readonly spans = new Spans();
  /** What the user has seen in other tabs. */
  elsewhere = "";
  /** What they were told last. */
  #told = "";
  #links: Links | undefined;

  constructor(
    readonly core: Core,
    readonly hasVoters: boolean,
    /** Resolves when all is stored up to a ticket. Rejects if the store hangs. */
    readonly reach: (ticket: number) => Promise<void>,
  ) {}

  /** Exchanges what the user has seen with the tabs among these links. */
  shareWithTabs(links: Links): void {
    this.#links = links;
    links.onSaid((_from, bytes, { port }) => {
      try {
        if (port.tab) this.elsewhere = this.join(bytes, this.elsewhere);
      } catch {
        // Presence, or a tab with another version.
      }
    });
    links.onMoved(() => this.tellTabs(this.#told));
  }

  /** Whether somebody waits: a program may not end before. */
  get waiting(): boolean {
    return !this.#ends.empty;
  }

  /** Nothing is answered any more. */
  end(why: CrdtError): void {
    this.#calls.clear();
    this.#answers.length = 0;
    this.#ends.emit(why);
  }

  /** One token of two, in its one spelling. */
  join(first: string | Uint8Array, second: string): string {
    const bytes = typeof first === "string" ? utf8(first) : first;
    try {
      return answerOf(seam.join(this.core.doc, bytes, utf8(second))).restText();
    } catch (error) {
      if (!CrdtError.is(error) || error.code !== "BAD_BYTES") throw error;
      throw new CrdtError("BAD_BYTES", "the session token is invalid or from a newer version: start a session without it");
    }
  }

  /** What a client has seen that reads now, and has just made all edits of this replica above a counter; with -1, a commit. */
  seen(token: string, before = Number.MAX_SAFE_INTEGER): Seen {
    const from = answerOf(seam.seen(this.core.doc, utf8(token), before, steady(), Date.now()));
    return { confirmed: from.byte(), ticket: from.float(), token: from.restText() };
  }

  /** The other tabs show to the same user. */
  tellTabs(token: string): void {
    this.#told = token;
    if (token !== "") this.#links?.say(utf8(token), undefined, ({ port }) => port.tab ?? false);
  }

  /** A promise that also ends with the document. */
  #promise<R>(what: string, begin: (resolve: (value: R | Promise<R>) => void, reject: (cause: unknown) => void) => void): Promise<R> {
    return new Promise((resolve, reject) => {
      this.core.notInEdit(what);
      if (this.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
      const forget = this.#ends.add((why) => {
        forget();
        reject(why);
      });
      const once =
        <A>(settle: (with_: A) => void) =>
        (with_: A) => {
          forget();
          settle(with_);
        };
      try {
        begin(once(resolve), once(reject));
      } catch (error) {
        once(reject)(error);
      }
    });
  }

  /** Puts a question. `take` runs in the same task as the answer, but more may have arrived by then. */
  call<R>(what: string, ask: (now: [steady: number, wall: number]) => number, take: (ended: Ended) => R | Promise<R>): Promise<R> {
    return this.#promise(what, (resolve, reject) => {
      const call = ok(ask([steady(), Date.now()]));
      this.#calls.set(call, (ended) => {
        try {
          if (ended.end === End.Busy) throw new CrdtError("UNAVAILABLE", "too many calls wait for an answer: await earlier ones first");
          if (ended.end === End.Closed) throw new CrdtError("STORAGE", "the store failed");
          resolve(take(ended));
        } catch (error) {
          reject(error);
        }
      });
      // It may be there already.
      this.core.machine.poll();
    });
  }

  /** The answer to a call. */
  answered(from: Reader): void {
    const [call, end, parts, since] = [from.float(), from.byte() as End, from.byte(), from.float()];
    const by = Array.from({ length: from.u32() }, () => from.raw(16).toHex());
    const rights = end === End.Rights ? ([from.float(), from.float()] as const) : ([0, 0] as const);
    const got = [true, parts & 1, end === End.Here && by.length > 0, parts & 2, parts & 4, parts & 8];
    const names = ["eventual", "session", "quorum", "committed", "stable", "linearizable"] as const;
    this.#answers.push([call, { end, rights, by: Object.freeze(by), achieved: names.filter((_, at) => got[at]), ageMs: since >= -Infinity ? Math.floor(steady()) - since : null }]);
  }

  /** Hands on the answers. Call it once the fields know of every change: a read would otherwise mix old and new values. */
  deliver(): void {
    // One after the other: a function may poll, and the next one must not run inside it.
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    for (let next; (next = this.#answers.shift()); ) {
      const take = this.#calls.get(next[0]);
      this.#calls.delete(next[0]);
      take?.(next[1]);
    }
    this.#isDelivering = false;
  }

  /** Asks the servers for voters, if this needs some and the document has none. Throws once it is known that they name none. */
  needsVoters(asked: unknown): void {
    if (this.hasVoters || !NEED_VOTERS.includes(asked)) return;
    this.core.notInEdit(String(asked));
    if (this.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
    const mayHave = ok(seam.seek_voters(this.core.doc, this.#links?.serverCount ?? 0, steady(), Date.now()));
    this.core.machine.wake();
    if (!mayHave) throw new CrdtError("UNAVAILABLE", `"${String(asked)}" needs the option voters, or one relay that votes: see vote_alone`);
  }

  /** Reads for the client of this token. */
  async read<R>(token: string, level: Level | readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>> {
    const { fallback = [], ms } = options;
    if (fallback.includes("bounded")) msOf("ms", ms);
    try {
      return await this.#read(token, [level].flat(), options, f);
    } catch (error) {
      const best = CrdtError.is(error) ? (error.best as Answer<R> | undefined) : undefined;
      if (best && fallback.some((one) => meets(best, one, ms))) return best;
      throw error;
    }
  }

  #read<R>(token: string, levels: readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>> {
    const within = msOf("within", options.within);
    const age = levels.includes("bounded") ? msOf("ms", options.ms) : -1;
    levels.forEach((one) => this.needsVoters(one));
    const by = steady() + within;
    const quorum = levels.includes("linearizable") ? Quorum.Linearizable : levels.includes("quorum") ? Quorum.Majority : Quorum.None;
    return this.call(
      "reading at a level",
      (now) => seam.ask(this.core.doc, utf8(token), quorum, age, within, ...now),
      (ended) => {
        if (ended.end !== End.Here) levels.forEach((one) => this.needsVoters(one));
        const left = Math.max(0, by - steady());
        // Something else was done since it was fresh enough.
        if (ended.end === End.Here && age >= 0 && (ended.ageMs ?? Infinity) > age) return this.#read(token, levels, { ms: age, within: left }, f);
        return this.#show(notAsync(f(), "a read"), token, ended, levels, left);
      },
    );
  }

  /** What was read, once a crash can't take it back, and others have confirmed what they were to confirm. */
  async #show<R>(value: R, before: string, ended: Ended, levels: readonly Level[], left: number): Promise<Answer<R>> {
    const seen = this.seen(before);
    const { token, ticket } = seen;
    // Edits that came after the answer may not be confirmed. The other levels hold for every later state.
    const achieved = ended.achieved.filter((level) => CONFIRMED.every(([part], bit) => level !== part || (seen.confirmed >> bit) & 1));
    const parts = ended.end === End.Here ? CONFIRMED.filter(([part]) => levels.includes(part) && !achieved.includes(part)) : [];
    const asked = parts.map(([, ack]) => this.#acknowledge("", 0, ack, left));
    const [, ...ends] = await Promise.all([this.reach(ticket), ...asked]);
    const confirmed = parts.flatMap(([part], at) => (ends[at]?.end === End.Acked ? part : []));
    const answer = Object.freeze({ value, achieved: Object.freeze([...achieved, ...confirmed]), ageMs: ended.ageMs, token });
    if (ended.end === End.Here && confirmed.length === parts.length) return answer;
    levels.forEach((one) => this.needsVoters(one));
    const why = WHY[ended.end] ?? "too few replicas have confirmed in time that they have what was read";
    throw new CrdtError("NOT_YET", why, { best: answer });
  }

  /** Calls when all is here that the client of this token has seen. */
  after<R>(token: string, { within }: Within, f: () => R): Promise<R> {
    return this.call(
      "an edit of a session",
      (now) => seam.ask(this.core.doc, utf8(token), Quorum.None, -1, msOf("within", within), ...now),
      (ended) => {
        if (ended.end !== End.Here) throw new CrdtError("NOT_YET", "edits that the client has seen have not arrived in time");
        return f();
      },
    );
  }

  /** Whether the servers have refused this client. */
  get isRefused(): boolean {
    return this.#links?.serverState === "refused";
  }

  /** Waits for all that the client of this token has seen, and for every commit that was answered. Gives up when it is shut out. */
  catchUp(token: string, within: number): Promise<End> {
    this.needsVoters("commit");
    const isShutOut = () => this.isRefused && this.#links?.state !== "synced";
    return new Promise((resolve, reject) => {
      const stop = this.#conditions.add(() => {
        if (isShutOut()) resolve(End.NoMajority);
      });
      // Without time to wait, no call stays behind.
      const ask = (now: [number, number]) => seam.ask(this.core.doc, utf8(token), Quorum.Linearizable, -1, isShutOut() ? 0 : within, ...now);
      void this.call("commit", ask, ({ end }) => end).then(resolve, reject).finally(stop);
    });
  }

  /** Waits until so many rights are here; false if fewer exist. */
  async rights(counter: BoundedCounter, amount: number, { within }: Within): Promise<boolean> {
    if (counter.core !== this.core || counter.type.kind !== "boundedCounter") throw new CrdtError("SCHEMA", "expected a boundedCounter of this document");
    return this.call(
      "fetching rights",
      (now) => counter.ask((doc, handle) => seam.rights(doc, handle, amount, msOf("within", within), ...now)),
      ({ rights: [here, elsewhere] }) => {
        if (here >= amount || here + elsewhere < amount) return here >= amount;
        throw new CrdtError("NOT_YET", `rights were not handed over in time: ${here} are here, ${elsewhere} at other replicas`);
      },
    );
  }

  #acknowledge(replica: string, last: number, ack: Ack, within: number): Promise<Ended> {
    const [id, code] = [unhex(replica), typeof ack === "number" ? ack : ACKS[ack]];
    const ask = (now: [number, number]) => seam.acknowledge(this.core.doc, id, last, code, Math.ceil(within), ...now);
    return this.call("waiting for others", ask, (ended) => ended);
  }

  /** Waits until others have the edits of a replica up to a counter; without a replica, all that is here. */
  async acked(replica: string, last: number, ack: Ack, { within }: Within): Promise<Acked> {
    this.needsVoters(ack);
    const { end, by } = await this.#acknowledge(replica, last, ack, msOf("within", within));
    const receipt = Object.freeze({ by });
    if (end === End.Acked) return receipt;
    this.needsVoters(ack);
    throw new CrdtError("UNKNOWN", `${by.length} replicas have confirmed the edit in time, which is too few; it stays applied, so do not repeat it`, { receipt });
  }

  /** A status has changed. Conditions are looked at later, when the fields know of all that has arrived with it. */
  lookAgain(): void {
    if (!this.#conditions.empty) soon(() => this.#conditions.emit());
  }

  /** Calls after each change of the data or of a status, until something comes of it. */
  async until<R>(f: () => R, { within }: Within, status: Pick<Field<unknown>, "subscribe">): Promise<R> {
    const ms = msOf("within", within);
    return this.#promise("until", (resolve, reject) => {
      let stop = () => {};
      const look = () => {
        try {
          const found = notAsync(f(), "until");
          if (!found) return false;
          stop();
          // What it saw stays.
          resolve(this.reach(this.seen("").ticket).then(() => found));
        } catch (error) {
          stop();
          reject(error);
        }
        return true;
      };
      if (look()) return;
      const ends = [
        this.core.root.subscribe(look),
        this.#conditions.add(look),
        status.subscribe(() => this.lookAgain()),
        later(() => {
          stop();
          reject(new CrdtError("NOT_YET", "the condition of until did not become true in time"));
        }, ms, true),
        this.#ends.add(() => stop()),
      ];
      stop = () => ends.forEach((end) => end());
    });
  }
}
