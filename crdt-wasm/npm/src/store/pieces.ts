/// <reference types="node" />
import fs, { constants } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { crc32 } from "node:zlib";

import { CrdtError } from "../base/errors.js";
import { newer } from "./newer.js";
import { countRows, joinRows } from "./store.js";

/**
 * Before each piece of rows in the file: its length, the same with every bit turned, and a check of the rows. If a damaged length
 * were believed, all that follows would pass for the rest of this piece.
 */
const HEAD = 12;

/** The length of a seal: it says that it has no rows, and how many writes the store has had. */
const SEAL = 12;

/**
 * The length of a piece that only says that it has no rows. All other pieces without rows are kept for newer versions. One that
 * changes anything in the folder begins the file with such a piece, so that this version leaves the folder alone.
 */
const EMPTY = 4;

/** On Linux, a write can wait for the disk by itself, which saves a call. On macOS that would not flush the cache of the drive. */
const SYNCED = process.platform === "linux" ? constants.O_DSYNC : 0;

/** Opens a file of rows to read and append, and creates it if there is none. */
export function openPieces(path: string): Promise<FileHandle> {
  return open(path, constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | SYNCED);
}

/** What a file of rows holds. */
export interface Content {
  /** All whole pieces. */
  readonly pieces: readonly Uint8Array[];
  /** Whether the last write was cut, by a loss of power for example. */
  readonly isCut: boolean;
  /** How often rows were appended, to this file and to those that it replaced. */
  readonly writes: number;
}

/**
 * Reads a file of rows.
 * @throws `STORAGE` if anything else is broken, `UNSUPPORTED_FORMAT` if a newer version wrote it. Nothing is changed then.
 */
export async function readPieces(file: FileHandle, folder: string): Promise<Content> {
  const { size } = await file.stat();
  const bytes = Buffer.alloc(size);
  await file.read(bytes, 0, size, 0);
  const pieces: Uint8Array[] = [];
  let [at, writes] = [0, 0];
  while (at + HEAD <= size) {
    const length = bytes.readUInt32LE(at);
    const end = at + HEAD + length;
    const isLength = bytes.readUInt32LE(at + 4) === ~length >>> 0;
    if (isLength && end > size) break;
    const piece = bytes.subarray(at + HEAD, end);
    if (!isLength || crc32(piece) !== bytes.readUInt32LE(at + 8)) {
      // Only the last write can be cut. What of it did not reach the disk may be there as zeros.
      if (bytes.subarray(isLength ? end : at).every((byte) => byte === 0)) break;
      throw damaged(folder, at);
    }
    if (countRows(piece) > 0) {
      pieces.push(piece);
      writes++;
    } else if (length === SEAL) writes = piece.readDoubleLE(4);
    else if (length !== EMPTY) throw newer(folder);
    at = end;
  }
  return { pieces, isCut: at < size, writes };
}

/** The error for a file of rows whose check does not fit. */
export function damaged(folder: string, at: number): CrdtError {
  const way = "move this folder aside, then put back a backup or get the document from other replicas";
  return new CrdtError("STORAGE", `the file rows in ${folder} is damaged at byte ${at}: ${way}`);
}

/** Writes a sealed file with these rows, and reads it back. If that fails, the file is removed: the disk may be full. */
export async function writeSealed(path: string, rows: Uint8Array, writes: number): Promise<void> {
  await rm(path, { force: true });
  const file = await openPieces(path);
  try {
    await writePiece(file, rows);
    await seal(file, writes);
    const back = await readPieces(file, path).catch(() => undefined);
    if (!back || back.isCut || Buffer.compare(joinRows(back.pieces), rows) !== 0) {
      throw new CrdtError("STORAGE", `${path} does not read back as it was written`);
    }
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

/** Adds a piece at the end of a file from {@link openPieces}, and resolves when it is on the disk. */
export async function writePiece(file: FileHandle, rows: Uint8Array): Promise<void> {
  const piece = Buffer.allocUnsafe(HEAD + rows.length);
  piece.writeUInt32LE(rows.length, 0);
  piece.writeUInt32LE(~rows.length >>> 0, 4);
  piece.writeUInt32LE(crc32(rows), 8);
  piece.set(rows, HEAD);
  // One write, mostly: a piece is there whole, or is the cut end of the file.
  for (let at = 0; at < piece.length; ) at += await writeFrom(file, piece, at);
  if (!SYNCED) await file.datasync();
}

/** Resolves to the number of bytes written. `FileHandle.write` does the same, and takes more processor time. */
function writeFrom(file: FileHandle, bytes: Buffer, at: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.write(file.fd, bytes, at, bytes.length - at, null, (error, count) => (error ? reject(error) : resolve(count)));
  });
}

/** Removes the last piece, which has these rows. */
export async function takeBack(path: string, rows: Uint8Array): Promise<void> {
  // Windows does not shorten a file through a handle that appends.
  const file = await open(path, "r+");
  try {
    await file.truncate((await file.stat()).size - HEAD - rows.length);
    await file.datasync();
  } finally {
    await file.close();
  }
}

/**
 * Adds a piece without rows. The one before it is no longer the last: if it is damaged, nobody takes it for a write that was cut.
 * @param writes how many writes the store has had. A file that replaces another one cannot tell that from its pieces.
 */
export function seal(file: FileHandle, writes: number): Promise<void> {
  const piece = Buffer.alloc(SEAL);
  piece.writeDoubleLE(writes, 4);
  return writePiece(file, piece);
}
