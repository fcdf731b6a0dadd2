/** Runs the jobs of each document one after the other, as some stores let only one open it. */
export class Turns {
  readonly #last = new Map<string, { readonly done: Promise<unknown>; readonly hurry: () => void }>();

  /** The job's argument resolves when somebody waits for it. */
  take<R>(documentId: string, job: (wanted: Promise<void>) => Promise<R>): Promise<R> {
    const before = this.#last.get(documentId);
    before?.hurry();
    const { promise: wanted, resolve: hurry } = Promise.withResolvers<void>();
    const result = Promise.resolve(before?.done).then(() => job(wanted));
    const done: Promise<unknown> = Promise.allSettled([result]).then(() => this.#last.get(documentId)?.done === done && this.#last.delete(documentId));
    this.#last.set(documentId, { done, hurry });
    return result;
  }

  /** Waits for all jobs so far. */
  async drain(): Promise<void> {
    await Promise.all([...this.#last.keys()].map((documentId) => this.take(documentId, async () => {})));
  }
}
