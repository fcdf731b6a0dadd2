// Plans the `assign` of a tree.
import { movedId } from "../../seam/moves.js";
import type { Plan, Versions } from "../assign.js";
import { rising } from "../match.js";
import type { Spot } from "../spot.js";
import type { TreeField } from "./field.js";
import { TOPS, type TreeTop } from "./outline.js";

/** A node as `assign` takes it. Without `data`, it keeps what it holds. Without `children`, it has none. */
export interface NodeData<D> {
  readonly id?: string;
  readonly data?: D;
  readonly children?: readonly NodeData<D>[];
}

/** The plain data that a tree takes. */
export type TreeData<D> = { readonly [top in TreeTop]?: readonly NodeData<D>[] };

interface Listed {
  /** A new node gets its id when it is created. */
  id: string | undefined;
  readonly top: string;
  readonly parent: Listed | undefined;
  readonly index: number;
  readonly parts: ReadonlyMap<unknown, unknown>;
  readonly children: Listed[];
}

/** The tops and the nodes of plain data, each before its children. It checks their form. */
function listOf(at: Spot, data: unknown): Listed[] {
  const tops = at.entries(data);
  for (const top of tops.keys()) if (!TOPS.includes(top as TreeTop)) throw at.below(top).refusal("a tree has only root, bin and strays");
  const meant = TOPS.filter((top) => at.isInList || tops.get(top) !== undefined);
  const all = meant.map((top): Listed => ({ id: top, top, parent: undefined, index: 0, parts: new Map([["children", tops.get(top)]]), children: [] }));
  const [ids, met] = [new Set<unknown>(TOPS), new Set<unknown>()];
  for (const parent of all) {
    const among = at.shownAs(() => pathOfChildren(at, parent));
    const children = parent.parts.get("children");
    // A template may stand in many places, but not below itself.
    if (met.has(children) && lineOf(parent.parent).some(({ parts }) => parts.get("children") === children)) throw among.refusal("a node contains itself");
    among.array(children).forEach((node, index) => {
      const here = among.below(index);
      const parts = here.entries(node ?? null);
      const given = parts.get("id");
      for (const name of parts.keys()) if (!["id", "data", "children"].includes(name as string)) throw here.refusal(`a node has id, data and children, not ${name}`);
      if (given !== undefined && typeof given !== "string") throw here.expected("a string as the id", given);
      if (ids.has(given)) throw here.refusal("a node is there twice");
      if (given !== undefined) ids.add(given);
      const listed: Listed = { id: given && at.core.moves.reduce(movedId, given), top: parent.top, parent, index, parts, children: [] };
      parent.children.push(listed);
      all.push(listed);
    });
    if (parent.children.length > 0) met.add(children);
  }
  return all;
}

/** The way from its top to a node. */
function lineOf(node: Listed | undefined): Listed[] {
  const line = [];
  for (let at = node; at; at = at.parent) line.push(at);
  return line.reverse();
}

const pathOfChildren = (tree: Spot, node: Listed) => [...tree.shownPath, ...lineOf(node).flatMap(({ parent, top, index }) => (parent ? [index, "children"] : top))];

const byId = (all: Listed[]) => new Map(all.filter(({ id }) => id !== undefined).map((node) => [node.id, node]));

/** @internal `plan` plans the data of one node. */
export function planTree(at: Spot, versions: Versions, plan: (at: Spot, versions: Versions) => Plan): Plan<TreeField<unknown, unknown>> {
  const base = byId(listOf(at, versions[0]));
  const [now, next] = [versions[1] === versions[0] ? base : byId(listOf(at, versions[1])), listOf(at, versions[2])];
  const named = byId(next);
  const removed = [...base.values()].filter(({ id, top }) => named.has(top) && !named.has(id) && now.has(id));
  const steps: ((tree: TreeField<unknown, unknown>) => unknown)[] = [];
  for (const parent of next) {
    const indexBefore = (was: Listed | undefined) => (was && was.parent?.id === parent.id ? was.index : -1);
    const staying = rising(parent.children.map(({ id }) => indexBefore(base.get(id))));
    for (const node of parent.children) {
      const [is, { parts }] = [now.get(node.id), node];
      const was = base.get(node.id) ?? is;
      const isMeant = parts.get("data") !== undefined || (parts.has("data") && at.type.item?.kind === "lwwRegister");
      const here = at.below(node.id ?? node.index).shownAs(() => [...pathOfChildren(at, parent), node.index, "data"]);
      const write = isMeant ? plan(here, [was?.parts.get("data"), is?.parts.get("data"), parts.get("data")]) : undefined;
      // Somebody has removed it since.
      if (was && !is) continue;
      if (!staying.has(node.index)) steps.push((tree) => place(tree, node, parent, !is));
      if (write) steps.push((tree) => write(tree.child(node.id as string)));
    }
  }
  // Last, so that nodes can leave those that go.
  if (removed.length > 0) steps.push((tree) => removeOnly(tree, new Set(removed.map(({ id }) => id as string)), named));
  return steps.length > 0 ? (tree) => steps.forEach((step) => step(tree)) : undefined;
}

/** Others may have put nodes below these since the base. Those go where the data lists them, or else to the end of the root. */
function removeOnly(tree: TreeField<unknown, unknown>, ids: Set<string>, named: Map<string | undefined, Listed>): void {
  for (const id of ids) {
    for (const child of tree.children(id).filter((other) => !ids.has(other))) {
      const listed = named.get(child);
      if (listed?.parent) place(tree, listed, listed.parent, false);
      if (tree.parentOf(child) === id) tree.move(child, "root");
    }
  }
  for (const id of ids) tree.remove(id);
}

/** Puts a node behind its nearest earlier sibling that is there. If its parent takes no nodes, a new one goes to the end of the root. */
function place(tree: TreeField<unknown, unknown>, node: Listed, { id: parentId, children }: Listed, isNew: boolean): void {
  const [id, parent] = [node.id as string, parentId as string];
  const isOpen = parent === "root" || parent === "bin" || tree.has(parent);
  let previous = isOpen ? node.index - 1 : -1;
  while (previous >= 0 && tree.parentOf(children[previous]?.id as string) !== parent) previous--;
  const to = previous < 0 ? 0 : tree.indexOf(children[previous]?.id as string) + 1;
  if (isNew) node.id = (isOpen ? tree.create(parent, undefined, to) : tree.create("root")).id;
  else if (tree.canMove(id, parent)) tree.move(id, parent, tree.parentOf(id) === parent && tree.indexOf(id) < to ? to - 1 : to);
}
