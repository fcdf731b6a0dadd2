import { unhex } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { freshId } from "./fresh.js";
import { shareLastWrites } from "./leaving.js";
import { lendId } from "./locks.js";
import { newer } from "./newer.js";
import { type Kept, packRows, splitRows, type Store } from "./store.js";

// What is used of IndexedDB, in its smallest form.
interface Request<T> {
  result: T;
  error: unknown;
  onsuccess: (() => void) | null;
  onerror: (() => void) | null;
}
interface OpenRequest extends Request<Database> {
  transaction: Transaction;
  onupgradeneeded: (() => void) | null;
  onblocked: (() => void) | null;
}
interface Database {
  createObjectStore(name: string): void;
  transaction(names: string[], mode: "readonly" | "readwrite", options: { durability: "strict" | "relaxed" }): Transaction;
  close(): void;
  onversionchange: (() => void) | null;
  onclose: (() => void) | null;
}
interface Transaction {
  objectStore(name: string): ObjectStore;
  abort(): void;
  commit(): void;
  error: unknown;
  oncomplete: (() => void) | null;
  onabort: (() => void) | null;
}
interface ObjectStore {
  get(key: unknown): Request<unknown>;
  getAll(): Request<unknown[]>;
  getAllKeys(): Request<unknown[]>;
  put(value: unknown, key: unknown): unknown;
  delete(key: unknown): unknown;
}
interface Factory {
  open(name: string, version: number): OpenRequest;
  deleteDatabase(name: string): Request<unknown>;
  /** Firefox has it from version 126 on. */
  databases?(): Promise<{ name: string }[]>;
}
declare const indexedDB: Factory | undefined;

const ROWS = "rows";
const IDS = "ids";

/** One place in the pool of ids. A tab locks it by its key. */
interface Slot {
  /** New for each opening. Each write checks it, so a tab that has lost its lock or its database cannot write any more. */
  readonly term: string;
  /** The id to write under, and those that it has replaced since a server last confirmed one. */
  readonly ids: readonly [string, ...string[]];
  /** When the first of them was made or confirmed. */
  readonly sinceMs: number;
  /** The run of the browser in which that id was last known to have all its edits here. */
  readonly run: string | undefined;
}

/** An id is trusted for this long, because a virtual machine or a tool can also put back the data of a browser that runs. */
const TRUSTED_MS = 3_600_000;
const IDS_MAX = 64;

/** The first release kept only a number under the id itself. That id has rights, and may have edits that were not sent. */
function upgraded(key: string, stored: Slot | undefined): Slot | undefined {
  return !stored?.ids && /^[0-9a-f]{32}$/.test(key) ? { term: "", ids: [key], sinceMs: 0, run: undefined } : stored;
}

/** The slot for a new opening. */
function reopened(before: Slot | undefined, runs: readonly (string | undefined)[], needs: (id: string) => boolean): Slot {
  const [term, now, run] = [freshId(), Date.now(), runs[0]];
  if (before?.ids) {
    if (runs.includes(before.run) && Math.abs(now - before.sinceMs) < TRUSTED_MS) return { ...before, term, run };
    if (needs(before.ids[0])) return { ...before, term };
  }
  return { term, ids: [freshId(before?.ids?.[0]), ...(before?.ids ?? []).slice(0, IDS_MAX)], sinceMs: now, run };
}

/**
 * Keeps documents in IndexedDB, each in its own database. All tabs of an origin can open a document at the same time. Each tab writes
 * under a replica id of its own: it takes one from a pool and locks it. Browsers offer no locks over plain HTTP. There, a server lends
 * an id, or each page load takes a new one.
 *
 * A browser profile may have been restored from a backup, so opening a document may take a new id: see `docs/operation/backups.md` in
 * the manual.
 *
 * Without IndexedDB, for example on a server, you can create this store, but opening a document throws `PLATFORM`.
 *
 * An edit counts as stored when the browser says that it is on the disk.
 */
