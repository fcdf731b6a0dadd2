import type { Within } from "../calls/level.js";
import type { Inspection, StoredDoc } from "../document/doc.js";
import type { Schema } from "../fields/schema.js";
import type { Lease } from "../store/locks.js";

/** A handle that keeps a document open. All handles of a document share one replica, which is closed with the last of them. */
export interface DocHandle<S extends Schema> {
  /** The open document. Do not dispose of it; {@link close} the handle instead. */
  readonly doc: StoredDoc<S>;
  /** Resolves when this handle has ended: it was closed, or some tab has deleted the document or logged out. */
  readonly closed: Promise<void>;
  /**
   * Waits until the document has what the server has, and the server has all edits from here: by default for 30 seconds.
   * @throws `NOT_YET` if that did not happen in time, `UNAUTHORIZED` if the server refuses, and `UNAVAILABLE` without a server.
   */
  whenSynced(options?: Within): Promise<void>;
  /**
   * Releases this handle. Edits that the server lacks are sent later.
   * @throws `STORAGE` if edits can't be stored. Then the replica stays open.
   */
  close(): Promise<void>;
}

/** @internal */
export const hasUnsent = (doc: StoredDoc<Schema>): boolean => doc.status.snapshot().unacked > 0;

/** @internal Counts all that came since then as unsent. A copy or an import has other writers, but may exist only on this device. */
export function countAsUnsent(doc: StoredDoc<Schema>, before: Inspection["seen"] = {}): void {
  const { keeper, status } = doc.inside;
  const { acks } = doc.inside;
  for (const [writer, runs] of Object.entries(doc.inspect().seen)) if (String(runs) !== String(before[writer])) acks.includeImported(writer);
  keeper?.storeAcksSoon();
  keeper?.storeAcks();
  status.update();
}

function countMerges(doc: StoredDoc<Schema>): void {
  const merge = doc.merge.bind(doc);
  doc.merge = (bytes, options) => {
    const before = doc.inspect().seen;
    const merged = merge(bytes, options);
    countAsUnsent(doc, before);
    return merged;
  };
}

/** @internal An open document and its handles. */
export class Shared {
  readonly #handles = new Set<() => void>();
  #wasUnsent: boolean | undefined;

  constructor(
    readonly doc: StoredDoc<Schema>,
    /** Called when a handle was closed. */
    readonly released: () => Promise<void>,
    /** A deletion in another tab waits for its release. */
    readonly lease: Lease | undefined,
  ) {
    countMerges(doc);
  }

  get isUsed(): boolean {
    return this.#handles.size > 0;
  }

  /**
   * Whether it has unsent edits, if that has changed. Edits on their way are no news, or each keystroke would be written to the catalog.
   * Only changes count, so tabs that disagree do not correct each other for ever.
   */
  news(): boolean | undefined {
    const isUnsent = hasUnsent(this.doc);
    if (isUnsent === this.#wasUnsent || this.doc.status.snapshot().server === "syncing") return undefined;
    return (this.#wasUnsent = isUnsent);
  }

  handle(): DocHandle<Schema> {
    const { doc } = this;
    const { promise: closed, resolve: end } = Promise.withResolvers<void>();
    this.#handles.add(end);
    return {
      doc,
      closed,
      whenSynced: (options) => doc.whenSynced(options),
      close: async () => {
        end();
        if (this.#handles.delete(end)) await this.released();
      },
    };
  }

  /** Ends all handles, and closes the document. */
  dispose(): Promise<void> {
    for (const end of this.#handles) end();
    this.#handles.clear();
    return this.doc.dispose().finally(() => this.lease?.release());
  }
}
