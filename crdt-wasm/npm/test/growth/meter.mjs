// The package with counters in place of a clock: for the blocks of its JavaScript, and for the instructions of its wasm.
// Time and chance are fixed, so each run counts the same.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Session } from "node:inspector";

assert.ok(process.execArgv.includes("--no-opt"), "run this with test/run.mjs, which gives V8 its flags");

const engine = new Session();
engine.connect();
engine.post("Profiler.enable");
engine.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

let seed = 1;
Math.random = () => (seed = (seed * 48_271) % 0x7f_ff_ff_ff) / 0x7f_ff_ff_ff;
crypto.getRandomValues = (bytes) => bytes.map(() => 256 * Math.random());
Date.now = () => 1_800_000_000_000;
performance.now = () => 0;

// The engine counts only in code that it loads afterwards.
export const { createDeltaCodec, createDoc, migrate, openDoc, t, initSync } = await import("crdt-wasm/slim");
export const { memoryStore } = await import("crdt-wasm/store");
initSync(readFileSync(new URL("../../build/metered.wasm", import.meta.url)));
const { steps } = (await import("../../dist/raw.js")).initSync();

/** The instructions of wasm since the last call. */
export function takeInstructions() {
  const count = steps.value >>> 0;
  steps.value = 0;
  return count;
}

/** The blocks of JavaScript since the last call. The check of the stack is left out: its many fixed steps would hide others. */
export function takeBlocks(withLibraries = true, withGlue = true) {
  let count = 0;
  engine.post("Profiler.takePreciseCoverage", (_, { result }) => {
    const scripts = result.filter(({ url }) => url.includes("/dist/") && !url.endsWith("/room.js") && (withLibraries || !url.includes("/node_modules/prosemirror-")));
    const counted = scripts.filter(({ url }) => withGlue || !url.endsWith("/raw.js"));
    for (const { ranges } of counted.flatMap(({ functions }) => functions)) for (const range of ranges) count += range.count;
  });
  return count;
}

/** Calls a function. Returns how often it has called each function and constructor of the package, by name. */
export function callsOf(f) {
  const calls = new Map();
  takeBlocks();
  f();
  engine.post("Profiler.takePreciseCoverage", (_, { result }) => {
    for (const { functionName, ranges } of result.filter(({ url }) => url.includes("/dist/")).flatMap(({ functions }) => functions)) {
      if (ranges[0].count > 0) calls.set(functionName, (calls.get(functionName) ?? 0) + ranges[0].count);
    }
  });
  return calls;
}

/** Calls a function. Returns the lengths of the arrays that the engine searched, copied or shifted for it, which no block shows. */
export function elementsOf(f) {
  let count = 0;
  const methods = ["concat", "includes", "indexOf", "join", "lastIndexOf", "slice", "sort", "splice", "unshift"].map((name) => [name, Array.prototype[name]]);
  for (const [name, method] of methods) {
    Array.prototype[name] = function (...given) {
      count += this.length;
      return method.apply(this, given);
    };
  }
  f();
  for (const [name, method] of methods) Array.prototype[name] = method;
  return count;
}
