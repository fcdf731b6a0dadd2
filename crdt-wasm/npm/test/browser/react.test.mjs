// React in a real browser, in Strict Mode: it draws again when, and only when, what is read changes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { buildSync } from "esbuild";

import { createElement } from "react";
import { renderToString } from "react-dom/server";

import { useField, useStatus } from "crdt-wasm/react";
import { make, until } from "../help.mjs";
import { startBrowser, startSite } from "./site.mjs";

const PROGRAM = `
  import { createElement as e, StrictMode } from "react";
  import { createRoot, hydrateRoot } from "react-dom/client";
  import { connect as link, createDoc, t } from "crdt-wasm";
  import { useField, useRead, useStatus } from "crdt-wasm/react";
  const schema = { stock: t.pnCounter(), tags: t.orSet(), cart: t.map(t.struct({ note: t.mvRegister() })) };
  const doc = createDoc({ schema, documentId: "d", initial: Uint8Array.from(initialBytes) });
  const draws = { stock: 0, cart: 0, some: 0, read: 0 };
  const Stock = () => (draws.stock++, e("i", { id: "stock" }, String(useField(doc.root.stock))));
  const Cart = () => (draws.cart++, e("i", { id: "cart" }, JSON.stringify(useField(doc.root.cart.get("k")))));
  // Makes a new object each time it is asked.
  const Some = () => (draws.some++, e("i", { id: "some" }, useField(doc, ({ tags }) => ({ text: tags.join() })).text));
  const Link = () => e("i", { id: "link" }, useStatus(doc).link);
  const App = () => e("div", null, e(Stock), e(Cart), e(Some), e(Link));
  const server = document.createElement("div");
  // What a server sent: the same page, of the document as it was there.
  server.innerHTML = initialPage;
  const problems = [];
  // The page is not idle until React is there: somebody else's edits arrive, and the user's own.
  doc.root.tags.add("early");
  doc.root.stock.increment(2);
  document.body.append(server);
  const app = hydrateRoot(server, e(StrictMode, null, e(App)), { onRecoverableError: (error) => problems.push(String(error)) });
  // Its voter is out of reach.
  const alone = createDoc({ schema, documentId: "d", voters: [createDoc({ schema, documentId: "d" }).replicaId] });
  const told = ({ value, met, achieved }) => [value, met, ...achieved].join(" ");
  const Read = () => (draws.read++, e("i", { id: "read" }, told(useRead(doc, "eventual", { within: 0 }, ({ tags }) => tags.length))));
  const Missed = () => e("i", { id: "missed" }, told(useRead(alone, ["quorum", "bounded"], { ms: 50, within: 50 }, ({ stock }) => stock)));
  const Never = () => told(useRead(doc, "quorum", { within: 50 }));
  const place = () => document.body.appendChild(document.createElement("div"));
  const reads = createRoot(place());
  reads.render(e(StrictMode, null, e(Read), e(Missed)));
  const refused = [];
  createRoot(place(), { onUncaughtError: (error) => refused.push(error.code) }).render(e(Never));
  Object.assign(window, { doc, link, alone, draws, app, reads, refused, problems, text: (id) => document.getElementById(id)?.textContent, hydrated: true });
`;

const LIST = `
  import { createElement as e, StrictMode, useState } from "react";
  import { createRoot } from "react-dom/client";
  import { connect, createDoc, t } from "crdt-wasm";
  import { useField } from "crdt-wasm/react";
  import { portPair } from "crdt-wasm/testing";
  const [here, there] = [0, 1].map(() => createDoc({ schema: { todo: t.list(t.struct({ title: t.lwwRegister() })) }, documentId: "d" }));
  const [left, right] = portPair();
  connect(here, left);
  connect(there, right);
  // The number of clicks is only in React.
  function Row({ item }) {
    const [clicks, setClicks] = useState(0);
    return e("button", { onClick: () => setClicks(clicks + 1) }, useField(item.title) + clicks);
  }
  function List() {
    useField(here.root.todo);
    return [...here.root.todo].map((item) => e(Row, { key: item.id, item }));
  }
  createRoot(document.body.appendChild(document.createElement("main"))).render(e(StrictMode, null, e(List)));
  const { todo } = there.root;
  Object.assign(window, { there, todo, insert: (at, title) => void todo.insert(at, (item) => item.title.set(title)) });
`;

