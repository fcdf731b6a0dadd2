// Turns the data that a form has just saved into the base of its next save, as `saved.rs` does in crdt-core. The planner has decided
// which item each row is. This only attaches those ids, and keeps from the old base what the data leaves out.
import type { Reader } from "../../base/bytes.js";
import { counterOf, readId } from "../ids.js";
import { type Outlines, outlinesOf, type Row } from "../movable/data.js";
import { idsOfSnapshots } from "../order.js";
import { checkedBlocks } from "../rich/assign.js";
import { type Block, equal } from "../rich/blocks.js";
import { isPlainObject, type Spot } from "../spot.js";
import type { Key } from "../tree.js";
import { readIndex } from "./read.js";

/** For each row of a list or a tree, the id of its item, and its index in the base or −1. */
interface Rows {
  readonly ids: string[];
  readonly sources: readonly number[];
}

/** As in crdt-core. */
interface Pairing extends Rows {
  readonly added: readonly number[];
  readonly others: readonly string[];
}

/** One place in the old base, in the saved data, and in the document after the save. */
interface Versions {
  readonly base: unknown;
  readonly data: unknown;
  readonly now: unknown;
  /** Whether a field that the data leaves out is empty. */
  readonly isComplete: boolean;
}

const MAPS = ["struct", "map", "growMap"];

export class NextBase {
  /** The ids of the nodes that the save has created. */
  readonly ownNodes: string[] = [];
  readonly #pairings = new Map<string, Pairing>();
  readonly #richTexts = new Map<string, readonly Block[]>();

  readPairing(path: readonly Key[], from: Reader): void {
    const ids: string[] = [];
    const sources: number[] = [];
    for (let left = from.u32(); left > 0; left--) {
      sources.push(readIndex(from));
      ids.push(readId(from));
    }

    const added = Array.from({ length: from.u32() }, () => from.u32());
    const others: string[] = [];
    while (!from.done) others.push(readId(from));
    this.#pairings.set(JSON.stringify(path), { ids, sources, added, others });
  }

  /** Notes the snapshot that a rich text would have with the form's edits alone. */
  addRichText(path: readonly Key[], blocks: readonly Block[]): void {
    this.#richTexts.set(JSON.stringify(path), blocks);
  }

  /** Returns the next base of a place. The planner must have accepted the data, and nobody may change it any more. */
  of(at: Spot, place: Versions): unknown {
    const { base, data } = place;
    const { kind, json } = at.type;
    if (data === base || data === undefined) return data;
    if (json ? Array.isArray(data) : kind === "list") return this.#list(at, place);
    if (json ? isPlainObject(data) : MAPS.includes(kind)) return this.#map(at, place);
    if (kind === "tree") return this.#tree(at, place);
    return kind === "richText" ? this.#richText(at, place) : data;
  }

  #map(at: Spot, { base, data, now, isComplete }: Versions): object {
    const { fields, json } = at.type;
    // A value of JSON may have had another kind.
    const entriesOf = (map: unknown) => at.entries(json && at.up?.type.json && !isPlainObject(map) ? undefined : map);
    const were = entriesOf(base);
    const stored = entriesOf(now);

    const saved = new Map(fields && !isComplete ? were : []);
    for (const [key, part] of at.entries(data)) {
      const type = fields?.[key];
      if (part === undefined && type?.kind !== "lwwRegister") continue;
      const was = were.get(key);
      saved.set(
        key,
        part === was ? was : this.of(at.below(key, type), { base: was, data: part, now: stored.get(key), isComplete }),
      );
    }
    return Object.fromEntries(saved);
  }

  #list(at: Spot, { base, data, now }: Versions): unknown {
    const rows = data as readonly unknown[];
    const were = Array.isArray(base) ? base : [];
    const pairing = this.#pairings.get(JSON.stringify(at.path));
    const isUnchanged = Array.isArray(base) && were.length === rows.length && (!at.type.json || equal(base, data));
    if (!pairing && isUnchanged && now !== undefined) return base;

    const stored = Array.isArray(now) ? now : [];
    const storedIds = idsOfSnapshots.get(stored) ?? [];
    const found = identify(pairing, rows.length, storedIds);
    if (!found) return rows;

    const storedById = new Map(storedIds.map((id, index) => [id, stored[index]]));
    const saved = rows.map((row, index) => {
      const id = found.ids[index]!;
      const was = were[found.sources[index]!];
      return row === was
        ? was
        : this.of(at.below(id), { base: was, data: row, now: storedById.get(id), isComplete: true });
    });

    // The items of a base without ids were guessed. With ids, the next save would take them for certain.
    if (were.length === 0 || idsOfSnapshots.get(were)?.length === were.length) idsOfSnapshots.set(saved, found.ids);
    return saved;
  }

  #tree(at: Spot, { base, data, now, isComplete }: Versions): unknown {
    // The tree lies in a removed item, so its new nodes have got no ids.
    if (now === undefined) return data;

    const pairing = this.#pairings.get(JSON.stringify(at.path));
    if (!pairing && base !== undefined) return base;

    const before = outlinesOf(at, base);
    const outlines = outlinesOf(at, data);
    const were = rowsOf(before);
    const rows = rowsOf(outlines);
    const stored = new Map(rowsOf(outlinesOf(at, now)).map((row) => [row.id!, row.data]));
    const found = identify(pairing, rows.length, [...stored.keys()]);
    if (!found) return base;

    for (const [index, row] of rows.entries()) {
      const id = found.ids[index]!;
      const was = were[found.sources[index]!];
      if (!was && row.id !== id) this.ownNodes.push(id);
      row.id = id;
      if ("data" in row)
        row.data = this.of(at.below(id), { base: was?.data, data: row.data, now: stored.get(id), isComplete });
      else if (was && "data" in was) row.data = was.data;
    }

    // An outline that the data leaves out stays, unless one of its nodes is listed in another one now.
    const listed = new Set(found.ids);
    for (const [top, nodes] of isComplete ? [] : before.tops) {
      const isLeftOut = outlines.tops.every(([name]) => name !== top);
      if (isLeftOut && nodes.every(({ id }) => !listed.has(id!))) outlines.tops.push([top, nodes]);
    }
    return outlines;
  }

  #richText(at: Spot, { base, data, now }: Versions): unknown {
    const written = this.#richTexts.get(JSON.stringify(at.path));
    if (written) return written;

    // The text is new, or nothing was written because the data is that of the base or of the document.
    const blocks = checkedBlocks(at, data, 0);
    return equal(blocks, base) ? base : (now ?? blocks);
  }
}

const rowsOf = ({ tops }: Outlines): Row[] => tops.flatMap(([, rows]) => rows);

/** Completes a pairing with the ids of the new items. `stored` has the ids of all items after the save. */
function identify(pairing: Pairing | undefined, rowCount: number, stored: readonly string[]): Rows | undefined {
  // Without a pairing, the save has created the whole container, so that holds just these rows.
  if (!pairing) return stored.length === rowCount ? { ids: [...stored], sources: [] } : undefined;

  const earlier = new Set([...pairing.ids, ...pairing.others]);
  const created = stored.filter((id) => !earlier.has(id)).toSorted((one, other) => counterOf(one) - counterOf(other));
  for (const [nth, row] of pairing.added.entries()) pairing.ids[row] = created[nth] ?? pairing.ids[row]!;
  return pairing;
}
