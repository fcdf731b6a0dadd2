// Edits that concurrent ones have hidden.
import { type Bytes, hex, isBytes, type Reader } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import type { Path } from "../base/field.js";
import { soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import { spell } from "../base/path.js";
import { readValue } from "../base/values.js";
import type { Base } from "../fields/base.js";
import type { Core } from "../fields/core.js";
import { named, readData, readPath } from "../fields/plain/read.js";
import { assignAgain } from "../fields/plain/report.js";
import { answerOf, seam } from "../ffi/wasm.js";
import { Watch } from "../ffi/tables.js";

const KINDS = ["overruled", "removed", "moved", "movedAgain", "styled"] as const;

/** What one writer wrote at one place, and nobody sees because of a concurrent edit. IndexedDB can store it. */
export interface Conflict {
  /**
   * * `overruled`: a concurrent write has won.
   * * `removed`: the item, node, object or array that it was written in was removed or replaced.
   * * `moved`: a move was overruled. `written` and `shown` have its `index`, and in a tree its `parent`.
   * * `movedAgain`: somebody else has moved the node, too, and the document does not tell whether they had seen this move.
   * * `styled`: a mark or attribute of a rich text has lost, or its text is gone. `written` and `shown` are `{ key: value }`.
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

export class Conflicts {
  readonly listeners = new Listeners<[Conflict]>();

  constructor(readonly core: Core) {}

  all(watch = Watch.AsBefore): Conflict[] {
    return this.read(answerOf(seam.conflicts(this.core.doc, watch)));
  }

  listen(listener: (conflict: Conflict) => void): () => void {
    this.core.mayListen();
    const [held, first] = [this.all(Watch.Begin), new Listeners<[Conflict]>()];
    const ends = [first.add(listener), this.listeners.add(listener)];
    if (held.length > 0) soon(() => held.forEach((conflict) => first.emit(conflict)));
    return () => {
      for (const end of ends) end();
      if (this.listeners.empty && this.core.machine.usable) this.all(Watch.End);
    };
  }

  /** The document was opened anew. */
  reopen(): void {
    if (!this.listeners.empty) this.all(Watch.Begin);
  }

  read(from: Reader): Conflict[] {
    return Array.from({ length: from.u32() }, () => {
      const [kind = "overruled", [path, type]] = [KINDS[from.byte()], named(this.core.root.type, readPath(from).map(({ value }) => value))];
      const [written, shown] = [0, 1].map(() => readData(from, kind === "overruled" || kind === "removed" ? type : undefined));
      const [replica, local] = [hex(from.raw(16)), from.byte() === 1];
      const [author, by] = [readValue(from), readValue(from)].map((user) => (typeof user === "string" ? user : undefined));
      return Object.freeze({ kind, path, written, shown, replica, local, author, by, edit: from.ownBlock() });
    });
  }

  settle(conflict: Conflict, again: boolean, origin?: unknown): void {
    const { core } = this;
    if (!isBytes(conflict?.edit) || !Array.isArray(conflict.path)) throw new CrdtError("BAD_VALUE", "expected a conflict, as onConflict gives it");
    core.notInEdit(again ? "writeAgain" : "dismiss");
    const below = (at: Base<unknown>, name: string) => (at.type.item || Object.hasOwn(at.type.fields ?? {}, name) ? at.child(name) : at);
    core.step(() => {
      if (conflict.edit.length === 0) return void (again && assignAgain(core.root, conflict));
      core.admit((conflict.path as string[]).reduce(below, core.root));
      try {
        core.undone(answerOf(seam.settle_conflict(core.doc, conflict.edit, Number(again))), origin);
      } catch (error) {
        if (!CrdtError.is(error) || error.code !== "OUT_OF_RANGE") throw error;
        throw new CrdtError("OUT_OF_RANGE", `${spell(conflict.path)}: the edit is damaged, its parent or its text is gone, or it would put a node below itself`);
      }
      for (const history of core.histories) history.endStep();
    }, origin);
  }
}
