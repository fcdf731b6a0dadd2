import type { Path } from "../base/field.js";
import type { Link } from "./link.js";
import type { Kind } from "../fields/schema.js";
import type { Value } from "../base/values.js";

/** An event that an application may want to log or show to its user; see {@link Doc.onNotice}. */
export type Notice =
  /** A value failed the check of the schema, so it is not shown. */
  | { readonly kind: "badValue"; readonly path: Path; readonly value: Value }
  /**
   * The data also has a field with this name but another type, because another program uses another schema. Your field is at
   * `path`. The other one is kept and passed on, but not shown.
   */
  | { readonly kind: "otherKind"; readonly path: Path; readonly found: Kind }
  /**
   * A result of this migration was replaced by another one. On the replica that has removed it, `replaced` is the snapshot as it
   * looked with that result. Or, with `missed`, the old fields have edits that the result has not seen: `written` is a snapshot of
   * the old fields with only what they wrote, and `removed` counts the values, characters and items that they removed or replaced.
   * Those are reported at each opening, until `dismissMissed`.
   */
  | { readonly kind: "migrated"; readonly name: string; readonly replaced?: unknown; readonly missed?: { readonly written: unknown; readonly removed: number } }
  /** Another replica used the same id, for example because a browser profile was copied. This replica continues with a new id. */
  | { readonly kind: "replicaChanged"; readonly replicaId: string }
  /**
   * Another writer had used this replica's id, or the store was restored from a backup. Unsent edits were reissued under a new id
   * (`edits` says how many), and nothing is lost. Undo histories are empty now. List items that these edits created have new ids, and
   * the item objects that you hold stay valid. Create anchors in the reissued text again.
   */
  | { readonly kind: "reissued"; readonly edits: number; readonly replicaId: string }
  /**
   * Another replica has edits with the same ids as unconfirmed local edits, which could not be reissued. The local edits may be lost,
   * or the other replica may have exactly these. `data` is a snapshot with only what they wrote. After the sync, offer the user what is
   * missing.
   */
  | { readonly kind: "contested"; readonly edits: number; readonly data: unknown }
  /** Two replicas wrote different edits under one id and number. All replicas settle on the same one, and the other is lost. */
  | { readonly kind: "duplicateId"; readonly replica: string; readonly counter: number }
  /** The clock of a replica is ahead of the others. Its last-writer-wins values win against theirs. */
  | { readonly kind: "clockSkew"; readonly replica: string; readonly aheadMs: number }
  /** Two replicas had the same edits but different data, because the memory of one was corrupted. It is being repaired. */
  | { readonly kind: "diverged" }
  /** Another replica sent a message that is invalid, or that only a newer version can read. It was dropped. */
  | { readonly kind: "badFrame" }
  /**
   * This package crashed because of a bug in it, and the document was opened again from its store. The last edits are lost if
   * they were not stored yet. Ports that were passed to `connect` directly are closed.
   */
  | { readonly kind: "reopened"; readonly cause: unknown }
  /**
   * This package crashed, and the document is lost: it had no store, its store failed, or it caused one crash after another. All
   * calls throw `POISONED`.
   */
  | { readonly kind: "lost"; readonly cause: unknown }
  /**
   * This replica and another one differ by more than one of them accepts at once. This mostly happens with a new replica and a
   * large document. Nothing has changed, you can go on editing, and it is tried again after ten minutes. Start from `initial`, or
   * split the data into several documents.
   */
  | { readonly kind: "tooLarge" }
  /**
   * The server did not lend an id, for example because it has none left. This replica continues with an id of its own, which
   * permanently adds an entry to the version vector: `status.identity` stays `ephemeral`. It retries on the next link.
   */
  | { readonly kind: "notLent" }
  /**
   * The token of a link allows only reading: the server sends the edits of others, but accepts none from here. Edits made here
   * stay in this document, and are sent over links that accept them.
   */
  | { readonly kind: "readOnly" }
  /**
   * The store lacks edits that it had saved: its end was damaged, or it was restored to an older state. Other replicas send back the
   * edits that they have. A `fileStore` can only detect this until its machine restarts.
   */
  | { readonly kind: "rolledBack" }
  /**
   * The other end of a link does not accept this client (`cause.code` is `UNAUTHORIZED`) or this document. Get a new token, and call
   * `doc.reconnect()`; or close `link`, and connect again. This is reported once, however often the link retries. If `status.deleted`
   * is set, a new token does not help.
   */
  | { readonly kind: "refused"; readonly link: Link; readonly cause: unknown }
  /** The store failed. This document accepts no more edits. */
  | { readonly kind: "storageFailed"; readonly cause: unknown };
