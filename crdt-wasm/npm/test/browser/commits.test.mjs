// One order for pages and Node programs, decided by native relays that know no types.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { connect, CrdtError, createDoc, openDoc, t } from "crdt-wasm";
import { messagePort, webSocket } from "crdt-wasm/connect";
import { fileStore } from "crdt-wasm/store/file";

import { until } from "../help.mjs";
import { guide } from "../manual.mjs";
import { startBrowser, startSite } from "./site.mjs";
import { LONG, useVoters } from "./voters.mjs";

const schema = { owners: t.red(t.lwwMap()), accounts: t.red(t.map(t.counter())), likes: t.gCounter(), seats: t.growMap(t.boundedCounter()) };
const cluster = useVoters(schema, '[documents.shown]\nreaders = "read"\n');
const three = (documentId) => [0, 1, 2].map((relay) => cluster.at(relay, documentId));
const newest = async (doc) => (await doc.readAt("linearizable", LONG, doc.snapshot)).value;
const claim = (doc, user, options = LONG) => doc.commit(() => !doc.root.owners.has("ada") && (doc.root.owners.set("ada", user), true), options);

/** Waits until the other two relays can do without this one. To vote on a new document, each has to hear both others first. */
const canSpare = (relay, doc) =>
  until(async () => {
    await doc.commit(() => doc.root.owners.set("bob", 0), LONG);
    relay.pause();
    return doc.readAt("linearizable", { within: 1_000 }, () => {}).catch(() => false).finally(relay.resume);
  });

/** A Node program with a store. */
async function server(context, documentId) {
  const folder = mkdtempSync(join(tmpdir(), "crdt-"));
  const doc = await openDoc({ schema, documentId, voters: cluster.voters, store: fileStore(folder), links: [webSocket(cluster.relays[0].url)] });
  context.after(async () => (await doc.dispose(), rmSync(folder, { recursive: true })));
  return doc;
}

test("a reader's commit is forbidden", async () => {
  const doc = cluster.keep(createDoc({ schema, documentId: "shown", voters: cluster.voters }));
  connect(doc, webSocket(cluster.relays[0].url, { token: "read" }));
  await assert.rejects(claim(doc, 1), { code: "UNAUTHORIZED", message: /forbidden/ });
  assert.equal(doc.root.owners.has("ada"), false);
});

test("a commit assigns red data, and one that throws leaves no trace", async () => {
  const all = t.red(t.struct({ lines: t.wholeList(t.text()), notes: t.wholeMap(t.text()), json: t.json() }));
  const doc = cluster.keep(createDoc({ schema: { all }, documentId: "assigned", voters: cluster.voters }));
  connect(doc, webSocket(cluster.relays[0].url));
  const [first, second] = ["ab", "bca"].map((word) => ({ lines: [...word], notes: { a: word, [word]: "" }, json: { a: [...word].map((x) => ({ x })) } }));
  const commit = (...steps) => doc.commit(() => steps.forEach((step) => doc.root.all.assign(step)), LONG);
  await commit(first, second);
  assert.deepEqual(doc.snapshot().all, second);
  await assert.rejects(commit(first, { lines: 1 }), { code: "BAD_VALUE" });
  assert.deepEqual(doc.snapshot().all, second);
  await commit(first);
  assert.deepEqual(doc.snapshot().all, first);
});

test("after its first edit, a commit gets a value of a map without reading the others", async () => {
  let checked = 0;
  const values = [null, -0.5, 2n ** 60n, "text", new Uint8Array([1]), [1, [2]], { b: { a: [] } }, {}];
  const doc = cluster.keep(createDoc({ schema: { all: t.lwwMap({ check: () => ++checked > 0 }) }, documentId: "got", voters: cluster.voters }));
  connect(doc, webSocket(cluster.relays[0].url));
  const { all } = doc.root;
  doc.edit(() => Array.from({ length: 100 }, (_, key) => all.set(`${key}`, values[key] ?? null)));
  const got = await doc.commit(() => {
    all.set("new", 1);
    all.delete("99");
    checked = 0;
    return [["new", "99", "absent", ...values.keys()].map((key) => all.get(`${key}`)), checked];
  }, LONG);
  assert.deepEqual(got, [[1, undefined, undefined, ...values], 1 + values.length]);
});

