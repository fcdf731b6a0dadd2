// The emergency procedures of the relay's manual, each from a fresh default store.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, chmodSync, chownSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, statfsSync, statSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { t } from "crdt-wasm";

import { sleep, until } from "../wait.mjs";
import { API, makeApi, startApi } from "./http.mjs";
import { client, draw, leave, link, LONG, operated, peersOf, synced } from "./operator.mjs";

const EMBEDDED = { embedded: true };
const put = async (relay, name, value) => (await relay.patch(name, { file: "lwwRegister" }, [{ op: "set", path: ["file"], value }])).status;
const noise = (bytes) => randomBytes(bytes).toString("base64");

function done({ status, stdout, stderr }) {
  assert.equal(status, 0, stderr);
  return stdout;
}

test("a store has its reserve from the first edit on", async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  await relay.count("small");
  assert.equal(statSync(relay.file("data/documents.sqlite.reserve")).size, 8 << 20);
});

/** A relay with its data on a small disk, and a function that fills that. Without the right to mount, there is none. */
async function onSmallDisk(context, settings) {
  const mounted = [];
  // This comes before the relay's own hook, which removes the folder.
  context.after(() => mounted.forEach((folder) => spawnSync("umount", ["-l", folder])));
  const relay = await makeApi(context, settings, EMBEDDED);
  const data = relay.file("data");
  mkdirSync(data);
  if (spawnSync("mount", ["-t", "tmpfs", "-o", "size=32m", "tmpfs", data]).status !== 0) return {};
  mounted.push(data);
  const fill = () => assert.throws(() => appendFileSync(`${data}/other.log`, Buffer.alloc(32 << 20)), { code: "ENOSPC" });
  return { relay, fill };
}

test("a compaction that nobody has asked for leaves the last room to edits", async (context) => {
  const { relay } = await onSmallDisk(context, API);
  if (!relay) return context.skip("no tmpfs can be mounted");
  await relay.start();
  const { doc } = relay.client("album", { photos: t.lwwMap() });
  for (let at = 0; at < 40; at++) await doc.edit(() => doc.root.photos.set(`photo ${at}`, noise(75_000))).acked("majority", LONG);
  const { bavail, bsize } = statfsSync(relay.file("data"));
  writeFileSync(relay.file("data/other.log"), Buffer.alloc(bavail * bsize - (2 << 20)));

  // A document is compacted when it closes, as when it falls asleep.
  await relay.kill("SIGTERM");
  await relay.start();
  assert.equal(await put(relay, "note", "hello"), 200);
  assert.equal(Object.keys((await relay.get("album")).data.photos).length, 40);
});

