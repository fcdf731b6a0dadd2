import { type Bytes, isBytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import type { Field, Path } from "../base/field.js";
import { createDoc, type Doc, type MemoryDoc } from "../document/doc.js";
import { migrationsOf } from "../document/migrate.js";
import { forks, withoutName } from "../document/seed.js";
import type { Base } from "../fields/base.js";
import type { Change } from "../fields/change.js";
import { named, readPath } from "../fields/plain/read.js";
import type { Schema } from "../fields/schema.js";
import { answerOf, bytesOf, ok, seam } from "../ffi/wasm.js";
import { changesBetween } from "./diff.js";
import { checkMigrations, migrated } from "./migrated.js";
import { restoreEntries, restoreValues } from "./restore.js";
import { NO_BYTES, PRESENT, type Source } from "./source.js";

/** A saved version of a document. */
export interface Version {
  /** Its number in this store or relay. Later versions have higher ones. */
  readonly id: number;
  /** A version without a name is automatic: it may be dropped to keep the limits. */
  readonly name: string | undefined;
  /** When it was saved, as by `Date.now()`. */
  readonly time: number;
  /** Who has edited since the version before it; see `signIn`. */
  readonly authors: readonly string[];
}

/** The result of `erase`. */
export interface Erased {
  /** The fields in which hidden data may stay: red ones, and those that the schema does not know. */
  readonly kept: readonly Path[];
}

/** @internal Where versions are kept. */
export interface Archive {
  save(name: string | undefined): Promise<Version>;
  list(): Promise<readonly Version[]>;
  encode(id: number): Promise<Bytes>;
  /** Reads a local archive. The result loads it into the wasm. */
  fetch?(): Promise<() => void>;
  delete(id: number): Promise<boolean>;
  erase(place: Base<unknown>, force: boolean): Promise<void>;
}

/**
 * The saved versions of one document. Where a method takes a version, pass its `id`, or the bytes of {@link encode}.
 *
 * `view`, `diff` and `restore` take a version through the migrations that were passed to `migrate`. They reject with `SCHEMA` if it
 * is older than another migration, which has filled a field of the schema.
 *
 * All methods reject with `STORAGE` if the store fails, with `BAD_BYTES` or `UNSUPPORTED_FORMAT` if they cannot read what it has,
 * and with `DISPOSED` once the document is closed.
 */
export class Versions<S extends Schema> {
  readonly #doc: Doc<S>;
  readonly #archive: Archive;

  /** @internal */
  constructor(doc: Doc<S>, archive: Archive) {
    this.#doc = doc;
    this.#archive = archive;
  }

  /**
   * Saves the document as it is at this call. Without a name, nothing is added if the newest version is the same.
   * @throws `TOO_LARGE` if it does not fit beside the named versions. Then nothing has changed.
   */
  async save(name?: string): Promise<Version> {
    if (name !== undefined && typeof name !== "string") throw new CrdtError("BAD_VALUE", "the name of a version is a string");
    return this.#archive.save(name);
  }

  /** All versions, the oldest first, also those that others have saved. */
  async list(): Promise<readonly Version[]> {
    return this.#archive.list();
  }

  /**
   * The bytes of a version: to send to somebody, or as `initial` for a stored fork. Hidden data is left out, unless you pass `hidden`.
   * @throws `OUT_OF_RANGE` if there is no such version.
   */
  async encode(id: number, { hidden = false }: { hidden?: boolean } = {}): Promise<Bytes> {
    const version = await this.#archive.encode(checked(id));
    return hidden ? version : bytesOf(seam.shown_version(this.#doc.inside.core.doc, version)).slice();
  }

  /**
   * A version as a new document in memory, under another name. Dispose of it when you are done. It is also a fork: edit it, and
   * take the edits over with `doc.merge(await copyOf(fork))`.
   */
  async view(version: number | Uint8Array): Promise<MemoryDoc<S>> {
    const view = this.#open(await this.#stateOf(version));
    forks.add(view);
    return view;
  }

  /** Returns the changes from one version to another, or to the present, as `onChange` reports them. Restored text counts as unchanged. */
  async diff(from: number | Uint8Array, to?: number | Uint8Array): Promise<readonly Change[]> {
    const [first, second] = await Promise.all([this.#find(from), to === undefined ? () => PRESENT : this.#find(to)]);
    return changesBetween(this.#doc, first(), second());
  }

  /**
   * Makes the document look like a version, in one edit. Concurrent edits stay, and items and nodes keep their ids. A history of the
   * whole document can undo it.
   *
   * `gCounter`, `pnCounter`, `boundedCounter`, `gSet` and `red` fields stay as they are. `skipped` says where those were edited since.
   * @throws `OUT_OF_RANGE` if the version has edits that this replica lacks, and what other edits throw. If those edits will never
   * arrive, as after the notice `reissued`, pass `force`. That writes what differs, as `assign` does.
   */
  async restore(version: number | Uint8Array, { origin, force }: { origin?: unknown; force?: boolean } = {}): Promise<{ readonly skipped: readonly Path[] }> {
    const source = force ? { id: NaN, state: await this.#stateOf(version) } : (await this.#find(version, true))();
    const { core } = this.#doc.inside;
    for (const history of core.histories) history.endStep();
    const inOneStep = async (restore: () => Path[]) =>
      core.step(() => {
        const skipped = restore();
        for (const history of core.histories) history.endStep();
        return { skipped };
      }, origin);
    if (force) {
      const view = this.#open(source.state);
      return inOneStep(() => restoreValues(core, view.snapshot())).finally(() => view.dispose());
    }
    return inOneStep(() => restoreEntries(core, source, origin)).catch(saying("OUT_OF_RANGE", "the version has edits that this replica lacks: sync first, or use `force`"));
  }

  /** Deletes a version, with the data that no other one has. @returns whether it was there. */
  async delete(id: number): Promise<boolean> {
    return this.#archive.delete(checked(id));
  }

  /**
   * Erases deleted and hidden data of a field, or of the whole document, from the document and all its versions. To remove a secret,
   * delete it first, and then call this. It also clears the local undo histories and sync log, and rewrites the document's store. It
   * does not erase the copies of other tabs and devices.
   * @throws `OUT_OF_RANGE` if versions have edits that the document lacks. `force` erases all of those, in any field.
   */
  async erase<R extends Erased | void = Erased>(field: Pick<Field<unknown>, "path">, { force = false }: { force?: boolean } = {}): Promise<R> {
    if (!Array.isArray(field?.path)) throw new CrdtError("BAD_VALUE", "erase takes a field, or the document");
    const { inside } = this.#doc;
    const { core, keeper } = inside;
    const place = field.path.reduce((at: Base<unknown>, name) => at.child(name as string), core.root);
    const kept: Path[] = [];
    core.step(() => {
      const from = place.reach((handle) => answerOf(seam.erase_hidden(core.doc, handle)));
      core.undone(from, undefined);
      while (!from.done) kept.push(named(core.root.type, readPath(from).map(({ value }) => value))[0]);
    });
    await this.#archive.erase(place, force);
    await inside.writes.stored();
    core.step(() => core.histories.forEach((history) => history.forget()));
    ok(seam.forget_log(core.doc));
    core.machine.wake();
    await inside.writes.stored();
    await keeper?.purge();
    await inside.conflicts.stored?.erase();
    return { kept } as Erased as R;
  }

  #open(initial: Uint8Array): MemoryDoc<S> {
    return createDoc({ schema: this.#doc.inside.definition.schema as S, initial });
  }

  /** Fetches a version. Call the result right before its use, as the wasm may load another archive in between. */
  async #find(version: number | Uint8Array, isRestore = false): Promise<() => Source> {
    // Migrations run on a copy of the whole version.
    if (isBytes(version) || !this.#archive.fetch || migrationsOf(this.#doc).length > 0) {
      const state = await this.#stateOf(version, isRestore);
      return () => ({ id: NaN, state });
    }

    const source = { id: checked(version as number), state: NO_BYTES };
    const load = await this.#archive.fetch();
    return () => {
      load();
      checkMigrations(this.#doc, source);
      return source;
    };
  }

  async #stateOf(version: number | Uint8Array, isRestore = false): Promise<Uint8Array> {
    return migrated(this.#doc, isBytes(version) ? withoutName(version) : await this.encode(version as number, { hidden: true }), isRestore);
  }
}

keepUnwrapped(Versions.prototype, "Versions");

function checked(id: number): number {
  if (Number.isSafeInteger(id)) return id;
  throw new CrdtError("BAD_VALUE", "expected the id of a version, an integer such as version.id");
}

/** @internal Rust refuses with a code alone. This adds the cause. */
export const saying = (code: CrdtError["code"], why: string) => (error: unknown) => Promise.reject(CrdtError.is(error) && error.code === code ? new CrdtError(code, why) : error);
