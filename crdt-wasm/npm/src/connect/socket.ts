// A WebSocket of any runtime: how it opens, and how it ends.
import { later } from "../base/host.js";

/** The part of `WebSocket` that is used. */
export interface WebSocketLike {
  binaryType: string;
  readonly bufferedAmount: number;
  /** The subprotocol that the server has chosen. Without it, each document has a socket of its own. */
  readonly protocol?: string | null | undefined;
  /* oxlint-disable typescript/no-explicit-any -- each runtime has its own types of events */
  onopen: ((event: any) => void) | null;
  onmessage: ((event: any) => void) | null;
  onclose: ((event: any) => void) | null;
  onerror?: ((event: any) => void) | null;
  /* oxlint-enable typescript/no-explicit-any */
  send(data: Uint8Array<ArrayBuffer> | string): void;
  close(code?: number, reason?: string): void;
}

export type Ended = (code: number | undefined, cause: unknown) => void;

/** A socket that is not open after this long is given up: some runtimes do not say that it failed. */
const OPEN_MS = 15_000;
/** After an error the runtime may still say with which code the socket was closed, or say nothing more. */
const ERROR_MS = 100;

/** Listens for the end of a socket. Returns how to close it, after which nothing more is heard of it. */
export function watch(socket: WebSocketLike, ended: Ended): () => void {
  let hush = () => {};
  // Browsers say afterwards that it was closed, and with which code. Some runtimes say no more where a connection is refused.
  socket.onerror = (event: { error?: unknown; message?: string }) => {
    hush();
    hush = later(() => ended(undefined, event.error ?? new Error(event.message || "the connection failed")), ERROR_MS);
  };
  socket.onclose = (event: { code?: number; reason?: string; cause?: unknown }) =>
    ended(event.code, event.cause ?? Object.assign(new Error(`closed with ${event.code} ${event.reason ?? ""}`), { reason: event.reason }));
  return () => {
    hush();
    socket.onopen = socket.onmessage = socket.onclose = null;
    // In Node an error that nobody listens to ends the program, and closing what is not open yet is one.
    socket.onerror = () => {};
    socket.close();
  };
}

/** Waits until a new socket is open. Returns how to give it up before that. */
export function handshake(socket: WebSocketLike, opened: (socket: WebSocketLike) => void, failed: Ended): () => void {
  const giveUp = () => {
    hush();
    close();
  };
  const fail: Ended = (code, cause) => {
    giveUp();
    failed(code, cause);
  };
  const hush = later(() => fail(undefined, new Error(`not open after ${OPEN_MS / 1_000} seconds`)), OPEN_MS);
  const close = watch(socket, fail);
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    hush();
    opened(socket);
  };
  return giveUp;
}
