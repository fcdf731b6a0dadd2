import { type Bytes, Reader } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { messageOf } from "../base/foreign.js";
import { attempt, later, steady } from "../base/host.js";
import { type Amount, dropLoaded, fold, load, type Loaded, rewrite, type Step, tally } from "./load.js";
import type { WasmDoc } from "../ffi/doc.js";
import { Stall } from "./stall.js";
import { countRows, joinRows, type Kept, packRows } from "./store.js";
import { bytesOf, currentInstance, ok, seam } from "../ffi/wasm.js";

/**
 * With this much appended, and a quarter of what is folded, what is kept is folded into fewer rows, when nothing else is to be done:
 * the larger a document is, the longer that takes, and the more seldom it is done. A row counts as much as these bytes, too.
 */
const [FOLD_BYTES, FOLD_PART, ROW_BYTES, FOLD_AFTER_MS] = [256 * 1024, 4, 1024, 500];

/** The state of a larger store is not copied for a fold: that would keep a page waiting. */
const COPIED_BYTES_MAX = 2 << 20;

/** Confirmations are stored at most this often. If a crash loses some, `unacked` is too high until the next sync. */
const ACKS_AFTER_MS = 1_000;

/** The last write of a page that goes has begun by then. */
const REREAD_AFTER_MS = 100;

/** Rows to append. Those without a ticket hold no edits, and nobody waits for them. */
interface Write extends Step {
  readonly ticket: number | undefined;
  readonly rows: Bytes;
}

/** It is of no use any more to fold. */
const GIVEN_UP = Symbol("given up");

/** How the keys of rows begin that can be written again with other content. The new content includes the old. */
const META = "6d";

type Row = [key: Uint8Array, value: Uint8Array];

/** Adds the rows of a piece under names that differ if their contents do. It copies no bytes. */
function byName(named: Map<string, Row>, piece: Uint8Array): Map<string, Row> {
  const from = new Reader(piece);
  for (let left = from.u32(); left > 0; left--) {
    const row: Row = [from.block(), from.block()];
    const key = row[0].toHex();
    named.set(key.startsWith(META) ? key + row[1].toHex() : key, row);
  }
  return named;
}

/**
 * Returns `rows` with `folded` in place of the rows of `pieces`. Returns `rows` itself if one of those is gone, because somebody else
 * has folded first.
 */
function replace(rows: Uint8Array, pieces: readonly Uint8Array[], folded: Uint8Array): Uint8Array {
  const others = byName(new Map(), rows);
  for (const name of pieces.reduce(byName, new Map()).keys()) if (!others.delete(name) && !name.startsWith(META)) return rows;
  return joinRows([packRows([...others.values()]), folded]);
}

/**
 * Writes the rows of a document to its store, in order and one write at a time. The document hears of a write when it is
 * complete, and only then sends the edits in it to others.
 */
export class Keeper {
  readonly stall = new Stall();
  #waiting: Write[] = [];
  /** What is being written. */
  #current: Write | undefined;
  #writing: Promise<void> = Promise.resolve();
  #busy = false;
  /** What was appended since it was folded last, and what that made. */
  #fresh: Amount = { rows: 0, bytes: 0 };
  #folded = 0;
  #cancelFold = () => {};
  #cancelReread = () => {};
  #cancelAcks: (() => void) | undefined;
  /** Folding broke the compiled part, or met rows of a newer version: it is not tried again. */
  #cannotFold = false;
  #folding = false;
  /** What the store has to forget before the next rows. */
  #withdrawal: Bytes | undefined;
  /** How often edits have moved. Rows that were read before a move must not come back. */
  #moves = 0;
  #looksForReaders = false;
  #closed = false;
  /** Another document's write that has to end before the next one here begins. */
  #first: Promise<unknown> | undefined;
  #written = -1;
  #failure: CrdtError | undefined;

  constructor(
    readonly machine: WasmDoc,
    readonly kept: Kept,
    readonly changed: () => void,
  ) {}

  get failure(): CrdtError | undefined {
    return this.#failure;
  }

  /** Whether no edits are on their way to the store. */
  get idle(): boolean {
    return this.#current?.ticket === undefined && this.#waiting.every(({ ticket }) => ticket === undefined);
  }

  /** Up to which ticket all is written. */
  get written(): number {
    return this.#written;
  }

  /** Reads the store again. */
  async reload(): Promise<Loaded> {
    return load(await this.kept.load());
  }

