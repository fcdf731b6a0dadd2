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

/** Lets documents of any two releases take in what the other has. The last release refuses the checked form, so it gets bare states. */
export function meet(a, b) {
  const [ofA, ofB] = [stateOf(a), stateOf(b)];
  a.merge(ofB);
  b.merge(ofA);
}

/** The canonical bytes of a document of any release. */
export function stateOf(doc) {
  const bytes = doc.encode();
  return bytes[0] === 0xd0 ? bytes.subarray(17) : bytes.subarray(18, -8);
}
