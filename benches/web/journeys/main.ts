// `cargo xtask bench journeys [TRACE.json[.xz]]`: what users wait for, beside Yjs, Loro and Automerge. Writes
// `benches/results/journeys.md`, whose first table the README shows. It runs in `benches/web`.
import { writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { basename } from "node:path";
import { chromium } from "playwright-core";

import manifest from "../package.json";
import { firstEdit, LINES, PAGES } from "./cold.ts";
import { type Figure, type Figures, PACED_KEYS, PAUSE_MS, ROUNDS, travel } from "./journeys.ts";
import type { Name } from "./libraries.ts";
import { memory, printMemory } from "./memory.ts";
import { startSite } from "./site.ts";
import { table } from "./table.ts";
import { traceOf } from "./traces.ts";

const KEYSTROKES = 20_000;
/** Loro and Automerge take seconds to arrive, and are in no ratio. */
const VISITS = { default: 5, slim: 5, yjs: 5, loro: 1, automerge: 1 };

const TRAVEL = {
  code: `
    import { initializeWasm } from "@automerge/automerge";
    import init from "loro-crdt";
    import { travel } from "./journeys.ts";
    const ready = Promise.all([init({ module_or_path: "loro.wasm" }), initializeWasm("automerge.wasm")]);
    globalThis.travel = (trace) => ready.then(() => travel(trace));`,
  wasm: { ...PAGES.loro.wasm, ...PAGES.automerge.wasm },
};

const [file, ...rest] = process.argv.slice(2) as [string?, ...string[]];
if (file === "--memory") {
  await printMemory(rest[0], rest[1] as Name);
  process.exit();
}
const [trace, source] = traceOf(file, KEYSTROKES);
const [loadBefore] = loadavg();

console.error("in Node");
const inNode = { ...(await travel(trace)), ...memory() };

console.error("in Chromium");
using site = await startSite({ ...PAGES, travel: TRAVEL });
await using browser = await chromium.launch({ executablePath: process.env.CHROME, args: ["--js-flags=--expose-gc"] });
const page = await browser.newPage();
await page.goto(site.urlOf("travel"));
const inPage: Figures = await page.evaluate(`travel(${JSON.stringify(trace)})`);
await page.close();

const beside = (ours: string, figureOf: (page: string) => Figure) => ({ ours: figureOf(ours), yjs: figureOf("yjs"), loro: figureOf("loro"), automerge: figureOf("automerge") });
inPage.download = beside("default", (name) => ({ value: site.bytesOf(name) }));
for (const [speed, line] of Object.entries(LINES)) {
  console.error(`cold pages on the ${speed} line`);
  const times: Record<string, number[]> = {};
  for (let round = 0; round < VISITS.default; round++) {
    for (const [name, visits] of Object.entries(VISITS)) if (round < visits) (times[name] ??= []).push(await firstEdit(browser, site.urlOf(name), line));
  }
  const median = (name: string) => ({ value: times[name].sort((a, b) => a - b)[times[name].length >> 1] });
  for (const entry of ["default", "slim"]) inPage[`${speed} ${entry}`] = beside(entry, median);
}

const versions = (["yjs", "y-indexeddb", "y-websocket", "loro-crdt", "@automerge/automerge"] as const).map((name) => `${name} ${manifest.devDependencies[name]}`);
const report = `# Journeys beside Yjs, Loro and Automerge

Written by \`cargo xtask bench journeys${file ? ` ${basename(file)}` : ""}\` on ${new Date().toISOString().slice(0, 10)}.
${cpus()[0].model.trim()}, ${cpus().length} processors, load ${loadBefore.toFixed(1)} before and ${loadavg()[0].toFixed(1)} after.
${versions.join(", ")}.

## In Chromium ${browser.version()}, with the build for pages

${table(inPage)}

## In Node ${process.version}, with the build for Node

${table(inNode)}

## Method

* The libraries take turns, and the best of ${ROUNDS} rounds counts. Automerge does a part of each journey, and its figures are not scaled up.
* The keystrokes are the first ${trace.length.toLocaleString("en")} edits of ${source}, without their pauses. Our time includes packing and unpacking.
* With stores and a link, the last ${PACED_KEYS.toLocaleString("en")} of them come ${PAUSE_MS} ms apart on a simulated clock. Ours runs \`memoryStore\` and its protocol, with acknowledgements.
  The others send their deltas, and keep a log of them that the state replaces after 500.
* Memory is the growth of the heap and the wasm in a process of its own, with the stored bytes, after our store has compacted them.
* A card has a title, a flag and a number. The large text is a hundred pastes.
* For a client that syncs, only its own time counts. Ours runs the protocol of links; the others take one message.
* A cold page comes with brotli over a line of Chrome's DevTools, with the processor slowed four times. The figure is the median of ${VISITS.default} visits.
  Ours and Yjs open IndexedDB and dial a server. Loro and Automerge do neither, and are visited once.
`;
console.log(report);
writeFileSync("../results/journeys.md", report);
