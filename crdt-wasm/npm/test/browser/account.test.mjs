// The account that bounds the relay's whole memory. With `memory_bytes` at 96 MiB it has 24 MiB, and a document may take 2.4 MiB.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { sleep, until } from "../wait.mjs";
import { API, makeApi, startApi } from "./http.mjs";
import { freePort } from "./relay.mjs";

const [SMALL, LARGE] = [96 << 20, 2 ** 31];
const SCHEMA = { photos: t.lwwMap() };
const range = (count) => Array.from({ length: count }, (_, at) => at);
const photo = () => randomBytes(75_000).toString("base64");
const settings = (bytes, more = "") => `memory_bytes = ${bytes}\ndocument_idle_seconds = 600\n${more}\n${API}[versions]\npause_seconds = 0\n`;
const memory = async (relay) => (await relay.call("GET", "status")).memory;

/** Adds 100 kB for each key. */
const add = (relay, name, ...keys) => relay.patch(name, { photos: "lwwMap" }, keys.map((key) => ({ op: "set", path: ["photos", `${key}`], value: photo() })));

/** Repeats a request while the relay is busy, as a client would. */
async function patiently(request) {
  let answer;
  await until(async () => (answer = await request()).code !== "busy", "the relay has room");
  return answer;
}

async function fill(relay, name, count) {
  for (const at of range(count / 4)) assert.equal((await patiently(() => add(relay, name, ...range(4).map((key) => 4 * at + key)))).status, 200);
}

const isStored = (doc) => doc.status.snapshot().server === "synced" && doc.status.snapshot().unacked === 0;
const warnings = async (relay) => (await relay.call("GET", "status")).warnings.join();

/** Kinds of data, with the values that one patch adds. The quota is out of the way, so the memory is their limit. */
const KINDS = {
  "small rows": { count: 250, value: (key, price) => ({ name: `article number ${key}`, price }) },
  "large values": { count: 1, value: photo },
};
const NO_QUOTA = "document_bytes_max = 134_217_728";
const TABLE = { rows: t.lwwMap(), title: t.lwwRegister() };

/** Patches the document "table" until the relay refuses. Returns the keys that it has. */
async function fillTable(relay, { count, value }) {
  const keys = [];
  for (;;) {
    const more = range(count).map((at) => `row ${keys.length + at}`);
    const ops = more.map((key) => ({ op: "set", path: ["rows", key], value: value(key, 1) }));
    const { status, code } = await patiently(() => relay.patch("table", { rows: "lwwMap" }, ops));
    if (status !== 200) return assert.deepEqual([status, code], [413, "memory_limit"]), keys;
    keys.push(...more);
  }
}

function setLimit(relay, bytes) {
  writeFileSync(relay.config, readFileSync(relay.config, "utf8").replace(/^memory_bytes = \d+/m, `memory_bytes = ${bytes}`));
  relay.signal("SIGHUP");
  return until(async () => (await memory(relay)).limit_bytes === bytes, "the relay has reloaded");
}

test("the limit is that of the process", { skip: process.platform !== "linux" }, async (context) => {
  const relay = await makeApi(context);
  await relay.start("prlimit", ["--core=0", `--as=${512 << 20}`, relay.program, relay.config]);
  await fill(relay, "album", 20);
  const { limit_bytes: limit, account_bytes: account, used_bytes: used } = await memory(relay);
  assert.ok(limit <= 512 << 20 && account < limit && used > 2_000_000, `${used} of ${account} of ${limit}`);
});

test("an import, and reading it all at once, close the documents that were left", async (context) => {
  const relay = await startApi(context, settings(SMALL, "documents_memory_bytes = 1_000_000_000"));
  const names = range(64).map((at) => `scan ${at}`);
  for (const name of names) await fill(relay, name, 4);
  assert.ok((await relay.call("GET", "status")).documents_open < names.length);
  await relay.restart();
  for (const { data } of await Promise.all(names.map((name) => patiently(() => relay.get(name))))) assert.equal(Object.keys(data.photos).length, 4);
  const { documents_open: open, memory: { used_bytes: used, account_bytes: account } } = await relay.call("GET", "status");
  assert.ok(open < names.length && used <= account, `${open} documents take ${used} of ${account}`);
  for (const name of names) await relay.delete(name);
  await until(async () => (await memory(relay)).used_bytes === 0, "all memory has come back");
});

