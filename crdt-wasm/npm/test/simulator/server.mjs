// A document of the package as a permanent replica, and the sockets that lead to it.
import { openDoc } from "crdt-wasm";

import { DOCUMENT, Injected } from "./data.mjs";
import { Disk } from "./disk.mjs";

export class Server {
  disk = new Disk();
  /** Those that their page has not closed. */
  sockets = new Set();
  doc;
  #program;

  async start() {
    const program = (this.#program = { isDead: false });
    const doc = await openDoc({ ...DOCUMENT, store: this.disk.storeOf(program, { sole: true }) });
    if (program.isDead) await doc.dispose();
    else this.doc = doc;
  }

  kill() {
    this.#program.isDead = true;
    for (const socket of this.sockets) socket.cut(1006);
    void this.doc?.dispose();
    this.doc = undefined;
  }
}

/** A `WebSocket`. Once it has lost a message, it passes no more, and says nothing of that. */
export class Socket {
  bufferedAmount = 0;
  isSilent = false;
  #server;
  #receive;
  #arrivesMs = 0;

  constructor(server, tab) {
    if (tab.device.line === "throws") throw new Injected("no socket");
    [this.#server, this.tab] = [server, tab];
    server.sockets.add(this);
    setTimeout(() => (tab.device.line === "up" && server.doc ? this.onopen?.() : this.cut(1006)), tab.device.latencyMs);
  }

  get isAdmitted() {
    return this.#receive !== undefined;
  }

  send(data) {
    if (this.tab.device.line === "throws") throw new Injected("the socket throws");
    this.#carry(() => (typeof data === "string" ? this.#admit(data) : this.#receive?.(data)));
  }

  close() {
    this.#server.sockets.delete(this);
    this.cut(1000);
  }

  cut(code) {
    this.isSilent = true;
    setTimeout(() => {
      this.#receive?.(null);
      this.onclose?.({ code });
    }, 1);
  }

  #admit(token) {
    if (token !== "right") return this.cut(4001);
    this.#server.doc.connect({
      ordered: true,
      send: (frame) => this.#carry(() => this.onmessage?.({ data: frame.slice().buffer })),
      open: (receive) => {
        this.#receive = receive;
        return () => this.cut(1000);
      },
    });
  }

  #carry(arrive) {
    const { device, isDead } = this.tab;
    this.isSilent ||= isDead || device.line !== "up";
    this.#arrivesMs = Math.max(this.#arrivesMs, Date.now() + device.latencyMs);
    setTimeout(() => this.isSilent || arrive(), this.#arrivesMs - Date.now());
  }
}
