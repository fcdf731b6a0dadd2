// The figures as a table of Markdown.
import { PAGE_DOCUMENTS, ROUND_TRIP_MS } from "./browser.ts";

/** `times` is a target for the ratio to Hocuspocus in the same run, and `most` one for the figure itself. */
interface Row {
  words: string;
  unit: string;
  times?: number;
  most?: number;
}

const ROWS = {
  edit: { words: "processor time an edit", unit: " ms", times: 0.5 },
  written: { words: "written an edit", unit: " kB", times: 1 },
  memory: { words: "memory", unit: " MiB", times: 0.5 },
  threads: { words: "threads", unit: "" },
  idle: { words: "processor when idle", unit: " %", times: 1 },
  disk: { words: "disk for a tiny document", unit: " kB", most: 2 },
  page: { words: `a browser syncs ${PAGE_DOCUMENTS} documents, ${ROUND_TRIP_MS} ms away`, unit: " ms", times: 1 },
  sockets: { words: "its sockets", unit: "", times: 1 },
  roomEntry: { words: "the room: processor time for a client to enter", unit: " ms" },
  roomEdit: { words: "the room: processor time an edit", unit: " ms" },
  roomMemory: { words: "the room: memory", unit: " MiB" },
} satisfies Record<string, Row>;

export type Figures = Partial<Record<keyof typeof ROWS, number>>;

export function table(relay: Figures, hocuspocus: Figures): string {
  const lines = ["| | crdt-relay | Hocuspocus with SQLite | × Hocuspocus | target |", "|---|---:|---:|---:|---|"];
  for (const [row, { words, unit, times, most }] of Object.entries(ROWS) as [keyof Figures, Row][]) {
    const [ours, theirs] = [relay[row], hocuspocus[row]];
    if (ours === undefined || theirs === undefined) continue;
    const cell = (value: number) => `${Number(value.toPrecision(3))}${unit}`;
    const verdict = (target: string, bound: number) => `≤ ${target}: ${ours <= bound ? "met" : "**missed**"}`;
    const target = times ? verdict(`${times} ×`, times * theirs) : most ? verdict(cell(most), most) : "";
    lines.push(`| ${[words, cell(ours), cell(theirs), theirs > 0 ? (ours / theirs).toFixed(2) : "", target].join(" | ")} |`);
  }
  return lines.join("\n");
}
