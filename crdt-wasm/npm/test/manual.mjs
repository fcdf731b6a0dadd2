// The pages whose code the tests run: the package's README and all of `docs`.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";

const docs = new URL("../../../docs/", import.meta.url);
const guides = new URL("guides/web/", docs);

/** @type {(name: string) => string} */
export const guide = (name) => readFileSync(new URL(name, guides), "utf8");

const names = readdirSync(docs, { recursive: true }).filter((name) => name.endsWith(".md"));
const pages = [new URL("../README.md", import.meta.url), ...names.map((name) => new URL(name, docs))].map((page) => readFileSync(page, "utf8"));

/** Blocks marked `js` are whole programs. Those marked `javascript` need a page or other files. */
export const programs = [...pages.join("\n").matchAll(/```js\n([\s\S]*?)```/g)].map(([, code]) => code);

/** All code blocks of `docs`. `page` is the path from there. */
export const blocks = names.flatMap((page) => {
  const found = readFileSync(new URL(page, docs), "utf8").matchAll(/```(\S+)\n([^]*?)```/g);
  return Array.from(found, ([, language, code]) => ({ page, language, code }));
});

/** The only block of a page that contains these words. */
export function blockOf(page, words) {
  const found = blocks.filter((block) => block.page === page && block.code.includes(words));
  assert.equal(found.length, 1, `${page} has one block with ${words}`);
  return { ...found[0], words };
}
