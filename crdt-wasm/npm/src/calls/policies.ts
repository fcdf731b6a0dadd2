import type { Asks } from "./asks.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import { later, steady } from "../base/host.js";
import { type Answer, meets, msOf, type Within } from "./level.js";
import { asksOthers, checkRules, deciding, type Need, needOf, type PolicyLevel, type PolicyRule, type PolicyWrite } from "./rules.js";
import type { Session } from "./session.js";

/** Reads and writes one kind of data at the consistency that a policy sets for it. */
export interface Governed {
  /**
   * Reads at the first level that is reached in its share of the time. The function runs once for each level that is tried.
   * @throws as {@link Doc.readAt} at the last level.
   */
  read<R>(options: Within, f: () => R): Promise<Answer<R>>;
  /**
   * Edits or commits. The function may run several times. If it throws, an edit keeps what was written so far, and a commit nothing.
   * @throws as {@link Session.edit}, {@link Receipt.acked} or {@link Doc.commit}.
   */
  write<R>(f: () => R, options: Within): Promise<PolicyWritten<R>>;
}

/** The result of a write, with the guarantee that it achieved. */
export interface PolicyWritten<R> {
  readonly value: R;
  /** What the rule wants. With `cutOff: "answer"`, it may also be `stored`. */
  readonly achieved: PolicyWrite;
}

/** Statistics of the calls that one rule has governed. */
export interface PolicyReport {
  readonly rule: PolicyRule;
  /** The level with which reads begin under the present load. */
  readonly level: PolicyLevel;
  /** Calls that got all that the rule wants, or whose own function threw. */
  readonly met: number;
  /** Calls that got all, but later than the `sla` allows. */
  readonly late: number;
  /** Calls that succeeded with less. */
  readonly weaker: number;
  readonly failed: number;
  /** Whether enough of the last 1,000 calls were met. True without an `sla`. */
  readonly keepsSla: boolean;
}

type Verdict = "met" | "late" | "weaker" | "failed";

interface State {
  readonly rule: PolicyRule;
  readonly needs: readonly Need[];
  readonly counts: Record<Verdict, number>;
  readonly recent: Verdict[];
  /** The level with which reads begin, and since when. */
  step: number;
  since: number;
}

/** One call under a rule. */
interface Call extends Pick<State, "rule" | "needs" | "step"> {
  readonly session: Session;
  readonly isCutOff: boolean;
  readonly left: () => number;
}

const RECENT = 1_000;
const PROBE_MS = 2_000;

/** A validated list of rules that choose the consistency of each call. Made by {@link Doc.policy}. */
export class Policies {
  readonly #rules: readonly PolicyRule[];
  readonly #states: readonly State[];
  #probe: Promise<boolean> | undefined;
  #wasReached = true;

  /** @internal */
  constructor(
    rules: readonly PolicyRule[],
    private readonly asks: Asks,
    private readonly session: Session,
    private readonly majority: () => "reached" | "unheard" | "cut off",
  ) {
    checkRules(rules);
    this.#rules = rules.map((rule) => Object.freeze({ ...rule, read: [...rule.read] }));
    this.#states = this.#rules.map((rule) => ({ rule, needs: rule.read.map(needOf), counts: { met: 0, late: 0, weaker: 0, failed: 0 }, recent: [], step: 0, since: -Infinity }));
  }

  /**
   * Returns the reads and writes for the data of this name and a kind of `user`. They share one session, unless you pass a client's
   * own.
   */
  of(data: string, { user, session = this.session }: { readonly user?: string; readonly session?: Session } = {}): Governed {
    if (typeof data !== "string" || !session.isOf?.(this.asks)) throw new CrdtError("BAD_VALUE", "expected a string as the name of the data, and a session of the policy's document");
    const stateOf = (operation: "reads" | "writes") => this.#states[deciding(this.#rules, data, operation, user)] as State;
    return {
      read: (options, f) => this.#call(stateOf("reads"), session, options, (call) => read(call, f)),
      write: (f, options) => this.#call(stateOf("writes"), session, options, (call) => write(call, f)),
    };
  }

