// The bytes that the application takes out of a document: on request, and through `onDelta`.
import type { Bytes } from "../base/bytes.js";
import type { Deferred } from "../base/deferred.js";
import { steady } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { Core } from "../fields/core.js";
import { bytesOf, ok, seam } from "../ffi/wasm.js";
import type { PendingWrites } from "./writes.js";

export class DeltaExport {
  /** The origin of the latest edit, or of the merge that is running. */
  origin: unknown;
  readonly #core: Core;
  readonly #writes: PendingWrites;
  readonly #deferred: Deferred;
  readonly #listeners = new Listeners<[bytes: Bytes, origin: unknown]>();
  /** Edits were left out of the deltas: they were too large, or too many for a slow store. */
  #isOwing = false;
  /** The bytes that stand in for them, until their ticket is stored. */
  #whole: [bytes: Bytes, ticket: number] | undefined;

  constructor(core: Core, writes: PendingWrites, deferred: Deferred) {
    [this.#core, this.#writes, this.#deferred] = [core, writes, deferred];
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
    return [bytesOf(encode(doc)).slice(), ticket];
  }

  /** The same, once the bytes are stored. */
  async takeStored(what: string, encode: (doc: number) => Bytes): Promise<Bytes> {
    const [bytes, ticket] = this.take(what, encode);
    await this.#writes.reach(ticket);
    return bytes;
  }

  /** Passes a delta on. One without bytes says that edits were left out. */
  emit(bytes: Bytes, source: unknown): void {
    const origin = this.origin ?? source;
    if (bytes.length > 0) this.#deferred.add(() => this.#listeners.emit(bytes, origin));
    else this.#isOwing = true;
  }

  /** Sends the whole document in place of edits that were left out. Only one copy at a time waits for the store. */
  sendOwed(): void {
    while (this.#core.machine.usable && !this.#core.isEditing) {
      if (!this.#whole && this.#isOwing) [this.#whole, this.#isOwing] = [this.take("onDelta", seam.encode), false];
      const whole = this.#whole;
      if (!whole || !this.#writes.isDurable(whole[1])) return;
      this.#whole = undefined;
      this.#deferred.add(() => this.#listeners.emit(whole[0], undefined));
    }
  }

  /** The document was opened again from its store. A copy that waits may hold edits that are lost now. */
  reopen(): void {
    if (this.#whole) [this.#whole, this.#isOwing] = [undefined, true];
  }
}
