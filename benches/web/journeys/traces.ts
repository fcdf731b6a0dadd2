// What people type: recorded, or generated.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename } from "node:path";

import { type Patch, randomFrom } from "./data.ts";

/** Somebody types a few words, takes some letters back, and goes to another place. */
function generated(count: number): Patch[] {
  const [patches, below]: [Patch[], (bound: number) => number] = [[], randomFrom(1)];
  for (let length = 0; patches.length < count;) {
    let at = below(length + 1);
    for (let left = 10 + below(60); left > 0; left--, length++) patches.push([at++, 0, "  eettaoinshrdlu"[below(16)]]);
    for (let left = below(10); left > 0; left--, length--) patches.push([--at, 1, ""]);
  }
  return patches;
}

function recorded(file: string): Patch[] {
  const json = file.endsWith(".xz") ? execFileSync("xz", ["-dc", file], { maxBuffer: 1 << 28 }) : readFileSync(file);
  const { txns } = JSON.parse(json.toString()) as { txns?: { patches?: Patch[]; parents?: unknown }[] };
  if (!txns?.every(({ patches, parents }) => patches && !parents))
    throw new Error(`${file} is no editing trace of one writer`);
  return txns.flatMap(({ patches }) => patches ?? []);
}

/** At most so many edits of a file, or of a generated trace, and the words for where they are from. */
export function traceOf(file: string | undefined, count: number): [Patch[], string] {
  return [
    (file ? recorded(file) : generated(count)).slice(0, count),
    file ? `the recorded trace \`${basename(file)}\`` : "a generated trace",
  ];
}
