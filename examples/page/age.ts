// A count of likes with a bounded age. The badge claims only what the last read has proved.
import { type Answer, CrdtError } from "crdt-wasm";

import { byId, write } from "./dom.ts";
import { age as texts } from "./texts.ts";
import type { Visit } from "./visit.ts";

const OLDEST_MS = 5_000;
const EVERY_MS = 200;

/** Reads and draws until the returned function is called. */
export function watchLikes({ doc }: Visit): () => void {
  const begun = performance.now();
  const draw = (answer: Answer<number | bigint> | undefined, met: boolean) => {
    const ageMs = answer?.ageMs ?? null;
    const isNew = ageMs === null && performance.now() - begun < OLDEST_MS;
    const state = met ? "fresh" : isNew ? "asking" : "old";
    byId("age-badge").dataset.state = state;
    write(byId("age-badge"), texts.badge[state]);
    write(byId("age"), ageMs === null ? texts.unknown : texts.atMost(ageMs + EVERY_MS));
    if (answer && doc.status.snapshot().lastSyncedMs !== null) write(byId("age-likes"), String(answer.value));
  };
  const read = async () => {
    try {
      // What is drawn stays until the next read, and has to be true until then.
      draw(await doc.readAt("bounded", { ms: OLDEST_MS - EVERY_MS, within: 0 }, () => doc.root.likes.value), true);
    } catch (error) {
      if (!CrdtError.is(error)) throw error;
      draw(error.best as Answer<number | bigint> | undefined, false);
    }
  };
  draw(undefined, false);
  const timer = setInterval(read, EVERY_MS);
  // Timers of a hidden tab are slow.
  document.addEventListener("visibilitychange", read);
  return () => {
    clearInterval(timer);
    document.removeEventListener("visibilitychange", read);
  };
}
