// Pages and the native relay: both edit while apart, the relay dies and comes back, and a wrong token stays out.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { until } from "../help.mjs";
import { startLine } from "./line.mjs";
import { startRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

let site;
let browser;
let relay;
before(async () => {
  relay = await startRelay(`[documents.secret]\ntokens = ["open sesame"]\n`);
  [site, browser] = [await startSite(), await startBrowser()];
});
after(async () => {
  await browser?.stop();
  site?.stop();
  await relay?.stop();
});

const openWith = (page, documentId, options = {}) =>
  page.evaluate(async ([documentId, url, options]) => {
    await open(documentId, []);
    window.link = crdt.connect(doc, connect.webSocket(url, options));
  }, [documentId, relay.url, options]);
const state = (page) => page.evaluate(async () => hex(await doc.encode()));

test("pages on one relay become equal, edit while it is dead, and are equal again", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  for (const page of [a, b]) await openWith(page, "shared");
  await a.evaluate(() => doc.root.stock.increment(5));
  await until(() => b.evaluate(() => doc.root.stock.value === 5));
  await until(() => a.evaluate(() => doc.status.snapshot().unacked === 0), "the relay has it");
  await relay.kill();
  await until(() => a.evaluate(() => link.status.snapshot().state === "offline"));
  await a.evaluate(() => {
    doc.root.price.set("a");
    doc.root.cart.get("milk").quantity.increment(2);
  });
  await b.evaluate(() => {
    doc.root.price.set("b");
    doc.root.stock.decrement(1);
  });
  assert.equal(await a.evaluate(() => doc.status.snapshot().unacked), 3, "two writes, and the creation of the key");
  await a.reload();
  await until(() => a.evaluate(() => window.ready));
  await openWith(a, "shared");
  await relay.start();
  await until(async () => (await state(a)) === (await state(b)), "equal", 60_000);
  await until(() => a.evaluate(() => doc.root.price.conflict && doc.root.stock.value === 4));
  // Somebody who was never there finds all of it at the relay.
  const late = await (await browser.context.browser()?.newContext?.() ?? browser.context).newPage();
  await late.goto(site.url);
  await until(() => late.evaluate(() => window.ready));
  await late.evaluate(async ([url, documentId]) => {
    window.doc = crdt.createDoc({ schema, documentId });
    crdt.connect(doc, connect.webSocket(url));
  }, [relay.url, "shared"]);
  await until(() => late.evaluate(() => doc.root.cart.has("milk") && doc.root.price.conflict));
  assert.equal(await late.evaluate(() => hex(doc.encode())), await state(a));
  for (const page of [a, b, late]) await page.close();
});

test("a token lets in, and without it the link is refused for good", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  await openWith(a, "secret", { token: "open sesame" });
  await openWith(b, "secret", { token: "wrong" });
  await until(() => a.evaluate(() => link.status.snapshot().state === "synced"));
  await until(() => b.evaluate(() => link.status.snapshot().state === "refused"));
  assert.equal(await b.evaluate(() => link.status.snapshot().cause.code), "UNAUTHORIZED");
  await b.evaluate(() => doc.root.stock.increment());
  await a.evaluate(() => doc.edit(() => doc.root.tags.add("x")).stored);
  assert.equal(await b.evaluate(() => doc.root.tags.size), 0);
  await a.close();
  await b.close();
});

test("a session moves to a page and back, and the page says NOT_YET until the relay brings the edit", async (context) => {
  const here = createDoc({ schema: { tags: t.orSet() }, documentId: "session" });
  context.after(() => here.dispose());
  const session = here.session();
  await session.edit(() => here.root.tags.add("here"), { within: 30_000 });
  const token = await session.token();
  const page = await browser.tab(site.url);
  await openWith(page, "session");
  assert.equal(await page.evaluate((token) => (window.session = doc.session(token)).token(), token), token);
  const read = (within) => page.evaluate((within) => session.read("eventual", { within }, doc.root.tags.snapshot).then(
    ({ value, achieved }) => [value, achieved.includes("session")],
    (error) => [error instanceof crdt.CrdtError, error.code, error.best.value, error.best.achieved.includes("session")],
  ), within);
  assert.deepEqual(await read(20), [true, "NOT_YET", [], false]);
  connect(here, webSocket(relay.url));
  assert.deepEqual(await read(30_000), [["here"], true]);
  const back = await page.evaluate(() => session.edit(() => doc.root.tags.add("page"), { within: 30_000 }).then(() => session.token()));
  assert.equal(await here.session(back).token(), back);
  assert.deepEqual((await here.session(back).read("stable", { within: 30_000 }, here.root.tags.snapshot)).value, ["here", "page"]);
  await page.close();
});

/** A document that is kept nowhere but at the relay. */
const openGuest = (page, documentId) =>
  page.evaluate(([documentId, url]) => {
    window.doc = crdt.createDoc({ schema, documentId });
    window.link = crdt.connect(doc, connect.webSocket(url));
  }, [documentId, relay.url]);
const identity = (page) => page.evaluate(() => doc.status.snapshot().identity);
const isHome = (page) => until(async () => (await identity(page)) === "home", "the relay lent an id");
const writers = (page) => page.evaluate(() => Object.keys(doc.inspect().seen).length);

