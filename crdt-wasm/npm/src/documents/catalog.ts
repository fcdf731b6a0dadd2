// Which documents a store has. The catalog is a document itself, so tabs share it. It never goes to a server.
import { CrdtError } from "../base/errors.js";
import { newDocumentId, openDoc, type StoredDoc } from "../document/doc.js";
import { t } from "../fields/schema.js";
import { archiveIdOf, inTurn } from "../store/archive.js";
import type { Store } from "../store/store.js";

export const CATALOG_ID = "$documents";

const schema = {
  known: t.orSet<string>(),
  /** Documents that a tab has open, or had open when it ended. Only their own data says whether they have unsent edits. */
  inUse: t.orSet<string>(),
  /** Documents that are known to have unsent edits. */
  unsent: t.orSet<string>(),
  /** Whether the user works offline by choice. */
  paused: t.ewFlag(),
  /** Names the time from the first opening to the logout. So a late tab cannot pass a logout on to the next user. */
  login: t.lwwRegister<string>(),
  ended: t.gSet<string>(),
};

export type Catalog = StoredDoc<typeof schema>;

const open = (store: Store) => openDoc({ schema, store, documentId: CATALOG_ID });

export const hasEnded = ({ root }: Catalog): boolean => root.ended.has(root.login.value ?? "");

/** Opens the catalog. A logout that was interrupted is completed first. */
export function openCatalog(store: Store): Promise<Catalog> {
  return alone(async () => {
    let catalog = await open(store);
    if (hasEnded(catalog)) {
      await catalog.dispose();
      await deleteAll(store);
      catalog = await open(store);
    }
    const { login } = catalog.root;
    try {
      if (login.value === undefined) await catalog.edit(() => login.set(newDocumentId())).stored;
    } catch (error) {
      await catalog.dispose();
      throw error;
    }
    return catalog;
  });
}

/** Takes in what others have stored without telling. */
export async function reread(catalog: Catalog, store: Store): Promise<void> {
  if (catalog.inside.keeper?.kept.sole) return;
  const stored = await open(store);
  catalog.merge(await stored.encode().finally(() => stored.dispose()));
}

/** Deletes the documents that the stored catalog names, and that one last. */
export async function deleteAll(store: Store): Promise<void> {
  const catalog = await open(store);
  const known = catalog.root.known.snapshot();
  await catalog.dispose();
  for (const documentId of [...known, CATALOG_ID]) await deleteOne(store, documentId);
}

export async function deleteOne(store: Store, documentId: string): Promise<void> {
  try {
    await store.delete?.(documentId);
    await inTurn(store, async () => store.delete?.(archiveIdOf(documentId)));
  } catch (cause) {
    throw CrdtError.is(cause) ? cause : new CrdtError("STORAGE", `"${documentId}" can't be deleted: ${String(cause)}`, { cause });
  }
}

/** Runs while no other tab opens the catalog or logs out, where the platform has locks. */
export function alone<R>(f: () => Promise<R>): Promise<R> {
  const { navigator } = globalThis as { navigator?: { locks?: { request(name: string, f: () => Promise<R>): Promise<R> } } };
  return navigator?.locks?.request(`crdt ${CATALOG_ID}`, f) ?? f();
}
