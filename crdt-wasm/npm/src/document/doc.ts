import { type Bytes, isBytes, utf8 } from "../base/bytes.js";
import type { Batch } from "../fields/change.js";
import { changesAt } from "../fields/parts.js";
import { broadcast, canBroadcast, isBroadcast } from "./broadcast.js";
import type { Conflict } from "./conflicts.js";
import type { Hub, Port } from "./port.js";
import { notAsync } from "../calls/asks.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped, messageOf } from "../base/foreign.js";
import { type Field, START_SNAPSHOT } from "../base/field.js";
import type { BoundedCounter } from "../fields/counter.js";
import { type Health, readHealth } from "./health.js";
import { disposable, randomBytes, steady } from "../base/host.js";
import { Keeper } from "../store/keeper.js";
import type { Ack, Acked, Answer, Level, ReadOptions, VoterOptions, Within } from "../calls/level.js";
import { connect, type Link, linksOf } from "./link.js";
import { Listeners } from "../base/listeners.js";
import { dropLoaded, load, type Progress } from "../store/load.js";
import type { Notice } from "./notice.js";
import { openPresence, type Presence, type PresenceOptions } from "./presence.js";
import { DocRuntime } from "./runtime.js";
import { type AssignOptions, checkSchema, type Data, type Root, type Schema, type Snapshot } from "../fields/schema.js";
import { foundOf } from "../fields/spot.js";
import { Policies } from "../calls/policies.js";
import type { PolicyRule } from "../calls/rules.js";
import { Session } from "../calls/session.js";
import type { Span } from "../calls/span.js";
import { isSynced, type Status, SYNC_WAIT } from "./status.js";
import type { Store } from "../store/store.js";
import { UndoHistory, type UndoOptions } from "../fields/undo.js";
import type { Value } from "../base/values.js";
import { answerOf, seam } from "../ffi/wasm.js";

/** The result of {@link Doc.edit}. Use it to wait until the edit is stored or acknowledged. */
export interface Receipt<R> {
  /** What the function returned. */
  readonly value: R;
  /**
   * The ids of the writes, as `replica:number`. It is empty if nothing changed, and for a nested `edit`, whose ids are in the outer
   * receipt.
   */
  readonly dots: readonly string[];
  /**
   * Resolves when all edits made or received so far would survive a crash. No other replica gets own edits before that. Without a
   * store it resolves at once. Rejects with `STORAGE` if the store fails, and with `POISONED` if the package crashes first.
   *
   * Rejects with `STORE_STALLED` if the store does not answer for ten seconds. The edits stay applied, and are stored when it answers.
   * To wait again, use `doc.edit(() => {}).stored`.
   */
  readonly stored: Promise<void>;
  /**
   * Waits until others have confirmed that they have these edits on disk. Takes one round trip.
   *
   * ```ts
   * await doc.edit(() => doc.root.orders.add("tea")).acked("majority", { within: 2_000 });
   * ```
   * @throws `UNKNOWN` if too few replicas have confirmed in time. The edits stay applied and keep replicating, so do not repeat them.
   * To keep waiting, call `acked` again.
   */
  acked(by: Ack, options: Within): Promise<Acked>;
}

/** Which replica has which edits, and how large the document is. */
export interface Inspection {
  /** The edits that this replica has. For each replica that wrote them: ranges of numbers, first and last included. */
  readonly seen: { readonly [replica: string]: readonly (readonly [from: number, to: number])[] };
  /** The edits that other replicas are known to have stored. */
  readonly peers: readonly { readonly replica: string; readonly has: Inspection["seen"] }[];
  /** Bytes of messages. */
  readonly bytes: { readonly sent: number; readonly received: number };
  /** Edits that cannot be applied yet, because they build on edits that have not arrived. */
  readonly waiting: number;
  /** How many values, elements and counts the document has. */
  readonly entries: number;
}

