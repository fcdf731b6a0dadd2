// The status tells the truth: tabs with IndexedDB, and the native relay.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { until } from "../wait.mjs";
import { startRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

let site;
let browser;
let relay;
const pages = [];
before(async () => {
  [relay, site, browser] = await Promise.all([startRelay(`others = true\n[log]\nlevel = "warn"\n[documents.secret]\ntokens = ["open sesame"]\n`), startSite(), startBrowser()]);
});
afterEach(async () => {
  for (const page of pages.splice(0)) await page.close();
  assert.deepEqual(browser.errors.splice(0), []);
});
after(async () => {
  await browser?.stop();
  site?.stop();
  await relay?.stop();
});

const openIn = (page, documentId, token) =>
  page.evaluate(async ([documentId, url, token]) => {
    window.token = token;
    // Before the listener of the document.
    addEventListener("pagehide", () => window.lastWords && doc.root.body.insert(0, lastWords));
    const links = [connect.webSocket(url, token ? { token: () => window.token } : {})];
    window.doc = await crdt.openDoc({ schema: { body: crdt.t.text() }, documentId, store: store.indexedDb(), links });
    // What an indicator shows is what its listener has heard.
    const show = () => (window.shown = doc.status.snapshot());
    doc.status.subscribe(show);
    return show();
  }, [documentId, relay.url, token]);

async function tab(documentId, token) {
  const page = await browser.tab(site.url);
  pages.push(page);
  await openIn(page, documentId, token);
  return page;
}

async function reload(page, documentId) {
  await page.reload();
  await until(() => page.evaluate(() => window.ready));
  return openIn(page, documentId);
}

const shows = (page, wanted) => until(() => page.evaluate((wanted) => Object.keys(wanted).every((name) => shown[name] === wanted[name]), wanted), JSON.stringify(wanted));
const type = (page, text) => page.evaluate((text) => Array.from(text, (letter) => doc.root.body.insert(0, letter)), text);

async function withoutRelay(meanwhile) {
  await relay.kill();
  await meanwhile().finally(() => relay.start());
}

test("two tabs without their relay are not synced with the server", async () => {
  const tabs = [await tab("cut"), await tab("cut")];
  for (const page of tabs) await shows(page, { server: "synced" });
  await withoutRelay(async () => {
    for (const page of tabs) await shows(page, { link: "synced", server: "offline" });
  });
});

test("the letters of a closed tab count in the other one, until the relay has them", async () => {
  const first = await tab("closed");
  await withoutRelay(async () => {
    const [second, third] = [await tab("closed"), await tab("closed")];
    await type(second, "0123456789");
    await shows(second, { link: "synced", storage: "saved" });
    await second.close();
    await shows(first, { unacked: 10 });
    // This one has time to store its letters, but not to send them.
    await shows(third, { link: "synced" });
    await third.evaluate(() => (window.lastWords = "abc"));
    await third.reload();
    await shows(first, { unacked: 13 });
    assert.equal((await reload(first, "closed")).unacked, 13);
  });
  await first.evaluate(() => doc.reconnect());
  await shows(first, { server: "synced", unacked: 0 });
});

// The browser drops the write of a page that goes if it has to wait, and tabs read the store whenever another one has gone.
test("the last letters of a tab are stored although another tab is reading the store", async () => {
  const [staying, going] = [await tab("busy"), await tab("busy")];
  await withoutRelay(async () => {
    await shows(going, { link: "synced", server: "offline", storage: "saved" });
    await staying.evaluate(() => new Promise((resolve) => {
      window.isReading = true;
      indexedDB.open("crdt:busy").onsuccess = ({ target }) => {
        const rows = target.result.transaction("rows").objectStore("rows");
        const read = () => (isReading ? (rows.count().onsuccess = read) : target.result.close());
        resolve(void read());
      };
    }));
    await going.evaluate(() => (window.lastWords = "abc"));
    await going.reload();
    await staying.evaluate(() => (window.isReading = false));
    await shows(staying, { unacked: 3 });
    await reload(going, "busy");
    assert.equal(await going.evaluate(() => doc.snapshot().body), "abc");
  });
});

test("a tab drops the last write of another one if its id was taken again, or if it comes late", async () => {
  const page = await tab("other");
  const stored = await page.evaluate(async () => {
    const open = () => store.indexedDb().open("late");
    const [staying, going, channel] = [await open(), await open(), new BroadcastChannel("last writes of crdt:late")];
    const rowsOf = (key) => store.packRows([[Uint8Array.of(key), Uint8Array.of(key)]]);
    const keys = async () => Array.from(store.splitRows((await staying.load())[0]), ([key]) => key[0]);
    const leave = (kept, key) => new Promise((resolve) => {
      channel.onmessage = ({ data }) => resolve(data);
      kept.append(rowsOf(key), true);
    });
    const old = await leave(going, 1);
    await going.close();
    const present = await leave(await open(), 2);
    if (present.slot !== old.slot) return "another slot";
    channel.postMessage({ ...old, rows: rowsOf(3), sentMs: Date.now() });
    channel.postMessage({ ...present, rows: rowsOf(4), sentMs: Date.now() - 60_000 });
    channel.postMessage({ ...present, rows: rowsOf(5), sentMs: Date.now() });
    for (let tries = 0; tries < 1_000 && !(await keys()).includes(5); tries++);
    return keys();
  });
  assert.deepEqual(stored, [1, 2, 5]);
});

test("what the relay has confirmed stays confirmed over a reload without it", async () => {
  const page = await tab("confirmed");
  await type(page, "hello");
  await shows(page, { link: "synced", unacked: 0 });
  await withoutRelay(async () => {
    assert.equal((await reload(page, "confirmed")).unacked, 0);
    await type(page, "!");
    assert.equal((await reload(page, "confirmed")).unacked, 1);
  });
});

test("unsent text survives in IndexedDB although another writer has used its id", async () => {
  const page = await browser.tab(site.url);
  pages.push(page);
  const found = await page.evaluate(async (url) => {
    const [options, within] = [{ schema: { body: crdt.t.text() }, documentId: "usurped" }, { within: 20_000 }];
    const open = () => crdt.openDoc({ ...options, store: store.indexedDb() });
    const sync = async (doc) => {
      doc.connect(connect.webSocket(url));
      await doc.until(() => doc.status.snapshot().server === "synced", within);
      await doc.dispose();
    };
    const owner = await open();
    await owner.edit(() => owner.root.body.insert(0, "my offline work")).stored;
    const id = Uint8Array.from(owner.replicaId.match(/../g), (pair) => parseInt(pair, 16));
    const other = await crdt.openDoc({ ...options, store: { open: async (name) => ({ ...(await store.memoryStore().open(name)), id, sole: true }) } });
    other.root.body.insert(0, "x".repeat(100));
    other.root.body.clear();
    await sync(other);
    await sync(owner);
    return (await open()).snapshot();
  }, relay.url);
  assert.deepEqual(found, { body: "my offline work" });
});

test("a wrong token in links brings a notice, and reconnect tries again at once", async () => {
  const page = await tab("secret", "wrong");
  await page.evaluate(() => doc.onNotice(({ kind, cause }) => (window.notices ??= []).push(`${kind} ${cause.code}`)) && undefined);
  await shows(page, { server: "refused" });
  const atOnce = await page.evaluate(() => {
    window.token = "open sesame";
    doc.reconnect();
    return shown.server;
  });
  assert.notEqual(atOnce, "refused");
  await shows(page, { server: "synced" });
  assert.deepEqual(await page.evaluate(() => notices), ["refused UNAUTHORIZED"]);
});

test("the browser's offline event shows at once, and online mends the link", async () => {
  const page = await tab("event");
  await shows(page, { link: "synced" });
  await page.evaluate(() => addEventListener("offline", () => (window.atEvent = [shown.link, shown.server])));
  await browser.context.setOffline(true);
  await until(() => page.evaluate(() => window.atEvent)).finally(() => browser.context.setOffline(false));
  assert.deepEqual(await page.evaluate(() => atEvent), ["offline", "offline"]);
  await shows(page, { server: "synced" });
});

test("until sees that an empty document is synced, by its status and by that of a link", async () => {
  const page = await tab("other");
  const ends = await page.evaluate(async (url) => {
    const empty = crdt.createDoc({ schema, documentId: "empty" });
    const link = empty.connect(connect.webSocket(url));
    const states = [() => empty.status.snapshot().link, () => empty.status.snapshot().server, () => link.status.snapshot().state];
    return Promise.all(states.map((state) => empty.until(() => state() === "synced", { within: 20_000 })));
  }, relay.url);
  assert.deepEqual(ends, [true, true, true]);
});
