// Tabs of a real browser: linked over a BroadcastChannel, kept in IndexedDB, each under an id of its own.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";

import { until } from "../help.mjs";
import { startBrowser, startSite } from "./site.mjs";

let site;
let browser;
before(async () => {
  site = await startSite();
  browser = await startBrowser();
});
after(async () => {
  await browser?.stop();
  site?.stop();
});
afterEach(() => assert.deepEqual(browser.errors, []));

const state = (page) => page.evaluate(async () => hex(await doc.encode()));
const equal = async (...pages) => new Set(await Promise.all(pages.map(state))).size === 1;

test("two tabs edit, and become equal byte for byte", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  const ids = [await a.evaluate(() => open("tabs")), await b.evaluate(() => open("tabs"))];
  assert.notEqual(ids[0], ids[1]);
  assert.equal(await a.evaluate(() => doc.status.snapshot().identity), "stored");
  await a.evaluate(() => {
    doc.root.cart.get("milk").quantity.increment(2);
    doc.root.tags.add("x");
  });
  await b.evaluate(() => doc.root.tags.add("y"));
  await until(() => equal(a, b));
  assert.deepEqual(await b.evaluate(() => doc.snapshot()), { stock: 0, price: [], tags: ["x", "y"], cart: { milk: { quantity: 2, note: [] } } });
  const late = await browser.tab(site.url);
  await late.evaluate(() => open("tabs"));
  await until(() => equal(a, b, late));
  for (const page of [a, b, late]) await page.close();
});

test("tabs are linked by themselves, and once, whether that is said or not", async () => {
  const [a, b, c] = [await browser.tab(site.url), await browser.tab(site.url), await browser.tab(site.url)];
  await a.evaluate(() => {
    window.heard = [];
    window.ear = new BroadcastChannel("crdt:by themselves");
    ear.onmessage = ({ data }) => heard.push(data.kind);
    return open("by themselves", [], {});
  });
  await b.evaluate(() => open("by themselves", [connect.broadcast()], {}));
  await c.evaluate(() => open("by themselves", [], { tabs: false }));
  await b.evaluate(() => doc.root.tags.add("b"));
  await until(() => equal(a, b));
  await c.evaluate(() => doc.edit(() => doc.root.tags.add("c")).stored);
  await b.evaluate(() => new Promise((resolve) => setTimeout(resolve, 100)));
  assert.deepEqual(await a.evaluate(() => [[...doc.root.tags], heard.filter((kind) => kind === "here").length]), [["b"], 2]);
  for (const page of [a, b, c]) await page.close();
});

test("two tabs share what their user has seen", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  for (const page of [a, b]) await page.evaluate(() => open("one user", [], {}));
  const token = await a.evaluate(async () => {
    const session = doc.session();
    await session.edit(() => doc.root.tags.add("a"), { within: 5_000 });
    return session.token();
  });
  await until(async () => (await b.evaluate(() => doc.session().token())) === token, "the other tab has heard of it");
  const read = () => doc.session().read("eventual", { within: 5_000 }, () => doc.root.tags.has("a"));
  assert.equal((await b.evaluate(read)).value, true);
  for (const page of [a, b]) await page.close();
});

test("a tab without links keeps what it did over a reload, under the same id, and meets the others later", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  const first = await a.evaluate(() => open("reload", []));
  await b.evaluate(() => open("reload", []));
  await a.evaluate(() => doc.edit(() => {
    doc.root.price.set("a");
    doc.root.stock.increment(3);
  }).stored);
  await b.evaluate(() => doc.edit(() => {
    doc.root.price.set("b");
    doc.root.stock.increment(4);
  }).stored);
  await a.reload();
  await until(() => a.evaluate(() => window.ready));
  assert.equal(await a.evaluate(() => open("reload")), first, "the id of before is free again, and taken");
  assert.ok(await a.evaluate(() => doc.root.stock.value >= 3));
  await b.evaluate(() => crdt.connect(doc, connect.broadcast()));
  await until(() => equal(a, b));
  assert.deepEqual(await a.evaluate(() => [doc.root.stock.value, doc.root.price.conflict]), [7, true]);
  await a.close();
  await b.close();
});

test("an edit made in the task that reloads the page is kept, each time", async () => {
  const page = await browser.tab(site.url);
  for (let round = 0; round < (process.env.SHORT ? 8 : 24); round++) {
    await page.evaluate(() => open("reloads", []));
    assert.equal(await page.evaluate(() => doc.root.stock.value), round);
    const loaded = page.waitForEvent("load");
    await page.evaluate(() => {
      doc.root.stock.increment();
      location.reload();
    });
    await loaded;
    await until(() => page.evaluate(() => window.ready));
  }
  await page.close();
});