export function indexedDb(): Store {
  return {
    delete: (documentId) =>
      new Promise((resolve, reject) => {
        if (typeof indexedDB === "undefined") return resolve();
        const request = indexedDB.deleteDatabase(`crdt:${documentId}`);
        request.onsuccess = () => resolve();
        request.onerror = () => reject(request.error);
      }),
    async list() {
      const bases = typeof indexedDB === "undefined" ? undefined : await indexedDB.databases?.();
      return (bases ?? []).flatMap(({ name }) => (name.startsWith("crdt:") ? name.slice("crdt:".length) : []));
    },
    async open(documentId, needs = () => false): Promise<Kept> {
      const base = new Base(`crdt:${documentId}`);
      const lease = await lendId(`crdt:${documentId}`, {
        known: () => base.run([IDS], "readonly", (at) => at(IDS).getAllKeys()) as Promise<string[]>,
        // A tab takes the first free key. New ones sort last, so a tab that is alone gets the same slot, with its rights.
        // After a reload it can get another one, if the browser has not released the old lock yet.
        fresh: () => `t${Date.now()}${freshId()}`,
      });
      // Tabs without locks share one slot, and take no id from it. It only shows them whether the database is still the same.
      const key = lease?.id ?? "";
      const take = (stored: Slot | undefined) => (lease || !stored ? reopened(upgraded(key, stored), lease?.runs ?? [], needs) : stored);
      let slot!: Slot;
      /** Reads the slot as it is stored now. */
      const look = (pool: ObjectStore, then: (stored: Slot | undefined) => unknown) => {
        const request = pool.get(key) as Request<Slot | undefined>;
        request.onsuccess = () => then(request.result);
      };
      try {
        await base.run([IDS], "readwrite", (at) => look(at(IDS), (stored) => at(IDS).put((slot = take(stored)), key)));
      } catch (error) {
        lease?.release();
        base.close();
        throw error;
      }
      const isOurs = (stored: Slot | undefined) => stored?.term === slot.term;
      const put = (table: ObjectStore, rows: Uint8Array) => {
        for (const [key, value] of splitRows(rows)) table.put(value, key);
      };
      const others = shareLastWrites(base.name, (write) => {
        const finish = base.run([ROWS, IDS], "readwrite", (at) => {
          const request = at(IDS).get(write.slot) as Request<Slot | undefined>;
          // Whoever has taken the slot since goes on from the rows that were there, and uses the same dots for other edits.
          request.onsuccess = () => request.result?.term === write.term && put(at(ROWS), write.rows);
        });
        // Nobody was told that these rows are stored.
        finish.catch(() => {});
      });
      return {
        id: lease && unhex(slot.ids[0]),
        earlier: slot.ids.slice(1),
        confirm(id) {
          const confirmed = { ...slot, ids: [id], sinceMs: Date.now() };
          // If this fails, the next opening has to ask again.
          base.run([IDS], "readwrite", (at) => look(at(IDS), (stored) => isOurs(stored) && at(IDS).put(confirmed, key))).catch(() => {});
        },
        inherits: lease !== undefined,
        sole: false,
        tabs: true,
        async load() {
          let rows: readonly [Uint8Array, Uint8Array][] = [];
          await base.run([ROWS], "readonly", (at) => {
            readAll(at(ROWS), (all) => (rows = all));
            return undefined;
          });
          return [packRows(rows)];
        },
        append(rows, leaving) {
          if (leaving) others?.pass({ slot: key, term: slot.term, rows });
          return base.run([ROWS, IDS], "readwrite", (at, abort, commit) => {
            put(at(ROWS), rows);
            // A closing page gets no next step, so it cannot check its slot. It still has the lock, which mostly is enough.
            if (leaving) return commit();
            look(at(IDS), (stored) => isOurs(stored) || abort(new CrdtError("STORAGE", "the database was deleted, or another tab took over the id of this one")));
          }, leaving) as Promise<void>;
        },
        compact: (fold) =>
          base.run([ROWS], "readwrite", (at, abort) => {
            readAll(at(ROWS), (rows) => {
              let folded: Map<string, readonly [Uint8Array, Uint8Array]>;
              try {
                folded = new Map(Array.from(splitRows(fold(packRows(rows))), (row) => [row[0].toHex(), row]));
              } catch (error) {
                return abort(error);
              }
              for (const [key, value] of folded.values()) at(ROWS).put(value, key);
              for (const [key] of rows) if (!folded.has(key.toHex())) at(ROWS).delete(key);
            });
          }) as Promise<void>,
        async close() {
          others?.close();
          base.close();
          lease?.release();
        },
      };
    },
  };
}

