import { Alarm } from "../base/alarm.js";
import { type Bytes, Reader } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { randomBytes, soon, steady, type Weak, weak } from "../base/host.js";
import type { Loaded } from "../store/load.js";
import { answerOf, currentInstance, ok, onBroken, seam } from "./wasm.js";
import { type Happened, OpenFlag, Output } from "./tables.js";

/** Who takes what a document puts out. */
export interface Outputs {
  /** Whether edits wait to be stored, or somebody waits for an answer: a program may not end before. */
  readonly busy: boolean;
  transmit(link: number, frame: Bytes): void;
  persist(ticket: number, rows: Bytes): void;
  /** The store has to forget some dots before the next rows. */
  withdraw(withdrawal: Bytes): void;
  delta(bytes: Bytes): void;
  /** The deltas lack edits that were made since this version. Without bytes, they may lack any. */
  leftOut(version: Bytes): void;
  changed(changes: Reader): void;
  happened(what: Happened, from: Reader): void;
  /** All outputs are handed on. A listener that edits now comes after every change that is in the document. */
  polled(): void;
  /** The compiled part broke: what it knew of this document is lost. */
  broken(cause: unknown): void;
}

/** How a document is opened. */
export interface Opening {
  /** No store: everything counts as stored at once. */
  memory: boolean;
  /** It comes and goes, and never counts for what all have. */
  tab: boolean;
  /** It hands out the rights of its former ids. */
  heir: boolean | undefined;
  /** What it is opened from. */
  loaded: Loaded | undefined;
  /** Those who vote, as the seam takes them. */
  voters: Uint8Array | undefined;
  /** How many of its writes others may lack. */
  window: number | undefined;
}

/** Nothing, to begin a new document with. */
export function begin(): [instance: number, number: number] {
  const number = ok(seam.load_begin(Math.random()));
  // The call may have made a new instance in place of a broken one.
  return [currentInstance(), number];
}

/** All that were not disposed of: told when the compiled part breaks. */
const living = new Set<Weak<WasmDoc>>();
onBroken((cause) => {
  for (const machine of [...living]) machine.deref()?.broke(cause);
});

/** What is left to do for one that nobody holds any more. */
interface Rest {
  doc: number;
  instance: number;
  self: Weak<WasmDoc>;
}

const free = ({ doc, instance, self }: Rest) => {
  living.delete(self);
  if (instance === currentInstance()) seam.dispose(doc);
};
// Some engines at the edge have none.
const dropped = typeof FinalizationRegistry === "undefined" ? undefined : new FinalizationRegistry(free);

/**
 * One document of the compiled part: calls go in, what comes out is handed on, and one timer wakes it when it asked for that.
 */
export class WasmDoc {
  /** Makes the edits that were put off, before anything else looks at the document. It has to remove itself. */
  beforeCall: ((doc: number) => void) | undefined;
  /** Set while edits may still be rolled back. A poll would store or send them, so it waits. */
  isHeld = false;
  #outputs: Outputs | undefined;
  readonly #alarm: Alarm;
  /** When the last poll asked to be woken; -1 for never. */
  #deadline = -1;
  #polling = false;
  #again = false;
  #rounds = 0;
  #woken = false;
  /** Tells what frames brought that were taken in and not told yet. */
  #untold: (() => void) | undefined;
  #disposed = false;
  #replica: string | undefined;
  readonly #open: (loaded: Loaded | undefined) => number;
  /** Its number, and in which instance. Shared with what frees it when nobody holds this any more. */
  readonly #rest: Rest;