test("a full disk stops no read, listing or backup, and edits go on once there is room", async (context) => {
  const { relay, fill } = await onSmallDisk(context, `${API}[versions]\n`);
  if (!relay) return context.skip("no tmpfs can be mounted");
  const schema = { tickets: t.red(t.lwwMap()), title: t.text() };
  const fresh = ["first read", "second read", "third read"];
  relay.env.TMPDIR = relay.file("data");
  await relay.start();
  const { doc: author } = relay.client("plan", schema);
  author.root.title.insert(0, "Monday");
  assert.equal(await draw(author), 1);
  await relay.call("POST", "documents/plan/versions", { body: JSON.stringify({ name: "first" }) });
  for (const name of fresh) await put(relay, name, name);
  await relay.kill("SIGTERM");
  await relay.start();
  await synced(author);

  async function readAll() {
    for (const name of fresh) assert.equal((await relay.get(name)).data?.file, name);
    assert.deepEqual((await relay.names()).toSorted(), [...fresh, "plan"].toSorted());
    assert.equal((await relay.get("missing")).status, 404);
    assert.ok((await relay.call("GET", "documents/plan/versions")).versions.some(({ name }) => name === "first"));
    const { doc } = relay.client("plan", schema);
    await doc.until(() => String(doc.root.title) === "Monday" && doc.root.tickets.size === 1, LONG);
    const { status, headers, bytes } = await relay.call("GET", "backup");
    assert.deepEqual([status, headers.get("documents-written")], [200, "4"]);
    assert.equal(await put(relay, fresh[0], "refused"), 503);
    assert.equal((await relay.get(fresh[0])).data.file, fresh[0]);
    return { doc, bytes };
  }
  // No write has failed yet, so a read is the first to meet the full disk.
  fill();
  await readAll();
  await relay.kill();
  fill();
  done(relay.documents("backup", relay.file("by command")));
  await relay.start();
  const { doc: visitor, bytes } = await readAll();
  author.root.title.insert(6, "!");
  await sleep(300);
  assert.equal((await relay.get("plan")).data.title, "Monday", "nobody sees an edit that is not stored");

  rmSync(relay.file("data/other.log"));
  assert.equal(await put(relay, fresh[1], "written"), 200, "at the first attempt");
  await visitor.until(() => String(visitor.root.title) === "Monday!", LONG);
  assert.deepEqual([await draw(visitor), await draw(author)], [2, 3]);
  await relay.restart();
  assert.equal((await relay.get("plan")).data.title, "Monday!");
  writeFileSync(relay.file("download"), bytes);
  assert.match(done(relay.documents("restore", relay.file("download"))), /4 are there already/);
});

const SERVICE = 65_534;
const filesIn = (folder) => [folder, ...readdirSync(folder).map((name) => `${folder}/${name}`)];

test("other users can read neither the data folder, nor a backup or an export", async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  await relay.count("a");
  done(relay.documents("backup", relay.file("backup")));
  done(relay.documents("export", "a", relay.file("export")));
  const files = [...filesIn(relay.file("data")), relay.file("backup"), relay.file("export")];
  assert.ok(files.length > 8);
  assert.deepEqual(files.filter((file) => statSync(file).mode & 0o077), []);
});

test("a backup overwrites no file, and one that was cut short is named as the trouble", async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  const backup = relay.file("backup");
  await relay.count("a");
  done(relay.documents("backup", backup));
  assert.match(relay.documents("backup", backup).stderr, /backup already exists.*choose another name/);
  truncateSync(backup, statSync(backup).size / 2);
  for (const more of [[], ["a", "--as", "b"], ["--deletions"]]) {
    const { status, stderr } = relay.documents("restore", backup, ...more);
    assert.deepEqual([status, /this backup is cut short/.test(stderr), /rebuild/.test(stderr)], [1, true, false], stderr);
  }
});

test("what root makes for a data folder belongs to the owner of that", { skip: process.getuid() !== 0 }, async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  const [data, backup] = [relay.file("data"), relay.file("backup")];
  await relay.count("a");
  chownSync(data, SERVICE, SERVICE);
  done(relay.documents("backup", backup));
  assert.equal(statSync(backup).uid, SERVICE);
  await relay.kill();

  // The service owns the folder, or the one above it. Or it is in the group of a volume.
  for (const [folder, uid] of [[data, SERVICE], [relay.file(""), SERVICE], [data, 0]]) {
    rmSync(data, { recursive: true });
    mkdirSync(folder, { recursive: true });
    chownSync(folder, uid, SERVICE);
    chmodSync(folder, 0o770);
    done(relay.documents("restore", backup));
    done(relay.command("--id", relay.config));
    await relay.start();
    assert.equal((await relay.count("a")).status, 200);
    await relay.kill();
    const isUsable = (about) => (about.uid === SERVICE || (about.gid === SERVICE && (about.mode & 0o060) === 0o060)) && !(about.mode & 0o007);
    assert.ok(filesIn(data).length > 7);
    assert.deepEqual(filesIn(data).filter((file) => !isUsable(statSync(file))), []);
  }
});

