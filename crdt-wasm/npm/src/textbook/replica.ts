import { type Bytes, isBytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { randomBytes } from "../base/host.js";
import { Delta } from "./delta.js";

/** @internal The methods that all classes of the wasm have. Their glue frees an object when the engine has collected it. */
export interface Core {
  encode(): Bytes;
  merge(other: this): boolean;
  merge_bytes(bytes: Uint8Array): boolean;
}

/** The wasm's memory of 4 GiB has room for so many bytes, and for what is decoded from them. */
const BYTES_MAX = 256 << 20;

/** One copy of a replicated value. Replicas that have merged the same edits, in any order, hold the same value and the same bytes. */
export abstract class Replica<Snapshot> {
  readonly #type: string;

  /** The id under which this replica writes, as 32 hex digits. Each object draws a new one, and so does each copy. */
  readonly replicaId: string = randomBytes(16).toHex();

  readonly #core: Core;

  /** @internal */
  constructor(type: string, Core: new (id: bigint, seed: bigint) => Core) {
    this.#type = type;
    this.#core = new Core(BigInt(`0x${this.replicaId}`), BigInt(`0x${randomBytes(8).toHex()}`));
  }

  /** Returns the current content as plain data, which later edits do not change. */
  abstract snapshot(): Snapshot;

  /**
   * Merges another replica, a delta, or the bytes that `encode` of either has returned.
   * @returns whether that held anything new.
   * @throws `BAD_BYTES` for another type or for damaged bytes, `UNSUPPORTED_FORMAT` for bytes of a newer version, and `TOO_LARGE`
   * above 256 MiB. The replica stays as it was.
   */
  merge(other: this | Delta<this> | Uint8Array): boolean {
    // The wasm cannot borrow one object twice.
    if (other === this) return false;

    if (other instanceof Replica && other.#type === this.#type) return this.#core.merge(other.#core);
    return this.#core.merge_bytes(this.bytesOf(other));
  }

  /** Returns the whole state as bytes, to store or to send. They are those of the same type in Rust's `crdt_core::textbook`. */
  encode(): Bytes {
    return this.#core.encode();
  }

  /** Returns a new replica with the same state, and with an id of its own. */
  clone(): this {
    const copy = new (this.constructor as new () => this)();
    copy.merge(this);
    return copy;
  }

  /** Returns the {@link snapshot} for `JSON.stringify`, with each bigint as a string. To store a replica, use {@link encode}. */
  toJSON(): unknown {
    return withoutBigInts(this.snapshot());
  }

  /** @internal Also keeps Vue from wrapping it in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return this.#type;
  }

  /** @internal The object in the wasm. Each subclass knows of which class it is. */
  protected core<Class extends Core>(): Class {
    return this.#core as Class;
  }

  /** @internal Wraps the bytes that an edit in the wasm has returned. */
  protected delta(bytes: Bytes): Delta<this> {
    return new Delta(this.#type, bytes);
  }

  /** @internal Returns the bytes of a replica or a delta of this type. Bytes are passed on, for the wasm to check. */
  protected bytesOf(other: unknown): Uint8Array {
    if (isBytes(other)) {
      if (other.length > BYTES_MAX)
        throw new CrdtError("TOO_LARGE", `${other.length} bytes; the limit is ${BYTES_MAX}`);
      return other;
    }
    if (other instanceof Delta && other.type === this.#type) return other.encode();
    if (other instanceof Replica && other.#type === this.#type) return other.encode();

    const expected = `a replica of ${this.#type}, its delta, or a Uint8Array`;
    throw new CrdtError("BAD_BYTES", `expected ${expected}, but got ${describe(other)}`);
  }
}

/** Fills a new replica from bytes, for the `decode` of each class. */
export function decodeInto<R extends Replica<unknown>>(replica: R, bytes: Uint8Array): R {
  replica.merge(bytes);
  return replica;
}

/** Names the type of an argument, such as `GCounter` or `ArrayBuffer`. */
function describe(given: unknown): string {
  if (given instanceof Delta) return `a delta of ${given.type}`;
  return Object.prototype.toString.call(given).slice("[object ".length, -1);
}

/** Returns a deep copy of plain data with each bigint as a string, because `JSON.stringify` throws for a bigint. */
function withoutBigInts(data: unknown): unknown {
  if (typeof data === "bigint") return String(data);
  if (Array.isArray(data)) return data.map(withoutBigInts);
  if (typeof data !== "object" || data === null || isBytes(data)) return data;
  return Object.fromEntries(Object.entries(data).map(([name, field]) => [name, withoutBigInts(field)]));
}
