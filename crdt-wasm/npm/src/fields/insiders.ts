// The wasm reports an item, a node or a created key that comes or goes as one change. A subscriber inside it needs its
// content, so the wasm is told which ones have such subscribers.
import { ok, seam } from "../ffi/wasm.js";
import type { Base } from "./base.js";
import type { Core } from "./core.js";
import { hasCreatedKeys } from "./schema.js";

/** The watched places of one document that lie inside an item, a node or a created key. */
export class Insiders {
  readonly #core: Core;
  readonly #places = new Set<Base<unknown>>();
  /** The number of places that the wasm still watches for nobody. */
  #abandoned = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Takes any watched place, and keeps it if it is an insider. */
  add(at: Base<unknown>): void {
    if (!this.#places.has(at) && this.#watchAround(at)) this.#places.add(at);
  }

  delete(at: Base<unknown>): void {
    // Other places may share its items, so those stay watched until enough have gathered to pay for a renewal.
    if (this.#places.delete(at) && ++this.#abandoned > this.#places.size) this.renew();
  }

  /** Tells the wasm of all places anew, as when their items have other ids. */
  renew(): void {
    this.#abandoned = 0;
    if (!this.#core.machine.usable) return;
    ok(seam.watch_inside(this.#core.doc, new Uint8Array(), 0));
    for (const at of this.#places) this.#watchAround(at);
  }

  /** Has the wasm watch the items, nodes and keys around a place. Returns whether there are any. */
  #watchAround(at: Base<unknown>): boolean {
    let isInside = false;
    // An item itself hears that it comes or goes. That is too little only for the splices of a text.
    for (let item = /text$/i.test(at.type.kind) ? at : at.up; item?.up; item = item.up) {
      const { type } = item.up;
      const isKey = hasCreatedKeys(type);
      if (!isKey && type.kind !== "list" && type.kind !== "tree") continue;

      item.followMoves();
      ok(seam.watch_inside(this.#core.doc, item.key, Number(isKey)));
      isInside = true;
    }
    return isInside;
  }
}