test("neither a command nor a start writes through a link in the data folder", async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  const [foreign, missing, backup] = ["foreign", "missing", "backup"].map(relay.file);
  await relay.count("a");
  await relay.kill("SIGTERM");
  done(relay.documents("backup", backup));
  writeFileSync(foreign, "not the relay's");
  const about = () => [readFileSync(foreign, "utf8").slice(0, 100), statSync(foreign).uid, statSync(foreign).mode, existsSync(missing)];
  const before = about();
  symlinkSync(foreign, relay.file("data/export.sha256"));
  done(relay.documents("export", "a", relay.file("data/export")));
  if (process.getuid() === 0) for (const file of filesIn(relay.file("data"))) chownSync(file, SERVICE, SERVICE);
  for (const target of [missing, foreign]) {
    for (const name of ["lock", "reserve", "marker"].map((suffix) => relay.file(`data/documents.sqlite.${suffix}`))) {
      rmSync(name, { force: true });
      symlinkSync(target, name);
    }
    for (const words of [["drop-copy", "a"], ["restore", backup], ["check"]]) relay.documents(...words);
    assert.deepEqual(about(), before);
  }
  await relay.start();
  assert.equal((await relay.count("a")).status, 200);
  assert.deepEqual(about(), before);
});

test("a full disk is freed by HTTP and by command, again and again", async (context) => {
  const { relay, fill } = await onSmallDisk(context, `document_idle_seconds = 1\n${API}`);
  if (!relay) return context.skip("no tmpfs can be mounted");
  await relay.start();
  for (const name of ["kept", "a", "b", "c", "d", "e", "f", "g"]) assert.equal(await put(relay, name, noise(300_000)), 200);
  await relay.kill("SIGTERM");
  await relay.start();

  async function overflow() {
    fill();
    let status = 200;
    for (let round = 0; status === 200 && round < 50; round++) status = await put(relay, "more", noise(300_000));
    assert.equal(status, 503);
    fill();
  }
  for (const name of ["a", "b"]) {
    await overflow();
    assert.equal((await relay.delete(name)).status, 204, name);
  }
  await overflow();
  done(relay.documents("drop-copy", "c"));
  await overflow();
  done(relay.documents("delete-for-good", "f"));

  await relay.kill();
  fill();
  assert.match(done(relay.documents("list")), /kept/);
  done(relay.documents("drop-copy", "d"));
  fill();
  done(relay.documents("delete-for-good", "g"));
  fill();
  await relay.start();
  assert.equal((await relay.delete("e")).status, 204, "at a relay that started on a full disk");
  assert.equal((await relay.count("small")).status, 200);
  assert.equal((await relay.get("kept")).data.file.length, 400_000);
  assert.match(done(relay.documents("check")), / 0 damaged/);
});

const READER = `import sqlite3, sys
store = sqlite3.connect(sys.argv[1], isolation_level=None)
store.execute("begin")
print(store.execute("select count(*) from heads").fetchall(), flush=True)
sys.stdin.read()`;

const WITH_READER = { skip: spawnSync("python3", ["-c", "import sqlite3"]).status !== 0 };
const holders = (relay) => readdirSync(relay.file("data")).filter((name) => /sqlite(-wal)?$/.test(name) && readFileSync(relay.file(`data/${name}`)).includes("diagnosis"));

/** Reads the store as a backup does, until the returned function is called. */
async function startReader(context, relay) {
  const reader = spawn("python3", ["-c", READER, relay.file("data/documents.sqlite")], { stdio: ["pipe", "pipe", "inherit"] });
  context.after(() => reader.kill());
  await once(reader.stdout, "data");
  return () => (reader.stdin.end(), once(reader, "exit"));
}

test("a deletion beside a long read succeeds only once the text has left the files", WITH_READER, async (context) => {
  const relay = await startApi(context, API, EMBEDDED);
  await put(relay, "patient", "diagnosis ".repeat(500));
  const endRead = await startReader(context, relay);
  assert.equal((await relay.delete("patient")).status, 503);
  assert.notDeepEqual(holders(relay), []);
  await endRead();
  assert.equal((await relay.delete("patient")).status, 204);
  assert.deepEqual(holders(relay), []);
});

