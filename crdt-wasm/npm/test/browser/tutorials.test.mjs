// The tutorials with a browser: the files of each page, in Chromium and against a real relay.
// `xtask/src/new_user.rs` runs their Rust programs.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";

import { build } from "esbuild";

import { until } from "../wait.mjs";
import { freePort, makeRelay, startRelay } from "./relay.mjs";
import { startBrowser } from "./site.mjs";

const RELAY = "ws://127.0.0.1:8787";
const QUIET = '[log]\nlevel = "warn"\n';

function blocksOf(page) {
  const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
  return Array.from(text.matchAll(/^```(\S+)\n([^]*?)^```/gm), ([, language, code]) => ({ language, code }));
}

/** The blocks of a tutorial that name a file in their first line, by that name. */
function filesOf(tutorial) {
  const named = blocksOf(`docs/tutorials/${tutorial}`).map(({ code }) => [
    /^(?:\/\/|#|<!--) (\S+\.\w+)/.exec(code),
    code,
  ]);
  return Object.fromEntries(named.filter(([name]) => name).map(([name, code]) => [name[1], code]));
}

async function bundled(script, relay) {
  const stdin = { contents: script.replaceAll(RELAY, relay.url), resolveDir: import.meta.dirname };
  return (await build({ stdin, bundle: true, format: "esm", write: false, logLevel: "error" })).outputFiles[0].text;
}

/** The struct and the schema name the same document, and have the same fields with the same types. */
function assertSameDocument(rust, script) {
  const fieldsOf = (code, field) =>
    Array.from(code.matchAll(field), ([, name, type]) => `${name}: ${type.toLowerCase()}`);
  const inRust = fieldsOf(/^struct [^]*?#\[crdt\(unknown/m.exec(rust)[0], /(\w+): (\w+)/g);
  assert.deepEqual(inRust, fieldsOf(script, /(\w+): t\.(\w+)/g));
  assert.equal(/open::<\w+>\("(.*?)"/.exec(rust)[1], /documentId: "(.*?)"/.exec(script)[1]);
}

async function shows(page, selector, wanted) {
  // A cursor of another user is a word joiner with their name.
  const shown = async () =>
    (await page.locator(selector).allTextContents()).join("|").replaceAll(/\u2060(Ada|Ben)/g, "");
  await until(async () => (await shown()) === wanted).catch(async () => assert.equal(await shown(), wanted));
}

let browser;
before(async () => (browser = await startBrowser()));
after(() => browser?.stop());

/** A window with cookies and storage of its own, so that it has only the relay in common with the others. */
async function privateWindow(context) {
  const own = await browser.context.browser().newContext();
  const errors = [];
  own.on("weberror", (error) => errors.push(String(error.error())));
  context.after(() => own.close().then(() => assert.deepEqual(errors, [])));
  return own.newPage();
}

/** An open relay, and a function that opens a window with this page and script. */
async function serve(context, html, script) {
  const relay = await startRelay(QUIET);
  context.after(() => relay.stop());
  const bundle = await bundled(script, relay);
  const site = createServer(({ url }, response) => {
    const [type, body] = url === "/bundle.js" ? ["text/javascript", bundle] : ["text/html", html];
    response.setHeader("Content-Type", type).end(body);
  });
  await once(site.listen(0, "127.0.0.1"), "listening");
  context.after(() => site.close().closeAllConnections());
  const open = async () => {
    const page = await privateWindow(context);
    await page.goto(`http://127.0.0.1:${site.address().port}`);
    return page;
  };
  return { relay, open };
}

test("the shopping list matches its struct, syncs, and keeps an offline edit across a reload", async (context) => {
  const files = filesOf("rust-and-browser.md");
  assertSameDocument(files["src/main.rs"], files["main.js"]);
  const { relay, open } = await serve(context, files["index.html"], files["main.js"]);
  const [here, there] = await Promise.all([open(), open()]);
  await shows(here, "#eggs", "0");
  await here.fill("input", "milk");
  await here.keyboard.press("Enter");
  await shows(there, "li", "milk");

  await relay.kill();
  await there.click("#more");
  await there.reload();
  await shows(there, "#eggs", "1");
  await relay.start();
  await shows(here, "#eggs", "1");
});

test("the editor logs users in, shows who is online with their cursors, and merges offline edits", async (context) => {
  const [files, port] = [filesOf("editor.md"), await freePort()];
  const onPort = (code) => code.replaceAll("3000", port);
  const relay = await makeRelay(onPort(files["relay.toml"]) + QUIET);
  const folder = mkdtempSync(join(tmpdir(), "crdt-editor-"));
  context.after(() => relay.stop().then(() => rmSync(folder, { recursive: true })));
  const key = `${randomBytes(32).toString("hex")}\n`;
  for (const place of [folder, dirname(relay.config)]) writeFileSync(join(place, "token.key"), key);
  for (const name of ["server.mjs", "index.html"]) writeFileSync(join(folder, name), onPort(files[name]));
  writeFileSync(join(folder, "bundle.js"), await bundled(files["main.js"], relay));

  const server = spawn(process.execPath, ["server.mjs"], { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
  context.after(() => server.kill());
  let printed = "";
  server.stdout.on("data", (text) => (printed += text));
  await Promise.all([relay.start(), until(() => /Open \S+\n/.test(printed))]);
  const url = /Open (\S+)/.exec(printed)[1];

  assert.equal((await fetch(`${url}/token`)).status, 401);
  for (const body of ["name=Ada&password=wrong", "name=Ada", "name=Eve", ""]) {
    assert.equal((await fetch(`${url}/login`, { method: "POST", body })).status, 401, body);
  }

  const logIn = async (name) => {
    const page = await privateWindow(context);
    await page.goto(url);
    await page.fill("[name=name]", name);
    await page.fill("[name=password]", new RegExp(`${name}'s password: (\\w+)`).exec(printed)[1]);
    await page.click("button");
    await page.click(".tiptap");
    return page;
  };
  const [ada, ben] = await Promise.all([logIn("Ada"), logIn("Ben")]);
  await shows(ada, "#online", "Online: Ada (you), Ben");
  await ada.keyboard.type("## Plan");
  await shows(ben, "h2", "Plan");
  await until(async () => (await ben.locator(".crdt-cursor").allTextContents()).join() === "\u2060Ada", "Ada's cursor");

  await relay.kill();
  await ada.keyboard.type("s");
  await ben.click(".tiptap p");
  await ben.keyboard.type("Tea");
  await relay.start();
  for (const page of [ada, ben]) {
    await shows(page, ".tiptap > :is(h2, p)", "Plans|Tea");
    await shows(page, "#status", "synced");
  }

  await shows(ada, "#online", "Online: Ada (you), Ben");
  await ben.close();
  await shows(ada, "#online", "Online: Ada (you)");
});
