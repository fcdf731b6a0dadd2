import { CrdtError } from "../base/errors.js";
import { later, steady } from "../base/host.js";
import type { Hub, Port } from "../document/port.js";

/** The part of `WebSocket` that is used. */
export interface WebSocketLike {
  binaryType: string;
  readonly bufferedAmount: number;
  onopen: ((event: any) => void) | null;
  onmessage: ((event: any) => void) | null;
  onclose: ((event: any) => void) | null;
  onerror?: ((event: any) => void) | null;
  send(data: Uint8Array<ArrayBuffer> | string): void;
  close(code?: number, reason?: string): void;
}

type Constructor = new (url: string, protocols: string[]) => WebSocketLike;
declare const WebSocket: Constructor | undefined;
declare const process: { cwd(): string; getBuiltinModule?(name: string): any } | undefined;
declare function addEventListener(type: string, listener: () => void): void;
declare function removeEventListener(type: string, listener: () => void): void;
declare const document: { readonly visibilityState: string } | undefined;

/** Options of {@link webSocket}. */
export interface WebSocketOptions {
  /**
   * Opens a socket instead of the platform's `WebSocket`. Node has a `WebSocket` from version 22 on; before that, the package
   * `ws` is used if it is installed. Pass another one like this: `(url, protocols) => new WS(url, protocols)`.
   */
  open?: (url: string, protocols: string[]) => WebSocketLike;
  /**
   * The token that gives access to the document, or a function that gets one for each new socket. It is sent as the first
   * message, because URLs end up in logs.
   */
  token?: string | (() => string | Promise<string>);
}

/** The frames of version 1. */
const PROTOCOLS = ["crdt.v1"];

/** The first pause; each next one is at most twice as long, up to the last. */
const [RETRY_MS, RETRY_MS_MAX] = [250, 30_000];
/** Who refused this document will do so again. */
const REFUSED_MS = 600_000;
/** A link that held for this long was a good one: the pauses start anew. */
const GOOD_MS = 10_000;
/** A socket that is not open after this long is given up: some runtimes do not say that it failed. */
const OPEN_MS = 15_000;
/** After an error the runtime may still say with which code the socket was closed, or say nothing more. */
const ERROR_MS = 100;
/**
 * With nothing heard for this long the socket is doubted: a laptop that slept leaves sockets half open, and pings are not shown to
 * pages. Replicas that are in step speak at least every 10 seconds, and are answered; so does this one at the latest when it
 * wakes, and if that is not answered either the socket is dead.
 */
const [SILENCE_MS, ANSWER_MS] = [45_000, 10_000];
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
 * If the connection breaks, it is opened again after a random pause. The longest pause grows from a quarter of a second to 30
 * seconds. It is opened at once when the browser is online again or the page becomes visible. When the browser goes offline, the
 * socket is closed, and a new one finds out whether the server can still be reached.
 *
 * If the server closes with code 4001, it refuses this client: the link is `refused` with `UNAUTHORIZED`. If `token` is a function,
 * it is asked again after a pause that grows from a second to a minute; otherwise the link stays down until `doc.reconnect()`.
 * A fixed token that has expired (code 4002 before any frame) is `refused`, too.
 * After code 1009 (message too big), shorter messages are sent.
 *
 * @throws `PLATFORM` if there is no `WebSocket`, `open` is not given, and the package `ws` is not installed.
 */
export function webSocket(url: string, options: WebSocketOptions = {}): Hub {
  const open = options.open ?? openOf(findWebSocket());
  return {
    server: true,
    start(_documentId, host) {
      let pauseMax = RETRY_MS;
      let frameMax = FRAME_BYTES;
      let cancel = () => {};
      let end: ((cause?: unknown) => void) | undefined;
      let stopped = false;

      const again = (refused: boolean, cause: unknown) => {
        if (stopped) return;
        const retryMs = refused ? REFUSED_MS : Math.random() * pauseMax;
        pauseMax = Math.min(2 * pauseMax, RETRY_MS_MAX);
        cancel = later(dial, retryMs);
        host.status({ state: "offline", retryMs, cause });
      };

      const dial = () => {
        cancel();
        if (stopped || end) return;
        host.status({ state: "connecting" });
        // A listener may have closed the link over that.
        if (stopped) return;
        let socket: WebSocketLike;
        try {
          socket = open(url, PROTOCOLS);
        } catch (cause) {
          return again(false, cause);
        }
        end = carry(socket, host, options.token, frameMax, (openMs, code, refused, cause, wasAnswered) => {
          end = undefined;
          const isFixed = typeof options.token !== "function";
          if (code === 4001 || (code === 4002 && isFixed && !wasAnswered)) {
            // 4002 may also mean that the rules changed just then, so that token gets another try.
            if (isFixed && code === 4001) stop();
            else if (!stopped) {
              // The server slows down an address that sends many wrong tokens, so these pauses are never short.
              pauseMax = Math.min(4 * pauseMax, RETRY_MS_MAX);
              cancel = later(dial, (1 + Math.random()) * pauseMax);
            }
            const cause = new CrdtError("UNAUTHORIZED", `${url} refused this client`);
            return host.status({ state: "refused", cause });
          }
          if (code === 1009) frameMax = Math.max(frameMax / 4, FRAME_BYTES_MIN);
          if (openMs >= GOOD_MS) pauseMax = RETRY_MS;
          again(refused, cause);
        });
      };

      const now = () => {
        if (typeof document === "undefined" || document.visibilityState === "visible") {
          pauseMax = RETRY_MS;
          dial();
        }
      };
      const offline = () => end?.(new Error("the browser is offline"));
      const events = typeof addEventListener === "function" ? Object.entries({ online: now, visibilitychange: now, pageshow: now, offline }) : [];
      for (const [type, listener] of events) addEventListener(type, listener);
      const stop = () => {
        stopped = true;
        cancel();
        for (const [type, listener] of events) removeEventListener(type, listener);
        end?.();
      };
      dial();
      return stop;
    },
  };
}

