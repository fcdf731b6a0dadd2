// The bytes that the application takes out of a document: on request, and through `onDelta`.
//
// Bytes leave only once their edits are stored. A ticket numbers a write to the store, and is durable once that is confirmed.
import type { Bytes } from "../base/bytes.js";
import type { Deferred } from "../base/deferred.js";
import { steady } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { Core } from "../fields/core.js";
import { ok, ownBytesOf, seam } from "../ffi/wasm.js";
import type { PendingWrites } from "./writes.js";

/** Edits that were left out of the deltas, and that a substitute still has to bring to the listeners. */
interface Owed {
  /** The version before the first of the edits, if it is known. */
  readonly since?: Bytes | undefined;
  /** Several edits have none. */
  readonly origin?: unknown;
}

export class DeltaExport {
  /** The origin of the latest edit, or of the merge that is running. */
  origin: unknown;
  readonly #core: Core;
  readonly #writes: PendingWrites;
  readonly #deferred: Deferred;
  readonly #listeners = new Listeners<[bytes: Bytes, origin: unknown]>();
  /** Edits were left out of the deltas: they were too large, or too many for a slow store. */
  #owed: Owed | undefined;
  /** The bytes that stand in for them, until their ticket is stored. */
  #substitute: [bytes: Bytes, ticket: number, origin: unknown] | undefined;
  /** Whether the edits that are not passed on yet have several origins. A substitute for one of them holds the later ones, too. */
  #isMixed = false;
  /** Whether `sendOwed` has run since the latest edit. */
  #isPolled = true;
  /** The ticket of the latest edit. */
  #ticket = 0;

  constructor(core: Core, writes: PendingWrites, deferred: Deferred) {
    this.#core = core;
    this.#writes = writes;
    this.#deferred = deferred;
  }

  get hasListeners(): boolean {
    return !this.#listeners.empty;
  }

  listen(listener: (bytes: Bytes, origin: unknown) => void): () => void {
    const core = this.#core;
    core.notInEdit("onDelta");
    seam.set_deltas(core.machine.doc, 1);
    core.eager = true;
    const end = this.#listeners.add(listener);
    return () => {
      end();
      if (this.hasListeners) return;
      core.eager = false;
      if (core.machine.usable) seam.set_deltas(core.machine.doc, 0);
    };
  }

  /**
   * Takes bytes that may go to other replicas, once the ticket is stored. It closes the open record first: an edit in that still takes
   * all that arrives as its causes, and the bytes would lack those.
   */
  take(what: string, encode: (doc: number) => Bytes): [bytes: Bytes, ticket: number] {
    const { machine } = this.#core;
    this.#core.notInEdit(what);
    const { doc } = machine;
    // A version holds no edits.
    if (what !== "version") ok(seam.show(doc, steady(), Date.now()));
    const ticket = ok(seam.flush(doc, steady(), Date.now()));
    machine.wake();
    return [ownBytesOf(encode(doc)), ticket];
  }

  /** Like `take`, but resolves once the bytes are stored. */
  async takeStored(what: string, encode: (doc: number) => Bytes): Promise<Bytes> {
    const [bytes, ticket] = this.take(what, encode);
    await this.#writes.reach(ticket);
    return bytes;
  }

  /** Records the origin and the ticket of a local edit, and whether earlier edits of another origin still wait. */
  edited(origin: unknown, ticket = this.#ticket): void {
    const isAlone = this.#isPolled && this.#writes.isDurable(this.#ticket) && !this.#owed;
    this.#isMixed = !isAlone && (this.#isMixed || origin !== this.origin);
    this.origin = origin;
    this.#ticket = ticket;
    this.#isPolled = false;
  }

  /** Passes a delta on. */
  emit(bytes: Bytes, source: unknown): void {
    const origin = this.origin ?? source;
    this.#deferred.add(() => this.#listeners.emit(bytes, origin));
  }

  /** Notes that an edit was left out, which was made on this version. Without bytes, any edits may have been left out. */
  owe(version: Bytes): void {
    if (version.length === 0) this.#owed = {};
    else this.#owed = this.#owed ? { since: this.#owed.since } : { since: version, origin: this.origin };
  }

  /** Sends one delta in place of the edits that were left out. Only one at a time waits for the store. */
  sendOwed(): void {
    this.#isPolled = true;
    while (this.#core.machine.usable && !this.#core.isEditing) {
      if (!this.#substitute && this.#owed) {
        const { since, origin } = this.#owed;
        this.#substitute = [
          ...this.take("onDelta", (doc) => (since ? seam.delta_since(doc, since) : seam.encode(doc))),
          this.#isMixed ? undefined : origin,
        ];
        this.#owed = undefined;
      }
      if (!this.#substitute) return;
      const [bytes, ticket, origin] = this.#substitute;
      if (!this.#writes.isDurable(ticket)) return;
      this.#substitute = undefined;
      this.#deferred.add(() => this.#listeners.emit(bytes, origin));
    }
  }

  /** The document was opened again from its store. A delta that waits may hold edits that are lost now. */
  reopen(): void {
    if (this.#substitute || this.#owed) [this.#substitute, this.#owed] = [undefined, {}];
  }
}
