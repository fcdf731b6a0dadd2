import { type Reader } from "../base/bytes.js";

/** Unsent edits have moved to another id, where they are counted from 1. */
export interface Move {
  readonly from: string;
  readonly first: number;
  readonly to: string;
  readonly count: number;
}

export function readMove(from: Reader): Move {
  return { from: from.raw(16).toHex(), first: from.float(), to: from.raw(16).toHex(), count: from.float() };
}

/** The id of a list item after a move. */
export function movedId(id: string, { from, first, to, count }: Move): string {
  const counter = Number(id.slice(from.length + 1)) - first + 1;
  return id.startsWith(from) && counter >= 1 && counter <= count ? `${to}:${counter}` : id;
}
