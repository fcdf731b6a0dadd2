// The same steps in each library, as its manual shows them.
import * as A from "@automerge/automerge";
import { type Bytes, createDeltaCodec, createDoc, type DeltaCodec, type MemoryDoc, openDoc, type StoredDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";
import { LoroDoc, LoroMap, UndoManager, VersionVector } from "loro-crdt";
import * as Y from "yjs";
import * as Y14 from "yjs14";

import { type Board, loroBoard, nodeOf, ourBoard, yjs14Board, yjsBoard } from "./boards.ts";
import type { Card, Patch } from "./data.ts";

/** It is replaced as a whole. */
export type Scalar = number | string | Record<string, string>;

/** One end of a connection. The journey carries the messages to the other end. */
export interface End {
  sent: Uint8Array[];
  receive(message: Uint8Array): void;
}

/** A saved version of the cards, and what a user does with it later. */
export interface Version {
  setTitle(at: number, title: string): void;
  /** Saves another version, as bytes that could be stored. */
  save(): unknown;
  diff(): unknown;
  restore(): unknown;
}

/** The cards with a history of edits. */
export interface Undoable {
  clear(): void;
  undo(): void;
}

export interface Replica {
  splice(...patch: Patch): void;
  onDelta(send: (bytes: Uint8Array) => void): void;
  merge(bytes: Uint8Array): void;
  /** The same for many, if the library has a faster way. */
  mergeAll?(all: Uint8Array[]): void;
  /** Makes several edits as one, and returns what to send for that. */
  update(edit: () => void): Uint8Array;
  /** In one edit, with a call for each card. Each field of a card merges by itself. */
  fill(cards: Card[]): void;
  /** The same in one call, if the library has one. */
  setCards?(cards: Card[]): void;
  insert(at: number, item: Scalar): void;
  /** Fills the empty list of items in one call. */
  setItems(items: Scalar[]): void;
  /** Writes the one key of a map. */
  setValue(value: Scalar): void;
  text(): string;
  textLength(): number;
  cards(): readonly unknown[];
  /** Iterates over the cards, and reads one field of each. */
  titles?(): unknown[];
  undoable?(): Undoable;
  items(): readonly unknown[];
  value(): unknown;
  /** The listener is handed what changed in the text, and hears that the cards changed. */
  watch(listener: (change?: unknown) => void): void;
  /** Saves a version, if the library can restore one. */
  version?(): Promise<Version>;
  /** Hands the store all edits so far. */
  flush?(): unknown;
  /** Starts the library's protocol, by which two replicas find and send what the other lacks. */
  connect(): End;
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
  /** An empty board, if the library has undo. */
  board?(): Board;
}

const schema = {
  body: t.text(),
  cards: t.list(t.struct({ title: t.lwwRegister<string>(), done: t.ewFlag(), rank: t.lwwRegister<number>() })),
  items: t.list(t.lwwRegister<Scalar>()),
  map: t.lwwMap<Scalar>(),
};
const openOurs = (initial?: Uint8Array) => createDoc({ schema, documentId: "journey", initial });

function oursOf(doc: MemoryDoc<typeof schema> | StoredDoc<typeof schema>): Replica {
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
    textLength: () => body.length,
    cards: () => cards.snapshot(),
    titles: () => Array.from(cards, (card) => card.title.value),
    undoable() {
      const history = doc.undo();
      return { clear: () => cards.clear(), undo: () => history.undo() };
    },
    items: () => items.snapshot(),
    value: () => map.get("v"),
    watch: (listener) => (body.onSplice(listener), cards.subscribe(listener)),
    async version() {
      const versions = await openVersions(doc, { store: memoryStore() });
      const { id } = await versions.save("first");
      return {
        setTitle: (at, title) => cards.at(at)?.title.set(title),
        save: () => versions.save("second"),
        diff: () => versions.diff(id),
        restore: () => versions.restore(id),
      };
    },
    flush: () => doc.version(),
    connect() {
      const end = { sent: [] as Bytes[], receive(_frame: Bytes) {} };
      doc.connect({ ordered: true, send: (frame) => end.sent.push(frame), open: (receive) => ((end.receive = receive), () => {}) });
      return end;
    },
    encode: () => inMemory.encode(),
    dispose: () => doc.dispose(),
  };
}

