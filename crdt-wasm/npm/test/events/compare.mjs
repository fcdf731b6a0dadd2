// Plays the same histories with two builds, and shows where they first differ:
//
//   node test/events/compare.mjs OTHER_DIST [FIRST_SEED] [COUNT]
//   node test/events/compare.mjs OTHER_DIST --record
//
// The own side is the package's `dist`, or the folder in the variable EVENTS_DIST. `--record` writes `hashes.txt` from OTHER_DIST.
// Long lines are cut, unless COUNT is 1.
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";

import { HASHES, lineOf, load, loadOwn, RECORDED, transcriptOf } from "./builds.mjs";
import { spell } from "./shapes.mjs";
import { CHANNELS, spellCall } from "./transcript.mjs";

const { values, positionals } = parseArgs({ options: { record: { type: "boolean" } }, allowPositionals: true });
const [first = 1, count = RECORDED] = positionals.slice(1).map(Number);
if (positionals.length < 1 || positionals.length > (values.record ? 1 : 3) || !Number.isInteger(first) || !Number.isInteger(count) || first < 0 || count < 1) {
  console.error("usage: compare.mjs OTHER_DIST [FIRST_SEED] [COUNT], or compare.mjs OTHER_DIST --record");
  process.exit(2);
}
const seeds = Array.from({ length: count }, (_, nth) => first + nth);
const [WIDTH, CALLS, LINES] = count === 1 ? [Infinity, Infinity, Infinity] : [400, 12, 3];

const short = (line) => line.replace(/\b([0-9a-f]{4})[0-9a-f]{28}\b/g, "$1");
const cut = (line, from = 0) => `${from > 0 ? "…" : ""}${line.slice(from, from + WIDTH)}${line.length > from + WIDTH ? "…" : ""}`;
const firstOf = (lines, most) => (lines.length > most ? [...lines.slice(0, most), `… and ${lines.length - most} more`] : lines);

/** The lines of both sides, without those that they have in common at their starts and ends. */
function differing(own, other) {
  const sides = [own.map(short), other.map(short)];
  const isCommon = (at) => sides[0].length > 0 && sides[0].at(at) === sides[1].at(at);
  while (isCommon(0)) for (const side of sides) side.shift();
  while (isCommon(-1)) for (const side of sides) side.pop();
  return sides;
}

function show(seed, own, other, at, channels) {
  const { kind, doc, calls } = other.steps[at] ?? own.steps[at];
  const pairs = channels.map((channel) => [channel, ...differing(own.steps[at]?.[channel] ?? [], other.steps[at]?.[channel] ?? [])]);
  const fields = Object.entries(other.shape.fields);
  const namedIn = (text) => fields.filter(([name]) => new RegExp(`"${name}[".]`).test(text));
  const [inLines, inCalls] = [pairs.flat(2).join(), JSON.stringify(calls.map(({ path }) => path))].map(namedIn);
  const named = [inLines.filter((field) => inCalls.includes(field)), inLines, inCalls].find((found) => found.length > 0) ?? fields;
  console.log(`seed ${seed} (${other.family}, ${other.mode}), step ${at} (${kind} on ${doc}): ${channels.join(", ")}`);
  for (const [name, shape] of named) console.log(`  schema ${name}: ${spell(shape)}`);
  for (const line of firstOf(calls.map(spellCall), CALLS)) console.log(`  call   ${cut(short(line))}`);
  for (const [channel, ...sides] of pairs) {
    const [[one = ""], [two = ""]] = sides;
    const same = one.split("").findIndex((unit, nth) => unit !== two[nth]);
    const from = same > WIDTH * 0.75 ? same - WIDTH / 4 : 0;
    sides.forEach((side, nth) => {
      const lines = side.length > 0 ? firstOf(side, LINES) : ["(no line)"];
      lines.forEach((line, row) => console.log(`  ${channel} ${["own:  ", "other:"][nth]} ${cut(line, row === 0 ? from : 0)}`));
    });
  }
}

async function record(api) {
  const lines = [];
  for (const seed of seeds) lines.push(lineOf(seed, await transcriptOf(api, seed)));
  writeFileSync(HASHES, `${lines.join("\n")}\n`);
  console.log(`recorded ${count} seeds`);
}

async function compare(otherApi) {
  const ownApi = await loadOwn();
  const totals = Object.fromEntries(CHANNELS.map((channel) => [channel, 0]));
  for (const seed of seeds) {
    const [own, other] = [await transcriptOf(ownApi, seed), await transcriptOf(otherApi, seed)];
    const longer = own.steps.length > other.steps.length ? own : other;
    const linesAt = ({ steps }, at, channel) => steps[at]?.[channel].join("\n") ?? "";
    const firsts = CHANNELS.map((channel) => longer.steps.findIndex((_, at) => linesAt(own, at, channel) !== linesAt(other, at, channel)));
    CHANNELS.forEach((channel, nth) => (totals[channel] += firsts[nth] < 0 ? 0 : 1));
    for (const at of new Set(firsts.filter((found) => found >= 0).sort((one, two) => one - two))) show(seed, own, other, at, CHANNELS.filter((_, nth) => firsts[nth] === at));
    if (own.faults.length > 0) console.log(`seed ${seed} has a fault on the own side, in ${own.faults[0]}`);
  }
  console.log(`Of ${count} seeds, these many differ: ${CHANNELS.map((channel) => `${channel} ${totals[channel]}`).join(", ")}`);
  process.exitCode = Object.values(totals).some(Boolean) ? 1 : 0;
}

await (values.record ? record : compare)(await load(positionals[0]));
