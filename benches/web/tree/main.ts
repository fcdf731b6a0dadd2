// `cargo xtask bench tree [NODES]`: a large tree beside Loro.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { LORO_VERSION } from "loro-crdt";

import { type Branch, loro, type Open, ours } from "./libraries.ts";

// Beyond 40,000 nodes, Loro 1.21 takes over a millisecond for each new one.
const [STORED, ROUNDS] = [30_000, 3];
const nodes = Number(process.argv[2] ?? STORED);
assert.ok(Number.isInteger(nodes) && nodes > 2, "NODES is a whole number above 2");

const count = (branches: readonly Branch[]): number => branches.reduce((sum, { children }) => sum + 1 + count(children), 0);

/** Each parent is older than its children, so no move makes a cycle. */
function run(open: Open): Record<string, number> {
  const figures: Record<string, number> = {};
  function time<T>(name: string, work: () => T): T {
    const [start, result] = [process.cpuUsage(), work()];
    const { user, system } = process.cpuUsage(start);
    figures[name] = (user + system) / 1_000;
    return result;
  }
  let random = 1;
  const below = (bound: number) => (random = (random * 48_271) % 0x7fff_ffff) % bound;
  const [tree, ids] = [open(), [] as string[]];
  time("create the nodes, ms", () => {
    for (let at = 0; at < nodes; at++) ids.push(tree.create(ids[below(at || 1)], `page ${at}`));
  });
  time("as many moves, ms", () => ids.map(() => 1 + below(nodes - 1)).forEach((at) => tree.move(ids[at], ids[below(at)])));
  const bytes = tree.encode();
  const loaded = time("load, and one move, ms", () => {
    const copy = open(bytes);
    copy.move(ids[nodes - 1], ids[0]);
    return copy;
  });
  time("then read all, ms", () => assert.equal(count(loaded.all()), nodes));
  assert.equal(loaded.parentOf(ids[nodes >> 1]), tree.parentOf(ids[nodes >> 1]));
  for (const each of [tree, loaded]) each.free();
  return { ...figures, "saved, kB": bytes.length / 1_000 };
}

const rounds = Array.from({ length: ROUNDS }, () => [ours, loro].map(run));
const rows = Object.keys(rounds[0][0]).map((name) => {
  const [here, there] = [0, 1].map((who) => Math.min(...rounds.map((round) => round[who][name])));
  return `| ${name} | ${here.toFixed(0)} | ${there.toFixed(0)} | ${(here / there).toFixed(2)} |`;
});
const page = `# A tree of ${nodes.toLocaleString("en")} nodes beside Loro

Written by \`cargo xtask bench tree\` on ${new Date().toISOString().slice(0, 10)}. ${cpus()[0].model}, load ${loadavg()[0].toFixed(1)}, Node ${process.versions.node} with the build for Node, loro-crdt ${LORO_VERSION()}.

| | crdt-wasm | Loro | × Loro |
|---|---:|---:|---:|
${rows.join("\n")}

Times are processor time, the best of ${ROUNDS} rounds. Each node has a title and a random parent. Loro puts off most of loading, so that row includes
one move. Its saved bytes hold the whole history.
`;
console.log(page);
if (nodes === STORED) writeFileSync("../results/tree.md", page);
