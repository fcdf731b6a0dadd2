/// <reference types="node" />
import { createHash } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { CrdtError } from "../base/errors.js";
import { move } from "./disk.js";
import { isData, orNothing } from "./hold.js";

/**
 * The name of a document's folder: a hint for people, and a hash. It is short, and means the same on file systems that ignore case or
 * normalise Unicode. With its `@`, it is neither a device of Windows nor a folder of an earlier release.
 *
 * The hash is not the scope id: where users name their documents, they could make two of those collide.
 */
export function folderName(documentId: string): string {
  const hint = (documentId.match(/[A-Za-z0-9]+/g) ?? []).join("-").slice(0, 24).toLowerCase();
  return `${hint}@${createHash("sha256").update(documentId).digest("hex").slice(0, 32)}`;
}

/** The document whose folder this entry of a store is, or was until an interrupted deletion. */
export async function readName(root: string, entry: string): Promise<string | undefined> {
  if (!/@[0-9a-f]{32}(\.deleted)?$/.test(entry)) return undefined;
  for (const data of (await readdir(join(root, entry)).catch(orNothing([]))).filter(isData)) {
    const name = await readFile(join(root, entry, data, "name"), "utf8").catch(orNothing(undefined));
    if (name !== undefined && entry.startsWith(folderName(name))) return name;
  }
  return undefined;
}

/**
 * Notes beside the rows whose they are, unless that is noted already.
 * @throws `WRONG_DOCUMENT` if they belong to another document, as after a backup was put back into the wrong folder.
 */
export async function claimName(data: string, documentId: string, folder: string): Promise<void> {
  const path = join(data, "name");
  const found = await readFile(path).catch(orNothing(undefined));
  if (found?.equals(Buffer.from(documentId))) return;
  if (found) {
    const [theirs, ours] = [String(found), documentId].map((name) => JSON.stringify(name));
    throw new CrdtError("WRONG_DOCUMENT", `${folder} holds the document ${theirs}, not ${ours}. To use its data all the same, remove its file "name"`);
  }
  await writeFile(`${path}.new`, documentId, { flush: true });
  await move(`${path}.new`, path);
}
