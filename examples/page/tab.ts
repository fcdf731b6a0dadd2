// The links of this tab, and their status.
import { connect, type Link } from "crdt-wasm";
import { broadcast, webSocket } from "crdt-wasm/connect";

import * as banner from "./banner.ts";
import { byId, setOnline, write } from "./dom.ts";
import type { Stall } from "./market.ts";
import { link as texts, trouble } from "./texts.ts";

/** The switch cuts the links of this replica, and nothing else of the browser. */
export function links(stall: Stall, relay: string): void {
  const online = byId("online");
  let open: Link[] = [];
  const set = (on: boolean) => {
    for (const link of open) link.close();
    open = on ? [connect(stall, broadcast()), connect(stall, webSocket(relay))] : [];
    online.setAttribute("aria-checked", String(on));
    setOnline(on);
  };
  online.addEventListener("click", () => set(open.length === 0));
  set(true);
}

export function drawStatus(stall: Stall): void {
  const { link } = stall.status.snapshot();
  byId("state").dataset.state = link;
  write(byId("state-text"), texts[link]);
}

/** Runs an edit, and shows why if it fails. */
export function act(stall: Stall, edit: () => void): void {
  try {
    stall.edit(edit);
  } catch (error) {
    banner.trouble(trouble.notMade(error));
  }
}
