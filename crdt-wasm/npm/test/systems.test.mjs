// A `fileStore` under the rules of other systems, which are imitated here: names that ignore case, and the open files of Windows.
import assert from "node:assert/strict";
import fs, { constants, cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, mock, test } from "node:test";

import { openDoc, t } from "crdt-wasm";
import { packRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";

import { folderName } from "../dist/store/name.js";
import { placeFiles, RELEASES } from "./releases/fixtures.mjs";

const top = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(top, { recursive: true }));
afterEach(() => {
  mock.reset();
  syncBuiltinESMExports();
});

const fresh = () => mkdtempSync(join(top, "store-"));
const refusal = (code) => Object.assign(new Error(code), { code });
const row = (byte) => packRows([[Uint8Array.of(byte), Uint8Array.of(byte)]]);

/** Opens a document, adds these elements, and closes it. Returns all its elements. */
async function visit(root, documentId, ...elements) {
  const doc = await openDoc({ schema: { orSet: t.orSet() }, documentId, store: fileStore(root) });
  for (const element of elements) doc.root.orSet.add(element);
  const all = [...doc.root.orSet];
  await doc.dispose();
  return all;
}

function wrap(owner, name, around) {
  const real = owner[name];
  mock.method(owner, name, (...given) => around(real, ...given));
  syncBuiltinESMExports();
}

/** A name in `root` leads to the entry that differs from it only in case. */
function ignoreCase(root) {
  const spelled = (path) => {
    if (typeof path !== "string" || !path.startsWith(`${root}/`)) return path;
    const [name, ...rest] = path.slice(root.length + 1).split("/");
    return join(root, readdirSync(root).find((entry) => entry.toLowerCase() === name.toLowerCase()) ?? name, ...rest);
  };
  const around = (real, ...given) => real(...given.map(spelled));
  for (const name of ["mkdir", "open", "readdir", "readFile", "rename", "rm", "stat", "utimes", "writeFile"]) wrap(fs.promises, name, around);
  wrap(fs, "existsSync", around);
}

/** No rename over an open file or of its folder, and no truncation by a handle that appends. A scanner spoils every other rename. */
function beWindows() {
  const files = [];
  let renames = 0;
  wrap(fs.promises, "open", async (open, path, flags) => {
    const file = await open(path, flags);
    if (flags & constants.O_APPEND) file.truncate = () => Promise.reject(refusal("EPERM"));
    files.push({ path, file });
    return file;
  });
  wrap(fs.promises, "rename", async (rename, from, to) => {
    if (files.some(({ path, file }) => file.fd >= 0 && (path === to || path.startsWith(`${from}/`)))) throw refusal("EPERM");
    if (from.startsWith(top) && renames++ % 2 === 0) throw refusal("EBUSY");
    return rename(from, to);
  });
}

test("any two names have two folders, which every system can make", async () => {
  const root = fresh();
  ignoreCase(root);
  const long = "x".repeat(5_000);
  const names = ["Notes", "notes", "\u00e9", "e\u0301", "Протокол совещания отдела продаж за март", "文".repeat(99), long, `${long}y`, "CON", "nul.txt", "..", "a/b\\c:", "a. "];
  for (const name of names) await visit(root, name, name);
  for (const name of names) assert.deepEqual(await visit(root, name), [name]);
  for (const entry of readdirSync(root)) assert.match(entry, /^[a-z0-9-]{0,24}@[0-9a-f]{32}$/);
  assert.equal(folderName("abc"), "abc@ba7816bf8f01cfea414140de5dae2223", "stores depend on this name");
});

test("rows in the folder of another document are refused, and stay as they are", async () => {
  const root = fresh();
  await visit(root, "a", "secret");
  const [a, b] = ["a", "b"].map((name) => join(root, folderName(name)));
  renameSync(a, b);
  await assert.rejects(visit(root, "b"), { code: "WRONG_DOCUMENT", message: /holds the document "a", not "b"/ });
  renameSync(b, a);
  assert.deepEqual(await visit(root, "a"), ["secret"]);
});

for (const release of RELEASES) {
  test(`where case is ignored, a folder of ${release} goes only to the document that made it`, async () => {
    const root = placeFiles(release, fresh());
    ignoreCase(root);
    assert.deepEqual(await visit(root, "Sample"), []);
    assert.ok((await visit(root, "sample")).includes("unsent"));
  });

  test(`a folder of ${release} is upgraded under the rules of Windows`, async () => {
    beWindows();
    assert.ok((await visit(placeFiles(release, fresh()), "sample", "more")).includes("unsent"));
  });
}

test("an old folder stays where it is while an old program has it open, or if it cannot be moved", async () => {
  const root = placeFiles("acf4c4a", fresh());
  const holder = "open.elsewhere.1.nonce";
  const [closed, held] = ["closed", holder].map((name) => join(root, "sample", name));
  renameSync(closed, held);
  writeFileSync(join(held, holder), "");
  const beat = setInterval(() => utimesSync(join(held, holder), new Date(), new Date()), 20);
  await assert.rejects(visit(root, "sample"), { code: "STORAGE", message: /has it open/ }).finally(() => clearInterval(beat));
  renameSync(held, closed);
  wrap(fs.promises, "rename", (rename, from, to) => (from === join(root, "sample") ? Promise.reject(refusal("EXDEV")) : rename(from, to)));
  assert.ok((await visit(root, "sample")).includes("unsent"));
  assert.deepEqual(readdirSync(root), ["sample"]);
});

test("other files and folders with the name of a document are left alone", async () => {
  const root = fresh();
  mkdirSync(join(root, "photos/summer"), { recursive: true });
  writeFileSync(join(root, "list"), "");
  for (const name of ["photos", "list"]) await visit(root, name, "x");
  assert.deepEqual(readdirSync(root).filter((entry) => !entry.includes("@")).sort(), ["list", "photos"]);
});

test("a store folds, and recovers from a cut write, under the rules of Windows", async () => {
  const root = fresh();
  beWindows();
  const kept = await fileStore(root).open("d");
  await kept.append(row(1));
  await kept.compact(() => row(2));
  await kept.close();
  fs.appendFileSync(join(root, folderName("d"), "closed/rows"), "cut");
  const again = await fileStore(root).open("d");
  assert.deepEqual(await again.load(), [row(2)]);
  await again.close();
});

test("the write of a clone is taken back under the rules of Windows", async () => {
  const [root, clone] = [fresh(), fresh()];
  await (await fileStore(root).open("d")).close();
  // A hard link keeps the inode, as an image of the volume does.
  cpSync(root, clone, { recursive: true, filter: (path) => !path.endsWith("/id") });
  fs.linkSync(...[root, clone].map((at) => join(at, folderName("d"), "closed/id")));
  beWindows();
  const [first, second] = [await fileStore(root).open("d"), await fileStore(clone).open("d")];
  await second.load();
  await first.append(row(1));
  await assert.rejects(second.append(row(2)), /a copy of/);
  assert.deepEqual(await second.load(), [packRows([])]);
  for (const kept of [first, second]) await kept.close();
});
