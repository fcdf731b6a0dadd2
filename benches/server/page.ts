// The program of the page that syncs many documents.
import { DEVICES, type System } from "./clients.ts";
import { until } from "./wait.ts";

/** Returns the milliseconds until all documents are synced, and have these texts. */
async function sync(system: System, url: string, texts: string[]): Promise<number> {
  const [start, open] = [performance.now(), DEVICES[system](url, WebSocket)];
  const clients = texts.map((_, at) => open(String(at)));
  await until(() => clients.every((client, at) => client.isSynced() && client.text() === texts[at]), "the page has all texts", 4);
  return performance.now() - start;
}

Object.assign(globalThis, { sync });
