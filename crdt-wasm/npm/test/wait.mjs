// Waiting. This file imports nothing, so it also runs in a page, and beside the package of a release.

/** Waits until something holds, and fails if it does not within a while. */
export async function until(holds, what = String(holds), ms = 30_000) {
  const end = performance.now() + ms;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`never happened: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
