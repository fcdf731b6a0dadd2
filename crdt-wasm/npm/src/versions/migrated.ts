// Takes a version through the migrations of its document.
import { type Bytes, utf8, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { createDoc, type Doc } from "../document/doc.js";
import { migrationsOf, Runner, shapeOfSchema } from "../document/migrate.js";
import { withoutName } from "../document/seed.js";
import { readPath } from "../fields/plain/read.js";
import type { Schema } from "../fields/schema.js";
import { Code } from "../ffi/tables.js";
import { answerOf, bytesOf, seam } from "../ffi/wasm.js";
import { missing, type Source } from "./source.js";

/** @internal @throws `SCHEMA` if a version lacks a field that only a migration could fill which `migrate` was not given. */
export function checkMigrations<S extends Schema>(doc: Doc<S>, { id, state }: Source): void {
  const { core, definition } = doc.inside;
  const migrations = migrationsOf(doc);
  for (const schema of [definition.schema, ...migrations.map(({ from }) => from)]) {
    const about = new Writer(1 << 24);
    about.raw(shapeOfSchema(schema));
    for (const { name } of migrations) about.block(utf8(name));
    const answer = seam.fields_lacked(core.doc, state, about.done(), id);
    if (answer[0] === Code.OutOfRange) throw missing(id);

    const lacked = answerOf(answer);
    if (!lacked.done)
      throw new CrdtError(
        "SCHEMA",
        `${readPath(lacked)
          .map(({ value }) => value)
          .join(".")}: the version is older than the migration that has filled it: call migrate first`,
      );
  }
}

/**
 * @internal The state of a version with the results of all migrations. For a restore, the document learns the ids of their items.
 * @throws `SCHEMA` if a field would be empty because `migrate` was not called.
 */
export function migrated<S extends Schema>(doc: Doc<S>, version: Uint8Array, isRestore = false): Uint8Array {
  const { core, definition } = doc.inside;
  const migrations = migrationsOf(doc);
  checkMigrations(doc, { id: NaN, state: version });
  if (migrations.length === 0) return version;

  // Run the migrations on a temporary copy of the version.
  const copy = createDoc({ schema: definition.schema, initial: version });
  try {
    const restorer: Bytes | undefined = isRestore ? bytesOf(seam.version(core.doc)) : undefined;
    for (const migration of migrations) new Runner(copy, migration, restorer).write(true);
    if (isRestore) doc.merge(bytesOf(seam.migration_drafts(copy.inside.core.doc)));
    return withoutName(copy.encode());
  } finally {
    copy.dispose();
  }
}
