import { type Bytes, Reader } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { breathe, steady } from "../base/host.js";
import { countRows, joinRows } from "./store.js";
import { begin } from "../ffi/doc.js";
import { bytesOf, checkTotal, currentInstance, ok, seam } from "../ffi/wasm.js";

/** The progress of `openDoc`. */
export interface Progress {
  /** `store`: the data is being fetched from the store, and its size is not known yet. `merge`: it is being read. */
  readonly phase: "store" | "merge";
  /** In bytes. Everything is read when `done` equals `total` in the phase `merge`. */
  readonly done: number;
  readonly total: number;
}

/** What was read of a store, to open a document from: once. */
export interface Loaded {
  readonly number: number;
  /** What it was read into. */
  readonly instance: number;
  /** What folding made, and what came since. */
  readonly folded: number;
  readonly fresh: Amount;
}

/** An amount of rows. */
export interface Amount {
  rows: number;
  bytes: number;
}

/** So long it is read on, then a page may do something else. Half a frame. */
const SLICE_MS = 8;
/** No more is handed in at once, but for single rows that are longer. */
const SLICE_BYTES = 16 << 10;

/**
 * Whether rows with such a key make no fold due: a part of the state, a mark of edits that have left, how far a writer is confirmed,
 * reserved timestamps, or a part of a download, which a fold would drop.
 */
function isOfFold(key: Uint8Array): boolean {
  return key[0] === 0x73 || (key[0] === 0x6d && (key.length === 33 || key.length === 18)) || (key.length === 25 && key[17] === 0xff);
}

/** Adds the rows of a piece that make a fold due to `fresh`, and returns the bytes of the others. */
export function tally(piece: Uint8Array, fresh: Amount): number {
  const from = new Reader(piece);
  let folded = 0;
  for (let left = from.u32(); left > 0; left--) {
    const before = from.at;
    const isFolded = isOfFold(from.block());
    from.skip(from.u32());
    if (isFolded) folded += from.at - before;
    else [fresh.rows, fresh.bytes] = [fresh.rows + 1, fresh.bytes + from.at - before];
  }
  return folded;
}

/** Lets the page do something else when it was kept for the time of a slice. */
class Turns {
  #since = steady();

  get over(): boolean {
    return steady() - this.#since >= SLICE_MS;
  }

  async end(): Promise<void> {
    await breathe();
    this.#since = steady();
  }
}

/** @throws if what was read is lost. */
function inInstance(instance: number): void {
  if (currentInstance() !== instance) throw new CrdtError("POISONED", "crdt-wasm crashed while this was read");
}

/** Reads rows, and lets the page do something else in between. Nothing is to be seen of them before a document is opened. */
export async function load(
  pieces: readonly Uint8Array[],
  onProgress: (progress: Progress) => void = () => {},
  goOn: () => void = () => {},
  begun?: (number: number) => void,
): Promise<Loaded> {
  const total = pieces.reduce((sum, piece) => sum + piece.length, 0);
  checkTotal(total);
  const [instance, number] = begin();
  const fresh = { rows: 0, bytes: 0 };
  let [done, folded] = [0, 0];
  const turns = new Turns();
  const tell = () => onProgress({ phase: "merge", done, total });
  try {
    begun?.(number);
    for (const piece of pieces) {
      folded += tally(piece, fresh);
      for (const slice of slices(piece)) {
        inInstance(instance);
        ok(seam.load(number, slice));
        done += slice.length - 4;
        if (!turns.over) continue;
        tell();
        await turns.end();
        goOn();
      }
    }
    done = total;
    tell();
  } catch (error) {
    dropLoaded({ number, instance });
    throw error;
  }
  return { number, instance, folded, fresh };
}

/** Makes fewer rows that say the same as these, in slices. `begun` gets the number of the load before any row is read. */
export async function fold(pieces: readonly Uint8Array[], goOn: () => void, begun: (number: number) => void): Promise<Bytes> {
  const loaded = await load(pieces, undefined, goOn, begun);
  const { number, instance } = loaded;
  const turns = new Turns();
  const folded: Bytes[] = [];
  try {
    for (;;) {
      inInstance(instance);
      const rows = bytesOf(seam.fold(number));
      if (countRows(rows) === 0) return joinRows(folded);
      folded.push(rows);
      if (!turns.over) continue;
      await turns.end();
      goOn();
    }
  } finally {
    dropLoaded(loaded);
  }
}

/** Rows to add to a store, and what it has to forget before them. */
export interface Step {
  readonly rows: Uint8Array;
  readonly withdrawal?: Uint8Array | undefined;
}

/** Folds the rows of all steps without a pause, so that it can run inside a transaction. */
export function rewrite(steps: readonly Step[]): Bytes {
  const [instance, number] = begin();
  try {
    for (const { rows, withdrawal } of steps) {
      if (withdrawal) ok(seam.load_withdraw(number, withdrawal));
      for (const slice of slices(rows)) ok(seam.load(number, slice));
    }
    const folded: Bytes[] = [];
    for (let rows; countRows((rows = bytesOf(seam.fold(number)))) > 0; ) folded.push(rows);
    return joinRows(folded);
  } finally {
    dropLoaded({ number, instance });
  }
}

/** Forgets what was read: no document is opened from it. */
export function dropLoaded({ number, instance }: Pick<Loaded, "number" | "instance">): void {
  if (currentInstance() === instance) seam.load_drop(number);
}

/** The rows of a piece, some at a time. */
function* slices(piece: Uint8Array): Iterable<Bytes> {
  const from = new Reader(piece);
  let left = from.u32();
  let [start, count] = [from.at, 0];
  const cut = (end: number) => {
    const slice = new Uint8Array(4 + end - start);
    new DataView(slice.buffer).setUint32(0, count, true);
    slice.set(piece.subarray(start, end), 4);
    [start, count] = [end, 0];
    return slice;
  };
  for (; left > 0; left--) {
    const before = from.at;
    from.block();
    from.block();
    if (count > 0 && from.at - start > SLICE_BYTES) yield cut(before);
    count++;
  }
  if (!from.done) throw from.broken("more than its rows");
  if (count > 0) yield cut(from.at);
}