/** A replica of a shared document, which you read, edit and sync. This is the base class of documents with and without a store. */
export abstract class Doc<S extends Schema> implements Field<Snapshot<S>> {
  /** @internal */
  readonly inside: DocRuntime;
  /** The fields, to read and to edit. */
  readonly root: Root<S>;
  readonly path = Object.freeze([]);
  /** The whole document as frozen plain data; see {@link Field.snapshot}. */
  readonly snapshot: () => Snapshot<S>;
  /** Calls a function after each change; see {@link Field.subscribe}. */
  readonly subscribe: (listener: () => void) => () => void;
  /** @internal */
  readonly [START_SNAPSHOT]: () => Snapshot<S>;

  /** @internal */
  constructor(inside: DocRuntime) {
    this.inside = inside;
    const { root } = inside.core;
    this.root = root.face as Root<S>;
    this.snapshot = root.snapshot as () => Snapshot<S>;
    this.subscribe = root.subscribe;
    this[START_SNAPSHOT] = root[START_SNAPSHOT] as () => Snapshot<S>;
  }

  /** Whether the document is stored and synced. */
  get status(): Pick<Field<Status>, "snapshot" | "subscribe"> {
    return this.inside.status;
  }

  /** The name of the document. Replicas merge only if they have the same name. */
  get documentId(): string {
    return this.inside.definition.documentId;
  }

  /**
   * The id under which this replica currently writes. It changes if another replica turns out to use the same id, or if a server lends
   * an id or confirms an earlier one.
   */
  get replicaId(): string {
    return this.inside.machine.replica;
  }

  /**
   * Combines many edits into one: listeners are called once, at the end. Each edit is visible at once, also inside the function.
   * An `edit` inside another `edit` becomes part of it.
   *
   * The store and other replicas get the edit whole or not at all, whatever its size. It does not keep others from editing
   * concurrently: use {@link commit} for that.
   *
   * If the function throws, all its edits are taken back, and the error is passed on. No listener, undo history, store or peer hears of
   * them. If an outer `edit` catches the error, its own edits stay.
   *
   * @throws `ASYNC_EDIT` if the function returns a promise: what comes after its first `await` would not be part of the edit.
   */
  edit<R>(f: () => R, options: { origin?: unknown } = {}): Receipt<R> {
    const { inside } = this;
    const before = inside.identity.made;
    const value = inside.core.stepOrRollBack(() => notAsync(f(), "edit"), options.origin);
    const { made } = inside.identity;
    let stored: Promise<void> | undefined;
    const replica = made > before ? inside.machine.replica : "";
    return {
      value,
      get dots() {
        return Array.from({ length: made - before }, (_, at) => `${replica}:${before + 1 + at}`);
      },
      get stored() {
        return (stored ??= inside.writes.stored());
      },
      acked: (by, options) => inside.calls.asks.spans.around("acked", () => inside.calls.asks.acked(replica, made, by, options)),
    };
  }

  /** The inverse of {@link snapshot}: writes what differs from this plain data, as `assign` of a field does. Fields that it leaves out stay. */
  assign(data: Data<S>, options: AssignOptions<Snapshot<S>> = {}): void {
    this.inside.core.root.assign(data, options);
  }

  /**
   * Starts an undo history, which records local edits from now on. If several histories match an edit, the newest one records it.
   *
   * ```ts
   * const history = doc.undo({ fields: [doc.root.body] });
   * doc.root.body.insert(0, "Hi");
   * history.undo();
   * ```
   */
  undo<D = unknown>(options: UndoOptions<D> = {}): UndoHistory {
    return new UndoHistory(this.inside.core, options as UndoOptions);
  }

