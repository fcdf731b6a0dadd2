// A server and three devices: one with three tabs, one with a single tab, and one without a store. A story is a list of steps in it.
import { inspect, isDeepStrictEqual } from "node:util";

import { checkAtRest, checkBetween } from "./checks.mjs";
import { Injected, lacking } from "./data.mjs";
import { Disk } from "./disk.mjs";
import { installHost } from "./host.mjs";
import { BROKEN, SOUND } from "./ports.mjs";
import { Server } from "./server.mjs";
import { Tab } from "./tab.mjs";

/** The device of each tab. */
export const DEVICES = [0, 0, 0, 1, 2];

/** How long things take to come to rest. After trouble, a silent socket must be noticed, and the longest pause must pass. */
const [REST_MS, REST_AFTER_TROUBLE_MS] = [2_000, 120_000];
const TROUBLE = ["disk", "network", "announce", "restart", "pair"];

/** Plays a story. Returns the first failure of each check, by its name. `reached` collects the situations that came up. */
export async function play({ seed, steps }, reached = new Set()) {
  const world = new World(seed, reached);
  try {
    await world.begin();
    for (const [name, ...given] of steps) await world.step(name, ...given);
    await world.end();
  } finally {
    world.host.restore();
  }
  return world.failures;
}

class World {
  failures = new Map();
  server = new Server();
  tabs = [];
  /** Tabs with a sound port between them. */
  pairs = [];
  /** The device on which each letter was written. */
  homes = new Map();
  /** The letters of edits that have thrown. */
  takenBack = new Set();
  /** Letters that were written before their page went in order. */
  promised = [];
  #unsettled = 0;
  #ports = 0;
  #restMs = REST_MS;

  constructor(seed, reached) {
    this.reached = reached;
    this.host = installHost(seed, (error) => this.#uncaught(error));
    this.devices = [new Disk(), new Disk(), undefined].map((disk, at) => ({ disk, line: "up", latencyMs: 5, token: "right", acks: [], hasDeltas: ((seed >> at) & 1) === 1 }));
  }

  expect(check, found, wanted, about = "") {
    if (!isDeepStrictEqual(found, wanted) && !this.failures.has(check)) this.failures.set(check, inspect({ found, wanted, about }));
  }

  #uncaught(error) {
    if (!(error instanceof Injected) || error.message !== "the application throws") this.expect("nothing else is thrown", error, undefined);
  }

  /** A call of this tab has failed. That needs a reason. */
  judge(tab, error, allowed) {
    const reasons = { DISPOSED: tab.isDisposed, STORAGE: tab.metFault, STORE_STALLED: tab.device.wasSlow };
    if (!reasons[error.code] && !(allowed && error.code === allowed)) this.expect("nothing else is thrown", error, undefined);
    this.reached.add(error.code);
  }