let site;
let browser;
before(async () => {
  const atServer = make({ documentId: "d" });
  atServer.root.tags.add("first");
  const e = createElement;
  const Some = () => e("i", { id: "some" }, useField(atServer, ({ tags }) => tags.join()));
  const html = renderToString(e("div", null, e("i", { id: "stock" }, "0"), e("i", { id: "cart" }, '{"note":[]}'), e(Some), e("i", { id: "link" }, e(() => useStatus(atServer).link))));
  const start = `const initialPage = ${JSON.stringify(html)}; const initialBytes = ${JSON.stringify([...atServer.encode()])};`;
  const bundle = (contents) => buildSync({
    stdin: { contents, resolveDir: import.meta.dirname }, bundle: true, write: false, format: "iife", target: "es2022",
    define: { "process.env.NODE_ENV": '"development"' }, logLevel: "error",
  }).outputFiles[0].text;
  const programs = { "/react.js": bundle(PROGRAM.replace("const schema", `${start} const schema`)), "/list.js": bundle(LIST) };
  [site, browser] = [await startSite(undefined, programs), await startBrowser()];
});
after(async () => {
  await browser?.stop();
  site?.stop();
});

test("components follow their fields, and only those", async () => {
  const page = await browser.tab(site.url);
  await page.addScriptTag({ url: "/react.js" });
  // React has taken over: what came before it is drawn.
  await until(() => page.evaluate(() => window.hydrated && text("stock") === "2"));
  const text = (id) => page.evaluate((id) => text(id), id);
  const draws = () => page.evaluate(async () => {
    await new Promise((resolve) => setTimeout(resolve, 50));
    return { ...draws };
  });
  assert.equal(await text("some"), "early,first");
  assert.deepEqual(await page.evaluate(() => problems), [], "hydration found what the server had drawn");
  const before = await draws();
  assert.ok(before.some < 20, "a selector that makes new objects does not draw for ever");
  await page.evaluate(() => doc.root.stock.increment(3));
  await until(async () => (await text("stock")) === "5");
  const after = await draws();
  assert.ok(after.stock > before.stock);
  assert.equal(after.cart, before.cart, "another field is not drawn again");
  await page.evaluate(() => doc.root.cart.get("k").note.set("hello"));
  await until(async () => (await text("cart")) === '{"note":["hello"]}');
  await page.evaluate(() => doc.edit(() => {
    doc.root.tags.add("second");
    doc.root.tags.add("third");
  }));
  await until(async () => (await text("some")) === "early,first,second,third");
  await until(async () => (await text("read"))?.startsWith("4 true eventual"));
  assert.ok((await draws()).read < 30, "a read is repeated when something changes, and not for ever");
  assert.equal(await text("missed"), "0 false eventual session");
  await page.evaluate(() => alone.root.stock.increment(4));
  await until(async () => (await text("missed"))?.startsWith("4 false eventual"));
  assert.deepEqual(await page.evaluate(() => refused), ["UNAVAILABLE"], "without voters there is no quorum");
  assert.equal(await text("link"), "offline");
  await assert.rejects(page.evaluate(() => crdt.connect(doc, connect.broadcast())), /another copy of crdt-wasm/);
  await page.evaluate(() => {
    window.other = crdt.createDoc({ schema: {}, documentId: "d" });
    crdt.connect(other, connect.broadcast());
    link(doc, connect.broadcast());
  });
  await until(async () => (await text("link")) === "synced");
  await page.evaluate(() => other.dispose());
  await until(async () => (await text("link")) === "offline");
  assert.deepEqual(await page.evaluate(() => problems), [], "hydration found what the server had drawn");
  await page.evaluate(() => {
    app.unmount();
    reads.unmount();
  });
  assert.equal(await page.evaluate(() => doc.inside.core.watched.size), 0, "nothing listens any more");
  assert.deepEqual(browser.errors, []);
});

test("a component keeps its state by the id of its item while another replica moves, inserts and removes items", async () => {
  const page = await browser.tab(site.url);
  await page.addScriptTag({ url: "/list.js" });
  const rows = page.locator("main button");
  const shows = (text) => until(async () => (await rows.allInnerTexts()).join(" ") === text, text, 10_000);
  await page.evaluate(() => ["a", "b", "c"].forEach((title, at) => insert(at, title)));
  await shows("a0 b0 c0");
  for (const at of [0, 1, 1, 2, 2, 2]) await rows.nth(at).click();
  await shows("a1 b2 c3");
  await page.evaluate(() => todo.move(0, 2));
  await shows("b2 c3 a1");
  await page.evaluate(() => insert(0, "d"));
  await shows("d0 b2 c3 a1");
  await page.evaluate(() => todo.remove(1));
  await shows("d0 c3 a1");
  // A new item with the content and the place of a removed one is another item.
  await page.evaluate(() => void there.edit(() => {
    todo.remove(1);
    insert(1, "c");
  }));
  await shows("d0 c0 a1");
  assert.deepEqual(browser.errors, []);
});
