// The snapshots of a tree. Nothing here calls itself, as a tree may be deeper than the stack.

/** A node in the snapshot of a tree. It stays the same object until something in it or below it changes. */
export interface TreeNode<S> {
  readonly id: string;
  readonly data: S;
  readonly children: readonly TreeNode<S>[];
}

/**
 * The parents that are no nodes. `bin` has what was trashed. `strays` has the nodes whose parents were removed by somebody who did
 * not know of them.
 */
export type TreeTop = "root" | "bin" | "strays";

/** The snapshot of a tree. */
export type TreeSnapshot<S> = { readonly [top in TreeTop]: readonly TreeNode<S>[] };

/** @internal By their numbers in the seam. */
export const TOPS: readonly TreeTop[] = ["root", "bin", "strays"];

/** @internal Where the nodes come from. */
export interface Source<S> {
  /** Parents come before their children, and siblings in order. */
  readAll(): [ids: string[], parents: string[], data: S[]];
  placeOf(id: string): { parent: string; index: number } | undefined;
  look(id: string): S;
}

/** @internal A node as the wasm lists it: behind its parent, and behind all that is below its earlier siblings. */
export interface OutlineRow<S> {
  readonly id: string;
  readonly depth: number;
  readonly data: S;
}

/** @internal */
export function snapshotOfRows<S>(rowsOf: (top: TreeTop) => readonly OutlineRow<S>[]): TreeSnapshot<S> {
  const nodesBelow = (top: TreeTop) => {
    // From the back, the children of a node are complete before it. Each depth gathers those that wait for their parent.
    const waiting: TreeNode<S>[][] = [];
    const take = (depth: number) => Object.freeze(waiting[depth]?.splice(0).reverse() ?? []);
    for (const { id, depth, data } of rowsOf(top).toReversed()) (waiting[depth] ??= []).push(Object.freeze({ id, data, children: take(depth + 1) }));
    return take(0);
  };
  return Object.freeze({ root: nodesBelow("root"), bin: nodesBelow("bin"), strays: nodesBelow("strays") });
}

/** @internal Iterates over the nodes of a snapshot, level by level. */
export function* nodesIn<S>(snapshot: TreeSnapshot<S>): Generator<TreeNode<S>> {
  const levels = TOPS.map((top) => snapshot[top]);
  for (const siblings of levels) {
    for (const node of siblings) {
      yield node;
      levels.push(node.children);
    }
  }
}

interface Row<S> {
  readonly id: string;
  up: Row<S> | undefined;
  data: S;
  readonly below: Row<S>[];
  /** The snapshots of those below. Only a parent that has changed needs this copy. */
  nodes: (TreeNode<S> | undefined)[] | undefined;
  node: TreeNode<S> | undefined;
}

/** When more nodes have changed, reading the tree again is cheaper than following them. */
const CHANGED_MAX = 256;
/** No two nodes share an array, or they would in a `structuredClone` that a caller goes on to change. */
const none = () => Object.freeze([]);

/** @internal What a tree held when it was read last. Reading it again looks only at the changed nodes and their ancestors. */
export class Outline<S> {
  #rows = new Map<string, Row<S>>();
  /** Not there when nobody knows what changed. */
  #changed: Set<string> | undefined;

  constructor(readonly source: Source<S>) {}

