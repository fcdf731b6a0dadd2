// Tests of IndexedDB across releases, for any browser.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startRelay } from "../browser/relay.mjs";
import { until } from "../wait.mjs";
import { fixture, packedFixtures, RELEASES } from "./fixtures.mjs";

/** Puts a database into a page, and gives the page `sample`, `dump` and the `options` of its document. */
const prepare = (page, recorded) =>
  page.evaluate(async ({ data, database }) => {
    const [sample, { dump, restore }] = [await import("/releases/sample.mjs"), await import("/releases/database.mjs")];
    await restore(database);
    Object.assign(window, { sample, dump, options: { schema: sample.schemaOf(crdt.t, Object.keys(data)), documentId: sample.documentId } });
  }, recorded);

const open = (page) =>
  page.evaluate(async () => {
    await window.doc?.dispose();
    window.doc = await crdt.openDoc({ ...options, store: store.indexedDb() });
    return { data: sample.dataOf(doc), rights: doc.root.boundedCounter.rights, unacked: doc.status.snapshot().unacked };
  });

/** An opening whose only write is given up, as by a full disk or a crash. */
const openInVain = (page) =>
  page.evaluate(() => {
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function (...given) {
      put.apply(this, given);
      this.transaction.abort();
    };
    return crdt.openDoc({ ...options, store: store.indexedDb() }).catch(({ code }) => code).finally(() => (IDBObjectStore.prototype.put = put));
  });

/** @param tab opens a page of a site that serves `PROGRAMS`, for the time of a test. */
export function testDatabases(tab) {
  for (const release of RELEASES) {
    test(`the IndexedDB of ${release} opens whole, also after a failed try, and its unsent edits reach a relay`, async (context) => {
      const { database, ...expected } = fixture(release, "indexeddb");
      const [page, relay] = [await tab(context), await startRelay()];
      context.after(relay.stop);
      await prepare(page, { ...expected, database });
      assert.equal(await openInVain(page), "STORAGE");
      assert.deepEqual(await open(page), expected);
      assert.deepEqual(await open(page), expected);
      await page.evaluate((url) => {
        window.other = crdt.createDoc(options);
        for (const replica of [doc, other]) replica.connect(connect.webSocket(url));
      }, relay.url);
      await until(() => page.evaluate(() => other.root.orSet.has("unsent") && doc.status.snapshot().unacked === 0));
      assert.deepEqual(await page.evaluate(() => sample.dataOf(other)), expected.data);
      await page.evaluate(() => doc.dispose());
    });
  }

  for (const [release, { indexedDb }] of packedFixtures("library")) {
    test(`the list of documents and the versions of ${release} open whole in IndexedDB`, async (context) => {
      const found = await (await tab(context)).evaluate(async ({ stored, expected }) => {
        const [{ readLibrary }, { restore }] = [await import("/releases/library.mjs"), await import("/releases/database.mjs")];
        await Promise.all(stored.map(restore));
        const all = { ...crdt, ...(await import("/dist/documents.js")), ...(await import("/dist/versions.js")) };
        return readLibrary(all, store.indexedDb(), expected.fields);
      }, indexedDb);
      assert.deepEqual(found, indexedDb.expected);
    });
  }

  test("a database of a newer version is called that, and stays as it is", async (context) => {
    const recorded = fixture(RELEASES.at(-1), "indexeddb");
    recorded.database.version = 1_000;
    const page = await tab(context);
    await prepare(page, recorded);
    const told = await page.evaluate(() => crdt.openDoc({ ...options, store: store.indexedDb() }).catch((error) => `${error.code} ${error.message}`));
    assert.match(told, /^UNSUPPORTED_FORMAT a newer version/);
    assert.deepEqual(await page.evaluate((name) => dump(name), recorded.database.name), recorded.database);
  });
}
