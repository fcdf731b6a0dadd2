// The last seats: whoever holds the right sells, also offline, and nobody else.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { bytes, drawn, equal, figure, flip, open, openAt, picture, press, synced, tidy, until } from "./stall.mjs";

let stall;
before(async () => {
  stall = await open("seats");
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

const said = (page) => page.locator("#seats-said").innerText();
const left = (page) => figure(page, "Seats left");

test("the last seat is sold once, though two tabs try while they are apart", async () => {
  // Tabs of one browser are never quite apart: shortly after one has gone offline, the other reads their common store again.
  const [one, two] = [await stall.tab(), await stall.tab(await stall.launch())];
  await press(one, "Add a seat");
  await until(() => left(two), (count) => count === "1");
  await flip(one);
  await flip(two);
  await press(one, "Sell a seat");
  await press(two, "Sell a seat");
  await drawn(async () => assert.equal(await said(one), "Sold. 0 seats left."));
  await drawn(async () => assert.match(await said(two), /^Refused: 1 seat left, but the right to sell is held by another replica/));
  // What the buttons answer is there at once, the figures with the next frame.
  await until(() => left(one), (count) => count === "0");
  assert.equal(await left(two), "1", "the other can’t know yet");
  await picture(two, "seats", 360);

  await flip(one);
  await flip(two);
  await stall.native.say("online");
  await equal(() => bytes(one), () => bytes(two), () => stall.native.say("bytes"));
  for (const page of [one, two]) await until(() => left(page), (count) => count === "0");
  await press(two, "Sell a seat");
  await drawn(async () => assert.equal(await said(two), "Refused: no seat is left."));
  await assert.rejects(stall.native.say("seats sell"), /no: /);
});

test("a right is handed over, and with it the seat", async () => {
  const [one, two] = [await stall.tab(), await stall.tab(await stall.launch())];
  await two.getByLabel("Name").fill("Dora");
  await two.getByLabel("Name").press("Tab");
  await press(one, "Add a seat");
  await one.getByLabel("Who gets the right").selectOption({ label: "Dora" });
  await press(one, "Hand one over");
  await drawn(async () => assert.match(await said(one), /may sell one seat more/));
  await until(() => figure(two, "Rights here"), (count) => count === "1");
  await press(one, "Sell a seat");
  await drawn(async () => assert.match(await said(one), /^Refused: 1 seat left/));
  await press(one, "Hand one over");
  await drawn(async () => assert.equal(await said(one), "There is no right here to hand over."));
  await press(two, "Sell a seat");
  await drawn(async () => assert.equal(await said(two), "Sold. 0 seats left."));
  await until(() => left(one), (count) => count === "0");
});

test("the seat of a visitor who has left is taken back and sold, and one who stays keeps theirs", async (context) => {
  // Only its own relay lets the voters of a stall commit.
  const site = await openAt("127.0.0.1");
  context.after(site.stop);
  const visit = async () => stall.tab(await stall.launch(), site.url);
  const [leaves, stays, heir] = [await visit(), await visit(), await visit()];
  const visitors = () => heir.locator("#seats-to option:not([value=''])").count();
  const reclaim = "Take back the rights of those who left";
  for (const page of [leaves, stays]) await press(page, "Add a seat");
  await until(() => left(heir), (count) => count === "2");
  await until(visitors, (count) => count === 2);
  await leaves.close();
  await until(visitors, (count) => count === 1);

  await flip(heir);
  await press(heir, reclaim);
  await drawn(async () => assert.match(await said(heir), /^Refused: taking rights back needs the servers/));
  await flip(heir);
  await synced(heir);
  await until(visitors, (count) => count === 1);

  await press(heir, reclaim);
  await drawn(async () => assert.equal(await said(heir), "This tab has taken over 1 right."));
  await until(() => figure(heir, "Rights here"), (count) => count === "1");
  for (const page of [heir, stays]) await press(page, "Sell a seat");
  await until(() => left(heir), (count) => count === "0");
  await press(heir, reclaim);
  await drawn(async () => assert.equal(await said(heir), "Nobody who has left holds a right."));
  for (const page of [stays, heir]) await page.close();
});

test("a name that is markup is shown as the text it is, and a presence without a name is left out", async () => {
  const [one, two] = [await stall.tab(), await stall.tab()];
  const options = () => one.locator("#seats-to option").allTextContents();
  await two.evaluate(() => {
    for (const odd of [7, { name: 3 }, { name: "<img src=x onerror=1>" }]) globalThis.openPresence(globalThis.stall).set(odd);
  });
  const names = await until(options, (all) => all.includes("<img src=x onerror=1>"));
  assert.ok(!names.includes("3") && !names.includes(""), names.join());
});
