// Compiled, never run: what browsers have fits into what the package asks for.
import { connect, createDoc, openDoc, openPresence, t } from "crdt-wasm";
import { dataChannel, messagePort, webSocket } from "crdt-wasm/connect";
import { collab, cursors } from "crdt-wasm/codemirror";
import * as prosemirror from "crdt-wasm/prosemirror";
import type { Documents } from "crdt-wasm/documents";
import { useDocument } from "crdt-wasm/react";
import { indexedDb } from "crdt-wasm/store";
import { bindTextarea } from "crdt-wasm/textarea";

const schema = { n: t.gCounter(), body: t.text() };
const doc = createDoc({ schema, documentId: "d" });
connect(doc, dataChannel(new RTCPeerConnection().createDataChannel("edits")));
connect(doc, messagePort(new MessageChannel().port1));
connect(doc, messagePort(new Worker("worker.js", { type: "module" })));
connect(doc, webSocket("wss://example.org", { open: (url, protocols) => new WebSocket(url, protocols) }));
await openDoc({ schema, documentId: "d", store: indexedDb(), signal: AbortSignal.timeout(1000) });
const unbind: () => void = bindTextarea(doc.root.body, document.createElement("textarea"));
bindTextarea(doc.root.body, document.createElement("input"));
collab(doc.root.body);
cursors(doc.root.body, openPresence(doc), { name: "Ada", team: 7 });
cursors(doc.root.body, openPresence<{ name: string }>(doc), { name: "Ada" });
prosemirror.collab(doc.root.body);
// @ts-expect-error nothing can be typed there
bindTextarea(doc.root.body, document.createElement("div"));
const blob: Blob = new Blob([doc.encode()]);
declare const documents: Documents;
void useDocument(documents, { schema, documentId: "d" }).doc?.encode().then(String);
useDocument(undefined, { schema, documentId: "d", initial: doc.encode() }).doc?.root.body.update("Hello");
// @ts-expect-error it may still be the replica in memory
void useDocument(documents, { schema, documentId: "d", initial: doc.encode() }).doc?.encode().then(String);

export { blob, unbind };
