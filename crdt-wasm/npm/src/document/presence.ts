import type { Doc } from "./doc.js";
import type { Field } from "../base/field.js";
import { later, randomBytes, steady } from "../base/host.js";
import { type Links, linksOf } from "./link.js";
import { Listeners } from "../base/listeners.js";
import { CrdtError } from "../base/errors.js";
import { decodeValue, encodeValue, type Value } from "../base/values.js";

/** Options of {@link openPresence}. */
export interface PresenceOptions {
  /**
   * The time without a heartbeat after which a participant counts as gone, in milliseconds; 30,000 by default. Background tabs get
   * 150,000, because browsers run their timers only once a minute. A participant that leaves, or whose link to this replica or to a
   * relay ends, is gone at once.
   */
  timeoutMs?: number;
}

/** Somebody who is connected. */
export interface Present<P> {
  /** The `doc.replicaId` of the replica. */
  readonly replica: string;
  readonly state: P;
}

/** Who else is connected, and the state that they show. */
export interface Presence<P extends Value> extends Pick<Field<readonly Present<P>[]>, "snapshot" | "subscribe"> {
  /**
   * Shows this state to others; `undefined` hides it. The limit is 256 KiB. Call it as often as you like: others may skip some states,
   * and get the newest one last.
   * @throws `TOO_LARGE` above the limit, `DISPOSED` after `close`, and `BAD_VALUE` or `OUT_OF_RANGE` if the state is not a
   * {@link Value}.
   */
  set(state: P | undefined): void;
  /** Leaves, and others see it at once. Disposing of the document does this, too. */
  close(): void;
}

const BYTES_MAX = 256 << 10;
/** The most that a message adds to a state, and a frame to a message. */
const ENVELOPE_BYTES = 256;
const FRAME_BYTES = 32;
const TIMEOUT_MS = 30_000;
/** How long a page in the background may be silent: it misses one beat of two. */
const BACKGROUND_MS = 150_000;
const SHOWN = ["visibilitychange", "pageshow"];

/**
 * A relay drops what a link sends above 16 KiB a second, after a burst of 64 KiB. New states stay below both, which leaves room for
 * beats, answers, and messages that the network has bunched.
 */
const BYTES_PER_SECOND = 14 << 10;
const BURST_BYTES = 16 << 10;
/** What a message costs at a relay beside its state: the rest of its bytes, and a fixed charge. */
const MESSAGE_BYTES = 144;
/** Beyond this size, a relay counts only one in 32 bytes of a message. */
const FULL_COST_BYTES = 4352;

const costOf = (stateBytes: number) =>
  MESSAGE_BYTES + Math.min(stateBytes, FULL_COST_BYTES) + Math.max(stateBytes - FULL_COST_BYTES, 0) / 32;
const durationMs = (bytes: number) => (1_000 * bytes) / BYTES_PER_SECOND;

/** When the rate will have paid for the states sent so far. All presences of a document share its links, and so this time. */
const paidAt = new WeakMap<Links, number>();

interface Other<P> {
  readonly sequence: number;
  readonly present: Present<P> | undefined;
  /** When it is gone, if nothing more is heard of it. */
  readonly until: number;
}

/**
 * Shares short-lived state, such as a cursor or a name, with others while this replica is connected. The state is never stored, and is
 * not part of the document.
 */