  note(id: string): void {
    if (this.#changed && this.#changed.add(id).size > CHANGED_MAX) this.forget();
  }

  forget(): void {
    this.#changed = undefined;
  }

  /** Takes a snapshot that was read with a container above. */
  assume(snapshot: TreeSnapshot<S>): void {
    const tops = TOPS.map((id) => ({ id, data: undefined as S, children: snapshot[id] }));
    for (const node of [...tops, ...nodesIn(snapshot)]) {
      const row = this.#row(node.id);
      row.node = node;
      row.data = node.data;
      for (const child of node.children.map(({ id }) => this.#row(id))) {
        child.up = row;
        row.below.push(child);
      }
    }
    this.#changed = new Set();
  }

  snapshot(last: TreeSnapshot<S> | undefined): TreeSnapshot<S> {
    const changed = this.#changed;
    this.#changed = new Set();
    try {
      if (changed) this.#follow(changed);
      else this.#readAll();
    } catch (error) {
      // A check of the schema may throw.
      this.forget();
      throw error;
    }
    const tops = TOPS.map((top) => [top, this.#row(top).node?.children] as const);
    return last && tops.every(([top, nodes]) => last[top] === nodes) ? last : (Object.freeze(Object.fromEntries(tops)) as TreeSnapshot<S>);
  }

  #row(id: string): Row<S> {
    let row = this.#rows.get(id);
    if (!row) this.#rows.set(id, (row = { id, up: undefined, data: undefined as S, below: [], nodes: undefined, node: undefined }));
    return row;
  }

  #readAll(): void {
    const [[ids, parents, data], before] = [this.source.readAll(), this.#rows];
    this.#rows = new Map();
    for (const top of TOPS) this.#row(top);
    ids.forEach((id, at) => {
      const row = this.#row(id);
      row.data = data[at] as S;
      (row.up = this.#row(parents[at] as string)).below.push(row);
    });
    for (const row of [...this.#rows.values()].reverse()) {
      row.node = before.get(row.id)?.node;
      const [old, nodes] = [row.node?.children ?? none(), row.below.map(({ node }) => node)];
      renew(row, old.length === nodes.length && nodes.every((node, at) => node === old[at]) ? undefined : nodes);
    }
  }

  /** The other nodes keep their parents and their order. So the changed ones are taken out, and put in again from the front. */
  #follow(changed: Set<string>): void {
    const { source } = this;
    const places = Array.from(changed, (id) => ({ row: this.#row(id), place: source.placeOf(id) }));
    const rearranged = new Set<Row<S>>();
    for (const { row, place } of places) {
      if (place && this.#row(place.parent).below[place.index] === row) continue;
      for (const up of [row.up, place && this.#row(place.parent)]) if (up) rearranged.add(up);
    }
    for (const { row, place } of places) {
      if (row.up) splice(row.up, row.up.below.indexOf(row));
      row.up = undefined;
      if (!place) this.#rows.delete(row.id);
    }
    for (const { row, place } of places.sort((a, b) => (a.place?.index ?? 0) - (b.place?.index ?? 0))) {
      if (!place) continue;
      splice((row.up = this.#row(place.parent)), place.index, row);
      row.data = source.look(row.id);
    }
    for (const row of bottomUp([...places.map((it) => it.row), ...rearranged])) {
      if (!renew(row, rearranged.has(row) ? nodesOf(row).slice() : undefined) || !row.up) continue;
      nodesOf(row.up)[row.up.below.indexOf(row)] = row.node;
      rearranged.add(row.up);
    }
  }
}

const nodesOf = <S>(row: Row<S>) => (row.nodes ??= [...(row.node?.children ?? none())]);

/** Takes a child out, or puts this one in. */
function splice<S>(parent: Row<S>, index: number, ...child: [Row<S>] | []): void {
  nodesOf(parent).splice(index, 1 - child.length, ...child.map(({ node }) => node));
  parent.below.splice(index, 1 - child.length, ...child);
}

/** Gives a row a new snapshot if it has other data, or these new children. @returns whether it did. */
function renew<S>(row: Row<S>, nodes: Row<S>["nodes"]): boolean {
  const { id, data, node } = row;
  if (node && node.data === data && !nodes) return false;
  row.node = Object.freeze({ id, data, children: nodes ? Object.freeze(nodes as TreeNode<S>[]) : (node?.children ?? none()) });
  return true;
}

/** These rows and their ancestors, each before its parent. */
function bottomUp<S>(rows: Row<S>[]): Row<S>[] {
  const topDown = new Set<Row<S>>();
  for (const row of rows) {
    const way = [];
    for (let at: Row<S> | undefined = row; at && !topDown.has(at); at = at.up) way.push(at);
    for (const at of way.reverse()) topDown.add(at);
  }
  return [...topDown].reverse();
}
