// The figures as a table of Markdown.
import type { Figure, Figures } from "./journeys.ts";
import type { Name } from "./libraries.ts";

const TITLES: Record<Name, string> = {
  ours: "crdt-wasm",
  yjs: "Yjs 13",
  yjs14: "Yjs 14",
  loro: "Loro",
  automerge: "Automerge",
};

/** `xtask/src/figures.rs` finds the rows for the manual by their first words. */
const ROWS: Record<string, [words: string, isBytes?: true]> = {
  "packed keystroke": ["a keystroke: edit, delta, merge elsewhere, ours through `createDeltaCodec`"],
  "packed bytes": ["its bytes, ours through `createDeltaCodec`", true],
  keystroke: ["a keystroke without our codec"],
  bytes: ["its bytes, if each delta must stand alone", true],
  first: ["a keystroke among the first 1,000 after the start, without our codec"],
  paced: ["a keystroke with stores, a link and a listener"],
  fill: ["fill a list with 16,000 cards, one by one"],
  "fill at once": ["fill it in one call"],
  "stored fill": ["fill it one by one, with a store and a listener"],
  "stored fill at once": ["fill it in one call, with a store and a listener"],
  read: ["load and read the cards"],
  iterate: ["iterate over the loaded cards for their titles"],
  clear: ["clear the cards, with undo and a listener"],
  "undo clear": ["bring the cleared cards back"],
  nested: ["fill a board with 5,000 nested shapes, with undo and a listener"],
  "nested read": ["the same fill if the listener reads every change"],
  drag: ["drag 200 of the shapes for 60 frames, and undo that"],
  undo: ["the undo alone"],
  "drag read": ["the same drag if the listener reads every change"],
  load: ["load and read 10 MB of text"],
  sync: ["the same for a client that syncs"],
  "new note": ["create a small document, and make two edits"],
  "loaded note": ["open a small document from its bytes, and read it"],
  "version save": ["save a second version of the cards, after ten edits"],
  "version diff": ["compare the first version with the present"],
  "version restore": ["restore the first version"],
  "memory of cards": ["memory after storing the cards", true],
  "memory of text": ["memory after storing the text", true],
  download: ["download of a page, with brotli", true],
  "fast default": ["cold page to first edit, Fast 4G"],
  "fast slim": ["the same with `crdt-wasm/slim`, preloaded"],
  "fast textbook": ["the same with a set of `crdt-wasm/textbook`, which has no store and no link"],
  "slow default": ["cold page to first edit, Slow 4G"],
};

export function cell({ value }: Figure, isBytes = false): string {
  const [amount, units] = isBytes ? [value, ["B", "kB", "MB"]] : [1e3 * value, ["µs", "ms", "s"]];
  const power = amount < 1e3 ? 0 : amount < 1e6 ? 1 : 2;
  return `${Number((amount / 1e3 ** power).toPrecision(3))} ${units[power]}`;
}

export function table(figures: Figures, names: Name[]): string {
  const line = (cells: string[]) => `| ${cells.join(" | ")} |`;
  const lines = [
    line(["journey", ...names.map((name) => TITLES[name]), "× Yjs 13"]),
    `|---|${"---:|".repeat(names.length + 1)}`,
  ];
  for (const [row, [words, isBytes]] of Object.entries(ROWS).filter(([name]) => name in figures)) {
    const cells = names.map((name) => {
      const figure = figures[row][name];
      return figure ? cell(figure, isBytes) + (figure.share ? ` (ran only ${100 * figure.share} %)` : "") : "–";
    });
    const { ours, yjs } = figures[row];
    lines.push(line([words, ...cells, yjs ? (ours.value / yjs.value).toFixed(2) : "–"]));
  }
  if (figures.harness) {
    lines.push(
      "",
      `The keystroke with stores is shown without the ${cell(figures.harness.all)} that its harness takes alone.`,
    );
  }
  return lines.join("\n");
}
