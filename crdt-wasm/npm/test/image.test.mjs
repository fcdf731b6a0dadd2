// An image of a volume brings back inodes and times, too. A store from one must not reuse the names of edits that others have.
import assert from "node:assert/strict";
import { appendFileSync, cpSync, linkSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { connect, createDoc, openDoc, t } from "crdt-wasm";
import { packRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { folderName } from "../dist/store/name.js";
import { portPair } from "crdt-wasm/testing";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));
let count = 0;
const fresh = () => join(folder, `${count++}`);

const plain = { tags: t.orSet() };
const withRights = { ...plain, halls: t.growMap(t.boundedCounter()) };
const open = (path, options) => openDoc({ schema: plain, documentId: "d", store: fileStore(path), ...options });
const add = (doc, tag) => doc.edit(() => doc.root.tags.add(tag)).stored;
const fileOf = (path, name) => join(path, folderName("d"), readdirSync(join(path, folderName("d")))[0], name);

async function idOf(path, options) {
  const doc = await open(path, options);
  const id = doc.replicaId;
  await doc.dispose();
  return id;
}

/** Takes an image, and returns what puts it back. A hard link keeps the inode and the birth time of the file `id`. */
function imageOf(path) {
  const [id, rows] = [fresh(), readFileSync(fileOf(path, "rows"))];
  linkSync(fileOf(path, "id"), id);
  return (to = path) => {
    rmSync(to, { recursive: true, force: true });
    mkdirSync(join(to, folderName("d"), "closed"), { recursive: true });
    linkSync(id, fileOf(to, "id"));
    writeFileSync(fileOf(to, "rows"), rows);
  };
}

/** Does to an id what a restart of the machine does. */
function restart(id) {
  for (const base of ["/dev/shm", tmpdir()]) rmSync(join(base, `crdt-wasm-${process.geteuid?.() ?? "user"}`, id), { recursive: true, force: true });
}

for (const [when, schema, meanwhile] of [
  ["while the machine runs", plain, () => {}],
  ["with bounded counters", withRights, () => {}],
  ["with a restart", plain, restart],
  ["with bounded counters and a restart", withRights, restart],
]) {
  test(`an image that is put back ${when} takes a new id, and no edit is lost`, async () => {
    const path = fresh();
    const first = await open(path, { schema });
    const id = first.replicaId;
    await add(first, "before");
    const putBack = imageOf(path);
    await add(first, "after");
    const other = createDoc({ schema, documentId: "d", initial: await first.encode() });
    await first.dispose();
    putBack();
    meanwhile(id);
    const second = await open(path, { schema });
    const now = second.replicaId;
    await add(second, "offline");
    other.merge(await second.encode());
    await second.dispose();
    assert.deepEqual([...other.root.tags], ["after", "before", "offline"]);
    assert.equal(await idOf(path, { schema }), now, "one new id is enough");
    putBack();
    assert.notEqual(await idOf(path, { schema }), id, "the image is found out each time");
  });
}

test("a fold keeps the id, and does not hide that a longer file is older", async () => {
  const path = fresh();
  const row = (n) => packRows([[Uint8Array.of(n), Uint8Array.of(n)]]);
  const session = async (use) => {
    const kept = await fileStore(path).open("d");
    await use?.(kept);
    await kept.close();
    return kept.id;
  };
  let putBack;
  const id = await session(async (kept) => {
    for (const n of [1, 2, 3]) await kept.append(row(n));
    putBack = imageOf(path);
    await kept.append(row(4));
    await kept.compact(() => row(5));
  });
  assert.deepEqual(await session(), id);
  putBack();
  assert.notDeepEqual(await session(), id);
});

test("of two clones of a volume on one machine, only one writes under the id", async () => {
  const [here, there] = [fresh(), fresh()];
  const id = await idOf(here);
  imageOf(here)(there);
  const docs = [await open(here), await open(there)];
  await add(docs[0], "original");
  await assert.rejects(add(docs[1], "clone"), { code: "STORAGE" });
  for (const doc of docs) await doc.dispose();
  const clone = await open(there);
  assert.notEqual(clone.replicaId, id);
  assert.deepEqual([...clone.root.tags], []);
  await clone.dispose();
  assert.equal(await idOf(here), id);
});