  /**
   * Runs a function as a serializable transaction, which takes effect only if no other commit comes first. So what the function has
   * checked still holds when its edits take effect, on all replicas. Declare the data as `t.red`, so that only commits can edit it.
   *
   * ```ts
   * await doc.commit(() => {
   *   if (doc.root.owners.has("ada")) throw new Error("this name is taken");
   *   doc.root.owners.set("ada", "user 1");
   * }, { within: 2_000 });
   * ```
   * The function sees every commit that was answered before, and its own edits. It may run several times, so it must only read and
   * edit fields. Its edits take effect together or not at all, and listeners get them like edits from elsewhere. Takes two round
   * trips to the server, which asks the voters each time.
   *
   * @returns what the function returned, once a majority of the voters and this replica have stored the commit.
   * @throws what the function throws.
   * @throws `NOT_YET` if no majority of the voters can be reached, or other commits kept winning until the timeout. Nothing has
   * changed, so you can retry.
   * @throws `UNKNOWN` if the commit may still take effect. Do not retry; wait for the error's {@link CrdtError.outcome}.
   * @throws `UNAVAILABLE` if the document has no voters, or after two commits were seen at the same position in the order.
   * @throws `UNAUTHORIZED` if the server has refused this client, or lets it only read.
   * @throws `DISPOSED`, `STORAGE`, `STORE_STALLED` or `POISONED`. Read the data to find out whether the commit took effect.
   */
  commit<R>(f: () => R, options: Within): Promise<R> {
    const { asks, commits } = this.inside.calls;
    return asks.spans.around("commit", () => commits.commit("", f, options));
  }

  /**
   * Fetches rights (this replica's share of a bounded counter) from the servers that have them, until this replica can count down by
   * `amount`. It needs no voters. Spend the rights at once, because nobody can fetch them back from a browser client.
   *
   * ```ts
   * const sold = (await doc.rights(seats, 2, { within: 2_000 })) && seats.tryDecrement(2);
   * ```
   * @returns `false` if too few rights exist anywhere, as far as this replica knows. A replica that has never synced knows of none.
   * @throws `NOT_YET` if enough rights exist, but did not arrive in time. Those that arrive stay here.
   */
  rights(counter: BoundedCounter, amount: number, options: Within): Promise<boolean> {
    this.inside.identity.isPinned = true;
    const { asks } = this.inside.calls;
    return asks.spans.around("rights", () => asks.rights(counter, amount, options));
  }