export function openPresence<P extends Value>(doc: Doc<any>, options: PresenceOptions = {}): Presence<P> {
  // Each replica repeats its state with a rising number. Receivers pass news on, so it reaches all that are linked in any way.
  // The clock of the receiver decides who is gone, as that of the sender may be wrong.
  const links = linksOf(doc.inside);
  const timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
  // One run of one page: a page that was loaded again starts anew.
  const run = randomBytes(8).toHex();
  const others = new Map<string, Other<P>>();
  const listeners = new Listeners<[]>();
  let state: P | undefined;
  // Own numbers are odd. A relay uses the even ones to report that this run has left.
  let sequence = -1;
  /** The relay at which nobody listens, and which therefore gets no beats. */
  let paused: string | undefined;
  let all: readonly Present<P>[] = Object.freeze([]);
  let cancel = () => {};
  let closed = false;
  /** The size of the newest state, in bytes. */
  let stateBytes = 0;
  /** Set while a new state waits for its turn. */
  let cancelWaiting: (() => void) | undefined;

  type Listen = (type: string, f: () => void, capture: boolean) => void;
  const page = globalThis as {
    readonly addEventListener?: Listen;
    readonly removeEventListener?: Listen;
    readonly document?: { readonly visibilityState: string };
  };

  const update = () => {
    const list = [...others.values()].flatMap(({ present }) => present ?? []);
    list.sort((left, right) => (left.replica < right.replica ? -1 : 1));
    if (list.length === all.length && list.every((present, at) => present === all[at])) return;
    all = Object.freeze(list);
    doc.inside.deferred.add(() => listeners.emit());
  };

  // A frame that is too long for a connection would end it, again after each reconnection.
  const send = (bytes: Uint8Array, except: string | undefined) =>
    links.say(bytes, except, ({ port }) => port.takesLonger || bytes.length + FRAME_BYTES <= (port.frameMax ?? Infinity));

  const hidden = () => page.document?.visibilityState === "hidden";
  // Each time with a new number: it is what says that somebody is still there. Any message but a beat ends a pause.
  const say = (isAnswer = false, except?: string) => {
    const shown = state === undefined ? [] : [state, hidden() ? BACKGROUND_MS : 0, isAnswer];
    paused = except;
    links.machine.quietly(() => send(encodeValue([run, (sequence += 2), doc.replicaId, ...shown]), except));
  };

  const sayNewest = () => {
    cancelWaiting = undefined;
    paidAt.set(links, Math.max(paidAt.get(links) ?? 0, steady()) + durationMs(costOf(stateBytes)));
    say();
  };

  const sayInTurn = () => {
    if (cancelWaiting) return;
    const waitMs = (paidAt.get(links) ?? 0) - durationMs(BURST_BYTES) - steady();
    if (waitMs > 0) cancelWaiting = later(sayNewest, Math.ceil(waitMs));
    else sayNewest();
  };

  const hear = (from: string, bytes: Uint8Array) => {
    let message: Value;
    try {
      message = decodeValue(bytes);
    } catch {
      return; // somebody's own use of these frames
    }
    if (message === run) paused = from;
    if (!Array.isArray(message) || bytes.length > BYTES_MAX + ENVELOPE_BYTES) return;
    const [who, number, replica, shown, silent] = message as Value[];
    if (typeof who !== "string" || typeof number !== "number" || typeof replica !== "string") return;
    if (!Number.isInteger(number) || number < 0 || !/^[0-9a-f]{32}$/.test(replica)) return;
    if (who === run) {
      // A relay has reported that this run has left, or ends the pause.
      if (number % 2 === 0) say();
      return;
    }
    const known = others.get(who);
    if (known && known.sequence >= number) return;
    send(bytes, from);
    // What says the same keeps its object, so that nobody draws it again.
    const same = known?.present?.replica === replica && shown !== undefined && equal(known.present.state, shown);
    const present = shown === undefined ? undefined : same ? known?.present : Object.freeze({ replica, state: shown as P });
    const silentMs = Math.max(timeoutMs, typeof silent === "number" ? Math.min(silent, BACKGROUND_MS) : 0);
    others.set(who, { sequence: number, present, until: steady() + silentMs });
    // A newcomer may have heard nothing yet. A relay passes the answer only to those who need it.
    if (!known && state !== undefined) say(true);
    update();
  };

  const beat = () => {
    for (const [who, { until }] of others) if (steady() > until) others.delete(who);
    if (state !== undefined) say(false, paused);
    update();
    cancel = later(beat, timeoutMs / 3);
  };

  const endWithDocument = links.onEnd(() => close());
  const endHearing = links.onSaid(hear);
  const endMoving = links.onMoved(() => {
    if (state !== undefined) say();
  });
  // A page that goes may have no time left to say so, but its link ends. Whoever is there still is heard of again.
  const endLeaving = links.onLeft((replica) => {
    for (const [who, { present }] of others) if (present?.replica === replica) others.delete(who);
    update();
  });
  cancel = later(beat, timeoutMs / 3);
  // Nor shall others wait for the time to run out where a third one passes it on.
  const leave = () => {
    const before = state;
    // If hiding still waits for its turn, others see an earlier state.
    const isShown = before !== undefined || cancelWaiting !== undefined;
    cancelWaiting?.();
    state = cancelWaiting = undefined;
    if (isShown) say();
    state = before;
  };
  // First of all, before the links go.
  page.addEventListener?.("pagehide", leave, true);
  // Others may have given up a page that comes back. One that is closed is hidden first: it must not ask for the time of a page in the
  // background, so that one asks a second later.
  const shown = () => {
    if (hidden()) {
      cancel();
      cancel = later(beat, 1_000);
    } else if (state !== undefined) say();
  };
  for (const type of SHOWN) page.addEventListener?.(type, shown, false);
  say();

  const close = () => {
    if (closed) return;
    closed = true;
    cancel();
    leave();
    page.removeEventListener?.("pagehide", leave, true);
    for (const type of SHOWN) page.removeEventListener?.(type, shown, false);
    for (const end of [endWithDocument, endHearing, endMoving, endLeaving]) end();
    others.clear();
    update();
  };

  return {
    snapshot: () => all,
    subscribe: (listener) => listeners.add(listener),
    set(next) {
      if (closed) throw new CrdtError("DISPOSED", "this presence was closed");
      const length = next === undefined ? 0 : encodeValue(next).length;
      if (length > BYTES_MAX) throw new CrdtError("TOO_LARGE", `${length} bytes of presence; the limit is ${BYTES_MAX}`);
      const left = next === undefined && state !== undefined;
      state = next;
      stateBytes = length;
      if (left || next !== undefined) sayInTurn();
    },
    close,
  };
}

function equal(left: Value, right: Value): boolean {
  return encodeValue(left).toHex() === encodeValue(right).toHex();
}