  constructor(scope: Uint8Array, opening: Opening) {
    const flags = (opening.tab ? OpenFlag.Tab : 0) | (opening.memory ? OpenFlag.Memory : 0) | (opening.heir ? OpenFlag.Heir : 0);
    const about = opening.voters ? Uint8Array.of(...scope, ...opening.voters) : scope;
    this.#open = (loaded) => {
      const [instance, number] = loaded ? [loaded.instance, loaded.number] : begin();
      if (instance !== currentInstance()) throw new CrdtError("POISONED", "crdt-wasm crashed while this was opened");
      // A draw costs the same for any length, so one serves both the id and the seed.
      const random = randomBytes(48);
      const doc = ok(seam.open(about, random.slice(0, 16), random.slice(16), flags, number, steady(), Date.now()));
      if (opening.window) ok(seam.set_window(doc, opening.window));
      return doc;
    };
    const doc = this.#open(opening.loaded);
    this.#rest = { doc, instance: currentInstance(), self: weak(this) };
    this.#alarm = new Alarm(this.#rest.self);
    living.add(this.#rest.self);
    // A net for documents that nobody disposed of.
    dropped?.register(this, this.#rest, this);
  }

  /** Begins anew from what is kept, after the instance broke. */
  reopen(loaded: Loaded): void {
    this.#alarm.set(-1);
    this.#replica = undefined;
    this.#untold = this.beforeCall = undefined;
    this.#rest.doc = this.#open(loaded);
    this.#rest.instance = currentInstance();
  }

  /** Its number, for a call. */
  get doc(): number {
    // Whoever looks or edits now comes after what arrived before.
    this.catchUp();
    return this.#rest.doc;
  }

  /** The same, for a call during which no listener may run. */
  get docQuietly(): number {
    this.check();
    this.beforeCall?.(this.#rest.doc);
    return this.#rest.doc;
  }

  /**
   * Takes a frame in. What it brings is told once for all frames that arrive in the same turn of the event loop, and before anything
   * else is asked of the document. `tell` polls; it is the same function for each frame of a link.
   */
  receive(link: number, frame: Uint8Array, tell: () => void): void {
    this.check();
    this.beforeCall?.(this.#rest.doc);
    if (this.#untold && this.#untold !== tell) this.#tell();
    seam.link_receive(this.#rest.doc, link, frame, steady(), Date.now());
    if (this.#untold) return;
    this.#untold = tell;
    soon(() => this.quietly(() => this.#tell()));
  }

  #tell(): void {
    const tell = this.#untold;
    this.#untold = undefined;
    tell?.();
  }

  /**
   * 0 if the fields know of every change in the document. While listeners run, later changes may be in the document and still wait to
   * be told. Then this is a number that stays the same until more can have arrived.
   */
  get telling(): number {
    return this.#polling ? this.#rounds : 0;
  }

  /** Whether frames have come in this turn whose changes are not told yet. */
  get hasUntold(): boolean {
    return this.#untold !== undefined;
  }

  /** Tells what has arrived. Call it before you answer from what was read earlier. @throws as {@link check}. */
  catchUp(): void {
    this.check();
    this.beforeCall?.(this.#rest.doc);
    if (this.#untold) this.#tell();
  }

  /** Whether it can be used now. */
  get usable(): boolean {
    return !this.#disposed && this.#rest.instance === currentInstance();
  }

  /** The instance broke in which this was. */
  broke(cause: unknown): void {
    this.#alarm.set(-1);
    if (!this.usable) this.#outputs?.broken(cause);
  }

  /**
   * Does what no caller asked for: a timer's work, a frame's. If the compiled part breaks over it, that is told as a notice, not
   * thrown where nobody could catch it.
   */
  quietly(f: () => void): void {
    if (!this.usable) return;
    try {
      f();
    } catch (error) {
      if (!CrdtError.is(error) || error.code !== "POISONED") throw error;
    }
  }

  get disposed(): boolean {
    return this.#disposed;
  }

  /** @throws if it can't be used any more. */
  check(): void {
    if (this.#disposed) throw new CrdtError("DISPOSED", "the document was disposed");
    if (this.#rest.instance !== currentInstance()) {
      throw new CrdtError("POISONED", "crdt-wasm crashed: documents with a store are reopening, others are lost");
    }
  }

  outputs(outputs: Outputs): void {
    this.#outputs = outputs;
  }

  /** Under which id it writes. */
  get replica(): string {
    this.check();
    return (this.#replica ??= answerOf(seam.replica(this.doc)).raw(16).toHex());
  }

  /** It has taken another id by itself. */
  forgetId(): void {
    this.#replica = undefined;
  }

  /** Goes on under another id, from this counter on. */
  adopt(id: Uint8Array, next: number): void {
    this.#replica = undefined;
    ok(seam.adopt(this.doc, id, next, steady(), Date.now()));
  }

  /** Hands on all that there is to say, and sets the timer. What is put in meanwhile is taken up at the end. */
  poll(): void {
    if (this.isHeld) return this.wake();
    if (this.#untold) return this.#tell();
    this.#again = true;
    this.#rounds++;
    if (this.#polling) return;
    this.#polling = true;
    try {
      while (this.#again && !this.#disposed) {
        this.#again = false;
        this.#rounds++;
        const from = answerOf(seam.poll(this.doc, steady(), Date.now()));
        this.#deadline = from.float();
        while (!from.done) this.#item(from, this.#outputs as Outputs);
      }
    } finally {
      this.#polling = false;
    }
    try {
      if (!this.#disposed) this.#outputs?.polled();
    } finally {
      // Afterwards, so that a call that has just been answered does not keep the program running.
      if (!this.#disposed) this.#alarm.set(this.#deadline, this.#outputs?.busy ? this : undefined);
    }
  }

  #item(from: Reader, outputs: Outputs): void {
    switch (from.byte()) {
      case Output.Transmit:
        return outputs.transmit(from.u32(), from.ownBlock());
      case Output.Persist:
        return outputs.persist(from.float(), readRows(from));
      case Output.Delta:
        return outputs.delta(from.ownBlock());
      case Output.LeftOut:
        return outputs.leftOut(from.ownBlock());
      case Output.Changed:
        return outputs.changed(from);
      case Output.Event:
        return outputs.happened(from.byte(), from);
      case Output.Withdraw:
        return outputs.withdraw(from.ownBlock());
      default:
        throw from.broken("an output of unknown type");
    }
  }

  onTime(): void {
    this.quietly(() => this.poll());
  }

  /** Polls after what runs now: many edits in a row need it once. */
  wake(): void {
    if (this.#woken) return;
    this.#woken = true;
    soon(() => {
      this.#woken = false;
      this.quietly(() => this.poll());
    });
  }

  dispose(): void {
    if (this.#disposed) return;
    this.#alarm.set(-1);
    const { usable } = this;
    this.#disposed = true;
    dropped?.unregister(this);
    living.delete(this.#rest.self);
    if (usable) seam.dispose(this.#rest.doc);
  }
}

/** The rows that come next, as they are. */
function readRows(from: Reader): Bytes {
  const start = from.at;
  for (let left = from.u32(); left > 0; left--) {
    from.skip(from.u32());
    from.skip(from.u32());
  }
  return from.since(start);
}
