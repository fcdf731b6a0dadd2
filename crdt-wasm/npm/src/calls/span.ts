import { CrdtError, type CrdtErrorCode } from "../base/errors.js";
import { steady } from "../base/host.js";
import type { Achieved, Answer, Level } from "./level.js";
import { Listeners } from "../base/listeners.js";

/** A call with a time limit that has ended; see {@link Doc.onSpan}. */
export interface Span {
  /** `read` is a read at a level, and `edit` the edit of a session. */
  readonly name: "read" | "edit" | "acked" | "commit" | "outcome" | "until" | "rights";
  /** How long it took, in milliseconds. */
  readonly ms: number;
  /** `ok`, the code of a {@link CrdtError}, or `thrown` for any other error, such as one of your own function. */
  readonly outcome: "ok" | "thrown" | CrdtErrorCode;
  /** The levels that a read asked for. Empty for other calls. */
  readonly asked: readonly Level[];
  /** The guarantees that a read achieved, even if they were too weak. Empty for other calls. */
  readonly achieved: readonly Achieved[];
}

/** @internal Those who listen for spans. */
export class Spans extends Listeners<[Span]> {
  /** Makes a call, and reports its end. */
  around<R>(name: Span["name"], call: () => Promise<R>, asked: Level | readonly Level[] = []): Promise<R> {
    if (this.empty) return call();
    const start = steady();
    const end = (outcome: Span["outcome"], answer: unknown) => {
      const achieved = (name === "read" && (answer as Answer<unknown> | undefined)?.achieved) || [];
      this.emit({ name, ms: steady() - start, outcome, asked: [asked].flat(), achieved });
    };
    return call().then(
      (value) => {
        end("ok", value);
        return value;
      },
      (error: unknown) => {
        if (CrdtError.is(error)) end(error.code, error.best);
        else end("thrown", undefined);
        throw error;
      },
    );
  }
}
