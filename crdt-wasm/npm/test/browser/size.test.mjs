// Large documents and the quota, at the native relay. `VALUES` says how many values of 100 kB the large one has.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { fileStore } from "crdt-wasm/store/file";

import { sleep, until } from "../wait.mjs";
import { startRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

const VALUES = Number(process.env.VALUES ?? 60);
const PATIENCE_MS = 30_000 + 200 * VALUES;
const QUIET = `[log]\nlevel = "error"\n`;
const options = { documentId: "d", schema: { values: t.lwwMap(), marks: t.rwSet(), body: t.text() } };

const valueOf = (key) => key.padStart(5).repeat(20_000);
const link = (doc, relay) => connect(doc, webSocket(relay.url, { share: false }));
const status = (doc) => doc.status.snapshot();
const synced = (doc) => until(() => status(doc).server === "synced", "it is synced", PATIENCE_MS);

/** Syncs with a cut halfway, after which `between` runs. If that returns a document, it goes on with that one. */
async function syncWithCut(doc, relay, direction, between) {
  const [first, told] = [link(doc, relay), []];
  let isCut = false;
  const note = () => {
    const { transfer } = status(doc);
    if (!transfer?.done) return;
    told.push(transfer);
    if (isCut || transfer.done < VALUES / 2) return;
    isCut = true;
    first.close();
  };
  doc.status.subscribe(note);
  await until(() => isCut, "half has arrived", PATIENCE_MS);
  const next = await between();
  if (next) (doc = next).status.subscribe(note);
  link(doc, relay);
  await synced(doc);
  assert.ok(told.every((step, at) => step.direction === direction && step.total === VALUES && step.done >= (told[at - 1]?.done ?? 0)));
  assert.equal(status(doc).transfer, undefined);
}

test("a large document goes up, and comes down to Node through a reload, and to a page", async (context) => {
  const [relay, site, browser] = await Promise.all([startRelay(QUIET), startSite(), startBrowser()]);
  const folder = mkdtempSync(join(tmpdir(), "crdt-size-"));
  const open = () => openDoc({ ...options, store: fileStore(folder) });
  const writer = createDoc(options);
  let newcomer = await open();
  context.after(async () => {
    await Promise.all([writer.dispose(), newcomer.dispose(), browser.stop(), site.stop(), relay.stop()]);
    rmSync(folder, { recursive: true });
  });
  const keys = Array.from({ length: VALUES }, (_, key) => `${key}`);
  for (const key of keys) writer.root.values.set(key, valueOf(key));
  await syncWithCut(writer, relay, "upload", () => relay.kill().then(() => relay.start()).then(() => {}));
  await writer.dispose();

  await syncWithCut(newcomer, relay, "download", async () => {
    // Neither the wait, in which a fold would be due, nor a reload loses what has come.
    for (const ms of [700, 0]) {
      await sleep(ms);
      await newcomer.dispose();
      newcomer = await open();
      assert.equal(newcomer.root.values.size, 0);
    }
    return newcomer;
  });
  assert.ok(keys.every((key) => newcomer.root.values.get(key) === valueOf(key)));

  // The second page has only its store.
  for (const urls of [[relay.url], []]) {
    const page = await browser.tab(site.url);
    await page.evaluate(async (urls) => {
      const links = urls.map((url) => window.connect.webSocket(url));
      window.doc = await crdt.openDoc({ documentId: "d", schema: { values: crdt.t.lwwMap() }, store: store.indexedDb(), links });
    }, urls);
    await until(() => page.evaluate(() => doc.root.values.size > 0), "the page has it", PATIENCE_MS);
    assert.ok(await page.evaluate((keys) => keys.every((key) => doc.root.values.get(key) === key.padStart(5).repeat(20_000)), keys));
    await page.evaluate(() => doc.dispose());
    await page.close();
  }
  assert.deepEqual(browser.errors, []);
});

test("above its quota a document opens, refuses more, and takes each kind of deletion", async (context) => {
  const relay = await startRelay();
  const [writer, other] = [createDoc(options), createDoc(options)];
  context.after(() => Promise.all([writer.dispose(), other.dispose(), relay.stop()]));
  const { values, marks, body } = writer.root;
  values.set("tiny", 0);
  marks.add(1);
  body.insert(0, "x".repeat(20_000));
  const first = link(writer, relay);
  await synced(writer);
  first.close();
  await relay.kill();
  relay.configure(`document_bytes_max = 1_000\n${QUIET}`);
  await relay.start();
  for (const doc of [writer, other]) link(doc, relay);
  await Promise.all([writer, other].map(synced));

  for (const remove of [() => values.delete("tiny"), () => marks.delete(1), () => body.delete(5, 1)]) {
    remove();
    await synced(writer);
  }
  let shown;
  writer.status.subscribe(() => (shown = status(writer)));
  for (const makeRoom of [() => values.delete("more"), () => body.delete(0, 15_000)]) {
    values.set("more", valueOf("more"));
    await until(() => shown?.overQuota);
    assert.deepEqual([shown.overQuota.bytesMax, shown.server, shown.unacked], [1_000, "syncing", 1]);
    assert.deepEqual([values.has("more"), other.root.values.has("more")], [true, false]);
    makeRoom();
    await until(() => shown.server === "synced" && !shown.overQuota);
  }
  await until(() => other.root.values.has("more"));
  assert.deepEqual(other.snapshot(), writer.snapshot());

  const keys = Array.from({ length: 4_000 }, (_, key) => `${key}`.padStart(36));
  writer.edit(() => keys.forEach((key) => values.set(key, 1)));
  await until(() => shown.overQuota);
  writer.edit(() => keys.forEach((key) => values.delete(key)));
  await synced(writer);

  // Tombstones are no way around the quota: each round leaves 1.2 MB of them.
  for (const round of ["a", "b"]) {
    await synced(writer);
    writer.edit(() => {
      for (let mark = 0; mark < 12; mark++) marks.add(valueOf(round + mark));
    });
    await until(() => shown.overQuota);
    marks.clear();
  }
  await sleep(1_500);
  assert.ok(shown.overQuota);
});
