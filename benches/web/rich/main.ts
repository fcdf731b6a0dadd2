// Hard pairs of concurrent edits, and the time of a keystroke, with each library's binding for ProseMirror.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";

import type { Node } from "prosemirror-model";
import { type Command, TextSelection } from "prosemirror-state";

import { PAIRS, schema, show } from "../../../crdt-wasm/npm/test/rich/pairs.mjs";
import { type Editor, LIBRARIES, pause } from "./libraries.ts";

const [PARAGRAPHS, KEYS, ROUNDS] = [2_000, 40, 10];
const NAMES = Object.keys(LIBRARIES);

const row = (...cells: unknown[]) => `| ${cells.join(" | ")} |`;
const head = (...cells: string[]) => [row(...cells), row(...cells.map(() => "---"))];
const send = (from: Editor, to: Editor) => from.sent.splice(0).forEach((update) => to.merge(update));

async function outcome(library: string, start: Node, edits: Command[][], ids: number[]): Promise<string> {
  const editors = await LIBRARIES[library](start, ids);
  await pause();
  editors.forEach(({ view }, at) => {
    assert.equal(show(view.state.doc), show(start));
    for (const command of edits[at]) assert.notEqual(command(view.state, view.dispatch), false);
  });
  // Several rounds, as bindings may answer a merge with repairs.
  for (let round = 0; round < 4; round++) {
    await pause();
    send(editors[1 - (round % 2)], editors[round % 2]);
  }
  await pause();
  const shown = new Set(editors.map(({ view }) => show(view.state.doc)));
  for (const { view } of editors) view.destroy();
  return [...shown].join(" ≠ ");
}

async function pairs(): Promise<string[]> {
  const [lines, scores] = [head("pair", "right", ...NAMES), NAMES.map(() => 0)];
  for (const [name, start, one, other, ...right] of PAIRS as unknown as [string, Node, Command[], Command[], ...string[]][]) {
    const cells = [];
    for (const [at, library] of NAMES.entries()) {
      const results = [await outcome(library, start, [one, other], [1, 2]), await outcome(library, start, [one, other], [2, 1])];
      const wrong = results.find((result) => !right.includes(result));
      scores[at] += Number(wrong === undefined);
      cells.push(wrong === undefined ? "ok" : `\`${wrong}\``);
    }
    lines.push(row(name, `\`${right[0]}\``, ...cells));
  }
  return [...lines, row(`**right, of ${PAIRS.length}**`, "", ...scores)];
}

/** Milliseconds of processor time, with the microtasks that follow. */
async function timed(work: () => void): Promise<number> {
  const before = process.cpuUsage();
  work();
  await new Promise(setImmediate);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e3;
}

async function keystrokes(): Promise<string[]> {
  const words = (at: number) => [schema.text(`Paragraph ${at} has some plain words, and `), schema.text("bold ones", [schema.mark("strong")]), schema.text(" before its end.")];
  const start = schema.node("doc", null, Array.from({ length: PARAGRAPHS }, (_, at) => schema.node("paragraph", null, words(at))));
  const times: Record<string, number[][]> = {};
  const editors: Editor[][] = [];
  for (const library of NAMES) editors.push(await LIBRARIES[library](start as never, [1, 2]));
  await pause();
  // The libraries take turns, so that all meet the same machine.
  for (let turn = 0; turn < ROUNDS * NAMES.length; turn++) {
    const [round, at] = [Math.floor(turn / NAMES.length), turn % NAMES.length];
    const [here, there] = editors[at];
    const { view } = here;
    for (let key = 0; key < KEYS; key++) {
      const { tr } = view.state;
      if (key === 0) tr.setSelection(TextSelection.near(tr.doc.resolve(Math.floor((tr.doc.content.size * (round + 0.5)) / ROUNDS))));
      const name = key % 8 === 7 ? "Enter" : "a letter";
      const local = await timed(() => view.dispatch(name === "Enter" ? tr.split(tr.selection.from) : tr.insertText("x")));
      const remote = await timed(() => send(here, there));
      for (const [where, time] of Object.entries({ local, remote })) (times[`${name}, ${where}`] ??= NAMES.map(() => []))[at].push(time);
    }
    assert.ok(view.state.doc.eq(there.view.state.doc));
  }
  const lines = Object.entries(times).map(([name, all]) => {
    const medians = all.map((each) => each.sort((one, other) => one - other)[each.length >> 1]);
    return row(name, ...medians.map((ms) => `${ms.toPrecision(3)} ms`), `${(medians[0] / medians[1]).toFixed(2)}: ${medians[0] <= medians[1] ? "met" : "**missed**"}`);
  });
  return [...head("keystroke", ...NAMES, "× y-prosemirror (target ≤ 1)"), ...lines];
}

const versions = JSON.parse(readFileSync("package.json", "utf8")).devDependencies;
const page = [
  "# Rich text beside Yjs and Loro\n",
  `Written by \`cargo xtask bench rich\` on ${new Date().toISOString().slice(0, 10)}. ${cpus()[0].model}, load ${loadavg()[0].toFixed(1)}, Node ${process.versions.node}.`,
  `${["yjs", "y-prosemirror", "loro-crdt", "loro-prosemirror", "jsdom"].map((name) => `${name} ${versions[name]}`).join(", ")}.\n`,
  "## Pairs of concurrent edits\n",
  "This project chose the pairs and their right results, to be hard. They say nothing about how often each occurs.",
  "A pair is right if it is so in both orders of ids. Some pairs have more right results than the one shown.\n",
  ...(await pairs()),
  `\n## Keystrokes in ${PARAGRAPHS.toLocaleString("en")} paragraphs\n`,
  "Median processor time, with each library's undo and the update of the view.\n",
  ...(await keystrokes()),
].join("\n");
console.log(page);
writeFileSync("../results/rich.md", `${page}\n`);
process.exit();
