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

test("React draws a set and a map through useSyncExternalStore", async (context) => {
  const program = await bundled(`
    import { CounterMap, OrSet } from "crdt-wasm/textbook";
    import { useSyncExternalStore } from "react";
    import { createRoot } from "react-dom/client";
    const tags = new OrSet(["tea"]);
    const Tags = () => <button onClick={() => tags.add("milk")}>{useSyncExternalStore(tags.subscribe, tags.snapshot).join()}</button>;
    const votes = new CounterMap();
    const Votes = () => <button onClick={() => votes.increment("constructor")}>{useSyncExternalStore(votes.subscribe, votes.snapshot).constructor ?? "none"}</button>;
    createRoot(document.body).render(<><Tags /><Votes /></>);`);
  const page = await emptyPage(context, undefined, { "/tags.js": program });
  await page.evaluate(() => import("/tags.js").then(() => {}));
  await page.getByText("tea", { exact: true }).click();
  await page.getByText("milk,tea").waitFor();
  await page.getByText("none").click();
  await page.getByText("1").waitFor();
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

/** Starts the guide's server, and a site with its script. `load` runs that in a page, and `open` in a new tab. */
async function startPoll(context) {
  const programs = { "/empty.js": ";" };
  const site = await startSite(undefined, programs);
  context.after(site.stop);
  const { origin } = new URL(site.url);
  const server = await startPollServer(context, origin);
  programs["/poll.js"] = await bundled(guideCode("// poll.js").replace("8788", server.port));

  async function load(page) {
    await page.goto(`${site.url}empty.js`);
    await page.evaluate(() => import("/poll.js").then(() => {}));
    return page;
  }

  async function open() {
    const page = await browser.context.newPage();
    context.after(() => page.close());
    return load(page);
  }
  return { origin, server, load, open };
}

const vote = (page, answer) => page.locator("button", { hasText: answer }).dispatchEvent("click");
const shows = (page, text) => until(async () => (await page.locator("button").allTextContents()).join() === text, `shows ${text}`);

/** Joins the poll without a page. `votes` has all that the server has sent. */
async function joinPoll(context, { origin, server }) {
  const socket = new WebSocket(`ws://127.0.0.1:${server.port}/votes`, { origin });
  context.after(() => socket.terminate());
  const votes = new CounterMap();
  socket.on("message", (bytes) => votes.merge(bytes));
  await once(socket, "message");
  return { socket, votes };
}

test("the guide's poll syncs tabs and browsers, and outlasts reloads and a restart of its server", async (context) => {
  const { origin, server, load, open } = await startPoll(context);
  const otherBrowser = await startBrowser();
  context.after(() => otherBrowser.stop());

  const home = await open();
  const tab = await open();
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
});

test("the guide's poll draws a count beyond 2^53, also after a reload", async (context) => {
  const poll = await startPoll(context);
  const page = await poll.open();
  const { socket } = await joinPoll(context, poll);
  socket.send(new CounterMap({ tea: Number.MAX_SAFE_INTEGER }).encode());
  await vote(page, "tea");
  await shows(page, `tea: ${2n ** 53n},coffee: 0`);

  await shows(await poll.load(page), `tea: ${2n ** 53n},coffee: 0`);
  assert.deepEqual(browser.errors, []);
});

test("the guide's poll forwards a vote that another tab has only saved", async (context) => {
  const poll = await startPoll(context);
  const page = await poll.open();
  const { votes } = await joinPoll(context, poll);

  // Once this vote has arrived, the page is connected.
  await vote(page, "tea");
  await until(() => votes.has("tea"));

  const tab = await browser.context.newPage();
  await tab.goto(page.url());
  await tab.evaluate((saved) => localStorage.setItem("votes", saved), new CounterMap({ coffee: 1 }).encode().toBase64());
  await tab.close();
  await until(() => votes.has("coffee"));
});

test("the guide's poll reports and keeps an unreadable save, and saves new votes", async (context) => {
  const { server, load, open } = await startPoll(context);
  await server.stop();
  const page = await open();
  const logged = [];
  page.on("console", (message) => logged.push(message.text()));

  const unreadable = { votes: '{"tea":1}', "votes+": "AAAA" };
  await page.evaluate((saves) => void Object.assign(localStorage, saves), unreadable);
  await vote(await load(page), "tea");
  await shows(await load(page), "tea: 1,coffee: 0");

  const saves = await page.evaluate(() => ({ ...localStorage }));
  assert.partialDeepStrictEqual(saves, unreadable);
  assert.ok(logged.some((text) => text.startsWith("votes ")), "the console names the save");
  assert.deepEqual(browser.errors, []);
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
  await untilDropped([new Uint8Array(3 << 20)]);
  assert.equal((await untilDropped([], "/others")).size, 0);
  assert.equal((await untilDropped([], "/votes", "https://example.org")).size, 0);

  for (const letter of "abcd") await untilDropped([longKey(letter), "the end"]);
  await untilDropped([new CounterMap({ milk: 1 }).encode(), "the end"]);
  const room = await untilDropped(["the end"]);
  const keysOf = (map) => Object.keys(map.snapshot()).map((key) => key.slice(0, 4));
  assert.deepEqual(keysOf(room), ["aaaa", "bbbb", "milk", "tea"], "a room takes only what fits");

  await server.stop();
  await startPollServer(context, pageOrigin, server.port);
  await untilDropped([room.encode(), "the end"]);
  assert.deepEqual(keysOf(await untilDropped(["the end"])), keysOf(room), "a page can bring the room back");
});
