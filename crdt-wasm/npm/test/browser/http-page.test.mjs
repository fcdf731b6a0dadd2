// The relay's status page. With SCREENSHOT=file, it leaves a picture.
import assert from "node:assert/strict";
import { test } from "node:test";

import { t } from "crdt-wasm";

import { until } from "../wait.mjs";
import { ADMIN, API, startApi } from "./http.mjs";
import { startBrowser } from "./site.mjs";

test("the page needs a token, shows documents, clients and lag, and keeps markup as text", async (context) => {
  const relay = await startApi(context, `origins = ["https://app.example"]\n${API}`);
  const markup = `<b onclick="document.title = 1">bold</b>`;
  relay.client(markup, { note: t.text() }).doc.root.note.update(markup);
  await Promise.all(Array.from({ length: 101 }, (_, number) => relay.count(`team/${number}`)));
  await until(async () => (await relay.get(markup)).data);
  const browser = await startBrowser();
  context.after(() => browser.stop());
  const page = await browser.context.newPage();
  const shows = (selector, pattern) => until(async () => pattern.test(await page.innerText(selector)), `${selector} shows ${pattern}`);
  const enter = (selector, text) => page.fill(selector, text).then(() => page.press(selector, "Enter"));
  await page.goto(`${relay.http}/admin`);
  await enter("#token", "wrong");
  await shows("#problem", /needs a token/);
  assert.equal(await page.isVisible("main"), false);
  await enter("#token", ADMIN);
  await shows("#summary", /^ready.* 102 stored/);
  await shows("#clients", /<\/b>\s+1\s+0/);
  await shows("#store_lag_ms p", /peak (?!0 )/);
  await page.click("#documents button");
  await shows("#content", /note/);
  assert.deepEqual([await page.innerText("#shown"), JSON.parse(await page.innerText("#content")), await page.locator("b").count()], [markup, { note: markup }, 0]);
  if (process.env.SCREENSHOT) await page.screenshot({ path: process.env.SCREENSHOT, fullPage: true });
  await page.click("#more");
  await shows("#documents", /^\s*team\/98/);
  await enter("#prefix", "team/42");
  await shows("#documents", /^\s*team\/42/);
  await relay.kill();
  await shows("#problem", /fetch/);
  assert.deepEqual(browser.errors, []);
});
