// Keeps reports of conflicts in the catalog. A conflict is an edit that has lost against a concurrent one. The document
// keeps that edit hidden, but only the report has the removed items around it.
//
// The catalog is the document that lists all others. Its entry for a document has the encoded edit of each conflict, in
// one of two sets: `heard` once a listener has got it, and `unheard` before. Large edits lie in a list beside each set.
import { type Bytes, Writer } from "../base/bytes.js";
import { attempt } from "../base/host.js";
import { type Conflict, type StoredConflicts, wholeFields } from "../document/conflicts.js";
import type { StoredDoc } from "../document/doc.js";
import { Watch } from "../ffi/tables.js";
import { bytesOf, ok, seam } from "../ffi/wasm.js";
import type { Schema } from "../fields/schema.js";
import type { Keeper } from "../store/keeper.js";
import type { Catalog } from "./catalog.js";

/** For each document. An application that never listens would else fill the catalog. Whole fields are few, and always have room. */
const EDITS_MAX = 1_000;
/** A larger edit is stored in pieces of this size, as a value has a limit. */
const PIECE_BYTES = 256 << 10;

type Entry = ReturnType<Catalog["root"]["conflicts"]["get"]>;
const SETS = ["heard", "unheard"] as const;
type SetName = (typeof SETS)[number];

const isSame = (one: Bytes, other: Bytes) => one.length === other.length && one.every((byte, at) => byte === other[at]);

/** Returns the large edits of a set, each joined from its pieces. */
function largeEdits(entry: Entry, set: SetName): Bytes[] {
  return entry[`${set}Large`].snapshot().map((pieces) => {
    const edit = new Writer(Infinity);
    for (const piece of pieces) if (piece) edit.raw(piece);
    return edit.done();
  });
}

/** Adds an edit to a set unless it is there. A large one is split into pieces. */
function insert(entry: Entry, set: SetName, edit: Bytes): void {
  if (edit.length <= PIECE_BYTES) entry[set].add(edit);
  else if (!largeEdits(entry, set).some((other) => isSame(other, edit))) {
    const pieces = entry[`${set}Large`].push();
    for (let at = 0; at < edit.length; at += PIECE_BYTES) pieces.push(edit.slice(at, at + PIECE_BYTES));
  }
}

/** Removes these edits from a set, whether they are stored whole or in pieces. */
function remove(entry: Entry, set: SetName, edits: readonly Bytes[]): void {
  const toRemove = new Set(edits.map((edit) => edit.toHex()));
  const large = largeEdits(entry, set);
  for (const edit of entry[set].snapshot()) if (toRemove.has(edit.toHex())) entry[set].delete(edit);
  // Go from the back, so that a removal shifts no index that is still needed.
  for (const [at, edit] of [...large.entries()].reverse())
    if (toRemove.has(edit.toHex())) entry[`${set}Large`].remove(at);
}

export class CatalogConflicts implements StoredConflicts {
  /** A new listener may still be about to hear these. */
  readonly #deleted = new Set<string>();
  /** Stores the document. */
  #keeper: Keeper | undefined;

  constructor(
    readonly catalog: Catalog,
    readonly documentId: string,
  ) {}

  get unheard(): readonly Bytes[] {
    return this.#edits("unheard");
  }

  get heard(): readonly Bytes[] {
    return this.#edits("heard");
  }

  add(edit: Bytes, to: SetName): void {
    if (this.#deleted.has(edit.toHex())) return;
    const isWhole = wholeFields.has(edit);
    this.#change((entry) => {
      entry.isUsed.enable();
      if (isWhole || entry[to].size + entry[`${to}Large`].length < EDITS_MAX) insert(entry, to, edit);
    });
    // The merge leaves no trace of a whole field. If a crash loses the merge instead, the next sync reports the field again.
    if (isWhole) attempt(() => this.#keeper?.writeAfter(this.catalog.inside.writes.stored()));
  }

  delete(edit: Bytes): void {
    if (this.heard.length + this.unheard.length === 0) return;
    this.#deleted.add(edit.toHex());
    this.#change((entry) => SETS.forEach((set) => remove(entry, set, [edit])));
  }

  hear(keep: (edit: Bytes) => boolean): ((edits: readonly Bytes[]) => void) | undefined {
    const [heard = [], unheard = []] = SETS.map((set) => this.#edits(set).filter((edit) => !keep(edit)));
    if (heard.length + unheard.length === 0) return undefined;
    return (edits) => {
      this.#change((entry) => {
        remove(
          entry,
          "heard",
          heard.filter((edit) => !edits.some((other) => isSame(other, edit))),
        );
        remove(entry, "unheard", unheard);
      });
      for (const edit of edits) this.add(edit, "heard");
    };
  }

  /** Leaves no trace of them in the store. */
  async erase(): Promise<void> {
    const { root, inside } = this.catalog;
    if (!root.conflicts.has(this.documentId)) return;
    await this.catalog.edit(() => root.conflicts.delete(this.documentId)).stored;
    ok(seam.forget_log(inside.core.doc));
    inside.machine.wake();
    await inside.writes.stored();
    await inside.keeper?.purge();
  }

  /** Keeps the reports of an open document. */
  attach({ inside: { conflicts, core, keeper } }: StoredDoc<Schema>): void {
    [conflicts.stored, this.#keeper] = [this, keeper];
    if (bytesOf(seam.is_migrated(core.doc))[0] === 1) conflicts.watchAlways();
  }

  /** Keeps the conflicts that arise while a document without a schema syncs. Of some edits of others, only this merge knows. */
  async watch<R>(doc: StoredDoc<Schema>, sync: () => Promise<R>): Promise<R> {
    const { conflicts, keeper } = doc.inside;
    const found: Conflict[] = [];
    this.#keeper = keeper;
    conflicts.all(Watch.Untyped);
    const stop = conflicts.listeners.add((conflict) => {
      if (wholeFields.has(conflict.edit)) this.add(conflict.edit, "unheard");
      else found.push(conflict);
    });
    try {
      return await sync();
    } finally {
      stop();
      attempt(() => {
        const all = [
          ...found.map(({ local, edit }) => ({ local, edit: conflicts.complete(edit) })),
          ...conflicts.all(Watch.End),
        ];
        // The own edits come first, as there may be no room for all.
        for (const isOwn of [true, false])
          for (const { local, edit } of all) if (local === isOwn) this.add(edit, "unheard");
      });
    }
  }

  /** Returns all edits of a set without duplicates, or none if the catalog is closed. */
  #edits(set: SetName): readonly Bytes[] {
    const { root, inside } = this.catalog;
    if (inside.core.closed || !root.conflicts.has(this.documentId)) return [];
    const entry = root.conflicts.get(this.documentId);
    // Two tabs may have stored the same one.
    const large = largeEdits(entry, set).filter(
      (edit, at, all) => all.findIndex((other) => isSame(other, edit)) === at,
    );
    return [...entry[set].snapshot(), ...large];
  }

  /** Edits this document's entry in the catalog. A refusal is not thrown, as the document still has the hidden edit. */
  #change(f: (entry: Entry) => void): void {
    attempt(() => this.catalog.edit(() => f(this.catalog.root.conflicts.get(this.documentId))));
  }
}
