// From the navigation to the first edit, in a browser that has nothing in its cache.
import type { Browser } from "playwright-core";

import { check } from "./data.ts";
import type { Page } from "./site.ts";

/** The presets of Chrome's DevTools, in milliseconds and bytes a second. */
export const LINES = {
  fast: { latency: 165, downloadThroughput: 1_012_500, uploadThroughput: 168_750 },
  slow: { latency: 562.5, downloadThroughput: 180_000, uploadThroughput: 84_375 },
};

/** Reports the time, and then the text that this expression reads. */
const done = (text: string) => `console.log("edited", performance.now(), ${text});`;
const OURS = `
  import { webSocket } from "crdt-wasm/connect";
  import { indexedDb } from "crdt-wasm/store";
  const doc = await openDoc({ schema: { body: t.text() }, documentId: "d", store: indexedDb(), links: [webSocket("ws://" + location.host)] });
  doc.root.body.insert(0, "x"); ${done("doc.root.body.toString()")}`;

/** Ours and Yjs 13 open a store and dial a server. The others do neither, which favours them. */
export const PAGES = {
  default: { code: `import { openDoc, t } from "crdt-wasm"; ${OURS}` },
  slim: {
    code: `import { init, openDoc, t } from "crdt-wasm/slim"; await init("crdt.wasm"); ${OURS}`,
    wasm: { "crdt.wasm": "../../crdt-wasm/npm/dist/packed.wasm" },
  },
  textbook: {
    code: `
      import { OrSet } from "crdt-wasm/textbook";
      const set = new OrSet();
      set.add("x"); ${done('[...set].join("")')}`,
  },
  yjs: {
    code: `
      import { Doc } from "yjs";
      import { IndexeddbPersistence } from "y-indexeddb";
      import { WebsocketProvider } from "y-websocket";
      const doc = new Doc();
      const store = new IndexeddbPersistence("d", doc);
      new WebsocketProvider("ws://" + location.host, "d", doc);
      await store.whenSynced;
      doc.getText().insert(0, "x"); ${done("doc.getText().toString()")}`,
  },
  yjs14: {
    code: `
      import { Doc } from "yjs14";
      const doc = new Doc();
      doc.get().insert(0, "x"); ${done("doc.get().toString()")}`,
  },
  loro: {
    code: `
      import init, { LoroDoc } from "loro-crdt";
      await init({ module_or_path: "loro.wasm" });
      const doc = new LoroDoc();
      doc.getText("body").insert(0, "x");
      doc.commit(); ${done('doc.getText("body").toString()')}`,
    wasm: { "loro.wasm": "node_modules/loro-crdt/web/loro_wasm_bg.wasm" },
  },
  automerge: {
    code: `
      import * as A from "@automerge/automerge";
      await A.initializeWasm("automerge.wasm");
      const doc = A.change(A.from({ body: "" }), (data) => A.splice(data, ["body"], 0, 0, "x")); ${done("doc.body")}`,
    wasm: { "automerge.wasm": "node_modules/@automerge/automerge/dist/automerge.wasm" },
  },
} satisfies Record<string, Page>;

/** In milliseconds, with the processor slowed four times. */
export async function firstEdit(browser: Browser, url: string, line: (typeof LINES)["fast"]): Promise<number> {
  await using context = await browser.newContext();
  const page = await context.newPage();
  page.on("pageerror", console.error);
  const tools = await context.newCDPSession(page);
  // The processes of a new context are still starting.
  await page.waitForTimeout(700);
  await tools.send("Network.enable");
  await tools.send("Network.emulateNetworkConditions", { offline: false, ...line });
  await tools.send("Emulation.setCPUThrottlingRate", { rate: 4 });
  const [said] = await Promise.all([page.waitForEvent("console", (message) => message.text().startsWith("edited")), page.goto(url)]);
  const [, ms, text] = said.text().split(" ");
  check(text === "x");
  return Number(ms);
}
