/// <reference types="node" />
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";

import { move } from "./disk.js";
import { freshId } from "./fresh.js";
import type { Content } from "./pieces.js";
import { Witness } from "./witness.js";

/** What the file `id` says. */
export interface Identity {
  readonly id: string;
  /** Whether a vote can belong to the id. The file says so, because the next program may have other options. */
  readonly isNeeded: boolean;
}

/**
 * Chooses the id for the data in a folder, and stores it. It is the one from before, unless the data may lack edits of that one.
 * Also says whether the data is known to lack writes that were confirmed.
 * @param flatId the id of flat files that join the data. Nothing tells whether they are a backup, so only its rights are kept.
 */
export async function claimId(
  folder: string,
  { isCut, writes }: Content,
  needs: (id: string) => boolean,
  flatId?: string,
): Promise<[Identity, Witness, rolledBack: boolean]> {
  const known = await readId(folder);
  let rolledBack = false;
  let former = known ? undefined : flatId;
  if (known) {
    const identity = { id: known.id, isNeeded: known.isNeeded || needs(known.id) };
    const witness = await Witness.of(known.id);
    rolledBack = (witness.writes ?? 0) > writes;
    // Without a witness nobody knows. A new id is safe then, but each restart of the machine would cost the vote.
    const stays = witness.writes === undefined ? identity.isNeeded : !rolledBack;
    // A store that is known to lack confirmed writes may lack sales, so it gives up its rights.
    if (!rolledBack && (witness.writes === undefined || isCut)) former = known.id;
    // Mostly, a write that was cut was never confirmed. If it was, others may have its edits, and their names are taken.
    if (stays && !isCut && (await witness.advance(writes))) {
      if (identity.isNeeded !== known.isNeeded) await writeId(folder, identity);
      return [identity, witness, false];
    }
  }
  const id = freshId(former);
  const [identity, witness] = [{ id, isNeeded: needs(id) }, await Witness.of(id)];
  await writeId(folder, identity);
  await witness.advance(writes);
  return [identity, witness, rolledBack];
}

/**
 * Reads the replica id of the data in a folder. `undefined` if there is none, or if the data is a copy: then other replicas may
 * have edits of that id that are not in this data, and another edit under the same name would replace one of them.
 *
 * The file says which inode it has, and when it was made. Those of a copy are others. {@link writeId} makes a new file each time, so
 * an older one is also found out where it was written over the present one.
 */
async function readId(folder: string): Promise<Identity | undefined> {
  let file: FileHandle;
  try {
    file = await open(pathOf(folder), "r");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
  try {
    // Earlier drafts wrote " needed" for rights, too. A voter marks its id again when it opens.
    const text = (await file.readFile("utf8")).replace(" needed", "");
    const id = /^[0-9a-f]{32}/.exec(text)?.[0];
    const identity = id && { id, isNeeded: text.endsWith(" votes\n") };
    return identity && text === (await contentOf(file, identity)) ? identity : undefined;
  } finally {
    await file.close();
  }
}

/** Writes a new file for the id, whole or not at all. */
export async function writeId(folder: string, identity: Identity): Promise<void> {
  const path = pathOf(folder);
  // The present file stays until then, so that the new one has another inode.
  const file = await open(`${path}.new`, "w");
  try {
    await file.writeFile(await contentOf(file, identity));
    await file.datasync();
  } finally {
    await file.close();
  }
  await move(`${path}.new`, path);
  await syncFolder(folder);
}

function pathOf(folder: string): string {
  return join(folder, "id");
}

async function contentOf(file: FileHandle, { id, isNeeded }: Identity): Promise<string> {
  const { ino, birthtimeNs } = await file.stat({ bigint: true });
  return `${id} ${ino} ${birthtimeNs}${isNeeded ? " votes" : ""}\n`;
}

/** Makes new names in a folder survive a loss of power. */
export async function syncFolder(folder: string): Promise<void> {
  // Windows can't, and needs no such thing.
  if (process.platform === "win32") return;
  const handle = await open(folder, "r");
  await handle.sync();
  await handle.close();
}
