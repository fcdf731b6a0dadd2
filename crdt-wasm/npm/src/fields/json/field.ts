import { Writer } from "../../base/bytes.js";
import type { Field } from "../../base/field.js";
import { writeValue } from "../../base/values.js";
import { Base } from "../base.js";
import { plan } from "../plain/assign.js";
import type { RawStep } from "../plain/read.js";
import { DataWriter } from "../plain/write.js";
import type { AssignOptions } from "../schema.js";
import { Spot } from "../spot.js";
import { JsonMirror } from "./mirror.js";
import { Overwritten, Wish } from "../../ffi/tables.js";
import { ok, seam } from "../../ffi/wasm.js";

/** Any value that `JSON.parse` can return. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;

/** An object in JSON. */
export type JsonObject = { readonly [key: string]: Json };

/**
 * A JSON object that merges. Objects merge by key and arrays by item, and removing either wins over editing what is in it. Of several
 * strings, numbers or booleans that are written to one place at the same time, the one with the later clock wins.
 */
export interface JsonField<T extends object = JsonObject> extends Field<T> {
  /** Writes what differs from the present content, in one edit. @throws `BAD_VALUE` with the path of what is not JSON. Then nothing has changed. */
  assign(data: T, options?: AssignOptions<T>): void;
  /**
   * Assigns one value, by keys and indexes. The index after the last one appends.
   * @throws `OUT_OF_RANGE` if the object or array that it belongs in is not there, and what {@link assign} throws.
   */
  setIn(path: readonly (string | number)[], value: Json): void;
  /** Removes a key of an object or an item of an array. @returns whether it was there. */
  deleteIn(path: readonly (string | number)[]): boolean;
  /** The snapshot, for `JSON.stringify`. */
  toJSON(): unknown;
}

/** Keys and indexes. */
type Names = readonly (string | number)[];

/** The wasm overwrites nothing longer in place. */
const scalars = new Writer(16 << 10);

/** Encodes some keys and indexes, and a scalar. Returns nothing for all other arguments: the plan takes those, or says what is wrong. */
function scalarAt(path: Names, value: unknown): Uint8Array | undefined {
  const isScalar = typeof value === "number" || typeof value === "string" || typeof value === "boolean" || value === null;
  if (!isScalar || !Array.isArray(path)) return undefined;
  try {
    scalars.clear();
    for (const name of path) {
      if (typeof name !== "string" && !Number.isSafeInteger(name)) return undefined;
      writeValue(name, scalars, []);
    }
    writeValue(value, scalars, []);
    return scalars.done();
  } catch {
    return undefined;
  }
}

/** The places in it have no objects. */
export class JsonRoot extends Base<JsonObject> {
  #mirror: JsonMirror | undefined;

  setIn(path: readonly (string | number)[], value: Json): void {
    const data = scalarAt(path, value);
    if (!data || path.length === 0) return this.#plan(path, value);
    this.core.begin();
    try {
      if (!this.#overwrite(path, value, data)) this.#plan(path, value);
    } finally {
      this.core.end();
    }
  }

  /** Returns false if the edit has to be planned, as it does more than overwrite one register. */
  #overwrite(path: Names, value: Json, data: Uint8Array): boolean {
    const { core } = this;
    if (!core.admitsFreely(this)) return false;

    // The histories must know of an edit before it is made, and so before it is certain.
    const checkpoints = core.histories.map((history) => history.checkpoint());
    core.admit(this);
    const { doc } = core;
    const way = core.ways.to(this);
    const done = ok(seam.overwrite_json(doc, way.start.handle ?? 0, way.bytes, Number(this.type.json === "whole"), data));
    if (done !== Overwritten.Changed) {
      for (const restore of checkpoints) restore();
      return done === Overwritten.Unchanged;
    }

    core.isBehind = true;
    // A document holds −0 as 0.
    core.overwrites.addJson(core.ways.address(this, way), [...path], value === 0 ? 0 : value);
    return true;
  }

  #plan(path: Names, value: Json): void {
    this.#editIn(path, (to, at) => {
      const why = this.whyGone();
      if (why) throw at.refusal(why, "OUT_OF_RANGE");
      to.json(at, value, path);
    });
  }

  deleteIn(path: readonly (string | number)[]): boolean {
    return !this.whyGone() && this.#editIn(path, (to, at) => to.write(at, undefined));
  }

  #editIn(path: readonly (string | number)[], write: (to: DataWriter, at: Spot) => unknown): boolean {
    if (!Array.isArray(path) || path.length === 0) throw this.refusal("BAD_VALUE", "a path is an array of one or more keys and indexes");
    return this.core.step(() => {
      const [at, steps, value] = [Spot.of(this), new DataWriter(), new DataWriter()];
      steps.json(at, Array.from(path, (step) => (typeof step === "string" || Number.isSafeInteger(step) ? step : null)));
      write(value, at);
      return plan(this, at.shownAs(() => [...at.path, ...path]), Wish.SetIn, steps, value)(this);
    });
  }

  /** @internal */
  noteAt(path: readonly RawStep[], scalar?: Json): void {
    this.#mirror?.note(path, scalar);
  }

  /** @internal */
  override drop(): void {
    super.drop();
    this.noteAt([]);
  }

  /** @internal */
  override assume(snapshot: JsonObject): void {
    super.assume(snapshot);
    this.#mirror = new JsonMirror(snapshot);
  }

  /** @internal */
  override make(): JsonObject {
    if (!this.core.isTold) this.noteAt([]);
    return (this.#mirror ??= new JsonMirror()).follow(this).snapshot();
  }
}
