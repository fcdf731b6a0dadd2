// A way is the encoded path to a field, from the nearest place above it that has a handle in the wasm. With it, one
// call can overwrite a register that has no handle of its own. `crdt-wasm/src/way.rs` has its bytes.
//
// A handle is the number by which the wasm knows a place. An entry is an item of a list or a tree, or the value under a
// key of a map.
import { type Bytes, Reader, Writer } from "../base/bytes.js";
import type { Path } from "../base/field.js";
import { decodeValue } from "../base/values.js";
import { StepType } from "../ffi/tables.js";
import type { Base } from "./base.js";
import { readId } from "./ids.js";
import type { RawStep } from "./plain/read.js";
import { codeOf } from "./schema.js";

/** The most items and entries of maps whose objects a document keeps for the next overwrite. */
const CACHED_ENTRIES_MAX = 4_096;

/** Names a place for the fields that follow a change, and for listeners. */
export interface Address {
  readonly handle: number;
  readonly steps: readonly RawStep[];
  readonly path: Path;
}

export interface Way {
  /** The deepest place on it that has a handle, or the root of a draft. */
  readonly start: Base<unknown>;
  readonly bytes: Bytes;
  /** The version of the names and handles in it. */
  readonly version: number;
  address: Address | undefined;
}

/** Returns the type of step that leads from a container to its children. */
function stepTypeIn({ type: { kind } }: Base<unknown>): StepType {
  if (kind === "struct") return StepType.Field;
  return kind === "list" || kind === "tree" ? StepType.Item : StepType.Key;
}

/** Makes the ways of one document. A field keeps its way, and the places above an overwritten field keep their objects. */
export class Ways {
  readonly #to = new Writer(Infinity);
  #version = 0;
  /** The lists, trees and maps that keep objects, and how many these keep together. */
  readonly #cachingContainers = new Set<Base<unknown>>();
  #cachedCount = 0;

  /** Returns the way to a field. The document must have told all moves that have arrived. */
  to(field: Base<unknown>): Way {
    if (field.way?.version === this.#version) return field.way;
    this.#to.clear();
    const start = this.#write(field);
    field.way = { start, bytes: this.#to.done(), version: this.#version, address: undefined };
    return field.way;
  }

  /** Encodes the steps down to a field, and returns the place that they start from. */
  #write(at: Base<unknown>): Base<unknown> {
    if (at.handle !== undefined || !at.up) return at;
    const start = this.#write(at.up);
    // An item gets another id when unsent edits move to a fresh replica id, so bring its key up to date first.
    at.followMoves();
    this.#to.byte(stepTypeIn(at.up));
    this.#to.u32(codeOf(at.type));
    this.#to.block(at.key);
    return start;
  }

  /** Returns the address of a field that was overwritten through its way. */
  address(field: Base<unknown>, way: Way): Address {
    return (way.address ??= this.#locate(field));
  }

  /**
   * Builds the address of a field: the nearest handle, the stored steps from there, and the path that listeners see.
   */
  #locate(at: Base<unknown>): Address {
    const { up, handle } = at;
    if (handle !== undefined || !up) return { handle: handle ?? 0, steps: [], path: at.path };
    const above = this.#locate(up);
    const tag = stepTypeIn(up);
    if (tag === StepType.Field) {
      const step = { tag, value: at.type.key ?? at.name };
      return { handle: above.handle, steps: [...above.steps, step], path: [...above.path, at.name] };
    }

    // The same registers are often overwritten again, as in each frame of a drag. So keep this entry's object.
    this.#cacheEntry(up, at);

    // The caller may have spelled the name in another way, such as −0.
    const value = tag === StepType.Item ? readId(new Reader(at.key)) : (decodeValue(at.key) as string | number);
    return { handle: above.handle, steps: [...above.steps, { tag, value }], path: [...above.path, value] };
  }

  /**
   * Makes a container keep the object of an entry, and with it the ways below. At the limit, all caches are emptied
   * first.
   */
  #cacheEntry(container: Base<unknown>, entry: Base<unknown>): void {
    if (this.#cachedCount >= CACHED_ENTRIES_MAX) this.#clearCaches();
    if (container.keepWritten(entry)) this.#cachedCount++;
    this.#cachingContainers.add(container);
  }

  /** Makes all containers drop the entry objects that they keep for overwrites. */
  #clearCaches(): void {
    for (const container of this.#cachingContainers) container.releaseWritten();
    this.#cachingContainers.clear();
    this.#cachedCount = 0;
  }

  /** Makes all ways anew from now on, as items have other ids, or places have other handles. */
  forget(): void {
    this.#version++;
    this.#clearCaches();
  }
}