  /** Tells the rules that `adapt` how high the load is, in a measure of your own. They change only in this call, so make it regularly. */
  noteLoad(load: number): void {
    for (const state of this.#states) {
      const { adapt } = state.rule;
      if (!adapt || steady() - state.since < adapt.dwell) continue;
      const step = state.step + Number(load > adapt.above) - Number(load < adapt.below);
      if (step !== state.step && state.needs[step]) [state.step, state.since] = [step, steady()];
    }
  }

  /** One entry for each rule, in their order. */
  report(): readonly PolicyReport[] {
    return this.#states.map(({ rule, step, counts, recent }) => {
      const keepsSla = 100 * recent.filter((verdict) => verdict === "met").length >= (rule.sla?.percent ?? 0) * recent.length;
      return { rule, level: rule.read[step] as PolicyLevel, ...counts, keepsSla };
    });
  }

  /** Voters behind a relay say nothing unless they are asked. Once they have failed to answer, no call waits for that. */
  async #reachesMajority(within: number): Promise<boolean> {
    const known = this.majority();
    if (known !== "unheard") return known === "reached";
    this.#probe ??= this.asks.read("", "quorum", { within: PROBE_MS }, () => {}).then(() => true, () => false).then((isReached) => {
      this.#probe = undefined;
      return (this.#wasReached = isReached);
    });
    if (!this.#wasReached) return false;
    let cancel = () => {};
    const late = new Promise<boolean>((resolve) => (cancel = later(() => resolve(false), within)));
    return Promise.race([this.#probe, late]).finally(cancel);
  }

  async #call<R>(state: State, session: Session, options: Within, run: (call: Call) => Promise<[R, isFull: boolean]>): Promise<R> {
    const [start, within] = [steady(), msOf("within", options.within)];
    const { cutOff = "wait", sla, write: ack } = state.rule;
    let verdict: Verdict = "failed";
    try {
      // Before anything is written.
      this.asks.needsVoters(cutOff === "wait" ? ack : "majority");
      const isCutOff = cutOff !== "wait" && !(await this.#reachesMajority(within / 2));
      if (isCutOff && cutOff === "refuse") throw new CrdtError("UNAVAILABLE", "the policy refuses calls while most voters can't be reached");
      const [result, isFull] = await run({ ...state, session, isCutOff, left: () => Math.max(0, start + within - steady()) });
      verdict = isFull ? "met" : "weaker";
      return result;
    } catch (error) {
      if (!CrdtError.is(error)) verdict = "met";
      throw error;
    } finally {
      if (verdict === "met" && steady() - start > (sla?.within ?? Infinity)) verdict = "late";
      state.counts[verdict]++;
      if (state.recent.push(verdict) > RECENT) state.recent.shift();
    }
  }
}

keepUnwrapped(Policies.prototype, "Policies");

async function read<R>(call: Call, f: () => R): Promise<[Answer<R>, boolean]> {
  const { needs, step, session, isCutOff, left } = call;
  const [wanted, need, rest] = [needs[0] as Need, needs[step] as Need, needs.slice(step + 1)];
  const within = isCutOff && asksOthers(need) ? 0 : left() / (1 + rest.filter(asksOthers).length);
  try {
    const answer = await session.readAfter(need.session, asksOthers(need) ? need.levels : "eventual", { within, ms: need.ms }, f);
    const isFull = (need.session || !wanted.session) && wanted.levels.every((level) => meets(answer, level, wanted.ms));
    const achieved = Object.freeze(answer.achieved.filter((level) => level !== "session" || need.session));
    return [Object.freeze({ ...answer, achieved }), isFull];
  } catch (error) {
    if (rest.length > 0 && CrdtError.is(error) && error.code === "NOT_YET") return read({ ...call, step: step + 1 }, f);
    throw error;
  }
}

async function write<R>({ rule, needs, session, isCutOff, left }: Call, f: () => R): Promise<[PolicyWritten<R>, boolean]> {
  const { write: wanted = "stored", cutOff } = rule;
  if (wanted === "commit") return [{ value: await session.commit(f, { within: left() }), achieved: wanted }, true];
  const receipt = await session.editAfter(needs.every((need) => need.session), f, { within: left() });
  let achieved = isCutOff ? "stored" : wanted;
  try {
    if (achieved !== "stored") await receipt.acked(achieved, { within: left() });
  } catch (error) {
    if (cutOff !== "answer") throw error;
    achieved = "stored";
  }
  return [{ value: receipt.value, achieved }, achieved === wanted];
}