test("a document stops growing while it can still be opened, whatever its quota, and can shrink", async (context) => {
  const relay = await startApi(context, settings(SMALL, "document_bytes_max = 134_217_728"));
  const numbers = (at) => relay.patch("numbers", { all: "lwwMap" }, range(500).map((key) => ({ op: "set", path: ["all", `${at} ${key}`], value: key })));
  for (const grow of [(at) => add(relay, "album", at), numbers]) {
    let [at, answer] = [0, { status: 200 }];
    while (answer.status === 200 && at < 40) answer = await patiently(() => grow(at++));
    assert.deepEqual([answer.status, answer.code, /memory_bytes/.test(answer.detail), at > 10], [413, "memory_limit", true, true]);
    assert.match((await relay.call("GET", "status")).warnings.join(), /the document is full/);
  }
  await relay.restart();
  const removals = range(5).map((key) => ({ op: "remove", path: ["photos", `${key}`] }));
  assert.equal((await relay.patch("album", { photos: "lwwMap" }, removals)).status, 200);
  assert.deepEqual([(await add(relay, "album", "more")).status, (await relay.get("album")).status], [200, 200]);
  const { doc } = relay.client("numbers", { all: t.lwwMap() });
  await until(() => doc.root.all.size > 5_000, "a client has the numbers");
});

for (const [name, kind] of Object.entries(KINDS)) {
  test(`a document that is full of ${name} can be read and rewritten, and comes back after its folder was lost`, async (context) => {
    const relay = await startApi(context, settings(SMALL, NO_QUOTA), { embedded: true });
    const keys = await fillTable(relay, kind);
    const rows = async () => (await patiently(() => relay.get("table"))).data?.rows ?? {};
    assert.equal(Object.keys(await rows()).length, keys.length);

    const op = { op: "set", path: ["rows", keys[0]], value: kind.value(keys[0], 2) };
    assert.equal((await patiently(() => relay.patch("table", { rows: "lwwMap" }, [op]))).status, 200);

    const { doc } = relay.client("table", TABLE);
    await until(() => doc.root.rows.size === keys.length, "a client has the table");
    doc.edit(() => keys.forEach((key) => doc.root.rows.set(key, kind.value(key, 3))));
    await until(() => isStored(doc), "the relay has stored the new values");
    assert.deepEqual((await rows())[keys[0]], doc.root.rows.get(keys[0]));

    await relay.kill();
    rmSync(relay.file("data"), { recursive: true });
    await relay.start();
    await until(async () => Object.keys(await rows()).length === keys.length, "the client has brought the table back");
  });

  test(`a client with too many ${name} stays linked and hears others, and its upload arrives once there is room`, async (context) => {
    const relay = await startApi(context, settings(SMALL, NO_QUOTA));
    const { doc } = relay.client("table", TABLE);
    await until(() => isStored(doc), "the client is linked");
    const count = 150 * kind.count;
    doc.edit(() => range(count).forEach((key) => doc.root.rows.set(`${key}`, kind.value(key, 1))));
    await until(() => doc.status.snapshot().overQuota, "the client is told why");
    assert.ok(doc.status.snapshot().unacked > 0);
    assert.match(await warnings(relay), /the document is full.*memory_bytes/);

    relay.client("table", TABLE).doc.root.title.set("prices");
    await until(() => doc.root.title.value === "prices", "it hears a colleague");
    const { refused } = await relay.call("GET", "status");
    assert.deepEqual([refused.busy ?? 0, refused.memory_limit ?? 0], [0, 0]);
    assert.equal((await patiently(() => relay.count("other"))).status, 200);

    await setLimit(relay, LARGE);
    await until(() => isStored(doc), "the client has tried again");
    assert.equal(Object.keys((await relay.get("table")).data.rows).length, count);
  });

  test(`a peer takes the rewrite of a document that is full of ${name}`, async (context) => {
    const relays = await Promise.all([0, 1].map(() => makeApi(context, settings(SMALL, NO_QUOTA), { embedded: true })));
    const [one, other] = relays;
    relays.forEach((relay, at) => relay.configure(`[[peers]]\naddress = "${new URL(relays[1 - at].url).host}"\ntokens = "a word that only relays know"\n`));
    await Promise.all(relays.map((relay) => relay.start()));
    const keys = await fillTable(one, kind);
    const { doc } = one.client("table", TABLE);
    await until(() => doc.root.rows.size === keys.length, "a client has the table");

    doc.edit(() => keys.forEach((key) => doc.root.rows.set(key, kind.value(key, 2))));
    const last = (rows) => JSON.stringify(rows?.[keys.at(-1)]);
    await until(async () => last((await other.get("table")).data?.rows) === last(doc.root.rows.snapshot()), "the peer has the new values");
    assert.equal((await other.call("GET", "status")).refused.memory_limit ?? 0, 0);
  });
}

