// The first lines of each guide, alone in a minified bundle with tree shaking. Then the later blocks, in one page.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { after, before, test } from "node:test";

import { build } from "esbuild";

import { blockOf, blocks, guide } from "../manual.mjs";
import { API } from "./http.mjs";
import { POLICY } from "./recipes.mjs";
import { startRelay } from "./relay.mjs";
import { bundledSamples, RUN_ELSEWHERE, SAMPLES } from "./samples.mjs";
import { startBrowser, startSite } from "./site.mjs";

const blocksOf = (name) => Array.from(guide(name).matchAll(/```(\w+)\n([^]*?)```/g), ([, language, code]) => ({ name, language, code }));
const guides = readdirSync(new URL("../../../../docs/guides/web/", import.meta.url));
/** The first lines of the subjects that share a page with others. */
const SECTIONS = [
  { name: "trees", ...blockOf("types/trees.md", "pages.trash(") },
  { name: "commits", ...blockOf("guides/web/consistency.md", "function claim") },
  { name: "policies", ...blockOf("guides/web/consistency.md", "doc.policy(") },
  { name: "transport", ...blockOf("guides/web/stores.md", "laptop.version()") },
  { name: "runtimes", ...blockOf("guides/installing.md", "visits.increment()") },
];
const firsts = [...guides.flatMap((name) => blocksOf(name).slice(0, 1)), ...SECTIONS];

const DOC = (body) => `import { createDoc, t } from "crdt-wasm";
  export const doc = createDoc({ schema: { body: t.${body}(), stock: t.pnCounter(), tags: t.orSet() } });`;
/** The reader's own code. The schema comes late, as from a module that runs after the block. */
const AROUND = {
  "documents.md": (code) => code.replace("{ schema,", '{ schema: (await import("./schema")).schema,') + "globalThis.documents = documents;",
  "rich-text.md": (code) => `import { doc } from "./doc"; ${code}`,
};

const SETTINGS = `${API}[versions]\n[log]\nlevel = "warn"\n`;

let site, browser, relay;
const programs = {};
before(async () => ([site, browser, relay] = await Promise.all([startSite(POLICY, programs), startBrowser(), startRelay(SETTINGS)])));
after(() => Promise.all([browser?.stop(), site?.stop(), relay?.stop()]));

async function bundled({ name, code }) {
  const own = { "./doc": DOC(name === "rich-text.md" ? "richText" : "text"), "./schema": 'import { t } from "crdt-wasm"; export const schema = { body: t.text() };' };
  const resolveDir = import.meta.dirname;
  const setup = (on) => {
    on.onResolve({ filter: /^\.\/(doc|schema)$/ }, ({ path }) => ({ path, namespace: "own" }));
    on.onLoad({ filter: /./, namespace: "own" }, ({ path }) => ({ contents: own[path], resolveDir }));
  };
  const contents = (AROUND[name]?.(code) ?? code).replaceAll(/wss:\/\/[^"]+/g, relay.url);
  const options = { bundle: true, minify: true, format: "esm", jsx: "automatic", external: ["node:*"], write: false, logLevel: "error" };
  return (await build({ stdin: { contents, loader: "tsx", resolveDir }, plugins: [{ name: "own", setup }], ...options })).outputFiles[0].text;
}

async function run(context, block) {
  programs[`/${block.name}.js`] = await bundled(block);
  const page = await browser.context.newPage();
  context.after(() => page.close());
  // Any address of the site will do, as long as it loads nothing of the package.
  await page.goto(`${site.url}dist/all.d.ts`);
  await page.evaluate(async ([name, url]) => {
    document.body.replaceChildren(document.createElement("textarea"));
    Object.assign(window, { url, token: undefined, element: document.body.appendChild(document.createElement("div")) });
    await import(`/${name}.js`);
  }, [block.name, relay.url]);
  assert.deepEqual(browser.errors.splice(0), []);
  return page;
}

const DOCUMENTS = firsts.find(({ name }) => name === "documents.md");

for (const block of firsts) {
  test(`the first lines of ${block.name} run in a production bundle`, async (context) => {
    // Whole programs may import node:assert. They get the build for browsers, too.
    if (block.language === "js") execFileSync(process.execPath, ["--input-type=module"], { input: `${await bundled(block)};process.exit()` });
    else await run(context, block);
  });
}

test("without its first import, documents.md fails with an error that names the import", async (context) => {
  const code = DOCUMENTS.code.replace(/^import "crdt-wasm".*/, "");
  await assert.rejects(run(context, { ...DOCUMENTS, code }), /import "crdt-wasm" in this module/);
});

test("the manual's logout asks nothing right after an edit, unless the edit cannot be sent", async (context) => {
  const { code: logout } = blocksOf("documents.md").find(({ code }) => code.includes("confirm("));
  const code = `${DOCUMENTS.code.replace("await page.close();", "")}
    globalThis.logOut = async (text, confirm) => { page.doc.root.body.update(text); ${logout.replace("5_000", "globalThis.within")} };`;
  const page = await run(context, { ...DOCUMENTS, code });
  const logOut = (isOnline) =>
    page.evaluate(async (isOnline) => {
      const asked = [];
      window.within = isOnline ? 20_000 : 50;
      if (isOnline) documents.resume();
      else documents.pause();
      await window.logOut(`online: ${isOnline}`, (question) => void asked.push(question));
      return [documents.status.snapshot().state, asked];
    }, isOnline);
  assert.deepEqual(await logOut(false), ["open", ["Lose the changes in 1 documents?"]]);
  assert.deepEqual(await logOut(true), ["loggedOut", []]);
});

test("the later samples do what their pages say", async (context) => {
  Object.assign(programs, await bundledSamples(relay.url));
  const page = await browser.context.newPage();
  context.after(() => page.close());
  await page.goto(`${site.url}dist/all.d.ts`);
  for (const [nth, { block, result }] of SAMPLES.entries()) {
    await context.test(`${block.page}: ${block.words}`, async () => {
      const actual = await page.evaluate(async ([program, url]) => {
        const [element, { fetch }] = [document.createElement("div"), window];
        document.body.replaceChildren(element);
        Object.assign(window, { url, element, result: undefined });
        await import(program).finally(() => Object.assign(window, { fetch }));
        return window.result;
      }, [`/samples/${nth}.js`, relay.url]);
      assert.deepEqual([actual, browser.errors.splice(0)], [result, []]);
    });
  }
});

test("every sample for a browser is run by some test", () => {
  const runHere = new Set([...firsts, ...SAMPLES.map(({ block }) => block)].map(({ code }) => code));
  const isRun = ({ code }) => runHere.has(code) || Object.values(RUN_ELSEWHERE).some((picks) => picks.test(code));
  const forBrowsers = blocks.filter(({ language }) => /^(javascript|typescript|ts|tsx|jsx|vue|svelte|html)$/.test(language));
  assert.deepEqual(forBrowsers.filter((block) => !isRun(block)), [], "add these to test/browser/samples.mjs");
});
