// Text in a textarea, CodeMirror and ProseMirror, each in two tabs, where two people type at the same time.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { build } from "esbuild";

import { until } from "../help.mjs";
import { startBrowser, startSite } from "./site.mjs";

const PROGRAM = `
  import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
  import { EditorView, keymap } from "@codemirror/view";
  import { connect, createDoc, openPresence, t } from "crdt-wasm";
  import { collab, cursors } from "crdt-wasm/codemirror";
  import { broadcast } from "crdt-wasm/connect";
  import { bindTextarea } from "crdt-wasm/textarea";
  import { collab as paragraphs } from "crdt-wasm/prosemirror";
  import { baseKeymap } from "prosemirror-commands";
  import * as past from "prosemirror-history";
  import { keymap as keys } from "prosemirror-keymap";
  import { Schema } from "prosemirror-model";
  import { EditorState } from "prosemirror-state";
  import { EditorView as ProseView } from "prosemirror-view";
  const doc = createDoc({ schema: { textarea: t.text(), codemirror: t.text(), prosemirror: t.text() }, documentId: "editors" });
  connect(doc, broadcast());
  const [area, input] = ["textarea", "input"].map((name) => document.body.appendChild(document.createElement(name)));
  const unbind = [area, input].map((at) => bindTextarea(doc.root.textarea, at));
  const view = new EditorView({ parent: document.body, extensions: [history(), keymap.of([...defaultKeymap, ...historyKeymap]), cursors(doc.root.codemirror, openPresence(doc), { name: "Ada", color: undefined }), collab(doc.root.codemirror)] });
  const shown = { textarea: () => area.value, codemirror: () => view.state.doc.toString() };
  const selected = { textarea: () => area.value.slice(area.selectionStart, area.selectionEnd), codemirror: () => view.state.sliceDoc(view.state.selection.main.from, view.state.selection.main.to) };
  const schema = new Schema({ nodes: { doc: { content: "paragraph+" }, paragraph: { content: "text*", toDOM: () => ["p", 0], parseDOM: [{ tag: "p" }] }, text: {} } });
  const plugins = [past.history(), keys({ ...baseKeymap, "Mod-z": past.undo, "Mod-Shift-z": past.redo }), paragraphs(doc.root.prosemirror)];
  const prose = new ProseView(document.body, { state: EditorState.create({ schema, plugins }), attributes: { style: "white-space: pre-wrap" } });
  shown.prosemirror = () => Array.from(prose.dom.children, (line) => line.textContent).join("\\n");
  selected.prosemirror = () => prose.state.doc.textBetween(prose.state.selection.from, prose.state.selection.to);
  Object.assign(window, { doc, openPresence, prose, area, input, view, shown, selected, unbind, bound: true });
`;
/** Where somebody clicks to type. */
const PLACES = { textarea: "textarea", codemirror: ".cm-content", prosemirror: ".ProseMirror" };

let site;
let browser;
before(async () => {
  const { outputFiles } = await build({
    stdin: { contents: PROGRAM, resolveDir: import.meta.dirname }, bundle: true, write: false, format: "iife", target: "es2022", logLevel: "error",
  });
  const policy = "default-src 'self'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'; style-src 'unsafe-inline'";
  [site, browser] = [await startSite(policy, { "/editors.js": outputFiles[0].text }), await startBrowser()];
});
after(async () => {
  await browser?.stop();
  site?.stop();
});

async function open() {
  const page = await browser.tab(site.url);
  await page.addScriptTag({ url: "/editors.js" });
  await until(() => page.evaluate(() => window.bound));
  return page;
}

