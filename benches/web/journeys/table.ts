// The figures as a table of Markdown. Each target is a ratio to Yjs in the same run.
import type { Figure, Figures } from "./journeys.ts";

const ROWS: Record<string, { words: string; target?: number; isBytes?: boolean }> = {
  keystroke: { words: "a keystroke: edit, delta, merge elsewhere", target: 1 },
  packed: { words: "its bytes, ours through `createDeltaCodec`", target: 1, isBytes: true },
  bytes: { words: "its bytes, if each delta must stand alone", isBytes: true },
  fill: { words: "fill a list with 16,000 cards", target: 1 },
  read: { words: "load and read them", target: 1 },
  load: { words: "load and read 10 MB of text", target: 1.5 },
  sync: { words: "the same for a client that syncs", target: 1.5 },
  "fast default": { words: "cold page to first edit, Fast 4G", target: 1.15 },
  "fast slim": { words: "the same with `crdt-wasm/slim`, preloaded", target: 1.15 },
  "slow default": { words: "cold page to first edit, Slow 4G" },
  "slow slim": { words: "the same with `crdt-wasm/slim`, preloaded" },
};

function cell({ value, share }: Figure, isBytes = false): string {
  const [amount, unit] = isBytes ? [value, "B"] : value < 1 ? [1e3 * value, "µs"] : value < 1e3 ? [value, "ms"] : [value / 1e3, "s"];
  return `${Number(amount.toPrecision(3))} ${unit}${share ? ` (${100 * share} % of the work)` : ""}`;
}

export function table(figures: Figures): string {
  const lines = ["| journey | crdt-wasm | Yjs | Loro | Automerge | × Yjs | target |", "|---|---:|---:|---:|---:|---:|---|"];
  for (const [row, { words, target, isBytes }] of Object.entries(ROWS).filter(([name]) => name in figures)) {
    const { ours, yjs, loro, automerge } = figures[row] as Required<Figures[string]>;
    const ratio = ours.value / yjs.value;
    const verdict = target ? `≤ ${target}: ${ratio <= target ? "met" : "**missed**"}` : "";
    lines.push(`| ${[words, ...[ours, yjs, loro, automerge].map((figure) => cell(figure, isBytes)), ratio.toFixed(2), verdict].join(" | ")} |`);
  }
  return lines.join("\n");
}
