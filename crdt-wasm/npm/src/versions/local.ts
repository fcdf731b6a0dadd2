// Versions in a client's store.
import { type Bytes, type Reader, Writer } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { encodeValue, readValue } from "../base/values.js";
import type { Doc } from "../document/doc.js";
import type { Base } from "../fields/base.js";
import type { Schema } from "../fields/schema.js";
import { answerOf, bytesOf, seam } from "../ffi/wasm.js";
import { changeArchive, inTurn, readArchive } from "../store/archive.js";
import type { Store } from "../store/store.js";
import { change, type Changed, load } from "./loaded.js";
import { missing, NO_BYTES } from "./source.js";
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
/** An answer of the wasm that has nothing but its code. */
const SUCCESS = Uint8Array.of(0);

/**
 * Loads the versions of a document, and drops those that are too old. They stay on this device. There is nothing to close.
 *
 * ```ts
 * const versions = await openVersions(doc, { store, keep: { days: 30 } });
 * const sent = await versions.save("Sent");
 * await versions.restore(sent.id);
 * ```
 */
export async function openVersions<S extends Schema>(
  doc: Doc<S>,
  { store, keep = {} }: VersionsOptions,
): Promise<Versions<S>> {
  const { count = 100, days = Infinity, bytes = 20e6 } = keep;
  if (typeof store?.open !== "function")
    throw new CrdtError("BAD_VALUE", "openVersions needs the option store, such as indexedDb()");
  if (!(count >= 1 && days > 0 && bytes > 0 && bytes <= 200e6))
    throw new CrdtError(
      "OUT_OF_RANGE",
      "in the option keep, count, days and bytes must be above 0, and bytes at most 200 MB",
    );
  const limits = new Writer(24);
  for (const limit of [count, days * DAY_MS, bytes]) limits.float(limit);
  const versions = new Versions(doc, new InStore(doc, store, limits.done()));
  // Unless some are due to go, unreadable versions do not keep the application from starting. Each call that needs them throws.
  const loaded = await (days < Infinity ? versions.list() : versions.list().catch(() => []));
  const expired = loaded.find(({ name, time }) => name === undefined && Date.now() - time > days * DAY_MS);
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
    const { core, deltas } = this.#doc.inside;
    const named = encodeValue(name ?? null).slice();
    const save = (stored?: Uint8Array) =>
      change(core, (doc) =>
        seam.archive_save(doc, stored ?? NO_BYTES, named, this.#limits, Date.now(), stored ? 1 : 0),
      );

    // The document may change before the store answers. So the version goes into the loaded archive at once.
    let early: Changed;
    const saving = deltas.takeStored("save", () => {
      try {
        early = save();
      } catch (error) {
        // That archive may be outdated. The second attempt has an empty one.
        if (!CrdtError.is(error) || error.code !== "TOO_LARGE") throw error;
        early = save();
      }
      return SUCCESS;
    });

    // Its turn is taken now, so that a later erasure finds it.
    const saved = this.#inTurn(async () => {
      await saving;
      return this.#replace((stored) => {
        if (stored.toBase64() === early.base) return early;

        // The store has another archive, so the version moves into that.
        load(core, early.archive);
        return save(stored);
      });
    });
    const [from] = await Promise.all([saved, saving]).catch(
      saying("TOO_LARGE", "this version and the named ones exceed the limits: delete one, or raise `keep`"),
    );
    return readVersions(from).at(-1) as Version;
  }

  async list(): Promise<readonly Version[]> {
    (await this.fetch())();
    return readVersions(answerOf(seam.archive_list(this.#doc.inside.core.doc)));
  }

  async encode(id: number): Promise<Bytes> {
    (await this.fetch())();
    const state = bytesOf(seam.archive_view(this.#doc.inside.core.doc, id));
    if (state.length === 0) throw missing(id);
    return state.slice();
  }

  async fetch(): Promise<() => void> {
    const archive = await this.#inTurn(() => readArchive(this.#store, this.#doc.documentId));
    return () => void load(this.#doc.inside.core, archive);
  }

  async delete(id: number): Promise<boolean> {
    const from = await this.#inTurn(() =>
      this.#change((doc) => seam.archive_remove(doc, id, this.#limits, Date.now())),
    );
    return from.byte() === 1;
  }

  async erase(place: Base<unknown>, force: boolean): Promise<void> {
    await this.#inTurn(async () => {
      await this.#doc.inside.writes.stored();
      await this.#change((doc) => place.reach((handle) => seam.archive_erase(doc, handle, Number(force))));
    }).catch(
      saying(
        "OUT_OF_RANGE",
        "versions have edits that this replica lacks: sync first, or erase all of those with `force`",
      ),
    );
  }

  #inTurn<R>(use: () => Promise<R>): Promise<R> {
    return inTurn(this.#store, () => {
      // It may have been deleted, with its versions.
      if (this.#doc.inside.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
      return use();
    });
  }

  /** Changes the stored archive. @returns what follows the new archive in the answer. */
  #change(call: (doc: number) => Bytes): Promise<Reader> {
    const { core } = this.#doc.inside;
    return this.#replace((stored) => {
      load(core, stored);
      return change(core, call);
    });
  }

  async #replace(make: (stored: Uint8Array) => Changed): Promise<Reader> {
    let changed: Changed | undefined;
    await changeArchive(this.#store, this.#doc.documentId, (stored) => (changed = make(stored)).archive);
    return (changed as Changed).rest;
  }
}

function readVersions(from: Reader): Version[] {
  const versions: Version[] = [];
  while (!from.done) {
    const [id, time, name] = [from.float(), from.float(), (readValue(from) ?? undefined) as string | undefined];
    const authors = Array.from({ length: from.u32() }, () => readValue(from)).filter(
      (user) => typeof user === "string",
    );
    versions.push(Object.freeze({ id, name, time, authors }));
  }
  return versions;
}