  track(tab, promise, allowed) {
    this.#unsettled++;
    void Promise.resolve(promise).catch((error) => this.judge(tab, error, allowed)).finally(() => this.#unsettled--);
  }

  newLetter(device) {
    const letter = String.fromCodePoint(0x4e00 + this.homes.size);
    this.homes.set(letter, device);
    return letter;
  }

  async begin() {
    void this.server.start();
    this.tabs = DEVICES.map((at) => new Tab(this, this.devices[at]));
    await this.pass(500);
    this.#meet();
  }

  async step(name, ...given) {
    if (TROUBLE.includes(name)) this.#restMs = REST_AFTER_TROUBLE_MS;
    try {
      await this[name](...given);
    } catch (error) {
      this.#uncaught(error);
    }
  }

  /** Mends everything, loads each page anew, and then closes all. */
  async end() {
    await this.rest();
    for (const device of this.devices) {
      Object.assign(device, { line: "up", token: "right" });
      if (device.disk) device.disk.fault = undefined;
    }
    this.restart(true);
    for (const at of DEVICES.keys()) this.reload(at, "dispose");
    await this.pass(4_000);
    for (const { disk } of this.devices) this.expect("stored edits reach the server", lacking(disk?.letters ?? [], this.server.disk.letters), []);
    for (const tab of this.tabs) tab.act("dispose");
    this.server.kill();
    await this.pass(1_000);
    this.expect("every promise settles", this.#unsettled, 0);
    const held = { ...this.host.held(), sockets: this.server.sockets.size, ports: this.#ports, stores: this.devices.filter(({ disk }) => disk?.opened).length };
    this.expect("dispose leaves nothing open", Object.entries(held).filter(([, count]) => count !== 0), []);
  }

  #meet() {
    for (const tab of this.tabs) tab.neighbours = this.tabs.filter((other) => other !== tab && other.device === tab.device && other.isWell && tab.isWell);
  }

  // The steps.

  async pass(ms) {
    await this.host.pass(ms);
    for (const tab of this.tabs) if (tab.isOpen) checkBetween(tab);
  }

  async rest() {
    for (const { disk } of [this.server, ...this.devices]) if (disk) disk.delayMs = 1;
    await this.pass(1_000);
    for (const tab of this.tabs) for (const plan of Object.values(tab.plans)) plan.length = 0;
    await this.pass(this.#restMs);
    this.#meet();
    for (const tab of this.tabs) if (tab.isWell) checkAtRest(tab);
    for (const { tab, letters } of this.promised) if (!tab.metFault) this.expect("edits survive a reload", lacking(letters, tab.device.disk.letters), []);
  }

  /** Several things in one task. */
  act(at, ...acts) {
    for (const act of acts) this.tabs[at].act(act);
  }

  plan(at, listener, ...acts) {
    this.tabs[at].plans[listener].push(...acts);
  }

  close(at, how) {
    this.tabs[at][how]();
  }

  reload(at, how) {
    const old = this.tabs[at];
    const isInOrder = old.isOpen && how === "leave";
    this.close(at, how);
    this.tabs[at] = new Tab(this, old.device);
    if (isInOrder) old.next = this.tabs[at];
  }

  disk(at, what) {
    const { device } = this.tabs[at];
    const isDelay = typeof what === "number";
    device.wasSlow ||= isDelay;
    if (isDelay) (device.disk ?? this.server.disk).delayMs = what;
    else if (device.disk) device.disk.fault = what;
  }

  /** Changes the `line`, `latencyMs` or `token` of a device, and tells nobody. */
  network(at, change) {
    Object.assign(this.tabs[at].device, change);
  }

  announce(at, event) {
    const { device } = this.tabs[at];
    device.line = event === "online" ? "up" : "down";
    for (const tab of this.tabs.filter((one) => one.device === device && one.isOpen)) {
      this.host.dispatch(tab, event);
      if (event === "offline") this.expect("offline shows at once", tab.doc.status.snapshot().server === "synced", false);
    }
  }

  restart(comesBack) {
    this.server.kill();
    if (comesBack) void this.server.start();
  }

  pair(one, other, kind) {
    const tabs = [this.tabs[one], this.tabs[other]];
    if (one === other || !tabs.every(({ isWell }) => isWell)) return;
    const ports = (SOUND[kind] ?? BROKEN[kind])();
    if (SOUND[kind]) this.pairs.push(tabs);
    for (const [at, tab] of tabs.slice(0, SOUND[kind] ? 2 : 1).entries()) {
      try {
        // If a broken one stays, the status shows a server that is not there.
        tab.doc.connect({ ...this.#watched(tab, ports[at]), server: kind === "open throws" || kind === "hub throws" });
      } catch (error) {
        if (!(error instanceof Injected)) this.judge(tab, error);
      }
    }
  }

  #watched(tab, port) {
    const open = (receive) => {
      const close = port.open(receive);
      this.#ports++;
      return () => {
        this.#ports--;
        close();
      };
    };
    return { ...port, open, send: (frame) => tab.isDead || port.send(frame) };
  }
}
