// 1,000 pages, 2,000 paragraphs and 1,000 cards at a plain relay. The times that it prints include those of driving the browser.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { webSocket } from "crdt-wasm/connect";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { relayVersions } from "crdt-wasm/versions";
import { runnerImport } from "vite";

import { startRelay } from "../../../../crdt-wasm/npm/test/browser/relay.mjs";
import { startVite } from "./servers.mjs";
import { startChromium, User } from "./user.mjs";

const many = (length, make) => Array.from({ length }, (_, at) => make(at));

async function fill(url) {
  const { pageSchema, workspaceSchema } = (await runnerImport(join(import.meta.dirname, "../src/data/schema.ts"))).module;
  const documents = await openDocuments({ store: memoryStore(), server: webSocket(url, { share: false }) });
  const write = async (documentId, schema, data) => (await documents.open({ schema, documentId })).doc.assign(data);
  const page = (key, children = []) => ({ data: { key, title: `Page ${key}`, isBoard: key === "2" }, children });
  const column = (at) => ({ data: { title: `Column ${at}`, isColumn: true }, children: many(250, (card) => ({ data: { title: `Card ${at}.${card}` } })) });
  await write("large", workspaceSchema, { pages: { root: many(100, (at) => page(`${at}`, many(9, (child) => page(`${at}.${child}`)))) } });
  await write("large/1", pageSchema, { body: many(2_000, (at) => `Paragraph ${at} has about as many words as one in the notes of a meeting.`).join("\n") });
  await write("large/2", pageSchema, { board: { root: many(4, column) } });
  await documents.whenSynced({ within: 200_000 });
  await relayVersions((await documents.open({ schema: pageSchema, documentId: "large/1" })).doc, { url }).save();
  await documents.dispose();
}

test("a large workspace works, also while its relay is down", async (context) => {
  const relay = await startRelay('[api]\n[versions]\n[log]\nlevel = "warn"\n');
  context.after(() => relay.stop());
  await fill(relay.url);
  const browser = await startChromium();
  context.after(() => browser.close());
  const ada = await User.at(browser, await startVite(context, "preview", { relay: relay.url, workspace: "large" }));
  const timed = async (what, act, selector, expected) => {
    const start = performance.now();
    await act();
    await ada.sees(selector, expected);
    await ada.page.evaluate(() => new Promise(requestAnimationFrame));
    context.diagnostic(`${what}: ${Math.round(performance.now() - start)} ms`);
  };
  const keys = "x".repeat(50);

  await timed("first sync of 1,000 pages", () => ada.enter("Your name", "Ada"), "[href$='/99.8']", ["Page 99.8"]);
  await timed("move a page", () => ada.pressOn("Page 0.0", "Shift+ArrowLeft"), ".pages > ul > li:nth-child(2) a", ["Page 0.0"]);
  await ada.pressOn("Title", "End");
  await timed("50 keys in a title", () => ada.type(keys), "[aria-current=page]", /x{50}/);
  await timed("first sync of 2,000 paragraphs", () => ada.open("Page 1"), ".tiptap p:last-child", /1999/);
  await ada.select("Paragraph 1000 ", { behind: true });
  await timed("50 keys in them", () => ada.type(keys), ".tiptap p:nth-child(1001)", /x{50}/);
  await timed("save and compare a version", () => ada.click("History"), ".past .ProseMirror ins", /x{50}/);
  await ada.page.click(".versions li:last-child button");
  await ada.find("Changes");
  await timed("restore one", () => ada.click("Restore this version"), ".tiptap p:nth-child(1001)", /1000 has/);
  await timed("reload", () => ada.page.reload(), ".tiptap p:last-child", /1999/);
  await timed("first sync of 1,000 cards", () => ada.open("Page 2"), ".column .count", many(4, () => "250"));
  await timed("move a card", () => ada.pressOn("Card 0.0", "Shift+ArrowRight"), ".column .count", ["249", "251", "250", "250"]);
  await ada.synced();
  assert.deepEqual(ada.errors, []);

  await relay.kill();
  await ada.press("Shift+ArrowRight");
  await ada.sees(".status", ["No server · 1 document saved here, unsent"]);
  await relay.start();
  await ada.synced();
});
