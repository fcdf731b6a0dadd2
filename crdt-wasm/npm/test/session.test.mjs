// What a client may rely on: sessions that move, levels of reads, and edits that others confirm.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { connect, CrdtError, openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";

import { make, schema, sleep, until } from "./help.mjs";

const code = (code) => (error) => CrdtError.is(error) && error.code === code;
const link = (a, b, marks = {}) => {
  const links = portPair().slice(0, 2).map((port, at) => connect([a, b][at], Object.assign(port, marks)));
  return () => links.forEach((one) => one.close());
};
const soon = { within: 2_000 };

test("a client that moves sees what it has written, or is told that it is not there yet", async () => {
  const [here, there] = [make(), make()];
  const session = here.session();
  const { value, dots } = await session.edit(() => (here.root.title.set("Ada"), "saved"), soon);
  assert.deepEqual([value, dots.length], ["saved", 1]);
  const token = await session.token();
  assert.match(token, /^[\w-]{40,60}$/);

  const moved = there.session(token);
  const title = () => there.root.title.value;
  await assert.rejects(moved.read("eventual", { within: 20 }, title), (error) => {
    assert.deepEqual([error.code, error.best.value, error.best.achieved], ["NOT_YET", undefined, ["eventual"]]);
    return true;
  });
  await assert.rejects(moved.edit(() => there.root.title.set("Eve"), { within: 20 }), code("NOT_YET"));
  assert.equal(title(), undefined, "an edit that came too early was not made");

  const waiting = moved.read("eventual", soon, title);
  link(here, there);
  const answer = await waiting;
  assert.deepEqual([answer.value, answer.achieved, answer.ageMs], ["Ada", ["eventual", "session"], null]);
  // Back again, with what the client has done elsewhere.
  await moved.edit(() => there.root.title.set("Ada L."), soon);
  const back = here.session(await moved.token());
  assert.equal((await back.read("eventual", soon, () => here.root.title.value)).value, "Ada L.");
});

test("a token that Rust wrote is read, and written again byte for byte", async () => {
  // `situations/sessions.rs` of crdt-sync makes it.
  const token = "gb9as4X9xOdXcwk2tsB22LEBKCMXiwQqVa-kTo7fei9P8AIAAQ";
  const session = make().session(token);
  await assert.rejects(session.read("eventual", { within: 1 }, () => 1), code("NOT_YET"));
  assert.equal(await session.token(), token);
});

test("a token names nothing that is not stored yet", async () => {
  let store = () => {};
  const kept = await memoryStore().open("a document");
  const slow = { open: async () => ({ ...kept, id: kept.id, sole: kept.sole, load: () => kept.load(), close: () => kept.close(), compact: (fold) => kept.compact(fold), append: (rows) => new Promise((done) => (store = () => done(kept.append(rows)))) }) };
  const doc = await openDoc({ schema, documentId: "a document", store: slow });
  const session = doc.session();
  const empty = await session.token();
  let token;
  const edited = session.edit(() => doc.root.tags.add("a"), soon);
  void session.token().then((text) => (token = text));
  await sleep(50);
  assert.deepEqual([token, doc.root.tags.has("a")], [undefined, true]);
  const saving = setInterval(() => store(), 1);
  await edited;
  await sleep(0);
  assert.ok(token.length > empty.length);
  await doc.dispose();
  clearInterval(saving);
});

test("tabs of one browser share what their user has seen; others do not", async () => {
  const [tab, other, stranger] = [make(), make(), make()];
  link(tab, other, { tab: true });
  link(tab, stranger);
  const [mine, theirs] = [other.session(), stranger.session()];
  const [empty] = [await theirs.token()];
  const session = tab.session();
  await session.edit(() => tab.root.tags.add("a"), soon);
  const token = await session.token();
  await sleep(50);
  assert.deepEqual([await mine.token(), await theirs.token()], [token, empty]);
  assert.equal(await other.session().token(), token, "also a session that begins later");
});

test("waiting for a condition", async () => {
  const doc = make();
  const three = doc.until(() => doc.root.tags.size >= 3 && [...doc.root.tags], soon);
  for (const tag of ["a", "b", "c"]) doc.root.tags.add(tag);
  assert.deepEqual(await three, ["a", "b", "c"]);
  assert.equal(await doc.until(() => doc.root.tags.size, soon), 3, "at once, if it is so already");
  await assert.rejects(doc.until(() => doc.root.tags.size > 3, { within: 10 }), code("NOT_YET"));
  await assert.rejects(doc.until(() => assert.fail("mine"), soon), /mine/);
});

