// How the page looks and is used: sizes, contrast, keyboard and screen readers.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";

import { figure, open, picture, tidy, until, visit } from "./stall.mjs";

const AXE = readFileSync(new URL("../node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

let stall;
before(async () => {
  stall = await open();
});
after(() => stall?.stop());
afterEach(() => tidy(stall));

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
  const page = await stall.tab();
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

test("it is used by keyboard, and says politely what happened", async () => {
  const page = await stall.tab();
  await page.getByRole("button", { name: "Add a seat" }).focus();
  await page.keyboard.press("Space");
  await until(() => figure(page, "Seats left"), (count) => count === "1");
  await page.getByRole("status").getByText("Seat added").waitFor();
});
