import { Base } from "./base.js";
import { UNREAD } from "./column.js";
import type { Core } from "./core.js";
import { type Path, START_SNAPSHOT } from "../base/field.js";
import { keepUnwrapped } from "../base/foreign.js";
import { type Layout, layoutOf, type Part } from "./layout.js";
import type { AnyType, Schema } from "./schema.js";
import type { Value } from "../base/values.js";
import { answerOf, ok, seam } from "../ffi/wasm.js";

type Plain = { readonly [name: string]: unknown };

/** So many keys or items of a field are looked at for other types. */
const SAMPLES = 32;

const none = () => undefined;

/** Fixed fields under names. Users see its {@link StructField.face}, which has nothing but the fields and three names. */
export class StructField extends Base<Plain> {
  /** Those that were asked for, in the order of the schema. */
  readonly #parts: (Base<unknown> | undefined)[];
  readonly #face: object;
  readonly #layout: Layout;
  /** How many fields were here when it was looked through last. */
  #size = 0;
  #largest = 0;
  /** The fields in which it has found another type. */
  #mixed: Set<string> | undefined;

  /** @internal */
  constructor(core: Core, up: Base<unknown> | undefined, name: string | number, key: Uint8Array | undefined, type: AnyType, handle?: number) {
    super(core, up, name, key, type, handle);
    this.#layout = layoutOf(type);
    this.#parts = this.#layout.sorted.map(none);
    this.#face = new (faceOf(type, up === undefined))(this);
  }

  override get face(): unknown {
    return this.#face;
  }

  /** The part with that name in the schema. */
  part(name: string): Base<unknown> {
    return this.partAt(this.#layout.byName.get(name) as Part);
  }

  partAt({ index, name, key, type }: Part): Base<unknown> {
    return (this.#parts[index] ??= this.core.make(this as Base<unknown>, name, key, type));
  }

  /** @internal */
  override snapshotAhead({ name }: Base<unknown>): unknown {
    const snapshot = this.up ? this.up.snapshotAhead(this as Base<unknown>) : UNREAD;
    return snapshot === UNREAD ? UNREAD : (snapshot as Plain)[name];
  }

  override child(name: string | number): Base<unknown> {
    return this.part(name as string);
  }

  override settle(below: Base<unknown>): Base<unknown> {
    return below.up === this ? below : this.part(below.name as string);
  }

  /** The part with that name in the bytes, if the schema has one. */
  byKey(key: string): Base<unknown> | undefined {
    const name = this.#layout.byKey.get(key)?.name;
    return name === undefined ? undefined : this.part(name);
  }

  /** Looks for data of another type in the fields of the schema. Unless there are more fields than ever, it looks only at the newest keys. */
  survey(): void {
    const { core } = this;
    this.reach((handle) => {
      const size = ok(seam.size(core.doc, handle));
      if (size === this.#size && (size === 0 || !this.#layout.hasContainers)) return;
      const from = answerOf(seam.other_types(core.doc, handle, size > this.#largest ? SAMPLES : 1));
      [this.#size, this.#largest] = [size, Math.max(size, this.#largest)];
      while (!from.done) {
        const [kind, key] = [from.byte(), from.blockText()];
        if (!this.#mixed?.has(key)) core.otherKind(this.byKey(key) as Base<unknown>, kind);
        (this.#mixed ??= new Set()).add(key);
      }
    });
  }

  override below(key: Value): Base<unknown> | undefined {
    const part = this.#layout.byKey.get(key as string);
    return part && this.#parts[part.index];
  }

  override drop(): void {
    super.drop();
    for (const part of this.#parts) part?.drop();
  }

  override assume(snapshot: Plain): void {
    super.assume(snapshot);
    for (const [name, value] of Object.entries(snapshot)) this.part(name).assume(value);
  }

  override make(last: Plain | undefined): Plain {
    const names = Object.keys(this.type.fields as Schema);
    const values = names.map((name): [string, unknown] => [name, this.part(name).current()]);
    if (last && values.every(([name, value]) => last[name] === value)) return last;
    return Object.freeze(Object.fromEntries(values));
  }
}

type Face = new (struct: StructField) => object;

/** One class for all structs of a type: a map may have many of them. One schema may serve as a root and as a struct. */
const [rootFaces, innerFaces] = [new WeakMap<Schema, Face>(), new WeakMap<Schema, Face>()];

function faceOf(type: AnyType, isRoot: boolean): Face {
  const fields = type.fields as Schema;
  const faces = isRoot ? rootFaces : innerFaces;
  let face = faces.get(fields);
  if (!face) {
    face = makeFace(fields, layoutOf(type), isRoot);
    faces.set(fields, face);
  }
  return face;
}

function makeFace(fields: Schema, layout: Layout, isRoot: boolean): Face {
  class Face {
    readonly #struct: StructField;

    constructor(struct: StructField) {
      this.#struct = struct;
    }

    static define(name: string | symbol, get: (struct: StructField) => unknown, enumerable = typeof name === "string"): void {
      Object.defineProperty(Face.prototype, name, {
        enumerable,
        get(this: Face) {
          return get(this.#struct);
        },
      });
    }
  }
  keepUnwrapped(Face.prototype, "Struct");
  // The document itself has these, so that a field of its root may have any name.
  if (!isRoot) {
    Face.define("path", (struct): Path => struct.path);
    Face.define("snapshot", (struct) => struct.snapshot);
    Face.define("subscribe", (struct) => struct.subscribe);
    if (!("assign" in fields)) Face.define("assign", (struct) => struct.assign.bind(struct), false);
    // Of an item of a list. Elsewhere a field may have this name.
    if (!("id" in fields)) Face.define("id", (struct) => struct.id);
    Face.define(START_SNAPSHOT, (struct) => struct[START_SNAPSHOT]);
  }
  if (!("toJSON" in fields)) Face.define("toJSON", (struct) => struct.snapshot, false);
  for (const [name, part] of layout.byName) Face.define(name, (struct) => struct.partAt(part).face);
  return Face;
}
