// The builds that histories are played with, and the recorded hashes.
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { play } from "./history.mjs";
import { hashesOf } from "./transcript.mjs";

/** A line for each seed from 1 on: the seed, and the hash of each channel. */
export const HASHES = new URL("hashes.txt", import.meta.url);
export const RECORDED = 400;
export const lineOf = (seed, transcript) => [seed, ...hashesOf(transcript)].join(" ");

/** The build in the folder of a package, or in its `dist`. */
export function load(folder) {
  // Two copies are wanted here, so the package need not warn of them.
  delete globalThis[Symbol.for("crdt-wasm")];

  const dist = existsSync(resolve(folder, "dist")) ? resolve(folder, "dist") : folder;
  return import(pathToFileURL(resolve(dist, "node.js")).href);
}

/** The package's build, unless the variable EVENTS_DIST names another folder. */
export const loadOwn = () => load(process.env.EVENTS_DIST ?? resolve(import.meta.dirname, "../../dist"));

/** The transcript of a seed. The pause lets go of the documents, which weak references keep until then. */
export async function transcriptOf(api, seed, moves) {
  await setImmediate();
  return play(api, seed, moves);
}
