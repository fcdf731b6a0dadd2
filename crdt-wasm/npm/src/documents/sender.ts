// Sends the edits of closed documents.
import { later } from "../base/host.js";
import type { StoredDoc } from "../document/doc.js";
import type { Hub } from "../document/port.js";
import type { Schema } from "../fields/schema.js";

/** Why a try did not succeed. `failed`: the store. */
export type Obstacle = "offline" | "refused" | "deleted" | "failed" | undefined;

/** So many closed documents are in memory at once. */
const AT_ONCE = 4;
/** The pause after a round that left something. It doubles each time. */
const [PAUSE_MS, PAUSE_MS_MAX] = [1_000, 60_000];
/** The longest one while the server is down. */
const OUTAGE_MS_MAX = 6_000;
/** After this, the next document gets its turn. */
const TRY_MS = 600_000;

/** Syncs until the server has all edits, or will not get them now. */
export function send(doc: StoredDoc<Schema>, server: Hub, wanted: Promise<void>): Promise<Obstacle> {
  return new Promise<Obstacle>((resolve) => {
    doc.onNotice(({ kind }) => {
      if (kind === "readOnly" || kind === "tooLarge") resolve("refused");
      if (kind === "storageFailed") resolve("failed");
    });
    const link = doc.connect(server);
    const look = () => {
      const { state } = link.status.snapshot();
      if (state === "offline" || state === "refused") resolve(doc.status.snapshot().deleted ? "deleted" : state);
      // It also takes what the server has. So it finds the conflicts of these edits before others sweep them away.
      return doc.status.snapshot().server === "synced";
    };
    void Promise.race([doc.until(look, { within: TRY_MS }), wanted]).catch(() => {}).then(() => resolve(undefined));
  });
}

/** Goes through the documents that wait, in rounds. */
export class Sender {
  /** How the last try of each ended, the oldest first. */
  readonly #obstacles = new Map<string, Obstacle>();
  #pauseMs = PAUSE_MS;
  #cancel: (() => void) | undefined;
  /** Whether the next round also takes those whose last try has failed. */
  #retries = false;
  #isRunning = false;
  #isUrgent = false;

  constructor(
    readonly waiting: () => readonly string[],
    readonly attempt: (documentId: string) => Promise<Obstacle>,
    readonly changed: () => void,
  ) {}

  obstacleOf(documentId: string): Obstacle {
    return this.#obstacles.get(documentId);
  }

  /** Begins a round after the pause, if anything waits. */
  schedule(): void {
    if (this.#isRunning || this.#cancel || this.waiting().length === 0) return;
    if ([...this.#obstacles.values()].includes("offline")) this.#pauseMs = Math.min(this.#pauseMs, OUTAGE_MS_MAX);
    this.#cancel = later(() => {
      [this.#cancel, this.#retries, this.#pauseMs] = [undefined, true, Math.min(2 * this.#pauseMs, PAUSE_MS_MAX)];
      this.#begin();
    }, this.#pauseMs * (0.5 + Math.random()));
  }

  /** Begins a round at once, and forgets what was in the way of this document, or of all. */
  wake(documentId?: string): void {
    if (documentId === undefined) {
      this.#obstacles.clear();
      this.#cancel?.();
      [this.#cancel, this.#pauseMs] = [undefined, PAUSE_MS];
    } else this.#obstacles.delete(documentId);
    this.#begin();
    this.changed();
  }

  #begin(): void {
    if (this.#isRunning) this.#isUrgent = true;
    else void this.#round();
  }

  async #round(): Promise<void> {
    const [waiting, obstacles] = [new Set(this.waiting()), this.#obstacles];
    for (const documentId of obstacles.keys()) if (!waiting.delete(documentId)) obstacles.delete(documentId);
    // Those that were tried last come last, so none keeps the others from their turn.
    const queue = [...waiting, ...(this.#retries ? obstacles.keys() : [])].filter((id) => obstacles.get(id) !== "deleted").values();
    [this.#isRunning, this.#isUrgent, this.#retries] = [true, false, false];
    const work = async () => {
      for (const documentId of queue) {
        const obstacle = await this.attempt(documentId).catch(() => "failed" as const);
        obstacles.delete(documentId);
        if (obstacle) obstacles.set(documentId, obstacle);
        this.changed();
        // The rest would most likely be loaded in vain, and a server slows down those who try many wrong tokens.
        if (obstacle && obstacle !== "deleted") return;
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    this.#isRunning = false;
    if (this.#isUrgent) return this.#round();
    if (obstacles.size === 0) this.#pauseMs = PAUSE_MS;
    this.schedule();
  }
}
