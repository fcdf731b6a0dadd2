/** Clocks and timers that jump, so that each keystroke gets its own record, write and acknowledgement, as when people type. */
export function jumpingClock() {
  const real = { setTimeout, clearTimeout };
  const [wall, steady] = [Date.now, performance.now.bind(performance)];
  const timers = new Set<{ ring(): void; at: number }>();
  const { port1, port2 } = new MessageChannel();
  let ahead = 0;
  [Date.now, performance.now] = [() => wall() + ahead, () => steady() + ahead];
  Object.assign(globalThis, {
    setTimeout(ring: () => void, ms = 0) {
      const timer = { ring, at: performance.now() + ms };
      timers.add(timer);
      return timer;
    },
    clearTimeout: (timer: never) => timers.delete(timer),
  });
  return {
    /** The time that has really passed. */
    steady,
    /** Rings what is due then, and waits for the next task. */
    pass(ms: number): Promise<unknown> {
      ahead += ms;
      const now = performance.now();
      for (const timer of Array.from(timers)) if (timer.at <= now && timers.delete(timer)) timer.ring();
      return new Promise((resolve) => {
        port1.addEventListener("message", resolve, { once: true });
        port1.start();
        port2.postMessage(0);
      });
    },
    [Symbol.dispose]() {
      Object.assign(globalThis, real);
      [Date.now, performance.now] = [wall, steady];
      port1.close();
    },
  };
}
