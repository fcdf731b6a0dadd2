// The names of the other tabs, by presence: it is never stored, and goes with its tab.
import { openPresence, type Presence } from "crdt-wasm";

import { byId, onSwitch } from "./dom.ts";
import type { Stall } from "./market.ts";
import { birds, nobody } from "./texts.ts";

export interface Other {
  readonly replica: string;
  readonly name: string;
}

const LETTERS_MAX = 24;

/** Anybody may send any state, so one without a name is left out. */
function read(replica: string, state: unknown): Other[] {
  const { name } = (state ?? {}) as { name?: unknown };
  return typeof name === "string" ? [{ replica, name: name.slice(0, LETTERS_MAX) || nobody }] : [];
}

/** Gives this tab a name, and tells it to the others. Returns a function that lists them. */
export function meetOthers(stall: Stall, changed: () => void): () => Other[] {
  const presence: Presence<{ name: string }> = openPresence(stall);
  const input = byId<HTMLInputElement>("name");
  input.value = birds[Math.floor(Math.random() * birds.length)] as string;
  const tell = () => presence.set({ name: input.value.trim() });
  input.addEventListener("change", tell);
  onSwitch(tell);
  tell();
  presence.subscribe(changed);
  return () => presence.snapshot().flatMap(({ replica, state }) => read(replica, state));
}
