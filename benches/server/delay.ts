// The delay from a key to a colleague's screen. The pair runs in another process, as this one is busy with the other clients.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

import type { Server } from "./server.ts";

/** The mean time between two keys of a fast typist. */
export const KEY_EVERY_MS = 120;

/** Returns milliseconds, and how many keys were timed. */
export async function measureDelay({ system, port }: Server, document: string, seconds: number) {
  const words = [join(import.meta.dirname, "pair.mjs"), system, `ws://127.0.0.1:${port}`, document, String(seconds)];
  const { stdout } = await promisify(execFile)(process.execPath, words);
  const delays = (JSON.parse(stdout) as number[]).sort((a, b) => a - b);
  const percentile = (share: number) => delays[Math.ceil(share * delays.length) - 1];
  return { median: percentile(0.5), p99: percentile(0.99), keys: delays.length };
}