test("a page that is loaded again and again without an edit leaves nothing behind", async () => {
  const page = await browser.tab(site.url);
  const rows = () => page.evaluate(() => new Promise((resolve) => {
    indexedDB.open("crdt:idle").onsuccess = ({ target: { result } }) =>
      (result.transaction("rows").objectStore("rows").count().onsuccess = ({ target }) => (result.close(), resolve(target.result)));
  }));
  await page.evaluate(() => open("idle").then(() => doc.edit(() => doc.root.stock.increment()).stored));
  let before;
  for (let load = 0; load <= (process.env.SHORT ? 3 : 10); load++) {
    await page.reload();
    await until(() => page.evaluate(() => window.ready));
    await page.evaluate(() => open("idle"));
    await until(() => page.evaluate(() => doc.status.snapshot().storage === "saved"));
    assert.equal(await page.evaluate(() => doc.root.stock.value), 1);
    // The page with the edit has given its reserved timestamps back as it went.
    before ??= await rows();
  }
  assert.equal(await rows(), before);
  await page.close();
});

test("tabs that race for ids, die and come back never share one, and the pool stays small", async () => {
  const pages = await Promise.all(Array.from({ length: 5 }, () => browser.tab(site.url)));
  const ids = await Promise.all(pages.map((page) => page.evaluate(() => open("race"))));
  assert.equal(new Set(ids).size, 5);
  await Promise.all(pages.map((page) => page.evaluate(() => {
    for (let n = 0; n < 20; n++) doc.root.stock.increment();
  })));
  // Killed in the middle of writing.
  await Promise.all(pages.splice(0, 3).map((page) => page.close({ runBeforeUnload: false })));
  const more = await Promise.all(Array.from({ length: 3 }, () => browser.tab(site.url)));
  const again = await Promise.all(more.map((page) => page.evaluate(() => open("race"))));
  const now = [...again, ...ids.slice(3)];
  assert.equal(new Set(now).size, 5);
  await Promise.all(more.map((page) => page.evaluate(() => {
    for (let n = 0; n < 20; n++) doc.root.stock.increment();
  })));
  pages.push(...more);
  await until(() => equal(...pages));
  const pool = await pages[0].evaluate(() => new Promise((resolve) => {
    indexedDB.open("crdt:race").onsuccess = ({ target: { result } }) =>
      (result.transaction("ids").objectStore("ids").getAllKeys().onsuccess = ({ target }) => (result.close(), resolve(target.result)));
  }));
  assert.ok(pool.length <= 6, `${pool.length} ids`);
  const { value, seen } = await pages[0].evaluate(() => ({ value: doc.root.stock.value, seen: doc.inspect().seen }));
  const dots = Object.values(seen).flat().reduce((sum, [from, to]) => sum + to - from + 1, 0);
  assert.equal(value, dots, "every count has a dot of its own");
  assert.ok(value >= 100 && value <= 160, `${value}`);
  for (const page of pages) await page.close();
});

test("without the lock two tabs would share an id; then the number in each write keeps the older one out", async (context) => {
  const good = readFileSync(new URL("../../dist/store/locks.js", import.meta.url), "utf8");
  const broken = good.replace("if (!lock)", "if (false)");
  assert.notEqual(broken, good);
  const lockless = await startSite(undefined, { "/dist/store/locks.js": broken });
  context.after(lockless.stop);
  const [a, b] = [await browser.tab(lockless.url), await browser.tab(lockless.url)];
  const ids = [await a.evaluate(() => open("robbed", [])), await b.evaluate(() => open("robbed", []))];
  assert.equal(ids[0], ids[1], "the lock is what keeps them apart");
  const write = (page) => page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored.then(() => "stored", ({ code }) => code));
  assert.equal(await write(b), "stored");
  assert.equal(await write(a), "STORAGE");
  assert.equal(await write(b), "stored");
  await a.close();
  await b.close();
});

test("an id is free again when opening failed after it was taken", async () => {
  const page = await browser.tab(site.url);
  const answer = await page.evaluate(async () => {
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function () {
      this.transaction.abort();
    };
    const answer = await open("not opened", []).then(() => "opened", ({ code }) => code);
    IDBObjectStore.prototype.put = put;
    const { held } = await navigator.locks.query();
    return [answer, held.filter(({ name }) => name.startsWith("crdt:not opened")).length];
  });
  assert.deepEqual(answer, ["STORAGE", 0]);
  await page.evaluate(() => open("not opened", []));
  await page.close();
});

