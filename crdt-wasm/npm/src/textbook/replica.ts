import { type Bytes, isBytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { isBuffer } from "../base/foreign.js";
import { Listeners } from "../base/listeners.js";
import { Delta } from "./delta.js";
import { type Core, type Kind, NOT_CLONEABLE } from "./kind.js";
import { drawIdAndSeed, ID_BYTES } from "./random.js";
import { putBytes, takeParts } from "./tray.js";

/** The wasm's memory of 4 GiB has room for so many bytes, and for what is decoded from them. */
const BYTES_MAX = 256 << 20;

/**
 * One copy of a replicated value. Replicas that have merged the same edits, in any order, hold the same value and the same bytes.
 *
 * A constructor's initial content is an edit of the new replica. Two counters that both begin with 5 therefore merge to 10. To go on
 * from a stored state, call `decode` or `merge`.
 */
export abstract class Replica<Snapshot> {
  /** @internal */
  readonly notCloneable = NOT_CLONEABLE;

  /** The id under which this replica writes, as 32 hex digits. Each object draws a new one, and so does each copy. */
  readonly replicaId: string;

  readonly #kind: Kind;
  readonly #core: Core;
  #listeners: Listeners<[delta: Delta<never> | undefined]> | undefined;

  #snapshot: Snapshot | undefined;
  #hasSnapshot = false;

  /** @internal */
  constructor(kind: Kind) {
    const random = drawIdAndSeed();
    this.replicaId = random.subarray(0, ID_BYTES).toHex();
    this.#kind = kind;

    putBytes(random);
    this.#core = new kind.Core();
  }

  /**
   * Returns the current content as plain data. You get the same object (`===`) until the replica changes. This function and
   * {@link subscribe} need no `this`, so you can pass them on as they are, for example to React's `useSyncExternalStore`.
   *
   * Arrays and objects are frozen, but a `Uint8Array` cannot be. Copy it before you change it: later reads return the same array, and
   * would differ from the state. That also holds for `value`, `values` and iteration.
   */
  readonly snapshot = (): Snapshot => this.current();

  /**
   * Calls a function after each change, before the call that made it returns. After an edit of this replica, the function gets the
   * delta. After a merge that brought something new, it gets `undefined`. Some changes leave the content equal, such as adding an
   * element again, and must still be stored and sent.
   * @returns a function that removes the listener.
   * @throws `BAD_VALUE` if the listener is no function.
   */
  readonly subscribe: (listener: (delta: Delta<this> | undefined) => void) => () => void = (listener) => {
    if (typeof listener !== "function") {
      throw new CrdtError("BAD_VALUE", `subscribe takes a function, but got ${describe(listener)}`);
    }
    return (this.#listeners ??= new Listeners()).add(listener);
  };

  /**
   * Merges another replica, a delta, or the bytes that `encode` of either has returned.
   * @returns whether that held anything new.
   * @throws `BAD_BYTES` for another type or for damaged bytes, `UNSUPPORTED_FORMAT` for bytes of a newer version, and `TOO_LARGE`
   * above 256 MiB. The replica stays as it was.
   */
  merge(other: this | Delta<this> | Uint8Array | ArrayBuffer): boolean {
    // The wasm cannot borrow one object twice.
    if (other === this) return false;

    let isNew: boolean;
    if (this.isDelta(other)) {
      other.putOnTray();
      isNew = this.#core.merge_delta();
    } else if (other instanceof Replica && other.#kind === this.#kind) {
      isNew = this.#core.merge(other.#core);
    } else {
      isNew = this.#core.merge_bytes(this.checkedBytes(other));
    }

    if (isNew) this.#changed(undefined);
    return isNew;
  }

  /** Returns the whole state as bytes, to store or to send. They are those of the same type in Rust's `crdt_core::textbook`. */
  encode(): Bytes {
    return this.#core.encode();
  }

  /** Returns a new replica with the same state, with an id of its own, and without listeners. */
  clone(): this {
    const copy = new (this.constructor as new () => this)();
    copy.merge(this);
    return copy;
  }

  /** Returns the {@link snapshot} for `JSON.stringify`, with each bigint as a string. To store a replica, use {@link encode}. */
  toJSON(): unknown {
    return withoutBigInts(this.current());
  }

  /** @internal Also keeps Vue from wrapping it in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return this.#kind.name;
  }

  /** @internal Reads a new snapshot from the wasm. */
  protected abstract read(): Snapshot;

  /** @internal Drops what a subclass has cached besides the snapshot. */
  protected forget(): void {}

  /** @internal Returns the snapshot, which is read only once after each change. */
  protected current(): Snapshot {
    if (!this.#hasSnapshot) {
      this.#snapshot = this.read();
      this.#hasSnapshot = true;
    }
    return this.#snapshot as Snapshot;
  }

  /** @internal The object in the wasm. Each subclass knows of which class it is. */
  protected core<Class extends Core>(): Class {
    return this.#core as Class;
  }

  /** @internal Finishes an edit that has left parts of this length on the tray, and returns its delta. */
  protected edited(length: number): Delta<this> {
    const delta = new Delta<never>(this.#kind, takeParts(length));
    if (length > 0) this.#changed(delta);
    return delta;
  }

  /** @internal Whether this is a delta of this type. */
  protected isDelta(given: unknown): given is Delta<unknown> {
    return given instanceof Delta && given.kind === this.#kind;
  }

  /** @internal Validates an argument that is neither a replica nor a delta of this type. The wasm checks the content. */
  protected checkedBytes(given: unknown): Uint8Array {
    const bytes = isBuffer(given) ? new Uint8Array(given) : given;
    if (!isBytes(bytes)) {
      const expected = `a replica of ${this.#kind.name}, its delta, a Uint8Array or an ArrayBuffer`;
      throw new CrdtError("BAD_BYTES", `expected ${expected}, but got ${describe(given)}`);
    }
    if (bytes.length > BYTES_MAX) throw new CrdtError("TOO_LARGE", `${bytes.length} bytes; the limit is ${BYTES_MAX}`);
    return bytes;
  }

  /** @internal Builds the error for an argument that the constructor cannot take. */
  protected badContent(expected: string, given: unknown): CrdtError {
    const { name } = this.#kind;
    const advice = isBytes(given) || isBuffer(given) ? `: call ${name}.decode for encoded bytes` : "";
    return new CrdtError("BAD_VALUE", `new ${name} takes ${expected}, but got ${describe(given)}${advice}`);
  }

  #changed(delta: Delta<never> | undefined): void {
    this.#snapshot = undefined;
    this.#hasSnapshot = false;
    this.forget();
    this.#listeners?.emit(delta);
  }
}

/** Fills a new replica from bytes, for the `decode` of each class. */
export function decodeInto<R extends Replica<unknown>>(replica: R, bytes: Uint8Array | ArrayBuffer): R {
  replica.merge(bytes);
  return replica;
}

/** Whether this is a collection of items. A string or bytes are iterable too, but whoever passes them means something else. */
export function isCollection(given: unknown): given is Iterable<unknown> {
  return typeof given === "object" && given !== null && Symbol.iterator in given && !isBytes(given);
}

/** Names the type of an argument, such as `GCounter` or `Blob`. */
export function describe(given: unknown): string {
  if (given instanceof Delta) return `a delta of ${given.kind.name}`;
  return Object.prototype.toString.call(given).slice("[object ".length, -1);
}

/** Returns a deep copy of plain data with each bigint as a string, because `JSON.stringify` throws for a bigint. */
function withoutBigInts(data: unknown): unknown {
  if (typeof data === "bigint") return String(data);
  if (Array.isArray(data)) return data.map(withoutBigInts);
  if (typeof data !== "object" || data === null || isBytes(data)) return data;
  return Object.fromEntries(Object.entries(data).map(([name, field]) => [name, withoutBigInts(field)]));
}
