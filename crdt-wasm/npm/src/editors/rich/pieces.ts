// A piece is a run of a stored line as a text block of the editor shows it. An offset counts code units of the line,
// and a position counts as ProseMirror does.
import type { Node } from "prosemirror-model";
import { NONE } from "../../fields/rich/blocks.js";
import type { Run } from "../../fields/rich/lines.js";

export interface Piece extends Run {
  /** Its offset. */
  readonly at: number;
  readonly node?: Node | undefined;
}

/** Returns the number of positions that a piece takes. */
export const widthOf = ({ node, text }: Piece): number => node?.nodeSize ?? text.length;

/** Converts an offset in a line to a position in its block. */
export const positionOf = (pieces: readonly Piece[], offset: number): number =>
  pieces.reduce(
    (sum, piece) => sum + (offset >= piece.at + piece.text.length ? widthOf(piece) : Math.max(0, offset - piece.at)),
    0,
  );

/** Returns the pieces between two offsets, cut to fit, with `shift` added to their offsets. */
export const piecesIn = (pieces: readonly Piece[], from: number, to: number, shift: number): Piece[] =>
  pieces.flatMap((piece) => {
    const text = piece.text.slice(Math.max(0, from - piece.at), Math.max(0, to - piece.at));
    return text ? { ...piece, text, at: Math.max(from, piece.at) + shift } : [];
  });

/** Makes one piece without marks of each stretch in which a code unit takes one position. Slices of the line's text copy nothing. */
export function merged(pieces: readonly Piece[], text: string): Piece[] {
  const all: Piece[] = [];
  for (const piece of pieces) {
    const [last, isLeaf] = [all.at(-1), piece.node?.isLeaf !== false];
    const { at } = isLeaf && last && !last.node && last.at + last.text.length === piece.at ? all.pop()! : piece;
    all.push(isLeaf ? { text: text.slice(at, piece.at + piece.text.length), marks: NONE, at } : piece);
  }
  return all;
}