test("a duplicated tab has what the first one had in its session, and writes under another id", async () => {
  const page = await browser.tab(site.url);
  const first = await page.evaluate(async () => {
    sessionStorage.setItem("same", "session");
    return open("duplicated");
  });
  const [copy] = await Promise.all([
    browser.context.waitForEvent("page"),
    page.evaluate(() => {
      const link = Object.assign(document.createElement("a"), { href: location.href, target: "_blank", rel: "opener", textContent: "duplicate" });
      document.body.append(link);
    }).then(() => page.getByText("duplicate").click()),
  ]);
  await until(() => copy.evaluate(() => window.ready).catch(() => false));
  assert.equal(await copy.evaluate(() => sessionStorage.getItem("same")), "session");
  assert.notEqual(await copy.evaluate(() => open("duplicated")), first);
  await page.evaluate(() => doc.root.stock.increment());
  await copy.evaluate(() => doc.root.stock.increment());
  await until(() => equal(page, copy));
  assert.equal(await copy.evaluate(() => doc.root.stock.value), 2);
  await page.close();
  await copy.close();
});

test("back and forward: what was there is there, and edits go on, whether the page slept or is loaded again", async () => {
  const [page, other] = [await browser.tab(site.url), await browser.tab(site.url)];
  await page.evaluate(() => open("history"));
  await other.evaluate(() => open("history"));
  const ids = new Set();
  for (let turn = 1; turn <= 3; turn++) {
    await page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored);
    await page.goto(`${site.url}?elsewhere`);
    await other.evaluate(() => doc.root.tags.add("meanwhile"));
    await page.goBack();
    await until(() => page.evaluate(() => window.ready));
    if (!(await page.evaluate(() => window.doc !== undefined))) ids.add(await page.evaluate(() => open("history")));
    await until(() => equal(page, other));
    assert.equal(await page.evaluate(() => doc.root.stock.value), turn);
    await page.goForward();
    await page.goBack();
    await until(() => page.evaluate(() => window.ready));
    if (!(await page.evaluate(() => window.doc !== undefined))) ids.add(await page.evaluate(() => open("history")));
  }
  assert.ok(ids.size <= 2, "ids are taken again");
  await page.close();
  await other.close();
});

test("what was edited right before the page goes is kept", async () => {
  const page = await browser.tab(site.url);
  await page.evaluate(() => {
    addEventListener("pagehide", () => doc.root.stock.increment(41));
    return open("leaving", []);
  });
  await page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored);
  await page.goto(`${site.url}?again`);
  await until(() => page.evaluate(() => window.ready));
  await page.evaluate(() => open("leaving", []));
  assert.equal(await page.evaluate(() => doc.root.stock.value), 42);
  await page.close();
});

for (const locks of [true, false]) {
  test(`a database that was deleted under a tab gets no edit without its causes (${locks ? "with" : "without"} locks)`, async () => {
    const pages = [await browser.tab(site.url), await browser.tab(site.url)];
    const name = `deleted ${locks}`;
    if (!locks) for (const page of pages) await page.evaluate(() => Object.defineProperty(navigator, "locks", { value: undefined }));
    const [page, later] = pages;
    await page.evaluate((name) => open(name, []), name);
    await page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored);
    await page.evaluate((name) => new Promise((resolve) => (indexedDB.deleteDatabase(`crdt:${name}`).onsuccess = resolve)), name);
    await later.evaluate((name) => open(name, []), name);
    const answer = await page.evaluate(() => doc.edit(() => doc.root.stock.increment()).stored.then(() => "stored", (error) => error.code));
    assert.equal(answer, "STORAGE");
    assert.equal(await page.evaluate(() => doc.status.snapshot().storage), "failed");
    for (const page of pages) await page.close();
  });
}

