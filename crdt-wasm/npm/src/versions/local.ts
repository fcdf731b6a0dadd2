// Versions in a client's store.
import { type Bytes, type Reader, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { encodeValue, readValue } from "../base/values.js";
import type { Doc } from "../document/doc.js";
import { copyOf } from "../document/seed.js";
import type { Base } from "../fields/base.js";
import type { Schema } from "../fields/schema.js";
import { answerOf, bytesOf, seam } from "../ffi/wasm.js";
import { changeArchive, inTurn, readArchive } from "../store/archive.js";
import type { Store } from "../store/store.js";
import { type Archive, saying, type Version, Versions } from "./versions.js";

/** Limits for the versions of one document. To keep them, the oldest automatic versions are dropped. Named ones never are. */
export interface Retention {
  /** The default is 100. */
  count?: number;
  /** The default is no limit. */
  days?: number;
  /** The default is 20 MB, and the most is 200 MB. What versions have in common counts once. */
  bytes?: number;
}

/** Options of {@link openVersions}. */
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
  if (typeof store?.open !== "function") throw new CrdtError("BAD_VALUE", "openVersions needs the option store, such as indexedDb()");
  if (!(count >= 1 && days > 0 && bytes > 0 && bytes <= 200e6)) throw new CrdtError("OUT_OF_RANGE", "in the option keep, count, days and bytes must be above 0, and bytes at most 200 MB");
  const limits = new Writer(24);
  for (const limit of [count, days * DAY_MS, bytes]) limits.float(limit);
  const versions = new Versions(doc, new InStore(doc, store, limits.done()));
  const expired = days < Infinity && (await versions.list()).find(({ name, time }) => name === undefined && Date.now() - time > days * DAY_MS);
  if (expired) await versions.delete(expired.id);
  return versions;
}

class InStore<S extends Schema> implements Archive {
  readonly #doc: Doc<S>;
  readonly #store: Store;
  readonly #limits: Uint8Array;

  constructor(doc: Doc<S>, store: Store, limits: Uint8Array) {
    this.#doc = doc;
    this.#store = store;
    this.#limits = limits;
  }

  async save(name: string | undefined): Promise<Version> {
    const [named, copy] = [encodeValue(name ?? null).slice(), copyOf(this.#doc, { hidden: true })];
    // Its turn is taken now, so that a later erasure finds it.
    const saved = this.#inTurn(async () => {
      const state = await copy;
      return this.#change((doc, archive) => seam.archive_save(doc, archive, state, named, this.#limits, Date.now()));
    });
    const [from] = await Promise.all([saved, copy]).catch(saying("TOO_LARGE", "this version and the named ones exceed the limits: delete one, or raise `keep`"));
    return readVersions(from).at(-1) as Version;
  }

  async list(): Promise<readonly Version[]> {
    return readVersions(answerOf(await this.#read(seam.archive_list)));
  }

  async encode(id: number): Promise<Bytes> {
    const state = bytesOf(await this.#read((doc, archive) => seam.archive_view(doc, archive, id)));
    if (state.length === 0) throw new CrdtError("OUT_OF_RANGE", `there is no version ${id}: it may have been dropped`);
    return state.slice();
  }

  async delete(id: number): Promise<boolean> {
    const from = await this.#inTurn(() => this.#change((doc, archive) => seam.archive_remove(doc, archive, id, this.#limits, Date.now())));
    return from.byte() === 1;
  }

  async erase(place: Base<unknown>, force: boolean): Promise<void> {
    await this.#inTurn(async () => {
      await this.#doc.inside.writes.stored();
      await this.#change((doc, archive) => place.reach((handle) => seam.archive_erase(doc, archive, handle, Number(force))));
    }).catch(saying("OUT_OF_RANGE", "versions have edits that this replica lacks: sync first, or erase all of those with `force`"));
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

function readVersions(from: Reader): Version[] {
  const versions: Version[] = [];
  while (!from.done) {
    const [id, time, name] = [from.float(), from.float(), (readValue(from) ?? undefined) as string | undefined];
    const authors = Array.from({ length: from.u32() }, () => readValue(from)).filter((user) => typeof user === "string");
    versions.push(Object.freeze({ id, name, time, authors }));
  }
  return versions;
}
