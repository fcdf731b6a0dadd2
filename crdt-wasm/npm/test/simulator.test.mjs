// The real package in a simulated browser, under virtual time. SIM_SECONDS=N plays new stories for so long, and SIM_SEED repeats a run.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import * as fc from "fast-check";

import { CASES } from "./simulator/cases.mjs";
import { FAULTS } from "./simulator/faults.mjs";
import { Socket } from "./simulator/server.mjs";
import { stories } from "./simulator/stories.mjs";
import { LISTENERS } from "./simulator/tab.mjs";
import { play } from "./simulator/world.mjs";

const { SHORT, SIM_SECONDS, SIM_SEED } = process.env;
const holds = async (story, reached) => assert.deepEqual(await play(story, reached), new Map());
/** For the stories that are written out. */
const FIXED_SEED = 766_210_931;

test("random stories keep every promise", async (context) => {
  const [reached, numRuns, end] = [new Set(), SHORT ? 25 : 200, performance.now() + 1_000 * Number(SIM_SECONDS ?? 0)];
  const first = Number(SIM_SEED ?? process.env.SEED ?? (SIM_SECONDS ? Date.now() % 2 ** 30 : 1));
  let seed = first;
  do await fc.assert(fc.property(stories, (story) => holds(story, reached)), { seed: seed++, numRuns, includeErrorInReport: true });
  while (performance.now() < end);
  context.diagnostic(`${numRuns * (seed - first)} stories, from seed ${first} on`);
  const rare = SHORT ? [] : [...LISTENERS.map((name) => `inside ${name}`), "server refused"];
  const wanted = ["inside status", "server offline", "storage failed", "unacked edits of others", "DISPOSED", ...rare];
  assert.deepEqual(wanted.filter((situation) => !reached.has(situation)), [], "these never came up");
});

for (const [name, steps] of Object.entries(CASES)) test(name, () => holds({ seed: FIXED_SEED, steps }));

test("a quiet socket stays open, although its document has other links", async ({ mock }) => {
  const [quietMs, closedAt, { close }] = [1_800_000, [], Socket.prototype];
  mock.method(Socket.prototype, "close", function () {
    closedAt.push(performance.now());
    close.call(this);
  });
  await holds({ seed: FIXED_SEED, steps: [["pass", quietMs]] });
  assert.ok(closedAt.length > 0 && closedAt.every((ms) => ms > quietMs), `closed at ${closedAt}`);
});

for (const [check, [inject, steps]] of Object.entries(FAULTS)) {
  test(`a fault breaks the check "${check}"`, async ({ mock }) => {
    await holds({ seed: FIXED_SEED, steps });
    inject(mock);
    const failures = await play({ seed: FIXED_SEED, steps });
    assert.ok(failures.has(check), `it broke only: ${[...failures.keys()].join("; ")}`);
  });
}

test("each check has its fault", () => {
  const source = ["checks", "tab", "world"].map((name) => readFileSync(new URL(`simulator/${name}.mjs`, import.meta.url), "utf8")).join("");
  assert.deepEqual(new Set(Array.from(source.matchAll(/\.expect\("(.*?)"/g), ([, check]) => check)), new Set(Object.keys(FAULTS)));
});