for (const [kind, place] of Object.entries(PLACES)) {
  test(`${kind}: two people type at once, in one place and in different ones, and nothing is lost`, async () => {
    const pages = [await open(), await open()];
    const [a, b] = pages;
    const texts = () => Promise.all(pages.flatMap((page) => [page.evaluate((kind) => shown[kind](), kind), page.evaluate((kind) => `${doc.root[kind]}`, kind)]));
    const same = async (words) => {
      await until(async () => {
        const all = await texts();
        return new Set(all).size === 1 && words.every((word) => all[0].includes(word));
      }, `both show ${words}`).catch(async (error) => assert.fail(`${error.message}: ${JSON.stringify(await texts())}`));
      return (await texts())[0];
    };
    for (const page of pages) await page.click(place);
    const type = (page, text) => page.keyboard.type(text, { delay: 3 });
    // ProseMirror lets the browser move the cursor, and hears of it later.
    const go = async (page, key) => {
      await page.keyboard.press(key);
      await page.evaluate(() => document.dispatchEvent(new Event("selectionchange")));
    };

    const [left, right] = ["The first one writes this sentence 😀. ", "And somebody else, at the same time, this one. "];
    await Promise.all([type(a, left), type(b, right)]);
    assert.equal((await same([left, right])).length, left.length + right.length);

    await go(a, "Control+Home");
    await go(b, "Control+End");
    await Promise.all([type(a, "Title\n"), type(b, "\nlast line")]);
    const text = await same(["Title\n", "\nlast line"]);
    assert.ok(text.startsWith("Title\n") && text.endsWith("\nlast line"), text);

    // What somebody has selected stays selected, whatever others do in front of it.
    for (let letters = 0; letters < 4; letters++) await go(b, "Shift+ArrowLeft");
    await type(a, "Under it: ");
    await same(["Under it: "]);
    assert.equal(await b.evaluate((kind) => selected[kind](), kind), "line");
    await Promise.all([type(b, "word"), a.keyboard.press("Backspace")]);
    assert.ok(!(await same(["Under it:", "last word"])).includes("Under it: "));
    assert.deepEqual(browser.errors, []);

    // A text that refuses an edit is what is shown.
    const before = await same([]);
    await a.evaluate((kind) => Object.assign(doc.root[kind], { apply: () => { throw new Error("refused"); } }), kind);
    await a.keyboard.type("x");
    await until(async () => (await a.evaluate((kind) => shown[kind](), kind)) === before);
    await until(() => browser.errors.length > 0);
    assert.match(browser.errors.splice(0).join(), /^Error: refused$/);
    for (const page of pages) await page.close();
  });
}

test("codemirror: undo takes back what was typed here, and nothing of others", async () => {
  const [a, b] = [await open(), await open()];
  for (const page of [a, b]) await page.click(PLACES.codemirror);
  const shows = (page, text) => until(async () => (await page.evaluate(() => shown.codemirror())) === text, text, 8_000).catch(async () => assert.equal(await page.evaluate(() => shown.codemirror()), text));
  await a.keyboard.type("mine");
  await shows(b, "mine");
  await b.keyboard.press("Control+Home");
  await b.keyboard.type("theirs ");
  await shows(a, "theirs mine");
  await a.keyboard.press("Control+z");
  await shows(b, "theirs ");
  await a.keyboard.press("Control+Shift+z");
  await shows(b, "theirs mine");
  // An edit that a listener makes while the editor updates itself.
  await a.evaluate(() => {
    const end = doc.root.codemirror.subscribe(() => (end(), doc.root.codemirror.insert(0, "> ")));
  });
  await a.keyboard.press("Control+End");
  await a.keyboard.type("!");
  await shows(b, "> theirs mine!");
  await shows(a, "> theirs mine!");
  assert.deepEqual(browser.errors, []);
  for (const page of [a, b]) await page.close();
});

test("codemirror: the selection of another person is drawn, stays on its words, and goes with the editor", async () => {
  const [a, b] = [await open(), await open()];
  const drawn = (page) =>
    page.evaluate(() => {
      const all = (name, f) => Array.from(document.getElementsByClassName(name), f).join("");
      return all("cm-remoteCursor", (at) => `${at.dataset.name} at ${view.posAtDOM(at)}: `) + all("cm-remoteSelection", (at) => at.textContent);
    });
  const draws = (page, what) => until(async () => (await drawn(page)) === what).catch(async () => assert.equal(await drawn(page), what));
  await a.click(PLACES.codemirror);
  await a.keyboard.type("😀 one two");
  await draws(b, "Ada at 10: ");
  for (let letters = 0; letters < 3; letters++) await a.keyboard.press("Shift+ArrowLeft");
  await draws(b, "Ada at 7: two");
  // An editor without the focus says nothing more, so only the anchors can keep the place.
  await a.click("textarea");
  await b.click(PLACES.codemirror);
  await b.keyboard.type("!");
  await b.keyboard.press("Home");
  await b.keyboard.type("zero ");
  await draws(b, "Ada at 12: two");
  await draws(a, "Ada at 5: ");
  await b.evaluate(() => view.dispatch({ changes: { from: 8, to: 15 } }));
  await draws(b, "Ada at 8: ");
  await a.evaluate(() => view.destroy());
  await draws(b, "");

  // Others may send anything.
  await a.evaluate(() => {
    const head = doc.root.codemirror.anchor(0, "before");
    const selection = { text: '["codemirror"]', anchor: doc.root.codemirror.anchor(4, "before"), head };
    const wrong = [{ head: 3 }, { head: head.slice(1) }, { text: '["textarea"]' }].map((part) => ({ selection: { ...selection, ...part } }));
    for (const state of [null, 1, ...wrong, { name: "<b>", color: "red; position: fixed;", selection }]) openPresence(doc).set(state);
  });
  await draws(b, "<b> at 0: zero");
  assert.equal(await b.locator(".cm-remoteSelection").evaluate(({ style }) => style.position), "");
  assert.deepEqual(browser.errors, []);
  for (const page of [a, b]) await page.close();
});

