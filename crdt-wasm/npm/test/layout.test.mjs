// Who may import whom. The compiled files are read, so imports of types alone do not count.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { posix, sep } from "node:path";
import { test } from "node:test";

/** A folder imports only from itself and from lower layers, so there is no circle between folders. */
const LAYERS = { base: 1, ffi: 2, fields: 3, textbook: 3, store: 4, calls: 5, document: 6, connect: 7, documents: 7, versions: 7, editors: 7, entry: 8 };
/** The build writes these. They belong to `ffi`. */
const GENERATED = ["raw.js", "inline.js", "inline-node.js", "crdt.wasm"];

const dist = new URL("../dist/", import.meta.url);
const files = readdirSync(dist, { recursive: true })
  .map((file) => file.replaceAll(sep, "/"))
  .filter((file) => file.endsWith(".js") && !GENERATED.includes(file));

function folderOf(file) {
  if (GENERATED.includes(file)) return "ffi";
  return file.includes("/") ? file.split("/")[0] : "entry";
}

function importsOf(file) {
  const found = readFileSync(new URL(file, dist), "utf8").matchAll(/^(?! *\*).*\b(?:from |import |import\()"(\.[^"]+)"/gm);
  return Array.from(found, ([, path]) => posix.join(posix.dirname(file), path));
}

test("each folder imports only from those below it", () => {
  assert.deepEqual(new Set(files.map(folderOf)), new Set(Object.keys(LAYERS)));
  const imports = files.flatMap((file) => importsOf(file).map((other) => [file, other]));
  assert.ok(imports.length > files.length, "imports are found");
  const isAllowed = ([from, to]) => from === to || LAYERS[to] < LAYERS[from];
  assert.deepEqual(imports.filter((pair) => !isAllowed(pair.map(folderOf))), []);
});

test("only entry points, and their shared list of exports, are outside the folders", () => {
  const { exports } = JSON.parse(readFileSync(new URL("../package.json", dist), "utf8"));
  const entries = Object.values(exports).flatMap(Object.values);
  assert.deepEqual(files.filter((file) => folderOf(file) === "entry" && !entries.includes(`./dist/${file}`)), ["all.js"]);
});

test("no class behind a document has more than 15 fields", () => {
  const classes = files.filter((file) => folderOf(file) === "document").flatMap((file) => [...readFileSync(new URL(file, dist), "utf8").matchAll(/^(?:export )?class (\w+)[^]*?^}/gm)]);
  const counts = classes.map(([body, name]) => [name, body.match(/^ {4}#?\w+(?: =|;)/gm)?.length ?? 0]);
  assert.ok(counts.some(([, count]) => count > 10), "fields are found");
  assert.deepEqual(counts.filter(([, count]) => count > 15), []);
});
