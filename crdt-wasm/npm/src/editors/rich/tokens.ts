// The leaves of an editor as tokens of a draft.
import type { Node } from "prosemirror-model";
import { type Attrs, EMBED, NONE, only } from "../../fields/rich/blocks.js";
import type { Token } from "../../fields/rich/draft.js";
import { RUNS_KIND } from "../../fields/rich/lines.js";
import { cut, idsOf } from "../../fields/rich/spans.js";
import { within } from "../../fields/rich/stretches.js";
import { dialectOf } from "./attrs.js";
import { childrenOf, inlineOf, type Leaf } from "./flatten.js";
import { widthOf } from "./pieces.js";
import { sources } from "./render.js";

export interface Placed extends Token {
  /** Before it, or inside of it if it has content. */
  readonly pos: number;
  readonly node: Node;
  readonly leaf: Leaf;
  /** The marks of a stored one, with those that the schema hides. */
  stored?: Attrs;
}

/** The start of a leaf, and those of its characters that lie in a range. */
export function tokensOf(leaf: Leaf, from: number, to: number): Placed[] {
  const { node: block, attrs } = leaf;
  const tokens: Placed[] = [{ char: "\n", attrs, marks: NONE, pos: leaf.pos + Number(!block.isLeaf), node: block, leaf }];
  const [inner, nodes] = block.inlineContent ? [leaf.pos + 1, childrenOf(block)] : [leaf.pos, [block]];
  const { index, offset } = block.inlineContent ? block.childAfter(Math.max(0, Math.min(from - inner, block.content.size))) : { index: 0, offset: 0 };
  for (let [nth, end] = [index, inner + offset], node; end < to && (node = nodes[nth]); nth++) {
    const start = end;
    if ((end += node.nodeSize) <= from) continue;
    let pos = node.isText ? Math.max(start, from) : start + Number(!node.isLeaf);
    const { text = EMBED, embed = NONE, marks } = inlineOf(node.isText ? node.cut(pos - start, Math.min(end, to) - start) : node);
    for (const char of text) {
      tokens.push({ char, attrs: embed, marks, pos, node, leaf });
      pos += char.length;
    }
  }
  return tokens;
}

/** The same for a rendered leaf, with what is stored for each. */
export function storedTokens(leaf: Leaf, from: number, to: number): Placed[] {
  const source = sources.get(leaf.node);
  if (!source) return [];
  const [tokens, { line, pieces, isFirst }, { knows }] = [tokensOf(leaf, from, to), source, dialectOf(leaf.node.type.schema)];
  Object.assign(tokens[0]!, { id: line.id, attrs: line.attrs });
  let [next, end] = [1, leaf.pos + Number(leaf.node.inlineContent)];
  for (const piece of pieces) {
    const start = end;
    if ((end += widthOf(piece)) <= from || start >= to) continue;
    let at = piece.at + (piece.node ? 0 : Math.max(0, from - start));
    for (const { text, marks, table } of within(RUNS_KIND, line.runs, at, piece.at + Math.min(piece.text.length, to - start))) {
      const [ids, stored, first] = [idsOf(cut(line.spans, at, at + text.length)), only(marks, knows), at];
      while (at < first + ids.length) at += Object.assign(tokens[next++]!, { id: ids[at - first], at, stored, table }).char.length;
    }
  }
  return isFirst ? tokens : tokens.slice(1);
}
