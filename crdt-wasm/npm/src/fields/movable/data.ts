// The plain data of a tree, as crdt-core takes it. Nothing here calls itself, as a tree may be deeper than the stack.
import { movedId } from "../../ffi/moves.js";
import type { Spot } from "../spot.js";
import { TOPS, type TreeTop } from "./outline.js";

/** A node as `assign` takes it. Without `data`, it keeps what it holds. Without `children`, it has none. */
export interface NodeData<D> {
  readonly id?: string;
  readonly data?: D;
  readonly children?: readonly NodeData<D>[];
}

/** The plain data that a tree takes. */
export type TreeData<D> = { readonly [top in TreeTop]?: readonly NodeData<D>[] };

/** @internal */
export interface Row {
  /** The place of its data. */
  readonly at: Spot;
  id: string | undefined;
  readonly depth: number;
  data?: unknown;
}

/** @internal For each top that is named, its nodes, each behind its parent. */
export class Outlines {
  constructor(readonly tops: (readonly [TreeTop, Row[]])[]) {}
}

/** Children that are being listed. */
interface Level {
  readonly up: Level | undefined;
  /** The index of their parent. */
  readonly index: number;
  readonly given: unknown;
  nodes: Iterator<[number, unknown]> | undefined;
}

/** @internal It checks the form of the nodes. */
export function outlinesOf(at: Spot, data: unknown): Outlines {
  // The base of a form that was saved before. Callers change the rows, so they get copies.
  if (data instanceof Outlines) return new Outlines(TOPS.flatMap((top) => data.tops.filter(([name]) => name === top)).map(([top, rows]) => [top, rows.map((row) => ({ ...row, id: row.id && at.core.moves.reduce(movedId, row.id) }))]));

  const [tops, ids] = [at.entries(data), new Set<unknown>(TOPS)];
  for (const top of tops.keys()) if (!TOPS.includes(top as TreeTop)) throw at.below(top).refusal("a tree has only root, bin and strays");
  return new Outlines(TOPS.filter((top) => tops.get(top) !== undefined).map((top) => [top, rowsOf(at, top, tops.get(top), ids)]));
}

function rowsOf(at: Spot, top: TreeTop, children: unknown, ids: Set<unknown>): Row[] {
  const pathOf = (level: Level) => {
    const steps = [];
    for (let inner = level; inner.up; inner = inner.up) steps.push("children", inner.index);
    return [...at.shownPath, top, ...steps.reverse()];
  };
  const [rows, open]: [Row[], Set<unknown>] = [[], new Set()];
  for (let next: Level | undefined = { up: undefined, index: 0, given: children, nodes: undefined }; next; ) {
    const level: Level = next;
    const among = at.shownAs(() => pathOf(level));
    // A template may stand in many places, but not below itself.
    if (!level.nodes && open.has(level.given)) throw among.refusal("a node contains itself");
    const step = (level.nodes ??= among.array(level.given).entries()).next();
    if (step.done) {
      open.delete(level.given);
      next = level.up;
      continue;
    }
    const [index, node]: [number, unknown] = step.value;
    const here = among.below(index);
    const parts = here.entries(node ?? null);
    const [id, data] = [parts.get("id"), parts.get("data")];
    for (const name of parts.keys()) if (!["id", "data", "children"].includes(name as string)) throw here.refusal(`a node has id, data and children, not ${name}`);
    if (id !== undefined && typeof id !== "string") throw here.expected("a string as the id", id);
    if (ids.has(id)) throw here.refusal("this id is used twice: leave it out to make a copy of the node");
    if (id !== undefined) ids.add(id);
    const row: Row = { at: here.shownAs(() => [...here.shownPath, "data"]), id: id && at.core.moves.reduce(movedId, id), depth: open.add(level.given).size - 1 };
    if (data !== undefined || (parts.has("data") && at.type.item?.kind === "lwwRegister")) row.data = data;
    rows.push(row);
    next = { up: level, index, given: parts.get("children"), nodes: undefined };
  }
  return rows;
}
