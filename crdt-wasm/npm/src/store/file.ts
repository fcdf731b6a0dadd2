/// <reference types="node" />
import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";

import { unhex } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { move } from "./disk.js";
import { escapedName, findFolder, readJoining } from "./escaped.js";
import { type Flat, openFlat } from "./flat.js";
import { type Hold, hold, orNothing } from "./hold.js";
import { claimId, syncFolder, writeId } from "./id.js";
import { claimName, readName } from "./name.js";
import { openPieces, readPieces, seal, takeBack, writePiece, writeSealed } from "./pieces.js";
import { countRows, joinRows, type Kept, type Store } from "./store.js";

/** One for each folder, so that who opens a document again waits for those who are closing it. */
const stores = new Map<string, Store>();

/**
 * Keeps documents in a folder, for Node. Each document has a folder of its own, which only one process can open at a time. When
 * `edit(…).stored` resolves, the edit would survive a power failure.
 *
 * The folder can be on a volume that several machines or containers share. If one of them has a document open, the others get
 * `STORAGE`. After a process was killed, the document can be opened at once on the same machine, and after five seconds from
 * another machine or container. If a process is suspended for longer than that, another one may take over its document. Then its
 * next write fails, and none of that write was confirmed.
 *
 * If you restore a backup or a disk image, delete the files named `id` before you open it. The document then takes a new replica id,
 * and other replicas send it what they have. `docs/operation/backups.md` in the manual explains restores and restarts.
 *
 * A folder of an earlier release is upgraded when it is opened. Stop the programs of that release first.
 */
export function fileStore(folder: string): Store {
  const root = resolve(folder);
  let store = stores.get(root);
  store ??= {
    open: (documentId, needs = () => false) => openKept(root, documentId, needs),
    delete: (documentId) => deleteKept(root, documentId),
    list: () => listKept(root),
  };
  stores.set(root, store);
  return store;
}

/** Files and folders that are not the store's are passed over. */
async function listKept(root: string): Promise<string[]> {
  const names = new Set<string>();
  for (const entry of await readdir(root, { withFileTypes: true }).catch(orNothing([]))) {
    if (!entry.isDirectory()) continue;
    const name = (await readName(root, entry.name)) ?? (await escapedName(root, entry.name));
    if (name !== undefined) names.add(name);
  }
  return [...names];
}

/** One rename takes the folder away, so a crash leaves no id without its rows. The next call removes what is left then. */
async function deleteKept(root: string, documentId: string): Promise<void> {
  const folder = await findFolder(root, documentId);
  const deleted = `${folder}.deleted`;
  await rm(deleted, { recursive: true, force: true });
  if (!existsSync(folder)) return;
  await openFlat(folder);
  const held = await hold(folder);
  await move(folder, deleted).finally(() => held.release());
  await syncFolder(root);
  await rm(deleted, { recursive: true, force: true });
}

async function openKept(root: string, documentId: string, needs: (id: string) => boolean): Promise<Kept> {
  await mkdir(root, { recursive: true });
  const folder = await findFolder(root, documentId);
  const flat = await openFlat(folder);
  const held = await hold(folder);
  try {
    const kept = await keep(held, folder, documentId, needs, flat);
    // The error of a write names no file: "ENOSPC: no space left on device, write".
    const named = (cause: Error): never => {
      throw CrdtError.is(cause) ? cause : new CrdtError("STORAGE", `${folder}: ${cause.message}`, { cause });
    };
    return { ...kept, append: (...given) => kept.append(...given).catch(named), compact: (fold) => kept.compact(fold).catch(named) };
  } catch (error) {
    await held.release();
    throw error;
  }
}

async function keep(held: Hold, folder: string, documentId: string, needs: (id: string) => boolean, flat: Flat | undefined): Promise<Kept> {
  const path = join(held.path, "rows");
  let file = await openPieces(path);
  let writes = 0;
  const replace = async (rows: Uint8Array) => {
    await writeSealed(`${path}.new`, rows, writes);
    await held.check();
    await file.close();
    try {
      await move(`${path}.new`, path);
      await syncFolder(held.path);
    } finally {
      file = await openPieces(path);
    }
  };
  try {
    const content = await readPieces(file, folder);
    const { isCut } = content;
    await claimName(held.path, documentId, folder);
    const joining = await readJoining(folder);
    const pieces = content.pieces.concat(flat?.pieces ?? [], joining.pieces);
    const [identity, witness, rolledBack] = await claimId(held.path, content, needs, flat?.id);
    writes = content.writes;
    // Whoever had the file before may write into it for a while. Nobody reads that any more.
    if (held.takenOver || isCut || flat || joining.pieces.length > 0) await replace(joinRows(pieces));
    await joining.setAside();
    await flat?.setAside();
    let first: readonly Uint8Array[] | undefined = pieces;
    let isIdRenewed = false;
    let needsSeal = false;
    return {
      id: unhex(identity.id),
      inherits: true,
      sole: true,
      rolledBack,
      async load() {
        // They are joined because each piece costs a call of the wasm.
        const rows = [joinRows(first ?? (await readPieces(file, folder)).pieces)];
        first = undefined;
        return rows;
      },
      async append(rows) {
        if (countRows(rows) === 0) return;
        // After this write, backups that were made before it lack edits of this id.
        if (!isIdRenewed) {
          await held.check();
          await writeId(held.path, identity);
          isIdRenewed = true;
        }
        // Behind a write that failed there must be nothing: it is cut.
        needsSeal = false;
        await writePiece(file, rows);
        writes++;
        needsSeal = true;
        await held.check();
        if (await witness.advance(writes)) return;
        // The other copy may have used the names of these edits, so nobody may ever see them.
        needsSeal = false;
        await takeBack(path, rows);
        throw new CrdtError("STORAGE", `a copy of ${folder} writes under the same replica id: open the document again`);
      },
      async compact(fold) {
        await replace(fold(joinRows((await readPieces(file, folder)).pieces)));
        needsSeal = false;
      },
      async close() {
        // If this fails, all is stored nevertheless.
        if (needsSeal) await seal(file, writes).catch(() => {});
        await file.close();
        await held.release();
      },
    };
  } catch (error) {
    await file.close();
    throw error;
  }
}
