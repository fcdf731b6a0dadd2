// What a stored document takes in memory. The memory of a wasm never shrinks, so each figure needs a process of its own.
import { execFileSync } from "node:child_process";

import { cardsOf, pastesOf } from "./data.ts";
import { best, type Figures, type Plan, SHARES } from "./journeys.ts";
import { LIBRARIES, type Name, type Replica } from "./libraries.ts";

const WRITES: Record<string, [write: (replica: Replica, share: number) => unknown, ofAutomerge: number]> = {
  "memory of cards": [(replica, share) => replica.fill(cardsOf(share)), SHARES.cards],
  "memory of text": [(replica, share) => pastesOf(share).forEach((patch) => replica.splice(...patch)), SHARES.text],
};

/** A store compacts its rows within this time. */
const SETTLE_MS = 6_000;

async function used(): Promise<number> {
  // Buffers are freed after the collection that finds them.
  for (let turns = 0; turns < 2; turns++) await new Promise((resolve) => setTimeout(resolve, 20, globalThis.gc?.()));
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Runs in the process for one figure. */
export async function printMemory(row: string, name: Name, share: number): Promise<void> {
  const [write] = WRITES[row];
  const replica = await LIBRARIES[name].stored();
  const before = await used();
  write(replica, share);
  await new Promise((resolve) => setTimeout(resolve, name === "ours" ? SETTLE_MS : 0));
  console.log((await used()) - before);
  await replica.dispose();
}

export async function memory(plan: Plan): Promise<Figures> {
  const figures: Figures = {};
  for (const [row, [, ofAutomerge]] of Object.entries(WRITES)) {
    const measure = async (name: Name, share: number) => {
      const words = [...process.execArgv, process.argv[1], "--memory", row, name, String(share)];
      return { [row]: Number(execFileSync(process.execPath, words)) };
    };
    Object.assign(figures, await best(measure, ofAutomerge, { ...plan, rounds: 1 }));
  }
  return figures;
}
