// The same steps in each library, as its manual shows them.
import * as A from "@automerge/automerge";
import { type Bytes, createDeltaCodec, createDoc, type DeltaCodec, type MemoryDoc, openDoc, type StoredDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { LoroDoc, LoroMap } from "loro-crdt";
import * as Y from "yjs";

import type { Card, Patch } from "./data.ts";

/** It is replaced as a whole. */
export type Scalar = number | string | Record<string, string>;

export interface Replica {
  splice(...patch: Patch): void;
  onDelta(send: (bytes: Uint8Array) => void): void;
  merge(bytes: Uint8Array): void;
  /** The same for many, if the library has a faster way. */
  mergeAll?(all: Uint8Array[]): void;
  /** Makes several edits as one, and returns what to send for that. */
  update(edit: () => void): Uint8Array;
  /** In one edit. Each field of a card merges by itself. */
  fill(cards: Card[]): void;
  /** The same, in one call if the library has one. */
  setCards(cards: Card[]): void;
  insert(at: number, item: Scalar): void;
  /** Fills the empty list of items in one call. */
  setItems(items: Scalar[]): void;
  /** Writes the one key of a map. */
  setValue(value: Scalar): void;
  text(): string;
  cards(): readonly unknown[];
  items(): readonly unknown[];
  value(): unknown;
  /** The listener is handed what changed in the text, and hears that the cards changed. */
  watch(listener: (change?: unknown) => void): void;
  /** Hands the store all edits so far. */
  flush?(): unknown;
  encode(): Uint8Array;
  dispose(): unknown;
}

export interface Library {
  open(bytes?: Uint8Array): Replica;
  /** With a store that lies in memory. */
  stored(bytes?: Uint8Array): Promise<Replica>;
  /** Connects a writer to a reader. Returns a function that delivers what was sent. */
  link(from: Replica, to: Replica): () => void;
  /** One end of a connection, if the library can shorten deltas there. */
  codec?(): DeltaCodec;
  /** A new client gets a text from a replica with these bytes. Without this, the library's sync sends just those bytes. */
  sync?(bytes: Uint8Array): Promise<{ clientMs: number; text: string }>;
}

const schema = {
  body: t.text(),
  cards: t.list(t.struct({ title: t.lwwRegister<string>(), done: t.ewFlag(), rank: t.lwwRegister<number>() })),
  items: t.list(t.lwwRegister<Scalar>()),
  map: t.lwwMap<Scalar>(),
};
type Ours = Replica & { doc: MemoryDoc<typeof schema> | StoredDoc<typeof schema> };
const openOurs = (initial?: Uint8Array) => createDoc({ schema, documentId: "journey", initial });

function oursOf(doc: Ours["doc"]): Ours {
  const { body, cards, items, map } = doc.root;
  // A stored document answers with promises. No journey asks it for bytes.
  const inMemory = doc as MemoryDoc<typeof schema>;
  const push = ({ title, done, rank }: Card) =>
    cards.push((card) => {
      card.title.set(title);
      card.done.set(done);
      card.rank.set(rank);
    });
  return {
    doc,
    splice: (at, count, text) => body.splice(at, count, text),
    onDelta: (send) => doc.onDelta(send),
    merge: (delta) => doc.merge(delta),
    update(edit) {
      const before = inMemory.version();
      doc.edit(edit);
      return inMemory.deltaSince(before);
    },
    fill: (all) => doc.edit(() => all.forEach(push)),
    setCards: (all) => cards.assign(all),
    insert: (at, item) => items.insert(at, item),
    setItems: (all) => items.assign(all),
    setValue: (value) => map.set("v", value),
    text: () => body.toString(),
    cards: () => cards.snapshot(),
    items: () => items.snapshot(),
    value: () => map.get("v"),
    watch: (listener) => (body.onSplice(listener), cards.subscribe(listener)),
    flush: () => doc.version(),
    encode: () => inMemory.encode(),
    dispose: () => doc.dispose(),
  };
}

function endOf(doc: Ours["doc"]) {
  const end = { sent: [] as Bytes[], receive(_frame: Bytes) {} };
  doc.connect({ ordered: true, send: (frame) => end.sent.push(frame), open: (receive) => ((end.receive = receive), () => {}) });
  return end;
}

const ours: Library = {
  open: (bytes) => oursOf(openOurs(bytes)),
  stored: async (initial) => oursOf(await openDoc({ schema, documentId: "journey", store: memoryStore(), initial })),
  link(from, to) {
    const ends = [from, to].map((replica) => endOf((replica as Ours).doc));
    return () => ends.forEach(({ sent }, nth) => sent.splice(0).forEach((frame) => ends[1 - nth].receive(frame)));
  },
  codec: createDeltaCodec,
  async sync(bytes) {
    using server = openOurs(bytes);
    const opened = performance.now();
    using client = openOurs();
    const ends = [server, client].map(endOf);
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

/** A library whose store is a log of deltas that the state replaces after 500, as with y-indexeddb, and whose link sends those. */
function withLog(open: Library["open"]): Library {
  return {
    open,
    async stored(bytes) {
      const replica = open(bytes);
      let log: Uint8Array[] = [];
      const keep = (delta: Uint8Array) => log.push(delta) >= 500 && (log = [replica.encode()]);
      replica.onDelta(keep);
      return { ...replica, merge: (delta) => (replica.merge(delta), keep(delta)) };
    },
    link(from, to) {
      const sent: Uint8Array[] = [];
      from.onDelta((delta) => sent.push(delta));
      return () => sent.splice(0).forEach((delta) => to.merge(delta));
    },
  };
}

const yjs = withLog((bytes) => {
  const doc = new Y.Doc();
  const [body, cards, items, map] = [doc.getText("body"), doc.getArray("cards"), doc.getArray("items"), doc.getMap("map")];
  if (bytes) Y.applyUpdate(doc, bytes);
  const fill = (all: Card[]) => cards.push(all.map((card) => new Y.Map(Object.entries(card))));
  return {
    splice: (at, count, text) => doc.transact(() => (body.delete(at, count), body.insert(at, text))),
    onDelta: (send) => doc.on("update", (delta, _origin, _doc, { local }) => local && send(delta)),
    merge: (delta) => Y.applyUpdate(doc, delta),
    mergeAll: (all) => doc.transact(() => all.forEach((delta) => Y.applyUpdate(doc, delta))),
    update(edit) {
      const before = Y.encodeStateVector(doc);
      doc.transact(edit);
      return Y.encodeStateAsUpdate(doc, before);
    },
    fill,
    setCards: fill,
    insert: (at, item) => items.insert(at, [item]),
    setItems: (all) => items.insert(0, all),
    setValue: (value) => map.set("v", value),
    text: () => body.toString(),
    cards: () => cards.toJSON(),
    items: () => items.toArray(),
    value: () => map.get("v"),
    watch: (listener) => (body.observe(({ delta }) => listener(delta)), cards.observeDeep(() => listener())),
    encode: () => Y.encodeStateAsUpdate(doc),
    dispose: () => doc.destroy(),
  };
});

const loro = withLog((bytes) => {
  const doc = bytes ? LoroDoc.fromSnapshot(bytes) : new LoroDoc();
  const [body, cards, items, map] = [doc.getText("body"), doc.getMovableList("cards"), doc.getList("items"), doc.getMap("map")];
  // A subscription that nobody holds may be collected.
  const subscriptions: (() => void)[] = [];
  let isInUpdate = false;
  const commit = (_edited: unknown) => isInUpdate || doc.commit();
  const push = (card: Card) => {
    const fields = cards.pushContainer(new LoroMap());
    for (const [name, value] of Object.entries(card)) fields.set(name, value);
  };
  const fill = (all: Card[]) => commit(all.forEach(push));
  return {
    splice: (at, count, text) => commit(body.splice(at, count, text)),
    onDelta: (send) => subscriptions.push(doc.subscribeLocalUpdates(send)),
    merge: (delta) => doc.import(delta),
    mergeAll: (all) => doc.importBatch(all),
    update(edit) {
      const from = doc.oplogVersion();
      isInUpdate = true;
      edit();
      isInUpdate = false;
      return doc.export({ mode: "update", from });
    },
    fill,
    setCards: fill,
    insert: (at, item) => commit(items.insert(at, item)),
    setItems: (all) => commit(all.forEach((item) => items.push(item))),
    setValue: (value) => commit(map.set("v", value)),
    text: () => body.toString(),
    cards: () => cards.toJSON(),
    items: () => items.toArray(),
    value: () => map.get("v"),
    watch: (listener) => subscriptions.push(doc.subscribe(listener)),
    encode: () => doc.export({ mode: "snapshot" }),
    dispose: () => (subscriptions.forEach((end) => end()), doc.free()),
  };
});

const automerge = withLog((bytes) => {
  // A plain string would be a text that merges letter by letter.
  const whole = (value: Scalar) => (typeof value === "string" ? new A.ImmutableString(value) : value);
  type Data = { body: string; cards: unknown[]; items: unknown[]; map: { v?: unknown } };
  let doc = bytes ? A.load<Data>(bytes) : A.from<Data>({ body: "", cards: [], items: [], map: {} });
  let [draft, patchCallback]: [Data?, (() => void)?] = [];
  const senders: ((bytes: Uint8Array) => void)[] = [];
  function change(edit: (data: Data) => unknown): void {
    if (draft) return void edit(draft);
    doc = A.change(doc, { patchCallback }, (data) => edit((draft = data)));
    draft = undefined;
    for (const send of senders) send(A.getLastLocalChange(doc) as Uint8Array);
  }
  const fill = (all: Card[]) => change((data) => (data.cards = all.map((card) => ({ ...card, title: whole(card.title) }))));
  return {
    splice: (at, count, text) => change((data) => A.splice(data, ["body"], at, count, text)),
    onDelta: (send) => senders.push(send),
    merge: (delta) => ([doc] = A.applyChanges(doc, [delta], { patchCallback })),
    update: (edit) => (change(edit), A.getLastLocalChange(doc) as Uint8Array),
    fill,
    setCards: fill,
    insert: (at, item) => change((data) => data.items.splice(at, 0, whole(item))),
    setItems: (all) => change((data) => (data.items = all.map(whole))),
    setValue: (value) => change((data) => (data.map.v = whole(value))),
    text: () => doc.body,
    cards: () => doc.cards,
    items: () => doc.items,
    value: () => doc.map.v,
    watch: (listener) => (patchCallback = listener),
    encode: () => A.save(doc),
    dispose: () => A.free(doc),
  };
});

export const LIBRARIES = { ours, yjs, loro, automerge };
export type Name = keyof typeof LIBRARIES;
