import type { ResolvedPos } from "prosemirror-model";
import { TextSelection, type Transaction } from "prosemirror-state";

import { isSecondHalf } from "../difference.js";

/** Returns true if a position lies between the halves of a surrogate pair. */
const splitsPair = (at: ResolvedPos): boolean => at.textOffset > 0 && isSecondHalf(at.nodeAfter?.text ?? "", 0);

/**
 * Moves each end of the selection that lies inside a surrogate pair to the start of that pair. ProseMirror counts code units, so after
 * an undo it may put the caret into an emoji. The text would refuse what the user types there.
 */
export function selectWholeCharacters(tr: Transaction): Transaction {
  const { $anchor, $head } = tr.selection;
  if (!splitsPair($anchor) && !splitsPair($head)) return tr;
  const whole = (at: ResolvedPos) => at.pos - Number(splitsPair(at));
  return tr.setSelection(TextSelection.create(tr.doc, whole($anchor), whole($head)));
}
