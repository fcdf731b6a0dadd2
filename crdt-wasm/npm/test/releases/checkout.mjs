// The package and the relay of a checkout in which both are built.
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

const ENTRIES = ["index", "connect", "store", "store/file", "documents", "versions"];

export async function loadCheckout(checkout) {
  const folder = resolve(checkout, "crdt-wasm/npm");
  const crdt = {};
  for (const entry of ENTRIES) Object.assign(crdt, await import(pathToFileURL(join(folder, `dist/${entry}.js`))));

  return {
    ...crdt,
    folder,
    relay: resolve(checkout, "target/debug/crdt-relay"),
    link: (doc, relay) => crdt.connect(doc, crdt.webSocket(relay.url, { share: true })),
  };
}