test("pages that keep nothing write under ids that the relay lends: as many as were open at one time", async () => {
  const ids = new Set();
  const page = await browser.tab(site.url);
  for (let load = 1; load <= 5; load++) {
    await openGuest(page, "guests");
    await isHome(page);
    ids.add(await page.evaluate(() => doc.replicaId));
    await page.evaluate(() => doc.root.stock.increment());
    await until(() => page.evaluate((load) => doc.root.stock.value === load && doc.status.snapshot().unacked === 0, load));
    // Some say goodbye, and some are just gone.
    if (load % 2) await page.evaluate(() => doc.dispose());
    await page.reload();
    await until(() => page.evaluate(() => window.ready));
  }
  assert.equal(ids.size, 1);

  const other = await browser.tab(site.url);
  for (const guest of [page, other]) {
    await openGuest(guest, "guests");
    await isHome(guest);
    await guest.evaluate(() => doc.root.stock.increment());
  }
  for (const guest of [page, other]) await until(() => guest.evaluate(() => doc.root.stock.value === 7));
  assert.notEqual(await page.evaluate(() => doc.replicaId), await other.evaluate(() => doc.replicaId));
  assert.equal(await writers(page), 2);

  // A page that is brought back after it went has given its id away, and goes on under one of its own.
  await other.evaluate(() => {
    window.before = doc.replicaId;
    for (const [type, persisted] of [["pagehide", true], ["pageshow", true]]) dispatchEvent(new PageTransitionEvent(type, { persisted }));
    doc.root.stock.increment();
  });
  await until(() => page.evaluate(() => doc.root.stock.value === 8));
  assert.equal(await identity(other), "ephemeral");
  assert.equal(await other.evaluate(() => doc.replicaId === before), false);
  for (const guest of [page, other]) await guest.close();
});

test("who has edited before the relay was there keeps its own id, and who has a store needs none", async () => {
  const [early, kept] = [await browser.tab(site.url), await browser.tab(site.url)];
  await early.evaluate(() => {
    window.doc = crdt.createDoc({ schema, documentId: "early" });
    doc.root.stock.increment();
  });
  const before = await early.evaluate(() => doc.replicaId);
  await early.evaluate((url) => (window.link = crdt.connect(doc, connect.webSocket(url))), relay.url);
  await openWith(kept, "early");
  for (const page of [early, kept]) await until(() => page.evaluate(() => link.status.snapshot().state === "synced" && doc.root.stock.value === 1));
  assert.deepEqual([await identity(early), await early.evaluate(() => doc.replicaId)], ["ephemeral", before]);
  assert.equal(await identity(kept), "stored");
  for (const page of [early, kept]) await page.close();
});

test("a page with a store but no locks, as on a plain address of the local network, is lent one, too", async () => {
  const page = await browser.tab(site.url);
  await page.evaluate(() => Object.defineProperty(navigator, "locks", { value: undefined }));
  await openWith(page, "no locks");
  await isHome(page);
  await page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored);
  await until(() => page.evaluate(() => doc.status.snapshot().unacked === 0));
  await page.evaluate(() => doc.dispose());
  // What was edited under it is stored as everything is.
  await page.evaluate(() => open("no locks", []));
  assert.equal(await page.evaluate(() => doc.root.stock.value), 1);
  assert.equal(await identity(page), "ephemeral", "and nobody writes under it without having asked again");
  await page.close();
});

/** How much comes over which line. The long checks take one as slow as there are, which takes minutes. */
const [BYTES, BYTES_PER_SECOND] = process.env.SLOW_LINE ? [2_000_000, 15_000] : [400_000, 200_000];

for (const sockets of [1, 8]) {
  test(`a slow line brings documents in the time that their bytes need (${sockets} at once)`, async () => {
    const page = await browser.tab(site.url);
    const names = Array.from({ length: sockets }, (_, at) => `slow ${at} of ${sockets}`);
    const tags = BYTES / sockets / 1_000;
    await page.evaluate(async ([url, names, tags]) => {
      for (const documentId of names) {
        const doc = crdt.createDoc({ schema, documentId });
        crdt.connect(doc, connect.webSocket(url));
        for (let tag = 0; tag < tags; tag++) doc.root.tags.add(`${tag} `.padEnd(1_000, "x"));
        while (doc.status.snapshot().unacked > 0) await new Promise((resolve) => setTimeout(resolve, 10));
        doc.dispose();
      }
    }, [relay.url, names, tags]);
    const line = await startLine(new URL(relay.url).port, BYTES_PER_SECOND);
    const begun = performance.now();
    await page.evaluate(([url, names]) => {
      window.docs = names.map((documentId) => crdt.createDoc({ schema, documentId }));
      window.broken = 0;
      for (const doc of docs) {
        const { status } = crdt.connect(doc, connect.webSocket(url));
        status.subscribe(() => (broken += status.snapshot().state === "offline"));
      }
    }, [line.url, names]);
    const neededMs = (BYTES / BYTES_PER_SECOND) * 1_000;
    const isThere = () => page.evaluate((tags) => docs.every((doc) => doc.root.tags.size === tags), tags);
    await until(isThere, "all of it is there", 1_000 + 1.5 * neededMs);
    const tookMs = performance.now() - begun;
    assert.ok(tookMs > 0.8 * neededMs, `the line was faster than it should be: ${tookMs} ms`);
    assert.equal(await page.evaluate(() => broken), 0, "nobody gave up the other end");
    line.stop();
    await page.close();
  });
}
