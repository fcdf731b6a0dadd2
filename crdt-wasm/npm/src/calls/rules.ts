// The rules of a policy, and whether they fit each other. The checks take the words of a rule as a call: whatever matches that
// call matches all calls of the rule.
import { CrdtError } from "../base/errors.js";
import type { Ack, Level } from "./level.js";

/** A {@link Level}, with `bounded` in milliseconds. `session` waits for all that the client has read and written. */
export type PolicyLevelPart = Exclude<Level, "bounded" | "sequential"> | "session" | { readonly bounded: number };

/** One level, or several that must all hold. */
export type PolicyLevel = PolicyLevelPart | readonly PolicyLevelPart[];

/** When a write is done: once the edit is stored here, once others have confirmed it, or as a commit. */
export type PolicyWrite = "stored" | Ack | "commit";

/** How some data is read and written. The first rule that matches a call decides. */
export interface PolicyRule {
  /** Your own name for the data. A trailing `*` matches any suffix. */
  readonly data: string;
  /** Limits the rule to these calls. */
  readonly only?: "reads" | "writes";
  /** Limits the rule to this kind of user. */
  readonly user?: string;
  /** The preferred level, followed by up to 7 fallbacks. The levels that send requests share the timeout of a read. */
  readonly read: readonly PolicyLevel[];
  /** The minimum level, which each entry of `read` must include. */
  readonly floor?: PolicyLevel;
  /** When a write counts as done. The default is `stored`. */
  readonly write?: PolicyWrite;
  /**
   * What calls do while most voters can't be reached. By default they `wait`. To `answer`, reads take a fallback at once, and writes
   * succeed as `stored`. To `refuse`, calls throw `UNAVAILABLE` and change nothing.
   */
  readonly cutOff?: "wait" | "answer" | "refuse";
  /** How many of the last 1,000 calls should get all that they want, within so many milliseconds. Only the report uses it. */
  readonly sla?: { readonly within: number; readonly percent: number };
  /** Reads begin one fallback lower `above` this load and go back `below` that one, at most once in `dwell` milliseconds. It needs a `floor`. */
  readonly adapt?: { readonly above: number; readonly below: number; readonly dwell: number };
}

/** @internal A level, with all that its parts imply. */
export interface Need {
  readonly levels: readonly Level[];
  readonly ms: number;
  readonly session: boolean;
}

type Operation = NonNullable<PolicyRule["only"]>;

const OPERATIONS = ["reads", "writes"] as const;
const KEYS = ["data", "only", "user", "read", "floor", "write", "cutOff", "sla", "adapt"];
const ASKING = ["quorum", "linearizable", "committed", "stable"] as const;
const [RULES_MAX, LEVELS_MAX] = [256, 8];

const isOneOf = (value: unknown, ...all: unknown[]) => all.includes(value);
const isTime = (ms: unknown) => typeof ms === "number" && ms >= 0 && ms < 2 ** 31;
const partsOf = (level: PolicyLevel): PolicyLevelPart[] => [level].flat();
const isPart = (part: PolicyLevelPart) => (typeof part === "object" ? isTime(part?.bounded) : isOneOf(part, "eventual", "session", ...ASKING));

/** @internal */
export function needOf(level: PolicyLevel): Need {
  const parts = partsOf(level);
  if (parts.includes("linearizable")) parts.push("quorum");
  const ms = Math.min(...parts.map((part) => (typeof part === "object" ? part.bounded : Infinity)));
  const levels: Level[] = ASKING.filter((one) => parts.includes(one));
  return { levels: ms < Infinity ? [...levels, "bounded"] : levels, ms, session: parts.includes("session") };
}

/** @internal */
export const asksOthers = ({ levels }: Need): boolean => levels.length > 0;

const includes = (need: Need, other: Need) => other.levels.every((one) => need.levels.includes(one)) && need.ms <= other.ms && (need.session || !other.session);

