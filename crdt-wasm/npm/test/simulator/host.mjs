// What a browser gives to pages, under virtual time and a seed: clocks, chance, events, and the channel between tabs.
import { AsyncLocalStorage } from "node:async_hooks";

import FakeTimers from "@sinonjs/fake-timers";

import { chance } from "../chance.mjs";

/** The tab whose code runs. */
export const running = new AsyncLocalStorage();

/** Replaces the globals until `restore` is called. `uncaught` gets what a browser would print as an error. */
export function installHost(seed, uncaught) {
  const below = chance(seed);
  const clock = FakeTimers.install({ now: 1.8e12, toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
  const [listeners, channels, undo] = [new Set(), new Set(), []];
  const replace = (owner, name, value) => {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { value, configurable: true, writable: true });
    undo.unshift(() => (before ? Object.defineProperty(owner, name, before) : delete owner[name]));
  };
  const guarded = (f) => () => {
    try {
      f();
    } catch (error) {
      uncaught(error);
    }
  };

  class Channel {
    tab = running.getStore();

    constructor() {
      channels.add(this);
    }

    postMessage(data) {
      if (!channels.has(this)) throw new Error("the channel is closed");
      if (this.tab.isDead) return;
      for (const other of channels) {
        if (other !== this && other.tab.device === this.tab.device) setTimeout(() => channels.has(other) && other.onmessage({ data }), 1);
      }
    }

    close() {
      channels.delete(this);
    }
  }

  for (const name of ["setTimeout", "queueMicrotask"]) {
    const real = globalThis[name];
    replace(globalThis, name, (f, ms) => real(guarded(f), ms));
  }
  replace(Math, "random", () => below(2 ** 30) / 2 ** 30);
  replace(crypto, "getRandomValues", (bytes) => Object.assign(bytes, bytes.map(() => below(256))));
  replace(globalThis, "BroadcastChannel", Channel);
  replace(globalThis, "addEventListener", (type, f) => listeners.add({ tab: running.getStore(), type, f }));
  replace(globalThis, "removeEventListener", (type, f) => listeners.forEach((one) => one.type === type && one.f === f && listeners.delete(one)));
  const handlers = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", uncaught);

  return {
    pass: (ms) => clock.tickAsync(ms),
    dispatch(tab, type) {
      for (const one of Array.from(listeners)) if (one.tab === tab && one.type === type && listeners.has(one)) guarded(one.f)();
    },
    held: () => ({ listeners: listeners.size, channels: channels.size, timers: clock.countTimers() }),
    restore() {
      process.off("unhandledRejection", uncaught);
      for (const handler of handlers) process.on("unhandledRejection", handler);
      for (const step of undo) step();
      clock.uninstall();
    },
  };
}
