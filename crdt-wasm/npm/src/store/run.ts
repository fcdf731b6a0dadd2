// A profile is restored while its browser is closed. So a page can trust what was stored during the present run of the browser.
// Browsers do not name their runs. Pages draw a name, and pass it on only in ways that end when the browser does.

import { attempt } from "../base/host.js";

declare const sessionStorage: Record<string, string | undefined>;
declare function addEventListener(type: string, listener: () => void): void;

/** The key in `sessionStorage`, and the start of the names of locks. */
const RUN = "crdt-run:";

/** A browser that restores its tabs also restores their `sessionStorage`. So a name in there counts only for the time of a reload. */
const RELOAD_MS = 10_000;

let ours: string | undefined;

/**
 * The names of the present run. This page uses the first one. Pages that start at the same moment draw different ones.
 * @param locks the names of all locks that are held. Each page with an open document holds one with its name of the run.
 */
export function runNames(locks: readonly string[], fresh: string): [string, ...string[]] {
  const others = locks.filter((name) => name.startsWith(RUN));
  if (!ours) {
    ours = others[0] ?? RUN + fresh;
    // Workers have no `sessionStorage`, and a page's can be forbidden or full. That only costs a new id.
    attempt(() => {
      const [name, leftMs] = sessionStorage[RUN]?.split(" ") ?? [];
      if (Math.abs(Date.now() - Number(leftMs)) < RELOAD_MS) ours = name;
      addEventListener("pagehide", () => attempt(() => (sessionStorage[RUN] = `${ours} ${Date.now()}`)));
    });
  }
  return [ours, ...others];
}
