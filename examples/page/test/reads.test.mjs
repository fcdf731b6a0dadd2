// "What do you see?": a session between two relays, and likes with a bounded age. The plug decides what a relay lacks, not luck.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { open, picture, tidy, until } from "./stall.mjs";

let stall;
let page;
before(async () => {
  stall = await open("reads");
  page = await stall.tab();
  await badge(page, "≤ 5 s old");
});
after(() => stall && tidy(stall).finally(() => stall.stop()));

const badge = (tab, text) => tab.locator("#age-badge").getByText(text).waitFor();
const press = (tab, name) => tab.getByRole("button", { name, disabled: false }).click();
const likes = (tab, count) => until(() => tab.locator("#age-likes").textContent(), (text) => text === String(count));
const sees = (tab, wanted) => until(() => tab.locator("#sights li").first().textContent(), (text) => wanted.test(text));

async function set(tab, name, checked) {
  await tab.getByRole("switch", { name, checked: !checked }).click();
  await tab.getByRole("switch", { name, checked }).waitFor();
}
const plug = (tab, on) => set(tab, "Plug of relay B", on);
const carry = (tab, on) => set(tab, "Carry my token", on);

test("with the token the own order is at the other relay, and the wait is shown", async () => {
  await press(page, "Order and move to relay B");
  await sees(page, /Order 1 is at relay B with token, waited \d+ ms/);
  await press(page, "Order and move to relay A");
  await sees(page, /Order 2 is at relay A with token, waited \d+ ms/);
});

test("a relay loses its cable", async (t) => {
  const other = await stall.tab();
  await badge(other, "≤ 5 s old");
  // A tab in the background draws seldom, so each click there takes a second.
  await page.bringToFront();
  await plug(page, false);
  // From now on relay A hears nothing of relay B. Each claim of the tab there is noted with the time since then.
  await other.evaluate(() => {
    const [pulled, text] = [performance.now(), (id) => document.getElementById(id).textContent];
    globalThis.claims = [];
    const note = () => globalThis.claims.push({ silentMs: performance.now() - pulled, badge: text("age-badge"), age: text("age") });
    new MutationObserver(note).observe(document.getElementById("age"), { childList: true });
  });

  await t.test("without the token the own order is missing, and red", async () => {
    await carry(page, false);
    await press(page, "Order and move to relay B");
    await sees(page, /Order 3 is missing at relay B without token/);
    const colour = await page.locator("#sights strong").first().evaluate((text) => getComputedStyle(text).color);
    const [red, green, blue] = colour.match(/\d+/g).map(Number);
    assert.ok(red > 2 * Math.max(green, blue), colour);
    await press(page, "Like the stall");
    await likes(page, 1);
  });

  await t.test("tabs share the session: a new tab refuses to read without the order of the first", async () => {
    const third = await stall.tab();
    await sees(third, /Order 3 is at relay A with token/);
    await press(third, "Only move");
    await sees(third, /Refused: relay B is still behind your token for order 3/);
    await third.close();
    await page.bringToFront();
  });

  await t.test("the badge turns to too old, and never understates the age", async () => {
    await badge(other, "too old");
    await likes(other, 0);
    const claims = await other.evaluate(() => globalThis.claims);
    assert.ok(claims.some(({ silentMs }) => silentMs > 5_000));
    const lies = ({ silentMs, badge, age }) => 1_000 * Number(age.match(/[\d.]+/)[0]) < silentMs || (silentMs > 5_000 && badge !== "too old");
    assert.deepEqual(claims.filter(lies), []);
    await picture(page, "reads", 1280);
  });

  await t.test("with the plug back in, the count is fresh and complete", async () => {
    await plug(page, true);
    await badge(other, "≤ 5 s old");
    assert.equal(await other.locator("#age-likes").textContent(), "1");
  });
});
