// A shared socket: where a packet goes, and whose turn it is.
import { isBuffer } from "../base/foreign.js";
import { utf8 } from "../base/bytes.js";
import { attempt, steady } from "../base/host.js";
import { Channel, HEAD_BYTES, OPEN, PING, PONG, SMALL_BYTES } from "./channel.js";
import { Flight } from "./flight.js";
import { watch, type WebSocketLike } from "./socket.js";
import { OVERDUE_MS, Watchdog } from "./watchdog.js";

const NAME_BYTES_MAX = 2 << 10;
/**
 * After this silence the server is pinged, as some proxies wait only 30 seconds. After something was sent, and while an
 * edit is unacknowledged, it is pinged much sooner. Pieces are so short that a slow line still brings one in time.
 */
const SILENCE_MS = 25_000;
/** Channels are told no more often that the server is there. */
const ALIVE_MS = 10_000;

/** It closes its socket with the last channel. */
export class Mux {
  readonly #socket: WebSocketLike;
  readonly #close: () => void;
  readonly #channels = new Map<number, Channel>();
  /** Large transfers, in the order of their turns. */
  readonly #large = new Set<Channel>();
  readonly #flight = new Flight();
  #newest = 0;
  #isOpen = true;
  #heardMs = steady();
  #toldMs = steady();
  #silenceMs = SILENCE_MS;
  readonly #watchdog = new Watchdog(
    () => this.#heardMs + this.#silenceMs - steady(),
    (code, cause) => this.end(code, cause),
    () => {
      this.#silenceMs = [...this.#channels.values()].some((channel) => channel.isWaiting()) ? OVERDUE_MS : SILENCE_MS;
      this.#ping(0);
    },
  );

  constructor(socket: WebSocketLike) {
    this.#socket = socket;
    this.#close = watch(socket, (code, cause) => this.end(code, cause));
    socket.onmessage = ({ data }: { data: unknown }) => {
      this.#heardMs = steady();
      this.#watchdog.heard();
      if (!this.#receive(data)) this.end(1_002, new Error("the server sent a message that is invalid in crdt.mux.v1"));
      if (this.#heardMs - this.#toldMs < ALIVE_MS) return;
      this.#toldMs = this.#heardMs;
      for (const channel of this.#channels.values()) channel.onalive();
    };
    this.#watchdog.look();
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  open(documentId: string): Channel {
    const number = ++this.#newest;
    const channel: Channel = new Channel({
      send: (kind, body) => this.#send(kind, number, body),
      wantsTurn: () => {
        while (channel.isUrgent && channel.canSend) {
          // One that closes may send much. The pongs show that it is arriving.
          const bytes = channel.turn();
          if (bytes > 2 * SMALL_BYTES) this.#ping(bytes);
        }
        if (channel.canSend) this.#large.add(channel);
        this.#takeTurns();
      },
      leave: () => {
        this.#channels.delete(number);
        if (this.#channels.size === 0) this.end(undefined, undefined);
      },
    });
    this.#channels.set(number, channel);
    const name = utf8(documentId);
    this.#send(OPEN, number, name.length <= NAME_BYTES_MAX ? [0, ...name] : [0]);
    return channel;
  }

  /** Closes the socket, and ends all channels. */
  end(code: number | undefined, cause: unknown): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#watchdog.stop();
    this.#close();
    for (const channel of this.#channels.values()) channel.end({ code, cause });
  }

  #send(kind: number, number: number, body: ArrayLike<number> = []): void {
    const packet = new Uint8Array(HEAD_BYTES + body.length);
    packet.set([kind, number, number >> 8, number >> 16, number >> 24]);
    packet.set(body, HEAD_BYTES);
    if (number > 0) this.#silenceMs = OVERDUE_MS;
    // A socket that throws is closing, and is about to say so.
    if (this.#isOpen) attempt(() => this.#socket.send(packet));
  }

  #takeTurns(): void {
    for (const channel of this.#large) {
      if (!this.#flight.hasRoom) return;
      this.#large.delete(channel);
      if (channel.canSend) this.#ping(channel.turn());
      if (channel.canSend) this.#large.add(channel);
    }
  }

  #ping(behindBytes: number): void {
    this.#flight.ping(behindBytes, steady());
    this.#send(PING, 0);
  }

  /** Returns whether the packet keeps the rules. */
  #receive(data: unknown): boolean {
    if (!isBuffer(data) || data.byteLength < HEAD_BYTES) return false;
    const head = new DataView(data);
    const [kind, number, body] = [head.getUint8(0), head.getUint32(1, true), new Uint8Array(data, HEAD_BYTES)];
    // A packet may have crossed the one that closed its channel.
    if (number > 0) return this.#channels.get(number)?.receive(kind, body) ?? number <= this.#newest;
    if (kind === PING) this.#send(PONG, 0);
    else if (kind === PONG && this.#flight.pong(this.#heardMs)) this.#takeTurns();
    else return false;
    return body.length === 0;
  }
}
