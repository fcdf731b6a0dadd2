// Gets each document a connection to one server: a channel of the socket that they share, or else a socket of its own.
import { soon } from "../base/host.js";
import { Mux } from "./mux.js";
import { type Ended, handshake, watch, type WebSocketLike } from "./socket.js";

const [PLAIN, SHARED] = ["crdt.v1", "crdt.mux.v1"];
/** URLs may differ for each document, so not all are remembered. */
const DIALERS_MAX = 256;

export interface Call {
  readonly documentId: string;
  opened(socket: WebSocketLike): void;
  readonly failed: Ended;
}

type Open = (protocols: string[]) => WebSocketLike;

const dialers = new WeakMap<object, Map<string, Dialer>>();

export class Dialer {
  /** The one for a URL. Sockets of different makers are not shared, as they may carry different credentials. */
  static of(maker: object, url: string, open: Open): Dialer {
    const known = dialers.get(maker) ?? new Map<string, Dialer>();
    const dialer = known.get(url) ?? new Dialer(open, true);
    known.delete(url);
    dialers.set(maker, known.set(url, dialer));
    if (known.size > DIALERS_MAX) known.delete(known.keys().next().value!);
    return dialer;
  }

  readonly #sleepers = new Set<() => void>();
  #jitter = 0;
  readonly #open: Open;
  readonly #shares: boolean;
  #mux: Mux | undefined;
  /** Those that wait for the handshake that shows what the server can do, and how to give that up. */
  readonly #waiting = new Set<Call>();
  #giveUp: (() => void) | undefined;
  /** The others that have no answer yet, and how to give each up. */
  readonly #pending = new Map<Call, () => void>();
  /**
   * Some servers fail a handshake that offers two subprotocols, and a page can't tell that from an outage. So until an offer is
   * taken, every other attempt leaves it out. If that one succeeds, the offer gets a last try.
   */
  #offer: "untried" | "failed" | "taken" = "untried";

  constructor(open: Open, shares: boolean) {
    this.#open = open;
    this.#shares = shares;
  }

  /** Answers the call once, unless it is hung up before. */
  call(call: Call): void {
    if (!this.#shares) return this.#dialAlone(call);
    if (this.#mux?.isOpen) {
      // As with a socket of its own, the link does not come up inside `connect`.
      this.#pending.set(call, () => {});
      return soon(() => this.#pending.delete(call) && this.#join(call));
    }
    this.#waiting.add(call);
    if (!this.#giveUp) this.#probe(false);
  }

  hangUp(call: Call): void {
    this.#pending.get(call)?.();
    this.#pending.delete(call);
    if (!this.#waiting.delete(call) || this.#waiting.size > 0) return;
    this.#giveUp?.();
    this.#giveUp = undefined;
  }

  /**
   * Documents that have lost the server all call `again` when one does, as browsers delay each attempt by the failures before it.
   * Returns the random share of the longest pause that they wait.
   */
  sleep(again: () => void): number {
    if (!this.#shares || this.#sleepers.size === 0 || this.#mux?.isOpen) this.#jitter = Math.random();
    this.#sleepers.add(again);
    return this.#jitter;
  }

  wake(again: () => void): void {
    this.#sleepers.delete(again);
  }

  /** Closes the shared socket. */
  cut(cause: unknown): void {
    this.#mux?.end(undefined, cause);
  }

  #join(call: Call): void {
    if (this.#mux?.isOpen) call.opened(this.#mux.open(call.documentId));
    else this.call(call);
  }

  /** `isUp`: the server has just taken a handshake without the offer. */
  #probe(isUp: boolean): void {
    const offers = this.#offer !== "failed";
    const opened = (socket: WebSocketLike) => {
      this.#offer = offers ? "taken" : "untried";
      if (!offers) {
        watch(socket, () => {})();
        return this.#probe(true);
      }
      if (socket.protocol === SHARED) {
        this.#mux = new Mux(socket);
        return this.#answer((call) => this.#join(call));
      }
      const [first] = this.#waiting;
      this.#waiting.delete(first!);
      first!.opened(socket);
      this.#answer((call) => this.#dialAlone(call));
    };
    const failed: Ended = (code, cause) => {
      if (this.#offer !== "taken") this.#offer = offers ? "failed" : "untried";
      this.#answer((call) => (isUp ? this.#dialAlone(call) : call.failed(code, cause)));
    };
    // A server that knows neither mostly takes the first.
    this.#dial(offers ? [PLAIN, SHARED] : [PLAIN], { opened, failed }, (giveUp) => (this.#giveUp = giveUp));
    for (const again of this.#sleepers) if (this.#giveUp) again();
  }

  /** An answer runs listeners, which may call or hang up. */
  #answer(answer: (call: Call) => void): void {
    const calls = [...this.#waiting];
    for (const call of calls) {
      this.hangUp(call);
      this.#pending.set(call, () => {});
    }
    for (const call of calls) if (this.#pending.delete(call)) answer(call);
  }

  #dialAlone(call: Call): void {
    this.#dial([PLAIN], call, (giveUp) => (giveUp ? this.#pending.set(call, giveUp) : this.#pending.delete(call)));
  }

  /** `keep` gets the way to give the handshake up, and `undefined` when it is over. */
  #dial(protocols: string[], to: Omit<Call, "documentId">, keep: (giveUp: (() => void) | undefined) => void): void {
    const opened = (socket: WebSocketLike) => {
      keep(undefined);
      to.opened(socket);
    };
    const failed: Ended = (code, cause) => {
      keep(undefined);
      to.failed(code, cause);
    };
    try {
      keep(handshake(this.#open(protocols), opened, failed));
    } catch (cause) {
      failed(undefined, cause);
    }
  }
}
