// `cargo xtask bench server`: what the relay costs beside Hocuspocus with SQLite. `benches/README.md` has the options. It runs in
// `benches/server`, on Linux.
import { writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";

import { visit, VISITS } from "./browser.ts";
import { KEY_EVERY_MS } from "./delay.ts";
import { COLLEAGUES, documents, idle, PARAGRAPH_LETTERS, PARAGRAPHS, room, ROOM_TYPISTS, SOCKETS_MAX, TYPISTS_MAX, verify } from "./load.ts";
import manifest from "./package.json" with { type: "json" };
import { Server } from "./server.ts";
import { type Figures, table } from "./table.ts";

const STORED = 10_000;

const option = (usual: string) => ({ type: "string", default: usual }) as const;
const { values } = parseArgs({
  options: { documents: option(String(STORED)), seconds: option("15"), idle: option("45"), room: option("1000"), relay: option(process.env.RELAY ?? "target/release/crdt-relay") },
});

function whole(name: keyof typeof values, least: number): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < least) throw new Error(`--${name} must be a whole number, and at least ${least}`);
  return value;
}

const [count, seconds, idleSeconds, crowd] = [whole("documents", TYPISTS_MAX / COLLEAGUES), whole("seconds", 1), whole("idle", 1), whole("room", 0)];
const [relay, [loadBefore]] = [resolve("../..", values.relay), loadavg()];
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

const runs = [];
for (const system of ["relay", "hocuspocus"] as const) {
  console.error(`${system}: typing`);
  const server = await new Server(system, relay).start();
  await verify(server, [""]);
  const emptyBytes = await server.stop();
  runs.push({ server, emptyBytes, ...(await documents(await server.start(), count, seconds)) });
}

console.error("both: idle");
const percents = await Promise.all(runs.map(({ server }) => idle(server, idleSeconds)));
const texts = runs.map(({ leave }) => leave());
const disks = await Promise.all(runs.map(async ({ server, emptyBytes }) => ((await server.stop()) - emptyBytes) / count / 1_000));

const results: Figures[] = [];
const browser = await chromium.launch({ executablePath: process.env.CHROME });
for (const [at, { server, figures, delays }] of runs.entries()) {
  console.error(`${server.system}: the browser, and reading all documents`);
  results.push({ ...figures, ...delays, idle: percents[at], disk: disks[at], ...(await visit(browser, await server.start(), texts[at])) });
  await verify(server, texts[at]);
  await server.stop();
}
await browser.close();

for (const [at, { server }] of crowd > 0 ? runs.entries() : []) {
  console.error(`${server.system}: the room`);
  Object.assign(results[at], await room(await server.start(), crowd, seconds));
  await server.stop();
}

const many = (number: number) => number.toLocaleString("en");
const report = `# The relay beside Hocuspocus, with ${many(count)} documents

Written by \`cargo xtask bench server --documents ${count} --seconds ${seconds} --idle ${idleSeconds} --room ${crowd}\` on ${new Date().toISOString().slice(0, 10)}.
${cpus()[0].model.trim()}, ${cpus().length} processors, load ${loadBefore.toFixed(1)} before and ${loadavg()[0].toFixed(1)} after.
Hocuspocus ${manifest.devDependencies["@hocuspocus/server"]} in Node ${process.version}, Chromium ${browser.version()}.

${table(results[0], results[1])}

## Method

* Each document is a text of ${many(PARAGRAPHS * PARAGRAPH_LETTERS)} letters, written in ${2 * PARAGRAPHS} edits. Its author stays, on one of ${many(Math.min(count, SOCKETS_MAX))} sockets.
* In ${TYPISTS_MAX / COLLEAGUES} of them, ${COLLEAGUES - 1} colleagues join on sockets of their own. These ${many(TYPISTS_MAX)} clients type a letter a second for ${seconds} s.
* All clients send presence at their library's default pace, and typists with each letter. The time for an edit includes all of that.
* For the delay, one more client types about every ${KEY_EVERY_MS} ms, beside the others and then alone. The time ends when its colleague's text reports the change. These two have a process of their own.
* The relay stores each edit before it acknowledges it. Hocuspocus stores up to 10 s later.
* Both servers are then idle for the same ${idleSeconds} s, with their clients connected. The relay has had its turn first, so it was quiet for longer.
* The disk is measured after a shutdown, less what an empty store takes. The relay's includes 8 MiB that it keeps in reserve for a full disk.
* After a restart, new clients have read every text and found it whole.
* The browser's time is the median of ${VISITS} new pages, from when their code is loaded.
${crowd > 0 ? `* The room is one document with ${many(crowd)} clients, of which ${ROOM_TYPISTS} type and send presence. All of them have got every edit.\n` : ""}`;
console.log(report);
if (count === STORED) writeFileSync("../results/server.md", report);
// Timers of closed providers would keep it running.
process.exit();
