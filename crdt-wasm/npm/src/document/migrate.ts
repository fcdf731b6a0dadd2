// Fills new fields from old ones. crdt-core decides when, and which result stays.
import { type Bytes, utf8, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { idsOfSnapshots } from "../fields/order.js";
import { shapeOf } from "../fields/plain/write.js";
import { type AnyType, checkSchema, type Data, type Schema, type Snapshot } from "../fields/schema.js";
import { MigrationQuery } from "../ffi/tables.js";
import { answerOf, bytesOf, seam } from "../ffi/wasm.js";
import { createDoc, type Doc } from "./doc.js";
import { written } from "./seed.js";

/** What {@link migrate} takes. */
export interface Migration<Old extends Schema, New extends Schema> {
  /** Each migration has a name of its own, for ever. */
  readonly name: string;
  /** The old fields. */
  readonly from: Old;
  /** The data of the new fields. It must depend on its argument alone. {@link idsOf} gives the ids of the items in it. */
  to(old: Snapshot<Old>): Data<New>;
}

/** A migration whose new fields have left the schema, as a later migration has replaced them. */
export interface EarlierMigration<Old extends Schema, New extends Schema> extends Migration<Old, New> {
  /** The new fields. */
  readonly into: New;
}

type AnyMigration = Migration<Schema, Schema> & { readonly into?: Schema };

const BYTES_MAX = 256 << 20;
const NOTHING = new Uint8Array();

/** The migrations of each document by name, in the order of their first calls. */
const runners = new WeakMap<object, Map<string, Runner>>();

/** @internal */
export const migrationsOf = <S extends Schema>(doc: Doc<S>): AnyMigration[] => Array.from(runners.get(doc)?.values() ?? [], ({ migration }) => migration);

/** @internal */
export const shapeOfSchema = (fields: Schema): Bytes => shapeOf({ kind: "struct", fields } as AnyType);

/** Reads a document with another schema: the old fields after a migration, with all that older clients have written since. */
export function readAs<const Old extends Schema, S extends Schema>(doc: Doc<S>, schema: Old): Snapshot<Old> {
  doc.inside.core.notInEdit("readAs");
  return snapshotOf(schema, doc.documentId, bytesOf(seam.encode(doc.inside.core.doc)));
}

function snapshotOf<S extends Schema>(schema: S, documentId: string, initial: Uint8Array): Snapshot<S> {
  const other = createDoc({ schema, documentId, initial });
  try {
    return other.snapshot();
  } finally {
    other.dispose();
  }
}

/** The ids of the items in the snapshot of a list, as its `ids()` gave them. @throws `BAD_VALUE` for a copy, or any other array. */
export function idsOf(items: readonly unknown[]): readonly string[] {
  const ids = idsOfSnapshots.get(items);
  if (ids && ids.length === items.length) return [...ids];
  if (Array.isArray(items) && items.length === 0) return [];
  throw new CrdtError("BAD_VALUE", "idsOf takes the snapshot of a list, not a copy of it");
}

/**
 * Fills new fields from old ones, unless some replica has done that. It counts once, however many replicas run it while they are
 * apart. The old fields stay. Call it after each opening, and on a new device after the first sync.
 *
 * ```ts
 * migrate(doc, { name: "title as text", from: { title: t.lwwRegister<string>() }, to: ({ title }) => ({ title }) });
 * ```
 * Use it for small values at the top. To change the items of a list, add a field to them instead.
 *
 * A result that nobody has edited is computed again when more old data arrives. Of different results, the one stays that hides
 * the fewest edits. The notice `migrated` tells of a result that was replaced, and of edits in the old fields that the remaining
 * one has missed.
 * @returns whether it wrote a result.
 * @throws what `assign` throws, and `SCHEMA` if `to` gives data for one of the old fields.
 */
export function migrate<const Old extends Schema, S extends Schema>(doc: Doc<S>, migration: Migration<Old, S>): boolean;
/** Runs a migration whose new fields have left the schema. Call it before the migration that reads them. */
export function migrate<const Old extends Schema, const New extends Schema, S extends Schema>(doc: Doc<S>, migration: EarlierMigration<Old, New>): boolean;
/** Takes both forms. TypeScript explains a refused call by the last overload, so this one names what is wrong in `to`. */
export function migrate<const Old extends Schema, S extends Schema, const New extends Schema = S>(doc: Doc<S>, migration: Migration<Old, NoInfer<New>> & { readonly into?: New }): boolean;
export function migrate(doc: Doc<Schema>, migration: AnyMigration): boolean {
  const { name, from } = migration;
  if (typeof name !== "string" || name === "") throw new CrdtError("BAD_VALUE", "a migration needs a name");
  const { inside } = doc;
  inside.core.notInEdit("migrate");
  checkSchema(from);
  inside.conflicts.watchAlways();
  const all = runners.get(doc) ?? new Map<string, Runner>();
  const runner = all.get(name) ?? new Runner(doc, migration);
  runner.migration = migration;
  // First, as a listener of its notices may call `dismissMissed`.
  runners.set(doc, all.set(name, runner));
  try {
    inside.arrivals.tasks.set(name, () => runner.update(false));
    return runner.update(true);
  } catch (error) {
    all.delete(name);
    inside.arrivals.tasks.delete(name);
    throw error;
  }
}

/**
 * Says that the edits which a migration has missed so far are dealt with. No replica reports them again.
 * @throws `BAD_VALUE` unless `migrate` was called with this name.
 */
export function dismissMissed<S extends Schema>(doc: Doc<S>, name: string): void {
  const runner = runners.get(doc)?.get(name);
  if (!runner) throw new CrdtError("BAD_VALUE", "dismissMissed takes the name of a migration that was passed to migrate");
  doc.inside.core.notInEdit("dismissMissed");
  doc.merge(bytesOf(runner.ask(MigrationQuery.Dismiss)));
}

/** @internal Keeps one migration of one document up to date. */
export class Runner {
  /** That of the state which was examined last. */
  #digest = "";
  #removedResults: number | undefined;
  #missed = "";
  #isUpdating = false;
  #seen: Bytes | undefined;
  /** While an update writes, what the document had seen at the one before. Tasks run before listeners, so no edit has come between. */
  #earlier: Bytes | undefined;
  /** Whether the last write has changed the document. */
  #grew = false;
  #shapes: [from: Schema, shapes: Bytes[]] | undefined;

  /** @param restorer has the dots of the replica that will restore the document, if that is a version. */
  constructor(
    readonly doc: Doc<Schema>,
    public migration: AnyMigration,
    readonly restorer: Uint8Array = NOTHING,
  ) {}

  ask(query: MigrationQuery, data: Uint8Array = NOTHING): Bytes {
    const about = new Writer(BYTES_MAX);
    about.block(utf8(this.migration.name));
    const { from } = this.migration;
    if (this.#shapes?.[0] !== from) this.#shapes = [from, [from, this.doc.inside.definition.schema].map(shapeOfSchema)];
    for (const shape of this.#shapes[1]) about.raw(shape);
    about.block(this.#earlier ?? NOTHING);
    about.raw(this.restorer);
    return seam.migration(this.doc.inside.core.doc, query, about.done(), data, Date.now());
  }

  /** Only a call of `migrate` makes the first result: edits that arrive may be the first part of a sync. */
  update(isCalled: boolean): boolean {
    const earlier = this.#seen;
    if (this.#isUpdating || (!isCalled && this.#digest === this.#nextDigest())) return false;
    const [{ name, from, into }, { documentId, inside }] = [this.migration, this.doc];
    let wrote: boolean;
    const replaced: unknown[] = [];
    [this.#isUpdating, this.#earlier] = [true, earlier];
    try {
      this.#removedResults ??= this.#need().removedResults;
      for (const states = answerOf(this.ask(MigrationQuery.Replaced)); !states.done; ) replaced.push(snapshotOf(into ?? inside.definition.schema, documentId, states.block()));
      wrote = this.write(isCalled);
    } finally {
      [this.#isUpdating, this.#earlier] = [false, undefined];
    }
    if (inside.core.closed) return wrote;
    const [known, told, answer] = [this.#removedResults, this.#missed, this.ask(MigrationQuery.Missed)];
    [this.#digest, this.#removedResults, this.#missed] = [this.#nextDigest(), this.#need().removedResults, answer.toHex()];
    const notices: object[] = this.#grew ? replaced.map((data) => ({ replaced: data })) : [];
    if (notices.length === 0 && this.#removedResults > known) notices.push({});
    const missed = answerOf(answer);
    if (!missed.done && this.#missed !== told) notices.push({ missed: Object.freeze({ removed: missed.float(), written: snapshotOf(from, documentId, missed.block()) }) });
    for (const notice of notices) inside.notices.tell({ kind: "migrated", name, ...notice });
    return wrote;
  }

  /** Merges a result if one is needed, and the removal of the others. @returns whether it wrote a result. */
  write(mayBeFirst: boolean): boolean {
    const { isFirst, isNew, isComparison } = this.#need();
    const isNeeded = isNew || (isFirst && mayBeFirst);
    let result: Uint8Array | undefined;
    try {
      if (isNeeded || isComparison) result = this.#result();
    } catch (error) {
      // The document has its result, and the old fields may be erased by now.
      if (isNeeded) throw error;
    }
    const answer = bytesOf(this.ask(MigrationQuery.Finish, result));
    this.#grew = this.doc.merge(answer.subarray(1)).grew;
    return this.#grew && isNeeded && answer[0] === 1;
  }

  /** Also looks at the entries that have come since its last call. */
  #nextDigest(): string {
    const known = this.#seen;
    this.#seen = bytesOf(seam.version(this.doc.inside.core.doc));
    return this.ask(MigrationQuery.Digest, known ?? this.#seen).toHex();
  }

  #need() {
    const from = answerOf(this.ask(MigrationQuery.Need));
    return { isFirst: from.byte() === 1, isNew: from.byte() === 1, isComparison: from.byte() === 1, removedResults: from.u32() };
  }

  /** The id of its writer, and its state. */
  #result(): Bytes {
    const { from, into = this.doc.inside.definition.schema } = this.migration;
    const [data, result] = [this.migration.to(readAs(this.doc, from)), new Writer(BYTES_MAX)];
    checkNew(from, into, data);
    const writerOf = (draft: Bytes) => {
      const writer = bytesOf(this.ask(MigrationQuery.Writer, draft));
      result.raw(writer);
      return writer;
    };
    result.raw(written(into, undefined, (root) => root.assign(data), writerOf));
    return result.done();
  }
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
