// `cargo xtask bench json [FILE]`: a file of JSON beside nested Yjs types.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";

import { createDoc, t } from "crdt-wasm";
import * as Y from "yjs";

import { growthOf } from "../journeys/used.ts";

type Open = (bytes?: Uint8Array) => { write(data: object): void; read(): unknown; encode(): Uint8Array };

const ours = (type: "wholeJson" | "json"): Open => (initial) => {
  const doc = createDoc({ schema: { file: type === "json" ? t.json() : t.wholeJson() }, documentId: "file", initial });
  return { write: (data) => doc.root.file.assign(data as never), read: () => doc.root.file.snapshot(), encode: () => doc.encode() };
};

function nested(value: unknown): unknown {
  if (Array.isArray(value)) return Y.Array.from(value.map(nested) as never[]);
  return typeof value === "object" && value !== null ? new Y.Map(Object.entries(value).map(([key, part]) => [key, nested(part)])) : value;
}

const yjs: Open = (bytes) => {
  const doc = new Y.Doc();
  if (bytes) Y.applyUpdate(doc, bytes);
  return { write: (data) => doc.getMap().set("file", nested(data)), read: () => doc.getMap().toJSON().file, encode: () => Y.encodeStateAsUpdate(doc) };
};

/** 180 borders of 10,700 points with six decimals, some with islands: the size and shape of a map of the world's countries. */
function countries(): object {
  let random = 1;
  const below = (bound: number) => (random = (random * 48_271) % 0x7fff_ffff) % bound;
  const ring = (length: number, at = [below(300e6) - 150e6, below(140e6) - 70e6]) => [Array.from({ length }, () => at.map((_, axis) => (at[axis] += below(2e6) - 1e6) / 1e6))];
  const geometry = (nth: number) => (nth % 6 ? { type: "Polygon", coordinates: ring(6 + below(70)) } : { type: "MultiPolygon", coordinates: [100, 20, 15, 10, 10].map((length) => ring(length)) });
  return { type: "FeatureCollection", features: Array.from({ length: 180 }, (_, nth) => ({ type: "Feature", id: `C${nth}`, properties: { name: `Country ${nth}` }, geometry: geometry(nth) })) };
}

const ROUNDS = 7;
const LIBRARIES = [ours("wholeJson"), ours("json"), yjs];
const [file] = process.argv.slice(2);
const data: object = file ? JSON.parse(readFileSync(file, "utf8")) : countries();

async function measure(open: Open): Promise<number[]> {
  const time = (work: () => unknown, start = performance.now()) => (work(), performance.now() - start);
  const kept = [open()];
  const rounds: number[][] = [];
  const growth = await growthOf(() => {
    while (rounds.length < ROUNDS) {
      const doc = open();
      const [write, bytes] = [time(() => doc.write(data)), doc.encode()];
      assert.deepEqual(doc.read(), data);
      rounds.push([write, time(() => kept[kept.push(doc, open(bytes)) - 1].read()), bytes.length / 1e3]);
    }
  });
  const [write, load, encoded] = [0, 1, 2].map((nth) => rounds.map((round) => round[nth]).sort((a, b) => a - b)[ROUNDS >> 1]);
  return [write, load, growth / (kept.length - 1) / 1e6, encoded];
}

if (process.env.LIBRARY) {
  console.log(JSON.stringify(await measure(LIBRARIES[Number(process.env.LIBRARY)])));
} else {
  const run = (nth: number): number[] => JSON.parse(execFileSync(process.execPath, [...process.execArgv, ...process.argv.slice(1)], { env: { LIBRARY: `${nth}` } }).toString());
  const results = LIBRARIES.map((_, nth) => run(nth));
  const rows = ["write, ms", "load and read, ms", "memory, MB", "encoded, kB"].map(
    (name, nth) => `| ${name} | ${results.map((figures) => figures[nth].toFixed(1)).join(" | ")} | ${(results[0][nth] / results[2][nth]).toFixed(2)} |`,
  );
  const page = `# ${Math.round(JSON.stringify(data).length / 1e3)} kB of ${file ? "JSON" : "generated GeoJSON"} beside Yjs

Written by \`cargo xtask bench json\` on ${new Date().toISOString().slice(0, 10)}. ${cpus()[0].model}, load ${loadavg()[0].toFixed(1)}, Node ${process.versions.node} with the build for Node.

| | \`t.wholeJson\` | \`t.json\` | Yjs | the first ÷ Yjs |
|---|---:|---:|---:|---:|
${rows.join("\n")}

Each library has a process of its own, and times are the median of ${ROUNDS} rounds. In Yjs each object is a \`Y.Map\` and each array a \`Y.Array\`.
Memory is the growth of the heap and the wasm for each open document that was read. Only arrays of numbers are packed, so other data gains less.
`;
  console.log(page);
  if (!file) writeFileSync("../results/json.md", page);
}
