// What a reader sees at each level: how old that may be, and what it took to know.
import { type Answer, CrdtError, type Level } from "crdt-wasm";

import { byId, el, write } from "./dom.ts";
import type { Stall } from "./market.ts";
import { act } from "./tab.ts";
import { bytes, levels as texts } from "./texts.ts";

const LEVELS = ["eventual", "bounded", "quorum", "committed"] as const;
const OLDEST_MS = 5_000;
const WITHIN_MS = 1_000;

/** Reads at each level whenever somebody wants to look. Returns the function that draws the likes. */
export function levels(stall: Stall): () => void {
  const likes = () => Number(stall.root.likes.value);
  byId("like").addEventListener("click", () => act(stall, () => stall.root.likes.increment()));
  const rows = LEVELS.map((level) => {
    const [saw, age, cost] = [el("td"), el("td"), el("td")];
    byId("levels").append(el("tr", { "data-level": level }, el("th", { scope: "row" }, texts.names[level]), saw, age, cost));
    return { level, saw, age, cost };
  });
  const look = byId<HTMLButtonElement>("levels-look");
  look.addEventListener("click", async () => {
    look.disabled = true;
    // One after the other, so that each has a cost of its own.
    for (const { level, saw, age, cost } of rows) {
      const [begun, sent] = [performance.now(), stall.inspect().bytes.sent];
      const { answer, met } = await read(stall, level, likes);
      write(saw, met ? texts.likes(answer.value) : texts.missed(answer.value));
      saw.classList.toggle("refused", !met);
      write(age, answer.ageMs === null ? texts.unknown : texts.age(answer.ageMs));
      write(cost, texts.cost(bytes(stall.inspect().bytes.sent - sent), performance.now() - begun));
    }
    look.disabled = false;
  });
  return () => write(byId("likes"), String(likes()));
}

/** The answer at this level, or the best that there was in time. */
async function read(stall: Stall, level: Level, likes: () => number): Promise<{ answer: Answer<number>; met: boolean }> {
  try {
    return { answer: await stall.readAt(level, { ms: OLDEST_MS, within: WITHIN_MS }, likes), met: true };
  } catch (error) {
    if (CrdtError.is(error) && error.best) return { answer: error.best as Answer<number>, met: false };
    throw error;
  }
}
