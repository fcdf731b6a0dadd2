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
  window.login = async (url) => void (window.documents = await openDocuments({ store: indexedDb(), server: webSocket(url) }));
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
  assert.equal((await second.evaluate(() => documents.logout())).done, true);
  await sees(third, "DISPOSED");
  assert.deepEqual(await third.evaluate(async () => [documents.status.snapshot().state, await indexedDB.databases()]), ["loggedOut", []]);

  await third.evaluate((url) => login(url), relay.url);
  await go(third, "a", "one");
  await go(third, "b", "two");
  assert.deepEqual(browser.errors, []);
});
