// Random commands, hard pairs of concurrent edits, and the time of a keystroke, with each library's binding for ProseMirror.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";

import type { Node } from "prosemirror-model";
import { type Command, TextSelection } from "prosemirror-state";

import { PAIRS, schema, show } from "../../../crdt-wasm/npm/test/rich/pairs.mjs";
import { type Editor, LIBRARIES, pause } from "./libraries.ts";

const [TRIALS, BLOCKS, KEYS, ROUNDS] = [Number(process.env.TRIALS ?? 300), 1_000, 16, 10];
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

/** In a process for each editor and binding, where the package's tests have them installed. */
function trials(): string[] {
  const kinds = ["lost", "doubled", "revived", "lostBesideDeleted", "lostByUndo", "unequal", "error"];
  const lines = ["TipTap", "BlockNote", "Milkdown"].flatMap((product) =>
    ["crdt-wasm", "y-prosemirror", "@y/prosemirror"].map((name) => {
      const program = `import { plan, play } from "./test/rich/trials.mjs";
        const found = [];
        for (let seed = 1; seed <= ${TRIALS}; seed++) found.push((await play("${name}", await plan("${product}", seed))).faults);
        process.stdout.write(JSON.stringify(found), () => process.exit());`;
      const all: string[][] = JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd: "../../crdt-wasm/npm", encoding: "utf8" }));
      const count = (...some: string[]) => all.filter((faults) => some.some((kind) => faults.includes(kind))).length;
      return row(product, name, `**${count(...kinds.slice(0, 3))}**`, ...kinds.map((kind) => count(kind)));
    }),
  );
  return [...head("editor", "binding", "any text fault", "lost", "doubled", "back", "lost beside deleted", "others' lost by undo", "editors differ", "invalid or throws"), ...lines];
}

type Part = ReturnType<typeof schema.node>;
const node = (type: string, content: Part | Part[]): Part => schema.node(type, null, content);
const many = (make: (at: number) => Part, length = BLOCKS) => Array.from({ length }, (_, at) => make(at));
const paragraph = (at: number) => node("paragraph", [schema.text(`Paragraph ${at} has some plain words, and `), schema.text("bold ones", [schema.mark("strong")]), schema.text(" before its end.")]);
const PLACES: Record<string, Part | Part[]> = {
  paragraphs: many(paragraph),
  "one paragraph": node("paragraph", schema.text("One line of a long paragraph goes on. ".repeat(BLOCKS))),
  "a code block": node("code_block", schema.text("total = total + price(item, count);\n".repeat(BLOCKS))),
  "a list": node("bullet_list", many((at) => node("list_item", paragraph(at)))),
  "a table": node("table", many(() => node("table_row", many((at) => node("table_cell", paragraph(at)), 4)), BLOCKS / 4)),
  "one wrapper": node("blockquote", many(paragraph)),
};

async function keystrokes(place: string, start: Part): Promise<string[]> {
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
      const name = key % 8 === 7 && !(start.childCount === 1 && start.firstChild!.isTextblock) ? "Enter" : "a letter";
      const local = await timed(() => view.dispatch(name === "Enter" ? tr.split(tr.selection.from, place === "a list" ? 2 : 1) : tr.insertText("x")));
      const remote = await timed(() => send(here, there));
      for (const [where, time] of Object.entries({ local, remote })) (times[`${name}, ${where}`] ??= NAMES.map(() => []))[at].push(time);
    }
    assert.ok(view.state.doc.eq(there.view.state.doc));
  }
  const lines = Object.entries(times).map(([name, all]) => {
    const medians = all.map((each) => each.sort((one, other) => one - other)[each.length >> 1]);
    const ratio = medians[0] / medians[1];
    return row(place, name, ...medians.map((ms) => `${ms.toPrecision(3)} ms`), ratio.toFixed(2));
  });
  for (const { view } of editors.flat()) view.destroy();
  return lines;
}

const timings = head("place", "keystroke", ...NAMES, "× y-prosemirror");
for (const [place, blocks] of Object.entries(PLACES)) timings.push(...(await keystrokes(place, node("doc", blocks))));
const versions = JSON.parse(readFileSync("package.json", "utf8")).devDependencies;
const tested = JSON.parse(readFileSync("../../crdt-wasm/npm/package.json", "utf8")).devDependencies;
const page = [
  "# Rich text beside Yjs and Loro\n",
  `Written by \`cargo xtask bench rich\` on ${new Date().toISOString().slice(0, 10)}. ${cpus()[0].model}, load ${loadavg()[0].toFixed(1)}, Node ${process.versions.node}.`,
  `${["yjs", "y-prosemirror", "loro-crdt", "loro-prosemirror", "jsdom"].map((name) => `${name} ${versions[name]}`).join(", ")}.\n`,
  "## Random concurrent commands\n",
  "Two or three people each give one of 30 commands in three neighbouring blocks of a random article, in the real editor. Then they merge,",
  `and one undoes. Each figure is a number of trials, of ${TRIALS}. A text fault is a word that is lost, doubled, or back after its deletion.`,
  "Words that were typed beside deleted ones are counted apart, as to drop them is a fair choice.\n",
  `All bindings get the same trials. y-prosemirror is the binding of Yjs 13. @y/prosemirror ${tested["@y/prosemirror"]} is that of Yjs 14 (@y/y ${tested["@y/y"]}),`,
  "and runs in BlockNote with the settings of BlockNote's own `YSyncExtension`. The other tables use Yjs 13.\n",
  ...trials(),
  "\n## Pairs of concurrent edits\n",
  "This project chose the pairs and their right results, to be hard. They say nothing about how often each occurs.",
  "A pair is right if it is so in both orders of ids. Some pairs have more right results than the one shown.\n",
  ...(await pairs()),
  `\n## Keystrokes in ${BLOCKS.toLocaleString("en")} lines or blocks\n`,
  "Median processor time, with each library's undo and the update of the view. BlockNote keeps all its blocks in one wrapper.\n",
  ...timings,
].join("\n");
console.log(page);
writeFileSync("../results/rich.md", `${page}\n`);
process.exit();
