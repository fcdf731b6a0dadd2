// The figures as a table of Markdown.
import type { Figure, Figures } from "./journeys.ts";

const ROWS: Record<string, [words: string, isBytes?: true]> = {
  keystroke: ["a keystroke: edit, delta, merge elsewhere"],
  packed: ["its bytes, ours through `createDeltaCodec`", true],
  bytes: ["its bytes, if each delta must stand alone", true],
  paced: ["a keystroke with stores, a link and a listener"],
  fill: ["fill a list with 16,000 cards"],
  data: ["the same from plain data"],
  stored: ["fill it with a store and a listener"],
  read: ["load and read the cards"],
  load: ["load and read 10 MB of text"],
  sync: ["the same for a client that syncs"],
  "memory of cards": ["memory after storing the cards", true],
  "memory of text": ["memory after storing the text", true],
  download: ["download of a page, with brotli", true],
  "fast default": ["cold page to first edit, Fast 4G"],
  "fast slim": ["the same with `crdt-wasm/slim`, preloaded"],
  "slow default": ["cold page to first edit, Slow 4G"],
};

export function cell({ value }: Figure, isBytes = false): string {
  const [amount, units] = isBytes ? [value, ["B", "kB", "MB"]] : [1e3 * value, ["µs", "ms", "s"]];
  const power = amount < 1e3 ? 0 : amount < 1e6 ? 1 : 2;
  return `${Number((amount / 1e3 ** power).toPrecision(3))} ${units[power]}`;
}

export function table(figures: Figures): string {
  const lines = ["| journey | crdt-wasm | Yjs | Loro | Automerge | × Yjs |", "|---|---:|---:|---:|---:|---:|"];
  for (const [row, [words, isBytes]] of Object.entries(ROWS).filter(([name]) => name in figures)) {
    const { ours, yjs, loro, automerge } = figures[row];
    const cells = [ours, yjs, loro, automerge].map((figure) => cell(figure, isBytes) + (figure.share ? ` (${100 * figure.share} % of it)` : ""));
    lines.push(`| ${[words, ...cells, (ours.value / yjs.value).toFixed(2)].join(" | ")} |`);
  }
  return lines.join("\n");
}
