import type { Bytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { type Kind, NOT_CLONEABLE } from "./kind.js";
import { type Parts, putParts } from "./tray.js";

declare const replicaType: unique symbol;

/**
 * The change that one edit has made to a replica of the type `R`. Pass it to `merge` of another replica, or send the bytes of
 * {@link encode}. Deltas may arrive in any order, and more than once.
 */
export class Delta<R> {
  /** @internal */
  readonly notCloneable = NOT_CLONEABLE;

  readonly #kind: Kind;
  readonly #parts: Parts;

  /** Exists only for the compiler, which so refuses a delta of another type. */
  declare readonly [replicaType]?: R;

  /** @internal */
  constructor(kind: Kind, parts: Parts) {
    this.#kind = kind;
    this.#parts = parts;
  }

  /** Returns the bytes to send. `merge` takes them, and so does Rust. */
  encode(): Bytes {
    this.putOnTray();
    return this.#kind.Core.encode_delta();
  }

  /** Keeps `JSON.stringify` from writing `{}`, which would lose the edit. @throws `BAD_VALUE` always. */
  toJSON(): never {
    throw new CrdtError("BAD_VALUE", "a delta has no JSON: send the bytes of encode(), or encode().toBase64()");
  }

  /** @internal The class whose edit this is. */
  get kind(): Kind {
    return this.#kind;
  }

  /** @internal */
  putOnTray(): void {
    putParts(this.#parts);
  }

  /** @internal Keeps Vue from wrapping it in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return "Delta";
  }
}
