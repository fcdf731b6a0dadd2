import type { Field } from "../../base/field.js";
import { Base } from "../base.js";
import { plan } from "../plain/assign.js";
import type { RawStep } from "../plain/read.js";
import { DataWriter } from "../plain/write.js";
import type { AssignOptions } from "../schema.js";
import { Spot } from "../spot.js";
import { JsonMirror } from "./mirror.js";
import { Wish } from "../../ffi/tables.js";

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

/** The places in it have no objects. */
export class JsonRoot extends Base<JsonObject> {
  #mirror: JsonMirror | undefined;

  setIn(path: readonly (string | number)[], value: Json): void {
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
  noteAt(path: readonly RawStep[]): void {
    this.#mirror?.note(path);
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
