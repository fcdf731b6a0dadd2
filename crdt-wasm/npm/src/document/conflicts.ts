// Edits that concurrent ones have hidden.
import { type Bytes, isBytes, type Reader, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import type { Path } from "../base/field.js";
import { attempt, soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import { spell } from "../base/path.js";
import { readValue } from "../base/values.js";
import type { Base } from "../fields/base.js";
import type { Core } from "../fields/core.js";
import { named, readData, readPath } from "../fields/plain/read.js";
import { assignAgain } from "../fields/plain/assign.js";
import { answerOf, bytesOf, seam } from "../ffi/wasm.js";
import { Watch } from "../ffi/tables.js";

const KINDS = ["overruled", "removed", "moved", "movedAgain", "styled"] as const;

/** What one writer wrote at one place, and nobody sees because of a concurrent edit. IndexedDB can store it. */
export interface Conflict {
  /**
   * * `overruled`: a concurrent write has won. If it has won against a removal, `written` is `undefined`, or `false` for a flag.
   * * `removed`: the item, node, object or array that it was written in was removed or replaced.
   * * `moved`: a move was overruled. `written` and `shown` have its `index`, and in a tree its `parent`.
   * * `movedAgain`: somebody else has moved the node, too, and the document does not tell whether they had seen this move.
   * * `styled`: a mark or attribute of a rich text has lost, wholly or in part, or its text is gone. `written` and `shown` are `{ key: value }`.
   */
  readonly kind: "overruled" | "removed" | "moved" | "movedAgain" | "styled";
  /** If several edits in one item are hidden, this is the innermost place around them. */
  readonly path: Path;
  /** As in a snapshot. Of a text, a rich text or a set, this is only the hidden part. */
  readonly written: unknown;
  /** What shows instead, if anything. */
  readonly shown: unknown;
  /** The `replicaId` that wrote it. It is empty if a form took away an edit whose writer the data does not tell. */
  readonly replica: string;
  /** Whether it was written in this document or its store. */
  readonly local: boolean;
  /** Who wrote it, and whose edit hides it, where that is known; see `signIn`. */
  readonly author: string | undefined;
  readonly by: string | undefined;
  /** What `writeAgain` writes. It is empty for the conflict of a form, which is not stored: `written` has all of it. */
  readonly edit: Bytes;
}

/** The edits of reports that outlast an opening of the document, as they have the removed items. */
export interface StoredConflicts {
  /** Those that no listener has got. They are reported even if the document has swept them away. */
  readonly unheard: readonly Bytes[];
  readonly heard: readonly Bytes[];
  add(edit: Bytes, to: "heard" | "unheard"): void;
  /** Drops one for good, as it was written again or dismissed. */
  delete(edit: Bytes): void;
  /** If there are any, returns a function to call once a listener has got them. It replaces them, but for those to `keep`, by the edits that are to stay. */
  hear(keep: (edit: Bytes) => boolean): ((edits: readonly Bytes[]) => void) | undefined;
  erase(): Promise<void>;
}

/** The reports whose edits the document had when they were made. */
const held = new WeakSet<Conflict>();
/** The edits of the reports about a field of a migration's replaced result. The document has no trace of them. */
export const wholeFields = new WeakSet<Bytes>();
/** Those of them whose field the schema lacks. They are only stored. */
const outside = new WeakSet<Conflict>();
const isWorthStoring = (conflict: Conflict) => wholeFields.has(conflict.edit) || (conflict.local && conflict.kind === "removed" && held.has(conflict));

export class Conflicts {
  readonly listeners = new Listeners<[Conflict]>();
  stored: StoredConflicts | undefined;
  #watchesAlways = false;
  /** Whether the listeners get the reports of all fields, whatever the schema. */
  #isUntyped = false;

  constructor(readonly core: Core) {}

  all(watch = Watch.AsBefore): Conflict[] {
    if (watch !== Watch.AsBefore) this.#isUntyped = watch === Watch.Untyped;
    const [{ unheard = [], heard = [] } = {}, edits] = [this.stored, new Writer(Infinity)];
    for (const edit of [...unheard, ...heard]) edits.block(edit);
    const [all, old] = [this.read(answerOf(seam.conflicts(this.core.doc, watch, edits.done()))), new Set(heard.map((edit) => edit.toHex()))];
    return all.filter((conflict) => old.size === 0 || held.has(conflict) || wholeFields.has(conflict.edit) || !old.has(conflict.edit.toHex()));
  }

  listen(listener: (conflict: Conflict) => void): () => void {
    this.core.mayListen();
    const [found, first] = [this.all(Watch.Begin), new Listeners<[Conflict]>()];
    const ends = [first.add(listener), this.listeners.add(listener)];
    const heard = this.stored?.hear(this.#isOutside);
    if (found.length > 0 || heard) {
      soon(() => {
        if (!first.empty) heard?.(found.filter(isWorthStoring).map(({ edit }) => edit));
        found.forEach((conflict) => first.emit(conflict));
      });
    }
    return () => {
      for (const end of ends) end();
      if (this.listeners.empty && !this.#watchesAlways && this.core.machine.usable) this.all(Watch.End);
    };
  }

  /** The reports of fields that this schema lacks are stored for a program that has them. */
  readonly #isOutside = (edit: Bytes): boolean => bytesOf(seam.is_outside_schema(this.core.doc, edit))[0] === 1;

  /** If reports are stored, watches without a listener, too. Only the merge that replaces a migration's result can report its edits. */
  watchAlways(): void {
    if (!this.stored || this.#watchesAlways) return;
    this.#watchesAlways = true;
    if (this.listeners.empty) this.all(Watch.Begin);
  }

  tell(conflict: Conflict): void {
    if (isWorthStoring(conflict)) this.stored?.add(conflict.edit, "heard");
    if (this.#isUntyped || !outside.has(conflict)) this.listeners.emit(conflict);
  }

  /** Tells the reports that wait for the end of a stream of writes, and stores what only the watch knows. */
  close(): void {
    if (this.listeners.empty) return;
    attempt(() => {
      const heard = this.stored?.heard ?? [];
      const whole = heard.map((edit) => this.complete(edit));
      if (whole.some((edit, nth) => edit.length !== heard[nth]?.length)) this.stored?.hear(this.#isOutside)?.(whole);
      for (const conflict of this.all(Watch.End)) this.tell(conflict);
    });
  }

  /** The edit of a report, with the removed items around it that the watch remembers. */
  complete(edit: Bytes): Bytes {
    return bytesOf(seam.complete_conflict(this.core.doc, edit)).slice();
  }

  /** The document was opened anew. */
  reopen(): void {
    if (!this.listeners.empty || this.#watchesAlways) this.all(Watch.Begin);
  }

  read(from: Reader): Conflict[] {
    return Array.from({ length: from.u32() }, () => {
      const [kind = "overruled", [path, type]] = [KINDS[from.byte()], named(this.core.root.type, readPath(from).map(({ value }) => value))];
      const [written, shown] = [0, 1].map(() => readData(from, kind === "overruled" || kind === "removed" ? type : undefined));
      const [replica, local] = [from.raw(16).toHex(), from.byte() === 1];
      const [author, by] = [readValue(from), readValue(from)].map((user) => (typeof user === "string" ? user : undefined));
      const conflict = Object.freeze({ kind, path, written, shown, replica, local, author, by, edit: from.ownBlock() });
      if (from.byte() === 1) held.add(conflict);
      if (from.byte() === 1) wholeFields.add(conflict.edit);
      if (from.byte() === 1) outside.add(conflict);
      return conflict;
    });
  }

  settle(conflict: Conflict, again: boolean, origin?: unknown): void {
    const { core } = this;
    if (!isBytes(conflict?.edit) || !Array.isArray(conflict.path)) throw new CrdtError("BAD_VALUE", "expected a conflict, as onConflict gives it");
    core.notInEdit(again ? "writeAgain" : "dismiss");
    const below = (at: Base<unknown>, name: string) => (at.type.item || Object.hasOwn(at.type.fields ?? {}, name) ? at.child(name) : at);
    if (again) for (const history of core.histories) history.endStep();
    core.step(() => {
      if (conflict.edit.length === 0 && !again) return;
      core.admit((conflict.path as string[]).reduce(below, core.root));
      if (conflict.edit.length === 0) return assignAgain(core.root, conflict as Conflict & { path: string[] }, origin);
      try {
        core.undone(answerOf(seam.settle_conflict(core.doc, again ? this.complete(conflict.edit) : conflict.edit, Number(again))), origin);
      } catch (error) {
        if (!CrdtError.is(error) || error.code !== "OUT_OF_RANGE") throw error;
        throw new CrdtError("OUT_OF_RANGE", `${spell(conflict.path)}: the edit is damaged, its parent or its text is gone, or it would put a node below itself`);
      }
      for (const history of core.histories) history.endStep();
    }, origin);
    this.stored?.delete(conflict.edit);
  }
}
