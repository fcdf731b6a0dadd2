// The versions of a document lie beside it in a store, as one row under a name of their own.
import { CrdtError } from "../base/errors.js";
import { joinRows, type Kept, packRows, splitRows, type Store } from "./store.js";

/** The name under which a store keeps the versions of a document. */
export const archiveIdOf = (documentId: string): string => `$versions/${documentId}`;

const KEY = Uint8Array.of(0x76);

/** The last use of an archive in each store. A file store lets only one in at a time. */
const turns = new WeakMap<Store, Promise<unknown>>();

/** Runs once the earlier uses have ended. */
export function inTurn<R>(store: Store, use: () => Promise<R>): Promise<R> {
  const turn = (turns.get(store) ?? Promise.resolve()).then(use, use);
  turns.set(store, Promise.allSettled([turn]).then(() => {}));
  return turn;
}

/** It is open only meanwhile, so each tab sees what the others have saved, and nothing keeps it from being deleted. */
async function opened<R>(store: Store, documentId: string, use: (kept: Kept) => Promise<R>): Promise<R> {
  try {
    const kept = await store.open(archiveIdOf(documentId));
    return await use(kept).finally(() => kept.close());
  } catch (cause) {
    throw CrdtError.is(cause) ? cause : new CrdtError("STORAGE", `the store of the versions failed: ${String(cause)}`, { cause });
  }
}

function archiveIn(piece: Uint8Array): Uint8Array {
  const rows = [...splitRows(piece)];
  if (rows.every(([key]) => key.length === 1 && key[0] === KEY[0])) return rows.at(-1)?.[1] ?? new Uint8Array();
  throw new CrdtError("UNSUPPORTED_FORMAT", "a newer version wrote the saved versions: keep them, and update crdt-wasm");
}

/** No bytes if nothing was saved. */
export function readArchive(store: Store, documentId: string): Promise<Uint8Array> {
  return opened(store, documentId, async (kept) => archiveIn(joinRows(await kept.load())));
}

/** Replaces it in one step. If `change` throws, it stays. */
export function changeArchive(store: Store, documentId: string, change: (archive: Uint8Array) => Uint8Array): Promise<void> {
  return opened(store, documentId, async (kept) => {
    await kept.load();
    await kept.compact((rows) => packRows([[KEY, change(archiveIn(rows))]]));
  });
}
