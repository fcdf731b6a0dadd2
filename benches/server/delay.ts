// The delay from a key to a colleague's screen. The pair runs in another process, as this one is busy with the other clients.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";

import type { Server } from "./server.ts";

/** The mean time between two keys of a fast typist. */
export const KEY_EVERY_MS = 120;

/**
 * Returns milliseconds, and how many keys were timed. The load starts once the pair is synced, as a busy server could otherwise
 * keep the pair from typing until the load is over.
 */
export async function measureDelay(
  { system, port }: Server,
  document: string,
  seconds: number,
  load?: () => Promise<void>,
) {
  const words = [
    ...process.execArgv,
    join(import.meta.dirname, "pair.ts"),
    system,
    `ws://127.0.0.1:${port}`,
    document,
    String(seconds),
  ];
  const pair = promisify(execFile)(process.execPath, words);
  await Promise.race([once(pair.child.stdout!, "data"), pair]);
  const [{ stdout }] = await Promise.all([pair, load?.()]);
  const delays = (JSON.parse(stdout) as number[]).sort((a, b) => a - b);
  const percentile = (share: number) => delays[Math.ceil(share * delays.length) - 1];
  return { median: percentile(0.5), p99: percentile(0.99), keys: delays.length };
}
