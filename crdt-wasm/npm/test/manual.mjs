// The pages whose code the tests run: the package's README and the web guides.
import { readdirSync, readFileSync } from "node:fs";

const guides = new URL("../../../docs/web/", import.meta.url);

/** @type {(name: string) => string} */
export const guide = (name) => readFileSync(new URL(name, guides), "utf8");

const pages = [readFileSync(new URL("../README.md", import.meta.url), "utf8"), ...readdirSync(guides).map(guide)];

/** Blocks marked `js` are whole programs. Those marked `javascript` need a page or other files. */
export const programs = [...pages.join("\n").matchAll(/```js\n([\s\S]*?)```/g)].map(([, code]) => code);
