// Two editors on one document, for each library. Each runs its own plugins in real views, on jsdom.
import { createRequire } from "node:module";

import { LoroDoc } from "loro-crdt";
import { type LoroDocType, LoroSyncPlugin, LoroUndoPlugin } from "loro-prosemirror";
import type { Node, Schema } from "prosemirror-model";
import { EditorState, type Plugin } from "prosemirror-state";
import { tableEditing } from "prosemirror-tables";
import { EditorView } from "prosemirror-view";
import { prosemirrorToYDoc, ySyncPlugin, yUndoPlugin } from "y-prosemirror";
import * as Y from "yjs";

import { createDoc, createSeed, t } from "../../../crdt-wasm/npm/dist/node.js";
import { blocksOf, richCollab } from "../../../crdt-wasm/npm/dist/prosemirror-rich.js";

export interface Editor {
  view: EditorView;
  /** The updates that the other editor lacks. */
  sent: Uint8Array[];
  merge(update: Uint8Array): unknown;
}

const { window } = new (createRequire(import.meta.url)("jsdom").JSDOM)("", { pretendToBeVisual: true });
for (const name of ["window", "document", "navigator", "getSelection", "getComputedStyle"]) (globalThis as Record<string, unknown>)[name] ??= window[name];

export const pause = () => new Promise((resolve) => setTimeout(resolve, 3));

function open(schema: Schema, ...plugins: unknown[]): EditorView {
  const state = EditorState.create({ schema, plugins: [...(plugins as Plugin[]), tableEditing()] });
  return new EditorView(document.createElement("div"), { state, handleScrollToSelection: () => true });
}

export const LIBRARIES: Record<string, (start: Node, ids: number[]) => Promise<Editor[]>> = {
  async "crdt-wasm"(start, ids) {
    const schema = { body: t.richText() };
    const initial = createSeed(schema, { body: blocksOf(start as never) });
    const docs = ids.map(() => createDoc({ schema, documentId: "rich", initial })).sort((one, other) => (one.replicaId < other.replicaId ? -1 : 1));
    return ids.map((id) => {
      const [doc, sent] = [docs[id - 1], [] as Uint8Array[]];
      doc.onDelta((delta) => sent.push(delta));
      return { view: open(start.type.schema, richCollab(doc.root.body)), sent, merge: (delta) => doc.merge(delta) };
    });
  },

  async "y-prosemirror"(start, ids) {
    const initial = Y.encodeStateAsUpdate(prosemirrorToYDoc(start, "body"));
    return ids.map((id) => {
      const [doc, sent] = [new Y.Doc(), [] as Uint8Array[]];
      Y.applyUpdate(doc, initial);
      doc.clientID = id;
      doc.on("update", (update, origin) => origin === "remote" || sent.push(update));
      return { view: open(start.type.schema, ySyncPlugin(doc.getXmlFragment("body")), yUndoPlugin()), sent, merge: (update) => Y.applyUpdate(doc, update, "remote") };
    });
  },

  async "loro-prosemirror"(start, ids) {
    const base = new LoroDoc() as LoroDocType;
    const first = open(start.type.schema, LoroSyncPlugin({ doc: base }));
    await pause();
    first.dispatch(first.state.tr.replaceWith(0, first.state.doc.content.size, start.content));
    first.destroy();
    return ids.map((id) => {
      const [doc, sent] = [LoroDoc.fromSnapshot(base.export({ mode: "snapshot" })) as LoroDocType, [] as Uint8Array[]];
      doc.setPeerId(id);
      doc.subscribeLocalUpdates((update) => void sent.push(update));
      return { view: open(start.type.schema, LoroSyncPlugin({ doc }), LoroUndoPlugin({ doc })), sent, merge: (update) => doc.import(update) };
    });
  },
};
