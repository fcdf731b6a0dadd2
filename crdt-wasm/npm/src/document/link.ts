import { type Bytes, type Reader } from "../base/bytes.js";
import { isBroadcast } from "./broadcast.js";
import { DELETED, type Hub, isHub, type Port, reasonOf } from "./port.js";
import type { Doc } from "./doc.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import { type Field, START_SNAPSHOT } from "../base/field.js";
import { attempt, disposable, later, soon, steady } from "../base/host.js";
import { Listeners } from "../base/listeners.js";
import { WasmDoc } from "../ffi/doc.js";
import type { DocRuntime } from "./runtime.js";
import { largeRoom } from "../ffi/room.js";
import type { Schema } from "../fields/schema.js";
import { type Status, SYNC_WAIT } from "./status.js";
import { ok, seam } from "../ffi/wasm.js";
import { Code, Happened, LinkType, Misfit } from "../ffi/tables.js";

/**
 * Syncs a document through a port, or with every replica that a hub finds, until the link is closed or the document is disposed.
 *
 * ```ts
 * const link = connect(doc, webSocket("wss://example.org/crdt"));
 * ```
 * @throws `BAD_VALUE` if the package was loaded twice, and the other copy made the document. `ASYNC_EDIT` inside `edit`.
 */
export function connect<S extends Schema>(doc: Doc<S>, to: Port | Hub): Link {
  // A new link closes the open record, so the edit would arrive in two steps.
  doc.inside.core.notInEdit("connect");
  return linksOf(doc.inside).connect(to);
}

/** @internal The links of a document, which are made when they are first needed. */
export function linksOf(inside: DocRuntime): Links {
  inside.machine.check();
  return (inside.links ??= new Links(inside));
}

/** The state of a link. */
export interface LinkStatus {
  /**
   * * `connecting`: not connected yet
   * * `waiting`: connected, but no replica is at the other end yet
   * * `syncing`: the replicas find out what differs
   * * `synced`: both ends had the same data, and new edits are sent at once
   * * `offline`: the connection broke, and will be tried again
   * * `refused`: the other end does not accept this document or this client, or the hub could not start again
   * * `closed`: you closed it
   */
  readonly state: "connecting" | "waiting" | "syncing" | "synced" | "offline" | "refused" | "closed";
  /** The replicas at the other end. */
  readonly peers: readonly string[];
  /** The reason for `offline` or `refused`. */
  readonly cause?: unknown;
}

/** A connection of a document: to one other replica, or to all replicas on a medium. */
export interface Link {
  readonly status: Pick<Field<LinkStatus>, "snapshot" | "subscribe">;
  /** Closes the link. `using` does this, too. */
  close(): void;
  readonly [Symbol.dispose]: () => void;
}

/** How it stands with one before anything is known: what a server draws. */
const START: LinkStatus = Object.freeze({ state: "connecting", peers: Object.freeze([]) });

/** The other end of a port. */
interface End {
  readonly port: Port;
  /** Whether it is another tab, or a worker on the same store. */
  readonly isLocal: boolean;
}

type Delays = Pick<Status, "transfer" | "overQuota" | "reason" | "deleted">;

/** One open port. */
interface Wire extends End {
  readonly link: LinkHandle;
  close: (refused?: boolean) => void;
  peer: string | undefined;
  synced: boolean;
  isReadOnly?: boolean;
  /** What holds its sync up. */
  delays?: Delays;
  /** Frames that wait for the port to send what it has. */
  readonly waiting: Bytes[];
  cancel: () => void;
  /** How much waits to be sent, as it was told last. */
  backlog: number;
}

/** With more than this to send a port gets no more, until it has less than that. */
const [BUFFERED_MAX, BUFFERED_MIN] = [1 << 20, 256 << 10];
/** How often it is looked at. */
const LOOK_MS = 20;

/** No frame is longer; what is gets no copy, and counts as broken. */
const FRAME_BYTES_MAX = 1 << 20;
const BROKEN = new Uint8Array();

