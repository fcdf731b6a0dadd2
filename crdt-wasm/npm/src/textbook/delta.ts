import type { Bytes } from "../base/bytes.js";

declare const replicaType: unique symbol;

/**
 * The change that one edit has made to a replica of the type `R`. Pass it to `merge` of another replica, or send the bytes of
 * {@link encode}. Deltas may arrive in any order, and more than once.
 */
export class Delta<R> {
  readonly #bytes: Bytes;

  /** @internal The name of the class whose edit this is. The bytes of a removal do not tell. */
  readonly type: string;

  /** Exists only for the compiler, which so refuses a delta of another type. */
  declare readonly [replicaType]?: R;

  /** @internal */
  constructor(type: string, bytes: Bytes) {
    this.type = type;
    this.#bytes = bytes;
  }

  /** Returns the bytes to send. `merge` takes them, and so does Rust. */
  encode(): Bytes {
    return this.#bytes.slice();
  }

  /** @internal Keeps Vue from wrapping it in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return "Delta";
  }
}
