// The pages whose code the tests run: the package's README and all of `docs`.
import { readdirSync, readFileSync } from "node:fs";

const docs = new URL("../../../docs/", import.meta.url);
const guides = new URL("guides/web/", docs);

/** @type {(name: string) => string} */
export const guide = (name) => readFileSync(new URL(name, guides), "utf8");

const names = readdirSync(docs, { recursive: true }).filter((name) => name.endsWith(".md"));
const pages = [new URL("../README.md", import.meta.url), ...names.map((name) => new URL(name, docs))].map((page) => readFileSync(page, "utf8"));

/** Blocks marked `js` are whole programs. Those marked `javascript` need a page or other files. */
export const programs = [...pages.join("\n").matchAll(/```js\n([\s\S]*?)```/g)].map(([, code]) => code);
