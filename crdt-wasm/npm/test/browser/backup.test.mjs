// A browser profile that is restored from a backup must not write over edits that the relay has.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";

import { until } from "../help.mjs";
import { startRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

let site;
let browser;
let relay;
before(async () => {
  relay = await startRelay();
  [site, browser] = [await startSite(), await startBrowser()];
});
after(async () => {
  await browser?.stop();
  site?.stop();
  await relay?.stop();
});
afterEach(() => assert.deepEqual(browser.errors, []));

/** One document in one tab. */
async function device(context, documentId, within = browser) {
  const page = await within.tab(site.url);
  context.after(() => page.close());
  const status = () => page.evaluate(() => doc.status.snapshot());
  return {
    page,
    status,
    id: () => page.evaluate(() => doc.replicaId),
    /** Opens the document offline, so many hours after the test began. */
    open: (hours, kindOfSeats) =>
      page.evaluate(async ([documentId, hours, kind]) => {
        await window.doc?.dispose();
        const now = (window.trueNow ??= Date.now);
        Date.now = () => now() + hours * 3_600_000;
        return open(documentId, [], { tabs: false, ...(kind && { schema: { ...window.schema, seats: crdt.t[kind]() } }) });
      }, [documentId, hours, kindOfSeats]),
    add: (tag) => page.evaluate((tag) => doc.edit(() => doc.root.tags.add(tag)).stored, tag),
    async sync() {
      await page.evaluate((url) => void crdt.connect(doc, connect.webSocket(url)), relay.url);
      await this.acked();
    },
    acked: () => until(async () => ((now) => now.link === "synced" && now.unacked === 0)(await status()), "the relay has all"),
    /** Keeps a copy of the database in the page, or puts that copy back. */
    copy: (direction) =>
      page.evaluate(async ([documentId, direction]) => {
        await doc.dispose();
        const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
        const base = await done(indexedDB.open(`crdt:${documentId}`));
        for (const name of base.objectStoreNames) {
          const table = base.transaction(name, "readwrite").objectStore(name);
          if (direction === "out") (window.backup ??= {})[name] = await Promise.all([done(table.getAllKeys()), done(table.getAll())]);
          else await Promise.all([table.clear(), ...backup[name][0].map((key, at) => table.put(backup[name][1][at], key))].map(done));
        }
        base.close();
      }, [documentId, direction]),
  };
}

/** A phone that was backed up after its first edit, has synced a second one, and is now restored. */
async function restored(context, documentId) {
  const phone = await device(context, documentId);
  const id = await phone.open(0);
  await phone.add("before the backup");
  await phone.sync();
  await phone.copy("out");
  assert.equal(await phone.open(0), id);
  await phone.add("after the backup");
  await phone.sync();
  await phone.copy("in");
  return [phone, id];
}

test("a restored profile that edits offline loses no edit, also if it was opened in between", async (context) => {
  const [phone] = await restored(context, "restored");
  await phone.open(2);
  await phone.open(2);
  await phone.add("after the restore");
  await phone.sync();
  assert.deepEqual(await phone.page.evaluate(() => doc.root.tags.snapshot()), ["after the backup", "after the restore", "before the backup"]);
});

test("a profile that is restored seconds after its backup loses no edit", async (context) => {
  const backup = mkdtempSync(join(tmpdir(), "crdt-backup-"));
  context.after(() => rmSync(backup, { recursive: true }));
  const tags = ["1 before the backup", "2 after the backup", "3 after the restore"];
  for (const [at, tag] of tags.entries()) {
    const run = await startBrowser(backup);
    try {
      const phone = await device(context, "young", run);
      await phone.open(0);
      await phone.add(tag);
      await phone.sync();
      assert.deepEqual(await phone.page.evaluate(() => doc.root.tags.snapshot()), tags.slice(0, at + 1));
    } finally {
      await run.stop(at === 0 && backup);
    }
  }
});

test("a reload keeps the id, but a tab that is restored later with its session does not", async (context) => {
  const phone = await device(context, "session");
  const openAfter = async (hours) => {
    await phone.page.reload();
    await until(() => phone.page.evaluate(() => window.ready));
    return phone.open(hours);
  };
  const id = await phone.open(0);
  assert.equal(await openAfter(0), id);
  assert.notEqual(await openAfter(1 / 60), id);
});

test("a new tab takes the id of a closed one while another tab shows that the browser has kept running", async (context) => {
  const [stays, goes, comes] = await Promise.all(["other", "handed on", "handed on"].map((name) => device(context, name)));
  await stays.open(0);
  const id = await goes.open(0);
  await goes.page.evaluate(() => doc.dispose());
  assert.equal(await comes.open(0), id);
});

test("a restored profile does not go back to its id, because the original may still use it", async (context) => {
  const [phone, id] = await restored(context, "cloned");
  await phone.open(2);
  await phone.sync();
  assert.notEqual(await phone.id(), id);
  assert.notEqual(await phone.open(2), id);
});

test("a page that syncs before it edits keeps one id, however long it was away", async (context) => {
  const phone = await device(context, "daily");
  const id = await phone.open(0);
  await phone.add("day 0");
  for (const day of [1, 2, 3]) {
    assert.notEqual(await phone.open(24 * day - 12), id);
    await phone.open(24 * day);
    await phone.sync();
    assert.equal(await phone.id(), id);
    await phone.add(`day ${day}`);
    await phone.acked();
    assert.equal(await phone.open(24 * day), id, "it is trusted again");
  }
  assert.deepEqual(await phone.page.evaluate(() => Object.keys(doc.inspect().seen)), [id]);
});

test("a page that edits as soon as it is synced keeps its id", async (context) => {
  const phone = await device(context, "eager");
  const id = await phone.open(0);
  await phone.add("first");
  await phone.open(24);
  await phone.page.evaluate(() => {
    const stop = doc.status.subscribe(() => doc.status.snapshot().link === "synced" && (stop(), doc.root.tags.add("second")));
  });
  await phone.sync();
  assert.deepEqual(await phone.page.evaluate(() => doc.inspect().seen), { [id]: [[1, 2]] });
});

test("edits under replaced ids count as unacked until the relay has them", async (context) => {
  const phone = await device(context, "offline");
  for (const day of [0, 1, 2]) {
    await phone.open(24 * day);
    await phone.add(`day ${day}`);
  }
  await phone.open(48);
  assert.equal((await phone.status()).unacked, 3);
  await phone.sync();
});

test("a restored profile keeps its rights, sells offline, and loses no sale", async (context) => {
  const phone = await device(context, "rights");
  const sell = async (hours, amount) => {
    await phone.open(hours, "boundedCounter");
    assert.ok(await phone.page.evaluate((amount) => doc.root.seats.tryDecrement(amount), amount));
    await phone.sync();
  };
  await phone.open(0, "boundedCounter");
  await phone.page.evaluate(() => doc.root.seats.increment(10));
  await phone.copy("out");
  await sell(0, 4);
  await phone.copy("in");
  await sell(24, 1);
  assert.deepEqual(await phone.page.evaluate(() => [doc.root.seats.value, doc.root.seats.rights]), [5, 5]);
});

test("a tab keeps its rights after the document was open in many others", async (context) => {
  const phone = await device(context, "crowd");
  await phone.open(0, "boundedCounter");
  await phone.page.evaluate(async () => {
    doc.root.seats.increment(10);
    const others = await Promise.all(Array.from({ length: 30 }, () => store.indexedDb().open("crowd")));
    for (const other of others) await other.close();
  });
  await phone.page.reload();
  await until(() => phone.page.evaluate(async () => window.ready && !(await navigator.locks.query()).held.length));
  await phone.open(0, "boundedCounter");
  assert.equal(await phone.page.evaluate(() => doc.root.seats.rights), 10);
});
