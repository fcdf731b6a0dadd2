// Documents in files: one writer at a time, whoever dies or stands still, and no more on the disk than is in them.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import fs, { constants, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { openDoc, t } from "crdt-wasm";
import { packRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { folderName } from "../dist/store/name.js";
import { sleep, until } from "./help.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
const children = new Set();
after(() => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

const schema = { tags: t.orSet(), title: t.lwwRegister() };
const open = (path, options = {}) => openDoc({ schema, documentId: "d", store: fileStore(join(folder, path)), ...options });

/** A program that opens the document, adds what it reads, a line each, and says what is stored. */
const PROGRAM = `
  import { createInterface } from "node:readline";
  import { openDoc, t } from "crdt-wasm";
  import { fileStore } from "crdt-wasm/store/file";
  const say = (text) => process.stdout.write(text + "\\n");
  try {
    const doc = await openDoc({ schema: { tags: t.orSet(), title: t.lwwRegister() }, documentId: "d", store: fileStore(process.argv[1]) });
    say("open as " + process.pid + " with " + [...doc.root.tags]);
    for await (const tag of createInterface({ input: process.stdin })) {
      await doc.edit(() => doc.root.tags.add(tag)).stored.then(() => say("stored " + tag), (error) => say(error.code + " " + tag));
    }
  } catch (error) {
    say(error.code + " " + error.message);
  }`;

/** Starts it, in a container of its own if need be: there it is process 1. */
function start(path, container) {
  const node = [process.execPath, "--input-type=module", "-e", PROGRAM, join(folder, path)];
  const [command, ...words] = container ? ["unshare", ...container, ...node] : node;
  const child = spawn(command, words, { cwd: import.meta.dirname, stdio: ["pipe", "pipe", "inherit"] });
  children.add(child);
  let out = "";
  child.stdout.on("data", (text) => (out += text));
  return {
    says: (text) => until(() => out.includes(text), `${text}; it said ${out}`),
    add: (tag) => child.stdin.write(`${tag}\n`),
    signal: (name) => child.kill(name),
    gone: new Promise((resolve) => child.on("close", resolve)),
  };
}

/** How to count processes anew, as a container does. */
const CONTAINERS = [["--pid", "--fork", "--kill-child"], ["--user", "--map-root-user", "--pid", "--fork", "--kill-child"]];
const container = CONTAINERS.find((flags) => spawnSync("unshare", [...flags, "true"]).status === 0);

test("of two containers on one volume one writes; killed, its process 1 is followed by another process 1", { skip: !container && "no unshare" }, async () => {
  const first = start("volume", container);
  await first.says("open as 1 with");
  const second = start("volume", container);
  await second.says("STORAGE ");
  await assert.rejects(open("volume"), { code: "STORAGE" });
  first.add("kept");
  await first.says("stored kept");
  first.signal("SIGKILL");
  await first.gone;
  const third = start("volume", container);
  await third.says("open as 1 with kept");
  third.add("more");
  await third.says("stored more");
  third.signal("SIGKILL");
});

test("after a process was killed its document opens at once on the same machine", async () => {
  const first = start("killed");
  await first.says("open as");
  first.signal("SIGKILL");
  await first.gone;
  const begun = performance.now();
  await (await open("killed")).dispose();
  assert.ok(performance.now() - begun < 1_500, "it did not wait for signs of life");
});

test("a process that stood still while another took over acknowledges nothing any more, and disturbs nothing", async () => {
  const first = start("still");
  await first.says("open as");
  first.add("before");
  await first.says("stored before");
  first.signal("SIGSTOP");
  const doc = await open("still");
  assert.deepEqual([...doc.root.tags], ["before"]);
  await doc.edit(() => doc.root.tags.add("of the second")).stored;
  first.signal("SIGCONT");
  first.add("of the first");
  await first.says("STORAGE of the first");
  await doc.edit(() => doc.root.tags.add("after")).stored;
  await doc.dispose();
  const again = await open("still");
  assert.deepEqual([...again.root.tags], ["after", "before", "of the second"]);
  assert.equal(Object.keys(again.inspect().seen).length, 1);
  await again.dispose();
});

test("who opens a document again waits for those who are closing it, or have given it up", async () => {
  for (let round = 0; round < 5; round++) {
    const doc = await open("again");
    doc.root.tags.add(round);
    void doc.dispose();
    const next = await open("again");
    assert.equal(next.root.tags.size, round + 1);
    void next.dispose();
    const controller = new AbortController();
    const given = open("again", { signal: controller.signal });
    await sleep(round);
    controller.abort(new Error("given up"));
    await given.then((doc) => doc.dispose(), (error) => assert.equal(error.message, "given up"));
  }
  await (await open("again")).dispose();
});

/** Bytes of all files. */
function size(path) {
  const files = readdirSync(join(folder, path), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, file) => sum + statSync(join(file.parentPath ?? file.path, file.name)).size, 0);
}

test("sessions too short to fold leave no more than the state and a bound; those without an edit write nothing", async () => {
  const text = "x".repeat(20_000);
  let most = 0;
  for (let session = 0; session < 200; session++) {
    const doc = await open("short");
    await doc.edit(() => doc.root.title.set(text + session)).stored;
    await doc.dispose();
    most = Math.max(most, size("short"));
  }
  assert.ok(most < 700_000, `${most} bytes for a state of 20,000`);
  const before = size("short");
  for (let session = 0; session < 50; session++) {
    const doc = await open("short");
    assert.equal(doc.root.title.value, `${text}199`);
    await doc.dispose();
  }
  assert.ok(size("short") <= before, `${size("short") - before} bytes more for having looked`);
});

test("a write that fails names the folder", async (context) => {
  const doc = await open("full");
  context.mock.method(fs, "write", (...given) => given.at(-1)(new Error("ENOSPC: no space left on device, write")));
  await assert.rejects(doc.edit(() => doc.root.tags.add("x")).stored, ({ message }) => message.includes(join(folder, "full")) && message.includes("ENOSPC"));
  await doc.dispose().catch(() => {});
});

test("each write waits for the disk, also during and after folding", { skip: process.platform !== "linux" }, async (context) => {
  const kept = await fileStore(join(folder, "synced")).open("d");
  const { write } = fs;
  const waits = [];
  context.mock.method(fs, "write", (fd, ...given) => {
    const flags = parseInt(readFileSync(`/proc/self/fdinfo/${fd}`, "utf8").match(/flags:\s*(\d+)/)[1], 8);
    waits.push((flags & constants.O_DSYNC) !== 0);
    return write(fd, ...given);
  });
  const rows = packRows([[Uint8Array.of(1), Uint8Array.of(2)]]);
  await kept.append(rows);
  await kept.compact((all) => all);
  await kept.append(rows);
  await kept.close();
  assert.deepEqual(waits, [true, true, true, true, true]);
});

test("folding ignores the file that a crash has left of an earlier try", async () => {
  const kept = await fileStore(join(folder, "stale")).open("d");
  const rows = packRows([[Uint8Array.of(1), Uint8Array.of(2)]]);
  await kept.load();
  await kept.append(rows);
  const data = join(folder, "stale", folderName("d"));
  writeFileSync(join(data, readdirSync(data)[0], "rows.new"), "half of a piece");
  await kept.compact((all) => all);
  assert.deepEqual(await kept.load(), [rows]);
  await kept.close();
});

test("a store that has lost saved edits at its end says so, and takes a new id", async () => {
  const damages = {
    none: (bytes) => bytes,
    half: (bytes) => bytes.subarray(0, bytes.length >> 1),
    empty: (bytes) => bytes.subarray(0, 0),
    zeros: (bytes) => bytes.fill(0),
  };
  for (const [name, damage] of Object.entries(damages)) {
    const doc = await open(`end-${name}`);
    for (let tag = 0; tag < 5; tag++) await doc.edit(() => doc.root.tags.add(tag)).stored;
    const id = doc.replicaId;
    await doc.dispose();
    const rows = join(folder, `end-${name}`, folderName("d"), "closed", "rows");
    writeFileSync(rows, damage(readFileSync(rows)));
    const again = await open(`end-${name}`);
    const notices = [];
    again.onNotice(({ kind }) => notices.push(kind));
    await sleep(0);
    const found = [notices, again.replicaId === id, again.root.tags.size === 5];
    await again.dispose();
    assert.deepEqual(found, name === "none" ? [[], true, true] : [["rolledBack"], false, false], name);
  }
});
