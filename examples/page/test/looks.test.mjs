// How the page looks and is used: sizes, contrast, keyboard, motion, screen readers; and what it says of costs.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";

import { bytes, card, drawn, figure, flip, note, open, picture, setPrice, shown, tidy, until, visit } from "./stall.mjs";

const AXE = readFileSync(new URL("../node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

let stall;
before(async () => {
  stall = await open();
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

/** A page with most of what it can show: conflicts of prices and of notes, news, others, and something in the cart. */
async function busy() {
  const [page, other] = [await stall.tab(), await stall.tab()];
  for (const tab of [page, other]) await visit(tab, "cart");
  await card(page, "bread").getByRole("button", { name: "Put in cart: bread" }).click();
  await note(other, "bread", "in slices");
  await until(() => page.getByLabel("Note on bread").inputValue(), (text) => text === "in slices");
  await flip(page);
  await note(page, "bread", "in one piece, and without the paper around it");
  await note(other, "bread", "in slices for toast");
  for (const tab of [page, other]) await visit(tab, "offline");
  await setPrice(page, "bread", "9.20");
  await setPrice(other, "bread", "9.60");
  await flip(page);
  await card(page, "bread").getByText("Written at the same time").waitFor();
  await page.locator("#cart .conflict").getByText("Written at the same time").waitFor({ state: "attached" });
  await other.bringToFront();
  await card(other, "bread").hover();
  await card(page, "bread").locator(".lookers li").waitFor();
  await page.bringToFront();
  return page;
}

/** What axe finds that hinders people. */
async function findings(page) {
  const { violations } = await page.evaluate(() => globalThis.axe.run(document, { resultTypes: ["violations"] }));
  const hinders = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  return hinders.flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => `${id} at ${target}: ${failureSummary}`));
}

/** Nothing scrolls sideways, and the controls are few, and large enough to touch. */
async function assertFits(page, where) {
  const { beyond, controls } = await page.evaluate(() => ({
    beyond: document.documentElement.scrollWidth - document.documentElement.clientWidth,
    controls: [...document.querySelectorAll("main :is(button, input, select, a)")]
      .map((element) => ({ label: element.getAttribute("aria-label") ?? element.textContent, ...element.getBoundingClientRect().toJSON() }))
      .filter(({ width }) => width > 0),
  }));
  assert.equal(beyond, 0, `sideways scrolling in ${where}`);
  assert.ok(controls.length > 3 && controls.length < 25, `${controls.length} controls in ${where}`);
  assert.deepEqual(controls.filter(({ width, height }) => width < 44 || height < 44), [], `too small to touch in ${where}`);
}

test("each scene fits every screen, and axe finds nothing serious on a desk by day and on a phone by night", async () => {
  const page = await busy();
  await page.evaluate(AXE);
  const scenes = await page.locator("#menu a").evaluateAll((all) => all.map(({ hash }) => hash.slice(2)));
  for (const [width, colorScheme] of [[320], [768], [1920], [360, "dark"], [1280, "light"]]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    const inspect = async (name) => {
      await assertFits(page, `${name} at ${width}`);
      if (!colorScheme) return;
      assert.deepEqual(await findings(page), [], `${name} at ${width}`);
      await picture(page, `scene-${name}`, width);
    };
    for (const scene of scenes.toReversed()) {
      await visit(page, scene);
      await inspect(scene);
    }
    await page.getByRole("button", { name: "Guided minute" }).click();
    await inspect("guided");
    await page.keyboard.press("Escape");
  }
  // A check that finds nothing has to be able to find something.
  await page.evaluate(() => {
    document.querySelector("#scene-title").style.color = "#bbb";
    document.querySelector("#name").parentElement.replaceWith(document.createElement("input"));
  });
  const found = (await findings(page)).join("\n");
  assert.match(found, /color-contrast/);
  assert.match(found, /label/);
});

test("it is used by keyboard, says politely what came from others, and holds still for who wants that", async () => {
  const page = await stall.tab();
  await stall.native.say("online");
  const { likes } = await shown(page, "bread");
  await card(page, "bread").getByRole("button", { name: "Like bread" }).focus();
  await page.keyboard.press("Space");
  await until(() => shown(page, "bread"), (bread) => bread.likes === likes + 1);
  // An animation lasts for a second, so a test that looks for it may come too late.
  await page.evaluate(() => addEventListener("animationstart", () => (globalThis.hasMoved = true)));
  await stall.native.say("stock bread 1");
  await until(() => page.locator("#said[aria-live=polite]").innerText(), (text) => text.includes("1 more in stock"));

  const moving = () => page.evaluate(() => [...document.querySelectorAll("*")].filter((element) => getComputedStyle(element).animationName !== "none").length);
  await page.waitForFunction(() => globalThis.hasMoved);
  await page.emulateMedia({ reducedMotion: "reduce" });
  await stall.native.say("stock bread 1");
  await until(() => page.locator("#news").innerText(), (text) => text.match(/1 more in stock/g)?.length > 1);
  assert.equal(await moving(), 0);
});

test("it says what an edit cost, and what the whole state would have", async () => {
  const page = await stall.tab();
  await visit(page, "sync");
  await until(() => page.locator("#facts").textContent(), (text) => /State[0-9a-f]{16}/.test(text));
  await card(page, "bread").getByRole("button", { name: "Like bread" }).click();
  const inBytes = (text) => (text.endsWith("kB") ? 1_000 * Number.parseFloat(text) : Number.parseInt(text, 10));
  const cost = inBytes(await until(() => figure(page, "Last edit online"), (text) => /B$/.test(text)));
  const whole = await until(async () => inBytes(await figure(page, "Whole state")), (size) => size > 0);
  assert.ok(cost > 20 && cost < 1_000, `${cost} bytes for one like`);
  assert.ok(Math.abs(whole - (await bytes(page)).length / 2) <= 100, `${whole} bytes for all`);
  const sent = inBytes(await figure(page, "Sent"));
  await card(page, "bread").getByRole("button", { name: "Like bread" }).click();
  await until(async () => inBytes(await figure(page, "Sent")), (now) => now > sent);
  await drawn(async () => assert.ok(inBytes(await figure(page, "Received")) > 0));
});