/** @internal The index of the rule that decides a call, or -1. */
export function deciding(rules: readonly PolicyRule[], name: string, operation: Operation, who?: string): number {
  return rules.findIndex(({ data, only = operation, user = who }) => (data.endsWith("*") ? name.startsWith(data.slice(0, -1)) : data === name) && only === operation && user === who);
}

/** What is wrong with one rule by itself. */
function flawOf(rule: PolicyRule): string | undefined {
  if (typeof rule?.data !== "string" || !/^[^*]*.$/s.test(rule.data)) return "data must be a name, with a * only at its end";
  const { only = "reads", user = "", read, floor, write = "stored", cutOff = "wait", sla, adapt } = rule;
  const unknown = Object.keys(rule).find((key) => !KEYS.includes(key));
  if (unknown) return `the key ${unknown} is unknown: expected one of ${KEYS.join(", ")}`;
  if (!isOneOf(only, ...OPERATIONS) || typeof user !== "string") return "only must be reads or writes, and user a string";
  if (!isOneOf(write, "stored", "majority", "all", "active", "commit") && !(Number.isSafeInteger(write) && Number(write) > 0)) return "write must be stored, majority, all, active, commit or an integer above 0";
  if (!isOneOf(cutOff, "wait", "answer", "refuse")) return "cutOff must be wait, answer or refuse";
  if (!Array.isArray(read) || read.length < 1 || read.length > LEVELS_MAX) return `read must list 1 to ${LEVELS_MAX} levels`;
  if (![...read, floor ?? []].flatMap(partsOf).every(isPart)) return `a level is unknown: expected eventual, session, ${ASKING.join(", ")} or { bounded: ms }`;
  const needs = read.map(needOf);
  if (!needs.every((need) => includes(need, needOf(floor ?? [])))) return "each level in read must include the floor";
  if (needs.some((need, at) => needs.slice(0, at).some((before) => includes(need, before)))) return "each fallback in read must be weaker than the levels before it";
  if (cutOff === "answer" && (write === "commit" || needs.slice(-1).some(asksOthers))) return 'cutOff "answer" needs a write other than commit, and eventual or session as the last level in read';
  if (adapt && !(adapt.below < adapt.above && Number.isFinite(adapt.above - adapt.below) && adapt.dwell > 0 && floor && needs.length > 1)) {
    return "adapt needs below < above, a dwell, a fallback and a floor";
  }
  return sla && !(sla.within > 0 && sla.percent > 0 && sla.percent <= 100) ? "sla needs within above 0, and percent above 0 and at most 100" : undefined;
}

/** @internal */
export function checkRules(rules: readonly PolicyRule[]): void {
  if (!Array.isArray(rules as unknown) || rules.length > RULES_MAX) throw new CrdtError("BAD_VALUE", `a policy is a list of at most ${RULES_MAX} rules`);
  const refusal = (at: number, flaw: string) => new CrdtError("BAD_VALUE", `rule ${at + 1}: ${flaw}`);
  for (const [at, rule] of rules.entries()) {
    const flaw = flawOf(rule);
    if (flaw) throw refusal(at, flaw);
    const last = Math.max(...(rule.only ? [rule.only] : OPERATIONS).map((one) => deciding(rules, rule.data, one, rule.user)));
    if (last < at) throw refusal(at, `rule ${last + 1} comes first, and takes all of its calls: put this one before it`);
  }
  if (OPERATIONS.some((one) => deciding(rules, "*", one) < 0)) throw new CrdtError("BAD_VALUE", 'some calls match no rule: add a last one for data "*"');
  for (const { data } of rules) {
    const forAnyUser = (operation: Operation) => rules.map(({ user }) => deciding(rules, data, operation, user));
    const reader = forAnyUser("reads").find((at) => rules[at]?.read.flat().includes("linearizable"));
    const editor = forAnyUser("writes").find((at) => rules[at]?.write !== "commit");
    if (reader !== undefined && editor !== undefined) throw refusal(reader, `it reads linearizably what rule ${editor + 1} writes without commits: give that rule write: "commit"`);
  }
}
