// The store of one device. As in IndexedDB, the calls of all its tabs take effect in the order in which they were made.
import { openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";

import { sleep } from "../wait.mjs";
import { DOCUMENT, Injected, lettersOf } from "./data.mjs";

export class Disk {
  delayMs = 1;
  /** How the next call fails: it "throws", it "rejects", or it "rejects late", after it has taken effect. */
  fault;
  /** What a document would hold that was opened now. */
  letters = new Set();
  opened = 0;
  #rows = memoryStore();
  #queue = Promise.resolve();

  /** The store as one program sees it. Once that is dead, only the write of a leaving page takes effect. */
  storeOf(program, { sole }) {
    const call = (work) => {
      const fault = program.isDead ? undefined : this.fault;
      if (fault) [this.fault, program.metFault] = [undefined, true];
      if (fault === "throws") throw new Injected("the store throws");
      return this.#enqueue(async () => {
        const result = fault === "rejects" ? undefined : await work();
        if (fault) throw new Injected("the store rejects");
        return result;
      });
    };
    const open = async (documentId) => {
      const kept = await this.#rows.open(documentId);
      const write = (change, leaving) => call(() => (program.isDead && !leaving ? undefined : change().then(() => this.#look(kept))));
      this.opened++;
      return {
        id: kept.id,
        sole,
        tabs: !sole,
        load: () => call(kept.load),
        append: (rows, leaving) => write(() => kept.append(rows), leaving),
        compact: (fold) => write(() => kept.compact(fold)),
        close: () => this.#enqueue(kept.close).then(() => void this.opened--),
      };
    };
    return { open: (documentId) => call(() => {}).then(() => open(documentId)) };
  }

  #enqueue(work) {
    const done = this.#queue.then(() => sleep(this.delayMs)).then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  async #look({ load }) {
    const nothing = async () => {};
    const doc = await openDoc({ ...DOCUMENT, store: { open: async () => ({ sole: false, load, append: nothing, compact: nothing, close: nothing }) } });
    this.letters = lettersOf(doc.snapshot());
    await doc.dispose();
  }
}
