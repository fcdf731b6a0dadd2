// "Who comes first?": two tabs commit at the same moment, while voters are killed and cut off. Each test goes on from the last.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { open, until } from "./stall.mjs";

const LONG_MS = 60_000;

let stall;
let page;
let tabs;
before(async () => {
  stall = await open("order");
  tabs = [await stall.tab(), (page = await stall.tab())];
  for (const [at, tab] of tabs.entries()) await tab.locator("#name").fill(`Tab ${at}`);
});
after(() => stall?.stop());
afterEach(() => assert.deepEqual(stall.errors, []));

const texts = (place) => Promise.all(tabs.map(async (tab) => (await tab.locator(place).allTextContents()).join(" | ")));
const show = (place, words) => until(() => texts(place), (all) => all.every((text) => words.test(text)), LONG_MS);
const balances = (baker, miller) => show("#baker, #miller", new RegExp(`^€ ${baker}.00 \\| € ${miller}.00$`));

async function set(name, checked) {
  await page.getByRole("switch", { name, checked: !checked }).click();
  await page.getByRole("switch", { name, checked }).waitFor();
}

/** Presses a button in one tab, and returns what all tabs say when they have their answers. */
async function pressIn(tab, name, line, together) {
  for (const told of together ? tabs : [tab]) await told.locator(line).evaluate((said) => said.replaceChildren());
  await tab.getByRole("switch", { name: "All my tabs press at once" }).setChecked(together);
  await tab.getByRole("button", { name }).click();
  return (await show(line, / \(\d+ ms\)$/)).map((text) => text.replace(/ \(.*/, ""));
}

/** On a slow machine the voters may be late. Then nothing has changed, and that tab tries again. */
async function press(name, line, together = true) {
  let told = await pressIn(page, name, line, together);
  const late = () => tabs[told.findIndex((text) => text.startsWith("No majority"))];
  return until(async () => (late() ? (told = await pressIn(late(), name, line, false)) : told), () => !late(), LONG_MS);
}
const pay = async (who, together) => (await press(`${who} pays`, "#transfer-said", together)).sort();

test("two tabs claim one name: one wins, the other is told, and both show the same record", async () => {
  await page.getByLabel("What to call your shop").fill("Crumbs");
  const told = await press("Claim", "#claim-said");
  const winner = told.indexOf("“Crumbs” is yours.");
  assert.equal(told[1 - winner], `Refused: “Crumbs” belongs to Tab ${winner}.`, told.join());
  const [here, there] = await show("#claims li", new RegExp(`^Crumbs: Tab ${winner} record \\{[0-9a-f]{6}, \\d+\\}$`));
  assert.equal(here, there);
});

test("transfers go on while a voter is dead, and the last money is spent once", async () => {
  assert.deepEqual(await pay("Baker"), ["The baker has paid.", "The baker has paid."]);
  await balances(20, 180);
  await set("Voter B runs", false);
  await pay("Miller", false);
  await balances(60, 140);
  assert.deepEqual(await pay("Baker"), ["Refused: the baker has too little.", "The baker has paid."]);
  await balances(20, 180);
});

test("without a majority likes go on and transfers do not; the voter that was killed makes a majority again", async () => {
  await set("Line from A to B and C", false);
  await show("#reached", /no majority/);
  assert.deepEqual(await pressIn(page, "Miller pays", "#transfer-said", true), Array(2).fill("No majority. Nothing has changed."));
  await page.getByRole("button", { name: "Like the bank" }).click();
  await show("#bank-likes", /^1$/);

  await set("Voter C runs", false);
  await set("Line from A to B and C", true);
  // Two dead voters are no better than a cut. The wait is longer than a question to the voters.
  await page.waitForTimeout(2_000);
  assert.deepEqual(await texts("#reached"), ["no majority", "no majority"]);
  await set("Voter B runs", true);
  await show("#reached", /most voters answer/);
  assert.deepEqual(await pay("Miller"), ["The miller has paid.", "The miller has paid."]);
  await balances(100, 100);
});
