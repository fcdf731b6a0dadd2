// JSON is stored in maps and whole lists. Under each key and in each item, a register holds the scalar, or the tag `{}` or `[]`. The
// container lies beside the register, under the same name, and shows only while the register has its tag.
import { CrdtError } from "../base/errors.js";
import type { Field } from "../base/field.js";
import { spell } from "../base/path.js";
import type { Value } from "../base/values.js";
import { seam } from "../seam/wasm.js";
import { planItem } from "./assign.js";
import type { Base } from "./base.js";
import { ListField } from "./list.js";
import { MapField } from "./map.js";
import { LwwRegister } from "./register.js";
import { type AnyType, type AssignOptions, codeOf } from "./schema.js";
import { containerOf, PLACES_MAX } from "./spot.js";

/** What `JSON.parse` gives. */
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

type Container = MapField<JsonValue, Json> | ListField<JsonValue, Json>;

/** @internal */
export class JsonRoot extends MapField<JsonValue, Json> {
  setIn(path: readonly (string | number)[], value: Json): void {
    this.core.step(() => {
      const [around, last] = [this.#around(path), path.at(-1)];
      const place = placeIn(around, last);
      if (place) return place.assign(value);
      if (!(around instanceof ListField) || last !== around.length) throw new CrdtError("OUT_OF_RANGE", `${spell([...this.path, ...path])}: there is no such place`);
      const write = planItem(around, last, value);
      around.push((item) => write?.(item));
    });
  }

  deleteIn(path: readonly (string | number)[]): boolean {
    const around = this.#around(path);
    const place = placeIn(around, path.at(-1));
    if (!around || !place) return false;
    // A key that is not there may still hold late edits.
    const wasThere = place.tag !== undefined;
    return around instanceof ListField ? around.remove(place.name) : around.delete(place.name as string) && wasThere;
  }

  /** The container in which a path ends. */
  #around(path: readonly (string | number)[]): Container | undefined {
    if (!Array.isArray(path) || path.length === 0) throw this.refusal("BAD_VALUE", "a path is an array of one or more keys and indexes");
    return path.slice(0, -1).reduce<Container | undefined>((around, step) => placeIn(around, step)?.shown(), this);
  }
}

function placeIn(around: Container | undefined, step: unknown): JsonValue | undefined {
  if (around instanceof ListField) return typeof step === "number" && step === step >>> 0 ? around.at(step) : undefined;
  return typeof step === "string" ? around?.get(step) : undefined;
}

/** @internal The register. It stands for its containers in the tree of places, as they have its name. */
export class JsonValue extends LwwRegister<Json> {
  #map: Container | undefined;
  #list: Container | undefined;

  get tag(): Json | undefined {
    return super.make();
  }

  container(kind: "map" | "list"): Container {
    return kind === "map" ? (this.#map ??= new JsonMap(this, kind)) : (this.#list ??= new JsonList(this, kind));
  }

  shown(): Container | undefined {
    const kind = containerOf(this.tag);
    return kind && this.container(kind);
  }

  /** Writes a scalar or a tag. The containers go: they hold the old value, or edits that came after that was removed. */
  replace(tag: Json): void {
    for (const kind of ["map", "list"] as const) if (this.#holds(kind)) this.container(kind).clear();
    this.set(tag);
  }

  #holds(kind: "map" | "list"): boolean {
    const code = codeOf(this.type.json?.[kind] as AnyType);
    return this.up?.ask((doc, up) => seam.there(doc, seam.pass(doc, up, this.key, code))) === 1;
  }

  override make(): Json | undefined {
    const { tag } = this;
    const kind = containerOf(tag);
    // Another program may have nested deeper than a handle reaches.
    return kind && this.path.length < PLACES_MAX ? this.container(kind).current() : tag;
  }

  override stale(): void {
    for (const place of [this, this.#map, this.#list]) if (place?.reading) place.reading.fresh = false;
  }

  override drop(): void {
    super.drop();
    this.#map?.drop();
    this.#list?.drop();
  }

  override note(name: Value): void {
    this.#map?.note(name);
    this.#list?.note(name);
  }

  override below(name: Value): Base<unknown> | undefined {
    return this.#map?.below(name) ?? this.#list?.below(name);
  }
}

/** A container that is found through the register beside it. */
function besideValue(Class: new (...place: ConstructorParameters<typeof JsonValue>) => Base<unknown> & { make(): unknown }) {
  return class extends Class {
    constructor(
      readonly register: JsonValue,
      readonly kind: "map" | "list",
    ) {
      register.followMoves();
      super(register.core, register.up, register.name, register.key, register.type.json?.[kind] as AnyType);
    }

    override known(): Base<unknown> | undefined {
      return (this.register.known() as JsonValue | undefined)?.container(this.kind);
    }

    override settled(): Base<unknown> {
      return (this.register.settled() as JsonValue).container(this.kind);
    }

    override stale(): void {
      this.register.stale();
    }
  } as unknown as new (register: JsonValue, kind: "map" | "list") => Container;
}

const JsonMap = besideValue(MapField);
const JsonList = besideValue(ListField);

/** @internal Whether a place in JSON lies in a container that was removed or replaced. */
export function isHidden({ up }: Base<unknown>): boolean {
  if (!up?.up?.type.item?.json) return false;
  const register = up.up.child(up.name) as JsonValue;
  return containerOf(register.tag) !== up.type.kind || isHidden(register);
}
