/// <reference types="node" />
// The first layout of a document's folder is flat: the files `rows`, `id` and `lock` lie in the folder itself.
//
// Rows mean the same in any order and any number of times. So an opening adds the flat rows to the data, and only then sets them
// aside. If it is interrupted, the next opening does all of it again.
import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";

import { CrdtError } from "../base/errors.js";
import { move } from "./disk.js";
import { CLOSED, isData, isRunning, orNothing } from "./hold.js";
import { syncFolder } from "./id.js";
import { damaged } from "./pieces.js";

/** Whether this entry of a folder is a file of this layout, or its temporary form. */
export function isFlat(entry: string): boolean {
  return /^(rows|id|lock)(\.new|\.[0-9a-f-]{36})?$/.test(entry);
}

/** The folder that keeps the flat rows afterwards. */
const ORIGINAL = "original";
const NOTE = "The file rows here is the document as it was before its upgrade. crdt-wasm does not read it again.\n";

/** Before each piece of rows: its length and a check. */
const HEAD = 8;

/** What the flat files of a folder hold. */
export interface Flat {
  readonly id: string | undefined;
  readonly pieces: readonly Uint8Array[];
  /** Call this once the pieces are durable elsewhere. */
  setAside(): Promise<void>;
}

/**
 * Reads the flat files of a folder, if it has any, and gives the folder data that can be held.
 * @throws `STORAGE` if they are damaged or in use. Nothing is changed then.
 */
export async function openFlat(folder: string): Promise<Flat | undefined> {
  const entries = await readdir(folder).catch(orNothing([]));
  const files = entries.filter(isFlat);
  if (files.length === 0) return undefined;
  const read = (name: string) => readFile(join(folder, name)).catch(orNothing(undefined));
  const id = String(await read("id"));
  const { rows, pieces } = await readFlat(folder);
  if (!entries.some(isData)) await addData(folder);
  return {
    id: /^[0-9a-f]{32}$/.test(id) ? id : undefined,
    pieces,
    async setAside() {
      await mkdir(join(folder, ORIGINAL), { recursive: true });
      await syncFolder(folder);
      await checkUnlocked(folder);
      const now = await read("rows");
      if (now && !rows?.equals(now)) throw new CrdtError("STORAGE", `an older version wrote to ${folder} just now: open it again`);
      // The id goes first. An older version that found it without its rows would use the names of its edits twice.
      for (const name of files) if (name !== "rows") await rm(join(folder, name), { force: true });
      await syncFolder(folder);
      const isFirst = !(await readdir(join(folder, ORIGINAL))).includes("rows");
      if (now) await move(join(folder, "rows"), join(folder, ORIGINAL, isFirst ? "rows" : `rows.${randomUUID()}`));
    },
  };
}

/** The flat file of rows, and the pieces in it. @throws `STORAGE` if it is damaged or in use. */
export async function readFlat(folder: string): Promise<{ rows: Buffer | undefined; pieces: Uint8Array[] }> {
  await checkUnlocked(folder);
  const rows = await readFile(join(folder, "rows")).catch(orNothing(undefined));
  return { rows, pieces: rows ? piecesOf(rows, folder) : [] };
}

/**
 * Adds empty data, once, however many processes try. The data changes its name while it is held, so that name cannot tell who was
 * first. {@link ORIGINAL} can: no rename replaces a folder that has a file.
 */
async function addData(folder: string): Promise<void> {
  const original = join(folder, ORIGINAL);
  const fresh = `${original}.${randomUUID()}`;
  try {
    await mkdir(join(fresh, CLOSED), { recursive: true });
    await writeFile(join(fresh, "README"), NOTE);
    await syncFolder(fresh);
    await move(fresh, original);
  } catch (error) {
    await rm(fresh, { recursive: true, force: true });
    if (!(await readdir(folder)).includes(ORIGINAL)) throw error;
  }
  await move(join(original, CLOSED), join(folder, CLOSED)).catch(orNothing(undefined));
}

async function checkUnlocked(folder: string): Promise<void> {
  const path = join(folder, "lock");
  const lock = await Promise.all([readFile(path, "utf8"), stat(path)]).catch(orNothing(undefined));
  if (!lock) return;
  const pid = parseInt(lock[0], 10);
  // Process ids come back: after a restart of the machine, and in each new container.
  const ageSecondsMax = pid === process.pid ? process.uptime() : uptime();
  if (!isRunning(pid) || Date.now() - lock[1].mtimeMs > 1_000 * ageSecondsMax) return;
  const way = "stop it, or remove that one file if the process is another program";
  throw new CrdtError("STORAGE", `${path} says that process ${pid} has the document open with an older version: ${way}`);
}

/** All whole pieces. A last write that was cut was never confirmed, and what of it did not reach the disk may be there as zeros. */
function piecesOf(bytes: Buffer, folder: string): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let at = 0; at + HEAD <= bytes.length; ) {
    const [length, check, rest] = [bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4), bytes.subarray(at + HEAD)];
    // Nothing checks the length, and a damaged one would make all that follows pass for a cut write. The rows tell it, too.
    const piece = leadingRows(rest);
    if (!piece || crc32(piece) !== check) {
      const end = length > rest.length && piece ? piece.length : length;
      if (rest.subarray(end).every((byte) => byte === 0) && !hasPiece(rest)) break;
      throw damaged(folder, at);
    }
    pieces.push(piece);
    at += HEAD + piece.length;
  }
  return pieces;
}

/** Whether a whole piece begins anywhere in these bytes. None follows a cut write. */
function hasPiece(bytes: Buffer): boolean {
  for (let at = 0; at + HEAD < bytes.length; at++) {
    const length = bytes.readUInt32LE(at);
    if (length === 0 || at + HEAD + length > bytes.length) continue;
    const piece = leadingRows(bytes.subarray(at + HEAD, at + HEAD + length));
    if (piece?.length === length && crc32(piece) === bytes.readUInt32LE(at + 4)) return true;
  }
  return false;
}

/** The piece of rows with which these bytes begin, if all of it is there. */
function leadingRows(bytes: Buffer): Buffer | undefined {
  if (bytes.length < 4) return undefined;
  let end = 4;
  for (let parts = 2 * bytes.readUInt32LE(0); parts > 0; parts--) {
    if (end + 4 > bytes.length) return undefined;
    end += 4 + bytes.readUInt32LE(end);
  }
  return end <= bytes.length ? bytes.subarray(0, end) : undefined;
}
