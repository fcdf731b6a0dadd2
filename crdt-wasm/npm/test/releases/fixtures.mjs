// The releases, and what each of them wrote.
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";

const here = import.meta.dirname;

export const read = (...path) => readFileSync(join(here, ...path), "utf8");

/** The lines of a list, without comments. */
export const linesOf = (text) => text.split("\n").map((line) => line.replace(/(^|\s)#.*/, "").trim()).filter(Boolean);

export const RELEASES = linesOf(read("../../../../xtask/releases.txt"));

/** The one release whose frames have no check. Relays refuse it. */
export const UNCHECKED = "b7c24c6";

export const fixture = (release, name) => JSON.parse(read(release, `${name}.json`));

/** The releases from the third on, each with a fixture of what the first two lack. */
export const packedFixtures = (name) =>
  RELEASES.slice(2).map((release) => [release, JSON.parse(gunzipSync(readFileSync(join(here, release, `${name}.json.gz`))))]);

export function writeFiles(folder, files) {
  for (const [path, base64] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), base64, "base64");
  }
  return folder;
}

export const bytesOf = (base64) => Uint8Array.from(Buffer.from(base64, "base64"));

/** What a site serves for these tests. */
export const PROGRAMS = Object.fromEntries(["wait", "releases/sample", "releases/database", "releases/library"].map((name) => [`/${name}.mjs`, read("..", `${name}.mjs`)]));

/** Puts the `fileStore` of a release into a folder, as if it had been written there before the machine restarted. */
export function placeFiles(release, folder) {
  cpSync(join(here, release, "files"), folder, { recursive: true });
  const path = join(folder, readdirSync(join(here, release, "files"))[0], "closed", "id");
  if (!existsSync(path)) return folder;
  // The file names its own inode, and the machine that recorded it may remember the id. Rights go by the second half.
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  writeFileSync(path, readFileSync(path, "utf8").replace(/^\w{16}(\w{16}) \d+ \d+/, `${randomBytes(8).toString("hex")}$1 ${ino} ${birthtimeNs}`));
  return folder;
}
