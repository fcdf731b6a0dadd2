// The releases, and what each of them wrote.
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { documentId } from "./sample.mjs";

const here = import.meta.dirname;

export const read = (...path) => readFileSync(join(here, ...path), "utf8");

/** The lines of a list, without comments. */
export const linesOf = (text) => text.split("\n").map((line) => line.replace(/(^|\s)#.*/, "").trim()).filter(Boolean);

export const RELEASES = linesOf(read("../../../../xtask/releases.txt"));

/** The one release whose frames have no check. Relays refuse it. */
export const UNCHECKED = "b7c24c6";

export const fixture = (release, name) => JSON.parse(read(release, `${name}.json`));

export const bytesOf = (base64) => Uint8Array.from(Buffer.from(base64, "base64"));

/** What a site serves for these tests. */
export const PROGRAMS = Object.fromEntries(["wait", "releases/sample", "releases/database"].map((name) => [`/${name}.mjs`, read("..", `${name}.mjs`)]));

/** Puts the `fileStore` of a release into a folder, as if it had been written there before the machine restarted. */
export function placeFiles(release, folder) {
  cpSync(join(here, release, "files"), folder, { recursive: true });
  const path = join(folder, documentId, "closed", "id");
  if (!existsSync(path)) return folder;
  // The file names its own inode, and the machine that recorded it may remember the id. Rights go by the second half.
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  writeFileSync(path, readFileSync(path, "utf8").replace(/^\w{16}(\w{16}) \d+ \d+/, `${randomBytes(8).toString("hex")}$1 ${ino} ${birthtimeNs}`));
  return folder;
}
