// What a history has done and seen. Each step has lines of JSON in several channels.
import { createHash } from "node:crypto";

/** `messages` has the texts of errors, which name the path of what was refused. Their classes and codes are among the `values`. */
const CHANNELS = ["events", "values", "bytes", "messages"];

/** These methods may return a field. */
const CREATORS = new Set(["push", "insert", "create", "set"]);
const SPELLED_LENGTH_MAX = 300;

/**
 * What the wasm says when it refuses a write. An `assign` checks its data before it writes, with messages of its own. So one of these
 * means that it has stopped halfway.
 */
const REFUSED_WRITE = /field type not allowed here$|a number is negative, too large, or not an integer$/;

export const hashOf = (data) => createHash("sha256").update(data).digest("hex").slice(0, 8);

/** All lines of a transcript, each with its step and channel. */
export const linesOf = ({ steps }) => steps.flatMap((step, nth) => CHANNELS.flatMap((channel) => step[channel].map((line) => `step ${nth}, ${channel}: ${line}`)));

/** The keys of an event have no order that anybody relies on. */
export const sorted = (object) => Object.fromEntries(Object.entries(object).sort(([one], [other]) => (one < other ? -1 : 1)));

function readable(_, value) {
  switch (typeof value) {
    case "string":
      return value.length > SPELLED_LENGTH_MAX ? `<${value.length} characters ${hashOf(value)}>` : value;
    case "number":
      if (Object.is(value, -0)) return "<-0>";
      return Number.isFinite(value) ? value : `<${value}>`;
    case "bigint":
      return `<${value}n>`;
    case "boolean":
      return value;
    case "object":
      if (value instanceof Uint8Array) return `<${value.length} bytes ${hashOf(value)}>`;
      return value instanceof Map ? { "<Map>": [...value] } : value;
    default:
      return `<${typeof value}>`;
  }
}

/** JSON that also tells apart what JSON cannot hold. Long strings and bytes are hashed. */
export const spellData = (data) => JSON.stringify(data, readable);

/** A call as it would be written. */
export function spellCall({ depth, field, method, args }) {
  const name = [...(field.path ?? []), method].join(".");
  return `${"  ".repeat(depth)}${name}(${spellData(args).slice(1, -1)})`;
}

export class Transcript {
  /** Each has `kind`, `doc`, `calls` and the channels. */
  steps = [];
  /** How often each thing has happened. */
  counts = new Map();
  /** What should never happen: errors without a code, crashes, and documents that disagree. */
  faults = [];
  /** Called with the place of each call, before that is made. */
  onCall = () => {};
  /** The fields that the calls of this step have returned. */
  #created = [];
  #depth = 0;

  constructor(shape, habits) {
    this.shape = shape;
    this.habits = habits;
  }

  get step() {
    return this.steps.at(-1);
  }

  count(what) {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  begin(kind, doc) {
    this.count(`step ${kind}`);
    this.steps.push({ kind, doc, calls: [], events: [], values: [], bytes: [], messages: [] });
  }

  note(channel, ...line) {
    this.step[channel].push(spellData(line));
  }

  fault(what) {
    this.faults.push(`step ${this.steps.length - 1}: ${what}`);
    this.note("values", "fault", what.split("\n")[0]);
  }

  /** Makes a call, and notes its result or its error. Returns the result. */
  call({ field, shape }, method, args, run = () => field[method](...args)) {
    this.onCall({ field, shape });
    const nth = this.step.calls.length;
    this.step.calls.push({ depth: this.#depth, field, method, args });
    this.count(`call ${shape.kind}.${method}`);

    this.#depth += 1;
    try {
      const result = run();
      if (CREATORS.has(method) && result) this.#created.push({ nth, method, field: result });
      else this.note("values", nth, method, method === "insertTable" ? result.rows : result);
      return result;
    } catch (error) {
      const hasStoppedHalfway = method === "assign" && REFUSED_WRITE.test(error.message);
      if (!error.code || error.code === "POISONED" || hasStoppedHalfway) this.fault(error.stack);
      this.count(`error ${error.code}`);
      this.note("values", nth, method, { error: error.name, code: error.code });
      this.step.messages.push(JSON.stringify([nth, method, error.message]));
      return undefined;
    } finally {
      this.#depth -= 1;
    }
  }

  /** Ends a step. The paths of new items are read only now, as asking for an id may end a short path. */
  end() {
    for (const { nth, method, field } of this.#created.splice(0)) this.note("values", nth, method, field.path);
  }
}