test("a peer finishes a deletion that a long read has held up", WITH_READER, async (context) => {
  const relays = await Promise.all([0, 1].map(() => makeApi(context, API, EMBEDDED)));
  for (const relay of relays) relay.configure(peersOf(relays));
  await Promise.all(relays.map((relay) => relay.start()));
  const [relay, peer] = relays;
  await until(async () => (await put(relay, "patient", "diagnosis ".repeat(500))) === 200);
  await until(() => /patient/.test(peer.documents("list").stdout));
  const endRead = await startReader(context, peer);
  assert.equal((await relay.delete("patient")).status, 204);
  await until(() => !/patient/.test(peer.documents("list").stdout));
  // The first attempt gives up after five seconds.
  await sleep(5_500);
  assert.notDeepEqual(holders(peer), []);
  await endRead();
  await until(() => holders(peer).length === 0);
});

test("commits go on in a new folder, also in documents whose first one came after the backup", async () => {
  const relay = await operated();
  await relay.start();
  const docs = ["in the backup", "made later"].map((name) => client([], name));
  link(docs[0], relay);
  docs[0].root.notes.add("no commit yet");
  await synced(docs[0]);
  relay.command("documents", "backup", relay.backup);
  link(docs[1], relay);
  for (const doc of docs) assert.equal(await draw(doc), 1);

  for (const backup of [relay.backup, `${relay.backup}-of-the-restored`]) {
    const before = relay.id();
    if (backup !== relay.backup) relay.command("documents", "backup", backup);
    await relay.loseDisk();
    relay.command("documents", "restore", backup);
    await relay.start();
    for (const doc of docs) {
      doc.reconnect();
      const other = client(relay, doc.documentId);
      await other.until(() => other.root.tickets.size === 1, LONG);
    }
    assert.notEqual(relay.id(), before, "the old id may be that of a running voter");
  }
  for (const doc of docs) assert.deepEqual([await draw(doc), await draw(client(relay, doc.documentId))], [2, 3]);
  leave();
});

test("one document comes back under another name, beside the running original", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`, EMBEDDED);
  const [schema, backup] = [{ tickets: t.red(t.lwwMap()), title: t.text() }, relay.file("backup")];
  const { doc } = relay.client("plan", schema);
  doc.root.title.insert(0, "Monday");
  assert.equal(await draw(doc), 1);
  assert.equal((await relay.call("POST", "documents/plan/versions", { body: JSON.stringify({ name: "first" }) })).status, 200);
  done(relay.documents("backup", backup));
  doc.root.title.delete(0, 6);
  await synced(doc);

  done(relay.documents("restore", backup, "plan", "--as", "old plan"));
  assert.deepEqual((await relay.names()).toSorted(), ["old plan", "plan"]);
  assert.deepEqual([(await relay.get("old plan")).data.title, (await relay.get("plan")).data.title ?? ""], ["Monday", ""]);
  assert.ok((await relay.call("GET", "documents/old%20plan/versions")).versions.some(({ name }) => name === "first"));
  const { doc: copy } = relay.client("old plan", schema);
  assert.deepEqual([await draw(copy), await draw(copy), await draw(doc)], [2, 3, 2]);

  await relay.delete("gone");
  for (const [words, why] of [
    [["plan", "--as", "old plan"], /already/],
    [["plan", "--as", "gone"], /deleted for good/],
    [["plan", "--as", "plan"], /name of its own/],
    [["plan", "--as", ""], /name of its own/],
    [["missing", "--as", "new"], /no document `missing`/],
    [["--as", "new"], /usage/],
  ]) {
    const { status, stderr } = relay.documents("restore", backup, ...words);
    assert.notEqual(status, 0);
    assert.match(stderr, why);
  }
});
