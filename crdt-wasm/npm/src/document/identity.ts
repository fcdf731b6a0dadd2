// The id under which a document writes: a random one, the one of its store, or one that a server has lent.
//
// Every id that has edited stays in the document's version for ever, so ids are reused where that is safe. `kind` says
// which of the three it is: "ephemeral", "stored" or "home". A store that may come from a backup gives a new id, and
// lists those that it has replaced as *earlier* ids. The *machine* is the replica in wasm, called through `seam`.
import { unhex } from "../base/bytes.js";
import { attempt, randomBytes, steady } from "../base/host.js";
import type { WasmDoc } from "../ffi/doc.js";
import type { Move } from "../ffi/moves.js";
import { answerOf, ok, seam } from "../ffi/wasm.js";
import { Earlier } from "../store/earlier.js";
import type { Kept } from "../store/store.js";
import type { Notices } from "./notices.js";
import { page } from "./page.js";
import type { Status } from "./status.js";

/** What the identity has to know of its document. */
interface Surroundings {
  isClosed(): boolean;
  /** The number of a link to a server. */
  server(): number | undefined;
  /** Called when the open document has taken an id under which others may have written. */
  tookOver(): void;
}

export class WriterIdentity {
  kind: Status["identity"] = "ephemeral";
  /** The counter of the last edit under this id. */
  made = 0;
  /** Rights were asked for under this id. They would be lost with it. */
  isPinned = false;
  readonly #machine: WasmDoc;
  readonly #kept: Kept | undefined;
  readonly #notices: Notices;
  readonly #document: Surroundings;
  /** The id that the store keeps for this document. */
  #storedId: Uint8Array | undefined;
  /** Until the first sync with a server. */
  #earlier: Earlier | undefined;
  /** An id that a server has lent, and that is not used yet. */
  #lent: { readonly id: Uint8Array; readonly next: number } | undefined;
  /** The page has gone, and given its id back. */
  #isReturned = false;

  constructor(machine: WasmDoc, kept: Kept | undefined, notices: Notices, document: Surroundings) {
    this.#machine = machine;
    this.#kept = kept;
    this.#notices = notices;
    this.#document = document;

    this.#adoptStoredId(kept?.id);
    this.#guardAgainstReuse();
    if (kept?.earlier?.length) this.#earlier = new Earlier(kept.earlier, (id) => this.#lastCounters(id));
  }

  /** The document was opened again from its store. */
  reopen(): void {
    this.#lent = undefined;
    this.#isReturned = false;
    this.#adoptStoredId(this.#storedId);
    this.#guardAgainstReuse();
  }