  /** Takes note of what was there already. */
  loaded({ folded, fresh }: Loaded): void {
    [this.#fresh, this.#folded, this.#written] = [fresh, folded, -1];
    this.#maybeFold();
  }

  /** Another tab has gone. It may have stored edits that it had no time to send, so the store is read again and merged. */
  rereadSoon(): void {
    this.#cancelReread();
    if (this.kept.tabs && !this.#closed) this.#cancelReread = later(() => void this.#reread(), REREAD_AFTER_MS);
  }

  async #reread(): Promise<void> {
    const { machine } = this;
    const moves = this.#moves;
    let loaded: Loaded | undefined;
    try {
      loaded = await load(await this.#alone(() => this.kept.load()), undefined, () => this.#goOn());
      this.#goOn();
      machine.poll();
      if (moves !== this.#moves) return this.rereadSoon();
      if (loaded.instance === currentInstance()) ok(seam.load_merge(loaded.number, machine.doc, steady(), Date.now()));
      machine.wake();
    } catch {
      // A store that fails is reported already. Rows that cannot be read stay, and the next opening says why.
    } finally {
      if (loaded) dropLoaded(loaded);
    }
  }

  /** Tells the document whether another one has taken its unsent edits from the store. */
  async lookForReaders(): Promise<void> {
    if (this.#looksForReaders) return;
    this.#looksForReaders = true;
    const { machine } = this;
    const loaded = await this.#alone(() => this.kept.load()).then(load).catch(() => undefined);
    if (!this.#closed && !this.#failure) {
      machine.quietly(() => {
        ok(seam.load_readers(loaded?.instance === currentInstance() ? loaded.number : -1, machine.docQuietly, steady(), Date.now()));
        machine.poll();
      });
    }
    this.#looksForReaders = false;
    if (loaded) dropLoaded(loaded);
  }

  /** Edits have moved to another id, and the next rows say so. */
  withdraw(withdrawal: Bytes): void {
    this.#withdrawal = withdrawal;
    this.#moves++;
  }

  /** Holds back the rows that wait until this write has ended, whether it succeeds or not. */
  writeAfter(write: Promise<unknown>): void {
    this.#first = Promise.allSettled([this.#first, write]);
  }

  /** More edits are confirmed. */
  storeAcksSoon(): void {
    if (!this.#closed) this.#cancelAcks ??= later(() => this.storeAcks(), ACKS_AFTER_MS);
  }

  storeAcks(): void {
    if (!this.#cancelAcks) return;
    this.#cancelAcks();
    this.#cancelAcks = undefined;
    this.machine.quietly(() => {
      const rows = bytesOf(seam.acks_rows(this.machine.docQuietly));
      if (countRows(rows) > 0) this.persist(undefined, rows.slice());
    });
  }

  persist(ticket: number | undefined, rows: Bytes): void {
    if (this.#failure) return;
    this.#waiting.push({ ticket, rows, withdrawal: this.#withdrawal });
    this.#withdrawal = undefined;
    if (this.#busy) return;
    this.#busy = true;
    this.#writing = this.#writing.then(() => this.#write());
    this.changed();
  }

  /**
   * Called when the browser hides the page, for good or until the user returns to it. The browser may cut off a running write,
   * and would never start those that wait behind it. So all of them are written again now, in one write. Writing a row twice does
   * no harm, because it replaces itself.
   */
  leave(): void {
    this.storeAcks();
    // A move cannot be appended, and nor can what builds on it. The next opening moves the edits again.
    if ([this.#current, ...this.#waiting].some((write) => write?.withdrawal)) return;
    const rows = [this.#current, ...this.#waiting].flatMap((write) => (write ? [write.rows] : []));
    if (rows.length > 0 && !this.#failure) attempt(() => this.kept.append(joinRows(rows), true).catch(() => {}));
  }

  async #write(): Promise<void> {
    const { machine } = this;
    while (this.#waiting.length > 0 && !this.#failure) {
      const batch = this.#waiting;
      this.#waiting = [];
      const ticket = batch.reduce<Write["ticket"]>((last, write) => write.ticket ?? last, undefined);
      const rows = batch.length > 1 ? joinRows(batch.map((item) => item.rows)) : (batch[0] as Write).rows;
      try {
        const withdrawal = batch.find((write) => write.withdrawal)?.withdrawal;
        const first = this.#first;
        [this.#current, this.#first] = [{ ticket, rows, withdrawal }, undefined];
        if (first) await this.stall.during(() => first);
        if (withdrawal) await this.stall.during(() => this.kept.compact((stored) => rewrite([{ rows: stored }, ...batch])));
        else if (countRows(rows) > 0) await this.stall.during(() => this.kept.append(rows));
        this.#folded += tally(rows, this.#fresh);
        if (ticket === undefined) continue;
        [this.#written, this.#current] = [ticket, undefined];
        // A poll that throws may have dropped rows, so that is a failure, too.
        machine.quietly(() => {
          ok(seam.durable(machine.doc, ticket, steady(), Date.now()));
          machine.poll();
        });
      } catch (cause) {
        return this.#fail(cause);
      } finally {
        this.#current = undefined;
      }
    }
    this.#busy = false;
    this.changed();
    this.#maybeFold();
  }

  /** What was not stored was shown to nobody; to go on would be to show it, or to keep it from everybody for ever. */
  #fail(cause: unknown): void {
    if (this.#failure) return;
    this.#failure = new CrdtError("STORAGE", `the store failed: ${messageOf(cause)}`, { cause });
    this.#waiting = [];
    this.#busy = false;
    const { machine } = this;
    machine.quietly(() => {
      seam.store_failed(machine.doc);
      machine.poll();
    });
    this.changed();
  }

  /** Whether so many times as much was appended as is folded at once. */
  #isDue(times: number): boolean {
    const { rows, bytes } = this.#fresh;
    if (this.#failure || this.#cannotFold || this.#folding || this.#closed) return false;
    return bytes + rows * ROW_BYTES >= times * Math.max(FOLD_BYTES, this.#folded / FOLD_PART);
  }

  #maybeFold(): void {
    this.#cancelFold();
    // Where something is written all the time, it does not wait for a pause for ever.
    if (this.#isDue(1)) this.#cancelFold = later(() => void this.fold(), this.#isDue(4) ? 0 : FOLD_AFTER_MS);
  }

  /**
   * Folds before anything else is done where sessions too short to fold have left twice as much as is folded at once: else the store
   * would grow with the number of sessions.
   */
  async tidy(): Promise<void> {
    if (!this.#isDue(2)) return;
    this.#cancelFold();
    await this.settled();
    await this.fold();
  }

  /**
   * Makes few rows of many. That takes its time, and is done slice by slice; what is written meanwhile stays as it is. Only to read
   * the rows and to put others in their place is the store needed.
   */
  async fold(): Promise<void> {
    if (this.#busy || this.#folding) return;
    this.#folding = true;
    try {
      const moves = this.#moves;
      let taken = this.#fresh;
      const pieces = await this.#alone(() => {
        taken = { ...this.#fresh };
        return this.kept.load();
      });
      const folded = await fold(pieces, () => this.#goOn(), (number) => this.#copyInto(number));
      let done = false;
      await this.#alone(() =>
        this.kept.compact((rows) => {
          const next = moves === this.#moves ? replace(rows, pieces, folded) : rows;
          done = next !== rows;
          return next;
        }),
      );
      if (!done) return;
      this.#fresh = { rows: this.#fresh.rows - taken.rows, bytes: this.#fresh.bytes - taken.bytes };
      this.#folded = folded.length;
    } catch (cause) {
      if (cause === GIVEN_UP) return;
      if (CrdtError.is(cause) && ["POISONED", "UNSUPPORTED_FORMAT"].includes(cause.code)) this.#cannotFold = true;
      else {
        await this.settled();
        if (!this.#closed) this.#fail(cause);
      }
    } finally {
      this.#folding = false;
    }
  }

  /** Folds in one step, and for certain: no row is left with data that was removed. */
  async purge(): Promise<void> {
    try {
      await this.#alone(() => this.kept.compact((rows) => rewrite([{ rows }])));
    } catch (cause) {
      throw this.#failure ?? (cause === GIVEN_UP ? new CrdtError("DISPOSED", "the document was disposed") : cause);
    }
  }

  /** Lets the fold of a small store start from the document's state. The poll queues unsaved edits, so they are stored before the fold's result. */
  #copyInto(load: number): void {
    if (this.#folded + this.#fresh.bytes > COPIED_BYTES_MAX) return;
    this.#goOn();
    ok(seam.load_copy(load, this.machine.doc, steady(), Date.now()));
    this.machine.poll();
  }

  #goOn(): void {
    if (this.#closed || this.#failure || !this.machine.usable) throw GIVEN_UP;
  }

  /** Uses the store when nothing is written; what is to be written meanwhile waits. */
  async #alone<T>(use: () => Promise<T>): Promise<T> {
    // Not `settled()`: a write could start between its end and the next line.
    while (this.#busy) await this.#writing;
    this.#goOn();
    this.#busy = true;
    const work = this.stall.during(use);
    // Where it fails, all that waits to be written waits for no more.
    this.#writing = work.then(
      () => this.#write(),
      (cause) => this.#fail(cause),
    );
    return work;
  }

  /** Resolves when all that was given so far is written, or cannot be. */
  async settled(): Promise<void> {
    while (this.#busy) await this.#writing;
  }

  /** @param written is called before the store releases the id, which another tab may take at once. */
  async close(written: () => void): Promise<void> {
    this.#closed = true;
    this.storeAcks();
    this.#cancelReread();
    this.#cancelFold();
    await this.settled();
    this.#cancelFold();
    written();
    await this.kept.close();
  }
}
