// The internals of a document. `DocRuntime` puts the parts together, and hands each the outputs of the wasm that
// concern it.
//
// The machine is the document in the wasm, the core has its field objects, and the keeper writes to its store. A ticket
// numbers a write to the store. A notice is an event for `onNotice`.
import { type Bytes, type Reader, unhex, Writer } from "../base/bytes.js";
import { Deferred } from "../base/deferred.js";
import { CrdtError } from "../base/errors.js";
import { attempt, soon, steady } from "../base/host.js";
import { Asks } from "../calls/asks.js";
import { Commits } from "../calls/commits.js";
import { msOf, type VoterOptions } from "../calls/level.js";
import type { Base } from "../fields/base.js";
import { type Committed, Core, isRolledBack } from "../fields/core.js";
import { rootOf } from "../fields/root.js";
import type { Schema } from "../fields/schema.js";
import { WasmDoc, type Outputs } from "../ffi/doc.js";
import { readMove } from "../ffi/moves.js";
import { answerOf, seam } from "../ffi/wasm.js";
import type { Keeper } from "../store/keeper.js";
import type { Loaded } from "../store/load.js";
import type { Kept } from "../store/store.js";
import { Acks } from "./acks.js";
import { Conflicts } from "./conflicts.js";
import { DeltaExport } from "./export.js";
import { WriterIdentity } from "./identity.js";
import type { Link, Links } from "./link.js";
import { Notices } from "./notices.js";
import { page } from "./page.js";
import { CrashRecovery } from "./recovery.js";
import { type Status, StatusField } from "./status.js";
import { PendingWrites } from "./writes.js";
import { Happened } from "../ffi/tables.js";

/** An open store. The class comes with it, so that a bundle without `openDoc` leaves the class out. */
interface Stored {
  readonly kept: Kept;
  readonly loaded: Loaded;
  readonly Keeper: typeof Keeper;
}

/** What a document is, whoever has it. */
interface Definition {
  readonly documentId: string;
  readonly schema: Schema;
  readonly scope: Uint8Array;
}

/** Edits that come from elsewhere. */
interface Arrivals {
  /** The link whose frame is being taken in, or the origin of a merge. */
  source: unknown;
  /** What runs after them, by name. */
  readonly tasks: Map<string, () => void>;
}

/** The parts that ask other replicas, and wait for their answers. */
interface Calls {
  readonly asks: Asks;
  readonly commits: Commits;
}

/** The parts that are built at their first use. The runtime has nothing to tell one that is missing. */
interface Built {
  acks?: Acks;
  calls?: Calls;
  conflicts?: Conflicts;
  status?: StatusField;
  recovery?: CrashRecovery;
  /** The document as it was at the start. */
  start?: DocRuntime;
}

export class DocRuntime implements Outputs {
  readonly definition: Definition;
  readonly machine: WasmDoc;
  readonly core: Core;
  readonly deferred = new Deferred(() => this.machine.telling !== 0 || this.core.isEditing);
  readonly notices = new Notices(this.deferred);
  readonly identity: WriterIdentity;
  readonly writes: PendingWrites;
  readonly deltas: DeltaExport;
  readonly arrivals: Arrivals = { source: undefined, tasks: new Map() };
  /** Made by the first link or presence. */
  links: Links | undefined;
  readonly #hasVoters: boolean;
  readonly #built: Built = {};

