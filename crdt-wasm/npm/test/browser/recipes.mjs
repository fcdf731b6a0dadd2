// The manual's recipes for editors, as they stand there, under the keys of a real browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { build } from "esbuild";

import { until } from "../wait.mjs";

export const POLICY = "default-src 'self' data:; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'; style-src 'unsafe-inline'; connect-src *";

const MANUAL = readFileSync(new URL("../../../../docs/guides/web/rich-text.md", import.meta.url), "utf8");
/** There, the recipe's option leaves the history on. */
const TIPTAP_2 = { "@tiptap/starter-kit": "tiptap2-starter-kit", "@tiptap/core": "./node_modules/tiptap2-starter-kit/node_modules/@tiptap/core" };

export async function bundledRecipes(names) {
  const programs = {};
  for (const name of names) {
    const lines = new RegExp(`^### ${name.replace("2", "")}$[^]*?\`\`\`javascript\n([^]*?)\`\`\``, "m").exec(MANUAL)[1].split("\n");
    const [imports, rest] = [true, false].map((isImport) => lines.filter((line) => line.startsWith("import ") === isImport).join("\n"));
    const contents = `${imports}
      import { openDoc, t } from "crdt-wasm";
      import { indexedDb } from "crdt-wasm/store";
      export async function mount(documentId) {
        const doc = await openDoc({ schema: { body: t.richText() }, documentId, store: indexedDb() });
        const element = document.body.appendChild(document.createElement("div"));
        element.style.whiteSpace = "pre-wrap";
        ${rest}
        Object.assign(window, { doc, editor });
      }`;
    const options = { bundle: true, write: false, format: "esm", target: "es2022", logLevel: "error", alias: name === "TipTap2" ? TIPTAP_2 : {} };
    programs[`/${name}.js`] = (await build({ stdin: { contents, resolveDir: import.meta.dirname }, ...options })).outputFiles[0].text;
  }
  return programs;
}

export function testRecipes(tab, names) {
  for (const name of names) {
    test(`${name}: typing reaches a second tab and the store, and undo spares what others wrote`, async (context) => {
      const mount = (page) => page.evaluate((id) => import(`/${id}.js`).then((recipe) => recipe.mount(id)), name);
      const shown = (page) => page.evaluate(() => Array.from(document.querySelectorAll(".ProseMirror p"), (line) => line.textContent.replace(/\u2060Ada/, "").trim()).filter(Boolean).join("|"));
      const sees = (page, wanted) => until(async () => (await shown(page)) === wanted).catch(async () => assert.equal(await shown(page), wanted));
      const [there, here] = [await tab(context), await tab(context)];
      for (const page of [there, here]) await mount(page);
      await here.evaluate(() => document.querySelector(".ProseMirror").focus());
      await here.keyboard.type("- milk");
      await here.keyboard.press("Enter");
      await here.keyboard.type("hot teas");
      await here.keyboard.press("Backspace");
      await sees(there, "milk|hot tea");
      assert.equal(await there.evaluate(() => document.querySelectorAll("li, [data-content-type=bulletListItem]").length), 2);

      await there.evaluate(() => doc.root.body.insert("\nmilk\nhot ".length, "black "));
      await sees(here, "milk|hot black tea");
      await here.keyboard.type("pot");
      await sees(there, "milk|hot black teapot");
      await here.evaluate(() => void (editor.commands ?? editor).undo?.());
      await here.keyboard.down("Control");
      await here.keyboard.type("z".repeat(20));
      await here.keyboard.up("Control");
      await sees(there, "black");

      await there.reload();
      await mount(there);
      await sees(there, "black");
    });
  }
}
