// Counts the letters, marks and attributes of a rich text, to tell whether an edit has added or removed some. Servers do this in
// crdt-core's `plain/parts.rs`.
import { type Attrs, type Block, EMBED, equal } from "./blocks.js";

/** A multiset: how often each letter, each letter with one of its marks, and each attribute occurs. */
type Parts = Map<string, number>;

/** Counts the parts of some blocks, including those in tables, into `parts`. Their positions are ignored. */
function countParts(blocks: readonly Block[], parts: Parts = new Map()): Parts {
  const add = (part: string) => parts.set(part, (parts.get(part) ?? 0) + 1);
  const spell = (attrs?: Attrs) =>
    Object.entries(attrs ?? {}).map((entry) =>
      JSON.stringify(entry, (_, it) => (typeof it === "bigint" ? `${it}` : it)),
    );
  for (const { attrs, content } of blocks) {
    spell(attrs).forEach(add);
    for (const { text = EMBED, marks, embed, rows = [] } of content) {
      // Count each letter once by itself, and once with each of its marks.
      const suffixes = ["", ...spell(marks)];
      for (const letter of text) for (const suffix of suffixes) add(letter + suffix);
      spell(embed).forEach(add);
      for (const row of rows) {
        spell(row.attrs).forEach(add);
        for (const cell of row.cells) {
          spell(cell?.attrs).forEach(add);
          countParts(cell?.blocks ?? [], parts);
        }
      }
    }
  }
  return parts;
}

/** Returns true if no part occurs more often in `some` than in `all`. */
const isSubset = (some: Parts, all: Parts) => [...some].every(([part, count]) => count <= (all.get(part) ?? 0));

/** Whether stored blocks differ from their base by more than deletions. */
export function hasAdditions(stored: readonly Block[], base: readonly Block[]): boolean {
  const are = countParts(stored);
  const were = countParts(base);
  // Different blocks with the same parts were rearranged, which is no mere deletion.
  return !equal(stored, base) && (!isSubset(are, were) || isSubset(were, are));
}

/** Whether a save has removed more from a rich text than its form had removed from the base. */
export function removesUnseen(
  ...all: [base: readonly Block[], form: readonly Block[], before: readonly Block[], after: readonly Block[]]
): boolean {
  const [base, form, before, after] = all.map((blocks) => countParts(blocks)) as [Parts, Parts, Parts, Parts];
  if (isSubset(before, base)) return false;

  // Take away what the form has removed on purpose. All the rest must still be there.
  for (const [part, count] of before)
    before.set(part, count - Math.max(0, (base.get(part) ?? 0) - (form.get(part) ?? 0)));
  return !isSubset(before, after);
}
