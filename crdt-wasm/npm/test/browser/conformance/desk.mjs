// Chromium with one page, and the hands of a user.
import assert from "node:assert/strict";

import { build } from "esbuild";

import { sleep } from "../../help.mjs";
import { startBrowser, startSite } from "../site.mjs";

const POLICY = "default-src 'self'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'; style-src 'unsafe-inline'";
/** Only a failing test waits so long. */
const PATIENCE_MS = 10_000;

export async function openDesk() {
  const { outputFiles } = await build({ entryPoints: [`${import.meta.dirname}/page.mjs`], bundle: true, write: false, target: "es2022", logLevel: "error" });
  const browser = await startBrowser();
  const site = await startSite(POLICY, { "/page.js": outputFiles[0].text });
  await browser.context.grantPermissions(["clipboard-read", "clipboard-write"]);
  const page = await browser.tab(site.url);
  // CodeMirror only logs what its plugins throw.
  page.on("console", (message) => message.text().includes("plugin crashed") && browser.errors.push(message.text()));
  await page.addScriptTag({ url: "/page.js" });
  const session = await browser.context.newCDPSession(page);

  /** Calls a function in the page. */
  async function run(f, ...values) {
    const expression = `(${f})(...${JSON.stringify(values)})`;
    const { result, exceptionDetails } = await session.send("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    if (exceptionDetails) throw new Error(result.description);
    return result.value;
  }

  return {
    run,
    mount(name, content, seed = 0) {
      browser.errors.length = 0;
      return run((...values) => mount(...values), name, content, seed);
    },
    select: (anchor, head = anchor) => run((...ends) => editor.select(...ends), anchor, head),
    /** Edits of somebody else arrive in one batch, each as `[at, count, letters]`. Returns the text of that replica. */
    elsewhere: (...edits) => run((all) => elsewhere(all), edits),
    press: (key) => page.keyboard.press(key),
    async type(letters) {
      for (const text of letters) {
        // A surrogate pair comes from a picker, not from a key.
        if (text.length > 1) await session.send("Input.insertText", { text });
        else await session.send("Input.dispatchKeyEvent", { type: "keyDown", key: text, text });
      }
    },
    async paste(letters) {
      await run((copied) => navigator.clipboard.writeText(copied), letters);
      await page.keyboard.press("Control+v");
    },
    compose: (text) => session.send("Input.imeSetComposition", { text, selectionStart: text.length, selectionEnd: text.length }),
    commit: (text) => session.send("Input.insertText", { text }),
    /** Waits until `check` accepts `{ text, shown, selection }`, and returns that. */
    async sees(check) {
      for (const end = performance.now() + PATIENCE_MS; ; await sleep(5)) {
        const now = await run(() => look());
        assert.deepEqual(browser.errors, []);
        try {
          check(now);
          return now;
        } catch (error) {
          if (performance.now() > end) throw error;
        }
      }
    },
    async close() {
      await browser.stop();
      site.stop();
    },
  };
}
