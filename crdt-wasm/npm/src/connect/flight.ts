const FIRST_LIMIT = 32 << 10;
/** So much may large transfers add to a round trip. */
const DELAY_MS_MAX = 100;

/**
 * How much of large transfers may be on its way. A keystroke waits behind all of that, so a ping follows each large piece, and
 * the limit shrinks when the answers come late. The relay does the same.
 */
export class Flight {
  readonly #pings: { atMs: number; bytes: number; isFirst: boolean }[] = [];
  #bytes = 0;
  #limit = FIRST_LIMIT;
  /** The shortest one since the line was last empty. */
  #roundTripMs = 0;

  get hasRoom(): boolean {
    return this.#bytes <= this.#limit;
  }

  /** A ping is sent behind so many bytes. */
  ping(bytes: number, atMs: number): void {
    this.#pings.push({ atMs, bytes, isFirst: this.#pings.length === 0 });
    this.#bytes += bytes;
  }

  /** Returns whether a ping has waited for this answer. */
  pong(nowMs: number): boolean {
    const ping = this.#pings.shift();
    if (!ping) return false;
    const tookMs = nowMs - ping.atMs;
    this.#roundTripMs = ping.isFirst ? tookMs : Math.min(tookMs, this.#roundTripMs);
    if (tookMs > this.#roundTripMs + DELAY_MS_MAX) this.#limit = Math.max(0, this.#limit - ping.bytes / 2);
    else if (2 * this.#bytes >= this.#limit) this.#limit += ping.bytes;
    this.#bytes -= ping.bytes;
    return true;
  }
}
