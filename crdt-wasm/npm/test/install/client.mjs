// A user's program: it adds 100 likes before the relay is killed and 100 afterwards, and prints the state at the end.
import { once } from "node:events";

import { connect, openDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { fileStore } from "crdt-wasm/store/file";

const doc = await openDoc({ schema: { likes: t.counter() }, documentId: "board", store: fileStore("data") });
connect(doc, webSocket(`ws://${process.argv[2]}`));
async function like(expected) {
  await doc.edit(() => doc.root.likes.increment(100)).stored;
  while (doc.root.likes.value !== expected) await new Promise((resolve) => setTimeout(resolve, 10));
}
await like(95);
console.log("synced");
await once(process.stdin, "data");
await like(196);
// The package puts a mark and the document's id before the bytes that Rust has.
console.log(JSON.stringify([...(await doc.encode()).subarray(18, -8)]));
