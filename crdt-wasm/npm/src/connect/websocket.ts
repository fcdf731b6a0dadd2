import { CrdtError } from "../base/errors.js";
import { isBuffer } from "../base/foreign.js";
import { later, steady } from "../base/host.js";
import { DELETED, type Hub, type Port, reasonOf } from "../document/port.js";
import { Channel } from "./channel.js";
import { type Call, Dialer } from "./dialer.js";
import { watch, type WebSocketLike } from "./socket.js";
import { OVERDUE_MS, Watchdog } from "./watchdog.js";

export type { WebSocketLike };

type Constructor = new (url: string, protocols: string[]) => WebSocketLike;
declare const WebSocket: Constructor | undefined;
declare function addEventListener(type: string, listener: () => void): void;
declare function removeEventListener(type: string, listener: () => void): void;
declare const document: { readonly visibilityState: string } | undefined;

/** Options of {@link webSocket}. */
export interface WebSocketOptions {
  /**
   * Opens a socket instead of the platform's `WebSocket`. For example, that of the package `ws` can send headers:
   * `(url, protocols) => new WS(url, protocols, { headers })`.
   */
  open?: (url: string, protocols: string[]) => WebSocketLike;
  /**
   * The token that gives access to the document, or a function that gets one for each connection. It is sent as the first
   * message, because URLs end up in logs.
   */
  token?: string | (() => string | Promise<string>);
  /**
   * Whether documents with the same URL and the same `open` share one socket, if the server can do that. Turn it off if a proxy
   * has to see a handshake for each document, for example to check a cookie. Default: `true`, unless `open` is given, which may add
   * other credentials each time.
   */
  share?: boolean;
}

/** The first pause; each next one is at most twice as long, up to the last. */
const [RETRY_MS, RETRY_MS_MAX] = [250, 30_000];
/** The longest pause while the service is down, so that clients are back soon after it. */
const OUTAGE_MS_MAX = 5_000;
/** Who refused this document will do so again. */
const REFUSED_MS = 600_000;
/** A link that held for this long was a good one: the pauses start anew. */
const GOOD_MS = 10_000;
/**
 * With nothing heard for this long the socket is doubted: a laptop that slept leaves sockets half open, and pings are not shown to
 * pages. A replica with several links may leave one quiet for that long. So it opens a repair there, and if that is not answered
 * either, the socket is dead. One that owes an acknowledgement is doubted much sooner.
 */
const SILENCE_MS = 45_000;
/** An answer comes after all that was sent before it. So long may the slowest line take for a byte: it brings 1 KiB a second. */
const BYTE_MS = 1_000 / (1 << 10);
/**
 * A page hears of a frame only when all of it is there, so frames are short enough that the slowest line brings one before it is doubted. Where
 * something between the ends found one too long (1009), they are a quarter as long each time, down to this.
 */
const [FRAME_BYTES, FRAME_BYTES_MIN] = [32 << 10, 4 << 10];

/**
 * Syncs with a server: `crdt-relay`, which holds any number of documents, or your own program in Rust. Each message is one frame.
 * If there is a token, it is sent first, as text.
 *
 * All documents at one relay share a socket. Each has its own token and status, and a large one does not hold up the others.
 *
 * If the connection breaks, it retries after a random delay. The longest delay grows from a quarter of a second to 5 seconds, or to 30
 * if the client is at fault or over a limit. If the server leaves an edit unanswered for 13 seconds, the connection counts as broken.
 * It retries at once when the browser is online again or the tab becomes visible. When the browser goes offline, the socket is closed,
 * and a new one finds out whether the server can still be reached.
 *
 * If the server closes with code 4001, it refuses this client: the link is `refused` with `UNAUTHORIZED`. If `token` is a function,
 * it is asked again after a pause that grows from a second to a minute; otherwise the link stays down until `doc.reconnect()`.
 * It also stays down if the document was deleted: see `status.deleted`. The text of each close is in `status.reason`.
 * A fixed token that has expired (code 4002 before any frame) is `refused`, too.
 * After code 1009 (message too big), shorter messages are sent.
 *
 * @throws `PLATFORM` if there is no `WebSocket`, and `open` is not given.
 */