  /**
   * Reads at a consistency level: waits until the data meets the level, and then calls the function once. The function must not be
   * async. The answer says which guarantees the read achieved, and what it shows survives a crash of this replica.
   *
   * ```ts
   * const likes = await doc.readAt("bounded", { ms: 5_000, within: 300 }, () => doc.root.likes.size);
   * console.log(`${likes.value} likes, ${likes.ageMs} ms ago`);
   * ```
   * @throws `NOT_YET` if the level can't be reached in time; the error's `best` has the best available answer. `UNAVAILABLE` if the
   * level needs voters, and the document has none. `STORE_STALLED` if the store hangs.
   */
  readAt<R>(level: Level | readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>> {
    const { asks } = this.inside.calls;
    return asks.spans.around("read", () => asks.read("", level, options, f), level);
  }

  /**
   * Reads at once, and again as {@link readAt} does. The first answer also shows edits that are not stored yet.
   *
   * ```ts
   * const [atOnce, sure] = doc.readTwice("quorum", { within: 300 }, () => doc.root.likes.size);
   * show(atOnce.value);
   * show((await sure).value);
   * ```
   */
  readTwice<R>(level: Level | readonly Level[], options: ReadOptions, f: () => R): [atOnce: Omit<Answer<R>, "token">, sure: Promise<Answer<R>>] {
    this.inside.core.notInEdit("reading at a level");
    const ageMs = this.health().voters?.ageMs ?? null;
    return [{ value: notAsync(f(), "a read"), achieved: ["eventual"], ageMs }, this.readAt(level, options, f)];
  }

  /**
   * Reports whether this replica can serve requests, for the health check of a load balancer. It sends no messages. In a browser
   * client, use {@link status}.
   */
  health(): Health {
    const { machine, keeper, links } = this.inside;
    const answer = answerOf(seam.health(machine.doc, steady(), Date.now()));
    return readHealth(answer, keeper?.stall.isStalled ?? false, links?.hasCaughtUp ?? true);
  }

  /**
   * Calls a function whenever a call with a time limit has ended, also one of a session. Feed your metrics or traces from it:
   *
   * ```ts
   * doc.onSpan(({ name, outcome, ms }) => histogram.record(ms, { name, outcome }));
   * ```
   * A call that began while nobody listened is not reported.
   * @returns a function that removes the listener.
   */
  onSpan(listener: (span: Span) => void): () => void {
    if (this.inside.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
    return this.inside.calls.asks.spans.add(listener);
  }

  /**
   * Waits until a function returns something other than `undefined`, `null`, `false`, `0` or `""`, and resolves to that. The function
   * is called at once, and again after each change of the data, of `status`, or of the status of a link.
   *
   * ```ts
   * await doc.until(() => doc.root.votes.size >= 3, { within: 60_000 });
   * ```
   * @throws `NOT_YET` if that did not happen in time.
   */
  until<R>(f: () => R, options: Within): Promise<R> {
    const { asks } = this.inside.calls;
    return asks.spans.around("until", () => asks.until(f, options, this.status));
  }

  /**
   * Waits until the document has what the server has, and the server has all edits from here: by default for 30 seconds.
   * @throws `NOT_YET` if that did not happen in time, `UNAUTHORIZED` if the server refuses, and `UNAVAILABLE` without a server.
   */
  async whenSynced(options: Within = SYNC_WAIT): Promise<void> {
    await this.until(() => isSynced(this.status.snapshot()), options);
  }

  /**
   * Starts a session, or resumes one from a token that any replica has issued. Linked tabs of one browser share what their user has
   * seen.
   *
   * @throws `BAD_BYTES`, `TOO_LARGE` or `WRONG_DOCUMENT` if the token can't be used here. Start a session without it then.
   */
  session(token = ""): Session {
    const { inside } = this;
    return new Session(inside.calls.asks, inside.calls.commits, (f, options) => this.edit(f, options), () => inside.identity.made, token);
  }

  /**
   * Creates a policy: rules that choose the consistency for each kind of data, so that calls only need to name their data.
   *
   * ```ts
   * const policies = doc.policy([{ data: "*", read: ["quorum", "eventual"], write: "majority", cutOff: "answer" }]);
   * const { value } = await policies.of("title").read({ within: 300 }, () => doc.root.title.value);
   * ```
   * @throws `BAD_VALUE` if a rule never applies or can't be kept, or if some calls have no rule.
   */
  policy(rules: readonly PolicyRule[]): Policies {
    return new Policies(rules, this.inside.calls.asks, this.session(), () => {
      const { voters } = this.health();
      const isLinked = ["syncing", "synced"].includes(this.status.snapshot().server);
      if (voters ? voters.reached >= voters.majority : isLinked) return "reached";
      return isLinked ? "unheard" : "cut off";
    });
  }

  /**
   * Calls a function with what changed, once after each edit and once after each batch of edits from elsewhere. Adding the first
   * listener reads the keys of all maps.
   * @returns a function that removes the listener.
   */
  onChange(listener: (batch: Batch) => void): () => void;
  /**
   * Calls a function with the changes of one field and of all below it, after each batch that has some. Their paths begin at the root.
   * @returns a function that removes the listener.
   */
  onChange(field: Pick<Field<unknown>, "path">, listener: (batch: Batch) => void): () => void;
  onChange(first: Pick<Field<unknown>, "path"> | ((batch: Batch) => void), listener?: (batch: Batch) => void): () => void {
    if (typeof first === "function") return this.inside.core.onChange(first);
    if (!Array.isArray(first?.path) || typeof listener !== "function") throw new CrdtError("BAD_VALUE", "expected a listener, or a field and a listener");

    return this.inside.core.onChange((batch) => {
      // The path is read each time, as an item gets another id if its edits are reissued.
      const changes = changesAt(batch, first.path);
      if (changes.length > 0) listener({ changes, origin: batch.origin, local: batch.local });
    });
  }

  /**
   * Calls a function for each edit that a concurrent one has hidden: first for those that the document holds, then for each new one.
   * Later edits sweep hidden ones away, so call this right after opening. While people keep overruling each other at one value, the
   * report waits for their last write.
   * @returns a function that removes the listener.
   */
  onConflict(listener: (conflict: Conflict) => void): () => void {
    return this.inside.conflicts.listen(listener);
  }

  /** The hidden edits that the document still holds. It looks through all of it. */
  conflicts(): readonly Conflict[] {
    return this.inside.conflicts.all();
  }

  /**
   * Writes a hidden edit again, in place of what shows. An item that it lies in comes back: whole if it went while `onConflict`
   * listened or `openDocuments` sent the document, and else with this edit alone. It leaves out a move that would close a cycle or whose
   * parent is gone, and a mark whose text is gone.
   * @throws `OUT_OF_RANGE` if nothing else is left of the edit.
   */
  writeAgain(conflict: Conflict, options: { origin?: unknown } = {}): void {
    this.inside.conflicts.settle(conflict, true, options.origin);
  }

  /** Drops a hidden edit, so that it is not told again after the next opening, on any replica. */
  dismiss(conflict: Conflict): void {
    this.inside.conflicts.settle(conflict, false);
  }

  /**
   * Calls a function with the bytes of each edit made here, once it is stored. Use it to send edits over a transport of your own:
   * a replica that merges the bytes has the edit. `origin` is what was passed to `edit`. If bytes get lost, `deltaSince` gives
   * what is missing. An edit is never split, so its bytes are as long as it is large. Several very large edits in a row, or many
   * edits behind a slow store, come together and without an origin.
   * @returns a function that removes the listener.
   */
  onDelta(listener: (bytes: Bytes, origin: unknown) => void): () => void {
    return this.inside.deltas.listen(listener);
  }

  /**
   * Calls a function with each notice: an event that is worth logging or showing, such as a failed store. The first listener also gets
   * earlier notices.
   * @returns a function that removes the listener.
   */
  onNotice(listener: (notice: Notice) => void): () => void {
    if (this.inside.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
    return this.inside.notices.listen(listener);
  }

  /**
   * Merges bytes from another replica: the result of `encode`, `deltaSince` or `onDelta`, in any order and any number of times. It also
   * takes the bytes of a Rust `Causal`. Sessions and reads at a level then rely on that state having all causes of its edits.
   *
   * @returns `grew`: whether something was new; `waiting`: how many deltas wait for others that they build on.
   * @throws `BAD_BYTES`, `UNSUPPORTED_FORMAT`, `TOO_LARGE` or `WRONG_DOCUMENT`; then nothing has changed.
   */
  merge(bytes: Uint8Array, options: { origin?: unknown } = {}): { grew: boolean; waiting: number } {
    this.inside.core.notInEdit("merge");
    return this.inside.merge(asBytes(bytes), options.origin);
  }

  /** Syncs through a port or a hub, as `connect(doc, to)` does. Inside `edit`, the link opens when the edit has ended. */
  connect(to: Port | Hub): Link {
    return linksOf(this.inside).connect(to);
  }

  /** Retries the links that are offline or were refused, at once. A `webSocket` calls its `token` function again. */
  reconnect(): void {
    linksOf(this.inside).reconnect();
  }

  /** The {@link snapshot}, for `JSON.stringify`, which gets each bigint as a string. */
  toJSON(key?: string): Snapshot<S> {
    return this.inside.core.root.toJSON(key) as Snapshot<S>;
  }

  /** Opens a presence, which shares short-lived state such as a cursor; see {@link openPresence}. */
  presence<P extends Value>(options: PresenceOptions = {}): Presence<P> {
    return openPresence<P>(this, options);
  }

  /** Which replica has which edits, and how large the document is. */
  inspect(): Inspection {
    const from = answerOf(seam.inspect(this.inside.machine.doc));
    const runs = (count: number, replica: () => string) => {
      const all: Record<string, [number, number][]> = {};
      for (; count > 0; count--) (all[replica()] ??= []).push([from.float(), from.float()]);
      return all;
    };
    const id = () => from.raw(16).toHex();
    const seen = runs(from.u32(), id);
    const peers = Array.from({ length: from.u32() }, () => ({ replica: id(), has: runs(from.u32(), id) }));
    const bytes = { sent: from.float(), received: from.float() };
    return { seen, peers, bytes, waiting: from.u32(), entries: from.float() };
  }
}

keepUnwrapped(Doc.prototype, "Doc");

/** A document in memory. Made by {@link createDoc}. */
export class MemoryDoc<S extends Schema> extends Doc<S> {
  /**
   * The whole document as bytes, with a checksum. Replicas with the same edits give the same bytes. Takes time in proportion to the
   * size of the document. The id of this replica is not included.
   */
  encode(): Bytes {
    return this.inside.deltas.take("encode", seam.encode)[0];
  }

  /** Which edits this replica has. Pass it to `deltaSince` of another replica. */
  version(): Bytes {
    return this.inside.deltas.take("version", seam.version)[0];
  }

  /** The changes, removals included, that a replica with this version does not have yet. */
  deltaSince(version: Uint8Array): Bytes {
    return this.inside.deltas.take("deltaSince", since(version))[0];
  }

  /**
   * Hands the last edits to the links that are synced, and closes the document, its links and its presence. After that, reading,
   * editing and subscribing throw `DISPOSED`. `status`, unsubscribing and the snapshots that were read last still work, so that
   * components can unmount in any order.
   */
  dispose(): void {
    void this.inside.close();
  }

  declare readonly [Symbol.dispose]: () => void;
}

/**
 * A document with a store. Made by {@link openDoc}. You may send the bytes that it returns to others, so they contain only stored
 * edits.
 */
export class StoredDoc<S extends Schema> extends Doc<S> {
  /** The whole document as bytes, once it is stored. @throws `STORAGE` or `STORE_STALLED`, as a rejection. */
  async encode(): Promise<Bytes> {
    return this.inside.deltas.takeStored("encode", seam.encode);
  }

  /**
   * Which edits this replica has, once they are stored. Pass it to `deltaSince` of another replica. @throws `STORAGE` or `STORE_STALLED`, as a
   * rejection.
   */
  async version(): Promise<Bytes> {
    return this.inside.deltas.takeStored("version", seam.version);
  }

  /**
   * The changes, removals included, that a replica with this version does not have yet, once they are stored. @throws `STORAGE`
   * or `STORE_STALLED`, as a rejection.
   */
  async deltaSince(version: Uint8Array): Promise<Bytes> {
    return this.inside.deltas.takeStored("deltaSince", since(version));
  }

  /** @internal Told of the promise that it ends. */
  ending: ((end: Promise<void>) => void) | undefined;
  /** @internal */
  closing: Promise<void> | undefined;

  /**
   * Closes the document, its links and listeners. Resolves when all edits are stored and handed to the links that are synced, and
   * the store is closed. If the same program opens the document again before that, {@link openDoc} waits.
   * @throws `STORAGE`, as a rejection, if the last write fails. It resolves if the store had failed before, as that was reported.
   */
  async dispose(): Promise<void> {
    const end = (this.closing ??= this.inside.close());
    this.ending?.(end);
    await end;
  }

  declare readonly [Symbol.asyncDispose]: () => Promise<void>;
}

disposable(MemoryDoc.prototype, MemoryDoc.prototype.dispose);
disposable(StoredDoc.prototype, StoredDoc.prototype.dispose, Symbol.asyncDispose);

const since = (version: Uint8Array) => (doc: number) => seam.delta_since(doc, asBytes(version));

function asBytes(bytes: unknown): Uint8Array {
  if (isBytes(bytes)) return bytes;
  throw new CrdtError("BAD_BYTES", `expected a Uint8Array, not ${foundOf(bytes)}`);
}

/** Options that {@link createDoc} and {@link openDoc} share. */
export interface DocOptions<S extends Schema> extends VoterOptions {
  /** The fields; see {@link t}. Fields in the data that the schema does not name are kept and passed on. */
  schema: S;
  /** The name of the document. Replicas with the same name sync with each other, in every language. Others are refused. */
  documentId: string;
  /** Bytes of another replica to start from. A document that has a seed takes no other result of `createSeed`. */
  initial?: Uint8Array;
}

/**
 * Creates a replica of a document in memory, with a new replica id.
 *
 * ```ts
 * using doc = createDoc({ schema: { visits: t.gCounter() }, documentId: "home" });
 * doc.root.visits.increment();
 * ```
 * @throws `SCHEMA` for an invalid schema, and what {@link Doc.merge} throws for `initial`.
 */
export function createDoc<const S extends Schema>({ schema, documentId = newDocumentId(), initial, ...voters }: CreateOptions<S>): MemoryDoc<S> {
  const inside = new DocRuntime({ documentId, schema, scope: scopeOf(documentId) }, voters);
  const doc = new MemoryDoc<S>(inside);
  try {
    inside.startFrom(initial && asBytes(initial));
    const id = initial && answerOf(seam.id_after(inside.machine.doc));
    if (id && !id.done) inside.machine.adopt(id.raw(16).slice(), 1);
  } catch (error) {
    doc.dispose();
    throw error;
  }
  return doc;
}

/** Options of {@link createDoc}. */
export interface CreateOptions<S extends Schema> extends Omit<DocOptions<S>, "documentId"> {
  /** As for {@link openDoc}. If you leave it out, a new document is created, and others can join it by its `documentId`. */
  documentId?: string | undefined;
}

/** Options of {@link openDoc}. */
export interface OpenOptions<S extends Schema> extends DocOptions<S> {
  /** Where the document is stored. */
  store: Store;
  /** Connections to open at the start. */
  links?: readonly (Port | Hub)[];
  /**
   * Whether to sync with the other tabs and workers of this origin that use the same store, by `broadcast()`. The default is
   * `true` if the store and the browser allow it, and `links` has no `broadcast()` itself.
   */
  tabs?: boolean;
  /**
   * Called with the progress periodically, and once at the end. The store is read in steps of about 8 ms, so the browser can render and
   * handle input in between. If the function throws, opening continues. For the progress of syncing, see {@link Doc.status}.
   */
  onProgress?: (progress: Progress) => void;
  /**
   * Cancels opening: the promise rejects at once with the signal's reason, and everything is closed again. Once the document is
   * open, the signal has no effect.
   */
  signal?: Signal;
}

/** The part of `AbortSignal` that is used. */
export interface Signal {
  readonly aborted: boolean;
  readonly reason: any;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/**
 * Opens a document from a store. Resolves when the stored data is loaded; it does not wait for the network.
 *
 * If the store allows it, several replicas can have the document open at once, such as several browser tabs. Tabs sync with each other
 * automatically. All other connections are given in `links`.
 * @throws `STORAGE` if the store can't be opened, `BAD_BYTES` if its data is damaged, `UNSUPPORTED_FORMAT` if a newer version
 * wrote it, the reason of `signal`, and what {@link createDoc} throws.
 */
export async function openDoc<const S extends Schema>(options: OpenOptions<S>): Promise<StoredDoc<S>> {
  const { signal } = options;
  const opening = open(options);
  if (!signal) return opening;
  return new Promise((resolve, reject) => {
    const abort = () => {
      reject(signal.reason);
      // It may have been too late to notice on the way.
      noteEnding(options, opening.then((doc) => doc.dispose()));
    };
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort);
    opening.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** What is being closed, by store and document: who opens it again waits for that. */
const endings = new WeakMap<Store, Map<string, Promise<unknown>>>();

function noteEnding({ store, documentId }: Pick<OpenOptions<Schema>, "store" | "documentId">, end: Promise<unknown>): void {
  const ends = endings.get(store) ?? new Map<string, Promise<unknown>>();
  endings.set(store, ends);
  const all = Promise.allSettled([ends.get(documentId), end]).then(() => {
    if (ends.get(documentId) === all) ends.delete(documentId);
  });
  ends.set(documentId, all);
}

/** All of it, step by step; what was opened is closed in peace when it is given up. */
async function open<const S extends Schema>(options: OpenOptions<S>): Promise<StoredDoc<S>> {
  const { schema, documentId, initial, store, links = [], signal, onProgress } = options;
  const goOn = () => {
    if (signal?.aborted) throw signal.reason;
  };
  const progress = new Listeners<[Progress]>();
  if (onProgress) progress.add(onProgress);
  const tell = (how: Progress) => {
    if (!signal?.aborted) progress.emit(Object.freeze(how));
  };
  goOn();
  const scope = scopeOf(documentId);
  if (typeof store?.open !== "function")
    throw new CrdtError("BAD_VALUE", "openDoc needs the option store, such as indexedDb(), fileStore(folder) or memoryStore()");
  await endings.get(store)?.get(documentId);
  goOn();
  checkSchema(schema);
  const kept = await wrapped(() => store.open(documentId, (id) => options.voters?.includes(id) ?? false));
  let doc: StoredDoc<S> | undefined;
  try {
    goOn();
    tell({ phase: "store", done: 0, total: 0 });
    const rows = await wrapped(() => kept.load());
    goOn();
    const loaded = await load(rows, tell, goOn);
    let inside: DocRuntime;
    try {
      inside = new DocRuntime({ documentId, schema, scope }, options, { kept, loaded, Keeper });
    } catch (error) {
      dropLoaded(loaded);
      throw error;
    }
    doc = new StoredDoc<S>(inside);
    doc.ending = (end) => noteEnding(options, end);
    await inside.keeper?.tidy();
    goOn();
    inside.startFrom(initial && asBytes(initial), !isSecondSeed(doc, initial));
    for (const link of links) connect(doc, link);
    if (kept.tabs && options.tabs !== false && canBroadcast() && !links.some(isBroadcast)) connect(doc, broadcast());
    return doc;
  } catch (error) {
    await (doc ? doc.dispose() : kept.close());
    throw error;
  }
}

/** @internal The id of a seed's writer begins with so many zeros. Where the greater id wins, a user does. */
export const SEED_ZERO_BYTES = 5;

/** @internal The results of `createSeed`. */
export const seeds = new WeakSet<Uint8Array>();

/**
 * @internal Whether `initial` is a seed, and the document has one already. A program that makes its seed at each start
 * gets other bytes from a new template or a new release, which would double the content of every stored document.
 */
export function isSecondSeed<S extends Schema>(doc: Doc<S>, initial: Uint8Array | undefined): boolean {
  if (!initial || !seeds.has(initial)) return false;
  return Object.keys(doc.inspect().seen).some((writer) => writer.startsWith("00".repeat(SEED_ZERO_BYTES)));
}

async function wrapped<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    if (CrdtError.is(cause)) throw cause;
    throw new CrdtError("STORAGE", `the store can't be opened: ${messageOf(cause)}`, { cause });
  }
}

function scopeOf(documentId: string): Uint8Array {
  if (typeof documentId !== "string" || documentId === "") throw new CrdtError("BAD_VALUE", "documentId must be a string that is not empty, such as newDocumentId() returns");
  return answerOf(seam.scope_of(utf8(documentId))).raw(16);
}

/** Returns a random `documentId` for a new document. */
export function newDocumentId(): string {
  return randomBytes(16).toHex();
}
