// The page of the market stall in Chromium, with a relay and a replica in Rust.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { bytes, card, drawn, figure, flip, open, setPrice, shown, synced, tidy, until, visit } from "./stall.mjs";

let stall;
before(async () => {
  stall = await open();
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

test("two tabs edit offline on both sides, return, and show the same", async () => {
  const [one, two] = [await stall.tab(), await stall.tab()];
  const before = await shown(one, "bread");
  const name = await two.getByLabel("Name").inputValue();
  await until(() => one.locator("#others").textContent(), (text) => text.includes(name));
  await flip(two);
  await card(one, "bread").getByRole("button", { name: "One bread less" }).click();
  await card(one, "bread").getByRole("button", { name: /^Remove the tag/ }).first().click();
  await setPrice(one, "bread", "5.20");
  await card(two, "bread").getByRole("button", { name: "One bread more" }).click({ clickCount: 3 });
  await card(two, "bread").getByRole("button", { name: "Like bread" }).click();
  await setPrice(two, "bread", "4,90");
  assert.equal((await shown(two, "bread")).stock, before.stock + 3);
  await drawn(async () => assert.match(await two.locator("#state").innerText(), /^Offline/));
  await drawn(async () => assert.ok(Number(await figure(two, "Unsent")) >= 5, "what is only here is counted"));
  await card(two, "bread").getByText("not sent yet").waitFor();

  await flip(two);
  const same = await until(async () => [await bytes(one), await bytes(two)], ([left, right]) => left === right && left !== "");
  assert.equal(same[0], same[1]);
  await until(() => figure(two, "Unsent"), (count) => count === "0");
  await card(two, "bread").getByText("not sent yet").waitFor({ state: "hidden" });
  const met = await shown(one, "bread");
  assert.equal(met.stock, before.stock + 2);
  assert.equal(met.likes, before.likes + 1);
  assert.deepEqual(met.prices.toSorted(), [490, 520]);
  assert.equal(met.tags.length, before.tags.length - 1);

  await card(one, "bread").getByText("Written at the same time").waitFor();
  await card(one, "bread").getByRole("button", { name: "Take the highest price for bread" }).click();
  await until(() => shown(two, "bread"), ({ prices }) => prices.length === 1 && prices[0] === 520);
  await card(two, "bread").locator(".conflict").waitFor({ state: "hidden" });
});

test("a tab and a replica in Rust end with the same bytes after both edited offline", async () => {
  const page = await stall.tab();
  await stall.native.say("online");
  await until(async () => [await stall.native.say("bytes"), await bytes(page)], ([left, right]) => left === right);
  const before = await shown(page, "bread");

  await stall.native.say("offline");
  await flip(page);
  await stall.native.say("stock bread -4");
  await stall.native.say("price bread 810");
  await stall.native.say("tag bread from the north");
  await card(page, "bread").getByRole("button", { name: "One bread more" }).click();
  await setPrice(page, "bread", "7.90");
  await card(page, "bread").getByLabel("New tag for bread").fill("last loaves");
  await card(page, "bread").getByLabel("New tag for bread").press("Enter");
  await visit(page, "cart");
  await card(page, "bread").getByRole("button", { name: "Put in cart: bread" }).click();
  assert.notEqual(await stall.native.say("bytes"), await bytes(page));
  const { link, unacked } = await page.evaluate(() => globalThis.stall.status.snapshot());
  assert.equal(link, "offline");
  assert.ok(unacked >= 4, `${unacked} of the four edits exist only here`);

  await flip(page);
  await stall.native.say("online");
  await until(async () => [await stall.native.say("bytes"), await bytes(page)], ([left, right]) => left === right);
  const met = await shown(page, "bread");
  assert.equal(met.stock, before.stock - 3);
  assert.deepEqual(met.prices.toSorted(), [790, 810]);
  assert.deepEqual(met.tags.toSorted(), [...before.tags, "from the north", "last loaves"].toSorted());
  assert.match(await stall.native.say("show"), new RegExp(`Sourdough loaf: ${met.stock} in stock`));
});

test("a reload keeps everything, also what nobody else has", async () => {
  const page = await stall.tab();
  await flip(page);
  const title = card(page, "bread").getByLabel("Title of bread");
  await title.fill("Rye loaf");
  await title.press("Enter");
  await card(page, "bread").getByRole("button", { name: "One bread more" }).click();
  await visit(page, "cart");
  await card(page, "bread").getByRole("button", { name: "Put in cart: bread" }).click();
  await visit(page, "seats");
  await page.getByRole("button", { name: "Add a seat" }).click();
  const marks = () => page.locator(".only-here:not([hidden])").count();
  // Of a product, the cart and the seats.
  await until(marks, (count) => count === 3);
  await until(() => page.evaluate(() => globalThis.stall.status.snapshot()), ({ storage, unsaved }) => storage === "saved" && unsaved === 0);
  const [kept, id] = [await bytes(page), await page.evaluate(() => globalThis.stall.replicaId)];
  // No relay: what is there after the reload can only come from this browser.
  await stall.relay.kill();
  await page.reload();
  await until(() => page.evaluate(() => globalThis.stall?.root.bread.title.value), (text) => text === "Rye loaf");
  assert.equal(await bytes(page), kept);
  await until(marks, (count) => count === 3);
  assert.equal(await page.evaluate(() => globalThis.stall.replicaId), id, "a later tab goes on under the id of the earlier one");
  await stall.relay.start();
  await synced(page);
});

test("a relay that is killed and started again is found again, and nothing is lost", async () => {
  const page = await stall.tab();
  await stall.relay.kill();
  await page.locator('#state:not([data-state="synced"])').waitFor();
  const before = await shown(page, "bread");
  await card(page, "bread").getByRole("button", { name: "Like bread" }).click();
  await stall.native.say("stock bread 7");
  await stall.relay.start();
  await until(async () => [await stall.native.say("bytes"), await bytes(page)], ([left, right]) => left === right, 60_000);
  const met = await shown(page, "bread");
  assert.equal(met.likes, before.likes + 1);
  assert.equal(met.stock, before.stock + 7);
});

test("a tag is text, whatever is in it", async () => {
  const page = await stall.tab();
  await stall.native.say("tag bread <img src=x onerror=alert(1)>");
  await card(page, "bread").getByText("<img src=x onerror=alert(1)>").waitFor();
  await stall.native.say("untag bread <img src=x onerror=alert(1)>");
  await card(page, "bread").getByText("<img").waitFor({ state: "detached" });
});

test("scenes follow the menu, the keys, the history and the address, and the tab stays offline among them", async () => {
  const page = await stall.tab();
  const shows = (title) => until(() => page.locator("#scene-title, #menu [aria-current]").allTextContents(), (all) => all.join() === `${title},${title}`);
  await flip(page);
  await page.getByRole("link", { name: "Type and reorder" }).click();
  await shows("Type and reorder");
  assert.equal(await page.evaluate(() => document.activeElement.id), "scene-title", "the new scene is read out");
  assert.deepEqual(await page.locator(".stage > :visible").evaluateAll((all) => all.map(({ id }) => id)), ["plans"]);
  // In a text, the key moves the caret.
  await page.getByLabel("Shared note").press("ArrowRight");
  await page.locator("#scene-title").press("ArrowLeft");
  await shows("Share a cart");
  await page.goBack();
  await shows("Type and reorder");
  assert.equal(await page.locator("#state").getAttribute("data-state"), "offline");
  assert.equal(await page.getByRole("link", { name: "Open another tab" }).evaluate(({ href }) => href), `${stall.url}#/plans`);
  await page.goto(`${stall.url}#/no"such]scene%`);
  await shows("Edit offline");
});
