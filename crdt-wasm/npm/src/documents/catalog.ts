// Which documents a store has. The catalog is a document itself, so tabs share it. It never goes to a server.
import type { Bytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { attempt, later } from "../base/host.js";
import { newDocumentId, openDoc, type OpenOptions, type StoredDoc } from "../document/doc.js";
import { page } from "../document/page.js";
import { type Schema, t } from "../fields/schema.js";
import { archiveIdOf, inTurn } from "../store/archive.js";
import { type Lease, take } from "../store/locks.js";
import { STALLED_AFTER_MS } from "../store/stall.js";
import type { Store } from "../store/store.js";
import { CatalogConflicts } from "./conflicts.js";
import { countAsUnsent, hasUnsent } from "./handle.js";

type Signal = NonNullable<OpenOptions<Schema>["signal"]>;
declare const AbortController: new () => { readonly signal: Signal; abort(): void };

export const CATALOG_ID = "$documents";

/** Each item is the edit of a report that is too large for one value, in pieces. */
const pieces = t.list(t.list(t.lwwRegister<Bytes>()));

const schema = {
  known: t.orSet<string>(),
  /** Documents that a tab has open, or had open when it ended. Only their own data says whether they have unsent edits. */
  inUse: t.orSet<string>(),
  /** Documents that are known to have unsent edits. */
  unsent: t.orSet<string>(),
  /** Documents that all tabs are to close, so that one can look at them and delete them. */
  closing: t.orSet<string>(),
  /** Whether the user works offline by choice. */
  paused: t.ewFlag(),
  /** Names the time from the first opening to the logout. So a late tab cannot pass a logout on to the next user. */
  login: t.lwwRegister<string>(),
  ended: t.gSet<string>(),
  /** Whether the logout leaves documents with unsent edits. Another tab may make some before it hears of the logout. */
  spares: t.ewFlag(),
  /** The edits of reports, by document. `isUsed` stays when they go, as the store may still have them. */
  conflicts: t.map(t.struct({ unheard: t.orSet<Bytes>(), heard: t.orSet<Bytes>(), unheardLarge: pieces, heardLarge: pieces, isUsed: t.ewFlag() })),
};

export type Catalog = StoredDoc<typeof schema>;

type Options = Pick<OpenOptions<Schema>, "store" | "voters"> & { ownsStore?: boolean };

const open = (store: Store) => inTime((signal) => openDoc({ schema, store, documentId: CATALOG_ID, signal }));
const close = (catalog: Catalog) => inTime(() => catalog.dispose().catch(() => {}));

export const hasEnded = ({ root }: Catalog): boolean => root.ended.has(root.login.value ?? "");

/** Opens the catalog. A logout that was interrupted is completed first. The next one waits until the lease is released. */
export function openCatalog(options: Options): Promise<[Catalog, Lease | undefined]> {
  return alone(options.store, async () => {
    let catalog = await open(options.store);
    if (hasEnded(catalog)) {
      const ended = catalog.root.login.value;
      await close(catalog);
      await deleteAll(options, ended, false);
      catalog = await open(options.store);
    }
    const { login } = catalog.root;
    try {
      if (login.value === undefined || hasEnded(catalog)) await catalog.edit(() => login.set(newDocumentId())).stored;
    } catch (error) {
      await close(catalog);
      throw error;
    }
    return [catalog, catalog.inside.keeper?.kept.tabs ? await take("crdt ", login.value ?? "", { mode: "shared" }) : undefined];
  });
}

/** Takes in what others have stored without telling. */
export async function reread(catalog: Catalog, store: Store): Promise<void> {
  if (catalog.inside.keeper?.kept.sole) return;
  const stored = await open(store);
  catalog.merge(await stored.encode().finally(() => close(stored)));
}

/** Completes the logout of a login: deletes all documents, and the catalog last. Returns those that are spared. */
export async function deleteAll(options: Options, ended: string | undefined, discard: boolean): Promise<readonly string[]> {
  const { store } = options;
  const catalog = await open(store);
  const { known, unsent, login, spares } = catalog.root;
  const spared = [];
  try {
    // The next login has begun, and has taken over what was spared.
    if ((login.value ?? ended) !== ended) return catalog.root.ended.has(ended ?? "") ? unsent.snapshot() : [];
    if (discard) attempt(() => spares.set(false));
    const isCareful = !discard && spares.value;
    if (isCareful) {
      (await inTime((signal) => take("crdt ", ended ?? "", { signal })))?.release();
      await reread(catalog, store);
    }
    // Without a login, the logout is complete. What the store has now came later.
    for (const documentId of [...known, ...(login.value ? await unknownTo(catalog, options) : [])]) {
      if (isCareful && (await isUnsent(options, catalog, documentId))) spared.push(documentId);
      else await deleteOne(store, documentId);
    }
    if (spared.length > 0) {
      for (const id of known.snapshot()) {
        if (spared.includes(id)) unsent.add(id);
        else known.delete(id);
      }
      for (const id of catalog.root.conflicts.keys()) if (!spared.includes(id)) await new CatalogConflicts(catalog, id).erase();
      return spared;
    }
  } finally {
    await close(catalog);
  }
  await deleteOne(store, CATALOG_ID);
  return spared;
}

/** The documents that only `openDoc` has opened, or of which only versions are left, if a logout is to delete them. */
export async function unknownTo({ root }: Catalog, { store, ownsStore }: Options): Promise<string[]> {
  const names = await asStorage("the documents can't be listed", async () => (ownsStore ? store.list?.() : []));
  const ids = new Set(names?.map((name) => name.replace(/^\$versions\//, "")));
  return [...ids].filter((id) => id !== CATALOG_ID && !root.known.has(id));
}

/** One that can't be read may have unsent edits, too. */
export function isUnsent(options: Options, { root }: Catalog, documentId: string): Promise<boolean> {
  return inTime(async () => {
    try {
      const doc = await openDoc({ ...options, schema: {}, documentId });
      if (!root.known.has(documentId)) attempt(() => countAsUnsent(doc));
      await doc.dispose();
      return hasUnsent(doc);
    } catch {
      return true;
    }
  });
}

export async function deleteOne(store: Store, documentId: string): Promise<void> {
  const failure = `"${documentId}" can't be deleted`;
  await asStorage(failure, async () => store.delete?.(documentId));
  await asStorage(failure, () => inTurn(store, async () => store.delete?.(archiveIdOf(documentId))));
}

async function asStorage<R>(failure: string, step: () => Promise<R>): Promise<R> {
  try {
    return await inTime(step);
  } catch (cause) {
    throw CrdtError.is(cause) ? cause : new CrdtError("STORAGE", `${failure}: ${String(cause)}`, { cause });
  }
}

const privateLocks = new WeakMap<Store, string>();

/**
 * The name of the lock on a store's catalog. The tabs and workers of an origin share their storage, each through a store object of its
 * own, so they all take one lock. A server has no origin. It may keep a store for each user, and none of them must wait for another.
 */
function lockOf(store: Store): string {
  if (page.location !== undefined) return CATALOG_ID;

  const name = privateLocks.get(store) ?? `${CATALOG_ID} ${newDocumentId()}`;
  privateLocks.set(store, name);
  return name;
}

/** Runs while nobody else opens the store's catalog or logs out of it, where the platform has locks. */
export async function alone<R>(store: Store, f: () => Promise<R>): Promise<R> {
  const lease = await inTime((signal) => take("crdt ", lockOf(store), { signal }));
  return f().finally(() => lease?.release());
}

/** Bounds a step that may wait for another tab. One that stands still keeps its locks, its transactions and its databases. */
export function inTime<R>(step: (signal: Signal) => Promise<R>): Promise<R> {
  return new Promise((resolve, reject) => {
    const controller = new AbortController();
    const cancel = later(() => {
      reject(new CrdtError("STORE_STALLED", "the store does not answer: another tab may be blocking it"));
      controller.abort();
    }, STALLED_AFTER_MS, true);
    step(controller.signal).then(resolve, reject).finally(cancel);
  });
}
