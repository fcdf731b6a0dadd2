// What a reader would call the changes between two documents of ProseMirror.
import type { Node } from "prosemirror-model";
import { EMBED } from "../../fields/rich/blocks.js";
import { splicesBetween } from "../../fields/plain/compare.js";

/** A change, at its positions in the later document. */
export interface Difference {
  /** `formatted`: the text is the same, but not its marks, or the types or attributes of the nodes around it. */
  readonly kind: "added" | "removed" | "formatted";
  readonly from: number;
  /** The same as `from` for what was removed. */
  readonly to: number;
  /** `"\n"` is the end of a text block, and `"\ufffc"` a node without content. */
  readonly text: string;
}

/** A document as one string, with the position and the format of each character. */
interface Spelled {
  text: string;
  readonly positions: number[];
  readonly formats: string[];
  /** The nodes without content, by their indexes in the text. */
  readonly leaves: Map<number, Node>;
}

const isBlockStart = ({ positions }: Spelled, at: number) => positions[at - 1] !== positions[at]! - 1;

/** Compares two documents by words, for example two versions from `nodeOf`. Text that was moved counts as removed and added. */
export function differencesOf(before: Node, after: Node): Difference[] {
  const [old, now] = [spell(before), spell(after)];
  const differences: Difference[] = [];
  const note = (kind: Difference["kind"], start: number, end: number) => {
    if (start < end) differences.push({ kind, from: now.positions[start]!, to: now.positions[end - 1]! + 1, text: now.text.slice(start, end) });
  };
  let [was, is] = [0, 0];
  const replace = (removed: number, added: number) => {
    const at = now.positions[is] ?? after.content.size;
    if (removed > 0) differences.push({ kind: "removed", from: at, to: at, text: old.text.slice(was, was + removed) });
    note("added", is, is + added);
  };
  for (const { kept, removed, added } of stretches(old.text, now.text)) {
    let start = is;
    for (const end = is + kept; is < end; was++, is++) {
      const [former, leaf] = [old.leaves.get(was), now.leaves.get(is)];
      const isReplaced = leaf && !former?.hasMarkup(leaf.type, leaf.attrs, former.marks);
      // The end of a block counts only if the block has nothing else.
      const counts = now.text[is] !== "\n" || (isBlockStart(old, was) && isBlockStart(now, is));
      if (!isReplaced && counts && old.formats[was] !== now.formats[is]) continue;
      note("formatted", start, is);
      if (isReplaced) replace(1, 1);
      start = is + 1;
    }
    note("formatted", start, is);
    replace(removed, added);
    was += removed;
    is += added;
  }
  return differences;
}

/** The whole way from one text to another, in lengths. */
function* stretches(before: string, after: string): Generator<{ kept: number; removed: number; added: number }> {
  const splices = splicesBetween(before, after);
  let [done, start] = [0, 0];
  for (let at = 0; at < splices.length; at += 3) {
    const { retain = 0, insert = "", delete: removed = 0 } = { ...splices[at], ...splices[at + 1], ...splices[at + 2] };
    start += retain;
    // From "two" to "ten two", the splice inserts "en t". A reader expects "ten ".
    const begun = before.slice(done, start).split(/\s/).at(-1)!;
    const canShift = [insert, before.slice(start, start + removed)].every((text) => (begun + text).endsWith(begun));
    const kept = start - done - (canShift ? begun.length : 0);
    yield { kept, removed, added: insert.length };
    done += kept + removed;
    start += removed;
  }
  yield { kept: before.length - done, removed: 0, added: 0 };
}

function spell(parent: Node, start = 0, around = "", into: Spelled = { text: "", positions: [], formats: [], leaves: new Map() }): Spelled {
  const add = (text: string, position: number, format: string) => {
    into.text += text;
    for (let at = 0; at < text.length; at++) {
      into.positions.push(position + at);
      into.formats.push(format);
    }
  };
  parent.forEach((node, offset) => {
    // Overlapping marks of one type have no fixed order.
    const format = around + JSON.stringify([node.type.name, node.attrs, node.marks.map((mark) => JSON.stringify(mark)).sort()]);
    if (node.isLeaf && !node.isText) into.leaves.set(into.text.length, node);
    if (node.isLeaf) add(node.text ?? EMBED, start + offset, format);
    else spell(node, start + offset + 1, format, into);
  });
  if (parent.isTextblock) add("\n", start + parent.content.size, around);
  return into;
}
