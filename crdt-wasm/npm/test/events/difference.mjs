// Finds where two builds differ in a history, shortens that history, and describes it.
import { transcriptOf } from "./builds.mjs";
import { ALL_MOVES } from "./history.mjs";
import { spell } from "./shapes.mjs";
import { CHANNELS, spellCall } from "./transcript.mjs";

/** The limits of a description that is cut short. */
const BRIEF = { width: 300, calls: 12, lines: 3 };
const WHOLE = { width: Infinity, calls: Infinity, lines: Infinity };

const linesAt = ({ steps }, at, channel) => steps[at]?.[channel] ?? [];
const withShortIds = (line) => line.replace(/\b([0-9a-f]{4})[0-9a-f]{28}\b/g, "$1");
const firstOf = (lines, most) => (lines.length > most ? [...lines.slice(0, most), `… and ${lines.length - most} more`] : lines);
const cut = (line, width, from = 0) => `${from > 0 ? "…" : ""}${line.slice(from, from + width)}${line.length > from + width ? "…" : ""}`;

/** Plays a seed with both builds. Returns the first step that differs or has a fault, or `undefined` if there is none. */
export async function differenceOf(builds, seed, moves = ALL_MOVES) {
  const first = await transcriptOf(builds[0], seed, moves);
  const second = await transcriptOf(builds[1], seed, moves);

  // The second build is a release. A history in which only the release has a fault cannot serve as a reference.
  if (second.faults.length > 0 && first.faults.length === 0) return undefined;

  for (let at = 0; at < Math.max(first.steps.length, second.steps.length); at += 1) {
    const channels = CHANNELS.filter((channel) => linesAt(first, at, channel).join("\n") !== linesAt(second, at, channel).join("\n"));
    const faults = [...first.faults, ...second.faults].filter((fault) => fault.startsWith(`step ${at}:`));
    if (channels.length > 0 || faults.length > 0) return { seed, moves, first, second, at, channels, faults };
  }
  return undefined;
}

/** Leaves out each move without which the builds still differ. */
export async function shortened(builds, difference) {
  let shortest = difference;
  for (const number of difference.moves.toReversed()) {
    const moves = shortest.moves.filter((other) => other !== number);
    shortest = (await differenceOf(builds, difference.seed, moves)) ?? shortest;
  }
  return shortest;
}

/** The lines of both sides, without those that they have in common at their starts and ends. */
function differingLines({ first, second, at }, channel) {
  const sides = [first, second].map((transcript) => linesAt(transcript, at, channel).map(withShortIds));
  const isCommon = (index) => sides[0].length > 0 && sides[0].at(index) === sides[1].at(index);
  while (isCommon(0)) for (const side of sides) side.shift();
  while (isCommon(-1)) for (const side of sides) side.pop();
  return sides;
}

function describeChannel(difference, channel, limits) {
  const sides = differingLines(difference, channel);
  const [one, other] = sides.map((side) => side[0] ?? "");
  const commonLength = one.split("").findIndex((unit, nth) => unit !== other[nth]);
  const from = commonLength > limits.width * 0.75 ? commonLength - limits.width / 4 : 0;

  return sides.flatMap((side, nth) => {
    const label = `  ${channel}, ${["first: ", "second:"][nth]}`;
    const lines = side.length > 0 ? firstOf(side, limits.lines) : ["(no line)"];
    return lines.map((line, row) => `${label} ${cut(line, limits.width, row === 0 ? from : 0)}`);
  });
}

/** The schema, the calls up to the step that differs, and the lines that differ in it. */
export function describe(difference, isWhole = false) {
  const { seed, moves, second, at, channels, faults } = difference;
  const limits = isWhole ? WHOLE : BRIEF;
  const lines = [`seed ${seed}, moves [${moves}], step ${at}: ${channels.join(", ") || "a fault in both"}`, `  habits ${JSON.stringify(second.habits)}`];
  for (const [name, shape] of Object.entries(second.shape.fields)) lines.push(`  schema ${name}: ${spell(shape)}`);

  for (const [nth, { kind, doc, calls }] of second.steps.slice(0, at + 1).entries()) {
    lines.push(`  step ${nth}, ${kind} on ${doc}`);
    for (const call of firstOf(calls.map(spellCall), limits.calls)) lines.push(`    ${cut(withShortIds(call), limits.width)}`);
  }

  for (const channel of channels) lines.push(...describeChannel(difference, channel, limits));
  for (const fault of new Set(faults)) lines.push(`  fault in ${fault}`);
  return lines.join("\n");
}