test("two tabs and a Node program claim one name at once, and it has one owner", async (context) => {
  const [site, browser] = [await startSite(), await startBrowser()];
  context.after(async () => (await browser.stop(), site.stop()));
  const tabs = [await browser.tab(site.url), await browser.tab(site.url)];
  const openAt = (tab, relay) =>
    tab.evaluate(([urls, voters]) => open("names", urls.map((url) => connect.webSocket(url)), { voters, schema: { owners: crdt.t.red(crdt.t.lwwMap()) } }), [relay ? [relay.url] : [], cluster.voters]);
  await Promise.all(tabs.map((tab, at) => openAt(tab, cluster.relays[at + 1])));
  const node = await server(context, "names");
  const won = await Promise.all([...tabs.map((tab, at) => tab.evaluate(`(${claim})(doc, ${at}, ${JSON.stringify(LONG)})`)), claim(node, 2)]);
  assert.equal(won.filter(Boolean).length, 1);
  await Promise.all(tabs.map((tab, at) => tab.evaluate(([at, LONG]) => doc.commit(() => doc.root.owners.set(`tab ${at}`, at), LONG), [at, LONG])));
  const owners = { ada: won.indexOf(true), "tab 0": 0, "tab 1": 1 };
  assert.deepEqual((await newest(node)).owners, owners);

  // What a tab was answered is in its store.
  for (const tab of tabs) await tab.close();
  const offline = await browser.tab(site.url);
  await openAt(offline);
  assert.deepEqual(await offline.evaluate(() => doc.snapshot().owners), owners);
  assert.deepEqual(browser.errors, []);
});

test("the function of the guide gives a name once", async () => {
  const [code] = guide("consistency.md").match(/async function claim[\s\S]*?\n}\n/);
  const claimAt = new Function("doc", "CrdtError", `return ${code.replace("2_000", LONG.within)}`);
  const answers = await Promise.all(three("readme").map((doc, user) => claimAt(doc, CrdtError)("ada", user)));
  assert.deepEqual(answers.sort(), ["taken", "taken", "yours"]);
});

test("a balance never falls below zero, and nobody sees half a transfer", async () => {
  const docs = three("bank");
  await docs[0].commit(() => docs[0].root.accounts.get("ada").increment(100), LONG);
  const seen = [];
  for (const doc of docs) {
    await newest(doc);
    doc.root.accounts.subscribe(() => seen.push(doc.snapshot().accounts));
  }
  let runs = 0;
  const tooLittle = new Error("too little");
  const pay = (doc) =>
    doc.commit(() => {
      runs++;
      const { accounts } = doc.root;
      accounts.get("ada").decrement(7);
      if (accounts.get("ada").value < 0) throw tooLittle;
      accounts.get("bob").increment(7);
      return accounts.get("bob").value;
    }, LONG);
  const ends = await Promise.allSettled(Array.from({ length: 24 }, (_, at) => pay(docs[at % 3])));
  assert.deepEqual(ends.flatMap(({ value }) => value ?? []).sort((a, b) => a - b), Array.from({ length: 14 }, (_, at) => 7 * at + 7));
  assert.equal(ends.filter(({ reason }) => reason === tooLittle).length, 10);
  assert.ok(runs > 24, "some commits were passed");
  for (const doc of docs) assert.deepEqual((await newest(doc)).accounts, { ada: 2, bob: 98 });
  assert.ok(seen.length > 0 && seen.every(({ ada, bob }) => ada >= 0 && ada + bob === 100));
});

test("a page that was just opened reads, and is refused by, the newest commit; a session carries it", async () => {
  const first = cluster.at(0, "reads");
  const session = first.session();
  await session.commit(() => first.root.owners.set("ada", 1), LONG);
  const token = await session.token();
  const [a, b, c] = three("reads");
  const [linear, sequential, taken] = await Promise.all([
    a.readAt("linearizable", LONG, () => a.root.owners.get("ada")),
    b.session(token).read("sequential", LONG, () => b.root.owners.get("ada")),
    c.commit(() => c.root.owners.get("ada"), LONG),
  ]);
  assert.deepEqual([linear.value, sequential.value, taken], [1, 1, 1]);
  assert.deepEqual([linear, sequential].map(({ achieved }) => achieved.includes("linearizable")), [true, false]);
});

