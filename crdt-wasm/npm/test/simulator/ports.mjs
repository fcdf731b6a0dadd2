// Ports and hubs as an application may write them, well or badly.
import { portPair } from "crdt-wasm/testing";

import { Injected } from "./data.mjs";

const fail = () => {
  throw new Injected("the port throws");
};

/** Two ends that deliver within the call of `send`. */
function instantPair() {
  const [receivers, early] = [[], [[], []]];
  const deliver = (to, frame) => (receivers[to] ? receivers[to](frame) : early[to].push(frame));
  return [0, 1].map((here) => ({
    ordered: true,
    send: (frame) => deliver(1 - here, frame),
    open(receive) {
      while (early[here].length > 0) receive(early[here].shift());
      receivers[here] = receive;
      return () => deliver(1 - here, null);
    },
  }));
}

const spoilt = (spoil) => () => {
  const [left, right] = portPair();
  return [{ ...left, ...spoil(left) }, right];
};

/** Pairs that must bring every edit across. */
export const SOUND = {
  plain: () => portPair(),
  instant: instantPair,
  lossy: () => portPair({ lossy: { loss: 0.1, repeat: 0.1, delayMs: 30, seed: 1 } }),
  "close throws": spoilt((port) => ({
    open(receive) {
      const close = port.open(receive);
      return () => fail(close());
    },
  })),
};

/** Pairs whose first end must leave nothing behind. */
export const BROKEN = {
  "send throws": spoilt(() => ({ send: fail })),
  "open throws": spoilt(() => ({ open: fail })),
  "hub throws": spoilt(() => ({ start: fail })),
  "closed at once": spoilt((port) => ({
    open(receive) {
      receive(null);
      return port.open(receive);
    },
  })),
};
