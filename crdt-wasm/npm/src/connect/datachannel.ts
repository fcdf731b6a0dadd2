import { isBuffer } from "../base/foreign.js";
import type { Port } from "../document/port.js";

/** The part of `RTCDataChannel` that is used. */
export interface DataChannelLike {
  binaryType: string;
  readonly readyState: string;
  readonly ordered: boolean;
  readonly maxRetransmits: number | null;
  readonly maxPacketLifeTime: number | null;
  readonly bufferedAmount: number;
  addEventListener(type: string, listener: (event: any) => void): void;
  removeEventListener(type: string, listener: (event: any) => void): void;
  send(data: Uint8Array<ArrayBuffer>): void;
  close(): void;
}

/**
 * Syncs over a WebRTC data channel, directly between two browsers. Your application sets up the connection. When the channel is
 * open, pass it to this function at both ends.
 *
 * ```ts
 * channel.onopen = () => connect(doc, dataChannel(channel));
 * ```
 * A channel made with `{ ordered: false, maxRetransmits: 0 }` does not wait for lost messages: other edits arrive without delay,
 * and the missing ones are requested again. An edit above 1,200 bytes is sent in pieces.
 * If one of them is lost, all are sent again, so long values are slow on a bad line.
 */
export function dataChannel(channel: DataChannelLike): Port {
  channel.binaryType = "arraybuffer";
  return {
    ordered: channel.ordered && channel.maxRetransmits === null && channel.maxPacketLifeTime === null,
    get buffered() {
      return channel.bufferedAmount;
    },
    send(frame) {
      // What is sent to one who is gone is lost, as it is on the way.
      if (channel.readyState === "open") channel.send(frame);
    },
    open(receive) {
      const message = ({ data }: { data: unknown }) => {
        if (isBuffer(data)) receive(new Uint8Array(data));
      };
      const closed = () => receive(null);
      channel.addEventListener("message", message);
      channel.addEventListener("close", closed);
      return () => {
        channel.removeEventListener("message", message);
        channel.removeEventListener("close", closed);
        channel.close();
      };
    },
  };
}
