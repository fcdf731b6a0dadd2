// Waiting. This file imports nothing, so it also runs in a page, and beside the package of a release.

/** Waits until something holds, and fails if it does not within a while. */
export async function until(holds, what = String(holds), ms = 30_000) {
  const start = performance.now();
  while (!(await holds())) {
    const waited = performance.now() - start;
    if (waited > ms) throw new Error(`never happened: ${what}`);
    // Backs off: each look into a page or at a server takes the processor from what it waits for.
    await sleep(Math.min(2 + waited / 20, 50));
  }
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
