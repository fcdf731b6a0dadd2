// The last write of a page that goes. The browser drops it if it has to wait for a transaction of another tab. So the page also
// passes it to the other tabs, which make it again. Writing a row twice does no harm, because it replaces itself.
import { isBytes } from "../base/bytes.js";

/** Rows, and the opening of the store that they were meant for. */
export interface LastWrite {
  readonly slot: string;
  readonly term: string;
  readonly rows: Uint8Array;
}

/** A tab that was frozen hears of a write late. By then the page may be back, and have replaced those rows. */
const VALID_MS = 5_000;

declare const BroadcastChannel: new (name: string) => {
  postMessage(message: unknown): void;
  onmessage: ((event: { data: (LastWrite & { sentMs: number }) | null }) => void) | null;
  close(): void;
  unref?(): void;
};

/** Links the openings of one database. `finish` gets the last writes of the others. */
export function shareLastWrites(database: string, finish: (write: LastWrite) => void) {
  if (typeof BroadcastChannel === "undefined") return undefined;
  const channel = new BroadcastChannel(`last writes of ${database}`);
  channel.unref?.();
  channel.onmessage = ({ data }) => {
    if (isBytes(data?.rows) && Math.abs(Date.now() - data.sentMs) < VALID_MS) finish(data);
  };
  return {
    pass: (write: LastWrite) => channel.postMessage({ ...write, sentMs: Date.now() }),
    close: () => channel.close(),
  };
}