/** That of the platform, or of the package `ws`. It is looked up where the program runs, so that no bundler takes it in. */
function findWebSocket(): Constructor {
  if (typeof WebSocket !== "undefined") return WebSocket;
  try {
    if (typeof process === "undefined") throw new Error("this is not Node");
    return process.getBuiltinModule?.("node:module").createRequire(`${process.cwd()}/`)("ws");
  } catch (cause) {
    const message = "there is no WebSocket here: install the package ws, or pass { open: (url, protocols) => new WS(url, protocols) }";
    throw new CrdtError("PLATFORM", message, { cause });
  }
}

function openOf(Socket: Constructor): (url: string, protocols: string[]) => WebSocketLike {
  return (url, protocols) => new Socket(url, protocols);
}

/** One socket from opening to closing, as a port. Returns how to close it. */
function carry(
  socket: WebSocketLike,
  host: { port(port: Port): void; status(status: { state: "open" }): void },
  token: WebSocketOptions["token"],
  frameMax: number,
  closed: (openMs: number, code: number | undefined, refused: boolean, cause: unknown, wasAnswered: boolean) => void,
): (cause?: unknown) => void {
  socket.binaryType = "arraybuffer";
  let receive: ((frame: Uint8Array | null) => void) | undefined;
  let opened: number | undefined;
  let hush = () => {};
  let over = false;
  let wasAnswered = false;
  const end = (code?: number, cause?: unknown, refused = false) => {
    if (over) return;
    over = true;
    hush();
    socket.onopen = socket.onmessage = socket.onclose = null;
    // In Node an error that nobody listens to ends the program, and closing what is not open yet is one.
    socket.onerror = () => {};
    socket.close();
    receive?.(null);
    closed(opened === undefined ? 0 : Date.now() - opened, code, refused, cause, wasAnswered);
  };
  // A timer for each message would cost more than what it says: this is when something was heard last, and when all has arrived that was
  // sent. What is sent into a silence does not prolong it.
  let [heardMs, arrivedMs] = [0, 0];
  const listen = (forMs: number) => {
    hush();
    hush = later(() => {
      const leftMs = SILENCE_MS - (steady() - Math.max(heardMs, arrivedMs));
      if (leftMs > 1) return listen(leftMs);
      const doubtedMs = heardMs;
      hush = later(() => {
        if (heardMs === doubtedMs) end(undefined, new Error("the server does not answer"));
        else listen(SILENCE_MS);
      }, ANSWER_MS);
    }, forMs);
  };
  hush = later(() => end(undefined, new Error(`not open after ${OPEN_MS / 1_000} seconds`)), OPEN_MS);
  // Browsers say afterwards that it was closed, and with which code. Node 22 says no more where a connection is refused.
  socket.onerror = (event: { error?: unknown; message?: string }) => {
    hush();
    hush = later(() => end(undefined, event.error ?? new Error(event.message || "the connection failed")), ERROR_MS);
  };
  socket.onclose = (event: { code?: number; reason?: string }) =>
    end(event.code, new Error(`closed with ${event.code} ${event.reason ?? ""}`));
  socket.onmessage = ({ data }: { data: unknown }) => {
    heardMs = steady();
    wasAnswered = true;
    if (data instanceof ArrayBuffer) receive?.(new Uint8Array(data));
  };
  const port: Port = {
    ordered: true,
    server: true,
    frameMax,
    get buffered() {
      return socket.bufferedAmount;
    },
    send(frame) {
      if (over) return;
      arrivedMs = Math.max(heardMs, arrivedMs) + frame.length * BYTE_MS;
      socket.send(frame);
    },
    open(onFrame) {
      receive = onFrame;
      return (refused) => end(undefined, undefined, refused);
    },
  };
  socket.onopen = async () => {
    opened = Date.now();
    heardMs = steady();
    listen(SILENCE_MS);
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
  return (cause) => end(undefined, cause);
}