test("what can't be asked is refused at once", async () => {
  const doc = make();
  const read = () => doc.root.tags.size;
  await assert.rejects(doc.readAt("quorum", soon, read), code("UNAVAILABLE"));
  await assert.rejects(doc.edit(() => doc.root.tags.add("a")).acked("majority", soon), code("UNAVAILABLE"));
  for (const within of [undefined, -1, Infinity, NaN]) await assert.rejects(doc.readAt("eventual", { within }, read), code("OUT_OF_RANGE"));
  await assert.rejects(doc.readAt("eventual", soon, async () => read()), code("ASYNC_EDIT"));
  let inside;
  doc.edit(() => (inside = assert.rejects(doc.readAt("eventual", soon, read), code("ASYNC_EDIT"))) && undefined);
  await inside;
  for (const [token, why] of [["x", "BAD_BYTES"], ["Größe", "BAD_BYTES"], ["A".repeat(5_000), "TOO_LARGE"]]) assert.throws(() => doc.session(token), code(why));
  const elsewhere = await make({ documentId: "another" }).session().token();
  assert.throws(() => doc.session(elsewhere), code("WRONG_DOCUMENT"));
  assert.throws(() => make({ voters: ["me"] }), code("BAD_VALUE"));
  assert.throws(() => make({ voters: [] }), code("OUT_OF_RANGE"));
  const waits = [doc.edit(read).acked(1, soon), doc.until(() => false, soon)];
  doc.dispose();
  for (const wait of [...waits, doc.readAt("eventual", soon, read)]) await assert.rejects(wait, code("DISPOSED"));
});

test("a program does not end while it waits", () => {
  const program = `import { createDoc, t } from "crdt-wasm";
    const doc = createDoc({ schema: { tags: t.orSet() }, voters: ["${"1".repeat(32)}"] });
    const { code, best } = await doc.readAt("quorum", { within: 50 }, () => doc.root.tags.size).catch((error) => error);
    console.log(code, best.value);`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { cwd: new URL("..", import.meta.url), encoding: "utf8" });
  assert.equal(stdout, "NOT_YET 0\n", stderr);
});

test("a call ends although only its caller holds the document", () => {
  // The caller and the document held only each other, so the engine collected both.
  const program = `import { createDoc, t } from "crdt-wasm";
    createDoc({ schema: { tags: t.orSet() }, voters: ["${"1".repeat(32)}"] })
      .readAt("quorum", { within: 300 }, () => 0).catch(({ code }) => console.log(code));
    setTimeout(() => gc(), 10);`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--expose-gc", "--input-type=module", "-e", program], { cwd: new URL("..", import.meta.url), encoding: "utf8" });
  assert.equal(stdout, "NOT_YET\n", stderr);
});

test("a session does not hold on to what its edits returned", async () => {
  const session = make().session();
  const returned = await session.edit(() => ({}), soon).then(({ value }) => new WeakRef(value));
  await until(() => (gc(), returned.deref() === undefined), "it is collected", 5_000);
  await session.token();
});

// Three servers that vote, and a page that is linked with all of them.
const folder = mkdtempSync(join(tmpdir(), "crdt-voters-"));
const servers = [];
let voters;
before(async () => {
  const open = (at, options) => openDoc({ schema, documentId: "a document", store: fileStore(join(folder, String(at))), ...options });
  const once = await Promise.all([0, 1, 2].map((at) => open(at)));
  voters = once.map((doc) => doc.replicaId);
  await Promise.all(once.map((doc) => doc.dispose()));
  servers.push(...(await Promise.all([0, 1, 2].map((at) => open(at, { voters })))));
  assert.deepEqual(servers.map((doc) => doc.replicaId), voters);
  for (const [a, b] of [[0, 1], [0, 2], [1, 2]]) link(servers[a], servers[b]);
});
after(async () => {
  await Promise.all(servers.map((doc) => doc.dispose()));
  rmSync(folder, { recursive: true });
});

