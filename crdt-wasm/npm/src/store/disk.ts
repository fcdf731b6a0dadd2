/// <reference types="node" />
import { rename } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** The pauses double up to this one: 1.3 seconds in all. */
const PAUSE_MS_MAX = 640;

/**
 * Renames a file or a folder. Windows refuses while the target or a file in the folder is open, so close your own files first. Virus
 * scanners and indexers open files for a moment, so this tries again.
 */
export async function move(from: string, to: string): Promise<void> {
  for (let pauseMs = 10; ; pauseMs *= 2) {
    try {
      return await rename(from, to);
    } catch (error) {
      if (pauseMs > PAUSE_MS_MAX || !hasCode(error, "EPERM", "EACCES", "EBUSY")) throw error;
    }
    await sleep(pauseMs);
  }
}

/** Whether an error of the system is one of these. */
export function hasCode(error: unknown, ...codes: string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? "");
}
