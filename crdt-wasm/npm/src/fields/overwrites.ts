// Makes the changes for the registers and scalars of JSON that a batch has overwritten, once somebody reads them.
//
// For such writes the wasm gives a short summary in place of a full report; `crdt-wasm/src/overwrite.rs` has its bytes.
// A mirror is the content of a field of JSON as listeners know it, and supplies the old values there.
// An address has the handle, steps and path of a place. A raw change is one as the wasm reports it.
import { Reader } from "../base/bytes.js";
import type { Path } from "../base/field.js";
import { once } from "../base/once.js";
import { readValue, type Value } from "../base/values.js";
import { Observation, StepType } from "../ffi/tables.js";
import type { Change } from "./change.js";
import type { RawChange } from "./changes.js";
import { readId } from "./ids.js";
import type { Json } from "./json/field.js";
import { type JsonMirror, WRITTEN_MAX } from "./json/mirror.js";
import { type Placed, Section } from "./parts.js";
import type { RawStep } from "./plain/read.js";
import type { Telling } from "./telling.js";
import type { Address } from "./way.js";

/** Fields drop what they have read of an overwritten place, so they need no values. */
const SOME_VALUE = { tag: Observation.Values, index: undefined, number: 0, values: [], splices: [] };

/** A scalar that was written at some keys and indexes of a field of JSON. */
interface JsonWrite {
  readonly field: Address;
  readonly names: Path;
  readonly after: Json;
}

/** A `JsonWrite` that its mirror has taken. It has the old value, and ids in place of the indexes. */
interface JsonChange {
  readonly mirror: JsonMirror;
  readonly path: Path;
  readonly names: readonly string[];
  readonly before: Json | undefined;
  readonly after: Json;
}

/** The overwrites of the open batch that have changed something. */
export class Overwrites {
  readonly #all: (Address | JsonWrite)[] = [];
  /** The fields of JSON among them, with the mirrors that their changes come from. */
  readonly #mirrors = new Map<Address, JsonMirror | undefined>();
  #jsonSteps = 0;

  get count(): number {
    return this.#all.length;
  }

  addRegister(register: Address): void {
    this.#all.push(register);
  }

  addJson(field: Address, names: Path, after: Json): void {
    this.#mirrors.set(field, undefined);
    this.#jsonSteps += names.length;
    this.#all.push({ field, names, after });
  }

  /** Looks up the mirrors. Returns whether a summary would tell listeners what a report tells them. */
  prepare(telling: Telling | undefined): boolean {
    if (!telling) return true;
    for (const field of this.#mirrors.keys()) {
      const mirror = telling.mirrorAt(field.path);
      if (!mirror) return false;
      this.#mirrors.set(field, mirror);
    }

    // A mirror that has read everything again tells its changes in another order.
    return !telling.isBehind && this.#jsonSteps <= WRITTEN_MAX;
  }

  /** Reads the summary of the batch, and brings the mirrors up to date. Returns their parts of the report. */
  end(summary: Reader): Placed[] {
    const ids = new Reader(summary.block());
    const values = summary.ownBlock();

    const places: RawChange[] = [];
    const placesInJson: RawChange[] = [];
    const registers: Address[] = [];
    const inJson: JsonChange[] = [];
    for (const write of this.#all) {
      if ("field" in write) {
        placesInJson.push(this.#endInJson(write, ids, inJson));
      } else {
        places.push({ handle: write.handle, steps: write.steps, before: SOME_VALUE, after: SOME_VALUE });
        registers.push(write);
      }
    }

    // The summary divides the registers into runs, each of which belongs at one position of the report.
    const all = once(() => changesOfRegisters(registers, new Reader(values)));
    const placed: Placed[] = [];
    for (let left = summary.u32(), next = 0; left > 0; left--) {
      const position = summary.u32();
      const turn = summary.u32();
      const start = next;
      const end = (next += summary.u32());
      const part = {
        places: places.slice(start, end),
        changes: () => all().slice(start, end),
        section: Section.Places,
      };
      placed.push({ parts: [part], position, section: Section.Places, turn });
    }

    // A report has the places in JSON behind all others, and subscribers are called in that order.
    if (placesInJson.length > 0) {
      const changes = inJson.length > 0 ? () => changesOfJson(inJson) : undefined;
      const part = { places: placesInJson, changes, section: Section.Written };
      placed.push({ parts: [part], position: Infinity, section: Section.Written, turn: 0 });
    }
    return placed;
  }

  /**
   * Applies one write to its mirror, and appends it to `changes` if the value differs. `ids` gives the id for each
   * index on its path. Returns the raw change that makes the fields update what they have cached there.
   */
  #endInJson({ field, names: keysAndIndexes, after }: JsonWrite, ids: Reader, changes: JsonChange[]): RawChange {
    const steps: RawStep[] = [...field.steps];
    const names: string[] = [];
    for (const name of keysAndIndexes) {
      // A string is a key and stays as it is. A number is an index, and is replaced by the id of its item.
      const value = typeof name === "string" ? name : readId(ids);
      steps.push({ tag: value === name ? StepType.Key : StepType.Item, value });
      names.push(value);
    }

    const mirror = this.#mirrors.get(field);
    const before = mirror?.overwrite(names, after);
    if (mirror && before !== after) changes.push({ mirror, path: field.path, names, before, after });
    return { handle: field.handle, steps, before: SOME_VALUE, after: SOME_VALUE, scalar: after };
  }
}

function registerChange(path: Path, before: Value | undefined, after: Value): Change {
  return { path, kind: "register", before, after, conflict: false };
}

/** Makes a change for each register from `values`, which has the old and the new value of each in turn. */
function changesOfRegisters(registers: readonly Address[], values: Reader): Change[] {
  return registers.map(({ path }) => registerChange([...path], readValue(values), readValue(values)));
}

/** Groups items by a key. The groups are in the order of their first items. */
function groupBy<T>(all: readonly T[], keyOf: (each: T) => unknown): T[][] {
  return [...Map.groupBy(all, keyOf).values()];
}

/** Orders the changes as a mirror does: field by field, and in each container those further down before its own. */
function changesOfJson(all: readonly JsonChange[]): Change[] {
  const inOrder = (changes: readonly JsonChange[], depth: number): JsonChange[] => {
    const deeper = changes.filter(({ names }) => names.length > depth + 1);
    const own = changes.filter(({ names }) => names.length === depth + 1);
    return [...groupBy(deeper, ({ names }) => names[depth]).flatMap((group) => inOrder(group, depth + 1)), ...own];
  };
  return groupBy(all, ({ mirror }) => mirror)
    .flatMap((changes) => inOrder(changes, 0))
    .map(({ path, names, before, after }) => registerChange([...path, ...names], before, after));
}
