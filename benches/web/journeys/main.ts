// `cargo xtask bench journeys [TRACE.json[.xz]] [OPTIONS]`: what users wait for, beside Yjs, Loro and Automerge. Without options
// it writes `benches/results/journeys.md`, whose headlines the manual repeats. It runs in `benches/web`.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { basename } from "node:path";
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";

import manifest from "../package.json" with { type: "json" };
import { firstEdit, LINES, PAGES } from "./cold.ts";
import {
  best,
  type Figures,
  FIRST_KEYS,
  firstKeys,
  FRAMES,
  JOURNEYS,
  MOVED,
  PACED_KEYS,
  PAUSE_MS,
  type Plan,
  travel,
} from "./journeys.ts";
import { type Name, NAMES } from "./libraries.ts";
import { memory, printMemory } from "./memory.ts";
import { startSite } from "./site.ts";
import { table } from "./table.ts";
import { traceOf } from "./traces.ts";

const [KEYSTROKES, ROUNDS] = [20_000, 3];
/** The other pages open no store and dial no server, so they are in no ratio. */
const VISITS = { default: 5, slim: 5, textbook: 5, yjs: 5, yjs14: 1, loro: 1, automerge: 1 };
const OUR_ENTRIES = ["default", "slim", "textbook"];
const PARTS = [...Object.keys(JOURNEYS), "first", "memory", "cold"];

const TRAVEL = {
  code: `
    import { initializeWasm } from "@automerge/automerge";
    import init from "loro-crdt";
    import { firstKeys, travel } from "./journeys.ts";
    const ready = Promise.all([init({ module_or_path: "loro.wasm" }), initializeWasm("automerge.wasm")]);
    globalThis.journeys = ready.then(() => ({ firstKeys, travel }));`,
  wasm: { ...PAGES.loro.wasm, ...PAGES.automerge.wasm },
};

// The program starts itself for the figures that need a new process.
const [task, ...words] = process.argv.slice(2);
if (task === "--memory" || task === "--first") {
  if (task === "--memory") await printMemory(words[0], words[1] as Name, Number(words[2]));
  else console.log(await firstKeys(words[0] as Name, JSON.parse(readFileSync(0, "utf8"))));
  process.exit();
}

/** The words of an option, each of which must be known. */
function chosen<Word extends string>(option: string | undefined, known: Word[]): Word[] | undefined {
  const unknown = option?.split(",").find((word) => !known.includes(word as Word));
  if (unknown === undefined) return option?.split(",") as Word[] | undefined;
  console.error(`"${unknown}" is none of ${known.join(", ")}`);
  process.exit(2);
}

const { values: options, positionals } = parseArgs({
  options: { quick: { type: "boolean" }, only: { type: "string" }, peers: { type: "string" } },
  allowPositionals: true,
});
const parts = chosen(options.only, PARTS) ?? (options.quick ? Object.keys(JOURNEYS) : PARTS);
const peers = chosen(options.peers, NAMES.slice(1)) ?? NAMES;
const plan: Plan = {
  names: NAMES.filter((name) => ["ours", "yjs", ...peers].includes(name)),
  // In a single round, the first of two rows would warm the code up for the second.
  rounds: options.quick ? 2 : ROUNDS,
  share: options.quick ? 0.1 : 1,
};
const file = positionals.at(0);
const [trace, source] = traceOf(file, KEYSTROKES);
const [journeys, start] = [parts.filter((name) => name in JOURNEYS), trace.slice(0, FIRST_KEYS)];
const [loadBefore] = loadavg();

async function add(figures: Figures, what: string, measure: () => Promise<Figures>): Promise<void> {
  const began = performance.now();
  Object.assign(figures, await measure());
  console.error(`${what}: ${Math.round((performance.now() - began) / 1e3)} s`);
}

const inNode: Figures = {};
for (const journey of journeys) await add(inNode, `${journey} in Node`, () => travel(journey, plan, trace));
if (parts.includes("first")) {
  const inNewProcess = async (name: Name) => ({
    first: Number(
      execFileSync(process.execPath, [...process.execArgv, process.argv[1], "--first", name], {
        input: JSON.stringify(start),
      }),
    ),
  });
  await add(inNode, "first in Node", () => best(inNewProcess, 1, plan));
}
if (parts.includes("memory")) await add(inNode, "memory in Node", () => memory(plan));

const inPage: Figures = {};
using site = await startSite({ travel: TRAVEL }, 0);
await using browser = await chromium.launch({ executablePath: process.env.CHROME, args: ["--js-flags=--expose-gc"] });

/** Calls a function of `journeys.ts` in a page of its own, which shares no process and no cache with an earlier one. */
async function inNewPage<Result>(name: "travel" | "firstKeys", ...given: unknown[]): Promise<Result> {
  await using context = await browser.newContext();
  const page = await context.newPage();
  page.on("pageerror", console.error);
  await page.goto(site.urlOf("travel"));
  // Our entry awaits its wasm, and the processes of a new context are still starting.
  await page.waitForFunction("globalThis.journeys");
  await page.waitForTimeout(700);
  return await page.evaluate(`journeys.then(({ ${name} }) => ${name}(...${JSON.stringify(given)}))`);
}

