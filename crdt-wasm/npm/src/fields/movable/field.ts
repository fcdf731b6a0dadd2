import type { Reader } from "../../base/bytes.js";
import { attempt } from "../../base/host.js";
import { brief } from "../../base/path.js";
import type { Value } from "../../base/values.js";
import { type Move, movedId } from "../../ffi/moves.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import { ItemData } from "../plain/assign.js";
import type { Base } from "../base.js";
import { forgetIndexes, lookUp, sizeAhead, UNREAD } from "../column.js";
import { Entries, SEARCHED_MAX } from "../entries.js";
import { bytesOfId, counterOf, readId } from "../ids.js";
import type { Item } from "../list.js";
import type { AssignOptions, Plain } from "../schema.js";
import { nodesIn, Outline, TOPS, type TreeSnapshot, type TreeTop } from "./outline.js";
import { Table } from "../table.js";
import type { TreeData } from "./data.js";
import { Top, TreeAction, TreeQuestion } from "../../ffi/tables.js";

/** The parent of a tree node: the id of another node, `"root"`, `"bin"` (the trash) or `"strays"` (the orphans). */
export type TreeParent = TreeTop | (string & {});

const isId = (id: string) => /^[0-9a-f]{32}:[1-9]\d*$/.test(id) && counterOf(id) <= 2 ** 48;
const CODES: Record<TreeTop, Top> = { root: Top.Root, bin: Top.Bin, strays: Top.Strays };

/** Where a node stands. A top has only children. */
interface Place {
  readonly parent?: string;
  readonly top?: TreeTop;
  readonly index?: number;
  readonly children: string[];
}

function readParent(from: Reader): string {
  const code: Top = from.byte();
  return TOPS.find((top) => CODES[top] === code) ?? readId(from);
}

/**
 * An ordered tree with movable nodes, each of which holds a field. `F` is the object that edits a node, `S` its snapshot.
 *
 * A node keeps its id and its data when it is moved. Whatever replicas do at the same time, each node is in one place, and never
 * below itself. For a delete button, use {@link trash}: it loses nothing that others do meanwhile.
 */
export class TreeField<F, S> extends Entries<TreeSnapshot<S>, S, string> {
  #outline: Outline<S> | undefined;

  /** The number of nodes, with those in the bin and the strays. */
  get size(): number {
    return sizeAhead(this) ?? this.ask(seam.size);
  }

  /** Whether a node exists. It may be in the bin. */
  has(id: string): boolean {
    return this.parentOf(id) !== undefined;
  }

  /** The field of a node. If that was removed, it is empty, and edits of it throw `OUT_OF_RANGE`. */
  get(id: string): Item<F> {
    this.checkKey(id);
    return this.faceOf(id) as Item<F>;
  }

