import { CrdtError } from "../base/errors.js";
import { later, randomBytes } from "../base/host.js";
import type { Hub, Port } from "./port.js";

/** The part of `BroadcastChannel` that is used. */
interface Channel {
  postMessage(message: unknown): void;
  onmessage: ((event: { data: unknown }) => void) | null;
  close(): void;
  unref?(): void;
}

declare const BroadcastChannel: new (name: string) => Channel;
declare function addEventListener(type: string, listener: () => void): void;
declare function removeEventListener(type: string, listener: () => void): void;

/** Workers, and programs in Node, may serve several users. */
const isPage = "document" in globalThis;

type Message =
  | { kind: "here" | "hello" | "gone"; from: string; to?: string }
  | { kind: "frame"; from: string; to: string; frame: Uint8Array };

/** The port to a tab that has gone already. */
const ENDED: Port = {
  ordered: true,
  send() {},
  open(receive) {
    receive(null);
    return () => {};
  },
};

/**
 * Syncs all tabs and workers of one origin that have the same document open.
 *
 * All tabs share one channel, and each pair of them has its own link. A new tab announces itself, the others answer within 30
 * milliseconds, and each pair then exchanges what the other side lacks.
 *
 * @throws `PLATFORM` if there is no `BroadcastChannel`.
 */
export function broadcast(): Hub {
  if (!canBroadcast()) throw new CrdtError("PLATFORM", "there is no BroadcastChannel here: link the tabs by messagePort or webSocket");
  const hub: Hub = {
    start(documentId, host) {
      const channel = new BroadcastChannel(`crdt:${documentId}`);
      // Drawn at each start and never kept: a tab may be duplicated with all it keeps.
      const me = randomBytes(12).toHex();
      const others = new Map<string, (frame: Uint8Array | null) => void>();
      /** Those that have announced themselves, and wait for the answer. */
      const arriving = new Set<string>();
      const post = (message: Message) => channel.postMessage(message);

      const meet = (other: string) => {
        if (others.has(other)) return;
        // Until the document opens the port, nothing is missed: what arrives is kept.
        let early: (Uint8Array | null)[] = [];
        others.set(other, (frame) => early.push(frame));
        const port: Port = {
          ordered: true,
          tab: isPage,
          send: (frame) => post({ kind: "frame", from: me, to: other, frame }),
          open(receive) {
            for (const frame of early) receive(frame);
            early = [];
            if (others.has(other)) others.set(other, receive);
            return () => {
              if (others.delete(other)) post({ kind: "gone", from: me, to: other });
            };
          },
        };
        host.port(port);
      };

      const leave = (other: string) => {
        const receive = others.get(other);
        others.delete(other);
        receive?.(null);
      };

      let closed = false;
      channel.onmessage = ({ data }) => {
        const message = data as Message;
        if (closed || message.from === me || (message.to !== undefined && message.to !== me)) return;
        switch (message.kind) {
          case "here":
            arriving.add(message.from);
            // All that are there would answer at once.
            later(() => {
              if (closed || !arriving.delete(message.from)) return;
              post({ kind: "hello", from: me, to: message.from });
              meet(message.from);
            }, Math.random() * 30);
            break;
          case "hello":
            meet(message.from);
            break;
          case "frame":
            // Somebody who was away for long, frozen in the background, goes on as if nothing had been.
            if (others.has(message.from)) others.get(message.from)?.(message.frame);
            else post({ kind: "gone", from: me, to: message.from });
            break;
          case "gone":
            // The document must also hear of a tab that it had no time to meet, as that may have left edits in the store.
            if (message.to === undefined) {
              arriving.delete(message.from);
              if (!others.has(message.from)) host.port(ENDED);
            }
            leave(message.from);
            break;
        }
      };
      const stop = () => {
        if (closed) return;
        closed = true;
        post({ kind: "gone", from: me });
        channel.close();
        if (typeof removeEventListener === "function") {
          removeEventListener("pagehide", hide);
          removeEventListener("pageshow", show);
        }
        for (const other of [...others.keys()]) leave(other);
      };
      // A page that is kept in the back/forward cache comes back as a new arrival.
      let away = false;
      const hide = () => {
        away = true;
        post({ kind: "gone", from: me });
        for (const other of [...others.keys()]) leave(other);
      };
      const arrive = () => post({ kind: "here", from: me });
      // The first showing of a page is no return.
      const show = () => {
        if (away) arrive();
        away = false;
      };
      if (typeof addEventListener === "function") {
        addEventListener("pagehide", hide);
        addEventListener("pageshow", show);
      }
      host.status({ state: "open" });
      arrive();
      return stop;
    },
  };
  made.add(hub.start);
  return hub;
}

/** Whether tabs can be linked here. */
export function canBroadcast(): boolean {
  return typeof BroadcastChannel !== "undefined";
}

/** The functions `start` of all that were made here. A reactive proxy of a hub is another object, with the same function. */
const made = new WeakSet<object>();

/** Whether a link is one of these. */
export function isBroadcast(link: Port | Hub): boolean {
  return made.has((link as Hub).start);
}
