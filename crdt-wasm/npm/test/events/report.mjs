// Shortens a history that has a fault, and describes it.
import { ALL_MOVES, play } from "./history.mjs";
import { spell } from "./shapes.mjs";
import { spellCall } from "./transcript.mjs";

/** The first fault of a seed, after its schema and its calls. Each move is left out without which there is still a fault. */
export function reportOf(seed) {
  let moves = ALL_MOVES;
  for (const number of ALL_MOVES.toReversed()) {
    const fewer = moves.filter((other) => other !== number);
    if (play(seed, fewer).faults.length > 0) moves = fewer;
  }

  const { habits, shape, steps, faults } = play(seed, moves);
  const lines = [`seed ${seed}, moves [${moves}]`, `  habits ${JSON.stringify(habits)}`];
  for (const [name, field] of Object.entries(shape.fields)) lines.push(`  schema ${name}: ${spell(field)}`);
  for (const [nth, { kind, doc, calls }] of steps.entries()) {
    lines.push(`  step ${nth}, ${kind} on ${doc}`, ...calls.map((call) => `    ${spellCall(call)}`));
  }
  return [...lines, `  fault in ${faults[0]}`].join("\n");
}