const REASONS: Record<Misfit, string> = {
  [Misfit.Version]: "other version of the protocol: update the older end",
  [Misfit.Schema]: "other schema",
  [Misfit.Mode]: "other delivery mode",
  [Misfit.IdInUse]: "replica id in use",
  [Misfit.RetiredId]: "replica id retired",
  [Misfit.Other]: "this document",
};

/** All links of one document. */
export class Links {
  readonly #wires = new Map<number, Wire>();
  readonly #links = new Set<LinkHandle>();
  /** When it was last found that the other end of one had the same. */
  lastSyncedMs: number | null = null;
  #hasSyncedWithServer = false;
  /** Whether the document is closed, but still answers its servers. */
  #isFinishing = false;
  readonly #met = new Listeners<[]>();
  readonly #left = new Listeners<[replica: string]>();
  readonly #ends = new Listeners<[]>();
  readonly #gossip = new Listeners<[from: string, bytes: Uint8Array, end: End]>();

  readonly machine: WasmDoc;

  constructor(readonly inside: DocRuntime) {
    // Each copy numbers its documents, so this one would link another document.
    if (!(inside.machine instanceof WasmDoc)) throw new CrdtError("BAD_VALUE", "this document is from another copy of crdt-wasm: install and bundle only one");
    this.machine = inside.machine;
    inside.calls.asks.shareWithTabs(this);
    inside.acks.shareWithTabs(this);
  }

  connect(to: Port | Hub): LinkHandle {
    const link = new LinkHandle(this, to);
    this.#links.add(link);
    try {
      if (isHub(to)) this.#start(link, to);
      else this.#offer(to, link, () => this.#links.has(link));
    } catch (error) {
      link.close();
      throw error;
    }
    this.inside.status.update();
    return link;
  }

