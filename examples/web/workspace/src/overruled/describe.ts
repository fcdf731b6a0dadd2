import type { Conflict, Schema, StoredDoc } from "crdt-wasm";

import { allNodes, type AnyTree, titleOf } from "../data/tree";
import { formatting, passageOf } from "./formats";

const LETTERS_MAX = 120;

/** One sentence for the user. It is made once and stored, so it must stay true after later edits. */
export async function describe(doc: StoredDoc<Schema>, conflict: Conflict): Promise<string> {
  const { kind, path, written, by = "somebody" } = conflict;
  if (kind === "styled") {
    // The edit is listed even if its text is gone, or the document cannot be copied.
    const passage = await passageOf(doc, conflict).catch(() => "");
    return `You ${formatting(written, quote(passage))}, and ${by} formatted it differently.`;
  }
  if (kind === "removed") return `You wrote ${quote(written)} in something that ${by} deleted.`;
  if (kind === "overruled" && !written) return `You cleared something, and ${by} set it at the same time.`;
  if (kind === "overruled") return `You wrote ${quote(written)}, and ${by} replaced it.`;

  // Only the nodes of trees are moved: pages, columns and cards.
  const tree = doc.root[path[0] as string] as unknown as AnyTree;
  const nodes = allNodes(tree.snapshot());
  const nameOf = (id: unknown) => `“${titleOf(nodes.find((node) => node.id === id))}”`;
  const { parent, index } = written as { parent: string; index: number };
  const position = `position ${index + 1}${parent === "root" ? "" : ` in ${nameOf(parent)}`}`;
  const place = parent === "bin" || parent === "strays" ? "the bin" : position;
  return `You moved ${nameOf(path[1])} to ${place}, and a move by ${by} overruled that.`;
}

function quote(data: unknown): string {
  const letters = [...textOf(data).trim()];
  return letters.length === 0
    ? "something"
    : `“${letters.slice(0, LETTERS_MAX).join("")}${letters.length > LETTERS_MAX ? "…" : ""}”`;
}

/** The words in a snapshot, without its ids and formats. */
function textOf(data: unknown): string {
  if (typeof data === "string") return data;
  const parts = Object.entries(Object(data)).filter(
    ([name]) => !["id", "key", "attrs", "marks", "embed", "author", "binnedWith"].includes(name),
  );
  return parts
    .map(([, part]) => textOf(part))
    .filter(Boolean)
    .join(" ");
}