test("prosemirror: formatting gets in neither by keys nor by pasting, and undo takes back nothing of others", async () => {
  const pages = [await open(), await open()];
  const [a, b] = pages;
  const html = (page) => page.evaluate(() => prose.dom.innerHTML);
  const show = (what) => Promise.all(pages.map((page) => until(async () => (await html(page)) === what).catch(async () => assert.equal(await html(page), what))));
  await a.click(PLACES.prosemirror);
  await a.evaluate(() => void prose.pasteHTML("<h1>One</h1><ul><li><b>two</b><img></li></ul>"));
  await show("<p>One</p><p>two</p>");
  await b.click(`${PLACES.prosemirror} p:last-child`);
  await until(() => b.evaluate(() => prose.state.selection.head === 9));
  for (const key of ["Control+b", "Control+u", "!"]) await b.keyboard.press(key);
  await show("<p>One</p><p>two!</p>");
  await a.keyboard.press("Control+z");
  await show("<p>!</p>");
  assert.deepEqual(browser.errors, []);
  for (const page of pages) await page.close();
});

test("textarea: what others type does not disturb who composes a character, and line breaks of any kind are kept", async () => {
  const [a, b] = [await open(), await open()];
  const shows = (page, text) => until(async () => (await page.evaluate(() => area.value)) === text, text);
  const session = await browser.context.newCDPSession(a);
  const compose = (text) => session.send("Input.imeSetComposition", { text, selectionStart: text.length, selectionEnd: text.length });
  await a.click("textarea");
  await a.keyboard.type("x ");
  await compose("n");
  await shows(b, "x n");
  await b.evaluate(() => doc.root.textarea.insert(0, "before "));
  await compose("ni");
  await compose("nihao");
  assert.equal(await a.evaluate(() => area.value), "x nihao", "nothing moves below the hands");
  await session.send("Input.insertText", { text: "你好" });
  for (const page of [a, b]) await shows(page, "before x 你好");

  await a.evaluate(() => (doc.root.textarea.clear(), doc.root.textarea.insert(0, "one\r\ntwo\rthree\n")));
  await shows(b, "one\ntwo\nthree\n");
  await b.click("textarea");
  await b.keyboard.press("Control+End");
  await b.keyboard.type("!");
  await b.keyboard.press("Control+Home");
  await b.keyboard.press("End");
  await b.keyboard.press("Delete");
  await until(() => a.evaluate(() => `${doc.root.textarea}` === "onetwo\rthree\n!"));
  // An input shows the same without line breaks.
  assert.equal(await b.evaluate(() => input.value), "onetwothree!");
  await b.click("input");
  await b.keyboard.press("End");
  await b.keyboard.press("ArrowLeft");
  await b.keyboard.type("?");
  await until(() => a.evaluate(() => /^onetwo\rthree\n?\?\n?!$/.test(`${doc.root.textarea}`)));
  await b.evaluate(() => unbind.forEach((end) => end()));
  await b.keyboard.type("nobody hears this");
  await a.evaluate(() => doc.root.textarea.clear());
  await until(() => b.evaluate(() => doc.root.textarea.length === 0));
  assert.notEqual(await b.evaluate(() => area.value), "");
  assert.deepEqual(browser.errors, []);
});
