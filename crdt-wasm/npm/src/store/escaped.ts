/// <reference types="node" />
// Earlier releases named a document's folder by escaping its name. One rename gives such a folder its present name.
//
// If there are both, an old program has run again, or an old backup was put back. Then the old folder moves into the present one.
// An opening adds its rows to the data, and only then sets it aside. If it is interrupted, the next opening adds them again.
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { unescape } from "node:querystring";

import { hasCode, move } from "./disk.js";
import { isFlat, readFlat } from "./flat.js";
import { awaitVacant, isData, orNothing } from "./hold.js";
import { syncFolder } from "./id.js";
import { folderName } from "./name.js";
import { readPieces } from "./pieces.js";

/** How the name of an old folder inside the present one begins, before and after its rows were added. */
const [JOINING, JOINED] = ["joining.", "joined."];

/**
 * The folder of a document. One of an earlier release is moved there first.
 * @throws `STORAGE` if that one is in use or damaged. Nothing is changed then.
 */
export async function findFolder(root: string, documentId: string): Promise<string> {
  const folder = join(root, folderName(documentId));
  const old = await findEscaped(root, documentId);
  if (old === undefined) return folder;
  // An old program that opens it after this check finds its paths gone, and confirms nothing any more.
  await awaitVacant(old);
  await readFolder(old);
  const isAlone = !existsSync(folder);
  try {
    await move(old, isAlone ? folder : join(folder, JOINING + randomUUID()));
  } catch (error) {
    // A mount point cannot be renamed, so it is used where it is.
    if (isAlone && hasCode(error, "EBUSY", "EXDEV")) return old;
    // Otherwise another process was faster.
    if (existsSync(old)) throw error;
  }
  await syncFolder(root);
  return folder;
}

/** The document whose folder of an earlier release this entry of a store is. */
export async function escapedName(root: string, entry: string): Promise<string | undefined> {
  const [name, path] = [unescape(entry), join(root, entry)];
  if ((await findEscaped(root, name)) !== path) return undefined;
  // Folders of other programs may have a file `id` or `lock`, too.
  return ["", ...(await readdir(path)).filter(isData)].some((data) => existsSync(join(path, data, "rows"))) ? name : undefined;
}

async function findEscaped(root: string, documentId: string): Promise<string | undefined> {
  // Such a name cannot be escaped.
  if (!documentId.isWellFormed()) return undefined;
  const name = encodeURIComponent(documentId).replaceAll(".", "%2E").replaceAll("*", "%2A");
  const path = join(root, name);
  if (!existsSync(`${path}/`)) return undefined;
  // Where case is ignored, the path may lead to the folder of another document. Only the listing tells, and it can be long.
  const mayIgnoreCase = [name.toLowerCase(), name.toUpperCase()].some((other) => other !== name && existsSync(join(root, other)));
  if (mayIgnoreCase && !(await readdir(root)).includes(name)) return undefined;
  const entries = await readdir(path).catch(orNothing([]));
  return entries.some((entry) => isData(entry) || isFlat(entry)) ? path : undefined;
}

/** The rows of the old folders that have moved into this one. Call `setAside` once they are durable elsewhere. */
export async function readJoining(folder: string): Promise<{ pieces: Uint8Array[]; setAside(): Promise<void> }> {
  const names = (await readdir(folder)).filter((entry) => entry.startsWith(JOINING));
  return {
    pieces: (await Promise.all(names.map((name) => readFolder(join(folder, name))))).flat(),
    async setAside() {
      for (const name of names) await move(join(folder, name), join(folder, name.replace(JOINING, JOINED)));
    },
  };
}

/** All rows of a folder, in either layout. */
async function readFolder(folder: string): Promise<Uint8Array[]> {
  let { pieces } = await readFlat(folder);
  for (const data of (await readdir(folder).catch(orNothing([]))).filter(isData)) {
    const file = await open(join(folder, data, "rows"), "r").catch(orNothing(undefined));
    if (file) pieces = pieces.concat((await readPieces(file, folder).finally(() => file.close())).pieces);
  }
  return pieces;
}
