// The page of the market stall in Chromium, with a relay and a replica in Rust.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { bytes, equal, figure, flip, open, press, synced, tidy, until } from "./stall.mjs";

let stall;
before(async () => {
  stall = await open();
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

const seatsAre = (page, count) => until(() => figure(page, "Seats left"), (text) => text === String(count));

test("a tab and a replica in Rust edit while the relay is dead, the tab is reloaded, and both end with the same bytes", async () => {
  const page = await stall.tab();
  await stall.native.say("online");
  await stall.relay.kill();
  await page.locator('#state:not([data-state="synced"])').waitFor();
  await stall.native.say("seats add");
  await stall.native.say("like");
  await press(page, "Add a seat");
  await until(() => page.evaluate(() => globalThis.stall.status.snapshot()), ({ unsaved, unacked }) => unsaved === 0 && unacked > 0);
  await page.reload();
  await seatsAre(page, 1);
  assert.notEqual(await stall.native.say("bytes"), await bytes(page));

  await stall.relay.start();
  await synced(page);
  await equal(() => bytes(page), () => stall.native.say("bytes"));
  await seatsAre(page, 2);
  assert.equal(await page.locator("#likes").textContent(), "1");
});

test("scenes follow the menu, the keys, the history and the address, and the tab stays offline among them", async () => {
  const page = await stall.tab();
  const shows = (title) => until(() => page.locator("#scene-title, #menu [aria-current]").allTextContents(), (all) => all.join() === `${title},${title}`);
  assert.equal(await page.locator("#menu a").count(), 5);
  await flip(page);
  await page.getByRole("link", { name: "Who comes first?" }).click();
  await shows("Who comes first?");
  assert.equal(await page.evaluate(() => document.activeElement.id), "scene-title", "the new scene is read out");
  assert.deepEqual(await page.locator(".stage > :visible").evaluateAll((all) => all.map(({ id }) => id)), ["order"]);
  // In a text, the key moves the caret.
  await page.getByLabel("What to call your shop").press("ArrowRight");
  await page.locator("#scene-title").press("ArrowLeft");
  await shows("Levels of a read");
  await page.goBack();
  await shows("Who comes first?");
  assert.equal(await page.locator("#state").getAttribute("data-state"), "offline");
  assert.equal(await page.getByRole("link", { name: "Open another tab" }).evaluate(({ href }) => href), `${stall.url}#/order`);
  await page.goto(`${stall.url}#/no"such]scene%`);
  await shows("Sell the last seat");
});

test("a tab syncs both ways with `websocket::listen` of a replica in Rust, in place of the relay", async () => {
  await stall.relay.kill();
  await stall.native.say("listen");
  await stall.native.say("seats add");
  const page = await stall.tab();
  await seatsAre(page, 3);
  await press(page, "Add a seat");
  await until(() => stall.native.say("show"), (said) => said.includes("4 seats left"));
  await equal(() => bytes(page), () => stall.native.say("bytes"));
});
