// The leaves of an editor as tokens of a draft.
import type { Node } from "prosemirror-model";
import { type Attrs, EMBED, NONE, only } from "../../fields/rich/blocks.js";
import type { Token } from "../../fields/rich/draft.js";
import { GONE, RUNS_KIND } from "../../fields/rich/lines.js";
import { cut, idsOf } from "../../fields/rich/spans.js";
import { within } from "../../fields/rich/stretches.js";
import { dialectOf } from "./attrs.js";
import { childrenOf, inlineOf, type Leaf } from "./flatten.js";
import { widthOf } from "./pieces.js";
import { sources } from "./render.js";
import { hiddenAttrs } from "./safety.js";

export interface Placed extends Token {
  /** Before it, or inside of it if it has content. */
  readonly pos: number;
  readonly node: Node;
  readonly leaf: Leaf;
  /** The marks of a stored one, with those that the schema hides. */
  stored?: Attrs;
  /** The attributes of a stored embed, with those that are hidden. */
  embed?: Attrs;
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
    for (const { text, marks, embed, table } of within(RUNS_KIND, line.runs, at, piece.at + Math.min(piece.text.length, to - start))) {
      const [ids, stored, first] = [idsOf(cut(line.spans, at, at + text.length)), only(marks, knows), at];
      while (at < first + ids.length) at += Object.assign(tokens[next++]!, { id: ids[at - first], at, stored, embed, table }).char.length;
    }
  }
  return isFirst ? tokens : tokens.slice(1);
}

/** The hidden attributes of each node that an edit has removed. A later edit may put that node back. */
const removedWith = new WeakMap<Node["attrs"], Attrs>();

/** Whether an edit has removed a node that had hidden attributes. */
export const hadHiddenAttrs = (node: Node): boolean => removedWith.has(node.attrs);

/** Gives a node that was moved the attributes that are hidden for safety. A move stores it anew, from what the editor shows. */
export function carryHiddenAttrs(olds: readonly Placed[], news: readonly Placed[]): void {
  const hasAttrs = ({ char, node }: Placed) => (char === "\n" ? node.isTextblock : !node.isText);
  const changed = news.filter((token) => hasAttrs(token) && !token.old?.node.sameMarkup(token.node));
  const staying = new Set(news.flatMap(({ old, node, attrs }) => (old?.node.sameMarkup(node) && !(GONE in attrs) ? old : [])));
  const removed: Node[] = [];
  for (const old of olds) {
    if (!hasAttrs(old) || staying.has(old)) continue;
    const hidden = old.embed ? hiddenAttrs(old.embed, old.attrs) : hiddenAttrs(old.attrs, old.leaf.attrs);
    if (hidden === NONE) continue;
    removedWith.set(old.node.attrs, hidden);
    removed.push(old.node);
  }

  for (const token of changed) {
    // Some editors move a node by making an equal one.
    const original = removedWith.has(token.node.attrs) ? token.node : removed.find((node) => node.eq(token.node));
    if (!original) continue;
    token.attrs = { ...token.attrs, ...removedWith.get(original.attrs) };
    if (removed.includes(original)) removed.splice(removed.indexOf(original), 1);
  }
}
