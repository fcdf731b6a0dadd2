import type { Bytes } from "../base/bytes.js";

/** One end of a connection to another replica. You can write one for anything that carries bytes. A *frame* is one message. */
export interface Port {
  /**
   * Whether every frame arrives exactly once and in order until the connection breaks, as on a WebSocket or a MessagePort. If
   * `false`, frames may be lost, repeated and reordered, and have at most 1,200 bytes.
   *
   * If this is `true` and the connection loses or reorders frames anyway, no edits are lost, but the link breaks and must be reopened.
   */
  readonly ordered: boolean;
  /** Sends one frame. Must not throw: if a frame cannot be sent, drop it or close the connection. */
  send(frame: Bytes): void;
  /**
   * Starts receiving: calls `receive` with each frame that arrives, and with `null` once when the connection is closed.
   * @returns a function that closes this end. Its argument is `true` if the other end has another document or protocol, so that
   * it is no use to try again soon.
   */
  open(receive: (frame: Uint8Array | null) => void): (refused?: boolean) => void;
  /**
   * Whether the other end is a permanent server. A browser client that cannot store a replica id borrows one from it, and returns the
   * id when it closes. The server also forwards the client's requests to the voters, and is trusted to report their answers. Such a
   * port must deliver frames from the event loop, as a socket does.
   */
  readonly server?: boolean;
  /** Whether the other end is another tab of the same user. Sessions are shared with it, and its edits count in `status.unacked`. */
  readonly tab?: boolean;
  /**
   * How many bytes wait to be sent. Above 1 MiB the document stops sending until only 256 KiB are left. Edits made in between are
   * then sent together.
   */
  readonly buffered?: number;
  /** The longest frame that this connection can carry, in bytes, if less than 1 MiB. Read once, when the port is opened. */
  readonly frameMax?: number;
  /** @internal Whether `frameMax` is only the preferred size, so that what cannot be split may be longer. */
  readonly takesLonger?: boolean;
  /** @internal A port with this watches its connection, and says now and then that it is alive. A quiet document stays silent there. */
  readonly onAlive?: ((listener: () => void) => void) | undefined;
  /** @internal Gets a function that says whether the other end owes an acknowledgement, and one that makes it speak. */
  readonly onWatch?: (isWaiting: () => boolean, probe?: () => void) => void;
}

/** A source of connections that come and go, such as tabs on a channel or connections to a server. */
export interface Hub {
  /** Whether its ports lead to a server; see {@link Port.server}. With this, `status.server` is right before the first port is there. */
  readonly server?: boolean;
  /**
   * Starts looking for other replicas of the document, and reports each connection and the state of the medium to `host`.
   * @returns a function that stops this and closes all connections that it made.
   */
  start(documentId: string, host: HubHost): () => void;
}

/** The callbacks through which a {@link Hub} reports to its document. */
export interface HubHost {
  /** Reports a new connection. */
  port(port: Port): void;
  /** Reports the state of the medium, if it is known. */
  status(status: HubStatus): void;
}

/** The connection state of a hub. */
export type HubStatus =
  | { readonly state: "connecting" }
  | { readonly state: "open" }
  | { readonly state: "offline"; /** In how many milliseconds it is tried again. */ readonly retryMs: number; readonly cause?: unknown }
  | { readonly state: "refused"; readonly cause: unknown };

/** @internal A relay says this with the code of a wrong token. */
export const DELETED = "this document was deleted";

/** @internal The text with which a server has closed a connection, from the `cause` of a status. */
export const reasonOf = (cause: unknown): string | undefined => (cause as { reason?: string } | undefined)?.reason || undefined;

/** Whether this is a {@link Hub}. */
export function isHub(link: Port | Hub): link is Hub {
  return "start" in link;
}
