/** A place to keep documents. You can write one for anything that keeps bytes; you do not need to know what the bytes mean. */
export interface Store {
  /**
   * Opens the data of a document, and creates it if there is none.
   * @param needs says whether a replica id (32 hex digits) is a voter. Its vote is lost with the id, so a store should not replace
   * such an id as a mere precaution.
   * @throws anything: the document reports it as `STORAGE`.
   */
  open(documentId: string, needs?: (id: string) => boolean): Promise<Kept>;
  /**
   * Deletes the data and the replica ids of a document, if there are any. If somebody has it open, either this fails or their further
   * writes do. Only `openDocuments` needs it.
   */
  delete?(documentId: string): Promise<void>;
  /**
   * The names that `open` has created and `delete` has not removed. With it and `ownsStore`, a logout also finds the documents that only `openDoc` has
   * opened. A store that wraps another one under other names must translate them here, too.
   */
  list?: (() => Promise<readonly string[]>) | undefined;
}

/** The stored data of one document: rows, each with a key of its own. */
export interface Kept {
  /**
   * A replica id of 16 bytes. While the data is open, nobody else may write under it, and the rows must contain everything that
   * was ever written under it. Use `undefined` if the store cannot guarantee that: then the document takes a new id that is never
   * used again.
   */
  readonly id: Uint8Array | undefined;
  /**
   * Ids from earlier openings (32 hex digits each, the newest first) that the store has replaced, because the data may come from a
   * backup. The document goes back to one of them if a server has no further edits of it. That keeps its version from growing.
   */
  readonly earlier?: readonly string[];
  /**
   * Whether the document may use the rights that former ids have in bounded counters. Default: no. Former ids are all that end with
   * the same 8 bytes as `id`; they need not be in `earlier`. Draw these bytes once, and save them. When you replace the id as a
   * precaution, change only its first 8 bytes. If you know that the data is a copy or lacks writes, change all 16.
   *
   * Two documents that are open at the same time must not share the last 8 bytes. Both would sell the same rights.
   */
  readonly inherits?: boolean;
  /** A server has confirmed this id, and has all edits of the `earlier` ones. Use it for the next opening, and forget the others. */
  confirm?(id: string): void;
  /** Whether only one document can have this data open at a time. Then this replica counts as permanent, like one on a server. */
  readonly sole: boolean;
  /** Whether the store knows that it lacks writes which it had confirmed. The document reports that as a notice. */
  readonly rolledBack?: boolean;
  /** Whether other tabs of this origin can open the data, too. Then `openDoc` links them with each other. */
  readonly tabs?: boolean;
  /**
   * Returns all rows, in one or more pieces; see {@link splitRows}. It is called first of all, again before `compact`, after
   * another tab has gone, and when the document has to be opened again. No write is running then.
   */
  load(): Promise<readonly Uint8Array[]>;
  /**
   * Adds rows, and resolves when they would survive a power failure. Adds all or none. A row replaces one with the same key. The
   * next call comes after this one is done, except with `leaving`.
   * @param leaving the tab is closing, so there is only time to start the write. The rows include those of a write that is still
   * running, because that one may be aborted.
   */
  append(rows: Uint8Array, leaving?: boolean): Promise<void>;
  /**
   * Replaces the current rows of all writers by the result of `fold`: adds the rows of the result, and removes exactly the rows
   * that were passed to `fold` and are not in it. Does all of it or nothing.
   */
  compact(fold: (rows: Uint8Array) => Uint8Array): Promise<void>;
  /** Closes the data and releases the id. Called once, when no write is running. */
  close(): Promise<void>;
}

/** The rows of one piece, each with its key and value. */
export function* splitRows(rows: Uint8Array): Iterable<[key: Uint8Array<ArrayBuffer>, value: Uint8Array<ArrayBuffer>]> {
  const view = new DataView(rows.buffer, rows.byteOffset, rows.length);
  let at = 4;
  const next = () => {
    const length = view.getUint32(at, true);
    at += 4 + length;
    return new Uint8Array(rows.subarray(at - length, at));
  };
  for (let left = countRows(rows); left > 0; left--) yield [next(), next()];
}

/** The number of rows in one piece. */
export function countRows(rows: Uint8Array): number {
  return new DataView(rows.buffer, rows.byteOffset, rows.length).getUint32(0, true);
}

/** Joins several pieces into one. */
export function joinRows(pieces: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const joined = new Uint8Array(4 + pieces.reduce((sum, piece) => sum + piece.length - 4, 0));
  new DataView(joined.buffer).setUint32(0, pieces.reduce((sum, piece) => sum + countRows(piece), 0), true);
  let at = 4;
  for (const piece of pieces) {
    joined.set(piece.subarray(4), at);
    at += piece.length - 4;
  }
  return joined;
}

/** Makes one piece from keys and values. */
export function packRows(rows: readonly (readonly [key: Uint8Array, value: Uint8Array])[]): Uint8Array<ArrayBuffer> {
  const packed = new Uint8Array(rows.reduce((sum, [key, value]) => sum + 8 + key.length + value.length, 4));
  const view = new DataView(packed.buffer);
  view.setUint32(0, rows.length, true);
  let at = 4;
  for (const block of rows.flat()) {
    view.setUint32(at, block.length, true);
    packed.set(block, at + 4);
    at += 4 + block.length;
  }
  return packed;
}
