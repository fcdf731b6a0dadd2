// Reads the snapshots of all entries of a container with one call of the wasm, and without an object for each field.
import { Reader } from "../../base/bytes.js";
import { readValue, type Value } from "../../base/values.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import { UNREAD } from "../column.js";
import { readId } from "../ids.js";
import { type OutlineRow, snapshotOfRows } from "../movable/outline.js";
import { idsOfSnapshots } from "../order.js";
import { blocksOfAnswers } from "../rich/prefetched.js";
import type { AnyType } from "../schema.js";
import { snapshotOfEntries } from "../snapshot.js";
import type { Key } from "../tree.js";
import { readData, readStruct } from "./read.js";

/**
 * Returns the keys of a container and the snapshots of its entries. A list or a tree has to give its `ids`.
 *
 * An entry that needs its object is `UNREAD`. That is so if a value in it fails its check, as the object gives the
 * notice.
 */
export function readSnapshots(container: Base<unknown>, ids: Key[] | undefined): [Key[], unknown[]] {
  const from = container.reach((handle) => answerOf(seam.read_items(container.core.doc, handle)));
  const reader = new SnapshotReader(container, from);
  const keys: Key[] = [];
  const values: unknown[] = [];
  while (!from.done) {
    const key = ids ? undefined : readValue(from);
    const value = reader.entry();
    // No key of a map in JavaScript is a bigint.
    if (typeof key === "bigint") continue;
    if (!ids) keys.push(key as Key);
    values.push(value);
  }
  return [ids ?? keys, values];
}

/** The schema says which form each place has, so the byte of the form is skipped. */
class SnapshotReader {
  readonly #container: Base<unknown>;
  readonly #from: Reader;
  #needsObject = false;

  constructor(container: Base<unknown>, from: Reader) {
    this.#container = container;
    this.#from = from;
  }

  entry(): unknown {
    this.#needsObject = false;
    const snapshot = this.#place(this.#container.type.item as AnyType);
    return this.#needsObject ? UNREAD : snapshot;
  }

  readonly #place = (type: AnyType): unknown => {
    const from = this.#from;
    if (type.json) return readData(from, type);
    switch (type.kind) {
      case "struct":
        from.skip(1);
        return readStruct(from, type.fields ?? {}, this.#place);
      case "list":
        return this.#list(type.item as AnyType);
      case "tree":
        return this.#tree(type.item as AnyType);
      case "map":
      case "growMap":
      case "lwwMap":
        return this.#map(type);
      case "richText": {
        const answers = readData(from) as Uint8Array | undefined;
        this.#needsObject ||= !answers;
        return answers && blocksOfAnswers(this.#container, new Reader(answers));
      }
      case "lwwRegister":
        return this.#checked(type, readData(from));
      default: {
        const data = readData(from);
        if (type.check) for (const element of data as Value[]) this.#checked(type, element);
        return data;
      }
    }
  };

  #checked({ check }: AnyType, value: unknown): unknown {
    try {
      if (check && value !== undefined && !check(value as Value)) this.#needsObject = true;
    } catch {
      // It throws again for whoever reads this entry.
      this.#needsObject = true;
    }
    return value;
  }

  #list(item: AnyType): readonly unknown[] {
    const from = this.#from;
    from.skip(1);
    const items: unknown[] = [];
    for (let left = from.u32(); left > 0; left--) items.push(this.#place(item));
    const ids: string[] = [];
    for (let left = from.u32(); left > 0; left--) ids.push(readId(from));
    idsOfSnapshots.set(items, ids);
    return Object.freeze(items);
  }

  /** Each top has a list of rows, and a row is a map of `data`, `depth` and `id`. */
  #tree(item: AnyType): unknown {
    const from = this.#from;
    const readRow = (): OutlineRow<unknown> => {
      from.skip(5);
      readValue(from);
      const data = this.#place(item);
      readValue(from);
      const depth = readValue(from) as number;
      readValue(from);
      return { data, depth, id: readData(from) as string };
    };

    from.skip(1);
    const tops = new Map<Value, OutlineRow<unknown>[]>();
    for (let left = from.u32(); left > 0; left--) {
      const top = readValue(from);
      from.skip(1);
      tops.set(top, Array.from({ length: from.u32() }, readRow));
      // The rows have no ids as items.
      from.skip(4);
    }
    return snapshotOfRows((top) => tops.get(top) ?? []);
  }

  #map(type: AnyType): unknown {
    const from = this.#from;
    from.skip(1);
    const keys: Key[] = [];
    const values: unknown[] = [];
    for (let left = from.u32(); left > 0; left--) {
      const key = readValue(from);
      const value = type.item ? this.#place(type.item) : this.#checked(type, readData(from));
      // A snapshot leaves out a key whose register is empty.
      if (value === undefined || typeof key === "bigint") continue;
      keys.push(key as Key);
      values.push(value);
    }
    return snapshotOfEntries(keys, values, type.large);
  }
}