  /** The ids of the children, in order. */
  children(parent: TreeParent = "root"): readonly string[] {
    const place = lookUp(this, parent);
    if (place && place !== UNREAD) return place.children.slice();

    const [from, ids] = [this.#read(TreeQuestion.Children, parent), [] as string[]];
    while (!from.done) ids.push(readId(from));
    return ids;
  }

  /** Returns the parent of a node, or `undefined` if the node does not exist. */
  parentOf(id: string): TreeParent | undefined {
    return this.#find(id)?.parent;
  }

  /** The index of a node among its siblings, or −1 if it does not exist. */
  indexOf(id: string): number {
    return this.#find(id)?.index ?? -1;
  }

  /** Returns whether a node is under the root, the bin or the strays, or `undefined` if the node does not exist. */
  topOf(id: string): TreeTop | undefined {
    const place = this.#find(id);
    return place?.parent === undefined ? undefined : (place.top ?? (readParent(this.#read(TreeQuestion.Top, id)) as TreeTop));
  }

  #find(id: string): Partial<Place> | undefined {
    const place = typeof id === "string" ? lookUp(this, id) : UNREAD;
    return place === UNREAD ? this.#placeOf(id) : place;
  }

  /** @internal */
  readTable(): Table<string, Place> {
    return this.readContent();
  }

  /** @internal The places of the tops and of all nodes. Parents come before their children, and siblings in order. */
  decode(from: Reader): Table<string, Place> {
    const ids: string[] = [];
    const places: Place[] = [];
    for (const top of TOPS) {
      // The indexes of the top and of the nodes that lead from it to the last one.
      const way = [ids.length];
      ids.push(top);
      places.push({ children: [] });
      for (const end = from.u32() + from.at; from.at < end; ) {
        const id = readId(from);
        const depth = from.u32();
        const above = way[depth] as number;
        const index = (places[above] as Place).children.push(id) - 1;
        way[depth + 1] = ids.length;
        ids.push(id);
        places.push({ parent: ids[above] as string, top, index, children: [] });
      }
    }
    return new Table(ids, places);
  }

  /**
   * Creates a node before the child at `index`, or as the last one. Plain data or a function fills it, in the same edit. If the
   * function throws, the node is removed again.
   *
   * ```ts
   * const { id } = pages.create("root", { title: "Plans" });
   * pages.create(id, { title: "Monday" }, 0);
   * ```
   * @throws `OUT_OF_RANGE` if the parent or the index is not there, and what {@link assign} throws.
   */
  create(parent: TreeParent, fill?: (node: Item<F>) => void, index?: number): Item<F>;
  create(parent: TreeParent, data: NonNullable<Plain<F>>, index?: number): Item<F>;
  create(parent: TreeParent, fill?: unknown, index = this.#count(parent)): Item<F> {
    if (typeof index !== "number") throw this.refusal("BAD_VALUE", "create takes a parent, then the data, then an index");
    if (parent === "strays") throw this.refusal("OUT_OF_RANGE", 'expected "root", "bin" or the id of a node as the parent, not "strays"');

    // If the function throws, to remove the node would leave the key that its creation has created.
    const step = typeof fill === "function" && this.keyCreation() ? "stepOrRollBack" : "step";
    return this.core[step](() => {
      const data = typeof fill === "function" || fill === undefined || fill === null ? undefined : new ItemData(this, index, fill);
      const counter = data?.addAsRow(this.#bytes(parent), index);
      if (counter) return this.get(`${this.core.writer}:${counter}`);

      const write = data?.plan();
      const id = this.#change(TreeAction.Create, "root", parent, index) as string;
      if (!write) this.core.openRows(this, id, bytesOfId(id));
      const node = this.get(id);
      try {
        if (typeof fill === "function") fill(node);
        else write?.(this.child(id));
      } catch (error) {
        attempt(() => this.remove(id));
        throw error;
      }
      return node;
    });
  }

  /** Whether {@link move} would accept this move: both exist, and the parent is not the node or a descendant of it. */
  canMove(id: string, parent: TreeParent): boolean {
    let above: string | undefined = parent;
    while (above !== undefined && above !== id && !TOPS.includes(above as TreeTop)) above = this.parentOf(above);
    return above !== undefined && above !== id && parent !== "strays" && this.has(id);
  }

  /**
   * Moves a node with all below it. Afterwards it is the child at `index`, or the last one. @returns whether anything changed.
   * @throws `OUT_OF_RANGE` unless {@link canMove}, and for an index beyond the end.
   */
  move(id: string, parent: TreeParent, index?: number): boolean {
    this.checkKey(id);
    if (!TOPS.includes(parent as TreeTop)) this.checkKey(parent);
    return this.#change(TreeAction.Move, id, parent, index) !== undefined;
  }

  /** Moves a node with all below it into the bin. @returns whether anything changed. */
  trash(id: string): boolean {
    return this.has(id) && this.#change(TreeAction.Trash, id) !== undefined;
  }

  /**
   * Restores a node from the bin or the strays: to where it was trashed if that is below the root, and else to the end of the root.
   * @returns whether anything changed.
   */
  restore(id: string): boolean {
    return this.has(id) && this.#change(TreeAction.Restore, id) !== undefined;
  }

  /** Removes a node and all that this replica sees below it. That wins over concurrent edits and moves. @returns whether it was there. */
  remove(id: string): boolean {
    return this.has(id) && this.#change(TreeAction.Remove, id) !== undefined;
  }

  /** Removes all nodes that this replica sees in the bin. */
  emptyBin(): void {
    this.#change(TreeAction.EmptyBin, "bin");
  }

  /** Removes all nodes that this replica sees, also those in the bin. */
  clear(): void {
    this.edit(seam.clear);
  }

  /**
   * Creates, moves, edits and removes nodes until the tree holds this data. Nodes go by their `id`; without a known one, they are
   * new. If `root`, `bin` or `strays` is left out, it stays. Refused data changes nothing.
   */
  override assign(data: TreeData<Plain<F>> | TreeSnapshot<S>, options?: AssignOptions<TreeSnapshot<S>>): void {
    super.assign(data as TreeSnapshot<S>, options);
  }

  /** @returns the node, if anything changed. */
  #change(action: TreeAction, node: string, parent = "root", index?: number): string | undefined {
    const why = () => {
      if (action === TreeAction.Move && !this.has(node)) return `the node ${node} is not in the tree`;
      if (parent !== "root" && parent !== "bin" && !this.has(parent)) return `expected "root", "bin" or the id of a node as the parent, not "${brief(parent)}": it may have been removed`;
      if (action === TreeAction.Move && !this.canMove(node, parent)) return "a node cannot be moved below itself";
      return `index ${brief(index)} is out of range: the parent has ${this.#count(parent)} children`;
    };
    if (index !== undefined && (typeof index !== "number" || index !== index >>> 0)) throw this.refusal("OUT_OF_RANGE", why());
    const [nodeBytes, parentBytes] = [this.#bytes(node), this.#bytes(parent)];
    const answer = this.change((doc, handle) => seam.tree_edit(doc, handle, action, nodeBytes, parentBytes, index ?? -1), why);
    if (answer === 0) return undefined;
    return action === TreeAction.Create ? `${this.core.writer}:${answer}` : node;
  }

  /** Refuses a node in place of its id, or `trash(node)` would quietly do nothing. No id at all is just not in the tree. */
  #isId(id: unknown): boolean {
    if (typeof id !== "string" && id !== undefined && id !== null) throw this.refusal("BAD_VALUE", `expected the id of a node, not ${brief(id)}`);
    return typeof id === "string" && isId(id);
  }

  #bytes(parent: string): Uint8Array {
    const top = TOPS.includes(parent as TreeTop) ? CODES[parent as TreeTop] : -1;
    return top < 0 ? this.bytesOf(parent) : Uint8Array.of(top);
  }

  #read(question: TreeQuestion, about: string): Reader {
    return this.reach((handle) => answerOf(seam.tree_read(this.core.doc, handle, question, this.#bytes(about))));
  }

  #count(parent: string): number {
    const from = this.#read(TreeQuestion.Count, parent);
    return from.done ? 0 : from.u32();
  }

  #placeOf(id: string): { parent: string; index: number } | undefined {
    const from = this.#isId(id) ? this.#read(TreeQuestion.Place, id) : undefined;
    return from && !from.done ? { parent: readParent(from), index: from.u32() } : undefined;
  }

  #descendants(): [ids: string[], parents: string[]] {
    const { keys, values = [] } = this.readTable();
    return [keys.filter((_, at) => values[at]?.parent), values.flatMap(({ parent }) => parent ?? [])];
  }

  /** @internal */
  readIds(): string[] {
    return this.#descendants()[0];
  }

  /** @internal */
  override note(id: Value): void {
    // Under the same name, a peer with another schema may have a map.
    if (typeof id !== "string" || !isId(id)) return;
    super.note(id);
    forgetIndexes(this);
    this.#outline?.note(id);
  }

  /** @internal */
  override drop(): void {
    super.drop();
    this.#outline?.forget();
  }

  /** @internal */
  override rename(node: Base<unknown>, move: Move): void {
    node.name = movedId(node.name as string, move);
    node.encodedName = undefined;
  }

  /** @internal */
  override lacks(id: string | number): boolean {
    return !this.#placeOf(id as string);
  }

  /** @internal */
  override checkKey(id: string): void {
    if (!this.#isId(id)) throw this.refusal("BAD_VALUE", `expected the id of a node, not "${brief(id)}"`);
  }

  /** @internal */
  override idsInOrder(): string[] {
    return this.readIds();
  }

  /** @internal */
  override bytesOf(id: string): Uint8Array {
    this.checkKey(id);
    return bytesOfId(id);
  }

  /** @internal */
  override assume(snapshot: TreeSnapshot<S>): void {
    super.assume(snapshot);
    const nodes = [...nodesIn(snapshot)];
    this.assumeEntries(nodes.map(({ id }) => id), nodes.map(({ data }) => data));
    this.#ownOutline.assume(snapshot);
  }

  /** @internal */
  override entryIn(snapshot: TreeSnapshot<S>, id: string): unknown {
    let left = SEARCHED_MAX;
    for (const node of nodesIn(snapshot)) {
      if (node.id === id) return node.data;
      if (left-- === 0) break;
    }
    return UNREAD;
  }

  /** @internal */
  override make(last: TreeSnapshot<S> | undefined): TreeSnapshot<S> {
    if (!this.core.isTold) this.#outline?.forget();
    return this.#ownOutline.snapshot(last);
  }

  get #ownOutline(): Outline<S> {
    return (this.#outline ??= new Outline({
      readAll: () => {
        this.core.wasRead(this.ask(seam.size));
        const [ids, parents] = this.#descendants();
        return [ids, parents, this.keepAll(ids)[1]];
      },
      placeOf: (id) => {
        const place = this.#placeOf(id);
        if (!place) this.kept.delete(id);
        return place;
      },
      look: (id) => this.keep(id),
    }));
  }
}
