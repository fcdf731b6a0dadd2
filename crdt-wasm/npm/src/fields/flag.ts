import { Base } from "./base.js";
import { readLeaf } from "./column.js";
import type { Reader } from "../base/bytes.js";
import { seam } from "../ffi/wasm.js";

/** A flag. If it is switched on and off at the same time, `t.ewFlag` is on and `t.dwFlag` is off, on all replicas. */
export class Flag extends Base<boolean> {
  /** Whether it is on. */
  get value(): boolean {
    return readLeaf(this) ?? false;
  }

  /** Switches it on. */
  enable(): void {
    this.set(true);
  }

  /** Switches it off. */
  disable(): void {
    this.set(false);
  }

  /** Switches it on or off. Writes nothing if it already has this value. */
  set(on: boolean): void {
    if (!this.core.rows?.addFlag(this, on)) this.edit((doc, handle) => seam.set_flag(doc, handle, on ? 1 : 0));
  }

  /** @internal */
  override make(): boolean {
    return this.readKey();
  }

  /** @internal */
  readKey(): boolean {
    return this.ask(seam.flag) === 1;
  }

  /** @internal */
  decode(from: Reader): boolean {
    return from.byte() === 1;
  }
}
