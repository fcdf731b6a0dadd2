import type { Splice } from "../fields/splice.js";

export const isSecondHalf = (text: string, at: number): boolean => (text.charCodeAt(at) & 0xfc00) === 0xdc00;

/**
 * What turns one text into another: the one piece in which they differ. Where letters repeat it may be one of several; with the caret
 * of who typed it is the right one, as nothing behind the caret was typed.
 */
export function difference(before: string, after: string, caret = 0): readonly Splice[] {
  if (before === after) return [];
  const most = Math.min(before.length, after.length);
  const untouched = Math.min(most, after.length - caret);
  let behind = 0;
  while (behind < untouched && before[before.length - 1 - behind] === after[after.length - 1 - behind]) behind++;
  let at = 0;
  while (at < most - behind && before[at] === after[at]) at++;
  // Two characters may have one half in common.
  if (at > 0 && isSecondHalf(before, at)) at--;
  if (behind > 0 && isSecondHalf(before, before.length - behind)) behind--;
  return [{ retain: at }, { insert: after.slice(at, after.length - behind) }, { delete: before.length - behind - at }];
}
