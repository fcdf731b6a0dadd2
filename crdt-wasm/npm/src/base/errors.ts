import type { Acked, Answer, Within } from "../calls/level.js";
import { isError } from "./foreign.js";

/**
 * Why a call failed. The list is fixed, so the compiler can check a `switch` over it.
 *
 * | code | meaning |
 * |---|---|
 * | `NOT_READY` | nothing has imported `crdt-wasm` yet, or `crdt-wasm/slim` was used before `init` |
 * | `DISPOSED` | the document was disposed |
 * | `POISONED` | the package crashed (a bug in it): documents with a store reopen by themselves, others are lost; a notice says so |
 * | `WASM_BLOCKED` | the page's security policy forbids wasm: it needs `script-src 'wasm-unsafe-eval'` |
 * | `BAD_BYTES` | the bytes are incomplete, not from this package, or damaged so that they make no sense |
 * | `UNSUPPORTED_FORMAT` | a newer version wrote the bytes or the store. They are unchanged: keep them, and update this package |
 * | `TOO_LARGE` | a value, a key or bytes above a limit |
 * | `BAD_VALUE` | a value that a document cannot hold |
 * | `OUT_OF_RANGE` | a number outside the range that this call takes or returns |
 * | `SCHEMA` | an invalid schema, or an edit that it forbids, such as one of a red field outside `commit` |
 * | `WRONG_DOCUMENT` | the bytes or the link belong to another document |
 * | `ASYNC_EDIT` | the function given to `edit`, `commit`, a read or `until` returned a promise, or made a call that is not possible there |
 * | `NOT_YET` | the call timed out: a read did not reach its level, a commit was not made, rights did not arrive, or the condition of `until` stayed false. Nothing was changed. See `best` |
 * | `UNAVAILABLE` | the `window` is full, too many edits wait to be stored, or too many calls for an answer; or the document has no voters, or has seen two commits in one place |
 * | `UNKNOWN` | the call timed out. Either too few replicas have confirmed an edit, which stays applied (see `receipt`), or a commit is not decided yet (see `outcome`) |
 * | `STORAGE` | the store failed |
 * | `STORE_STALLED` | the store has not answered for ten seconds. It may recover. An edit or commit of this call may stand: read the data to find out |
 * | `UNAUTHORIZED` | the server refused this client, or a commit is forbidden because the client may only read |
 * | `PLATFORM` | the platform lacks something, such as `WebSocket` or IndexedDB; the message says what to use instead |
 */
export type CrdtErrorCode =
  | "NOT_READY"
  | "DISPOSED"
  | "POISONED"
  | "WASM_BLOCKED"
  | "BAD_BYTES"
  | "UNSUPPORTED_FORMAT"
  | "TOO_LARGE"
  | "BAD_VALUE"
  | "OUT_OF_RANGE"
  | "SCHEMA"
  | "WRONG_DOCUMENT"
  | "ASYNC_EDIT"
  | "NOT_YET"
  | "UNAVAILABLE"
  | "UNKNOWN"
  | "STORAGE"
  | "STORE_STALLED"
  | "UNAUTHORIZED"
  | "PLATFORM";

/**
 * The errors of this package. The call that threw one changed nothing, except after `ASYNC_EDIT`, `UNKNOWN`, `STORAGE`,
 * `STORE_STALLED` and `POISONED`. A commit may also take effect after `DISPOSED`.
 *
 * Some errors are not of this class: those that your own functions throw, the reason of a `signal`, errors while loading wasm, a
 * `RangeError` of the engine when stack or memory is full, and a `TypeError` for calls that TypeScript would have refused.
 */
export class CrdtError extends Error {
  override readonly name = "CrdtError";
  /** After `NOT_YET`: the best answer that was available at the timeout, with the guarantees that it achieved. */
  readonly best: Answer<unknown> | undefined;
  /** After `UNKNOWN`: who has confirmed the edit. */
  readonly receipt: Acked | undefined;
  /**
   * After `UNKNOWN` of a commit: waits for the decision. `true`: the commit has taken effect. `false`: it never will.
   * @throws `UNKNOWN` again if the commit is not decided in time. If the voters are reachable, none of them remembers the decision:
   * read the data to find out.
   */
  readonly outcome: ((options: Within) => Promise<boolean>) | undefined;

  constructor(
    /** The reason, for programs. */
    readonly code: CrdtErrorCode,
    /** The reason, for people. */
    message: string,
    options: { cause?: unknown; best?: Answer<unknown>; receipt?: Acked; outcome?: CrdtError["outcome"] } = {},
  ) {
    super(message, "cause" in options ? { cause: options.cause } : undefined);
    this.best = options.best;
    this.receipt = options.receipt;
    this.outcome = options.outcome;
  }

  /** Whether something that was caught is a `CrdtError`. Unlike `instanceof`, this also works if the package was loaded twice. */
  static is(error: unknown): error is CrdtError {
    return isError(error) && error.name === "CrdtError" && "code" in error;
  }
}