test("a majority confirms edits, and reads that ask it see them", async () => {
  const [page, reader] = [make({ voters }), make({ voters })];
  const cuts = servers.map((server) => link(page, server));
  const edit = page.edit(() => page.root.tags.add("order"));
  const { by } = await edit.acked("majority", soon);
  assert.ok(by.length >= 2 && by.every((id) => voters.includes(id)), String(by));
  assert.equal((await edit.acked("all", soon)).by.length, 3);

  // Somebody who hears of it by no other way than by asking.
  for (const server of servers.slice(1)) link(reader, server);
  const seen = await reader.readAt(["quorum", "committed"], soon, () => [...reader.root.tags]);
  assert.deepEqual([seen.value, seen.achieved.slice(0, 4)], [["order"], ["eventual", "session", "quorum", "committed"]]);

  // Two of three are gone: the edit stands, and nobody says that it is safe.
  cuts.slice(1).forEach((cut) => cut());
  const alone = page.edit(() => page.root.tags.add("late"));
  await assert.rejects(alone.acked("majority", { within: 300 }), (error) => {
    assert.deepEqual([error.code, error.receipt.by], ["UNKNOWN", [voters[0]]]);
    return true;
  });
  await assert.rejects(page.readAt("quorum", { within: 50 }, () => page.root.tags.size), (error) => {
    assert.deepEqual([error.code, error.best.value, error.best.achieved.includes("quorum")], ["NOT_YET", 2, false]);
    return true;
  });
  link(page, servers[1]);
  assert.equal((await alone.acked("majority", soon)).by.length, 2, "asking again finds out");
  for (const doc of [page, reader]) doc.dispose();
});

test("a page that is linked with one server reaches the voters through it", async () => {
  // The server in the middle does not vote, and knows nothing of voters.
  const [page, middle] = [make({ voters }), make()];
  for (const server of servers) link(middle, server);
  link(page, middle, { server: true });
  const { by } = await page.edit(() => page.root.tags.add("far")).acked("all", soon);
  assert.deepEqual(by.toSorted(), voters.toSorted());
  servers[1].root.tags.add("there");
  await servers[1].edit(() => {}).stored;
  const { value, achieved, ageMs } = await page.readAt(["quorum", "bounded"], { ms: 500, ...soon }, () => page.root.tags.has("there"));
  assert.ok(value && achieved.includes("quorum") && ageMs <= 500, `${value} ${achieved} ${ageMs}`);
  for (const doc of [page, middle]) doc.dispose();
});

test("the age of what is read is known, and costs no message while it is kept fresh", async () => {
  const page = make({ voters, keepFresh: 200 });
  const cuts = servers.map((server) => link(page, server));
  const size = () => page.root.tags.size;
  const { ageMs } = await page.readAt("bounded", { ms: 1_400, within: 2_000 }, size);
  assert.ok(ageMs >= 0 && ageMs <= 1_400, String(ageMs));
  await sleep(1_500);
  const { sent } = page.inspect().bytes;
  for (let reads = 0; reads < 100; reads++) await page.readAt("bounded", { ms: 1_400, within: 0 }, size);
  const spent = page.inspect().bytes.sent - sent;
  assert.ok(spent < 4_000, `${spent} bytes for 100 reads`);
  cuts[2]();
  await sleep(100);
  await assert.rejects(page.readAt("bounded", { ms: 50, within: 100 }, size), (error) => {
    assert.ok(error.code === "NOT_YET" && error.best.ageMs >= 150, `${error.code} ${error.best?.ageMs}`);
    return true;
  });
  page.dispose();
});

test("a read answers at once and again, and falls back to the weaker levels that it names", async () => {
  await servers[0].edit(() => servers[0].root.seen.add("twice")).acked("all", { within: 30_000 });
  const page = make({ voters });
  const read = () => page.root.seen.has("twice");
  const quorum = (fallback, ms) => page.readAt("quorum", { within: 10, ms, fallback }, read);
  await assert.rejects(quorum(["bounded", "linearizable"], 600_000), code("NOT_YET"));
  await assert.rejects(quorum(["bounded"]), code("OUT_OF_RANGE"));
  assert.equal((await quorum(["bounded", "eventual"], 600_000)).value, false);
  const { token } = await servers[0].readAt("eventual", soon, () => {});
  await assert.rejects(page.session(token).read("quorum", { within: 10, fallback: ["eventual"] }, read), code("NOT_YET"));

  const [atOnce, sure] = page.readTwice("bounded", { ms: 600_000, within: 30_000 }, read);
  assert.deepEqual(atOnce, { value: false, achieved: ["eventual"], ageMs: null });
  const cuts = servers.map((server) => link(page, server));
  assert.equal((await sure).value, true);
  cuts.forEach((cut) => cut());
  const { value, achieved, ageMs } = await quorum(["bounded"], 600_000);
  assert.deepEqual([value, achieved.includes("quorum")], [true, false]);
  assert.ok(ageMs > 0 && page.health().voters.ageMs > 0);
  await assert.rejects(quorum(["bounded"], 1), code("NOT_YET"));
  page.dispose();
});