  /** Starts a hub. Whatever it reports calls listeners, and any of them may stop it, even before `start` has returned. */
  #start(link: LinkHandle, hub: Hub): void {
    let isRunning = true;
    let stop = () => {};
    link.stop = () => {
      if (!isRunning) return;
      isRunning = false;
      attempt(stop);
    };
    stop = hub.start(this.inside.definition.documentId, {
      port: (port) => this.#offer(port, link, () => isRunning),
      status: (status) => {
        if (isRunning) link.medium(status.state === "open" ? "waiting" : status.state, "cause" in status ? status.cause : undefined);
      },
    });
    if (!isRunning) attempt(stop);
  }

  #offer(port: Port, link: LinkHandle, isWanted: () => boolean): void {
    const { core } = this.inside;
    // A new link would split an edit that is running.
    if (core.isEditing) return soon(() => this.#offer(port, link, isWanted));
    // This calls listeners, so it comes before the question.
    if (isWanted()) this.machine.catchUp();
    if (isWanted() && !core.closed) this.#open(port, link);
  }

  /**
   * Lets go of all ends: what they were told so far is forgotten here, and streams have to begin anew. @returns how to go on:
   * hubs find their ends again, and a port that was given as such is closed.
   */
  pause(cause: unknown): () => void {
    for (const link of [...this.#links]) {
      if (!isHub(link.to)) link.close();
      else {
        link.stop();
        for (const [number, wire] of [...this.#wires]) if (wire.link === link) this.#gone(number);
        link.medium("offline", cause);
      }
    }
    return () => {
      for (const link of [...this.#links]) this.#beginAgain(link);
    };
  }

  /** Starts the hubs anew that are offline or were refused. */
  reconnect(): void {
    for (const link of [...this.#links]) {
      if (!isHub(link.to) || !["offline", "refused"].includes(link.reach)) continue;
      link.wasRefused = false;
      link.medium("connecting", undefined);
      this.#beginAgain(link);
    }
    this.inside.status.update();
  }

  #beginAgain(link: LinkHandle): void {
    const { stop } = link;
    stop();
    // A listener may have closed it over that, or started it itself.
    if (!this.#links.has(link) || link.stop !== stop) return;
    try {
      if (isHub(link.to)) this.#start(link, link.to);
    } catch (cause) {
      link.medium("refused", cause);
    }
  }

  #open(port: Port, link: LinkHandle): void {
    const { inside, machine } = this;
    const number = ok(seam.link_open(machine.doc, !port.ordered ? LinkType.Datagram : port.server ? LinkType.Server : LinkType.Stream, steady(), Date.now()));
    const isLocal = port.tab || this.#sharesStore(link);
    link.isServer ||= port.server ?? false;
    const wire: Wire = { port, isLocal, link, close: () => {}, peer: undefined, synced: false, waiting: [], cancel: () => {}, backlog: 0 };
    if (port.frameMax !== undefined) seam.link_frames(machine.doc, number, port.frameMax);
    if (port.server) seam.link_repair(machine.doc, number, steady(), Date.now());
    this.#wires.set(number, wire);
    link.wires.add(wire);
    if (port.onAlive) seam.link_rests(machine.doc, number);
    port.onAlive?.(() => {
      if (!this.#wires.get(number)?.synced || inside.core.closed || inside.status.snapshot().unacked > 0) return;
      this.lastSyncedMs = Date.now();
      inside.status.update();
    });
    const probe = () => {
      if (!this.#wires.has(number) || inside.core.closed) return;
      seam.link_repair(machine.doc, number, steady(), Date.now());
      machine.poll();
    };
    port.onWatch?.(() => wire.synced && !wire.isReadOnly && !wire.delays?.overQuota && inside.acks.unacked > 0, () => machine.quietly(probe));
    const tell = () => {
      const before = inside.arrivals.source;
      inside.arrivals.source = link;
      try {
        machine.poll();
      } finally {
        inside.arrivals.source = before;
      }
    };
    const take = (frame: Uint8Array | null) => {
      if (!this.#wires.has(number)) return;
      if (frame === null) {
        if (isLocal) inside.keeper?.rereadSoon();
        // The last frame often says why the link ends.
        machine.quietly(() => machine.poll());
        return this.#gone(number);
      }
      // A document that is being closed only sends, unless an upload needs answers.
      if (inside.core.closed && !this.#isFinishing) return;
      // A socket's frames come from the event loop, where the stack is empty. Other ports may be called from deep inside the application.
      if (!port.server) largeRoom();
      // Rust checks the frame. One that breaks the rules comes back as an event.
      machine.quietly(() => machine.receive(number, frame.length > FRAME_BYTES_MAX ? BROKEN : frame, tell));
    };
    // A port may deliver while an edit runs. Such a frame would split the edit, so it waits, and so do those behind it.
    let late = 0;
    const receive = (frame: Uint8Array | null) => {
      if (late === 0 && !inside.core.isEditing) return take(frame);
      const copy = frame && Uint8Array.from(frame);
      late++;
      soon(() => {
        late--;
        take(copy);
      });
    };
    try {
      wire.close = port.open(receive);
    } catch (error) {
      this.#gone(number);
      throw error;
    }
    // It has ended before there was a way to close it.
    if (!this.#wires.has(number)) return attempt(() => wire.close(false));
    link.update();
    machine.poll();
  }

  #gone(number: number, refusal?: CrdtError): void {
    const wire = this.#wires.get(number);
    if (!wire) return;
    this.#wires.delete(number);
    wire.cancel();
    wire.link.wires.delete(wire);
    attempt(() => wire.close(refusal !== undefined));
    const { machine } = this;
    const close = () => {
      seam.link_close(machine.doc, number, steady(), Date.now());
      machine.wake();
    };
    // The end of the last link sets a checkpoint, which must not have edits that may be rolled back.
    if (machine.isHeld) soon(() => machine.quietly(close));
    else machine.quietly(close);
    // After the port is closed, as its hub then says that it is offline. A listener may have closed the link over that.
    if (refusal && this.#links.has(wire.link)) wire.link.medium("refused", refusal);
    else wire.link.update();
    if (wire.peer) this.#left.emit(wire.peer);
  }

  transmit(number: number, frame: Bytes): void {
    const wire = this.#wires.get(number);
    if (!wire) return;
    wire.waiting.push(frame);
    // Else it is looked at again and again whether there is room.
    if (wire.waiting.length === 1) this.#send(number, wire, BUFFERED_MAX);
    this.#tellBacklog(number, wire);
  }

  /** Sends what waits, as long as the port has no more than this to send. */
  #send(number: number, wire: Wire, bufferedMax: number): void {
    const { port, waiting } = wire;
    if ((port.buffered ?? 0) <= bufferedMax) {
      while (waiting.length > 0 && (port.buffered ?? 0) <= BUFFERED_MAX) {
        try {
          port.send(waiting.shift() as Bytes);
        } catch {
          // A port that breaks its word is as good as closed; the other links go on.
          return this.#gone(number);
        }
      }
    }
    if (waiting.length === 0) return;
    // No port says when it has sent something.
    wire.cancel = later(() => {
      this.#send(number, wire, BUFFERED_MIN);
      this.machine.quietly(() => this.#tellBacklog(number, wire));
    }, LOOK_MS);
  }

  /** What waits is told, too: above a bound nothing is pushed any more, and what was left out is brought when it is less. */
  #tellBacklog(number: number, wire: Wire): void {
    const { port, waiting } = wire;
    if (port.buffered === undefined || !this.#wires.has(number)) return;
    const bytes = waiting.reduce((sum, frame) => sum + frame.length, port.buffered);
    if (bytes !== wire.backlog) seam.link_backlog(this.machine.doc, number, (wire.backlog = bytes));
  }

  /** Takes what is about links. */
  happened(what: Happened, from: Reader): boolean {
    switch (what) {
      case Happened.PeerOpened:
        this.#note(from.u32(), { peer: from.raw(16).toHex() });
        return true;
      case Happened.Repaired: {
        const number = from.u32();
        from.byte();
        this.lastSyncedMs = Date.now();
        const isServer = this.#wires.get(number)?.port.server ?? false;
        this.#hasSyncedWithServer ||= isServer;
        // First, because the id may change, and a listener may edit as soon as it hears of the sync.
        this.inside.synced(number, isServer);
        this.#note(number, { synced: true, delays: {} });
        return true;
      }
      case Happened.Progress: {
        const number = from.u32();
        const transfer = Object.freeze({ direction: from.byte() ? "upload" : "download", done: from.float(), total: from.float() });
        this.#note(number, { delays: { ...this.#wires.get(number)?.delays, transfer } });
        return true;
      }
      case Happened.TooLarge:
        // Any other transfer that is cancelled goes on within seconds.
        this.#note(from.u32(), { delays: {} });
        return false;
      case Happened.ReadOnly:
        this.#note(from.u32(), { isReadOnly: true });
        return false;
      case Happened.OverQuota:
        this.#note(from.u32(), { delays: { overQuota: Object.freeze({ bytes: from.float(), bytesMax: from.float() }) } });
        return true;
      case Happened.Incompatible: {
        const number = from.u32();
        const about = REASONS[from.byte() as Misfit];
        this.#gone(number, new CrdtError("WRONG_DOCUMENT", `refused by the other end: ${about}`));
        return true;
      }
      case Happened.BadFrame: {
        const number = from.u32();
        const wire = this.#wires.get(number);
        // A stray frame may come on any medium; in order, it is what the other end speaks of.
        if (from.byte() !== Code.WrongDocument || !wire?.port.ordered) return false;
        this.#gone(number, new CrdtError("WRONG_DOCUMENT", "the other end has another document: use the same documentId at both ends"));
        return true;
      }
      case Happened.Close:
        this.#gone(from.u32());
        return true;
      case Happened.Gossip: {
        const wire = this.#wires.get(from.u32());
        const bytes = from.ownBlock();
        if (wire?.peer) this.#gossip.emit(wire.peer, bytes, wire);
        return true;
      }
      default:
        return false;
    }
  }

  #note(number: number, news: Partial<Pick<Wire, "peer" | "synced" | "isReadOnly" | "delays">>): void {
    const wire = this.#wires.get(number);
    if (!wire) return;
    Object.assign(wire, news);
    wire.link.update();
    if (news.peer) this.#met.emit();
  }

  /** Says something to all that are there, or to some of them, but for whom it came from; nothing is kept of it, and what is lost is lost. */
  say(bytes: Uint8Array, from?: string, isFor = (_end: End): boolean => true): void {
    const { machine } = this;
    machine.quietly(() => {
      let hasSaid = false;
      for (const [number, wire] of this.#wires) {
        if (!wire.peer || wire.peer === from || !isFor(wire)) continue;
        seam.gossip(machine.doc, number, bytes);
        hasSaid = true;
      }
      if (hasSaid) machine.poll();
    });
  }

  onSaid(listener: (from: string, bytes: Uint8Array, end: End) => void): () => void {
    return this.#gossip.add(listener);
  }

  /** Calls when the document is disposed of, before the links end. */
  onEnd(listener: () => void): () => void {
    return this.#ends.add(listener);
  }

  /** Calls when the link to a replica has ended. */
  onLeft(listener: (replica: string) => void): () => void {
    return this.#left.add(listener);
  }

  /** Calls after somebody new said who it is. */
  onMoved(listener: () => void): () => void {
    return this.#met.add(listener);
  }

  /** The number of a link to a server that said who it is. */
  get server(): number | undefined {
    for (const [number, { port, peer }] of this.#wires) if (port.server && peer) return number;
    return undefined;
  }

  /** The best state of all links. */
  get state(): "offline" | "connecting" | "syncing" | "synced" {
    const states = [...this.#links].map((link) => link.status.snapshot().state);
    if (states.includes("synced")) return "synced";
    if (states.includes("syncing")) return "syncing";
    return states.includes("connecting") ? "connecting" : "offline";
  }

  /** The same for the links to servers. */
  get serverState(): Status["server"] {
    const states = [...this.#links].filter(({ isServer }) => isServer).map(({ reach }) => reach);
    return (["synced", "syncing", "connecting", "refused", "offline"] as const).find((state) => states.includes(state)) ?? "none";
  }

  /** To how many servers it connects, whether they can be reached or not. */
  get serverCount(): number {
    return [...this.#links].filter(({ isServer }) => isServer).length;
  }

  /** Whether the document has had the data of its links once. Where there is a server, a peer does not count: it may be new, too. */
  get hasCaughtUp(): boolean {
    if (this.serverCount > 0) return this.#hasSyncedWithServer;
    return this.lastSyncedMs !== null || this.#wires.size === 0;
  }

  get delays(): Delays {
    const all: Delays = {};
    for (const { reason } of this.#links) if (reason) Object.assign(all, { reason }, reason === DELETED && { deleted: true });
    for (const { delays } of this.#wires.values()) Object.assign(all, delays);
    return all;
  }

  get hasLocal(): boolean {
    return [...this.#wires.values()].some(({ isLocal }) => isLocal);
  }

  #sharesStore({ to }: LinkHandle): boolean {
    return Boolean(this.inside.keeper?.kept.tabs) && isBroadcast(to);
  }

  close(link: LinkHandle): void {
    if (this.#links.has(link) && link.wires.size > 0) this.#sendRest(link);
    if (!this.#links.delete(link)) return;
    for (const [number, wire] of [...this.#wires]) if (wire.link === link) this.#gone(number);
    link.stop();
    this.inside.status.update();
  }

  /** Hands the ports of a link the latest edits and all frames that wait, however much they have to send. */
  #sendRest(link: LinkHandle): void {
    const { core, keeper, writes } = this.inside;
    if (!keeper && !core.closed && !core.isEditing) this.machine.quietly(() => writes.flush());
    for (const { port, waiting } of link.wires) for (const frame of waiting.splice(0)) attempt(() => port.send(frame));
  }

  /** Closes the links that reach nobody. The others stay for the last edits, which can be sent only once they are stored. */
  beginClosing(): void {
    this.#ends.emit();
    for (const link of [...this.#links]) if (link.wires.size === 0) link.close();
  }

  /** Whether a server lacks more edits than surely fit a frame. It may have to ask for those. */
  get isUploading(): boolean {
    const wire = this.#takingServer;
    if (!wire || !this.machine.usable) return false;
    return ok(seam.unacked_bytes(this.machine.doc)) > (wire.port.frameMax ?? FRAME_BYTES_MAX) / 2;
  }

  /** Answers the servers until one has all edits, or none will take them, or it has taken as long as `whenSynced` waits. */
  async finishUpload(): Promise<void> {
    const { status } = this.inside;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = later(resolve, SYNC_WAIT.within);
    const forget = status.subscribe(() => {
      if (status.snapshot().unacked === 0 || !this.#takingServer) resolve();
    });

    this.#isFinishing = true;
    await promise;
    cancel();
    forget();
  }

  /** A server that has answered, and has not refused edits. */
  get #takingServer(): Wire | undefined {
    return [...this.#wires.values()].find(({ port, peer, isReadOnly, delays }) => port.server && peer && !isReadOnly && !delays?.overQuota);
  }

  closeAll(): void {
    this.#ends.emit();
    for (const link of [...this.#links]) link.close();
  }
}

class LinkHandle implements Link {
  readonly wires = new Set<Wire>();
  /** Stops its hub. */
  stop: () => void = () => {};
  isServer: boolean;
  /** Whether a refusal was reported since it was last synced. */
  wasRefused = false;
  /** Why the server has closed it. That stands during the next attempts, until one is answered. */
  reason: string | undefined;
  #cause: unknown;
  #status = START;
  readonly #listeners = new Listeners<[]>();
  readonly status: Link["status"];

  #medium: LinkStatus["state"];

  constructor(
    readonly links: Links,
    readonly to: Port | Hub,
  ) {
    this.#medium = isHub(to) ? "connecting" : "closed";
    this.isServer = to.server ?? false;
    this.status = Object.freeze({
      [START_SNAPSHOT]: () => START,
      snapshot: () => this.#status,
      subscribe: (listener: () => void) => this.#listeners.add(listener),
    });
  }

  /** Its state for users. An open socket counts for nothing until the other end answers, and a refusal stands until then. */
  get reach(): Status["server"] {
    const { state, peers } = this.#status;
    if (state === "offline" || state === "closed") return "offline";
    if (peers.length > 0) return state === "synced" ? state : "syncing";
    return this.wasRefused ? "refused" : "connecting";
  }

  medium(state: LinkStatus["state"], cause: unknown): void {
    this.#medium = state;
    this.#cause = cause;
    if (state !== "connecting" && state !== "waiting") this.reason = reasonOf(cause);
    this.update();
  }

  update(): void {
    const wires = [...this.wires];
    const state = wires.length === 0 ? this.#medium : wires.every(({ synced }) => synced) ? "synced" : "syncing";
    const peers = wires.flatMap(({ peer }) => peer ?? []);
    if (peers.length > 0) this.reason = undefined;
    if (state === this.#status.state && String(peers) === String(this.#status.peers)) return;
    const cause = wires.length === 0 && this.#cause !== undefined ? { cause: this.#cause } : {};
    this.#status = Object.freeze({ state, peers: Object.freeze(peers), ...cause });
    const { inside } = this.links;
    const isNewRefusal = state === "refused" && !this.wasRefused;
    if (state === "refused" || state === "synced") this.wasRefused = state === "refused";
    inside.deferred.add(() => this.#listeners.emit());
    inside.status.update();
    inside.calls.asks.lookAgain();
    if (isNewRefusal) inside.refused(this, cause.cause);
  }

  close(): void {
    this.links.close(this);
    this.medium("closed", undefined);
  }

  declare readonly [Symbol.dispose]: () => void;
}

keepUnwrapped(LinkHandle.prototype, "Link");
disposable(LinkHandle.prototype, LinkHandle.prototype.close);
