// After a crash of the compiled part, a document is opened again from its store. What was only in memory is lost.
//
// The machine is the document in the wasm, and the keeper writes to its store. A ticket numbers each such write.
import { CrdtError } from "../base/errors.js";
import { dropLoaded } from "../store/load.js";
import type { DocRuntime } from "./runtime.js";

/** A document under which the compiled part crashes more often than this is given up. */
const CRASHES_MAX = 3;

export class CrashRecovery {
  /** Resolves when each crash so far is dealt with. */
  done: Promise<void> = Promise.resolve();
  readonly #runtime: DocRuntime;
  #crashes = 0;

  constructor(runtime: DocRuntime) {
    this.#runtime = runtime;
  }

  begin(cause: unknown): void {
    this.done = this.done.then(() => this.#reopen(cause));
  }

  /**
   * Reloads the document from its store into the new wasm instance, with its links paused meanwhile. It is reported as
   * lost if it has no working store, crashes too often, or fails to load.
   */
  async #reopen(cause: unknown): Promise<void> {
    const { conflicts, core, deltas, identity, keeper, links, machine, notices, status, writes } = this.#runtime;
    const resume = links?.pause(cause);
    const giveUp = () => {
      links?.closeAll();

      // No ticket is as low as -1, so all pending writes are rejected. A notice with a key, here "", is told once.
      writes.abandon(-1, cause);
      notices.tell({ kind: "lost", cause }, "");
      status.update();
    };
    if (!keeper || keeper.failure || ++this.#crashes > CRASHES_MAX) return giveUp();

    // Let the writes that are under way finish, so that the reload has them.
    await keeper.settled();
    try {
      const loaded = await keeper.reload();
      // The document may have been closed or reopened in the meantime.
      if (core.closed || machine.usable) return dropLoaded(loaded);

      // Resolve the pending writes that have reached the store, and reject the others.
      writes.abandon(keeper.written, cause);
      machine.reopen(loaded);
      keeper.loaded(loaded);
      for (const part of [deltas, identity, core, conflicts]) part.reopen();
    } catch (error) {
      // Another crash begins a recovery of its own.
      if (CrdtError.is(error) && error.code === "POISONED") return;
      return giveUp();
    }

    resume?.();
    notices.tell({ kind: "reopened", cause });
    status.update();
    machine.wake();
  }
}
