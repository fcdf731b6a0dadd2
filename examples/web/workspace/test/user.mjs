// Somebody who uses the workspace with mouse and keyboard, in either browser.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export { startFirefox } from "../../../../crdt-wasm/npm/test/firefox/firefox.mjs";

const { launch } = createRequire(new URL("../../../../crdt-wasm/npm/package.json", import.meta.url))("puppeteer-core");
const AXE = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");
const WIDE = { width: 1280, height: 720 };
const NARROW = { width: 375, height: 720 };

export function startChromium() {
  const args = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-component-update", "--disable-lcd-text", "--font-render-hinting=none"];
  return launch({ executablePath: process.env.CHROME, args, timeout: 120_000 });
}

/** Repeats an assertion until it holds. */
export async function eventually(assertion) {
  for (const end = Date.now() + 30_000; ; await sleep(25)) {
    try {
      return await assertion();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

export class User {
  errors = [];

  static async at(browser, url) {
    const user = new User();
    user.page = await browser.newPage();
    user.page.on("pageerror", (error) => user.errors.push(error.stack));
    user.page.on("console", (message) => message.type() === "error" && user.errors.push(message.text()));
    await user.page.setViewport(WIDE);
    await user.page.goto(url, { timeout: 120_000 });
    return user;
  }

  /** The enabled control with this name. A menu or a dialog hides the others. */
  find(name) {
    const look = (wanted) => {
      const scope = document.querySelector(":popover-open, dialog[open]") ?? document;
      const controls = scope.querySelectorAll("a, :enabled, [role=textbox]");
      const namesOf = (control) => [control.ariaLabel, control.title, ...Array.from((control.closest("label") ?? control).childNodes, (child) => child.textContent)];
      return Array.from(controls).find((control) => namesOf(control).includes(wanted));
    };
    return eventually(async () => (await this.page.evaluateHandle(look, name)).asElement() ?? assert.fail(`there is no "${name}" ${this.errors}`));
  }

  async click(...names) {
    for (const name of names) await (await this.find(name)).click();
  }

  async press(...chords) {
    for (const keys of chords.map((chord) => chord.split("+"))) {
      for (const key of keys) await this.page.keyboard.down(key);
      for (const key of keys.toReversed()) await this.page.keyboard.up(key);
    }
  }

  async pressOn(name, ...chords) {
    await (await this.find(name)).focus();
    await this.press(...chords);
  }

  type(text) {
    return this.page.keyboard.type(text);
  }

  /** Replaces the text of an input, and presses Enter. */
  async enter(name, text) {
    await this.pressOn(name, "Control+a");
    await this.page.evaluate((all) => document.execCommand("insertText", false, all), text);
    await this.press("Enter");
  }

  async open(title) {
    await this.click(title);
    await this.sees("main h1", [title]);
  }

  /** Selects words in the editor, or puts the caret behind them. */
  select(words, { behind = false } = {}) {
    const select = ({ editor }, wanted, isCaret) => {
      let start;
      editor.state.doc.descendants((node, pos) => {
        if (node.isTextblock && node.textContent.includes(wanted)) start ??= pos + 1 + node.textContent.indexOf(wanted);
      });
      if (!start) throw new Error(`the text lacks "${wanted}"`);
      const to = start + wanted.length;
      editor.commands.setTextSelection({ from: isCaret ? to : start, to });
      editor.view.focus();
    };
    return eventually(() => this.page.$eval(".tiptap", select, words, behind));
  }

  /** `height` is where it is dropped in the target, from 0 to 1. */
  async drag(name, target, height = 0.5) {
    const [from, to] = await Promise.all([name, target].map(async (one) => (await this.find(one)).boundingBox()));
    const { mouse } = this.page;
    await mouse.move(from.x + 40, from.y + 10);
    await mouse.down();
    await mouse.move(to.x + 30, to.y + to.height * height, { steps: 3 });
    await eventually(async () => {
      await mouse.move(to.x + 31, to.y + to.height * height);
      assert.ok(await this.page.$("[data-drop]:not([data-drop=''])"));
    });
    await mouse.up();
  }

  /** Without the names at the cursors of others. */
  texts(selector) {
    return this.page.evaluate((wanted) => Array.from(document.querySelectorAll(wanted), (element) => {
      const copy = element.cloneNode(true);
      for (const cursor of copy.querySelectorAll(".crdt-cursor")) cursor.remove();
      return copy.textContent;
    }), selector);
  }

  /** Waits for these texts, or for one that matches. */
  sees(selector, expected) {
    return eventually(async () => {
      const texts = await this.texts(selector);
      if (expected instanceof RegExp) assert.match(texts.join(""), expected);
      else assert.deepEqual(texts, expected);
    });
  }

  synced() {
    return this.sees(".status", ["Saved on the server"]);
  }

  /** Wide and narrow: nothing sticks out, and axe finds no barrier. Leaves a picture of each. */
  async inspect(name) {
    const { page } = this;
    mkdirSync(process.env.SCREENSHOTS, { recursive: true });
    await page.evaluate(AXE);
    await page.mouse.move(0, 0);
    for (const size of [NARROW, WIDE]) {
      await page.setViewport(size);
      await page.screenshot({ path: join(process.env.SCREENSHOTS, `workspace-${name}-${size.width}.png`) });
      const faults = await page.evaluate(async () => [
        ...(await globalThis.axe.run()).violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`),
        ...Array.from(document.querySelectorAll("html, main, dialog")).filter((box) => box.scrollWidth > box.clientWidth).map((box) => `too wide: ${box.tagName}`),
      ]);
      assert.deepEqual(faults, [], `${name} at ${size.width}`);
    }
  }
}