test("a tab that is hidden is given time, and one that becomes visible again says at once that it is there", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  // Its own next word would come after ten seconds; the other gives it up after one.
  await a.evaluate(async () => {
    await open("seen again");
    window.presence = crdt.openPresence(doc);
    presence.set("here");
  });
  await b.evaluate(async () => {
    await open("seen again");
    window.presence = crdt.openPresence(doc, { timeoutMs: 1_000 });
  });
  const shows = (count) => b.evaluate((count) => presence.snapshot().length === count, count);
  await until(() => shows(1));
  await until(() => shows(0), "given up", 5_000);
  // A headless browser hides no page, so it is told what it would see.
  const become = (state) =>
    a.evaluate((state) => {
      Object.defineProperty(document, "visibilityState", { configurable: true, get: () => state });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    }, state);
  await become("hidden");
  // After a second: a page that closes is hidden first.
  await until(() => shows(1), "it said that it may be silent for long", 3_000);
  await b.evaluate(() => new Promise((resolve) => setTimeout(resolve, 1_500)));
  assert.ok(await shows(1), "longer than a page that is looked at");
  await become("visible");
  await until(() => shows(1), "seen again", 3_000);
  for (const page of [a, b]) await page.close();
});

test("a page that opens a large document goes on drawing, and has all of it in one step", async () => {
  const a = await browser.tab(site.url);
  const tags = 50_000;
  await a.evaluate(async (tags) => {
    await open("large", []);
    doc.edit(() => {
      for (let n = 0; n < tags; n++) doc.root.tags.add(`a tag with the number ${n}`);
    });
    await doc.encode();
  }, tags);
  const folded = () =>
    a.evaluate(async () => {
      const kept = await store.indexedDb().open("large");
      const [rows] = await kept.load();
      await kept.close();
      return Array.from(store.splitRows(rows), ([key]) => key[0]).filter((first) => first === 0x64 || first === 0x72).length === 0;
    });
  await until(folded, "it was folded");

  const openAndTime = async () => {
    let [last, longest, running] = [performance.now(), 0, true];
    const channel = new MessageChannel();
    // What waits for its turn all the time: how long it waits is how long nothing else could be done.
    channel.port1.onmessage = () => {
      longest = Math.max(longest, performance.now() - last);
      last = performance.now();
      if (running) channel.port2.postMessage(null);
    };
    const told = [];
    let merging = false;
    const begin = performance.now();
    await open("large", [], {
      tabs: false,
      onProgress: ({ phase, done, total }) => {
        if (phase === "merge" && !merging) {
          merging = true;
          [last, longest] = [performance.now(), 0];
          channel.port2.postMessage(null);
        }
        told.push([phase, done, total]);
      },
    });
    running = false;
    longest = Math.max(longest, performance.now() - last);
    return { longest, told, size: doc.root.tags.size, ms: performance.now() - begin };
  };

  // A slice takes 8 ms, and opening in one go takes ten times as long. A busy machine can add a long wait to one
  // attempt, but never shortens one. So the best of three counts.
  const attempts = [];
  const isSmooth = ({ longest, ms }) => longest < ms / 3;
  while (attempts.length < 3 && !attempts.some(isSmooth)) {
    await a.reload();
    await until(() => a.evaluate(() => window.ready));
    const { longest, told, size, ms } = await a.evaluate(openAndTime);
    console.log(`opened in ${ms.toFixed(0)} ms, the longest wait ${longest.toFixed(1)} ms, told ${told.length} times`);
    assert.equal(size, tags);
    assert.ok(told.length > 4, JSON.stringify(told));
    assert.deepEqual(told.at(-1)[1], told.at(-1)[2]);
    attempts.push({ longest, ms });
  }
  assert.ok(attempts.some(isSmooth), JSON.stringify(attempts));
  await a.close();
});

test("presence of a tab goes with the tab", async () => {
  const [a, b] = [await browser.tab(site.url), await browser.tab(site.url)];
  for (const page of [a, b]) await page.evaluate(async () => {
    await open("presence");
    window.presence = crdt.openPresence(doc);
    presence.set({ name: doc.replicaId });
  });
  await until(() => b.evaluate(() => presence.snapshot().length === 1));
  await a.goto("about:blank");
  await until(() => b.evaluate(() => presence.snapshot().length === 0), "gone", 5000);
  await a.close();
  await b.close();
});

test("a page whose policy forbids wasm gets an error that names what it needs", async () => {
  const strict = await startSite("default-src 'self'; script-src 'self' 'unsafe-inline'");
  const page = await browser.context.newPage();
  await page.goto(strict.url);
  const answer = await page.evaluate(() => import("/dist/index.js").then(() => "loaded", ({ code, message }) => `${code} ${message}`));
  assert.match(answer, /^WASM_BLOCKED .*wasm-unsafe-eval/);
  await page.close();
  strict.stop();
  browser.errors.length = 0;
});