test("a refusal by the quota raises a warning and counts for the alert, also after the document has slept", async (context) => {
  const address = `127.0.0.1:${await freePort()}`;
  const relay = await startApi(context, settings(LARGE, `status = "${address}"\ndocument_bytes_max = 50_000\ndocument_sleep_ms = 200`));
  const metric = async (name) => Number((await (await fetch(`http://${address}/metrics`)).text()).match(new RegExp(`^crdt_relay_${name} (.*)`, "m"))[1]);
  const { doc } = relay.client("album", SCHEMA);
  doc.root.photos.set("title", "holidays");
  await until(() => isStored(doc), "the title is stored");
  assert.equal((await add(relay, "album", "first")).code, "quota");
  assert.equal(await metric("growth_refused_total"), 1);

  await until(async () => (await metric("documents_asleep")) === 1, "the document sleeps");
  assert.equal((await relay.get("album")).status, 200);
  assert.match(await warnings(relay), /the document is full.*document_bytes_max/);
});

test("the versions of a full document can be listed and deleted", async (context) => {
  const relay = await startApi(context, settings(SMALL, NO_QUOTA));
  await fill(relay, "table", 16);
  assert.equal((await patiently(() => relay.call("POST", "documents/table/versions", { body: "{}" }))).status, 200);
  await fillTable(relay, KINDS["large values"]);

  assert.equal((await patiently(() => relay.call("GET", "documents/table/versions"))).versions?.length, 1);
  assert.equal((await patiently(() => relay.call("DELETE", "documents/table/versions/1"))).status, 204);
});

test("more documents with clients than fit sleep in turn, and only busy ones keep a further one waiting", async (context) => {
  const relay = await startApi(context, settings(LARGE));
  const names = range(14).map((at) => `album ${at}`);
  for (const name of names) await fill(relay, name, 16);
  await setLimit(relay, SMALL);
  await relay.restart();
  const clients = names.map((name) => relay.client(name, SCHEMA));
  const docs = clients.map(({ doc }) => doc);
  const type = () => docs.filter((doc) => doc.root.photos.size >= 16).forEach((doc) => doc.root.photos.set("title", `${Date.now()}`));
  const typing = setInterval(type, 20);
  context.after(() => clearInterval(typing));
  await until(() => docs.some((doc) => /memory_bytes/.test(doc.status.snapshot().reason)), "a client is refused");
  clearInterval(typing);
  await until(() => docs.every((doc) => doc.root.photos.size >= 16), "each gets its turn, although nobody leaves");
  // All wake at once, and would overdraw the account if they did not reserve first.
  for (const doc of docs) doc.root.photos.set("title", "last");
  await until(async () => {
    const areStored = docs.every((doc) => doc.status.snapshot().unacked === 0);
    const { resident_bytes: resident, account_bytes: account } = await memory(relay);
    assert.ok(resident <= account * 0.75, `${resident} of ${account}`);
    return areStored;
  }, "all edits are stored");
  for (const name of names) assert.equal((await patiently(() => relay.get(name))).data.photos.title, "last");
});

test("a document whose automatic versions have stopped raises a warning", async (context) => {
  const relay = await startApi(context, settings(SMALL).replace("pause_seconds = 0", "pause_seconds = 1"), { embedded: true });
  for (let at = 0; (await patiently(() => add(relay, "album", at))).status === 200; at++);
  const warns = async () => /version was not saved/.test((await relay.call("GET", "status")).warnings.join());
  // The memory is enough for one version of a full document, but not to add a second. Each pause after an edit begins one.
  for (let at = 0; !(await warns()); at++) {
    assert.ok(at < 10, "the status never warns");
    await patiently(() => relay.patch("album", { photos: "lwwMap" }, [{ op: "remove", path: ["photos", `${at}`] }]));
    await sleep(3_000);
  }
  assert.deepEqual([(await relay.delete("album")).status, await warns()], [204, false]);
});