export function webSocket(url: string, options: WebSocketOptions = {}): Hub {
  const maker = options.open ?? platformWebSocket();
  const make = options.open ?? openOf(maker as Constructor);
  const open = (protocols: string[]) => make(url, protocols);
  const dialer = (options.share ?? !options.open) ? Dialer.of(maker, url, open) : new Dialer(open, false);
  return {
    server: true,
    start(documentId, host) {
      let pauseMax = RETRY_MS;
      let frameMax = FRAME_BYTES;
      let cancel = () => {};
      let end: ((cause?: unknown) => void) | undefined;
      let stopped = false;
      let wasReached = true;

      const again = (code: number | undefined, refused: boolean, cause: unknown) => {
        if (stopped) return;
        const isOutage = !refused && cause !== undefined && (code === undefined || code === 1001 || code === 1006);
        const isLasting = code === 1002 || /too many/.test(String(cause));
        const longestMs = isLasting ? pauseMax : Math.min(pauseMax, OUTAGE_MS_MAX);
        const retryMs = refused ? REFUSED_MS : (isOutage ? dialer.sleep(dial) : Math.random()) * longestMs;
        pauseMax = Math.min(2 * pauseMax, RETRY_MS_MAX);
        cancel = later(dial, retryMs);
        host.status({ state: "offline", retryMs, cause });
      };

      const dial = () => {
        cancel();
        dialer.wake(dial);
        if (stopped || end) return;
        host.status({ state: "connecting" });
        // A listener may have closed the link over that.
        if (stopped) return;
        const closed: Closed = (openMs, code, refused, cause, wasAnswered) => {
          end = undefined;
          const isFixed = typeof options.token !== "function";
          if (code === 4001 || (code === 4002 && isFixed && !wasAnswered)) {
            const reason = reasonOf(cause);
            // 4002 may also mean that the rules changed just then, so that token gets another try.
            if (code === 4001 && (isFixed || reason === DELETED)) stop();
            else if (!stopped) {
              // The server slows down an address that sends many wrong tokens, so these pauses are never short.
              pauseMax = Math.min(4 * pauseMax, RETRY_MS_MAX);
              cancel = later(dial, (1 + Math.random()) * pauseMax);
            }
            const refusal = new CrdtError("UNAUTHORIZED", `${url} refused this client: check its token and documentId`, { cause });
            return host.status({ state: "refused", cause: Object.assign(refusal, { reason }) });
          }
          if (code === 1009) frameMax = Math.max(frameMax / 4, FRAME_BYTES_MIN);
          if (openMs >= GOOD_MS) pauseMax = RETRY_MS;
          again(code, refused, cause);
        };
        // The token is fetched during the handshake. In an outage it waits for that, so that failed attempts cost no requests.
        const token = wasReached ? prefetch(options.token, () => !stopped) : options.token;
        wasReached = false;
        const call: Call = {
          documentId,
          opened(socket) {
            wasReached = true;
            const carried = carry(socket, host, token, frameMax, closed);
            end = carried.end;
            void carried.begin();
          },
          failed: (code, cause) => closed(0, code, false, cause, false),
        };
        end = (cause) => {
          dialer.hangUp(call);
          call.failed(undefined, cause);
        };
        dialer.call(call);
      };

      const now = () => {
        if (typeof document === "undefined" || document.visibilityState === "visible") {
          pauseMax = RETRY_MS;
          dial();
        }
      };
      const offline = () => {
        const cause = new Error("the browser is offline");
        end?.(cause);
        dialer.cut(cause);
      };
      const events = typeof addEventListener === "function" ? Object.entries({ online: now, visibilitychange: now, pageshow: now, offline }) : [];
      for (const [type, listener] of events) addEventListener(type, listener);
      const stop = () => {
        stopped = true;
        cancel();
        dialer.wake(dial);
        for (const [type, listener] of events) removeEventListener(type, listener);
        end?.();
      };
      dial();
      return stop;
    },
  };
}

