/// <reference types="node" />
import { createHash, randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, open, readdir, readFile, readlink, rename, rm, statfs, utimes, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";

import { CrdtError } from "../base/errors.js";
import { hasCode, move } from "./disk.js";

/** The data of a folder, which nobody else writes. */
export interface Hold {
  /** Where the data lies for as long as this holds. */
  readonly path: string;
  /** Whether it was taken over from a process that did not close it: that one may still have a file open. */
  readonly takenOver: boolean;
  /** @throws `STORAGE` if another process has taken it over. What was written before is safe if this does not throw. */
  check(): Promise<void>;
  /** Lets others have it. */
  release(): Promise<void>;
}

/** The holder shows a sign of life this often. */
const BEAT_MS = 1_000;
/** A holder that shows none for this long is taken to be gone. */
const SILENCE_MS = 5_000;
/** How often that is looked at. */
const LOOK_MS = 250;
/** Somebody else may always be faster, but not for ever. */
const TRIES_MAX = 1_000;

/** The name of the data while nobody writes it. */
export const CLOSED = "closed";

/** Whether this entry of a document's folder is its data. */
export function isData(entry: string): boolean {
  return entry === CLOSED || entry.startsWith("open.");
}

/**
 * Makes this the only writer of the data in a folder.
 *
 * The data lies in a folder inside, and the name of that says who writes: `closed`, or `open.MACHINE.PROCESS.NONCE`. Whoever wants to
 * write renames it, and of several who try at once one succeeds. Process ids mean something within one machine or container only, so a
 * holder counts as gone when its process is known to have ended, or when it showed no sign of life for five seconds.
 *
 * A holder that was only slow finds its paths gone, and {@link Hold.check} says so before anything is acknowledged.
 *
 * @throws `STORAGE` if somebody holds it who is there.
 */
export async function hold(folder: string): Promise<Hold> {
  const machine = await thisMachine();
  const name = `open.${machine}.${process.pid}.${randomUUID()}`;
  const path = join(folder, name);
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const found = await find(folder);
    if (found === undefined) {
      await make(folder);
      continue;
    }
    const takenOver = found !== CLOSED;
    if (takenOver) await outlast(join(folder, found, found), found.split("."), machine);
    try {
      await move(join(folder, found), path);
    } catch (error) {
      // Somebody else was faster.
      if (isMissing(error)) continue;
      throw error;
    }
    // Its own sign of life has another name, so that the former holder cannot take this one for its own.
    const sign = join(path, name);
    await writeFile(sign, "");
    if (takenOver) await rm(join(path, found), { force: true });
    return held(folder, path, sign, takenOver, await isLocal(path));
  }
  throw new CrdtError("STORAGE", `${folder} does not contain a document that this version knows: if a newer one wrote it, update crdt-wasm`);
}

/** Waits until nobody holds the data in a folder, without taking it. @throws as {@link hold}. */
export async function awaitVacant(folder: string): Promise<void> {
  const found = await find(folder);
  if (found !== undefined && found !== CLOSED) await outlast(join(folder, found, found), found.split("."), await thisMachine());
}

function held(folder: string, path: string, sign: string, takenOver: boolean, local: boolean): Hold {
  /** Fails where the sign is gone, also on a network file system, which has to ask its server for this. */
  const show = () => {
    const now = new Date();
    return utimes(sign, now, now);
  };
  // Where it is gone, the next write tells.
  const beat = setInterval(() => void show().catch(() => {}), BEAT_MS).unref();
  return {
    path,
    takenOver,
    async check() {
      // The kernel answers this from memory, and knows of every rename on its own disks.
      if (local && existsSync(sign)) return;
      try {
        await show();
      } catch (cause) {
        const why = `another process took it over, because this one stood still for ${SILENCE_MS / 1_000} seconds`;
        throw new CrdtError("STORAGE", `${folder} cannot be written any more: ${isMissing(cause) ? why : String(cause)}`, { cause });
      }
    },
    async release() {
      clearInterval(beat);
      await rm(sign, { force: true });
      await move(path, join(folder, CLOSED)).catch(orNothing(undefined));
    },
  };
}

/** The numbers by which Linux names ext4, XFS, Btrfs, ZFS and tmpfs. */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994];

/** Whether all changes to a folder are known to go through this machine's kernel. */
async function isLocal(path: string): Promise<boolean> {
  return process.platform === "linux" && statfs(path).then(({ type }) => LOCAL_FILE_SYSTEMS.includes(type), () => false);
}

/** The name of the data in a folder. @throws `STORAGE` if there are two: the copy of an open one was put back beside the present one. */
async function find(folder: string): Promise<string | undefined> {
  const look = async () => {
    const entries = await readdir(folder).catch(orNothing([]));
    return entries.filter(isData);
  };
  const found = await look();
  if (found.length < 2) return found[0];
  // While it is renamed, it may show under both names.
  await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  const now = await look();
  const both = now.filter((entry) => found.includes(entry));
  if (both.length < 2) return now[0];
  throw new CrdtError("STORAGE", `${folder} contains more than one copy of the document: keep one of ${both.join(" and ")}, and remove the rest`);
}

/** Makes an empty folder with data that nobody holds. It appears at once, or not at all where somebody else was faster. */
async function make(folder: string): Promise<void> {
  const fresh = `${folder}.${randomUUID()}`;
  await mkdir(join(fresh, CLOSED), { recursive: true });
  await rename(fresh, folder).catch(() => rm(fresh, { recursive: true, force: true }));
}

/** Waits until a holder is known to be gone. @throws `STORAGE` as soon as it shows that it is there. */
async function outlast(sign: string, [, machine, pid]: readonly string[], here: string): Promise<void> {
  if (machine === here && !isRunning(Number(pid))) return;
  const before = await signOf(sign);
  for (let silent = 0; silent < SILENCE_MS; silent += LOOK_MS) {
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    const now = await signOf(sign);
    if (now === before) continue;
    // It was closed just now.
    if (now === undefined) return;
    throw new CrdtError("STORAGE", `${sign} says that process ${pid} has it open${machine === here ? "" : " on another machine"}: close the document there, or use another folder`);
  }
}

/** When a sign of life was shown last. The file is opened for it: network file systems answer from memory else. */
async function signOf(path: string): Promise<number | undefined> {
  try {
    const file = await open(path, "r");
    const { mtimeMs } = await file.stat();
    await file.close();
    return mtimeMs;
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** What tells this machine from others, and this container: in each of them processes are counted anew. */
async function thisMachine(): Promise<string> {
  const boot = await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(hostname);
  const pids = await readlink("/proc/self/ns/pid").catch(() => "");
  return createHash("sha256").update(`${boot} ${pids}`).digest("hex").slice(0, 16);
}

/** Whether this machine or container has such a process. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

function isMissing(error: unknown): boolean {
  return hasCode(error, "ENOENT", "ESTALE");
}

/** For `catch`: a missing file gives this value. */
export function orNothing<T>(nothing: T): (error: unknown) => T {
  return (error) => {
    if (isMissing(error)) return nothing;
    throw error;
  };
}
