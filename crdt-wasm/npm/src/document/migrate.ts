// Fills new fields from old ones.
import { utf8 } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import type { Data, Schema, Snapshot } from "../fields/schema.js";
import { bytesOf, ok, seam } from "../ffi/wasm.js";
import { createDoc, type Doc } from "./doc.js";
import { written } from "./seed.js";

/** What {@link migrate} takes. */
export interface Migration<Old extends Schema, New extends Schema> {
  /** Each migration has a name of its own, for ever. */
  readonly name: string;
  /** The old fields. */
  readonly from: Old;
  /** The data of the new fields. It must depend on its argument alone. */
  to(old: Snapshot<Old>): Data<New>;
}

/** Reads a document with another schema: the old fields after a migration, with all that older clients have written since. */
export function readAs<const Old extends Schema, S extends Schema>(doc: Doc<S>, schema: Old): Snapshot<Old> {
  doc.inside.core.notInEdit("readAs");
  const other = createDoc({ schema, documentId: doc.documentId, initial: bytesOf(seam.encode(doc.inside.core.doc)) });
  try {
    return other.snapshot();
  } finally {
    other.dispose();
  }
}

/**
 * Fills new fields from old ones, unless some replica has done that. It counts once, however many replicas run it while they are
 * apart. The old fields stay. Call it after each opening, and on a new device after the first sync.
 *
 * ```ts
 * migrate(doc, { name: "title as text", from: { title: t.lwwRegister<string>() }, to: ({ title }) => ({ title }) });
 * ```
 * If their old data differed, the longest result stays. The others are removed when they meet it, with the notice `migrated`.
 * @returns whether it wrote something.
 * @throws what `assign` throws, and `SCHEMA` if `to` gives data for one of the old fields.
 */
export function migrate<const Old extends Schema, S extends Schema>(doc: Doc<S>, { name, from, to }: Migration<Old, S>): boolean {
  if (typeof name !== "string" || name === "") throw new CrdtError("BAD_VALUE", "a migration needs a name");
  const { inside } = doc;
  inside.core.notInEdit("migrate");
  const ask = (draft: Uint8Array = new Uint8Array()) => bytesOf(seam.migration(inside.core.doc, utf8(name), draft));
  let writers = 0;
  const settle = () => {
    const known = writers;
    writers = ok(seam.writers(inside.core.doc));
    const removal = writers === known ? undefined : ask();
    if (removal?.length && doc.merge(removal).grew) inside.notices.tell({ kind: "migrated", name });
  };
  inside.arrivals.tasks.set(name, settle);
  settle();
  if (ask().length > 0) return false;
  const data = to(readAs(doc, from));
  checkNew(from, inside.definition.schema, data);
  return doc.merge(written(inside.definition.schema, undefined, (root) => root.assign(data), ask)).grew;
}

/** The result is added to the document, so an old field would have its content twice. */
function checkNew(from: Schema, to: Schema, data: unknown): void {
  for (const [name, type] of Object.entries(to)) {
    const value = (data as Record<string, unknown> | undefined)?.[name];
    for (const [oldName, old] of Object.entries(value === undefined ? {} : from)) {
      if ((old.key ?? oldName) !== (type.key ?? name) || old.kind !== type.kind) continue;
      if (old.fields && type.fields) checkNew(old.fields, type.fields, value);
      else if (old.kind !== "map" || (old.whole === type.whole && old.json === type.json)) throw new CrdtError("SCHEMA", `${name}: a migration fills only new fields: leave it out, or give it a new name`);
    }
  }
}
