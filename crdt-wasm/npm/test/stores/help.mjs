// A small document, and the relay's commands.
import { spawn } from "node:child_process";
import { once } from "node:events";

import WebSocket from "ws";

import { makeRelay } from "../browser/relay.mjs";
import { today as crdt } from "./storm/clients.mjs";

export { crdt };
export const LONG = { within: 60_000 };
export const schema = { map: crdt.t.lwwMap() };

/** Starts relays together. `settings` are lines of their configuration, or a function of a relay that gives them. */
export async function startRelays(context, count, settings) {
  const relays = await Promise.all(Array.from({ length: count }, () => makeRelay()));
  context.after(() => Promise.all(relays.map((relay) => relay.stop())));
  for (const relay of relays) relay.configure(`log.level = "error"\n${settings.call?.(null, relay) ?? settings}`);
  await Promise.all(relays.map((relay) => relay.start()));
  return relays;
}

/** A new client that stays until the test ends. */
export function enter(context, relay, documentId, { token, ca } = {}) {
  const doc = crdt.createDoc({ schema, documentId });
  crdt.connect(doc, crdt.webSocket(relay.url, { token, share: true, open: (url, protocols) => new WebSocket(url, protocols, { ca }) }));
  context?.after(() => doc.dispose());
  return doc;
}

export const put = (doc, key, value, limit = LONG) => doc.edit(() => doc.root.map.set(key, value)).acked("majority", limit);
export const newest = async (doc) => ({ ...(await doc.readAt("linearizable", LONG, () => doc.root.map.snapshot())).value });

/** Runs `f` in a new client, which then leaves with all that it has. */
export async function visit(relay, documentId, f = newest) {
  const doc = enter(undefined, relay, documentId);
  try {
    return await f(doc);
  } finally {
    await doc.dispose();
  }
}

/** Runs the relay's program to its end. */
export async function run(relay, ...args) {
  const [child, parts] = [spawn(relay.program, args, { timeout: 60_000 }), []];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (part) => parts.push(part));
  const [status] = await once(child, "close");
  return { status, bytes: Buffer.concat(parts), text: String(Buffer.concat(parts)) };
}

export const documents = (relay, ...args) => run(relay, "documents", ...args, "--config", relay.config);
