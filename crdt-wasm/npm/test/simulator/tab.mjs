// One load of a page: its document, what its listeners have heard, and what an application may do at any moment.
import { createDoc, openDoc } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { checkNow } from "./checks.mjs";
import { DOCUMENT, Injected, lacking, lettersOf } from "./data.mjs";
import { running } from "./host.mjs";
import { Socket } from "./server.mjs";

export const LISTENERS = ["subscribe", "onChange", "onSplice", "onDelta", "onNotice", "status", "link", "edit"];
export const ACTS = ["add", "type", "both", "save", "read", "wait", "resubscribe", "relink", "unlink", "reconnect", "fold", "throw", "dispose"];

export class Tab {
  doc;
  /** The link to the server, unless the application has closed it. */
  link;
  isDisposed = false;
  isDead = false;
  metFault = false;
  /** The letters that were written here, and those that tabs left in the store while this one was open. */
  written = [];
  inherited = [];
  neighbours = [];
  heard = { notices: [], deltas: [] };
  /** The conditions of the calls of `until` that have not ended. */
  waits = new Set();
  /** What to do inside the next calls of each listener. */
  plans = Object.fromEntries(LISTENERS.map((name) => [name, []]));
  #unsubscribe = () => {};

  constructor(world, device) {
    [this.world, this.device] = [world, device];
    world.track(this, running.run(this, () => this.#open()));
  }

  get isOpen() {
    return this.doc !== undefined && !this.isDisposed;
  }

  get isWell() {
    return this.isOpen && !this.metFault;
  }

  get letters() {
    return lettersOf(this.doc.snapshot());
  }

  async #open() {
    const { heard, device: { disk } } = this;
    const doc = disk ? await openDoc({ ...DOCUMENT, store: disk.storeOf(this, { sole: false }) }) : createDoc(DOCUMENT);
    if (this.isDisposed) return doc.dispose();
    this.doc = doc;
    Object.assign(heard, { snapshot: doc.snapshot(), set: [...doc.root.set], text: String(doc.root.text), status: doc.status.snapshot() });
    doc.subscribe(this.#listener("subscribe", () => (heard.snapshot = doc.snapshot())));
    doc.onChange(this.#listener("onChange", ({ changes }) => heard.set.push(...changes.flatMap(({ added = [] }) => added))));
    doc.root.text.onSplice(this.#listener("onSplice", (splices) => (heard.text = spliced(heard.text, splices))));
    doc.onNotice(this.#listener("onNotice", ({ kind }) => heard.notices.push(kind)));
    doc.status.subscribe(this.#listener("status", () => checkNow(this, (heard.status = doc.status.snapshot()))));
    // With this listener each edit is stored by itself, so not all have one.
    if (this.device.hasDeltas) doc.onDelta(this.#listener("onDelta", (bytes) => heard.deltas.push(bytes)));
    this.relink();
  }

  #listener(name, note = () => {}) {
    return (...given) => {
      if (this.isDisposed) return;
      note(...given);
      const act = this.plans[name].shift();
      if (!act) return;
      this.world.reached.add(`inside ${name}`);
      this.act(act);
    };
  }

  act(name) {
    if (name === "throw") throw new Injected("the application throws");
    try {
      if (this.isOpen || name === "dispose") running.run(this, () => this[name]());
    } catch (error) {
      if (error instanceof Injected) throw error;
      this.world.judge(this, error);
    }
  }

  /** The letters of an edit that throws were never written. */
  #edit(write) {
    return this.doc.edit(() => {
      const { length } = this.written;
      try {
        write();
      } catch (error) {
        for (const letter of this.written.splice(length)) this.world.takenBack.add(letter);
        throw error;
      }
    });
  }

  #write(put) {
    const letter = this.world.newLetter(this.device);
    return this.#edit(() => {
      put(letter);
      this.written.push(letter);
      this.#listener("edit")();
    });
  }

  add() {
    return this.#write((letter) => this.doc.root.set.add(letter));
  }

  type() {
    const { text } = this.doc.root;
    this.#write((letter) => text.insert(text.length >> 1, letter));
  }

  both() {
    this.#edit(() => [this.add(), this.type()]);
  }

  save() {
    const receipt = this.add();
    this.#confirms("stored", () => receipt.stored);
  }

  #confirms(what, call) {
    const { world, device: { disk } } = this;
    const letters = this.written.slice();
    // `dispose` is silent about a failure that was reported before.
    const isExcused = () => !disk || this.isDead || (what === "dispose" && this.heard.status?.storage === "failed");
    const unstored = () => lacking(lacking(letters, world.takenBack), disk.letters);
    world.track(this, Promise.resolve(call()).then(() => isExcused() || world.expect("confirmed edits are stored", unstored(), [], what)));
  }

  read() {
    this.doc.status.snapshot();
    this.world.expect("own edits show at once", lacking(this.written, this.letters), []);
    this.world.expect("an edit that throws leaves nothing", [...this.letters].filter((letter) => this.world.takenBack.has(letter)), []);
  }

  wait() {
    const before = this.doc.status.snapshot().server;
    const holds = () => this.doc.status.snapshot().server !== before;
    this.waits.add(holds);
    const waiting = this.doc.until(holds, { within: 1e9 }).finally(() => this.waits.delete(holds));
    this.world.track(this, waiting, "ASYNC_EDIT");
  }

  /** As a component does that is drawn anew. */
  resubscribe() {
    this.#unsubscribe();
    let isRemoved = false;
    const ends = [this.doc, this.doc.status].map((field) => {
      field.snapshot();
      return field.subscribe(() => this.world.expect("removed listeners hear nothing", isRemoved, false));
    });
    this.#unsubscribe = () => {
      for (const end of ends) end();
      isRemoved = true;
    };
  }

  relink() {
    this.unlink();
    const link = this.doc.connect(webSocket("ws://simulated", { open: () => new Socket(this.world.server, this), token: () => this.device.token }));
    // A listener may have made another one meanwhile.
    if (this.link) return link.close();
    this.link = link;
    link.status.subscribe(this.#listener("link"));
  }

  unlink() {
    const { link } = this;
    this.link = undefined;
    link?.close();
  }

  reconnect() {
    this.doc.reconnect();
  }

  /** Only hundreds of edits would bring this about. */
  fold() {
    this.world.track(this, this.doc.inside.keeper?.fold());
  }

  dispose() {
    if (this.isDisposed) return;
    if (!this.isDead) this.#bequeath();
    this.isDisposed = true;
    this.heard.status = this.doc?.status.snapshot();
    this.#confirms("dispose", () => this.doc?.dispose());
  }

  /** The page goes in order. Its edits must survive that. */
  leave() {
    if (this.isWell && this.device.disk) {
      this.#bequeath();
      this.world.promised.push({ tab: this, letters: this.written.slice() });
      this.world.host.dispatch(this, "pagehide");
    }
    this.crash();
  }

  #bequeath() {
    for (const tab of this.world.tabs) if (tab !== this && tab.device === this.device && tab.isOpen) tab.inherited.push(...this.written);
    if (this.doc?.status.snapshot().unacked === 0) this.device.acks.push({ tab: this, letters: this.written.slice() });
  }

  crash() {
    // One that is being disposed gets the time for it.
    if (this.isDisposed) return;
    this.isDead = true;
    this.act("dispose");
  }
}

function spliced(text, splices) {
  let [result, at] = ["", 0];
  for (const { retain = 0, insert = "", delete: gone = 0 } of splices) {
    result += text.slice(at, at + retain) + insert;
    at += retain + gone;
  }
  return result + text.slice(at);
}
