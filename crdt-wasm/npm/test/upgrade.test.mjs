// A `fileStore` of an earlier release is upgraded at its opening, and nothing that happens meanwhile loses an edit.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { openDoc, t } from "crdt-wasm";
import { fileStore } from "crdt-wasm/store/file";

import { folderName } from "../dist/store/name.js";
import { fixture, placeFiles } from "./releases/fixtures.mjs";
import { dataOf, documentId, schemaOf } from "./releases/sample.mjs";

const FLAT = "b7c24c6";
const root = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(root, { recursive: true }));

const expected = fixture(FLAT, "files");
const fresh = () => placeFiles(FLAT, mkdtempSync(join(root, "store-")));
const at = (folder, name = "") => join(folder, documentId, name);
const moved = (folder, name = "") => join(folder, folderName(documentId), name);
const open = (folder) => openDoc({ schema: schemaOf(t, Object.keys(expected.data)), documentId, store: fileStore(folder) });
const rows = readFileSync(at(fresh(), "rows"));

async function opensWhole(folder, why) {
  const doc = await open(folder);
  const found = [dataOf(doc), doc.root.boundedCounter.rights];
  await doc.dispose();
  assert.deepEqual(found, [expected.data, expected.rights], why);
}

function interrupted(folder, fault, step) {
  const { stdout, signal } = spawnSync(process.execPath, [join(import.meta.dirname, "releases/interrupted.mjs"), folder, fault, step], { encoding: "utf8" });
  const steps = stdout.split("\n");
  return { end: steps.pop() || signal, steps };
}

for (const [what, fault, end] of [["a kill", "kill", "SIGKILL"], ["a full disk", "full", "failed"]]) {
  test(`${what} at any step of the upgrade loses nothing`, async () => {
    const { steps } = interrupted(fresh(), fault, Infinity);
    assert.ok(steps.length >= 20, steps.join());
    for (const [step, name] of steps.entries()) {
      const [folder, why] = [fresh(), `step ${step}, ${name}`];
      assert.equal(interrupted(folder, fault, step).end, end, why);
      assert.deepEqual(readFileSync([at, moved].map((place) => place(folder, "rows")).find(existsSync)), rows, why);
      await opensWhole(folder, why);
      assert.deepEqual(readFileSync(moved(folder, "original/rows")), rows, why);
      assert.ok(!existsSync(at(folder)) && !existsSync(moved(folder, "id")), why);
    }
  });
}

test("the original stays in place if its copy does not read back", async () => {
  const folder = fresh();
  assert.equal(interrupted(folder, "lie", 0).end, "failed");
  await opensWhole(folder);
});

test("of several who upgrade at once, each has all data, one after the other", async () => {
  const folder = fresh();
  const tries = await Promise.allSettled([0, 1, 2, 3].map(() => opensWhole(folder)));
  for (const { reason } of tries) if (reason) assert.match(reason.message, /has it open/);
  await opensWhole(folder);
  assert.deepEqual(readdirSync(moved(folder)).sort(), ["closed", "original"]);
});

test("a folder that the older version has open is left alone, and the lock of a dead process is ignored", async () => {
  const folder = fresh();
  writeFileSync(at(folder, "lock"), `${process.ppid} nonce`);
  await assert.rejects(open(folder), { code: "STORAGE", message: /open with an older version/ });
  assert.deepEqual(readdirSync(at(folder)).sort(), ["id", "lock", "rows"]);
  // In a new container, this process has the id of the one that was killed.
  for (const pid of [999_999_999, process.pid]) {
    const [left, before] = [fresh(), Date.now() / 1_000 - process.uptime() - 1];
    writeFileSync(at(left, "lock"), `${pid} nonce`);
    utimesSync(at(left, "lock"), before, before);
    await opensWhole(left);
  }
});

test("a last write that was cut is left out", async () => {
  for (const tail of [rows.subarray(0, 5), rows.subarray(0, 40), Buffer.alloc(64), Buffer.concat([rows.subarray(0, 40), Buffer.alloc(rows.length)])]) {
    const folder = fresh();
    appendFileSync(at(folder, "rows"), tail);
    await opensWhole(folder);
  }
});

test("damage is refused and left as it is, and a damaged length costs nothing", async () => {
  const folder = fresh();
  for (const damaged of [rows.with(50, rows[50] ^ 1), Buffer.from(rows).fill(0x7f, 0, 8), Buffer.from(rows).fill(0x7f, 0, 16)]) {
    writeFileSync(at(folder, "rows"), damaged);
    await assert.rejects(open(folder), { code: "STORAGE", message: /damaged at byte 0/ });
    assert.deepEqual(readdirSync(at(folder)).sort(), ["id", "rows"]);
  }
  writeFileSync(at(folder, "rows"), rows.with(3, 1));
  await opensWhole(folder);
});

test("a flat backup that is copied over an upgraded folder adds its edits, and takes none away", async () => {
  const folder = fresh();
  writeFileSync(at(folder, "rows"), rows.subarray(0, 8 + rows.readUInt32LE(0)));
  const doc = await open(folder);
  assert.ok(!doc.root.orSet.has("unsent"));
  await doc.edit(() => doc.root.orSet.add("later")).stored;
  await doc.dispose();
  const again = await open(placeFiles(FLAT, folder));
  assert.ok(again.root.orSet.has("unsent") && again.root.orSet.has("later"));
  await again.dispose();
  assert.equal(readdirSync(moved(folder), { recursive: true }).filter((name) => /^(original|joined.*)\/rows$/.test(name)).length, 2, "both originals are kept");
});

for (const [release, isBeside] of [["acf4c4a", false], ["acf4c4a", true], [FLAT, true]]) {
  const skip = Boolean(process.env.SHORT) && isBeside;
  test(`a kill at any step loses nothing of a folder of ${release}${isBeside ? ", or of the present one beside it" : ""}`, { skip }, async () => {
    const { data, rights } = fixture(release, "files");
    const schema = { ...schemaOf(t, Object.keys(data)), later: t.ewFlag() };
    let step = 0;
    for (let end; end !== "opened"; step++) {
      const folder = mkdtempSync(join(root, "store-"));
      const options = { schema, documentId, store: fileStore(folder) };
      if (isBeside) {
        const present = await openDoc(options);
        present.root.later.enable();
        await present.dispose();
      }
      ({ end } = interrupted(placeFiles(release, folder), "kill", step));
      assert.notEqual(end, "failed");
      const doc = await openDoc(options);
      const found = [dataOf(doc), doc.root.boundedCounter.rights, readdirSync(folder)];
      await doc.dispose();
      assert.deepEqual(found, [{ ...data, later: isBeside }, isBeside ? 0 : rights, [folderName(documentId)]], `step ${step}`);
    }
    assert.ok(step >= 10, `${step} steps`);
  });
}
