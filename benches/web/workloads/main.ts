// `cargo xtask bench web [TRACE.json[.xz]]`: the public workloads in Node. Writes `benches/results/workloads.md`.
import { writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";

import { check, timed } from "../journeys/data.ts";
import { best } from "../journeys/journeys.ts";
import { LIBRARIES, NAMES } from "../journeys/libraries.ts";
import { cell } from "../journeys/table.ts";
import { traceOf } from "../journeys/traces.ts";
import { N, WORKLOADS } from "./workloads.ts";

const [ROUNDS, OF_AUTOMERGE] = [2, 0.01];
const [trace, source] = traceOf(process.argv.at(2), 260_000);

const rows: string[] = [];
for (const [words, workload] of Object.entries(WORKLOADS)) {
  console.error(words);
  const { time, load, saved } = await best(
    async (name, share) => {
      const library = LIBRARIES[name];
      const [ms, result] = await workload(library, N * share, trace);
      const bytes = result.encode();
      const [loadMs, [copy, text]] = await timed(() => {
        const loaded = library.open(bytes);
        return [loaded, loaded.text(), loaded.items(), loaded.value()] as const;
      });
      check(text === result.text());
      for (const replica of [result, copy]) await replica.dispose();
      return { time: ms, load: loadMs, saved: bytes.length };
    },
    OF_AUTOMERGE,
    { names: NAMES, rounds: ROUNDS, share: 1 },
  );
  const cells = [time, load, saved].map(({ ours, ...peers }) => {
    const ratios = [peers.yjs, peers.yjs14, peers.loro].map((peer) => Number((ours.value / peer.value).toPrecision(2)));
    return `${cell(ours, ours === saved.ours)} (${ratios.join("; ")})`;
  });
  rows.push(`| ${words} | ${cells.join(" | ")} | ${cell({ value: time.automerge.value })} |`);
}

const page = `# The public workloads

Written by \`cargo xtask bench web\` on ${new Date().toISOString().slice(0, 10)}. ${cpus()[0].model.trim()}, load ${loadavg()[0].toFixed(1)}, Node ${process.versions.node}.
The peers are those of [the journeys](journeys.md). In brackets: × Yjs 13, × Yjs 14, and × Loro.

| workload | time | load and read | saved | Automerge's time at N ÷ ${1 / OF_AUTOMERGE} |
|---|---:|---:|---:|---:|
${rows.join("\n")}

These follow the description of Kevin Jahns's [crdt-benchmarks](https://github.com/dmonad/crdt-benchmarks), with N = ${N.toLocaleString("en")}. The best of ${ROUNDS} rounds counts.
In B1 a client sends each edit to another one. In B2 two clients make N edits each, and one merges the other's. In B3, 20 √N clients
make one edit each, and one merges all. B4 replays ${trace.length.toLocaleString("en")} edits of ${source}. Loro's saved bytes hold the whole history.
`;
console.log(page);
writeFileSync("../results/workloads.md", page);
