// What a stored document takes in memory. The memory of a wasm never shrinks, so each figure needs a process of its own.
import { execFileSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";

import { cardsOf, pastesOf } from "./data.ts";
import { best, type Figures, type Plan, SHARES } from "./journeys.ts";
import { LIBRARIES, type Name, type Replica } from "./libraries.ts";
import { growthOf } from "./used.ts";

const WRITES: Record<string, [write: (replica: Replica, share: number) => unknown, ofAutomerge: number]> = {
  "memory of cards": [(replica, share) => replica.fill(cardsOf(share)), SHARES.cards],
  "memory of text": [(replica, share) => pastesOf(share).forEach((patch) => replica.splice(...patch)), SHARES.text],
};

/** A store compacts its rows within this time. */
const SETTLE_MS = 6_000;

/** Runs in the process for one figure. */
export async function printMemory(row: string, name: Name, share: number): Promise<void> {
  const [write] = WRITES[row];
  const replica = await LIBRARIES[name].stored();
  const growth = await growthOf(() => {
    write(replica, share);
    return setTimeout(name === "ours" ? SETTLE_MS : 0);
  });
  console.log(growth);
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
