// Plays the same histories with two builds, and shows where they first differ:
//
//   node test/events/compare.mjs PACKAGE PACKAGE [FIRST_SEED] [COUNT]
//   node test/events/compare.mjs PACKAGE --record
//
// A PACKAGE is the folder of a built package, or its `dist`. The first history that differs is shortened and shown; its long lines
// are cut, unless COUNT is 1. `--record` writes `hashes.txt` from that build.
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";

import { HASHES, lineOf, load, RECORDED, transcriptOf } from "./builds.mjs";
import { describe, differenceOf, shortened } from "./difference.mjs";

async function record(folder) {
  const api = await load(folder);
  const lines = [];
  for (let seed = 1; seed <= RECORDED; seed += 1) lines.push(lineOf(seed, await transcriptOf(api, seed)));

  writeFileSync(HASHES, `${lines.join("\n")}\n`);
  console.log(`recorded ${RECORDED} seeds`);
}

async function compare(folders, firstSeed, count) {
  const builds = [await load(folders[0]), await load(folders[1])];
  let differing = 0;
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    const difference = await differenceOf(builds, seed);
    if (!difference) continue;

    const { at, channels, second } = difference;
    if (differing === 0) console.log(describe(await shortened(builds, difference), count === 1));
    else console.log(`seed ${seed}, step ${at} (${second.steps[at]?.kind}): ${channels.join(", ") || "a fault in both"}`);
    differing += 1;
  }

  console.log(`${differing} of ${count} seeds differ`);
  process.exitCode = differing > 0 ? 1 : 0;
}

const { values, positionals } = parseArgs({ options: { record: { type: "boolean" } }, allowPositionals: true });
const [firstSeed = 1, count = 100, ...surplus] = positionals.slice(2).map(Number);
const isRange = Number.isInteger(firstSeed) && Number.isInteger(count) && firstSeed >= 0 && count > 0 && surplus.length === 0;

if (values.record && positionals.length === 1) await record(positionals[0]);
else if (!values.record && positionals.length >= 2 && isRange) await compare(positionals, firstSeed, count);
else {
  console.error("usage: compare.mjs PACKAGE PACKAGE [FIRST_SEED] [COUNT], or compare.mjs PACKAGE --record");
  process.exitCode = 2;
}
