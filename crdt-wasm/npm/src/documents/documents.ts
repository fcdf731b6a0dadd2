import { isBytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import type { Field } from "../base/field.js";
import { attempt, disposable, soon } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import type { VoterOptions, Within } from "../calls/level.js";
import { type DocOptions, isSecondSeed, openDoc, type StoredDoc } from "../document/doc.js";
import type { Hub } from "../document/port.js";
import { isSynced, type Status, SYNC_WAIT } from "../document/status.js";
import { checkSchema, type Schema } from "../fields/schema.js";
import { type Lease, take } from "../store/locks.js";
import type { Store } from "../store/store.js";
import { alone, type Catalog, CATALOG_ID, deleteAll, deleteOne, hasEnded, inTime, isUnsent, openCatalog, reread, unknownTo } from "./catalog.js";
import { CatalogConflicts } from "./conflicts.js";
import { gated } from "./gate.js";
import { countAsUnsent, type DocHandle, hasUnsent, Shared } from "./handle.js";
import { dropUnsavedEdits, passUnsavedEdits } from "./preview.js";
import { type Obstacle, send, Sender } from "./sender.js";
import { Turns } from "./turns.js";

/** Options of {@link openDocuments}. They apply to all documents. */
export interface DocumentsOptions extends VoterOptions {
  /** Where the documents are stored. It must have `delete`, as those of this package do. */
  store: Store;
  /** Whether a logout also deletes the documents that only `openDoc` has opened in the store. That needs its method `list`. */
  ownsStore?: boolean;
  /** The server to sync with, such as a `webSocket`. Pass a function if documents differ in their token or their server. */
  server?: Hub | ((documentId: string) => Hub);
  /**
   * Called each time `open` has loaded a document, before anybody can edit it. Call `signIn` here. `open` waits for this callback and
   * fails if it does, so the callback must not wait for another call about the same document.
   */
  onOpen?: (doc: StoredDoc<Schema>) => unknown;
}

/** Whether all documents are stored and synced. */
export interface DocumentsStatus {
  /** `loggedOut` means that the user has logged out, in this tab or another one. */
  readonly state: "open" | "loggedOut" | "disposed";
  /** The worst state among the open documents and those with unsent edits, except the `deleted` ones. It is `synced` if there are none. */
  readonly server: Status["server"];
  /** Whether syncing was paused by {@link Documents.pause}. Then `server` is `offline`. */
  readonly paused: boolean;
  readonly storage: "saving" | "saved" | "failed";
  /** The documents with edits that the server is not known to have, sorted. */
  readonly unsent: readonly string[];
  /** The open or unsent documents that the server has deleted, sorted; absent if there are none. They stay here until you `delete` them. */
  readonly deleted?: readonly string[];
}

/** The result of a deletion or a logout. */
export interface Removal {
  /** If `false`, nothing has changed, unless another tab has edited meanwhile: see {@link Documents.delete} and {@link Documents.logout}. */
  readonly done: boolean;
  /** The documents that prevented it, because they have unsent edits or can't be read. */
  readonly unsent: readonly string[];
}

type Listen = (type: "online", f: () => void) => void;
const page = globalThis as { addEventListener?: Listen; removeEventListener?: Listen };

/**
 * Opens a store to manage all documents of a user, and starts sending the edits that the server lacks. It does not wait for the
 * network.
 * @throws as `openDoc`, `NOT_READY` if nothing has imported `crdt-wasm` yet, and `STORE_STALLED` if another tab blocks the store.
 */
export async function openDocuments(options: DocumentsOptions): Promise<Documents> {
  if (typeof options?.store?.delete !== "function") throw new CrdtError("BAD_VALUE", "openDocuments needs a store with the method delete");
  const { server } = options;
  if (server && typeof server !== "function" && typeof server.start !== "function") throw new CrdtError("BAD_VALUE", "server must be a hub, such as webSocket(url)");
  return new Documents(options, ...(await openCatalog(options)));
}

/** The documents of one user on one device. Made by {@link openDocuments}. */
export class Documents {
  readonly status: Pick<Field<DocumentsStatus>, "snapshot" | "subscribe">;
  /** The names of the documents that any tab has opened here, sorted. */
  readonly ids: Pick<Field<readonly string[]>, "snapshot" | "subscribe">;
  readonly #options: DocumentsOptions;
  readonly #catalog: Catalog;
  readonly #login: string;
  /** A logout in another tab waits for its release. */
  readonly #lease: Lease | undefined;
  readonly #open = new Map<string, Shared>();
  /** Closed documents of which it is not known yet whether they have unsent edits. */
  readonly #unchecked: Set<string>;
  readonly #turns = new Turns();
  readonly #sender: Sender;
  readonly #listeners = new Listeners<[]>();
  #state: DocumentsStatus["state"] = "open";
  #status!: DocumentsStatus;
  #ids: readonly string[] = [];
  #told: readonly unknown[] = [];
  #isDue = false;
  #deleting: Promise<readonly string[]> | undefined;
  #ending: Promise<void> | undefined;

  /** @internal */
  constructor(options: DocumentsOptions, catalog: Catalog, lease: Lease | undefined) {
    this.#lease = lease;
    const { known, inUse, unsent, paused, login } = catalog.root;
    [this.#options, this.#catalog, this.#login, this.#unchecked] = [options, catalog, login.value ?? "", new Set(inUse)];
    const subscribe = (listener: () => void) => this.#listeners.add(listener);
    this.status = { snapshot: () => this.#look(), subscribe };
    this.ids = { snapshot: () => (this.#state === "open" ? known.snapshot() : this.#ids), subscribe };
    this.#sender = new Sender(
      () => (this.#state === "open" && options.server && !paused.value ? unsent.snapshot().filter((id) => !this.#open.has(id)) : []),
      (id) => this.#turns.take(id, (wanted) => this.#visit(id, wanted)),
      this.#changed,
    );
    paused.subscribe(() => this.#sender.wake());
    catalog.subscribe(this.#changed);
    catalog.status.subscribe(this.#changed);
    page.addEventListener?.("online", this.reconnect);
    void this.#checkInUse();
  }

  /**
   * Opens a document, or creates it. Resolves when its stored data is loaded.
   * @throws `SCHEMA` if it is open with another schema object, and what `openDoc` throws.
   */
  open<const S extends Schema>({ schema, documentId: id, initial }: Pick<DocOptions<S>, "schema" | "documentId" | "initial">): Promise<DocHandle<S>> {
    return this.#turns.take(id, async () => {
      this.#alive();
      checkName(id);
      checkSchema(schema);
      if (initial && !isBytes(initial)) throw new CrdtError("BAD_VALUE", "initial must be bytes, such as those of createSeed or copyOf");
      if (this.#open.get(id)?.doc.inside.core.closed) await this.#close(id);
      const wasOpen = this.#open.has(id);
      const shared = this.#open.get(id) ?? (await this.#share(id, schema));
      const handle = shared.handle();
      try {
        this.#alive();
        if (shared.doc.inside.definition.schema !== schema) throw new CrdtError("SCHEMA", `"${id}" is open with another schema: pass the same schema object each time`);
        if (!wasOpen) await this.#options.onOpen?.(shared.doc);
        this.#alive();
        if (initial && !isSecondSeed(shared.doc, initial)) shared.doc.merge(initial);
        passUnsavedEdits(this, id, shared.doc);
      } catch (error) {
        handle.close().catch(() => {});
        // In this turn, or the next call would get a document that `onOpen` has failed on.
        if (!wasOpen) await this.#close(id).catch(() => {});
        throw error;
      }
      return handle as DocHandle<S>;
    });
  }

  /**
   * Deletes a document from this device, and closes it in all tabs. The server keeps it. Unsent edits prevent this, unless you `discard` them.
   * If another tab edits the document as the deletion begins, the document is closed but not deleted, and `done` is `false`.
   */
  delete(documentId: string, { discard = false }: { discard?: boolean } = {}): Promise<Removal> {
    return this.#turns.take(documentId, async () => {
      this.#alive();
      checkName(documentId);
      const { known, inUse, unsent, closing } = this.#catalog.root;
      const isInTheWay = async () => {
        await inTime(() => this.#visit(documentId));
        this.#alive();
        return this.#unsent().includes(documentId);
      };
      const refusal = { done: false, unsent: [documentId] };
      if (!discards(discard)) {
        if (!known.has(documentId) && !this.#open.has(documentId)) await (await this.#enrol(documentId, {})).dispose();
        if (await isInTheWay()) return refusal;
      }
      await inTime(() => this.#close(documentId).catch(() => {}));
      let lease;
      try {
        if (!discard && this.#lease) {
          // A store that is full must not keep its data.
          attempt(() => closing.add(documentId));
          lease = await this.#lock(documentId);
          if (await isInTheWay()) return refusal;
        }
        await deleteOne(this.#options.store, documentId);
        await this.#catalog.edit(() => [known, inUse, unsent].forEach((set) => set.delete(documentId))).stored;
        await new CatalogConflicts(this.#catalog, documentId).erase();
        return { done: true, unsent: [] };
      } finally {
        attempt(() => closing.delete(documentId));
        lease?.release();
      }
    });
  }

  /**
   * Deletes all documents from this device, and closes this object in all tabs. Unsent edits prevent this, unless you `discard` them.
   *
   * Documents that only `openDoc` has opened stay, unless {@link DocumentsOptions.ownsStore} is set. If another tab edits documents as
   * the logout begins, this object is closed, but those documents stay, and `done` is `false`.
   * @throws `STORE_STALLED` if another tab does not respond for ten seconds. Retry, or let the next `openDocuments` complete the
   * logout.
   */
  logout({ discard = false }: { discard?: boolean } = {}): Promise<Removal> {
    return alone(this.#options.store, async () => {
      const { known, login, ended, spares } = this.#catalog.root;
      // They are not added to the catalog, which would send them to a server that they may not be meant for.
      const others = [];
      if (!discards(discard) && this.#state === "open") {
        // The catalog is only a hint: a program may also edit by `openDoc`.
        await reread(this.#catalog, this.#options.store);
        for (const id of known) await inTime(() => this.#check(id));
        for (const id of await unknownTo(this.#catalog, this.#options)) if (await isUnsent(this.#options, this.#catalog, id)) others.push(id);
      }
      if (this.#state !== "loggedOut") {
        this.#alive();
        const unsent = discard ? [] : [...this.#unsent(), ...others].sort();
        if (unsent.length > 0) return { done: false, unsent };
        // A store that is full must not keep its data.
        attempt(() => {
          spares.set(!discard);
          ended.add(login.value ?? "");
        });
      }
      const steps = Promise.all([this.#deleting?.catch(() => {}), inTime(() => this.#end("loggedOut").catch(() => {}))]);
      // A second call goes on where the first has stopped.
      const unsent = await (this.#deleting = steps.then(([left]) => (left?.length === 0 ? left : deleteAll(this.#options, this.#login, discard))));
      return { done: unsent.length === 0, unsent };
    });
  }

  /** Waits until all open documents are synced, and the server has the edits of all closed ones. @throws as {@link DocHandle.whenSynced}. */
  async whenSynced(options: Within = SYNC_WAIT): Promise<void> {
    this.#alive();
    this.#sender.wake();
    await this.#catalog.inside.calls.asks.until(() => this.#state === "open" && isSynced(this.#look()), options, this.status);
  }

  /** Tries at once to reach the server again, for open and closed documents. */
  readonly reconnect = (): void => {
    for (const { doc } of this.#open.values()) attempt(() => doc.reconnect());
    this.#sender.wake();
  };

  /** Disconnects from the server until {@link resume}, in all tabs and also after a reload. Tabs still sync, and HTTP calls still work. */
  pause(): void {
    this.#alive();
    this.#catalog.root.paused.set(true);
  }

  /** Ends a {@link pause}, and sends what was edited meanwhile. */
  resume(): void {
    this.#alive();
    this.#catalog.root.paused.set(false);
  }

  /** Closes all documents, and keeps their data. @throws as `doc.dispose`. */
  dispose(): Promise<void> {
    return this.#end("disposed");
  }

  declare readonly [Symbol.asyncDispose]: () => Promise<void>;

  #alive(): void {
    if (this.#state !== "open") throw new CrdtError("DISPOSED", this.#state === "loggedOut" ? "the user has logged out" : "the documents were disposed");
  }

  #serverOf(id: string): Hub | undefined {
    const { server } = this.#options;
    const hub = typeof server === "function" ? server(id) : server;
    return hub && gated(hub, this.#catalog.root.paused);
  }

  /** Each tab shares this lock while it has the document open. */
  async #lock(id: string, options?: { mode: "shared" }): Promise<Lease | undefined> {
    return this.#lease && inTime((signal) => take("crdt ", `${this.#login} ${id}`, { ...options, signal }));
  }

  /** Opens a document, and notes that in the catalog. */
  async #enrol(id: string, schema: Schema, server?: Hub): Promise<StoredDoc<Schema>> {
    const { known, inUse, closing } = this.#catalog.root;
    const isNew = !known.has(id);
    closing.delete(id);
    // First, so that no crash leaves edits of which the catalog does not know.
    await this.#catalog.edit(() => [known, inUse].forEach((set) => set.add(id))).stored;
    this.#alive();
    const doc = await openDoc({ ...this.#options, schema, documentId: id, links: server ? [server] : [] });
    if (isNew) countAsUnsent(doc);
    new CatalogConflicts(this.#catalog, id).attach(doc);
    return doc;
  }

  async #share(id: string, schema: Schema): Promise<Shared> {
    const server = this.#serverOf(id);
    const lease = await this.#lock(id, { mode: "shared" });
    const doc = await this.#enrol(id, schema, server).catch((error) => {
      lease?.release();
      throw error;
    });
    const shared = new Shared(doc, () => this.#turns.take(id, () => this.#release(id)), lease);
    this.#open.set(id, shared);
    doc.status.subscribe(this.#changed);
    this.#changed();
    return shared;
  }

  async #release(id: string): Promise<void> {
    const shared = this.#open.get(id);
    if (!shared || shared.isUsed) return;
    // If this throws, the replica has the only copy of some edits.
    if (shared.doc.inside.writes.isUnsaved) await shared.doc.inside.writes.stored();
    await this.#close(id);
  }

  async #close(id: string): Promise<void> {
    const shared = this.#open.get(id);
    if (!shared) return;
    try {
      await shared.dispose();
    } finally {
      this.#open.delete(id);
      const isUnsent = hasUnsent(shared.doc);
      this.#note(id, isUnsent, false);
      if (isUnsent) this.#sender.wake(id);
    }
  }

  /** Finds out whether a closed document has unsent edits. With `wanted`, it tries to send them until that resolves. */
  async #visit(id: string, wanted?: Promise<void>): Promise<Obstacle> {
    if (this.#state !== "open" || this.#open.has(id)) return undefined;
    let isUnsent = true;
    try {
      if (!this.#catalog.root.known.has(id)) return undefined;
      const server = wanted && this.#serverOf(id);
      const doc = await openDoc({ ...this.#options, schema: {}, documentId: id });
      const sending = server && hasUnsent(doc) ? new CatalogConflicts(this.#catalog, id).watch(doc, () => send(doc, server, wanted)) : Promise.resolve(undefined);
      const obstacle = await sending.finally(() => doc.dispose());
      isUnsent = hasUnsent(doc);
      return obstacle;
    } catch {
      // Opening the document tells why.
      return "failed";
    } finally {
      this.#note(id, isUnsent, false);
    }
  }

  async #check(id: string): Promise<void> {
    await this.#turns.take(id, () => this.#visit(id));
    this.#unchecked.delete(id);
  }

  async #checkInUse(): Promise<void> {
    for (const id of this.#unchecked) await this.#check(id);
    this.#sender.wake();
  }

  /** Writes into the catalog what differs. If its store has failed, the status says so. */
  #note(id: string, isUnsent: boolean | undefined, isInUse: boolean): void {
    const { known, inUse, unsent } = this.#catalog.root;
    const mark = (set: typeof inUse, isIn: boolean) => set.has(id) !== isIn && (isIn ? set.add(id) : set.delete(id));
    attempt(() => {
      if (isUnsent !== undefined) mark(unsent, isUnsent && known.has(id));
      mark(inUse, isInUse);
    });
    if (!isInUse) this.#changed();
  }

  #unsent(): string[] {
    const open = [...this.#open].flatMap(([id, { doc }]) => (hasUnsent(doc) ? id : []));
    return [...open, ...this.#catalog.root.unsent.snapshot().filter((id) => !this.#open.has(id))].sort();
  }

  #look(): DocumentsStatus {
    if (this.#state !== "open") return this.#status;
    const unsent = Object.freeze(this.#unsent());
    const statuses = [this.#catalog, ...Array.from(this.#open.values(), ({ doc }) => doc)].map((doc) => doc.status.snapshot());
    const states = new Set<string>(statuses.flatMap(({ server, storage, deleted }) => (deleted ? storage : [server, storage])));
    const deleted = [];
    for (const id of new Set([...this.#open.keys(), ...unsent, ...this.#unchecked])) {
      const [shared, obstacle] = [this.#open.get(id), this.#sender.obstacleOf(id)];
      if (shared ? shared.doc.status.snapshot().deleted : obstacle === "deleted") deleted.push(id);
      else if (!shared) states.add("syncing").add(obstacle ?? "syncing");
    }
    const worst = <T extends string>(...order: T[]) => order.find((state) => states.has(state));
    const paused = this.#catalog.root.paused.value;
    const reach = paused ? "offline" : (worst("refused", "offline", "connecting", "syncing") ?? "synced");
    const server = this.#options.server ? reach : "none";
    const next: DocumentsStatus = { state: "open", server, paused, storage: worst("failed", "saving") ?? "saved", unsent, ...(deleted.length > 0 && { deleted: deleted.sort() }) };
    if (JSON.stringify(next) !== JSON.stringify(this.#status)) this.#status = Object.freeze(next);
    return this.#status;
  }

  readonly #changed = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    soon(() => {
      this.#isDue = false;
      if (this.#state === "open") this.#follow();
      const [before, now] = [this.#told, [this.#look(), this.ids.snapshot()]];
      this.#told = now;
      if (now.some((part, at) => part !== before[at])) this.#listeners.emit();
    });
  };

  /** Acts on what other tabs have written into the catalog, and tells them of the documents here. */
  #follow(): void {
    const { known, ended, closing } = this.#catalog.root;
    const stays = (id: string) => known.has(id) && !closing.has(id);
    if (hasEnded(this.#catalog) || ended.has(this.#login)) return void this.#end("loggedOut").catch(() => {});
    for (const [id, shared] of this.#open) {
      if (stays(id)) this.#note(id, shared.news(), true);
      else this.#turns.take(id, async () => stays(id) || this.#close(id)).catch(() => {});
    }
    this.#sender.schedule();
  }

  #end(state: "loggedOut" | "disposed"): Promise<void> {
    if (this.#ending) return this.#ending;
    const isKept = state === "disposed";
    this.#status = Object.freeze({ ...this.#look(), state, ...(isKept ? {} : { unsent: [] }) });
    if (isKept) this.#ids = this.ids.snapshot();
    this.#state = state;
    dropUnsavedEdits(this);
    page.removeEventListener?.("online", this.reconnect);
    this.#changed();
    return (this.#ending = this.#closeAll());
  }

  async #closeAll(): Promise<void> {
    const closeOpen = () => Promise.allSettled([...this.#open.keys()].map((id) => this.#close(id)));
    // At once, so that no edit follows. And again for those that were being opened.
    const ends = await closeOpen();
    await this.#turns.drain();
    await closeOpen();
    await this.#catalog.dispose().finally(() => this.#lease?.release());
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }
}

keepUnwrapped(Documents.prototype, "Documents");
disposable(Documents.prototype, Documents.prototype.dispose, Symbol.asyncDispose);

function discards(discard: unknown): boolean {
  if (typeof discard !== "boolean") throw new CrdtError("BAD_VALUE", "discard must be true or false");
  return discard;
}

function checkName(id: string): void {
  if (typeof id !== "string" || id === "" || id === CATALOG_ID) throw new CrdtError("BAD_VALUE", `documentId must be a string other than "" and "${CATALOG_ID}"`);
}
