// What a reader sees at each level, with a line and without.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";

import { flip, open, openAt, picture, press, tidy, until, visit } from "./stall.mjs";

let stall;
let site;
before(async () => {
  stall = await open("levels");
});
after(() => Promise.all([site?.stop(), stall?.stop()]));
afterEach(() => tidy(stall));

/** Reads at all levels: for each what it saw, how old that was, and what it cost. */
async function look(page) {
  const button = page.getByRole("button", { name: "Read at each level" });
  await button.click();
  await until(() => button.isEnabled(), (enabled) => enabled);
  const rows = await page.locator("#levels tr").evaluateAll((all) => all.map((row) => [row.dataset.level, [...row.cells].slice(1).map((cell) => cell.textContent)]));
  return Object.fromEntries(rows);
}

test("each level says what it saw, and no level claims what it can't know without a line", async () => {
  // Only the relay of the demo itself lets Warehouse and Kiosk vote.
  site = await openAt("127.0.0.1");
  const [page, other] = [await stall.tab(stall.browser, site.url), await stall.tab(stall.browser, site.url)];
  await press(page, "Add a like");
  // Each level has a second to confirm its read. On a busy machine, any of them may miss that.
  const linked = await until(() => look(page), (levels) => Object.values(levels).every(([saw]) => /^\d+ likes?$/.test(saw)));
  for (const [level, [saw, age]] of Object.entries(linked)) {
    assert.match(saw, /^[1-9]\d* likes?$/, level);
    if (level !== "eventual") assert.match(age, /^\d+\.\d s$/, level);
  }
  await picture(page, "levels", 1280);

  await flip(page);
  await press(other, "Add a like");
  const cut = await look(page);
  assert.equal(cut.eventual[0], linked.eventual[0], "what others have written since is not here");
  for (const level of ["quorum", "committed"]) assert.match(cut[level][0], /^not confirmed: \d+ likes?$/, level);
  // What is old by now says so, and how old.
  const old = await until(() => look(page), ({ bounded: [saw] }) => saw.startsWith("not confirmed"));
  assert.ok(Number.parseFloat(old.bounded[1]) >= 5, old.bounded[1]);

  await flip(page);
  await until(() => look(page), ({ quorum: [saw] }) => Number.parseInt(saw, 10) === Number.parseInt(linked.quorum[0], 10) + 1);
});

test("each policy says what it answers when its server is cut off, and a stale answer is marked", async () => {
  const page = await stall.tab();
  await visit(page, "policies");
  const [available, refused] = ["order stored here, price 10 (local) ✗ Stale: the price is 12", "order refused, read refused"];
  for (const [name, expected] of Object.entries({ "PA/EL": available, "PA/EC": available, "PC/EL": refused, "PC/EC": refused })) {
    await page.getByRole("button", { name }).click();
    await until(() => page.locator(`[data-class="${name}"] td`).last().textContent(), (said) => said === expected);
  }
  assert.equal(await page.locator("#policies .stale").count(), 2);
  await picture(page, "policies", 1280);
});
