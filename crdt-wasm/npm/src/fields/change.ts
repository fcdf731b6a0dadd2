import type { Path } from "../base/field.js";
import type { Splice } from "./splice.js";
import type { Value } from "../base/values.js";

/** A visible change at one place. An edit that lost against a newer one changes nothing visible, so it is not reported. */
export type Change = { readonly path: Path } & (
  | {
      readonly kind: "counter";
      /** The difference: negative if the count went down. A `bigint` only if a number would lose digits. */
      readonly by: number | bigint;
    }
  | { readonly kind: "flag"; readonly value: boolean }
  /** Something was written in a rich text. Its `onSplice` and its snapshots say what. */
  | { readonly kind: "richText" }
  | {
      readonly kind: "register";
      /**
       * The value before; `undefined` if there was none. A register with more than 256 concurrent writes counts as
       * `undefined` too, here and in `after`. While it has so many, `conflict` is true: read the register then.
       */
      readonly before: Value | undefined;
      readonly after: Value | undefined;
      /** Whether there are several values now, written at the same time. */
      readonly conflict: boolean;
    }
  | {
      readonly kind: "text";
      /** The way along the text: what is kept, inserted and deleted. */
      readonly splices: readonly Splice[];
    }
  | {
      readonly kind: "list";
      /** The ids of items. A change in an item that stays is reported separately, with its own path. */
      readonly added: readonly string[];
      readonly removed: readonly string[];
      readonly moved: readonly string[];
      /**
       * The same with indices; every change that a document reports has them. Applied in order, the steps turn the ids from before
       * into those after. A move is a removal and an insertion of one id.
       */
      readonly steps?: readonly { readonly action: "insert" | "remove"; readonly index: number; readonly id: string }[];
    }
  | {
      readonly kind: "tree";
      /** The ids of nodes. Trashing is a move, and the nodes below a moved one are not named. Ask the tree where they are now. */
      readonly added: readonly string[];
      readonly removed: readonly string[];
      readonly moved: readonly string[];
    }
  | {
      /** Elements of a set, or keys of a map. A change under a key that stays is reported separately, with its own path. */
      readonly kind: "set" | "map";
      readonly added: readonly Value[];
      readonly removed: readonly Value[];
    }
);

/** The changes of one edit, or of one batch of remote edits. A text, counter, flag or register may appear in it several times, in order. */
export interface Batch {
  readonly changes: readonly Change[];
  /** The `origin` that was passed to `edit` or `merge`, or the link that the edits came from. */
  readonly origin: unknown;
  /** Whether the edit was made on this replica. */
  readonly local: boolean;
}