async function coldPages(): Promise<Figures> {
  const entries = [...OUR_ENTRIES, ...plan.names.filter((name) => name !== "ours")] as (keyof typeof PAGES)[];
  using pages = await startSite(Object.fromEntries(entries.map((entry) => [entry, PAGES[entry]])));
  const beside = (ours: string, valueOf: (entry: string) => number) =>
    Object.fromEntries(plan.names.map((name) => [name, { value: valueOf(name === "ours" ? ours : name) }]));
  const figures: Figures = { download: beside("default", pages.bytesOf) };
  for (const [speed, line] of Object.entries(LINES)) {
    const times: Record<string, number[]> = {};
    for (let round = 0; round < (options.quick ? 1 : VISITS.default); round++) {
      for (const entry of entries.filter((name) => round < VISITS[name])) {
        (times[entry] ??= []).push(await firstEdit(browser, pages.urlOf(entry), line));
      }
    }
    const median = (entry: string) => times[entry].sort((a, b) => a - b)[times[entry].length >> 1];
    for (const entry of OUR_ENTRIES) figures[`${speed} ${entry}`] = beside(entry, median);
  }
  return figures;
}

for (const journey of journeys)
  await add(inPage, `${journey} in Chromium`, () => inNewPage("travel", journey, plan, trace));
if (parts.includes("first")) {
  await add(inPage, "first in Chromium", () =>
    best(async (name) => ({ first: await inNewPage("firstKeys", name, start) }), 1, plan),
  );
}
if (parts.includes("cold")) await add(inPage, "cold in Chromium", coldPages);

const tables = `## In Chromium ${browser.version()}, with the build for pages

${table(inPage, plan.names)}

## In Node ${process.version}, with the build for Node

${table(inNode, plan.names)}`;

const versions = (["yjs", "y-indexeddb", "y-websocket", "yjs14", "loro-crdt", "@automerge/automerge"] as const).map(
  (name) => `${name} ${manifest.devDependencies[name]}`.replace(/.* npm:(.*)@/, "$1 "),
);
const report = `# Journeys beside Yjs, Loro and Automerge

Written by \`cargo xtask bench journeys${file ? ` ${basename(file)}` : ""}\` on ${new Date().toISOString().slice(0, 10)}.
${cpus()[0].model.trim()}, ${cpus().length} processors, load ${loadBefore.toFixed(1)} before and ${loadavg()[0].toFixed(1)} after.
${versions.join(", ")}.

${tables}

## Method

* The libraries take turns, and the best of ${ROUNDS} rounds counts. Times are wall time, and each timed run checks its result.
  Automerge does a part of most journeys, and its figures are not scaled up. Yjs 14 is the package \`@y/y\`.
* A library with only one way to do two rows is measured once, and both rows show that figure: only ours has a codec, and Loro has no call that inserts many maps.
* The keystrokes are the first ${trace.length.toLocaleString("en")} edits of ${source}, without their pauses. With the codec, our time includes packing and unpacking.
  Our deltas carry the time of their edit, so their packed bytes vary by a tenth with the machine's speed.
* The best round hides the time until code is compiled. So the first ${FIRST_KEYS.toLocaleString("en")} keystrokes also run in a new page or process for each library and round.
* With stores and a link, the last ${PACED_KEYS.toLocaleString("en")} keystrokes come ${PAUSE_MS} ms apart on a simulated clock. Ours runs \`memoryStore\` and its protocol, with acknowledgements.
  The others send their deltas, and keep a log of them that the state replaces after 500. The same loop also runs without any library, and its best time is subtracted.
* A card has a title, a flag and a number. Each fill is one edit. One by one, Yjs 13 calls \`insert\` at the end, because its \`push\` walks the whole list.
  In Yjs 14 both calls do that.
* A shape has two numbers, a text and a list of two tags. The board is filled in one call, except in Loro. Each of the ${FRAMES} frames is one edit that sets both numbers
  of ${MOVED} shapes, after which one number is read. The listener only counts its calls, so neither we nor Yjs need work out what changed. In two more rows it reads each change.
  For a fill, ours and Loro's name every field of every shape, and that of Yjs 13 only the new shapes. Automerge has no undo.
* The cleared cards were loaded from bytes. Their titles are the first thing that is read, so that row includes any work which a library puts off when it loads.
  The small documents have a short text and a title, and their figures are for one of many. Versions are those of the list of cards.
* The large text is a hundred pastes. For a client that syncs, only its own time counts. Ours runs the protocol of links, and Automerge its sync protocol.
  Yjs and Loro exchange versions, and then one update each way. For Yjs that is little more than a load.
* Memory is the growth of the heap and the wasm in a process of its own, with the stored bytes, after our store has compacted them.
* A cold page comes with brotli over a line of Chrome's DevTools, with the processor slowed four times. The figure is the median of ${VISITS.default} visits.
  Ours and Yjs 13 open IndexedDB and dial a server. The others do neither, which favours them, and are visited once.
`;
if (Object.keys(options).length === 0) {
  console.log(report);
  writeFileSync("../results/journeys.md", report);
} else {
  console.log(
    `${tables}\n\nThis run is not stored.${options.quick ? " It did a tenth of the work that the rows name." : ""}`,
  );
}
