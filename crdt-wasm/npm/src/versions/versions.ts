import { type Bytes, isBytes, type Reader, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import type { Field, Path } from "../base/field.js";
import { encodeValue, readValue, type Value } from "../base/values.js";
import { createDoc, type Doc, type MemoryDoc } from "../document/doc.js";
import { copyOf } from "../document/seed.js";
import type { Base } from "../fields/base.js";
import type { Change } from "../fields/change.js";
import { readChanges } from "../fields/changes.js";
import type { AnyType, Schema } from "../fields/schema.js";
import { answerOf, bytesOf, seam } from "../seam/wasm.js";
import { changeArchive, inTurn, readArchive } from "../store/archive.js";
import type { Store } from "../store/store.js";

/** A saved version of a document. */
export interface Version {
  /** Its number in this store. Later versions have higher ones. */
  readonly id: number;
  /** A version without a name is automatic: it may be dropped to keep the {@link Retention}. */
  readonly name: string | undefined;
  /** When it was saved, as by `Date.now()`. */
  readonly time: number;
  /** Who has edited since the version before it; see `signIn`. */
  readonly authors: readonly string[];
}

/** Limits for the versions of one document. To keep them, the oldest automatic versions are dropped. Named ones never are. */
export interface Retention {
  /** The default is 100. */
  count?: number;
  /** The default is no limit. */
  days?: number;
  /** The default is 20 MB, and the most is 200 MB. What versions have in common counts once. */
  bytes?: number;
}

/** What {@link openVersions} takes. */
export interface VersionsOptions {
  /** Where they are kept. If `openDocuments` has this store, they are deleted with their document. */
  store: Store;
  keep?: Retention;
}

const DAY_MS = 86_400_000;

/**
 * Opens the versions of a document, and drops those that are too old. They stay on this device. There is nothing to close.
 *
 * ```ts
 * const versions = await openVersions(doc, { store, keep: { days: 30 } });
 * const sent = await versions.save("Sent");
 * await versions.restore(sent.id);
 * ```
 */
export async function openVersions<S extends Schema>(doc: Doc<S>, { store, keep = {} }: VersionsOptions): Promise<Versions<S>> {
  const { count = 100, days = Infinity, bytes = 20e6 } = keep;
  if (typeof store?.open !== "function") throw new CrdtError("BAD_VALUE", "openVersions needs a store");
  if (!(count >= 1 && days > 0 && bytes > 0 && bytes <= 200e6)) throw new CrdtError("OUT_OF_RANGE", "count, days and bytes must be above 0, and bytes at most 200 MB");
  const limits = new Writer(24);
  for (const limit of [count, days * DAY_MS, bytes]) limits.float(limit);
  const versions = new Versions(doc, store, limits.done());
  const expired = days < Infinity && (await versions.list()).find(({ name, time }) => name === undefined && Date.now() - time > days * DAY_MS);
  if (expired) await versions.delete(expired.id);
  return versions;
}

/**
 * The saved versions of one document. Where a method takes a version, pass its `id`, or the bytes of {@link encode}.
 *
 * All methods reject with `STORAGE` if the store fails, with `BAD_BYTES` or `UNSUPPORTED_FORMAT` if they cannot read what it has,
 * and with `DISPOSED` once the document is closed.
 */
export class Versions<S extends Schema> {
  readonly #doc: Doc<S>;
  readonly #store: Store;
  readonly #limits: Uint8Array;

  /** @internal */
  constructor(doc: Doc<S>, store: Store, limits: Uint8Array) {
    this.#doc = doc;
    this.#store = store;
    this.#limits = limits;
  }

  /**
   * Saves the document as it is at this call. Without a name, nothing is added if the newest version is the same.
   * @throws `TOO_LARGE` if it does not fit beside the named versions. Then nothing has changed.
   */
  async save(name?: string): Promise<Version> {
    if (name !== undefined && typeof name !== "string") throw new CrdtError("BAD_VALUE", "the name of a version is a string");
    const [named, copy] = [encodeValue(name ?? null).slice(), copyOf(this.#doc)];
    // Its turn is taken now, so that a later erasure finds it.
    const saved = this.#inTurn(async () => {
      const state = await copy;
      return this.#change((doc, archive) => seam.archive_save(doc, archive, state, named, this.#limits, Date.now()));
    });
    const [from] = await Promise.all([saved, copy]).catch(saying("TOO_LARGE", "this version and the named ones exceed the limits: delete one, or raise `keep`"));
    return readVersions(from).at(-1) as Version;
  }

  /** All versions, the oldest first, also those that other tabs have saved. */
  async list(): Promise<readonly Version[]> {
    return readVersions(answerOf(await this.#read(seam.archive_list)));
  }

  /** The bytes of a version: to send to somebody, or as `initial` for a stored fork. @throws `OUT_OF_RANGE` if there is no such version. */
  async encode(id: number): Promise<Bytes> {
    const state = bytesOf(await this.#read((doc, archive) => seam.archive_view(doc, archive, checked(id))));
    if (state.length === 0) throw new CrdtError("OUT_OF_RANGE", `there is no version ${id}: it may have been dropped`);
    return state.slice();
  }

  /**
   * A version as a new document in memory, under another name. Dispose of it when you are done. It is also a fork: edit it, and
   * take the edits over with `doc.merge(await copyOf(fork))`.
   */
  async view(version: number | Uint8Array): Promise<MemoryDoc<S>> {
    return this.#open(await this.#stateOf(version));
  }

  /** What `onChange` would tell on the way from one version to another, or to the present. Restored text counts as unchanged. */
  async diff(from: number | Uint8Array, to?: number | Uint8Array): Promise<readonly Change[]> {
    const [first, second] = await Promise.all([this.#stateOf(from), to === undefined ? copyOf(this.#doc) : this.#stateOf(to)]);
    const states = answerOf(seam.successive(this.#doc.inside.core.doc, first, second));
    const [doc, batches] = [this.#open(states.block()), [] as (readonly Change[])[]];
    try {
      doc.onChange(({ changes }) => void batches.push(changes));
      doc.merge(states.block());
      return batches.flat();
    } finally {
      doc.dispose();
    }
  }

  /**
   * Makes the document look like a version, in one edit. Concurrent edits stay, and items and nodes keep their ids. A history of the
   * whole document can undo it.
   *
   * `gCounter`, `pnCounter`, `boundedCounter`, `gSet` and `red` fields stay as they are. `skipped` says where those were edited since.
   * @throws `OUT_OF_RANGE` if the version has edits that this replica lacks, and what other edits throw.
   */
  async restore(version: number | Uint8Array, { origin }: { origin?: unknown } = {}): Promise<{ readonly skipped: readonly Path[] }> {
    const [state, { core }] = [await this.#stateOf(version), this.#doc.inside];
    const restore = async () =>
      core.step(() => {
        core.admit(core.root);
        const from = answerOf(seam.restore(core.doc, state, encodeValue(redIn(core.root.type))));
        // What the schema does not name has only the handle of the root.
        const places = readChanges(from).filter(({ handle }) => handle !== 0);
        core.undone(from, origin);
        for (const history of core.histories) history.endStep();
        return { skipped: places.map(({ handle, steps }) => [...(core.nodes.get(handle)?.path ?? []), ...steps.map(({ value }) => value)] as Path) };
      }, origin);
    return restore().catch(saying("OUT_OF_RANGE", "the version has edits that this replica lacks: sync first, or assign the snapshot of its view"));
  }

  /** Deletes a version, with the data that no other one has. @returns whether it was there. */
  async delete(id: number): Promise<boolean> {
    const from = await this.#inTurn(() => this.#change((doc, archive) => seam.archive_remove(doc, archive, checked(id), this.#limits, Date.now())));
    return from.byte() === 1;
  }

  /**
   * Erases from all versions whatever this field, or the document, does not hold any more. So delete a secret first, and then call
   * this. It also clears the undo histories here, and rewrites the document's store. Other tabs, devices and servers are out of reach.
   */
  async erase(field: Pick<Field<unknown>, "path">): Promise<void> {
    if (!Array.isArray(field?.path)) throw new CrdtError("BAD_VALUE", "erase takes a field, or the document");
    const { inside } = this.#doc;
    const { core, keeper } = inside;
    const place = field.path.reduce((at: Base<unknown>, name) => at.child(name as string), core.root);
    await this.#inTurn(async () => {
      await inside.stored();
      await this.#change((doc, archive) => place.reach((handle) => seam.archive_erase(doc, archive, handle)));
    });
    core.step(() => core.histories.forEach((history) => history.clear()));
    await keeper?.purge();
  }

  #open(initial: Uint8Array): MemoryDoc<S> {
    return createDoc({ schema: this.#doc.inside.schema as S, initial });
  }

  async #stateOf(version: number | Uint8Array): Promise<Uint8Array> {
    return isBytes(version) ? version : this.encode(version as number);
  }

  #inTurn<R>(use: () => Promise<R>): Promise<R> {
    return inTurn(this.#store, () => {
      // It may have been deleted, with its versions.
      if (this.#doc.inside.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
      return use();
    });
  }

  async #read(ask: Call): Promise<Bytes> {
    const archive = await this.#inTurn(() => readArchive(this.#store, this.#doc.documentId));
    return ask(this.#doc.inside.core.doc, archive);
  }

  /** @returns what follows the new archive in the answer. */
  async #change(change: Call): Promise<Reader> {
    let from: Reader | undefined;
    await changeArchive(this.#store, this.#doc.documentId, (archive) => (from = answerOf(change(this.#doc.inside.core.doc, archive))).block());
    return from as Reader;
  }
}

type Call = (doc: number, archive: Uint8Array) => Bytes;

function checked(id: number): number {
  if (Number.isSafeInteger(id)) return id;
  throw new CrdtError("BAD_VALUE", "the id of a version is a whole number");
}

/** Rust refuses with a code alone. This adds the cause. */
const saying = (code: CrdtError["code"], why: string) => (error: unknown) => Promise.reject(CrdtError.is(error) && error.code === code ? new CrdtError(code, why) : error);

function readVersions(from: Reader): Version[] {
  const versions: Version[] = [];
  while (!from.done) {
    const [id, time, name] = [from.float(), from.float(), (readValue(from) ?? undefined) as string | undefined];
    const authors = Array.from({ length: from.u32() }, () => readValue(from)).filter((user) => typeof user === "string");
    versions.push(Object.freeze({ id, name, time, authors }));
  }
  return versions;
}

/** Where the red fields are, as the seam takes it. */
function redIn({ red, kind, fields, item }: AnyType): Value {
  if (red) return true;
  if (fields) return Object.fromEntries(Object.entries(fields).map(([name, type]) => [type.key ?? name, redIn(type)]));
  return kind === "growMap" && item ? [redIn(item)] : false;
}
