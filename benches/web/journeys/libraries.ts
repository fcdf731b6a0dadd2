// The same steps in each library, as its manual shows them.
import * as A from "@automerge/automerge";
import { type Bytes, createDeltaCodec, createDoc, type DeltaCodec, t } from "crdt-wasm";
import { LoroDoc, LoroMap } from "loro-crdt";
import * as Y from "yjs";

export type Patch = [at: number, count: number, text: string];
export type Card = { title: string; done: boolean; rank: number };

export interface Replica {
  splice(...patch: Patch): void;
  onDelta(send: (bytes: Uint8Array) => void): void;
  merge(bytes: Uint8Array): void;
  /** In one edit. Each field of a card merges by itself. */
  fill(cards: Card[]): void;
  text(): string;
  cards(): readonly unknown[];
  encode(): Uint8Array;
  dispose(): void;
}

export interface Library {
  open(bytes?: Uint8Array): Replica;
  /** One end of a connection, if the library can shorten deltas there. */
  codec?(): DeltaCodec;
  /** A new client gets a text from a replica with these bytes. Without this, the library's sync sends just those bytes. */
  sync?(bytes: Uint8Array): Promise<{ clientMs: number; text: string }>;
}

const schema = { body: t.text(), cards: t.list(t.struct({ title: t.lwwRegister<string>(), done: t.ewFlag(), rank: t.lwwRegister<number>() })) };
const openOurs = (initial?: Uint8Array) => createDoc({ schema, documentId: "journey", initial });

const ours: Library = {
  open(bytes) {
    const doc = openOurs(bytes);
    const push = ({ title, done, rank }: Card) =>
      doc.root.cards.push((card) => {
        card.title.set(title);
        card.done.set(done);
        card.rank.set(rank);
      });
    return {
      splice: (at, count, text) => doc.root.body.splice(at, count, text),
      onDelta: (send) => doc.onDelta(send),
      merge: (delta) => doc.merge(delta),
      fill: (cards) => doc.edit(() => cards.forEach(push)),
      text: () => doc.root.body.toString(),
      cards: () => doc.root.cards.snapshot(),
      encode: () => doc.encode(),
      dispose: () => doc.dispose(),
    };
  },
  codec: createDeltaCodec,
  async sync(bytes) {
    using server = openOurs(bytes);
    const opened = performance.now();
    using client = openOurs();
    const ends = [server, client].map((doc) => {
      const end = { sent: [] as Bytes[], receive(_frame: Bytes) {} };
      doc.connect({ ordered: true, send: (frame) => end.sent.push(frame), open: (receive) => ((end.receive = receive), () => {}) });
      return end;
    });
    for (let clientMs = performance.now() - opened; performance.now() - opened < 60_000; ) {
      for (const frame of ends[1].sent.splice(0)) ends[0].receive(frame);
      await new Promise((resolve) => setTimeout(resolve));
      const start = performance.now();
      for (const frame of ends[0].sent.splice(0)) ends[1].receive(frame);
      const text = client.root.body.length === server.root.body.length && client.root.body.toString();
      clientMs += performance.now() - start;
      if (text !== false) return { clientMs, text };
    }
    throw new Error("the client did not get the text in a minute");
  },
};

const yjs: Library = {
  open(bytes) {
    const doc = new Y.Doc();
    const [body, list] = [doc.getText("body"), doc.getArray("cards")];
    if (bytes) Y.applyUpdate(doc, bytes);
    return {
      splice: (at, count, text) => doc.transact(() => (body.delete(at, count), body.insert(at, text))),
      onDelta: (send) => doc.on("update", send),
      merge: (delta) => Y.applyUpdate(doc, delta),
      fill: (cards) => list.push(cards.map((card) => new Y.Map(Object.entries(card)))),
      text: () => body.toString(),
      cards: () => list.toJSON(),
      encode: () => Y.encodeStateAsUpdate(doc),
      dispose: () => doc.destroy(),
    };
  },
};

const loro: Library = {
  open(bytes) {
    const doc = bytes ? LoroDoc.fromSnapshot(bytes) : new LoroDoc();
    const [body, list] = [doc.getText("body"), doc.getMovableList("cards")];
    // A subscription that nobody holds may be collected.
    let unsubscribe = () => {};
    return {
      splice(at, count, text) {
        body.splice(at, count, text);
        doc.commit();
      },
      onDelta: (send) => (unsubscribe = doc.subscribeLocalUpdates(send)),
      merge: (delta) => doc.import(delta),
      fill(cards) {
        for (const card of cards) {
          const map = list.pushContainer(new LoroMap());
          for (const [name, value] of Object.entries(card)) map.set(name, value);
        }
        doc.commit();
      },
      text: () => body.toString(),
      cards: () => list.toJSON(),
      encode: () => doc.export({ mode: "snapshot" }),
      dispose: () => (unsubscribe(), doc.free()),
    };
  },
};

const automerge: Library = {
  open(bytes) {
    // A plain string would be a text that merges letter by letter.
    type Data = { body: string; cards: (Omit<Card, "title"> & { title: A.ImmutableString })[] };
    let doc = bytes ? A.load<Data>(bytes) : A.from<Data>({ body: "", cards: [] });
    let listener: ((bytes: Uint8Array) => void) | undefined;
    return {
      splice(at, count, text) {
        doc = A.change(doc, (data) => A.splice(data, ["body"], at, count, text));
        listener?.(A.getLastLocalChange(doc) as Uint8Array);
      },
      onDelta: (send) => (listener = send),
      merge: (delta) => ([doc] = A.applyChanges(doc, [delta])),
      fill: (cards) => (doc = A.change(doc, (data) => (data.cards = cards.map((card) => ({ ...card, title: new A.ImmutableString(card.title) }))))),
      text: () => doc.body,
      cards: () => doc.cards,
      encode: () => A.save(doc),
      dispose: () => A.free(doc),
    };
  },
};

export const LIBRARIES = { ours, yjs, loro, automerge };
export type Name = keyof typeof LIBRARIES;
