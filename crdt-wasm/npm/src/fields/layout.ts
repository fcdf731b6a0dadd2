// What is known of the fields of a struct, once for all structs of a type.
import { utf8 } from "../base/bytes.js";
import { byCodePoint, encodeValue } from "../base/values.js";
import { tagOf } from "./rows/tags.js";
import type { AnyType, Schema } from "./schema.js";

/** One field of a struct. */
export interface Part {
  /** Its name in the schema. */
  readonly name: string;
  /** Its position in the schema. */
  readonly index: number;
  readonly type: AnyType;
  /** Its stored name in UTF-8, and as an encoded value. */
  readonly key: Uint8Array;
  readonly encodedKey: Uint8Array;
  /** What stands before its body in a row. */
  readonly rowHead: Uint8Array;
}

export interface Layout {
  readonly byName: ReadonlyMap<string, Part>;
  /** By their stored names, and in the order of those. */
  readonly byKey: ReadonlyMap<string, Part>;
  readonly sorted: readonly Part[];
  /** Whether a field has items or keys, or is JSON. */
  readonly hasContainers: boolean;
}

const layouts = new WeakMap<AnyType, Layout>();

/** Returns the fields of a struct with their encoded names, which are computed once for each type. */
export function layoutOf(struct: AnyType): Layout {
  return layouts.get(struct) ?? makeLayout(struct);
}

/** Encodes the stored name of each field, sorts the fields by those names, and caches the result. */
function makeLayout(struct: AnyType): Layout {
  const byName = new Map<string, Part>();
  const byKey = new Map<string, Part>();
  for (const [name, type] of Object.entries(struct.fields as Schema)) {
    const stored = type.key ?? name;
    const key = utf8(stored);

    // UTF-8 stores half a surrogate pair as U+FFFD, so the value and the order of the name do so, too.
    const encodedKey = encodeValue(stored.toWellFormed());
    const part = {
      name,
      index: byName.size,
      type,
      key,
      encodedKey,
      rowHead: Uint8Array.of(...encodedKey, tagOf(type)),
    };
    byName.set(name, part);
    byKey.set(stored, part);
  }

  const sorted = [...byKey]
    .sort(([one], [other]) => byCodePoint(one.toWellFormed(), other.toWellFormed()))
    .map(([, part]) => part);
  const layout = { byName, byKey, sorted, hasContainers: sorted.some(({ type }) => type.item ?? type.json) };
  layouts.set(struct, layout);
  return layout;
}
