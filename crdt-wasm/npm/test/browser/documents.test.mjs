// Many documents in tabs of a real browser, with React in Strict Mode and the relay.
import assert from "node:assert/strict";
import { test } from "node:test";

import { buildSync } from "esbuild";

import { until } from "../wait.mjs";
import { makeRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

const PROGRAM = `
  import { createElement as e, StrictMode } from "react";
  import { createRoot } from "react-dom/client";
  import { t } from "crdt-wasm";
  import { webSocket } from "crdt-wasm/connect";
  import { openDocuments } from "crdt-wasm/documents";
  import { useDocument, useField } from "crdt-wasm/react";
  import { indexedDb } from "crdt-wasm/store";
  const schema = { body: t.text() };
  const Body = ({ doc }) => (window.shown = doc).documentId + ":" + useField(doc.root.body);
  function Page({ documentId }) {
    const { doc, error } = useDocument(documents, { schema, documentId });
    return doc ? e(Body, { doc }) : (error?.code ?? "loading");
  }
  const root = createRoot(document.body.appendChild(document.createElement("main")));
  window.show = (documentId) => root.render(e(StrictMode, null, e(Page, { documentId })));
  window.login = async (url) => void (window.documents = await openDocuments({ store: indexedDb(), server: webSocket(url), ownsStore: true }));
`;

test("tabs share their documents, send what a closed tab left, and log out together", async (context) => {
  const stdin = { contents: PROGRAM, resolveDir: import.meta.dirname };
  const [{ text }] = buildSync({ stdin, bundle: true, write: false, format: "esm", define: { "process.env.NODE_ENV": '"development"' } }).outputFiles;
  const [site, browser, relay] = await Promise.all([startSite(undefined, { "/app.js": text }), startBrowser(), makeRelay('[log]\nlevel = "warn"\n')]);
  context.after(() => Promise.allSettled([browser.stop(), site.stop(), relay.stop()]));
  const tab = async () => {
    const page = await browser.tab(site.url);
    await page.evaluate((url) => import("/app.js").then(() => login(url)), relay.url);
    return page;
  };
  const sees = (page, words) => until(async () => (await page.textContent("main")) === words, words);
  const go = (page, id, body = "") => page.evaluate((to) => show(to), id).then(() => sees(page, `${id}:${body}`));
  const type = (page, body) => page.evaluate((typed) => shown.edit(() => shown.root.body.update(typed)).stored, body);

  const [first, second] = await Promise.all([tab(), tab()]);
  await go(first, "a");
  await type(first, "one");
  const left = await first.evaluateHandle(() => shown);
  await go(first, "b");
  assert.equal(await left.evaluate((doc) => doc.encode().catch(({ code }) => code)), "DISPOSED");
  await type(first, "two");
  await first.close();
  assert.deepEqual(await second.evaluate(() => documents.logout()), { done: false, unsent: ["a", "b"] });
  await relay.start();
  await second.evaluate(() => documents.whenSynced({ within: 20_000 }));

  const third = await tab();
  await go(third, "a", "one");
  assert.equal((await second.evaluate(() => documents.delete("a"))).done, true);
  await sees(third, "DISPOSED");
  await go(third, "b", "two");
  assert.deepEqual(await third.evaluate(() => documents.ids.snapshot()), ["b"]);
  await second.evaluate(async () => (await crdt.openDoc({ schema, documentId: "by openDoc", store: store.indexedDb() })).dispose());
  assert.equal((await second.evaluate(() => documents.logout())).done, true);
  await sees(third, "DISPOSED");
  assert.deepEqual(await third.evaluate(async () => [documents.status.snapshot().state, await indexedDB.databases()]), ["loggedOut", []]);

  await third.evaluate((url) => login(url), relay.url);
  await go(third, "a", "one");
  await go(third, "b", "two");
  assert.deepEqual(browser.errors, []);
});

test("a logout or a deletion beside a halted tab keeps what is typed there before the tab hears of it", async (context) => {
  const [site, browser] = await Promise.all([startSite(), startBrowser()]);
  context.after(() => Promise.allSettled([browser.stop(), site.stop()]));
  const login = (page) =>
    page.evaluate(async () => {
      const { openDocuments } = await import("/dist/documents.js");
      window.documents = await openDocuments({ store: store.indexedDb() });
      window.ids = documents.ids.snapshot();
      for (const documentId of ["clean", "a"]) window.doc = (await documents.open({ schema, documentId })).doc;
    });
  const logout = (page, discard) => page.evaluate((given) => documents.logout({ discard: given }).catch(({ code, message }) => `${code}: ${message}`), discard);
  const [here, halted] = [await browser.tab(site.url), await browser.tab(site.url)];
  /** Lets the other tab edit at the last moment: its dialog ends once the removal has begun here. */
  const race = async (between, remove = () => logout(here, false), hasBegun = () => documents.status.snapshot().state === "loggedOut") => {
    for (const page of [here, halted]) await login(page);
    const shown = halted.waitForEvent("dialog");
    await halted.evaluate(async () => {
      // A write of this tab that is under way would stop the logout before it begins. Confirmations are written after a second.
      await new Promise((resolve) => setTimeout(resolve, 1_500));
      for (const documentId of ["clean", "a", "$documents"]) await (await store.indexedDb().open(documentId)).close();
      setTimeout(() => doc.root.tags.add(prompt()));
    });
    const [dialog, outcome] = [await shown, remove()];
    await until(() => here.evaluate(hasBegun));
    await between?.(outcome);
    await dialog.accept("late");
    return outcome;
  };
  const left = () => here.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name).sort());

  const isClosed = () => doc.encode().then(() => false, () => true);
  assert.deepEqual(await race(undefined, () => here.evaluate(() => documents.delete("a")), isClosed), { done: false, unsent: ["a"] });
  assert.deepEqual(await here.evaluate(async () => (await documents.open({ schema, documentId: "a" })).doc.snapshot().tags), ["late"]);
  assert.equal((await logout(here, true)).done, true);

  assert.deepEqual(await race(), { done: false, unsent: ["a"] });
  assert.deepEqual(await left(), ["crdt:$documents", "crdt:a"]);
  assert.deepEqual(await logout(halted, false), { done: false, unsent: ["a"] });
  assert.deepEqual([await logout(here, true), await logout(halted, false), await left()], [{ done: true, unsent: [] }, { done: true, unsent: [] }, []]);

  await race(async (outcome) => assert.match(await outcome, /^STORE_STALLED: .*another tab/));
  await login(here);
  const found = await here.evaluate(() => [documents.status.snapshot().state, ids, documents.status.snapshot().unsent, doc.snapshot().tags]);
  assert.deepEqual(found, ["open", ["a"], ["a"], ["late"]]);
  assert.deepEqual(browser.errors, []);
});
