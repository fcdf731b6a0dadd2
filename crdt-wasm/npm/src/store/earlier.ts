import type { Kept } from "./store.js";

/** Up to which counter the edits of an id are here, and up to which one another replica has them. */
type Known = (id: string) => [here: number, elsewhere: number];

/** The ids that a store has replaced as a precaution; see {@link Kept.earlier}. */
export class Earlier {
  /** Each id that has edits, with the last of them that the store had. */
  readonly #ids: (readonly [id: string, last: number])[];

  constructor(
    ids: readonly string[],
    readonly known: Known,
  ) {
    this.#ids = ids.map((id) => [id, known(id)[0]] as const).filter(([, last]) => last > 0);
  }

  /** Whether a permanent replica has all their edits now. What the store remembers of that is not enough. */
  get areSent(): boolean {
    return this.#ids.every(([id, last]) => this.known(id)[1] >= last);
  }

  /**
   * The id to go back to. Call this after a sync with a server. If that has brought edits of an id, the store is an older copy, and
   * the original may still use the id.
   */
  get confirmed(): string | undefined {
    return this.#ids.every(([id, last]) => this.known(id)[0] === last) ? this.#ids[0]?.[0] : undefined;
  }
}
