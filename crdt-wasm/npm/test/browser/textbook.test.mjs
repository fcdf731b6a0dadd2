// The entry `textbook` in a browser: without a bundler, in React, and in the poll of its guide.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, test } from "node:test";

import { CounterMap } from "crdt-wasm/textbook";
import { build } from "esbuild";
import { WebSocket } from "ws";

import { blockOf } from "../manual.mjs";
import { until } from "../wait.mjs";
import { startBrowser, startSite } from "./site.mjs";

/** Answers the bytes of a set with the delta of an edit. */
const WORKER = `
  import { OrSet } from "/dist/textbook.js";
  addEventListener("message", ({ data, ports: [port] }) => port.postMessage(OrSet.decode(data).delete("tea").encode()));`;

let browser;
before(async () => {
  browser = await startBrowser();
});
after(() => browser?.stop());

/** Opens a page of a new site, without the scripts of the main entry. */
async function emptyPage(context, policy, programs = {}) {
  const site = await startSite(policy, { "/empty.js": ";", "/worker.js": WORKER, ...programs });
  context.after(site.stop);
  const page = await browser.context.newPage();
  await page.goto(`${site.url}empty.js`);
  return page;
}

test("a page exchanges bytes with a worker and with a service worker", async (context) => {
  const page = await emptyPage(context);
  const sets = await page.evaluate(async () => {
    const { OrSet } = await import("/dist/textbook.js");

    async function editWith(worker) {
      const set = new OrSet();
      for (const element of ["tea", "grüß 🌍"]) set.add(element);
      const { port1, port2 } = new MessageChannel();
      worker.postMessage(set.encode(), [port2]);
      const { data } = await new Promise((resolve) => (port1.onmessage = resolve));
      set.merge(data);
      return [...set];
    }

    await navigator.serviceWorker.register("/worker.js", { type: "module" });
    const { active } = await navigator.serviceWorker.ready;
    return [await editWith(new Worker("/worker.js", { type: "module" })), await editWith(active)];
  });
  assert.deepEqual(sets, [["grüß 🌍"], ["grüß 🌍"]]);
});

test("a policy that forbids wasm gives an error that names what it needs", async (context) => {
  const page = await emptyPage(context, "default-src 'self'");
  const answer = await page.evaluate(() => import("/dist/textbook.js").then(() => "loaded", ({ code, message }) => `${code} ${message}`));
  assert.match(answer, /^WASM_BLOCKED .*wasm-unsafe-eval/);
});

async function bundled(contents) {
  const options = { bundle: true, minify: true, format: "esm", jsx: "automatic", write: false, logLevel: "error" };
  const { outputFiles } = await build({ stdin: { contents, loader: "jsx", resolveDir: import.meta.dirname }, ...options });
  return outputFiles[0].text;
}

test("React draws a set through useSyncExternalStore", async (context) => {
  const program = await bundled(`
    import { OrSet } from "crdt-wasm/textbook";
    import { useSyncExternalStore } from "react";
    import { createRoot } from "react-dom/client";
    const tags = new OrSet(["tea"]);
    const Tags = () => <button onClick={() => tags.add("milk")}>{useSyncExternalStore(tags.subscribe, tags.snapshot).join()}</button>;
    createRoot(document.body).render(<Tags />);`);
  const page = await emptyPage(context, undefined, { "/tags.js": program });
  await page.evaluate(() => import("/tags.js").then(() => {}));
  await page.getByText("tea", { exact: true }).click();
  await page.getByText("milk,tea").waitFor();
  assert.deepEqual(browser.errors, []);
});

const guideCode = (words) => blockOf("guides/web/textbook.md", words).code;

/** Runs the guide's server for pages of this origin. The port 0 takes a free one. */
async function startPollServer(context, origin, port = 0) {
  const code = guideCode("// poll-server.mjs").replace("8788", port).replace("http://localhost:5173", origin);
  const program = `${code} server.on("listening", () => console.log(JSON.stringify(server.address())));`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], { cwd: import.meta.dirname, stdio: ["ignore", "pipe", "ignore"] });
  context.after(() => child.kill());

  const exited = once(child, "exit");
  const [line] = await Promise.race([once(child.stdout, "data"), exited.then(() => assert.fail("the server has ended"))]);
  return { ...JSON.parse(line), stop: () => (child.kill(), exited) };
}

test("the guide's poll syncs tabs and browsers, and outlasts reloads and a restart of its server", async (context) => {
  const programs = { "/empty.js": ";" };
  const site = await startSite(undefined, programs);
  context.after(site.stop);
  const { origin } = new URL(site.url);
  const server = await startPollServer(context, origin);
  programs["/poll.js"] = await bundled(guideCode("// poll.js").replace("8788", server.port));

  const otherBrowser = await startBrowser();
  context.after(() => otherBrowser.stop());

  async function load(page) {
    await page.goto(`${site.url}empty.js`);
    await page.evaluate(() => import("/poll.js").then(() => {}));
    return page;
  }
  const vote = (page, answer) => page.locator("button", { hasText: answer }).dispatchEvent("click");
  const shows = (page, text) => until(async () => (await page.locator("button").allTextContents()).join() === text, `shows ${text}`);

  const home = await load(await browser.context.newPage());
  const tab = await load(await browser.context.newPage());
  const away = await load(await otherBrowser.context.newPage());
  await vote(home, "tea");
  await vote(away, "tea");
  for (const page of [home, tab, away]) await shows(page, "tea: 2,coffee: 0");

  // Without the server, the tabs still have each other, and what they have saved.
  await server.stop();
  await vote(home, "coffee");
  await vote(tab, "coffee");
  await vote(away, "tea");
  for (const page of [home, tab]) await shows(page, "tea: 2,coffee: 2");
  await shows(await load(away), "tea: 3,coffee: 0");

  await startPollServer(context, origin, server.port);
  for (const page of [home, tab, away]) await shows(page, "tea: 3,coffee: 2");
  assert.deepEqual([...browser.errors, ...otherBrowser.errors], []);
  await Promise.all([home.close(), tab.close()]);
});

test("the guide's server listens on loopback, and drops a socket that sends what it must not take", async (context) => {
  const pageOrigin = "http://localhost:5173";
  const server = await startPollServer(context, pageOrigin);
  assert.equal(server.address, "127.0.0.1");

  /** Sends the messages once the server has greeted. Returns a replica with all that arrived until the server closed. */
  async function untilDropped(messages, path = "/votes", origin = pageOrigin) {
    const socket = new WebSocket(`ws://127.0.0.1:${server.port}${path}`, { origin });
    const received = new CounterMap();
    socket.on("message", (bytes) => received.merge(bytes));
    socket.once("message", () => messages.forEach((message) => socket.send(message)));
    socket.on("error", () => {});
    await new Promise((resolve) => socket.on("close", resolve));
    return received;
  }
  const longKey = (letter) => new CounterMap().increment(letter.repeat(400_000)).encode();

  await untilDropped([new CounterMap({ tea: 1 }).encode(), "no bytes of a map"]);
  await untilDropped([new Uint8Array(2 << 20)]);
  assert.equal((await untilDropped([], "/others")).size, 0);
  assert.equal((await untilDropped([], "/votes", "https://example.org")).size, 0);

  for (const letter of "abcd") await untilDropped([longKey(letter), "the end"]);
  const keys = Object.keys((await untilDropped(["the end"])).snapshot());
  assert.deepEqual(keys.map((key) => key.slice(0, 3)), ["aaa", "bbb", "ccc", "tea"], "a full room takes no more");
});
