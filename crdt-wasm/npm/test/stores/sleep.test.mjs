// Documents that sleep while their clients stay connected.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { makeRelay } from "../browser/relay.mjs";
import { sleep, until } from "../wait.mjs";
import { crdt, enter, newest, put, visit } from "./help.mjs";
import { serveMetrics } from "./metrics.mjs";

const LONG_TEXT = "a".repeat(50_000);

async function start(context, settings) {
  const relay = await makeRelay(`log.level = "error"\n${settings}\n[api]\n`);
  context.after(relay.stop);
  const metric = await serveMetrics(relay);
  await relay.start();
  const asleep = (count) => until(async () => (await metric("crdt_relay_documents_asleep")) === count, `${count} documents sleep`);
  const ask = (path, options) => fetch(`${relay.url.replace("ws", "http")}/v1/documents/${path}`, options).then((answer) => answer.json());
  return { relay, metric, asleep, ask };
}

test("presence passes through a sleeping document without waking it", async (context) => {
  const { relay, metric, asleep } = await start(context, "document_sleep_ms = 1_000");
  const [one, other] = [enter(context, relay, "a"), enter(context, relay, "a")];
  const [mine, theirs] = [one, other].map((doc) => crdt.openPresence(doc));
  await put(one, "text", LONG_TEXT);
  await until(() => other.root.map.get("text") === LONG_TEXT);
  await asleep(1);
  const woken = await metric("crdt_relay_documents_woken_total");
  for (const at of [1, 2, 3]) {
    mine.set({ at });
    await until(() => JSON.stringify(theirs.snapshot()).includes(`"at":${at}`));
  }
  await sleep(200);
  assert.deepEqual([await metric("crdt_relay_documents_asleep"), await metric("crdt_relay_documents_woken_total")], [1, woken]);
  await until(async () => (await metric("crdt_relay_documents_memory_bytes")) < 25_000, "it weighs less than its data");
});

test("whoever needs the data of a sleeping document gets all of it, also after a shutdown", async (context) => {
  const { relay, asleep, ask } = await start(context, "document_sleep_ms = 50\n[versions]");
  const [one, other] = [enter(context, relay, "a"), enter(context, relay, "a")];
  const data = { text: LONG_TEXT };
  await put(one, "text", LONG_TEXT);
  const patch = (key) => ({ method: "PATCH", headers: { "content-type": "application/json" }, body: JSON.stringify({ schema: { map: "lwwMap" }, ops: [{ op: "set", path: ["map", key], value: key }] }) });
  const needs = {
    edit: (key) => put(one, key, (data[key] = key)),
    patch: (key) => ask("a", patch((data[key] = key))),
    read: async () => assert.deepEqual((await ask("a")).data.map, data),
    level: async () => assert.deepEqual(await newest(other), data),
    newcomer: async () => assert.deepEqual(await visit(relay, "a"), data),
  };
  for (const [name, need] of Object.entries(needs)) {
    await asleep(1);
    await need(name);
    await until(() => [one, other].every((doc) => doc.root.map.size === Object.keys(data).length), `all have the data after: ${name}`);
  }
  await asleep(1);
  await Promise.all([one.dispose(), other.dispose()]);
  await relay.kill("SIGTERM");
  await relay.start();
  assert.deepEqual(await visit(relay, "a"), data);
});

test("a reload lets quiet documents sleep, and gives them a new quota without waking them", async (context) => {
  const { relay, metric, asleep } = await start(context, "document_sleep_ms = 0\ndocument_bytes_max = 10_000_000");
  const reload = (from, to) => {
    writeFileSync(relay.config, readFileSync(relay.config, "utf8").replace(from, to));
    relay.signal("SIGHUP");
  };
  const doc = enter(context, relay, "a");
  await put(doc, "text", LONG_TEXT);
  reload("document_sleep_ms = 0", "document_sleep_ms = 300");
  await asleep(1);
  const woken = await metric("crdt_relay_documents_woken_total");
  reload("10_000_000", "100_000");
  await sleep(2_200);
  assert.equal(await metric("crdt_relay_documents_woken_total"), woken);
  doc.root.map.set("more", LONG_TEXT.repeat(2));
  await until(() => doc.status.snapshot().overQuota, "the new quota holds");
});

test("a large document stays awake through a pause in which a small one sleeps, and is read once when it wakes", async (context) => {
  const { relay, metric, asleep } = await start(context, "document_sleep_ms = 1_000\nmemory_bytes = 1_073_741_824");
  const [large, small] = ["large", "small"].map((name) => enter(context, relay, name));
  const megabytes = 12;
  for (let at = 0; at < 2 * megabytes; at++) await put(large, `photo ${at}`, randomBytes(375_000).toString("base64"));
  await put(small, "key", 0);
  await asleep(2);

  // Only Linux tells how much a process has read. The first load waits for the snapshot that the sleep has begun.
  const bytesRead = () => (process.platform === "linux" ? Number(readFileSync(`/proc/${relay.pid()}/io`, "utf8").match(/rchar: (\d+)/)[1]) : 0);
  await put(large, "key", 0);
  await asleep(2);
  const before = bytesRead();
  await put(large, "key", 1);
  assert.ok(bytesRead() - before < 1.5 * megabytes * 1e6, `${bytesRead() - before} bytes were read`);

  await put(small, "key", 1);
  await asleep(1);
  const woken = await metric("crdt_relay_documents_woken_total");
  await put(large, "key", 2);
  assert.equal(await metric("crdt_relay_documents_woken_total"), woken);
});

test("above the bound on memory, documents with clients sleep early, as many as it takes", async (context) => {
  const { relay, metric } = await start(context, "document_sleep_ms = 0\ndocuments_memory_bytes = 1_000_000");
  const docs = Array.from({ length: 6 }, (_, at) => enter(context, relay, `document ${at}`));
  for (const doc of docs) await put(doc, "text", LONG_TEXT.repeat(3));
  const isWithin = async () => (await metric("crdt_relay_documents_asleep")) > 0 && (await metric("crdt_relay_documents_memory_bytes")) <= 1_000_000;
  await until(isWithin, "the documents fit the bound");
  assert.ok((await metric("crdt_relay_documents_asleep")) < docs.length);
  await Promise.all(docs.map((doc) => put(doc, "more", 1)));
});
