// Clients of both servers behind one interface, for Node and for a page.
import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { connect, createDoc, openPresence, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import * as Y from "yjs";

export interface Client {
  /** Replaces so many letters by a text. */
  splice(at: number, count: number, text: string): void;
  /** Shows its user with a cursor to the others. */
  show(cursor: number): void;
  /** How many others it sees. */
  others(): number;
  /** Calls back after each change of the text, as an editor hears of it. Returns how to stop that. */
  watch(changed: () => void): () => void;
  length(): number;
  text(): string;
  isSynced(): boolean;
  isAcked(): boolean;
  close(): void;
}

/** Makes a device, which opens its documents on one socket. */
type Device = (url: string, Socket: typeof WebSocket) => (documentId: string) => Client;

const schema = { body: t.text() };
const USER = { name: "A user's name", color: "#30bced" };

const relay: Device = (url, Socket) => {
  const server = webSocket(url, { share: true, open: (to, protocols) => new Socket(to, protocols) });
  return (documentId) => {
    const doc = createDoc({ schema, documentId });
    const { body } = doc.root;
    connect(doc, server);
    const presence = openPresence(doc);
    return {
      splice(at, count, text) {
        if (count > 0) body.delete(at, count);
        body.insert(at, text);
      },
      show: (cursor) => presence.set({ user: USER, cursor }),
      others: () => presence.snapshot().length,
      watch: (changed) => body.subscribe(changed),
      length: () => body.length,
      text: () => body.toString(),
      isSynced: () => doc.status.snapshot().link === "synced",
      isAcked: () => doc.status.snapshot().unacked === 0,
      close: () => doc.dispose(),
    };
  };
};

const hocuspocus: Device = (url, Socket) => {
  // A busy client must not take its own delay for a dead socket.
  const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: Socket, messageReconnectTimeout: 3_600_000 });
  let open = 0;
  return (name) => {
    const document = new Y.Doc();
    const [body, provider] = [document.getText("body"), new HocuspocusProvider({ name, document, websocketProvider })];
    provider.attach();
    open++;
    return {
      splice(at, count, text) {
        if (count > 0) body.delete(at, count);
        body.insert(at, text);
      },
      show: (cursor) => provider.awareness?.setLocalState({ user: USER, cursor }),
      others: () => [...(provider.awareness?.getStates() ?? [])].filter(([id, state]) => id !== document.clientID && state.user).length,
      watch(changed) {
        body.observe(changed);
        return () => body.unobserve(changed);
      },
      length: () => body.length,
      text: () => body.toString(),
      isSynced: () => provider.isSynced,
      isAcked: () => !provider.hasUnsyncedChanges,
      close() {
        provider.destroy();
        document.destroy();
        if (--open === 0) websocketProvider.destroy();
      },
    };
  };
};

export const DEVICES = { relay, hocuspocus };
export type System = keyof typeof DEVICES;
