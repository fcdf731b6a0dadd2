// Fresh random histories give the same events, values, bytes and errors with a release and with today's package.
// `RELEASE_CHECKOUT` is a checkout in which the package of `RELEASE` is built. `SEED` is the first seed, and is random without it.
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";

import { SEED } from "../chance.mjs";
import { load, loadOwn } from "../events/builds.mjs";
import { describe, differenceOf, shortened } from "../events/difference.mjs";

const { RELEASE, RELEASE_CHECKOUT } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT, "set RELEASE and RELEASE_CHECKOUT");

const HISTORIES = 400;
const EARLIER_RELEASES = ["b7c24c6", "acf4c4a", "aa4dc88", "0dd9c20"];
const skip = EARLIER_RELEASES.some((commit) => RELEASE.startsWith(commit)) && "the histories are held to 2fc8144 and later releases";

test(`random histories are the same with ${RELEASE} and today`, { skip }, async (context) => {
  const builds = [await loadOwn(), await load(join(RELEASE_CHECKOUT, "crdt-wasm/npm"))];
  const firstSeed = SEED || randomInt(1, 2 ** 30);
  context.diagnostic(`SEED=${firstSeed}`);

  for (let seed = firstSeed; seed < firstSeed + HISTORIES; seed += 1) {
    const difference = await differenceOf(builds, seed);
    if (difference) assert.fail(`today's package is the first, and ${RELEASE} the second:\n${describe(await shortened(builds, difference))}`);
  }
});
