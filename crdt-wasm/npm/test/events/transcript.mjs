// What a history has done and seen. Each step has lines of JSON in three channels, so that one can differ while the others hold.
import { createHash } from "node:crypto";

export const CHANNELS = ["events", "values", "bytes"];

const ID = /[0-9a-f]{32}:\d+/g;

export const hashOf = (data) => createHash("sha256").update(data).digest("hex").slice(0, 8);

/** The short hash of each channel, or "-" for one without lines. */
export const hashesOf = ({ steps }) => CHANNELS.map((channel) => (steps.some((step) => step[channel].length > 0) ? hashOf(steps.map((step) => step[channel].join("\t")).join("\n")) : "-"));

/** The keys of an event have no order that anybody relies on. */
export const sorted = (object) => Object.fromEntries(Object.entries(object).sort(([one], [other]) => (one < other ? -1 : 1)));

function readable(_, value) {
  if (value instanceof Map) return Object.fromEntries(value);
  return ["function", "symbol", "undefined"].includes(typeof value) ? `<${typeof value}>` : value;
}

/** A call as it would be written. */
export const spellCall = ({ depth, path, method, args }) => `${"  ".repeat(depth)}${[...path, method].join(".")}(${JSON.stringify(args, readable).slice(1, -1)})`;

export class Transcript {
  /** Each is `{ kind, doc, calls, events, values, bytes }`. */
  steps = [];
  /** How often each thing has happened. */
  counts = new Map();
  /** What should never happen: errors without a code, crashes, and documents that disagree. */
  faults = [];
  #names;
  #depth = 0;

  /** With `renames`, the lines have `#n` for the nth id that appears. */
  constructor(shape, renames) {
    this.shape = shape;
    this.#names = renames ? new Map() : undefined;
  }

  get step() {
    return this.steps.at(-1);
  }

  count(what) {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  begin(kind, doc) {
    this.count(`step ${kind}`);
    this.steps.push({ kind, doc, calls: [], events: [], values: [], bytes: [] });
  }

  note(channel, ...line) {
    this.step[channel].push(JSON.stringify(line));
  }

  fault(what) {
    this.faults.push(`step ${this.steps.length - 1}: ${what}`);
    this.note("values", "fault", what.split("\n")[0]);
  }

  /** Makes a call, and notes its result or the code of its error. Returns the result. */
  call({ field, shape }, method, args, run = () => field[method](...args)) {
    const nth = this.step.calls.push({ depth: this.#depth++, path: field.path ?? [], method, args }) - 1;
    this.count(`call ${shape.kind}.${method}`);
    try {
      const result = run();
      const isField = ["push", "insert", "create", "set"].includes(method) && result;
      this.note("values", nth, method, isField ? result.path : method === "insertTable" ? result.rows : result);
      return result;
    } catch (error) {
      if (!error.code || error.code === "POISONED") this.fault(error.stack);
      this.count(`error ${error.code}`);
      this.note("values", nth, method, { error: error.code });
      return undefined;
    } finally {
      this.#depth--;
    }
  }

  /** Ends a step. Values name the ids first, so that they do not depend on the events. */
  end() {
    const [names, { step }] = [this.#names, this];
    if (!names) return;
    const nameOf = (id) => names.get(id) ?? names.set(id, `#${names.size}`).get(id);
    for (const channel of ["values", "events"]) step[channel] = step[channel].map((line) => line.replace(ID, nameOf));
  }
}
