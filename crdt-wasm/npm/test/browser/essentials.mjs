// What the package needs of a browser: wasm, IndexedDB, locks, channels, sockets, workers and editing.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { shareInPage } from "./sharing.mjs";
import { startSite } from "./site.mjs";
import { PROGRAMS } from "../releases/fixtures.mjs";
import { testDatabases } from "../releases/pages.mjs";
import { until } from "../wait.mjs";
import { bundledRecipes, POLICY, testRecipes } from "./recipes.mjs";

const WORKER = `
  import { messagePort } from "/dist/connect.js";
  import { createDoc, init, t } from "/dist/slim.js";
  onmessage = async ({ ports }) => {
    await init("/dist/packed.wasm");
    self.doc = createDoc({ schema: { body: t.text() }, documentId: "worker" });
    doc.root.body.insert(0, "grüß 🌍");
    doc.connect(messagePort(ports[0]));
  };`;

/** `start` gives a browser with as much of Puppeteer's interface as these tests use. */
export function testEssentials(start, editors = []) {
  let site, browser;
  before(async () => {
    browser = await start();
    site = await startSite(POLICY, { ...PROGRAMS, ...(await bundledRecipes(editors)), "/worker.js": WORKER });
  });
  after(() => Promise.all([browser?.close(), site?.stop()]));

  const ready = (page) => until(() => page.evaluate(() => window.ready));

  async function tab(context, expected) {
    const [page, errors] = [await browser.newPage(), []];
    page.on("pageerror", (error) => expected?.test(error) || errors.push(String(error)));
    context.after(() => page.close().then(() => assert.deepEqual(errors, [])));
    await page.goto(site.url);
    await ready(page);
    return page;
  }

  test("two tabs write under their own ids, see each other, and keep their edits over a reload", async (context) => {
    const [pages, ids] = [[await tab(context), await tab(context)], new Set()];
    for (const page of pages) {
      ids.add(await page.evaluate(() => open("tabs")));
      await page.evaluate(() => {
        window.presence = doc.presence();
        presence.set("here");
        return doc.edit(() => doc.root.stock.increment(2)).stored;
      });
    }
    assert.equal(ids.size, 2);
    for (const page of pages) await until(() => page.evaluate(() => doc.root.stock.value === 4 && presence.snapshot().length === 1));
    await pages[1].reload();
    await ready(pages[1]);
    assert.equal(await pages[1].evaluate(() => open("tabs", []).then(() => doc.root.stock.value)), 4);
  });

  test("the entry textbook starts its own wasm, and merges", async (context) => {
    const value = await (await tab(context)).evaluate(async () => {
      const { PnCounter } = await import("/dist/textbook.js");
      return PnCounter.decode(new PnCounter().decrement(2).encode()).value;
    });
    assert.equal(value, -2);
  });

  test("every type of field is stored, folded and opened again", async (context) => {
    const [written, read] = await (await tab(context)).evaluate(async () => {
      const { dataOf, documentId, fill, schemaOf } = await import("/releases/sample.mjs");
      const { data } = await fill(crdt, store.indexedDb());
      const doc = await crdt.openDoc({ schema: schemaOf(crdt.t), documentId, store: store.indexedDb() });
      const both = [data, dataOf(doc)];
      await doc.dispose();
      return both;
    });
    assert.deepEqual(read, written);
  });

  test("a worker with the slim entry syncs with its page", async (context) => {
    const page = await tab(context);
    await page.evaluate(() => {
      const { port1, port2 } = new MessageChannel();
      window.worker = new Worker("/worker.js", { type: "module" });
      worker.postMessage(null, [port2]);
      window.doc = crdt.createDoc({ schema: { body: crdt.t.text() }, documentId: "worker" });
      doc.connect(connect.messagePort(port1));
    });
    await until(() => page.evaluate(() => doc.root.body.toString() === "grüß 🌍"));
  });

  testDatabases(tab);

  test("a page has one socket for its documents, and one again after an outage", async (context) => shareInPage(context, await tab(context, /connection to/), process.env.SHORT ? 0 : 10_000));

  testRecipes(tab, editors);
}
