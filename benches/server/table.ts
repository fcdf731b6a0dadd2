// The figures as a table of Markdown.
import { PAGE_DOCUMENTS, ROUND_TRIP_MS } from "./browser.ts";

interface Row {
  words: string;
  unit: string;
}

const ROWS = {
  edit: { words: "processor time an edit", unit: " ms" },
  quietMedian: { words: "from a key to a colleague, quiet: median", unit: " ms" },
  quietP99: { words: "the same: p99", unit: " ms" },
  loadedMedian: { words: "from a key to a colleague, under load: median", unit: " ms" },
  loadedP99: { words: "the same: p99", unit: " ms" },
  written: { words: "written an edit", unit: " kB" },
  memory: { words: "memory", unit: " MiB" },
  threads: { words: "threads", unit: "" },
  idle: { words: "processor when idle", unit: " %" },
  disk: { words: "disk for a document", unit: " kB" },
  page: { words: `a browser syncs ${PAGE_DOCUMENTS} documents, ${ROUND_TRIP_MS} ms away`, unit: " ms" },
  sockets: { words: "its sockets", unit: "" },
  roomEntry: { words: "the room: processor time for a client to enter", unit: " ms" },
  roomEdit: { words: "the room: processor time an edit", unit: " ms" },
  roomMemory: { words: "the room: memory", unit: " MiB" },
} satisfies Record<string, Row>;

export type Figures = Partial<Record<keyof typeof ROWS, number>>;

export function table(relay: Figures, hocuspocus: Figures): string {
  const lines = ["| | crdt-relay | Hocuspocus with SQLite | × Hocuspocus |", "|---|---:|---:|---:|"];
  for (const [row, { words, unit }] of Object.entries(ROWS) as [keyof Figures, Row][]) {
    const [ours, theirs] = [relay[row], hocuspocus[row]];
    if (ours === undefined || theirs === undefined) continue;
    const cell = (value: number) => `${Number(value.toPrecision(3))}${unit}`;
    lines.push(`| ${[words, cell(ours), cell(theirs), theirs > 0 ? (ours / theirs).toFixed(2) : ""].join(" | ")} |`);
  }
  return lines.join("\n");
}
