import { isBytes } from "../base/bytes.js";
import type { Port } from "../document/port.js";

/** The part of `MessagePort` that is used. It can be a port in a window, a worker or Node, or a worker itself. */
export interface MessagePortLike {
  postMessage(message: unknown): void;
  addEventListener(type: string, listener: (event: any) => void): void;
  removeEventListener(type: string, listener: (event: any) => void): void;
  start?(): void;
  close?(): void;
}

/**
 * Syncs with another thread or frame: a worker that has the document open, an iframe, or the other end of a `MessageChannel`.
 *
 * Messages arrive in order. Some engines do not report that the other end is gone. Until they do, they keep in memory what is
 * sent.
 */
export function messagePort(port: MessagePortLike): Port {
  return {
    ordered: true,
    send(frame) {
      port.postMessage(frame);
    },
    open(receive) {
      const message = ({ data }: { data: unknown }) => {
        if (data === null || isBytes(data)) receive(data);
      };
      const closed = () => receive(null);
      port.addEventListener("message", message);
      port.addEventListener("close", closed);
      // Ports that got a listener in this way hold messages back until they are started.
      port.start?.();
      return () => {
        port.removeEventListener("message", message);
        port.removeEventListener("close", closed);
        // Where the other end is not told by the engine, it is told by this.
        port.postMessage(null);
        port.close?.();
      };
    },
  };
}
