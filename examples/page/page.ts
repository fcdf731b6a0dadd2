// The page of the market stall: opens the document, and draws it anew whenever something has changed.
import { openDoc, openPresence } from "crdt-wasm";
import { indexedDb } from "crdt-wasm/store";

import type { Voters } from "./bank.ts";
import * as banner from "./banner.ts";
import { perFrame } from "./dom.ts";
import { meetOthers } from "./here.ts";
import { levels } from "./levels.ts";
import { schema } from "./market.ts";
import { order } from "./order.ts";
import { policies } from "./policies.ts";
import { reads } from "./reads.ts";
import { scenes, startIn } from "./scenes.ts";
import { lastSeats } from "./seats.ts";
import { switches } from "./switches.ts";
import { drawStatus, links } from "./tab.ts";
import { insecure, trouble } from "./texts.ts";
import type { Pair } from "./visit.ts";

async function open() {
  const settings = (await (await fetch("settings.json")).json()) as { relay: string; document: string; voters: string[]; pair: Pair; bank: Voters };
  // The switch "Online" also cuts the link between tabs, so the page makes that link itself.
  const stall = await openDoc({ schema, documentId: settings.document, store: indexedDb(), tabs: false, voters: settings.voters });
  // For whoever opens the console: the document itself, and its presence.
  Object.assign(globalThis, { stall, openPresence });

  const draw = perFrame(() => parts.forEach((part) => part()));
  const parts = [lastSeats(stall, meetOthers(stall, draw)), levels(stall), () => drawStatus(stall)];
  stall.subscribe(draw);
  stall.status.subscribe(draw);
  policies();
  stall.onNotice((notice) => {
    if (notice.kind === "storageFailed") banner.trouble(trouble.storageFailed);
    if (notice.kind === "reopened") banner.trouble(trouble.reopened);
    if (notice.kind === "replicaChanged") banner.trouble(trouble.replicaChanged);
  });
  if (!isSecureContext) banner.note(insecure);
  links(stall, settings.relay);
  // These keep asking their servers.
  startIn(["order"], () => order(settings.bank));
  startIn(["reads"], () => reads(settings.pair));
  startIn(["order", "reads"], switches);
  draw();
}

scenes();
open().catch((error: unknown) => {
  banner.trouble(trouble.notOpened(error));
  throw error;
});
