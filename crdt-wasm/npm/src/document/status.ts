import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import type { Deferred } from "../base/deferred.js";
import { type Field, START_SNAPSHOT } from "../base/field.js";
import { soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { Within } from "../calls/level.js";

/** Whether a document is stored and synced. */
export interface Status {
  /**
   * The best state of all links, those to other tabs too. `synced`: both ends had the same data, and new edits are sent at once. To
   * tell users whether their work is safe, use {@link server}.
   */
  readonly link: "offline" | "connecting" | "syncing" | "synced";
  /**
   * The best state of the links to servers, such as a `webSocket`.
   *
   * * `none`: the document has no such link.
   * * `refused`: the server does not accept this client or this document. A notice says why, and `doc.reconnect()` tries again.
   * * `offline`, `connecting`: the server is not connected, and the link keeps retrying.
   * * `syncing`: it is reached, and edits are on their way.
   * * `synced`: both had the same data, and `unacked` is 0.
   */
  readonly server: "none" | "refused" | "offline" | "connecting" | "syncing" | "synced";
  /**
   * Whether edits are stored. `memory`: the document has no store. `saved`: all local edits are stored, though the latest ones from a
   * server may not be yet.
   */
  readonly storage: "memory" | "saving" | "saved" | "failed";
  /**
   * Where the id of this replica comes from.
   *
   * * `stored`: from the store. Whoever opens the document next uses it again, unless the store may be an older copy.
   * * `home`: lent by a server. The client returns it when its tab closes or the document is disposed.
   * * `ephemeral`: made for this object and never used again. Each such id that edits makes the version of the document longer by
   *   one entry.
   */
  readonly identity: "stored" | "home" | "ephemeral";
  /** Number of edits made here that are not stored yet. */
  readonly unsaved: number;
  /**
   * Number of edits made here or in other tabs, also before a reload, that no other permanent replica (a server or a file store) is
   * known to have stored. They may exist only on this device.
   */
  readonly unacked: number;
  /** When both ends of a link last had the same data, in milliseconds since 1970; `null` if never. */
  readonly lastSyncedMs: number | null;
  /**
   * The progress of a sync of more than 2 MiB; absent otherwise. It counts entries: values, and characters of texts. A download appears
   * in the document all at once, when it is complete.
   */
  readonly transfer?: { readonly direction: "download" | "upload"; readonly done: number; readonly total: number };
  /**
   * Present while a server refuses local edits because the document would have `bytes` or more. The edits are kept and count as
   * `unacked`. They are accepted automatically once they fit, or delete as much as they add. The edits of others still arrive.
   */
  readonly overQuota?: { readonly bytes: number; readonly bytesMax: number };
  /**
   * The reason that a server gave for closing the link, such as which limit was reached. It is present until the server is reached
   * again. It is meant for people and logs, and may change between releases of the relay.
   */
  readonly reason?: string;
  /** Present if the server has deleted the document permanently. Then `server` is `refused`, whatever the token. The local data stays. */
  readonly deleted?: true;
}

/** How it stands before anything is known: what a server draws, and a page until it is hydrated. */
const START: Status = Object.freeze({
  link: "offline",
  server: "none",
  storage: "memory",
  identity: "ephemeral",
  unsaved: 0,
  unacked: 0,
  lastSyncedMs: null,
});

/** A field that is told to look again, and tells only what differs. */
export class StatusField implements Pick<Field<Status>, "snapshot" | "subscribe"> {
  #last = START;
  /** What listeners know. */
  #told = START;
  #late = false;
  #isDue = false;
  readonly #look: () => Status;
  readonly #listeners = new Listeners<[]>();

  constructor(
    look: () => Status,
    readonly deferred: Deferred,
  ) {
    this.#look = look;
  }

  readonly [START_SNAPSHOT] = (): Status => START;

  /** Who reads may be drawing: what nobody was told yet is told after that. */
  readonly snapshot = (): Status => {
    this.#refresh();
    if (this.#last !== this.#told && !this.#late && !this.#listeners.empty) {
      this.#late = true;
      soon(() => {
        this.#late = false;
        this.update();
      });
    }
    return this.#last;
  };

  readonly subscribe = (listener: () => void): (() => void) => {
    // Earlier listeners may still have to hear of what was read last.
    if (this.#listeners.empty) {
      this.#refresh();
      this.#told = this.#last;
    }
    return this.#listeners.add(listener);
  };

  #refresh(): void {
    const next = this.#look();
    const names = [...Object.keys(next), "transfer", "overQuota", "reason"] as (keyof Status)[];
    if (names.some((name) => next[name] !== this.#last[name])) this.#last = Object.freeze(next);
  }

  /** Something may differ. It is asked for often, and looked at where somebody listens. */
  update(): void {
    if (this.#listeners.empty || this.#isDue) return;
    this.#isDue = true;
    this.deferred.add(() => this.#tell());
  }

  #tell(): void {
    this.#isDue = false;
    this.#refresh();
    if (this.#last === this.#told) return;
    this.#told = this.#last;
    this.#listeners.emit();
  }
}

keepUnwrapped(StatusField.prototype, "Field");

/** @internal */
export const SYNC_WAIT: Within = { within: 30_000 };

/** @internal @throws if it is no use to wait. */
export function isSynced({ server, reason }: { readonly server: string; readonly reason?: string }): boolean {
  if (server === "none") throw new CrdtError("UNAVAILABLE", "whenSynced needs a link to a server, or the option server of openDocuments");
  if (server === "refused") throw new CrdtError("UNAUTHORIZED", reason ?? "the server has refused this client");
  return server === "synced";
}
