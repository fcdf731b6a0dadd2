import { soon } from "./host.js";

/**
 * Calls of listeners that wait for a safe moment. During a poll, the document has changes that its fields were not told yet: an edit
 * made then would be reported before them. During an edit, a listener would become part of it.
 */
export class Deferred {
  readonly #calls: (() => void)[] = [];
  #isRunning = false;

  constructor(readonly mustWait: () => boolean) {}

  /** Calls now if that is safe, and never before an earlier one. */
  add(call: () => void): void {
    this.#calls.push(call);
    this.run();
    // The poll or the edit may end with an error.
    if (this.#calls.length === 1) soon(() => this.run());
  }

  run(): void {
    if (this.#isRunning || this.#calls.length === 0 || this.mustWait()) return;
    this.#isRunning = true;
    try {
      for (let call; (call = this.#calls.shift()); ) call();
    } finally {
      this.#isRunning = false;
    }
  }
}
