// A tab that is killed: what it had said was saved is there again, and what it had not saved nobody has seen.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { bytes, card, drawn, figure, open, synced, tidy, until } from "./stall.mjs";

let stall;
before(async () => {
  stall = await open("crash");
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

const like = (page) => card(page, "bread").getByRole("button", { name: "Like bread" }).click();
const likes = (page) => page.evaluate(() => globalThis.stall?.root.bread.likes.value);
const kill = async (page) => {
  await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name: "Kill without saving" }).click()]);
  await synced(page);
};

test("what was not saved is gone everywhere, and all that was is back", async () => {
  // The last one is in front: what is done to a tab behind it waits for frames that are seldom drawn.
  const [witness, page] = [await stall.tab(), await stall.tab()];
  await like(page);
  await until(() => figure(page, "Unsent"), (count) => count === "0");
  await until(() => figure(page, "Acknowledged"), (count) => Number(count) >= 2);
  const [kept, acknowledged] = [await bytes(page), Number(await figure(page, "Acknowledged"))];

  await page.getByRole("switch", { name: /^Slow disk/ }).click();
  await like(page);
  await like(page);
  await until(() => figure(page, "Unsaved"), (count) => count === "2");
  assert.deepEqual([await likes(page), await likes(witness)], [3, 1], "shown here, and to nobody else");
  await kill(page);

  const note = await page.locator("#note").innerText();
  assert.match(note, new RegExp(`All ${acknowledged} edits that it had saved are here\\. 2 edits that were not saved yet are gone`));
  assert.deepEqual([await bytes(page), await bytes(witness)], [kept, kept]);
  await drawn(async () => assert.equal(await figure(page, "Unsaved"), "0"));
  await page.getByRole("button", { name: "Got it" }).click();
  await drawn(async () => assert.ok(await page.locator("#note").isHidden()));
});

test("a tab that had saved all loses nothing, and its next life goes on", async () => {
  const page = await stall.tab();
  const before = await likes(page);
  await like(page);
  await until(() => page.evaluate(() => globalThis.stall.status.snapshot()), ({ unsaved, unacked }) => unsaved + unacked === 0);
  await kill(page);
  await drawn(async () => assert.match(await page.locator("#note").innerText(), /Nothing was unsaved/));
  await like(page);
  await until(() => likes(page), (count) => count === before + 2);
  await until(() => figure(page, "Unsent"), (count) => count === "0");
});

test("what is only in this browser is counted so also after a reload", async () => {
  const page = await stall.tab();
  await page.getByRole("switch", { name: "Online" }).click();
  await stall.relay.kill();
  const before = await likes(page);
  await like(page);
  await until(() => page.evaluate(() => globalThis.stall.status.snapshot()), ({ unsaved, unacked }) => unsaved === 0 && unacked > 0);
  await page.reload();
  await until(() => likes(page), (count) => count === before + 1);
  await drawn(async () => assert.ok(Number(await figure(page, "Unsent")) > 0, "nobody else has it"));
  await stall.relay.start();
  await until(() => figure(page, "Unsent"), (count) => count === "0", 60_000);
});

test("a slow disk that is left in good order loses nothing", async () => {
  const page = await stall.tab();
  await page.getByRole("switch", { name: /^Slow disk/ }).click();
  const before = await likes(page);
  await like(page);
  await until(() => figure(page, "Unsaved"), (count) => count !== "0");
  await page.reload();
  await synced(page);
  assert.equal(await likes(page), before + 1);
});
