// The page over an address that is no secure one, as a phone opens it: it works, and says what is missing.
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { after, afterEach, before, test } from "node:test";

import { figure, open, openAt, press, synced, tidy, until, visit } from "./stall.mjs";

const address = Object.values(networkInterfaces()).flat().find(({ family, internal }) => family === "IPv4" && !internal)?.address;

let stall;
let site;
before(async () => {
  stall = await open();
});
after(async () => {
  await site?.stop();
  await stall?.stop();
});
afterEach(() => tidy(stall));

test("under an address of the network tabs get an id lent, and two browsers are in step", { skip: !address && "this machine is on no network" }, async () => {
  site = await openAt(address);
  const tab = async (browser) => {
    const page = await browser.newPage();
    page.on("pageerror", (error) => stall.errors.push(String(error)));
    await page.goto(site.url);
    await synced(page);
    return page;
  };
  const [one, apart] = [await tab(stall.browser), await tab(await stall.launch())];
  assert.equal(await one.evaluate(() => isSecureContext), false);
  await one.locator("#note").getByText("not a secure one").waitFor();
  await until(() => one.evaluate(() => globalThis.stall.status.snapshot().identity), (identity) => identity === "home");
  await press(one, "Add a seat");
  await until(() => figure(apart, "Seats left"), (count) => count === "1");

  // The two relays of "What do you see?" are there, too.
  await visit(one, "reads");
  await one.locator("#age-badge").getByText("≤ 5 s old").waitFor();
  await one.getByRole("button", { name: "Order and move to relay B", disabled: false }).click();
  await one.getByText("Order 1 is at relay B").waitFor();
  await visit(one, "order");
  await one.getByText("most voters answer").waitFor();
});
