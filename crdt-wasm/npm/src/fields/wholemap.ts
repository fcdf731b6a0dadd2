import { seam } from "../ffi/wasm.js";
import { ItemData } from "./plain/assign.js";
import { MapField } from "./map.js";
import type { Plain } from "./schema.js";

/**
 * A map with a field under each key. A key exists from {@link set} to `delete`, even if its field is empty. If a key is removed and its
 * field is edited at the same time, the key is gone.
 */
export class WholeMap<F, S, K extends string | number = string, L extends boolean = false> extends MapField<F, S, K, L> {
  /**
   * Puts a new field under a key, empty or with this data, in place of the one that is there. What others write in the old one at the
   * same time is lost; `get(key).assign(data)` keeps that. If several replicas set a key at the same time, one of the fields wins whole.
   * @throws what {@link assign} throws.
   */
  override set(key: K, data?: Plain<F>): F {
    const bytes = this.bytesOf(key);
    return this.core.step(() => {
      const item = data === undefined ? undefined : new ItemData(this, key, data);
      if (item?.addAsRow(bytes, 0)) return this.get(key);

      const write = item?.plan();
      this.create(key);
      if (write) write(this.child(key));
      else this.core.openRows(this, key, bytes);
      return this.get(key);
    });
  }

  /** The field under a key. While the key does not exist, the field is empty, and edits of it throw `OUT_OF_RANGE`. */
  override get(key: K): F {
    return super.get(key);
  }

  /** @internal */
  override readKey(key: K): K | undefined {
    const bytes = this.bytesOf(key);
    return this.ask((doc, handle) => seam.has(doc, handle, bytes)) === 1 ? key : undefined;
  }

  /** @internal */
  override lacks(key: string | number): boolean {
    return this.readKey(key as K) === undefined;
  }
}
