// A fill is a group of new items, nodes or keys that one edit has written into one container. Each of them is a row of
// encoded data. This reads a fill from the report of a batch; `crdt-wasm/src/fill.rs` has the bytes.
import { type Bytes, Reader } from "../../base/bytes.js";
import { readValue } from "../../base/values.js";
import { StepType } from "../../ffi/tables.js";
import { type RawStep, readPath } from "../plain/read.js";
import type { Key } from "../tree.js";
import { hasIds, isJson, isList } from "./tags.js";

/**
 * The size of a row's entry in `#starts`: its offset (u32), the dots before it (u32), and whether it is only JSON (u8).
 */
const START_BYTES = 9;

/** Rows that one edit has written. It keeps their bytes, so it says the same whenever it is read. */
export class Fill {
  /** The way to their container, from the deepest place that has a handle. */
  readonly handle: number;
  readonly steps: readonly RawStep[];
  /** Whether they have something outside of JSON, and something in it. */
  readonly hasPlaces: boolean;
  readonly hasJson: boolean;
  /** What `expand_fill` takes. */
  readonly description: Bytes;
  /** Whether they are the content of the item at the end of that way. */
  readonly isContent: boolean;
  /** The index of the first one, in a list or an array. */
  readonly index: number;

  readonly #tag: number;
  readonly #idPrefix: string;
  readonly #firstCounter: number;
  readonly #rows: Uint8Array;
  readonly #starts: DataView;
  readonly #items: Uint8Array;
  #names: Key[] | undefined;

  constructor(report: Reader) {
    this.handle = report.u32();
    this.steps = readPath(report);
    this.hasPlaces = report.byte() === 1;
    this.hasJson = report.byte() === 1;
    this.description = report.ownBlock();

    // The path is only for the wasm.
    const from = new Reader(this.description);
    readPath(from);

    this.isContent = from.byte() === 1;
    this.#tag = from.byte();
    this.index = from.u32();
    this.#idPrefix = `${from.raw(16).toHex()}:`;
    this.#firstCounter = from.float();
    this.#rows = from.block();
    const starts = from.block();
    this.#starts = new DataView(starts.buffer, starts.byteOffset, starts.length);
    this.#items = from.block();
  }

  get count(): number {
    return this.#starts.byteLength / START_BYTES;
  }

  /** Whether their container is an object or an array of JSON. */
  get isInJson(): boolean {
    return isJson(this.#tag);
  }

  /** Whether it is a list or an array. */
  get isList(): boolean {
    return isList(this.#tag);
  }

  /** Whether it is a list, an array or a tree. */
  get hasIds(): boolean {
    return hasIds(this.#tag);
  }

  /** The id or the key of each row. */
  get names(): readonly Key[] {
    return (this.#names ??= Array.from({ length: this.count }, (_, row) => this.#nameOf(row)));
  }

  /** Returns the id of a row in a list or tree, or the key with which a row of a map begins. */
  #nameOf(row: number): Key {
    if (hasIds(this.#tag)) return this.#idAfter(this.#starts.getUint32(row * START_BYTES + 4, true));
    return readValue(new Reader(this.#rows, this.#starts.getUint32(row * START_BYTES, true))) as Key;
  }

  /**
   * Returns the id of the item that was written after `dots` other writes of this fill. Each write takes the next
   * counter of its replica, and an id is that replica and counter.
   */
  #idAfter(dots: number): string {
    return this.#idPrefix + (this.#firstCounter + dots);
  }

  /** Returns the step from their container to a row. */
  stepTo(row: number): RawStep {
    return { tag: hasIds(this.#tag) ? StepType.Item : StepType.Key, value: this.#names?.[row] ?? this.#nameOf(row) };
  }

  /** Whether all that a row holds is JSON. */
  isOnlyJson(row: number): boolean {
    return this.#starts.getUint8(row * START_BYTES + 8) === 1;
  }

  /** Begins to read the rows. `nextId` gives the id of each item in them, at any depth. */
  read(): { from: Reader; nextId: () => string } {
    const items = new Reader(this.#items);
    return { from: new Reader(this.#rows), nextId: () => this.#idAfter(items.u32()) };
  }
}