function platformWebSocket(): Constructor {
  if (typeof WebSocket !== "undefined") return WebSocket;
  throw new CrdtError("PLATFORM", "there is no WebSocket here: pass { open: (url, protocols) => socket } to webSocket");
}

function openOf(Socket: Constructor): (url: string, protocols: string[]) => WebSocketLike {
  return (url, protocols) => new Socket(url, protocols);
}

/** Asks for the token as soon as the caller has returned. A failure is reported only if the socket opens. */
function prefetch(token: WebSocketOptions["token"], isWanted: () => boolean): WebSocketOptions["token"] {
  if (typeof token !== "function") return token;
  let fetched: string | Promise<string> | undefined;
  const fetchOnce = () => (fetched ??= token());
  Promise.resolve()
    .then(() => (isWanted() ? fetchOnce() : undefined))
    .catch(() => {});
  return fetchOnce;
}

type Closed = (openMs: number, code: number | undefined, refused: boolean, cause: unknown, wasAnswered: boolean) => void;

/** An open socket or channel, as a port. */
function carry(
  socket: WebSocketLike,
  host: { port(port: Port): void; status(status: { state: "open" }): void },
  token: WebSocketOptions["token"],
  frameMax: number,
  closed: Closed,
): { begin(): Promise<void>; end(cause?: unknown): void } {
  let receive: ((frame: Uint8Array | null) => void) | undefined;
  const opened = Date.now();
  let over = false;
  let wasAnswered = false;
  const end = (code?: number, cause?: unknown, refused = false) => {
    if (over) return;
    over = true;
    watchdog.stop();
    close();
    receive?.(null);
    closed(Date.now() - opened, code, refused, cause, wasAnswered);
  };
  // When something was heard last, and when all has arrived that was sent. What is sent into a silence does not prolong it.
  let [heardMs, arrivedMs] = [0, 0];
  // What the slowest line takes for all that was sent since nothing was unacknowledged, and for one more frame like the last.
  let [sentMs, frameMs] = [0, 0];
  let isWaiting = () => false;
  let probe: (() => void) | undefined;
  const watchdog = new Watchdog(() => {
    const silentMs = Math.max(heardMs, arrivedMs) + SILENCE_MS;
    if (isWaiting()) return Math.min(silentMs, heardMs + sentMs + frameMs + OVERDUE_MS) - steady();
    sentMs = 0;
    return silentMs - steady();
  }, end, () => isWaiting() || probe?.());
  const close = watch(socket, end);
  socket.onmessage = ({ data }: { data: unknown }) => {
    heardMs = steady();
    watchdog.heard();
    wasAnswered = true;
    if (!isBuffer(data)) return;
    frameMs = data.byteLength * BYTE_MS;
    receive?.(new Uint8Array(data));
  };
  const port: Port = {
    ordered: true,
    server: true,
    frameMax,
    takesLonger: frameMax === FRAME_BYTES,
    onWatch: (asked, speak) => (socket instanceof Channel ? (socket.isWaiting = asked) : ([isWaiting, probe] = [asked, speak])),
    onAlive: socket instanceof Channel ? (listener) => (socket.onalive = listener) : undefined,
    get buffered() {
      return socket.bufferedAmount;
    },
    send(frame) {
      if (over) return;
      arrivedMs = Math.max(heardMs, arrivedMs) + frame.length * BYTE_MS;
      sentMs += frame.length * BYTE_MS;
      socket.send(frame);
    },
    open(onFrame) {
      receive = onFrame;
      return (refused) => end(undefined, undefined, refused);
    },
  };
  const begin = async () => {
    heardMs = steady();
    // A shared socket listens for all its channels.
    if (!port.onAlive) watchdog.look();
    try {
      const word = typeof token === "function" ? await token() : token;
      if (over) return;
      if (word !== undefined) socket.send(word);
    } catch (cause) {
      return end(undefined, cause);
    }
    host.status({ state: "open" });
    if (!over) host.port(port);
  };
  return { begin, end: (cause) => end(undefined, cause) };
}
