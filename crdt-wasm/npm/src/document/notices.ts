import type { Deferred } from "../base/deferred.js";
import { soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { Notice } from "./notice.js";

/** So many notices are kept for the first listener. */
const UNHEARD_MAX = 32;

/** Brings the notices of a document to its listeners. */
export class Notices {
  readonly #deferred: Deferred;
  readonly #listeners = new Listeners<[Notice]>();
  readonly #told = new Set<string>();
  /** Those that came while nobody listened. */
  readonly #unheard: Notice[] = [];

  constructor(deferred: Deferred) {
    this.#deferred = deferred;
  }

  /** With `once`, only the first notice of its kind with that key is told. */
  tell(notice: Notice, once?: string): void {
    if (once !== undefined) {
      const key = `${notice.kind} ${once}`;
      if (this.#told.has(key)) return;
      this.#told.add(key);
    }
    Object.freeze(notice);
    if (!this.#listeners.empty) this.#deferred.add(() => this.#listeners.emit(notice));
    else if (this.#unheard.length < UNHEARD_MAX) this.#unheard.push(notice);
  }

  /** The first listener is told what happened before, for example while the document was opened. */
  listen(listener: (notice: Notice) => void): () => void {
    const end = this.#listeners.add(listener);
    const unheard = this.#unheard.splice(0);
    if (unheard.length > 0) soon(() => unheard.forEach((notice) => this.#listeners.emit(notice)));
    return end;
  }
}
