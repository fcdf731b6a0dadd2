import { type Bytes, isBytes, partOf, Reader } from "../base/bytes.js";
import { CrdtError, type CrdtErrorCode } from "../base/errors.js";
import { soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import * as raw from "../raw.js";
import { compile, compileSync } from "./compile.js";
import { largeRoom, room } from "./room.js";
import { unpacked } from "./unpack.js";
import { Code } from "./tables.js";

/** The codes with which Rust refuses. Those that only TypeScript gives are not among them. */
const CODES: Readonly<Record<number, CrdtErrorCode>> = {
  [Code.Disposed]: "DISPOSED",
  [Code.BadBytes]: "BAD_BYTES",
  [Code.UnsupportedFormat]: "UNSUPPORTED_FORMAT",
  [Code.TooLarge]: "TOO_LARGE",
  [Code.BadValue]: "BAD_VALUE",
  [Code.OutOfRange]: "OUT_OF_RANGE",
  [Code.Schema]: "SCHEMA",
  [Code.WrongDocument]: "WRONG_DOCUMENT",
  [Code.AsyncEdit]: "ASYNC_EDIT",
  [Code.Unavailable]: "UNAVAILABLE",
  [Code.Storage]: "STORAGE",
  [Code.Unauthorized]: "UNAUTHORIZED",
};

const MESSAGES: Partial<Record<CrdtErrorCode, string>> = {
  DISPOSED: "the document was disposed",
  BAD_BYTES: "the bytes are damaged or not from crdt-wasm",
  UNSUPPORTED_FORMAT: "these bytes were written by a newer version: keep them, and update crdt-wasm",
  TOO_LARGE: "too large to be sent: a value with its keys may have 512 KiB, and a whole commit 256 KiB and 65,536 entries",
  BAD_VALUE: "a document cannot hold this value",
  OUT_OF_RANGE: "a number is negative, too large, or not an integer",
  SCHEMA: "field type not allowed here",
  UNAUTHORIZED: "the commit is forbidden: this client may only read at its server",
  WRONG_DOCUMENT: "these bytes belong to another document: use the same documentId at both ends",
  ASYNC_EDIT: "the function of a commit may only read and edit fields",
  UNAVAILABLE: "too many edits wait for the store, the window is full, or commits are stopped",
  STORAGE: "the store failed",
};

let ready = false;
let instance = 0;
/** It broke, and nothing stands in its place yet. */
let spoilt = false;
const breaks = new Listeners<[cause: unknown]>();

/** Which instance runs: the memory of an earlier one is lost. */
export function currentInstance(): number {
  return instance;
}

/** Calls after an instance broke, when another one is there. */
export function onBroken(listener: (cause: unknown) => void): void {
  breaks.add(listener);
}

/** Counts the calls of the seam. While it stays the same, so do all documents. */
export let crossings = 0;

export function refused(code: number): CrdtError {
  const name = CODES[code];
  if (!name) throw new Error(`unknown error code ${code}`);
  return new CrdtError(name, MESSAGES[name] ?? name);
}

/** A number that Rust answered. */
export function ok(answer: number): number {
  if (answer < 0) throw refused(-answer);
  return answer;
}

/** Bytes that Rust answered, without the code. */
export function bytesOf(answer: Bytes): Bytes {
  if (answer[0] !== 0) throw refused(answer[0] ?? 0);
  return partOf(answer, 1);
}

/** A copy of them, for the application. */
export function ownBytesOf(answer: Bytes): Bytes {
  if (answer[0] !== 0) throw refused(answer[0] ?? 0);
  return answer.slice(1);
}

/** Bytes that Rust answered, to be read. */
export function answerOf(answer: Bytes): Reader {
  if (answer[0] !== 0) throw refused(answer[0] ?? 0);
  return new Reader(answer, 1);
}

/** A text that Rust answered, without the code. The glue gives no code for one that is too long for a string. */
export function textOf(answer: string): string {
  if (answer[0] !== "\0") throw refused(answer.codePointAt(0) ?? Code.TooLarge);
  return answer.slice(1);
}

/** What may be handed in at once: a memory of 4 GiB has room for this and for what becomes of it. */
const BYTES_MAX = 256 << 20;

/** These calls take or make bytes of any length and depth. All others take what was measured before: a link checks its own frames. */
const TAKES_ANY: readonly string[] = ["encode", "load", "load_copy", "merge", "delta_since", "scope_of", "gossip", "join", "resolve", "restore", "encode_shown", "encode_exact", "encode_fork", "shown_version", "bare_state", "erase_hidden", "conflicts", "settle_conflict", "complete_conflict", "is_outside_schema", "removed_around"];

/**
 * Every function of the seam, guarded: before the bytes are there it is `NOT_READY`, and a trap, which is a bug of ours,
 * gives up the instance, whose memory nobody can trust any more, and begins a new one.
 */
export const seam: Omit<typeof raw, "default" | "initSync" | "__wbg_reset_state"> = Object.fromEntries(
  Object.entries(raw).map(([name, f]) => [name, guard(f as Call, TAKES_ANY.includes(name) || name.startsWith("archive_"))]),
) as never;

/** As many arguments as any of them takes: one list of all would be made anew for each call. */
type Call = (a: unknown, b: unknown, c: unknown, d: unknown, e: unknown, f: unknown, g: unknown) => unknown;

function guard(call: Call, takesAny: boolean): Call {
  return (a, b, c, d, e, f, g) => {
    if (!ready) throw new CrdtError("NOT_READY", 'the wasm has not started: import "crdt-wasm" in this module, or with crdt-wasm/slim, call await init(…) first');
    if (spoilt) renew();
    if (takesAny) {
      checkLength(a);
      checkLength(b);
      checkLength(c);
      checkLength(e);
      largeRoom();
    } else room();
    crossings++;
    try {
      return call(a, b, c, d, e, f, g);
    } catch (cause) {
      // Nothing else is done here: where the stack is full, it would fail halfway.
      instance++;
      spoilt = true;
      lost = cause;
      soon(renew);
      throw new CrdtError("POISONED", "crdt-wasm crashed: documents without a store are lost, the others reopen", { cause });
    }
  };
}

let lost: unknown;

/** Puts a new instance in place of one that broke, and has it told. */
function renew(): void {
  if (!spoilt) return;
  raw.__wbg_reset_state();
  spoilt = false;
  const cause = lost;
  soon(() => breaks.emit(cause));
}

function checkLength(bytes: unknown): void {
  if (typeof bytes === "object" && isBytes(bytes)) checkTotal(bytes.length);
}

/** @throws `TOO_LARGE` for more than memory has room for. */
export function checkTotal(bytes: number): void {
  if (bytes > BYTES_MAX) throw new CrdtError("TOO_LARGE", `${bytes} bytes; the limit is ${BYTES_MAX} at once`);
}

/** What wasm can be made from at once. */
export type WasmSource = object;

function blocked(cause: unknown): unknown {
  // The rules of a page show as this, and as nothing else does.
  const text = String(cause);
  if (!/Content Security Policy|unsafe-eval|CompileError.*(blocked|disallowed)/i.test(text)) return cause;
  const message = "the page's policy forbids WebAssembly: it needs script-src 'wasm-unsafe-eval'";
  return new CrdtError("WASM_BLOCKED", message, { cause });
}

/** Starts it from bytes or a compiled module. Later calls do nothing. */
export function startSync(source: () => WasmSource): void {
  if (ready) return;
  try {
    raw.initSync({ module: unpacked(compileSync(source())) });
  } catch (cause) {
    throw blocked(cause);
  }
  ready = true;
}

/** Starts it from anything that leads to bytes. One that failed may be tried again. */
export async function start(source: unknown): Promise<void> {
  if (ready) return;
  try {
    await raw.default({ module: unpacked(await compile(await source)) });
  } catch (cause) {
    throw blocked(cause);
  }
  ready = true;
}

// Two copies in one program have two memories: documents of one are strangers to the other, which is easily overlooked.
const COPY = Symbol.for("crdt-wasm");
const host = globalThis as unknown as { [COPY]?: boolean; console?: { warn(text: string): void } };
if (host[COPY]) host.console?.warn("crdt-wasm was loaded twice: a bundler or two versions made a second copy of it");
host[COPY] = true;
