import type { Bytes } from "./base/bytes.js";
import type { Port } from "./document/port.js";

/** Options of {@link portPair}. */
export interface PathOptions {
  /** Loses, repeats and reorders messages, as said below. Without it, all messages arrive in order. */
  lossy?: {
    /** The share of messages that is lost, from 0 to 1. */
    loss: number;
    /** The share of messages that arrives twice, from 0 to 1. */
    repeat: number;
    /** The longest delay in milliseconds. Each message gets a random delay up to it, so later ones can overtake. */
    delayMs: number;
    /** The seed of the random numbers. */
    seed: number;
  };
}

/**
 * Creates two connected ports inside this program, for tests. Messages arrive after the current task. `counts` says how many were
 * sent and how many were lost.
 */
export function portPair({ lossy }: PathOptions = {}): [left: Port, right: Port, counts: { sent: number; lost: number }] {
  const random = randomFrom(lossy?.seed ?? 1);
  const counts = { sent: 0, lost: 0 };
  const receivers: (((frame: Uint8Array | null) => void) | undefined)[] = [undefined, undefined];
  const waiting: Bytes[][] = [[], []];
  const deliver = (to: number, frame: Bytes) => {
    const receive = receivers[to];
    if (receive) receive(frame);
    else waiting[to]?.push(frame);
  };
  const end = (here: number): Port => ({
    ordered: !lossy,
    send(frame) {
      counts.sent++;
      if (!lossy) return void setTimeout(() => deliver(1 - here, frame), 0);
      if (random() < lossy.loss) return void counts.lost++;
      for (let copies = random() < lossy.repeat ? 2 : 1; copies > 0; copies--) {
        setTimeout(() => deliver(1 - here, frame), random() * lossy.delayMs);
      }
    },
    open(receive) {
      receivers[here] = receive;
      for (const frame of waiting[here]?.splice(0) ?? []) receive(frame);
      return () => {
        receivers[here] = () => {};
        setTimeout(() => receivers[1 - here]?.(null), 0);
      };
    },
  });
  return [end(0), end(1), counts];
}

declare function setTimeout(f: () => void, ms: number): unknown;

/** Numbers from 0 to 1 that look random and are the same for the same seed. */
function randomFrom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  };
}