  /** A server has the same data. */
  syncedWithServer(link: number): void {
    const earlier = this.#earlier;
    this.#borrow(link);
    if (!earlier?.areSent) return;
    this.#earlier = undefined;
    if (this.kind !== "stored") return;
    const id = this.#isUnused ? earlier.confirmed : undefined;
    if (id) {
      this.#adoptStoredId(unhex(id));
      this.#document.tookOver();
    }
    attempt(() => this.#kept?.confirm?.(this.#machine.replica));
    this.#machine.wake();
  }

  /** A server has lent this id, whose next edit takes this counter. */
  lend(id: Uint8Array, next: number): void {
    this.#lent = { id, next };
  }

  /** Goes on under the id that was lent, once all that others have written under it is here: an edit comes after it. */
  takeLent(): void {
    if (!this.#lent) return;
    const { id, next } = this.#lent;
    if (this.#isUnused) {
      if (this.#lastCounters(id.toHex())[0] < next - 1) return;
      this.#machine.adopt(id, next);
      this.#machine.wake();
      [this.kind, this.made] = ["home", next - 1];
      this.#document.tookOver();
      page.addEventListener?.("pagehide", this.giveBack);
      page.addEventListener?.("pageshow", this.#replaceReturned);
    }
    // Else an edit was faster. The server gives up an unused id after a while.
    this.#lent = undefined;
  }

  /** Gives a lent id back. Nothing is edited under it any more, and the next page that asks gets it. */
  readonly giveBack = (): void => {
    const [machine, server] = [this.#machine, this.#document.server()];
    if (this.kind !== "home" || server === undefined || !machine.usable) return;
    this.kind = "ephemeral";
    this.#isReturned = true;
    ok(seam.give_back(machine.doc, server, steady(), Date.now()));
    machine.poll();
  };

  /** The unsent edits have moved to another id. */
  follow(move: Move): void {
    this.#machine.forgetId();
    [this.kind, this.made] = ["ephemeral", move.count];
  }

  /** Goes on under a random id. */
  replace(): void {
    this.#machine.adopt(randomBytes(16), 1);
    [this.kind, this.made] = ["ephemeral", 0];
    this.#notices.tell({ kind: "replicaChanged", replicaId: this.#machine.replica });
    this.#machine.wake();
  }

  close(): void {
    page.removeEventListener?.("pagehide", this.giveBack);
    page.removeEventListener?.("pageshow", this.#replaceReturned);
  }

  /** Takes a new id when a page comes back that has returned its lent one on `pagehide`. */
  readonly #replaceReturned = (): void => {
    if (this.#isReturned && this.#machine.usable) this.replace();
    this.#isReturned = false;
  };

  /** Whether the document is open and can still change its id: this one has made no edit and is not pinned. */
  get #isUnused(): boolean {
    return this.made === 0 && !this.isPinned && !this.#document.isClosed();
  }

  /** Writes under the id that the store gave, if it gave one. */
  #adoptStoredId(id: Uint8Array | undefined): void {
    [this.kind, this.made, this.#storedId] = ["ephemeral", 0, id];
    if (!id) return;
    // The counter 1 is only a lower bound. The wasm goes on after this id's last edit, which it loaded from the store.
    this.#machine.adopt(id, 1);
    this.kind = "stored";
    [this.made] = this.#lastCounters(this.#machine.replica);
  }

  /**
   * Has the wasm move unsent edits to another id if somebody else has used theirs. Among the edits in a store, it knows
   * those of this writer by the present and the earlier ids.
   */
  #guardAgainstReuse(): void {
    const earlier = (this.#kept?.id && this.#kept.earlier) ?? [];
    // Ids are 32 hex digits each, and are passed as one run of bytes.
    const ids = this.#kept && this.#machine.replica + earlier.filter((id) => id.length === 32).join("");
    ok(seam.guard(this.#machine.doc, ids ? unhex(ids) : new Uint8Array()));
  }

  /**
   * Asks a server for an id, since one for each load of a page would stand in every version for ever. A document that has edited
   * under its own id keeps that, as a second one would only add to it.
   */
  #borrow(link: number): void {
    if (this.kind !== "ephemeral" || !this.#isUnused) return;
    ok(seam.borrow(this.#machine.doc, link));
    this.#machine.wake();
  }

  /**
   * Returns the counter up to which this replica has all edits of an id, and the highest such counter of any other
   * replica. These tell whether a lent or an earlier id can be used without repeating a counter.
   */
  #lastCounters(id: string): [here: number, elsewhere: number] {
    const from = answerOf(seam.inspect(this.#machine.doc));
    // Reads one set of dots, as runs of counters. Only a run that starts at 1 has no gap before it.
    const upTo = () => {
      let end = 0;
      for (let runs = from.u32(); runs > 0; runs--) {
        const isOfId = from.raw(16).toHex() === id;
        const [first, last] = [from.float(), from.float()];
        if (isOfId && first === 1) end = last;
      }
      return end;
    };

    // The set of this replica comes first, and then that of each peer.
    const here = upTo();
    let elsewhere = 0;
    for (let peers = from.u32(); peers > 0; peers--) {
      // Each peer's set follows its id. A peer that writes under this very id is no other replica.
      const isOther = from.raw(16).toHex() !== id;
      const has = upTo();
      if (isOther) elsewhere = Math.max(elsewhere, has);
    }
    return [here, elsewhere];
  }
}
