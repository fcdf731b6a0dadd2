/// <reference types="node" />
import { renameSync } from "node:fs";
import { lstat, mkdir, readdir, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir, uptime } from "node:os";
import { join } from "node:path";

/**
 * Remembers, outside of the store, how many writes the store of a replica id has had.
 *
 * An image of a volume brings back everything on it, inodes and times too. Only something elsewhere can tell that the store was
 * further. The witness is a folder with the name of the id. It holds one empty file, whose name is the number. Empty files take no
 * pages of memory, and of two copies of a store only one can rename the file.
 */
export class Witness {
  private constructor(
    /** `undefined` if this machine has no place for witnesses. */
    readonly path: string | undefined,
    /** `undefined` if this machine has not seen the id since it started. */
    public writes: number | undefined,
  ) {}

  static async of(id: string): Promise<Witness> {
    const path = await pathOf(id);
    return new Witness(path, path === undefined ? undefined : await read(path));
  }

  /**
   * Notes writes that are on the disk. Call it before anybody sees them.
   * @returns `false` if another copy of the store has written under this id meanwhile.
   */
  async advance(writes: number): Promise<boolean> {
    const { path, writes: before } = this;
    if (path === undefined || writes === before) return true;
    try {
      // In memory, renaming takes less time than handing it to another thread.
      await (path.startsWith(MEMORY) ? renameSync : rename)(`${path}/${before}`, `${path}/${writes}`);
    } catch {
      if (((await read(path)) ?? before) !== before) return false;
      // It is new, or somebody has cleaned up. A witness that lags would vouch for an old image, but a missing one is safe.
      await rm(path, { recursive: true, force: true });
      await mkdir(path, { recursive: true, mode: 0o700 })
        .then(() => writeFile(join(path, `${writes}`), ""))
        .catch(() => {});
    }
    this.writes = writes;
    return true;
  }
}

const MEMORY = "/dev/shm";

/** A place in a folder that only this user can write: in memory on Linux, otherwise among the temporary files. */
async function pathOf(id: string): Promise<string | undefined> {
  const user = process.geteuid?.();
  for (const base of process.platform === "linux" ? [MEMORY, tmpdir()] : [tmpdir()]) {
    const folder = join(base, `crdt-wasm-${user ?? "user"}`);
    await mkdir(folder, 0o700).catch(() => {});
    const found = await lstat(folder).catch(() => undefined);
    // Windows has no such numbers. Each user has a temporary folder there.
    if (found?.isDirectory() && (user === undefined || (found.uid === user && (found.mode & 0o077) === 0))) return join(folder, id);
  }
  return undefined;
}

async function read(path: string): Promise<number | undefined> {
  try {
    // A witness on a disk may have come back with an image of that disk, if it is older than the start of the machine.
    if (!path.startsWith(MEMORY) && (await lstat(path)).mtimeMs < Date.now() - uptime() * 1_000) return undefined;
    const numbers = (await readdir(path)).map(Number).filter(Number.isSafeInteger);
    return numbers.length > 0 ? Math.max(...numbers) : undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
