// The edits of a document that its store has not confirmed yet, and those who wait for them.
//
// A ticket numbers a write to the store, and writes are confirmed in that order. The keeper makes the writes.
import { CrdtError } from "../base/errors.js";
import { steady } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { Core } from "../fields/core.js";
import type { WasmDoc } from "../ffi/doc.js";
import { ok, seam } from "../ffi/wasm.js";
import type { Keeper } from "../store/keeper.js";
import { page } from "./page.js";
import type { Status } from "./status.js";

/** Edits that are stored together. */
interface Batch {
  readonly ticket: number;
  edits: number;
  readonly done: Listeners<[CrdtError | undefined]>;
}

export class PendingWrites {
  /** A document in memory has none. */
  readonly keeper: Keeper | undefined;
  readonly #core: Core;
  readonly #machine: WasmDoc;
  #batches: Batch[] = [];
  /** The ticket up to which all is stored. */
  #durable = 0;

  constructor(core: Core, keeper: Keeper | undefined) {
    this.#core = core;
    this.#machine = core.machine;
    this.keeper = keeper;
  }

  /** Whether a program that ends now would lose edits. */
  get isUnsaved(): boolean {
    return this.#batches.length > 0;
  }

  get edits(): number {
    return this.#batches.reduce((sum, { edits }) => sum + edits, 0);
  }

  get state(): Status["storage"] {
    const { keeper } = this;
    if (!keeper) return "memory";
    if (keeper.failure) return "failed";
    return keeper.idle && !this.isUnsaved ? "saved" : "saving";
  }

  isDurable(ticket: number): boolean {
    return !this.keeper || ticket <= this.#durable;
  }

  /** So many edits will be stored with this ticket. */
  add(ticket: number, edits: number): void {
    if (!this.keeper) return;
    const open = this.#batches.at(-1);
    if (open?.ticket === ticket) open.edits += edits;
    else this.#batches.push({ ticket, edits, done: new Listeners() });
  }

  /** All up to this ticket is stored. */
  confirm(ticket: number): void {
    this.#durable = ticket;
    const stored = this.#batches.filter((batch) => batch.ticket <= ticket);
    this.#batches = this.#batches.filter((batch) => batch.ticket > ticket);
    for (const { done } of stored) done.emit(undefined);
  }

  /** The store has failed. The edits stay unsaved. */
  fail(failure: CrdtError): void {
    for (const { done } of this.#batches) done.emit(failure);
  }

  /** The compiled part has crashed. The edits up to this ticket are stored, and the others are lost. */
  abandon(written: number, cause: unknown): void {
    const batches = this.#batches;
    [this.#batches, this.#durable] = [[], 0];
    const lost = new CrdtError("POISONED", "crdt-wasm crashed before this was stored", { cause });
    for (const { ticket, done } of batches) done.emit(ticket <= written ? undefined : lost);
  }

  /** Stores and sends the latest edits at once. */
  flush(): void {
    ok(seam.flush(this.#machine.doc, steady(), Date.now()));
    this.#machine.poll();
  }

  /** Flushes for what may be the last time, and gives back the timestamps that the store has reserved. */
  finish(): void {
    ok(seam.release_timestamps(this.#machine.doc, steady(), Date.now()));
    this.#machine.poll();
  }

  /** Resolves when all edits made or received so far are stored, which begins at once. */
  async stored(): Promise<void> {
    const { keeper } = this;
    // A running edit has no ticket yet, and a flush would split it. Edits are synchronous, so it has ended after one microtask.
    if (this.#core.isEditing) await undefined;
    if (!keeper || keeper.failure) return this.reach(0);
    // An edit may have changed nothing because of one that has arrived, and is not stored yet.
    return this.reach(ok(seam.flush(this.#machine.doc, steady(), Date.now())));
  }

  /** Resolves when all up to this ticket is stored, which begins at once. Rejects if the store hangs. */
  async reach(ticket: number): Promise<void> {
    const { keeper } = this;
    if (!keeper) return;
    if (!keeper.failure) this.#machine.check();
    if (!keeper.failure && ticket > this.#durable) this.flush();
    if (keeper.failure) throw keeper.failure;
    if (ticket <= this.#durable) return;

    // Wait for the newest batch. If the ticket is later than that, add an empty batch for it.
    let last = this.#batches.at(-1);
    if (!last || last.ticket < ticket) this.#batches.push((last = { ticket, edits: 0, done: new Listeners() }));
    const { done } = last;
    await new Promise<void>((resolve, reject) => {
      const end = (error: CrdtError | undefined) => {
        forget();
        unwatch();
        if (error) reject(error);
        else resolve();
      };
      const forget = done.add(end);
      const unwatch = keeper.stall.watch(end);
    });
  }

  /** Writes the last edits when the page goes. A write that has begun by then is still done. */
  watchPage(): void {
    if (this.keeper) page.addEventListener?.("pagehide", this.#leave);
  }

  unwatchPage(): void {
    page.removeEventListener?.("pagehide", this.#leave);
  }

  /** Handles `pagehide`: flushes the last edits, and has the keeper start their write before the page goes. */
  readonly #leave = (): void => {
    const { keeper } = this;
    if (!keeper || keeper.failure || !this.#machine.usable) return;
    this.finish();
    keeper.leave();
  };
}
