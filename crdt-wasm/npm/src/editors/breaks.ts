import { compose } from "../fields/splice.js";
import { inverse, moved, piecesOf, type Splices, splicesOf } from "./pieces.js";

/** How an editor shows the line breaks of a text. The text keeps those that it has. */
export interface Breaks {
  shown(text: string): string;
  /** A change of the text, as a change of what is shown. */
  toShown(splices: Splices, before: string, after: string): Splices;
  /** A change of what is shown, as a change of the text. */
  toText(splices: Splices, before: string): Splices;
}

export const AS_THEY_ARE: Breaks = { shown: (text) => text, toShown: (same) => same, toText: (same) => same };

/** "\r\n" and "\r" are shown as "\n". */
export const AS_LINE_FEEDS = hiding(/\r(?=\n)/g);

export const HIDDEN = hiding(/[\r\n]+/g);

function hiding(hidden: RegExp): Breaks {
  const feeds = (text: string) => text.replaceAll("\r", "\n");
  const hide = (text: string) =>
    splicesOf(Array.from(text.matchAll(hidden), ({ index, 0: found }) => ({ from: index, to: index + found.length, insert: "" })));
  const reveal = (text: string) => inverse(hide(text), (from, to) => text.slice(from, to));
  return {
    shown: (text) => feeds(text.replace(hidden, "")),
    toShown: (splices, before, after) =>
      compose([reveal(before), splices, hide(after)]).map((step) => (step.insert ? { insert: feeds(step.insert) } : step)),
    toText(splices, before) {
      const unseen = piecesOf(reveal(before));
      const pieces = piecesOf(splices).map((piece) => {
        const to = moved(piece.to, unseen, "before");
        let from = Math.min(to, moved(piece.from, unseen, "after"));
        if (before[from - 1] === "\r" && before[from] === "\n") from--;
        // A lone "\r" and a "\n" that comes to stand behind it would be one break, where the editor shows two.
        const joins = before[from - 1] === "\r" && (piece.insert[0] ?? before[to]) === "\n";
        return { from, to, insert: joins ? `\n${piece.insert}` : piece.insert };
      });
      return splicesOf(pieces);
    },
  };
}
