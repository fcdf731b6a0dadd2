// The entry `textbook` in a browser without a bundler.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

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
async function emptyPage(context, policy) {
  const site = await startSite(policy, { "/empty.js": ";", "/worker.js": WORKER });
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