/** Reads keys and values, in the same order. */
function readAll(store: ObjectStore, then: (rows: [Uint8Array, Uint8Array][]) => void): void {
  const keys = store.getAllKeys();
  const values = store.getAll() as Request<Uint8Array[]>;
  values.onsuccess = () =>
    then(values.result.map((value, at) => [new Uint8Array(keys.result[at] as ArrayBuffer), value]));
}

/** Why a transaction ended that made way for a more urgent one. */
const CUT = Symbol("cut");

/** A database that is opened when it is needed, and again when the engine has cut the connection. */
class Base {
  #opened: Promise<Database> | undefined;
  /** Each gives up a transaction that is under way. */
  readonly #cuts = new Set<() => void>();
  #wasOpen = false;
  #closed = false;

  constructor(readonly name: string) {}

  #open(): Promise<Database> {
    return (this.#opened ??= new Promise<Database>((resolve, reject) => {
      if (typeof indexedDB === "undefined") {
        throw new CrdtError("PLATFORM", "there is no IndexedDB here: in Node, use fileStore of crdt-wasm/store/file");
      }
      const request = indexedDB.open(this.name, 1);
      request.onupgradeneeded = () => {
        // The database was deleted under this tab. New rows would lack all that they build on.
        if (this.#wasOpen) return request.transaction.abort();
        request.result.createObjectStore(ROWS);
        request.result.createObjectStore(IDS);
      };
      request.onerror = () => reject((request.error as Error)?.name === "VersionError" ? newer(`the database ${this.name}`) : request.error);
      request.onsuccess = () => {
        const base = request.result;
        this.#wasOpen = true;
        // Somebody deletes it, or the engine lost it: the next use opens it again.
        base.onversionchange = () => {
          base.close();
          this.#opened = undefined;
        };
        base.onclose = () => (this.#opened = undefined);
        resolve(base);
      };
    }).catch((error) => {
      this.#opened = undefined;
      throw error;
    }));
  }

  /**
   * One transaction, which is through when this resolves; with the result of the request that `work` returns.
   * @param first it waits for none that is under way: those begin again behind it.
   */
  async run(
    names: string[],
    mode: "readonly" | "readwrite",
    work: (
      at: (name: string) => ObjectStore,
      abort: (error: unknown) => void,
      commit: () => void,
    ) => Request<unknown> | void | undefined,
    first = false,
  ): Promise<unknown> {
    if (first) for (const cut of this.#cuts) cut();
    if (this.#closed) throw new CrdtError("DISPOSED", "the store was closed");
    try {
      return await this.#once(names, mode, work);
    } catch (error) {
      // Engines cut connections of pages in the background. All that is written may be written twice.
      if (error === CUT) return this.#once(names, mode, work);
      if (!/^(InvalidStateError|UnknownError)$/.test((error as Error)?.name) && !/connection/i.test(String(error))) throw error;
      this.#opened = undefined;
      return this.#once(names, mode, work);
    }
  }

  async #once(names: string[], mode: "readonly" | "readwrite", work: Parameters<Base["run"]>[2]): Promise<unknown> {
    const base = await this.#open();
    const transaction = base.transaction(names, mode, { durability: "strict" });
    return new Promise((resolve, reject) => {
      let why: unknown;
      const abort = (error: unknown) => {
        why = error;
        transaction.abort();
      };
      const cut = () => {
        try {
          abort(CUT);
        } catch {
          // It was through.
        }
      };
      this.#cuts.add(cut);
      transaction.onabort = () => {
        this.#cuts.delete(cut);
        reject(why ?? transaction.error ?? new Error("IndexedDB aborted the transaction"));
      };
      const request = work((name) => transaction.objectStore(name), abort, () => transaction.commit());
      transaction.oncomplete = () => {
        this.#cuts.delete(cut);
        resolve(request?.result);
      };
    });
  }

  close(): void {
    this.#closed = true;
    void this.#opened?.then((base) => base.close());
  }
}

/**
 * Asks the browser not to delete the data when disk space is short, or when the site was not visited for a long time.
 * @returns whether the browser agreed; `false` if it cannot be asked.
 */
export async function requestPersistence(): Promise<boolean> {
  const { navigator } = globalThis as { navigator?: { storage?: { persist?(): Promise<boolean> } } };
  return (await navigator?.storage?.persist?.()) ?? false;
}