const ours: Library = {
  open: (bytes) => oursOf(openOurs(bytes)),
  stored: async (initial) => oursOf(await openDoc({ schema, documentId: "journey", store: memoryStore(), initial })),
  link(from, to) {
    const ends = [from.connect(), to.connect()];
    return () => ends.forEach(({ sent }, nth) => sent.splice(0).forEach((frame) => ends[1 - nth].receive(frame)));
  },
  codec: createDeltaCodec,
  board: ourBoard,
};

/** A library whose store is a log of deltas that the state replaces after 500, as with y-indexeddb, and whose link sends those. */
function withLog(open: Library["open"], board?: Library["board"]): Library {
  return {
    open,
    board,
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

/** The sync of Yjs and Loro: each end sends its version, answers that of the other with what it lacks, and merges the answer. */
function handshake(version: Uint8Array, since: (version: Uint8Array) => Uint8Array, merge: (delta: Uint8Array) => unknown): End {
  const sent = [version];
  let received = 0;
  return { sent, receive: (message) => (received++ === 0 ? sent.push(since(message)) : merge(message)) };
}

const yjs = withLog((bytes) => {
  const doc = new Y.Doc();
  const [body, cards, items, map] = [doc.getText("body"), doc.getArray("cards"), doc.getArray("items"), doc.getMap("map")];
  if (bytes) Y.applyUpdate(doc, bytes);
  const mapOf = (card: Card) => new Y.Map(Object.entries(card));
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
    // `push` would walk the whole list for each card.
    fill: (all) => doc.transact(() => all.forEach((card) => cards.insert(cards.length, [mapOf(card)]))),
    setCards: (all) => cards.push(all.map(mapOf)),
    insert: (at, item) => items.insert(at, [item]),
    setItems: (all) => items.insert(0, all),
    setValue: (value) => map.set("v", value),
    text: () => body.toString(),
    textLength: () => body.length,
    cards: () => cards.toJSON(),
    titles: () => cards.map((card) => (card as Y.Map<unknown>).get("title")),
    undoable() {
      const history = new Y.UndoManager(cards);
      return { clear: () => cards.delete(0, cards.length), undo: () => history.undo() };
    },
    items: () => items.toArray(),
    value: () => map.get("v"),
    watch: (listener) => (body.observe(({ delta }) => listener(delta)), cards.observeDeep(() => listener())),
    connect: () => handshake(Y.encodeStateVector(doc), (version) => Y.encodeStateAsUpdate(doc, version), (delta) => Y.applyUpdate(doc, delta)),
    encode: () => Y.encodeStateAsUpdate(doc),
    dispose: () => doc.destroy(),
  };
}, yjsBoard);

const yjs14 = withLog((bytes) => {
  const doc = new Y14.Doc();
  const [body, cards, items, map] = ["body", "cards", "items", "map"].map((name) => doc.get(name));
  if (bytes) Y14.applyUpdate(doc, bytes);
  return {
    splice: (at, count, text) => body.applyDelta(body.change.retain(at).delete(count).insert(text)),
    onDelta: (send) => doc.on("update", (delta, _origin, _doc, { local }) => local && send(delta)),
    merge: (delta) => Y14.applyUpdate(doc, delta),
    mergeAll: (all) => doc.transact(() => all.forEach((delta) => Y14.applyUpdate(doc, delta))),
    update(edit) {
      const before = Y14.encodeStateVector(doc);
      doc.transact(edit);
      return Y14.encodeStateAsUpdate(doc, before);
    },
    fill: (all) => doc.transact(() => all.forEach((card) => cards.push([nodeOf(card)]))),
    setCards: (all) => cards.push(all.map(nodeOf)),
    insert: (at, item) => items.insert(at, [item]),
    setItems: (all) => items.insert(0, all),
    setValue: (value) => map.setAttr("v", value),
    text: () => body.toString(),
    textLength: () => body.length,
    cards: () => cards.slice().map((card) => (card as Y14.Node).getAttrs()),
    items: () => items.slice(),
    value: () => map.getAttr("v"),
    watch: (listener) => (body.observe(({ delta }) => listener(delta)), cards.observeDeep(() => listener())),
    connect: () => handshake(Y14.encodeStateVector(doc), (version) => Y14.encodeStateAsUpdate(doc, version), (delta) => Y14.applyUpdate(doc, delta)),
    encode: () => Y14.encodeStateAsUpdate(doc),
    dispose: () => doc.destroy(),
  };
}, yjs14Board);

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
    fill: (all) => commit(all.forEach(push)),
    insert: (at, item) => commit(items.insert(at, item)),
    setItems: (all) => commit(all.forEach((item) => items.push(item))),
    setValue: (value) => commit(map.set("v", value)),
    text: () => body.toString(),
    textLength: () => body.length,
    cards: () => cards.toJSON(),
    items: () => items.toArray(),
    value: () => map.get("v"),
    watch: (listener) => subscriptions.push(doc.subscribe(listener)),
    connect: () => handshake(doc.oplogVersion().encode(), (version) => doc.export({ mode: "update", from: VersionVector.decode(version) }), (delta) => doc.import(delta)),
    titles: () => cards.toArray().map((card) => (card as LoroMap).get("title")),
    undoable() {
      const history = new UndoManager(doc, {});
      return { clear: () => commit(cards.clear()), undo: () => history.undo() };
    },
    async version() {
      const first = doc.frontiers();
      return {
        setTitle: (at, title) => commit((cards.get(at) as LoroMap).set("title", title)),
        save: () => doc.export({ mode: "snapshot" }),
        diff: () => doc.diff(first, doc.frontiers()),
        restore: () => commit(doc.revertTo(first)),
      };
    },
    encode: () => doc.export({ mode: "snapshot" }),
    dispose: () => (subscriptions.forEach((end) => end()), doc.free()),
  };
}, loroBoard);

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
  const mapOf = (card: Card) => ({ ...card, title: whole(card.title) });
  return {
    splice: (at, count, text) => change((data) => A.splice(data, ["body"], at, count, text)),
    onDelta: (send) => senders.push(send),
    merge: (delta) => ([doc] = A.applyChanges(doc, [delta], { patchCallback })),
    update: (edit) => (change(edit), A.getLastLocalChange(doc) as Uint8Array),
    fill: (all) => change(({ cards }) => all.forEach((card) => cards.push(mapOf(card)))),
    setCards: (all) => change((data) => (data.cards = all.map(mapOf))),
    insert: (at, item) => change((data) => data.items.splice(at, 0, whole(item))),
    setItems: (all) => change((data) => (data.items = all.map(whole))),
    setValue: (value) => change((data) => (data.map.v = whole(value))),
    text: () => doc.body,
    textLength: () => doc.body.length,
    cards: () => doc.cards,
    items: () => doc.items,
    value: () => doc.map.v,
    watch: (listener) => (patchCallback = listener),
    connect() {
      let state = A.initSyncState();
      const sent: Uint8Array[] = [];
      function answer(): void {
        const [next, message] = A.generateSyncMessage(doc, state);
        state = next;
        if (message) sent.push(message);
      }
      answer();
      return { sent, receive: (message) => (([doc, state] = A.receiveSyncMessage(doc, state, message)), answer()) };
    },
    encode: () => A.save(doc),
    dispose: () => A.free(doc),
  };
});

export const LIBRARIES = { ours, yjs, yjs14, loro, automerge };
export type Name = keyof typeof LIBRARIES;
export const NAMES = Object.keys(LIBRARIES) as Name[];
