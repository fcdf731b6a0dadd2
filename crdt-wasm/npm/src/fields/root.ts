// What all documents of one schema share.
import type { Bytes } from "../base/bytes.js";
import { shapeOf } from "./plain/write.js";
import { type AnyType, checkSchema, type Schema } from "./schema.js";

/** A schema that has passed its check. */
export interface RootType {
  /** The struct at the root. Its layout and the class of its face are cached under this type. */
  readonly type: AnyType;
  /** The schema as the wasm takes it. */
  readonly shape: Bytes;
}

const roots = new WeakMap<Schema, RootType>();

/** Checks and encodes a schema, once for all its documents. @throws `SCHEMA` if no document could keep it. */
export function rootOf(schema: Schema): RootType {
  const known = roots.get(schema);
  if (known && hasSameFields(schema, known.type.fields as Schema)) return known;

  checkSchema(schema);
  // The application may change its object, and make further documents of that.
  const type: AnyType = { kind: "struct", fields: { ...schema } };
  const root = { type, shape: shapeOf(type) };
  roots.set(schema, root);
  return root;
}

function hasSameFields(schema: Schema, copy: Schema): boolean {
  const names = Object.keys(schema);
  return names.length === Object.keys(copy).length && names.every((name) => schema[name] === copy[name]);
}
