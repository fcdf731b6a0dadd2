// The package and the relay of a checkout in which both are built.
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

import WebSocket from "ws";

export async function loadCheckout(checkout) {
  const folder = resolve(checkout, "crdt-wasm/npm");
  const crdt = {};
  const entries = ["index", "connect", "store", "store/file", "documents", "versions"].map((entry) => join(folder, `dist/${entry}.js`));
  for (const entry of entries.filter(existsSync)) Object.assign(crdt, await import(pathToFileURL(entry)));
  // Some releases have only the method, and some only the function.
  const connect = crdt.connect ?? ((doc, to) => doc.connect(to));
  return {
    ...crdt,
    folder,
    relay: resolve(checkout, "target/debug/crdt-relay"),
    connect,
    link: (doc, relay) => connect(doc, crdt.webSocket(relay.url, { share: true, open: (url, protocols) => new WebSocket(url, protocols) })),
  };
}