test("a vote outlasts restarts, even if a program that knows of no voters opens the store", async () => {
  const path = fresh();
  const id = await idOf(path);
  restart(id);
  assert.equal(await idOf(path, { voters: [id] }), id);
  restart(id);
  assert.equal(await idOf(path), id);
});

/** Opens the store, uses the seats of a hall, and restarts the machine. */
async function oneDay(path, use) {
  const doc = await open(path, { schema: withRights });
  try {
    return await use(doc.root.halls.get("a"), doc);
  } finally {
    const id = doc.replicaId;
    await doc.dispose();
    restart(id);
  }
}

test("rights outlast restarts: they can be sold offline, and fetched by others", async (context) => {
  const path = fresh();
  const first = await oneDay(path, (seats, doc) => (seats.increment(10), doc.replicaId));
  restart(await idOf(path));
  await oneDay(path, (seats, doc) => {
    assert.deepEqual([seats.rights, seats.tryDecrement(11), doc.status.snapshot().unsaved], [10, false, 0]);
    assert.deepEqual([seats.tryDecrement(3), seats.rights], [true, 7]);
  });
  const page = createDoc({ schema: withRights, documentId: "d" });
  context.after(() => page.dispose());
  await oneDay(path, (seats) => assert.ok(seats.grant(page.replicaId, 1)));
  await oneDay(path, async (seats, doc) => assert.ok(await doc.rights(seats, 6, { within: 100 })));
  await oneDay(path, async (seats, doc) => {
    const [[left, right], theirs] = [portPair(), page.root.halls.get("a")];
    connect(doc, left);
    connect(page, right);
    await page.until(() => theirs.value > 0, { within: 10_000 });
    assert.equal(doc.inspect().seen[doc.replicaId], undefined, "a restart alone adds nothing to the document");
    assert.ok(await page.rights(theirs, 2, { within: 10_000 }));
    assert.equal(theirs.rights, 2);
    assert.ok(theirs.grant(first, 2));
    assert.deepEqual([await page.rights(theirs, 7, { within: 10_000 }), theirs.tryDecrement(7), seats.rights], [true, true, 0]);
  });
});

test("an image that sells offline loses no sale, and stops at its share once it knows of all", async () => {
  const [path, other] = [fresh(), createDoc({ schema: withRights, documentId: "d" })];
  other.root.halls.get("a").increment(100);
  await oneDay(path, (seats) => seats.increment(10));
  const putBack = imageOf(path);
  other.merge(await oneDay(path, (seats, doc) => seats.tryDecrement(4) && doc.encode()));
  putBack();
  await oneDay(path, (seats, doc) => {
    assert.ok(seats.tryDecrement(1));
    doc.merge(other.encode());
    assert.deepEqual([seats.value, seats.rights, seats.tryDecrement(6), seats.tryDecrement(5)], [105, 5, false, true]);
  });
});

test("a write that is cut costs no rights", async () => {
  const path = fresh();
  await oneDay(path, (seats) => seats.increment(10));
  for (const meanwhile of [() => {}, restart]) {
    meanwhile(await idOf(path));
    appendFileSync(fileOf(path, "rows"), "cut");
    await oneDay(path, (seats) => assert.equal(seats.rights, 10));
  }
});

test("a store of an earlier draft that kept its id for its rights takes a new one", async () => {
  const path = fresh();
  const id = await oneDay(path, (seats, doc) => (seats.increment(10), doc.replicaId));
  writeFileSync(fileOf(path, "id"), readFileSync(fileOf(path, "id"), "utf8").replace("\n", " needed\n"));
  await oneDay(path, (seats, doc) => assert.deepEqual([seats.rights, doc.replicaId === id], [10, false]));
});

test("a copy of the folder gets none of the rights", async () => {
  const [path, copy] = [fresh(), fresh()];
  await oneDay(path, (seats) => seats.increment(10));
  cpSync(path, copy, { recursive: true });
  await oneDay(copy, (seats) => assert.deepEqual([seats.value, seats.rights, seats.tryDecrement()], [10, 0, false]));
});

test("a witness that was cleaned up comes back with the next write, and an idle opening writes no file", async () => {
  const path = fresh();
  const doc = await open(path);
  const id = doc.replicaId;
  restart(id);
  await add(doc, "kept");
  await doc.dispose();
  const written = () => ["id", "rows"].map((name) => statSync(fileOf(path, name), { bigint: true }).mtimeNs);
  const before = written();
  assert.equal(await idOf(path), id);
  assert.deepEqual(written(), before);
});