test("a stored document that is too large is refused, and can be listed, exported, backed up and deleted", async (context) => {
  const address = `127.0.0.1:${await freePort()}`;
  const relay = await startApi(context, settings(LARGE, `status = "${address}"`), { embedded: true });
  await fill(relay, "album", 80);
  await relay.count("other");
  await setLimit(relay, SMALL);
  await relay.restart();
  for (const { status, code, detail } of [await relay.get("album"), await add(relay, "album", "more")]) {
    assert.deepEqual([status, code, /memory_bytes/.test(detail)], [503, "memory_limit", true]);
  }
  const { doc } = relay.client("album", SCHEMA);
  await until(() => /too large/.test(doc.status.snapshot().reason), "a client is told why");
  assert.notEqual(doc.status.snapshot().server, "synced");
  assert.match((await relay.call("GET", "status")).warnings.join(), /too large/);
  assert.match(await (await fetch(`http://${address}/readyz`)).text(), /^ready\nwarning: .*too large/);
  assert.deepEqual([(await relay.get("other")).status, await relay.names()], [200, ["album", "other"]]);

  writeFileSync(relay.file("backup"), (await relay.call("GET", "backup")).bytes);
  const restored = await makeApi(context, settings(SMALL, "documents_open_max = 1"), { embedded: true });
  assert.equal(restored.documents("restore", relay.file("backup")).status, 0);
  for (const source of [relay, restored]) {
    assert.equal(source.documents("export", "album", source.file("export")).status, 0);
    const copy = createDoc({ schema: SCHEMA, documentId: "album" });
    copy.merge(readFileSync(source.file("export")));
    assert.equal(copy.root.photos.size, 80);
    copy.dispose();
  }
  assert.deepEqual([(await relay.delete("album")).status, (await relay.call("GET", "status")).warnings], [204, []]);

  // Each refusal names its own reason.
  await restored.start();
  assert.equal((await restored.get("album")).code, "memory_limit");
  const other = restored.client("other", { n: t.counter() });
  await until(() => other.doc.status.snapshot().server === "synced", "a client takes the only place");
  assert.equal((await restored.get("album")).code, "full");
});

test("work on versions is done if it fits, and is refused with the reason if it never can", async (context) => {
  const relay = await startApi(context, settings(SMALL));
  const post = (path, body = {}) => patiently(() => relay.call("POST", `documents/${path}`, { body: JSON.stringify(body) }));
  await fill(relay, "small", 8);
  await fill(relay, "large", 16);
  for (const name of ["small", "large"]) assert.equal((await post(`${name}/versions`)).status, 200);
  assert.deepEqual([(await post("small/versions/1/fork", { name: "copy" })).status, (await post("small/versions/1/restore", { except: [] })).status], [200, 200]);
  const { status, code } = await post("large/versions/1/restore", { except: [] });
  assert.deepEqual([status, code], [503, "memory_limit"]);
});

// Each upload once staged a whole share. Together they used up the account, and all were disconnected again and again.
test("writers who upload to one document at once take turns, and all stay linked", async (context) => {
  const relay = await startApi(context, settings(SMALL, NO_QUOTA));
  const writers = range(5).map((writer) => {
    const doc = createDoc({ schema: SCHEMA, documentId: "album" });
    context.after(() => doc.dispose());
    doc.edit(() => range(20).forEach((at) => doc.root.photos.set(`${writer}-${at}`, photo())));
    return doc;
  });

  const states = new Set();
  for (const doc of writers) {
    connect(doc, webSocket(relay.url, { share: false }));
    doc.status.subscribe(() => states.add(doc.status.snapshot().server));
  }
  await until(() => writers.every((doc) => isStored(doc) || doc.status.snapshot().overQuota), "each upload is judged");

  assert.equal(writers.filter(isStored).length, 1);
  assert.equal(states.has("offline"), false);
});
