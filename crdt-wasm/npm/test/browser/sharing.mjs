// What a page with many documents does with its socket, in any browser.
import assert from "node:assert/strict";

import { sleep, until } from "../wait.mjs";
import { startRelay } from "./relay.mjs";

export async function shareInPage(context, page, outageMs = 0) {
  const relay = await startRelay('log.level = "error"\n');
  context.after(() => relay.stop());
  await page.evaluate(async (url) => {
    window.opened = 0;
    window.WebSocket = class extends WebSocket {
      constructor(...given) {
        super(...given);
        this.addEventListener("open", () => window.opened++);
      }
    };
    const { openDocuments } = await import("/dist/documents.js");
    const documents = await openDocuments({ store: store.memoryStore(), server: () => connect.webSocket(url, { token: "any" }) });
    const named = Array.from({ length: 25 }, (_, at) => ({ schema, documentId: `shared ${at}` }));
    window.writers = await Promise.all(named.map((options) => documents.open(options).then(({ doc }) => doc)));
    window.readers = named.map((options) => crdt.createDoc(options));
    for (const reader of readers) reader.connect(connect.webSocket(url));
  }, relay.url);
  const edit = () => page.evaluate(() => writers.forEach((doc, at) => doc.root.stock.increment(at + 1)));
  const arrived = (times) => until(() => page.evaluate((each) => readers.every((doc, at) => doc.root.stock.value === each * (at + 1)), times), "all edits arrive", 90_000);
  await edit();
  await arrived(1);
  assert.equal(await page.evaluate(() => window.opened), 1);

  await relay.kill();
  await edit();
  await sleep(outageMs);
  await relay.start();
  const back = performance.now();
  await arrived(2);
  context.diagnostic(`in step ${Math.round(performance.now() - back)} ms after an outage of ${outageMs} ms`);
  assert.equal(await page.evaluate(() => window.opened), 2);
}