for (const isPassed of [false, true]) {
  test(`a commit whose relay stands still is UNKNOWN, and later ${isPassed ? "passed" : "committed"}`, async (context) => {
    const [doc, other] = three(`unknown ${isPassed}`);
    const [home] = cluster.relays;
    context.after(home.resume);
    await canSpare(home, other);
    let error;
    // On a slow machine the time may be over before the function runs.
    await until(async () => {
      home.resume();
      error = await doc.commit(() => (home.pause(), doc.root.owners.set("ada", 1)), { within: 500 }).catch((error) => error);
      return error.code !== "NOT_YET";
    });
    assert.equal(error.code, "UNKNOWN");
    await assert.rejects(error.outcome({ within: 10 }), { code: "UNKNOWN" });
    assert.equal(doc.root.owners.get("ada"), undefined);
    if (isPassed) assert.equal(await claim(other, 2), true);
    home.resume();
    assert.equal(await error.outcome(LONG), !isPassed);
    assert.equal(await error.outcome({ within: 0 }), !isPassed, "it can be asked again");
    assert.equal(doc.root.owners.get("ada"), isPassed ? 2 : 1);
  });
}

test("the last seat is sold once, with rights that come through the relays", async (context) => {
  const office = await server(context, "hall");
  office.root.seats.get("front").increment(4);
  const pages = three("hall");
  for (const page of pages) await page.until(() => page.root.seats.has("front"), LONG);
  const buy = async (page) => (await page.rights(page.root.seats.get("front"), 1, LONG)) && page.root.seats.get("front").tryDecrement();
  assert.equal(await pages[0].rights(pages[0].root.seats.get("front"), 5, LONG), false);
  assert.deepEqual(await Promise.all(pages.map(buy)), [true, true, true]);
  assert.deepEqual((await Promise.all(pages.map(buy))).sort(), [false, false, true]);
  await office.until(() => office.root.seats.get("front").value === 0, LONG);
});

test("a page keeps the id under which it asked for rights, also when a relay would lend it one", async (context) => {
  const office = await server(context, "ids");
  office.root.seats.get("front").increment();
  const page = cluster.keep(createDoc({ schema, documentId: "ids", initial: await office.encode() }));
  const seats = page.root.seats.get("front");
  await assert.rejects(page.rights(seats, 1, { within: 10 }), { code: "NOT_YET" });
  const { port1, port2 } = new MessageChannel();
  connect(office, messagePort(port1));
  const link = connect(page, messagePort(port2));
  assert.equal(await page.rights(seats, 1, LONG), true);
  link.close();
  connect(page, webSocket(cluster.relays[0].url));
  for (const likes of [1, 2, 3]) {
    office.root.likes.increment();
    await page.until(() => page.root.likes.value === likes, LONG);
  }
  assert.equal(seats.tryDecrement(), true);
});

test("without most voters nothing is committed and edits go on; two of three are enough", async (context) => {
  const [doc, other] = [cluster.at(0, "cut"), cluster.at(0, "cut")];
  const [, second, third] = cluster.relays;
  await canSpare(third, doc);
  await Promise.all([second.kill(), third.kill()]);
  context.after(() => third.start());
  try {
    await assert.rejects(claim(doc, 1, { within: 200 }), { code: "NOT_YET", message: /most voters/ });
    await assert.rejects(doc.readAt("linearizable", { within: 50 }, () => {}), { code: "NOT_YET" });
    assert.equal((await doc.readAt("sequential", LONG, () => doc.root.owners.get("bob"))).value, 0);
    doc.root.likes.increment();
    await other.until(() => other.root.likes.value === 1, LONG);
  } finally {
    await second.start();
  }
  assert.equal(await claim(other, 2), true);
  assert.equal((await newest(doc)).owners.ada, 2);
});
