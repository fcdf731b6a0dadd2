import { host, steady, type Timer, type Weak } from "./host.js";

interface Sleeper {
  onTime(): void;
}

/** The one timer of a document. It is set again only for an earlier time. */
export class Alarm {
  #timer: Timer | undefined;
  #at = Infinity;
  #held: Sleeper | undefined;

  constructor(readonly sleeper: Weak<Sleeper>) {}

  /**
   * Wakes the sleeper at this time or earlier. A negative time means never.
   * @param held the sleeper, if the program must keep running and the collector must not take it.
   */
  set(at: number, held?: Sleeper): void {
    if (at < this.#at) {
      host.clearTimeout(this.#timer);
      this.#at = Infinity;
      if (at < 0) return;
      this.#at = at;
      // A timer that is set for longer than 2³¹ ms fires at once. An undecided commit waits without an end.
      // Node's timers fire up to a millisecond early, and each early one would cost a second timer.
      this.#timer = host.setTimeout(this.#ring, Math.min(Math.max(0, Math.ceil(at - steady()) + 1), 2 ** 31 - 1));
    }
    this.#held = held;
    if (held) this.#timer?.ref?.();
    else this.#timer?.unref?.();
  }

  readonly #ring = (): void => {
    this.#at = Infinity;
    (this.#held ?? this.sleeper.deref())?.onTime();
  };
}
