// Clients of both servers behind one interface, for Node and for a page.
import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import * as Y from "yjs";

export interface Client {
  type(letter: string): void;
  text(): string;
  isSynced(): boolean;
  isAcked(): boolean;
  close(): void;
}

/** Makes a device, which opens its documents on one socket. */
type Device = (url: string, Socket: typeof WebSocket) => (documentId: string) => Client;

const schema = { body: t.text() };

const relay: Device = (url, Socket) => {
  const server = webSocket(url, { share: true, open: (to, protocols) => new Socket(to, protocols) });
  return (documentId) => {
    const doc = createDoc({ schema, documentId });
    const { body } = doc.root;
    connect(doc, server);
    return {
      type: (letter) => void body.insert(body.length, letter),
      text: () => body.toString(),
      isSynced: () => doc.status.snapshot().link === "synced",
      isAcked: () => doc.status.snapshot().unacked === 0,
      close: () => doc.dispose(),
    };
  };
};

const hocuspocus: Device = (url, Socket) => {
  // Without awareness nothing is said on an idle socket, and the provider would open it anew.
  const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: Socket, messageReconnectTimeout: 3_600_000 });
  let open = 0;
  return (name) => {
    const document = new Y.Doc();
    const [body, provider] = [document.getText("body"), new HocuspocusProvider({ name, document, websocketProvider, awareness: null })];
    provider.attach();
    open++;
    return {
      type: (letter) => body.insert(body.length, letter),
      text: () => body.toString(),
      isSynced: () => provider.isSynced,
      isAcked: () => !provider.hasUnsyncedChanges,
      close() {
        provider.destroy();
        if (--open === 0) websocketProvider.destroy();
      },
    };
  };
};

export const DEVICES = { relay, hocuspocus };
export type System = keyof typeof DEVICES;