  constructor(definition: Definition, voters: VoterOptions = {}, stored?: Stored) {
    const { kept, loaded } = stored ?? ({} as Partial<Stored>);
    const { notices } = this;
    const root = rootOf(definition.schema);
    this.definition = definition;
    this.#hasVoters = voters.voters !== undefined;

    const opening = {
      memory: !kept,
      tab: !kept?.sole,
      heir: kept?.inherits,
      loaded,
      voters: encodeVoters(voters),
      window: windowOf(voters),
    };
    const machine = (this.machine = new WasmDoc(definition.scope, opening));
    machine.outputs(this);

    for (const id of kept?.earlier ?? []) this.acks.include(id);
    this.identity = new WriterIdentity(machine, kept, notices, {
      isClosed: () => this.core.closed,
      server: () => this.links?.server,
      tookOver: () => this.core.disownWriter(),
    });

    const core = (this.core = new Core(
      machine,
      root,
      (committed, origin) => this.#onCommitted(committed, origin),
      (at, value) => notices.tell({ kind: "badValue", path: at.path, value }, JSON.stringify(at.path)),
      (at, found) => notices.tell({ kind: "otherKind", path: at.path, found }, JSON.stringify(at.path)),
    ));

    if (kept) core.disownWriter();

    core.onFormConflict = (conflict) => {
      const { savepoint } = core;
      // A save that is rolled back overrules nobody. What the form could not write is lost either way.
      soon(
        () => core.closed || (!conflict.local && isRolledBack(savepoint)) || this.conflicts.listeners.emit(conflict),
      );
    };

    if (kept) [core.stores, core.inherits] = [true, kept.inherits ?? false];
    this.writes = new PendingWrites(
      core,
      stored && new stored.Keeper(machine, stored.kept, () => this.#onStoreChanged()),
    );
    this.deltas = new DeltaExport(core, this.writes, this.deferred);
    if (loaded) this.keeper?.loaded(loaded);

    // The status must know what the store holds, also if the wasm crashes before anybody has asked.
    if (kept) this.status.snapshot();
    if (kept?.rolledBack) notices.tell({ kind: "rolledBack" });
    this.writes.watchPage();
    // An empty document in memory has nothing to say, and needs no timer.
    if (stored) machine.poll();
  }

  get acks(): Acks {
    return (this.#built.acks ??= new Acks(this.machine, () => this.keeper?.storeAcksSoon()));
  }

  get calls(): Calls {
    if (this.#built.calls) return this.#built.calls;
    const asks = new Asks(this.core, this.#hasVoters, (ticket) => this.writes.reach(ticket));
    return (this.#built.calls = { asks, commits: new Commits(asks) });
  }

  get conflicts(): Conflicts {
    return (this.#built.conflicts ??= new Conflicts(this.core));
  }

  get status(): StatusField {
    return (this.#built.status ??= new StatusField(() => this.#currentStatus(), this.deferred));
  }

  get keeper(): Keeper | undefined {
    return this.writes?.keeper;
  }

  get busy(): boolean {
    return this.writes.isUnsaved || Boolean(this.#built.calls?.asks.waiting);
  }

  /** Both ends of a link have the same data. */
  synced(link: number, isServer: boolean): void {
    if (isServer) this.identity.syncedWithServer(link);
    this.#built.status?.update();
  }

  refused(link: Link, cause: unknown): void {
    this.notices.tell({ kind: "refused", link, cause });
  }

  merge(bytes: Uint8Array, origin: unknown): { grew: boolean; waiting: number } {
    const { arrivals, deltas, machine } = this;
    const answer = answerOf(seam.merge(machine.doc, bytes, steady(), Date.now()));
    const grew = answer.byte() === 1;
    const waiting = answer.u32();
    const before = deltas.origin;
    const linked = arrivals.source;
    deltas.origin = arrivals.source = origin;
    try {
      machine.poll();
    } finally {
      deltas.origin = before;
      arrivals.source = linked;
    }
    return { grew, waiting };
  }

  transmit(link: number, frame: Bytes): void {
    this.links?.transmit(link, frame);
  }

  persist(ticket: number, rows: Bytes): void {
    this.keeper?.persist(ticket, rows);
  }

  withdraw(withdrawal: Bytes): void {
    this.keeper?.withdraw(withdrawal);
  }

  delta(bytes: Bytes): void {
    this.deltas.emit(bytes, this.arrivals.source);
  }

  leftOut(version: Bytes): void {
    this.deltas.owe(version);
  }

  changed(changes: Reader): void {
    this.core.changed(changes, this.arrivals.source);
    this.#deferTasks();
    this.identity.takeLent();
  }

  /**
   * Queues the tasks that run after edits have arrived, which update migrations. They are skipped if the document is
   * closed by then.
   */
  #deferTasks(): void {
    for (const task of this.arrivals.tasks.values()) this.deferred.add(() => this.core.closed || task());
  }

  polled(): void {
    this.core.takeArrived();
    this.deferred.run();
    this.deltas.sendOwed();
    this.#built.calls?.asks.deliver();
    this.core.deliver();
    this.#built.acks?.tellTabs();
    this.#built.status?.update();
  }

  broken(cause: unknown): void {
    this.#built.calls?.asks.end(new CrdtError("POISONED", "crdt-wasm crashed before there was an answer", { cause }));
    (this.#built.recovery ??= new CrashRecovery(this)).begin(cause);
  }

  happened(what: Happened, from: Reader): void {
    if (this.links?.happened(what, from)) return;
    switch (what) {
      case Happened.Durable:
        this.writes.confirm(from.float());
        break;
      case Happened.PeerHas:
        from.skip(16);
        from.float();
        break;
      case Happened.Stable:
        from.float();
        break;
      case Happened.IdentityLost:
        this.identity.replace();
        break;
      case Happened.Equivocation:
        this.notices.tell({ kind: "duplicateId", replica: from.raw(16).toHex(), counter: from.float() });
        break;
      case Happened.Diverged:
        from.u32();
        this.notices.tell({ kind: "diverged" });
        break;
      case Happened.Skewed: {
        const replica = from.raw(16).toHex();
        this.notices.tell({ kind: "clockSkew", replica, aheadMs: from.float() }, replica);
        break;
      }
      case Happened.BadFrame:
        this.notices.tell({ kind: "badFrame" });
        break;
      case Happened.TooLarge:
        if (!this.links) from.u32();
        this.notices.tell({ kind: "tooLarge" });
        break;
      case Happened.Dormant:
      case Happened.Retired:
        from.skip(16);
        break;
      case Happened.NotLent:
        from.u32();
        from.byte();
        this.notices.tell({ kind: "notLent" });
        break;
      case Happened.ReadOnly:
        if (!this.links) from.u32();
        this.notices.tell({ kind: "readOnly" });
        break;
      case Happened.Lent:
        this.identity.lend(from.raw(16).slice(), from.float());
        break;
      case Happened.Answered:
        this.calls.asks.answered(from);
        break;
      case Happened.Reissued:
        this.#onReissued(from);
        break;
      case Happened.Contested:
        this.notices.tell({ kind: "contested", edits: from.float(), data: this.#snapshotOf(from.block()) });
        break;
      case Happened.Conflicts:
        // A migration must see the merge before a listener writes an edit again.
        this.#deferTasks();
        for (const conflict of this.conflicts.read(from)) this.deferred.add(() => this.conflicts.tell(conflict));
        break;
      case Happened.AsksForReaders:
        void this.keeper?.lookForReaders();
        break;
      case Happened.IdsWanted:
      case Happened.StoreFailed:
        break;
      default:
        throw new CrdtError(
          "BAD_BYTES",
          `an event of unknown kind ${what}: use the wasm and the scripts of one version`,
        );
    }
    this.identity.takeLent();
    this.#built.status?.update();
  }

  /**
   * In a browser, what a server had is kept apart until somebody asks: the document that these bytes alone make. On a server that is
   * the document itself.
   */
  startFrom(initial: Uint8Array | undefined, isMerged = true): void {
    if (initial && isMerged) this.merge(initial, undefined);
    if (page.document === undefined) return;
    this.core.start = (at) => at.twin((this.#built.start ??= this.#copyFromState(initial)).core.root as Base<unknown>);
  }

  /** Closes the document. Resolves when all edits are stored, and rejects if the last write fails. A later call does nothing. */
  async close(): Promise<void> {
    const { core, keeper, machine, writes } = this;
    if (!core.closed) this.#built.conflicts?.close();
    if (core.closed) return;
    core.closed = true;
    core.rows = undefined;

    // Nothing can be sent in the middle of an edit or a poll. Both are synchronous, so they have ended after one microtask.
    if (this.links && (core.isEditing || machine.telling !== 0)) await undefined;

    // The last edits reach the links and `onDelta`. With a store, they do so once they are stored.
    if (!keeper && (this.links || this.deltas.hasListeners) && !core.isEditing) machine.quietly(() => writes.flush());
    this.#built.calls?.asks.end(new CrdtError("DISPOSED", "the document was disposed"));
    this.#built.start?.machine.dispose();
    this.identity.giveBack();
    this.links?.beginClosing();
    this.identity.close();
    writes.unwatchPage();
    if (!keeper) {
      // Without a store, edits that the server lacks exist nowhere else.
      if (this.links?.isUploading) await this.links.finishUpload();
      return this.#free();
    }

    // A failure before this call was reported when it happened. Nobody listens for a later one.
    const wasReported = keeper.failure;
    await this.#built.recovery?.done;
    try {
      const hadFailed = wasReported && keeper.failure;
      if (!keeper.failure) machine.quietly(() => writes.finish());
      await keeper.close(() => this.links?.closeAll());
      if (!hadFailed && keeper.failure && writes.isUnsaved) throw keeper.failure;
    } finally {
      this.#free();
    }
  }

  /** Closes the links, and frees the document's memory in the wasm. */
  #free(): void {
    this.links?.closeAll();
    // The status outlives the machine, so it takes a last look. This count is all that a later one would ask the machine.
    void this.acks.unacked;
    this.#built.status?.snapshot();
    this.machine.dispose();
  }

  /**
   * Passes a finished local edit to the parts that track the writer's counter, unsaved edits and the origins of deltas.
   */
  #onCommitted({ last, edits = 0, ticket }: Committed, origin: unknown): void {
    this.identity.made = last;
    if (ticket !== undefined) this.writes.add(ticket, edits);
    // `eager` is set while `onDelta` has listeners.
    if (this.core.eager) this.deltas.edited(origin, ticket);
  }

  /** Updates the status when the keeper reports. If the store has failed, this also rejects all who wait for it. */
  #onStoreChanged(): void {
    const failure = this.keeper?.failure;
    if (failure) {
      // A notice with a key, here "", is told only once.
      this.notices.tell({ kind: "storageFailed", cause: failure.cause }, "");
      this.writes.fail(failure);
    }
    this.#built.status?.update();
  }

  /** Follows the move of unsent edits to a new replica id, which happens when another writer has used theirs. */
  #onReissued(from: Reader): void {
    const move = readMove(from);
    this.identity.follow(move);

    // The rest of the event has the changes of list items, whose ids have changed with the move.
    this.core.moved(move, from, this.arrivals.source);

    // Their author may have signed in before the first of them, and that stays under the old id.
    const author = this.core.authorOf(move.from, move.first - 1);
    const sign = () => this.core.writer === move.to && this.core.signInFromStart(author);
    if (author !== null) this.deferred.add(() => attempt(sign));

    this.notices.tell({ kind: "replicaChanged", replicaId: move.to });
    this.notices.tell({ kind: "reissued", edits: move.count, replicaId: move.to });
  }

  /**
   * Opens a second runtime of this document, in memory, with nothing but this state. The caller must dispose of its
   * machine.
   */
  #copyFromState(state: Uint8Array | undefined): DocRuntime {
    const alone = new DocRuntime(this.definition);
    try {
      if (state) alone.merge(state, undefined);
    } catch (error) {
      alone.machine.dispose();
      throw error;
    }
    return alone;
  }

  /**
   * Returns the data that an encoded state shows by itself, using a temporary document. The notice `contested` hands
   * edits back to the application in this form.
   */
  #snapshotOf(state: Uint8Array): unknown {
    const alone = this.#copyFromState(state);
    try {
      return alone.core.root.current();
    } finally {
      alone.machine.dispose();
    }
  }

  /** Computes the status. A server that is in sync counts as `syncing` until it has acknowledged all local edits. */
  #currentStatus(): Status {
    const { unacked } = this.acks;
    const server = this.links?.serverState ?? "none";
    return {
      link: this.links?.state ?? "offline",
      server: server === "synced" && unacked > 0 ? "syncing" : server,
      storage: this.writes.state,
      identity: this.identity.kind,
      unsaved: this.writes.edits,
      unacked,
      lastSyncedMs: this.links?.lastSyncedMs ?? null,
      ...this.links?.delays,
    };
  }
}

/**
 * Validates the options `keepFresh` and `voters`, and encodes them for the wasm: the milliseconds, then 16 bytes for
 * each id. Without voters, it returns nothing unless `keepFresh` is a valid time above 0.
 */
function encodeVoters({ voters, keepFresh }: VoterOptions): Uint8Array | undefined {
  if (!voters && !(typeof keepFresh === "number" && keepFresh > 0 && keepFresh < 2 ** 31)) return undefined;
  if (voters?.length === 0) throw new CrdtError("OUT_OF_RANGE", "the option voters needs at least one id");
  const fresh = keepFresh === undefined ? 0 : msOf("keepFresh", keepFresh);
  const to = new Writer(1024);
  to.float(fresh);
  for (const voter of voters ?? []) {
    // Rust prints ids with hyphens.
    const id = String(voter).replaceAll("-", "");
    if (!/^[0-9a-f]{32}$/.test(id))
      throw new CrdtError(
        "BAD_VALUE",
        `the option voters takes a replicaId of 32 hex digits each, not "${String(voter)}"`,
      );
    to.raw(unhex(id));
  }
  return to.done();
}

/** Validates and returns the option `window`: the number of unconfirmed local writes at which edits are refused. */
function windowOf({ window }: VoterOptions): number | undefined {
  if (window === undefined || (Number.isSafeInteger(window) && window > 0)) return window;
  throw new CrdtError("OUT_OF_RANGE", "the option window must be an integer above 0");
}
