// Documents that are kept: what survives, what is shown when, and what happens when a store fails.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { open as openFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { connect, openDoc } from "crdt-wasm";
import { memoryStore, packRows, splitRows } from "crdt-wasm/store";
import { fileStore } from "crdt-wasm/store/file";
import { portPair } from "crdt-wasm/testing";
import * as raw from "../dist/raw.js";
import { readPieces } from "../dist/store/pieces.js";
import { hex, make, schema, sleep, until } from "./help.mjs";

const folder = mkdtempSync(join(tmpdir(), "crdt-"));
after(() => rmSync(folder, { recursive: true }));
let count = 0;

const open = (store, options = {}) => openDoc({ schema, documentId: "a document", store, ...options });
/** Where the data of the one document in a folder lies when it is closed. */
const dataOf = (path) => join(path, readdirSync(path)[0], "closed");
const stores = { memory: memoryStore, file: () => fileStore(join(folder, `${count++}`)) };

for (const [name, fresh] of Object.entries(stores)) {
  test(`what is stored is there again, under the same id (${name})`, async () => {
    const store = fresh();
    const doc = await open(store);
    assert.deepEqual(doc.snapshot(), make().snapshot());
    const id = doc.replicaId;
    doc.root.cart.get("milk").quantity.increment(2);
    doc.root.tags.add("gone");
    doc.root.tags.delete("gone");
    await doc.edit(() => doc.root.price.set({ amount: 9 })).stored;
    assert.equal(doc.status.snapshot().unsaved, 0);
    doc.root.stock.increment(); // not waited for: closing does
    const bytes = hex(make({ initial: await doc.encode() }).encode());
    await doc.dispose();
    const again = await open(store);
    assert.equal(again.replicaId, id);
    assert.equal(again.status.snapshot().identity, "stored");
    assert.equal(again.status.snapshot().unacked, again.inspect().seen[id][0][1], "it is no less unsent for having been closed");
    await until(() => again.status.snapshot().storage === "saved");
    assert.equal(again.root.stock.value, 1);
    assert.equal(hex(await again.encode()), bytes);
    again.root.stock.increment();
    await again.dispose();
    const third = await open(store);
    assert.equal(third.root.stock.value, 2);
    assert.deepEqual(third.inspect().seen, { [id]: [[1, third.inspect().seen[id][0][1]]] }, "no dot was used twice, none left out");
    await third.dispose();
  });

  test(`many edits are folded into few rows, and nothing is lost by it (${name})`, async () => {
    const store = fresh();
    const kept = [];
    const watched = {
      async open(id) {
        const inner = await store.open(id);
        return { ...inner, compact: (fold) => inner.compact((rows) => (kept.push(rows.length), fold(rows))) };
      },
    };
    const doc = await open(watched);
    for (let n = 0; n < 400; n++) {
      doc.root.tags.add(n % 50);
      await doc.edit(() => doc.root.stock.increment()).stored;
      if (n % 50 === 0) doc.root.tags.delete(n % 7);
    }
    const before = hex(await doc.encode());
    await until(() => kept.length > 0, "it was folded");
    doc.root.visits.increment(3);
    await doc.dispose();
    const again = await open(store);
    assert.equal(again.root.visits.value, 3);
    assert.equal(again.root.stock.value, 400);
    again.root.visits.snapshot();
    const without = make({ initial: await again.encode() });
    assert.notEqual(hex(without.encode()), before);
    await again.dispose();
  });
}

test("nothing is shown to anybody before it is stored", async () => {
  let release;
  const inner = memoryStore();
  const slow = {
    async open(id) {
      const kept = await inner.open(id);
      return { ...kept, append: async (rows) => (await new Promise((f) => (release = f)), kept.append(rows)) };
    },
  };
  const doc = await open(slow);
  const [left, right, counts] = portPair();
  const other = make();
  const deltas = [];
  doc.onDelta((bytes) => deltas.push(bytes));
  connect(doc, left);
  connect(other, right);
  const pump = setInterval(() => release?.(), 1);
  await until(() => doc.status.snapshot().link === "synced");
  await until(() => doc.status.snapshot().storage === "saved");
  clearInterval(pump);
  await sleep(20);
  release = undefined;
  const { stored } = doc.edit(() => doc.root.stock.increment());
  const bytes = doc.encode();
  let done = "";
  void stored.then(() => (done += "stored "));
  void bytes.then(() => (done += "bytes "));
  await until(() => release !== undefined);
  await sleep(100);
  assert.equal(doc.root.stock.value, 1, "it is visible here at once");
  assert.equal(doc.status.snapshot().unsaved, 1);
  assert.equal(doc.status.snapshot().storage, "saving");
  assert.deepEqual([other.root.stock.value, deltas.length, done], [0, 0, ""]);
  assert.ok(counts.sent > 0);
  setInterval(() => release(), 1).unref();
  await until(() => other.root.stock.value === 1);
  await bytes;
  assert.equal(done, "stored bytes ");
  assert.equal(deltas.length, 1);
  other.dispose();
  await doc.dispose();
});

for (const links of [1, 2]) {
  test(`edits that arrive during a write share one row, and a crash leaves each whole (${links} links)`, async () => {
    const [ROUNDS, EDITS] = [4, 12];
    const inner = memoryStore();
    const writes = [];
    let [gate, release] = [];
    const append = (kept, rows) => (writes.push(rows.slice()), Promise.resolve(gate).then(() => kept.append(rows)));
    const doc = await open({ open: (id) => inner.open(id).then((kept) => ({ ...kept, append: (rows) => append(kept, rows) })) });
    const peers = Array.from({ length: links }, () => make());
    for (const peer of peers) {
      const [left, right] = portPair();
      connect(doc, left);
      connect(peer, right);
    }
    const [writer] = peers;
    const isSaved = () => doc.status.snapshot().storage === "saved";
    await until(() => [doc, ...peers].every((one) => one.status.snapshot().link === "synced") && isSaved());

    for (let round = 0, n = 0; round < ROUNDS; round++) {
      gate = new Promise((resolve) => (release = resolve));
      for (let left = EDITS; left > 0; left--) {
        n++;
        writer.edit(() => {
          writer.root.stock.increment();
          writer.root.title.set(n);
          writer.root.tags.add(n);
          writer.root.tags.delete(n - 1);
        });
        await until(() => doc.root.stock.value === n);
        // It is in the same batch as the arrivals.
        if (left === 3) doc.root.visits.increment();
      }
      release();
      await until(isSaved);
    }
    await Promise.all([doc, ...peers].map((one) => one.dispose()));
    const rows = writes.flatMap((write) => [...splitRows(write)]).filter(([key]) => key[0] !== 0x6d);
    assert.ok(rows.length <= (ROUNDS * EDITS) / 2, `${rows.length} rows`);

    let last;
    for (let count = 1; count <= writes.length; count++) {
      const crashed = memoryStore();
      const kept = await crashed.open("a document");
      for (const write of writes.slice(0, count)) await kept.append(write);
      const again = await open(crashed);
      last = again.snapshot();
      await again.dispose();
      if (last.stock > 0) assert.deepEqual([last.title, last.tags], [last.stock, [last.stock]], `after ${count} writes`);
    }
    assert.deepEqual([last.stock, last.visits], [ROUNDS * EDITS, ROUNDS]);
  });
}

test("a store that fails stops edits, shows nothing of what it lost, and says so", async () => {
  const inner = memoryStore();
  let full = false;
  const failing = {
    async open(id) {
      const kept = await inner.open(id);
      return { ...kept, append: async (rows) => { if (full) throw new Error("quota"); return kept.append(rows); } };
    },
  };
  const doc = await open(failing);
  const other = make();
  const [left, right] = portPair();
  connect(doc, left);
  connect(other, right);
  doc.root.stock.increment();
  await until(() => other.root.stock.value === 1);
  const notices = [];
  doc.onNotice(({ kind, cause }) => notices.push([kind, cause.message]));
  full = true;
  await assert.rejects(doc.edit(() => doc.root.stock.increment()).stored, { code: "STORAGE" });
  assert.deepEqual(notices, [["storageFailed", "quota"]]);
  assert.equal(doc.status.snapshot().storage, "failed");
  assert.throws(() => doc.root.stock.increment(), { code: "STORAGE" });
  await assert.rejects(doc.encode(), { code: "STORAGE" });
  await sleep(50);
  assert.equal(other.root.stock.value, 1);
  await doc.dispose();
  full = false;
  const again = await open(failing);
  assert.equal(again.root.stock.value, 1);
  again.root.stock.increment();
  await again.edit(() => again.root.tags.add("x")).stored;
  assert.equal(again.root.stock.value, 2);
  await again.dispose();
  other.dispose();
});

test("two documents on one store have two ids, and both find all of it later", async () => {
  const store = memoryStore();
  const docs = await Promise.all([open(store), open(store)]);
  assert.notEqual(docs[0].replicaId, docs[1].replicaId);
  const [left, right] = portPair();
  connect(docs[0], left);
  connect(docs[1], right);
  docs.forEach((doc, at) => doc.root.stock.increment(1 + at));
  await until(() => docs.every((doc) => doc.root.stock.value === 3));
  await Promise.all(docs.map((doc) => doc.dispose()));
  const again = await open(store);
  assert.equal(again.root.stock.value, 3);
  assert.ok(docs.length === 2);
  await again.dispose();
});

test("a folder is open once at a time", async () => {
  const path = join(folder, "locked");
  const doc = await open(fileStore(path));
  await assert.rejects(open(fileStore(path)), { code: "STORAGE" });
  await doc.dispose();
  assert.deepEqual(readdirSync(dataOf(path)).sort(), ["id", "name", "rows"]);
  await assert.rejects(open(fileStore("/dev/null/nowhere")), { code: "STORAGE" });
});

test("a document that is opened and a full member count each other's receipt", async () => {
  const doc = await open(fileStore(join(folder, "member")));
  const other = make();
  const [left, right] = portPair();
  connect(doc, left);
  connect(other, right);
  other.root.stock.increment();
  assert.equal(other.status.snapshot().unacked, 1);
  await until(() => other.status.snapshot().unacked === 0, "the file store has it");
  assert.equal(doc.root.stock.value, 1);
  other.dispose();
  await doc.dispose();
});

test("a write that was cut is forgotten, and damage is told", async () => {
  const path = join(folder, "cut");
  const doc = await open(fileStore(path));
  await doc.edit(() => doc.root.stock.increment(5)).stored;
  await doc.dispose();
  const rows = join(dataOf(path), "rows");
  const good = readFileSync(rows);
  const { size } = statSync(rows);
  appendFileSync(rows, good.subarray(0, 11));
  const again = await open(fileStore(path));
  assert.equal(again.root.stock.value, 5);
  await again.edit(() => again.root.stock.increment()).stored;
  await again.dispose();
  assert.ok(statSync(rows).size > size);
  const third = await open(fileStore(path));
  assert.equal(third.root.stock.value, 6, "what came after it can be read");
  await third.dispose();
  const bad = readFileSync(rows);
  bad[12] ^= 1;
  writeFileSync(rows, Buffer.concat([bad, good]));
  await assert.rejects(open(fileStore(path)), { code: "STORAGE" });
});

test("killed at any moment: what was said to be stored is there, and no dot is used twice", async () => {
  const path = join(folder, "killed");
  const program = `
    import { connect, openDoc, t } from "crdt-wasm";
    import { fileStore } from "crdt-wasm/store/file";
    const doc = await openDoc({ schema: { tags: t.orSet() }, documentId: "d", store: fileStore(${JSON.stringify(path)}) });
    for (let n = doc.root.tags.size; ; n++) {
      await doc.edit(() => doc.root.tags.add(n)).stored;
      process.stdout.write(n + "\\n");
    }`;
  let said = -1;
  for (let round = 0; round < 4; round++) {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program], { cwd: import.meta.dirname, stdio: ["ignore", "pipe", "inherit"] });
    let out = "";
    child.stdout.on("data", (text) => (out += text));
    await until(() => out.split("\n").length > 10 + 7 * round);
    child.kill("SIGKILL");
    await new Promise((resolve) => child.on("close", resolve));
    const numbers = out.split("\n").filter(Boolean).map(Number);
    assert.ok(numbers[0] >= said + 1, "goes on after the last");
    said = numbers.at(-1);
    const doc = await openDoc({ schema: { tags: schema.tags }, documentId: "d", store: fileStore(path) });
    const all = new Set(doc.root.tags);
    for (let n = 0; n <= said; n++) assert.ok(all.has(n), `${n} was said to be stored`);
    const { seen } = doc.inspect();
    assert.deepEqual(Object.values(seen), [[[1, all.size]]], "one id, one dot for each");
    await doc.dispose();
  }
});

test("opening is given up at any step, at once, and nothing stays open", async () => {
  // A store that is as slow as is wanted, at the step that is wanted.
  for (const slow of ["open", "load"]) {
    const calls = [];
    const { promise: gate, resolve: release } = Promise.withResolvers();
    const inner = memoryStore();
    const store = {
      async open(id) {
        calls.push("open");
        if (slow === "open") await gate;
        const kept = await inner.open(id);
        return {
          ...kept,
          async load() {
            calls.push("load");
            if (slow === "load") await gate;
            calls.push("loaded");
            return kept.load();
          },
          close: () => (calls.push("close"), kept.close()),
        };
      },
    };
    const controller = new AbortController();
    const opening = open(store, { signal: controller.signal });
    await sleep(1);
    controller.abort(new Error("the page was left"));
    await assert.rejects(opening, { message: "the page was left" });
    assert.ok(!calls.includes("close"), "a step that is under way is not disturbed");
    release();
    await until(() => calls.includes("close"));
    assert.deepEqual(calls, slow === "open" ? ["open", "close"] : ["open", "load", "loaded", "close"]);
    calls.length = 0;
    await assert.rejects(open(store, { signal: controller.signal }), { message: "the page was left" });
    assert.deepEqual(calls, [], "nothing is begun");
  }
});

/** A store with a document of many tags, folded as a page leaves it. */
async function large(tags) {
  const store = memoryStore();
  const doc = await open(store);
  doc.edit(() => {
    for (let n = 0; n < tags; n++) doc.root.tags.add(`a tag with the number ${n}`);
  });
  await doc.encode();
  const rows = async () => {
    const kept = await store.open("a document");
    const [all] = await kept.load();
    await kept.close();
    return Array.from(splitRows(all), ([key, row]) => [String.fromCharCode(key[0]), row.length]);
  };
  await until(async () => (await rows()).every(([key]) => key !== "r" && key !== "d"), "it was folded");
  await doc.dispose();
  return { store, rows: await rows() };
}

/** Slices end by the clock. Until the test ends, the clock runs four times as fast, so that a fast machine needs many, too. */
function hurry(context) {
  const now = performance.now.bind(performance);
  const start = now();
  performance.now = () => start + 4 * (now() - start);
  context.after(() => delete performance.now);
}

test("a large document is opened in slices, and says how far it is; all of it is there at the end", async (context) => {
  hurry(context);
  const tags = 30_000;
  const { store, rows } = await large(tags);
  assert(rows.length > 20 && rows.every(([, length]) => length < 40_000), `no long row: ${rows}`);
  const told = [];
  let turns = 0;
  const turn = () => (turns++, (timer = setImmediate(turn)));
  let timer = setImmediate(turn);
  const doc = await open(store, { onProgress: (progress) => told.push({ ...progress, turns }) });
  clearImmediate(timer);
  assert.equal(doc.root.tags.size, tags);
  const [fetched, ...read] = told;
  assert.deepEqual([fetched.phase, fetched.done, fetched.total], ["store", 0, 0]);
  assert(read.length > 4 && read.every(({ phase, total }) => phase === "merge" && total === read[0].total), JSON.stringify(read));
  assert(read.every(({ done }, at) => at === 0 || done > read[at - 1].done), "it only grows");
  assert.equal(read.at(-1).done, read[0].total);
  assert(new Set(read.slice(1).map(({ turns }) => turns)).size > 3, "others had their turn in between");
  await doc.dispose();
});

test("opening is given up between two slices: nothing stays open, and nothing of it is kept in memory", async (context) => {
  hurry(context);
  const { store } = await large(30_000);
  const calls = [];
  const watched = {
    async open(id) {
      const kept = await store.open(id);
      return { ...kept, close: () => (calls.push("close"), kept.close()) };
    },
  };
  for (let round = 0; round < 3; round++) {
    const controller = new AbortController();
    const told = [];
    const onProgress = ({ phase, done }) => {
      told.push(done);
      if (phase === "merge" && done > 0) controller.abort(new Error("the page was left"));
    };
    await assert.rejects(open(watched, { signal: controller.signal, onProgress }), { message: "the page was left" });
    await until(() => calls.length === round + 1, "it was closed");
    const { length } = told;
    await sleep(20);
    assert.equal(told.length, length, "nothing is said after that");
  }
  const wasmBytes = () => raw.initSync().memory.buffer.byteLength;
  const before = wasmBytes();
  for (let round = 0; round < 10; round++) {
    const controller = new AbortController();
    const onProgress = ({ done }) => done > 0 && controller.abort(new Error("the page was left"));
    await assert.rejects(open(watched, { signal: controller.signal, onProgress }), { message: "the page was left" });
    await until(() => calls.length === round + 4, "it was closed");
  }
  assert.equal(wasmBytes(), before);
  const doc = await open(watched);
  assert.equal(doc.root.tags.size, 30_000);
  await doc.dispose();
});

test("folding lets others have their turn, keeps what is written meanwhile, and leaves a store alone that another tab folded", async (context) => {
  hurry(context);
  const tags = 30_000;
  for (const rival of [false, true]) {
    const inner = memoryStore();
    let [turns, loads, compacted, reading, rows] = [0, 0, 0, undefined, 0];
    const kept = await inner.open("a document");
    const store = {
      open: async () => ({
        ...kept,
        async load() {
          if (loads++ > 0) reading = turns;
          return kept.load();
        },
        async compact(fold) {
          compacted = turns;
          // Another tab has put other rows in place of these.
          if (rival) {
            const [all] = await kept.load();
            const its = ([key]) => key[0] === 0x72 || key[0] === 0x64;
            const renamed = Array.from(splitRows(all), (row) => (its(row) ? [Uint8Array.of(...row[0], 9), row[1]] : row));
            await kept.compact(() => packRows(renamed));
          }
          await kept.compact((all) => {
            const next = fold(all);
            assert.equal(next === all, rival);
            return next;
          });
          rows = Array.from(splitRows((await kept.load())[0]), ([key]) => String.fromCharCode(key[0]));
        },
        close: async () => {},
      }),
    };
    const doc = await open(store);
    doc.edit(() => {
      for (let n = 0; n < tags; n++) doc.root.tags.add(`a tag with the number ${n}`);
    });
    await doc.encode();
    const turn = () => {
      turns++;
      // While it is folded.
      if (reading !== undefined && turns === reading + 2) doc.root.title.set("written meanwhile");
      timer = setImmediate(turn);
    };
    let timer = setImmediate(turn);
    await until(() => compacted > 0 && rows.length > 0, "it was folded");
    clearImmediate(timer);
    assert(compacted - reading > 3, `${compacted - reading} turns`);
    if (!rival) assert(rows.includes("s") && rows.includes("r"), `what came meanwhile stays as it is: ${rows.join("")}`);
    await doc.dispose();
    const again = await open(store);
    assert.deepEqual([again.root.tags.size, again.root.title.value], [tags, "written meanwhile"]);
    await again.dispose();
  }
});

test("a small document folds from its state: the store says the same before and after, also for rows of another tab", async () => {
  const [inner, server, [left, right]] = [memoryStore(), make(), portPair()];
  const stateOf = async (rows) => {
    const copy = await open({ open: async () => ({ sole: false, load: async () => [rows], append: async () => {}, compact: async () => {}, close: async () => {} }) });
    const bytes = hex(await copy.encode());
    await copy.dispose();
    return bytes;
  };
  const tab = await open(inner);
  let [doc, folded] = [];
  const kept = await inner.open("a document");
  // This edit is not stored yet when the fold begins.
  const load = () => (doc?.root.stock.increment(), kept.load());
  const compact = (fold) => kept.compact((before) => (folded = [before, fold(before)])[1]);
  doc = await open({ open: async () => ({ ...kept, load, compact }) });
  // What the tab merges is stored as a delta, like the arrivals below. The document never hears of it.
  const other = make();
  other.root.tags.add("of another tab");
  tab.merge(other.encode());
  await tab.dispose();
  connect(doc, Object.assign(left, { server: true }));
  connect(server, right);
  for (let round = 0; !folded; round++) {
    server.root.title.set(`${round} ${"y".repeat(20_000)}`);
    await until(() => doc.root.title.value === server.root.title.value);
    await doc.edit(() => doc.root.visits.increment()).stored;
  }
  const kinds = folded.map((rows) => Array.from(splitRows(rows), ([key]) => String.fromCharCode(key[0])).filter((kind) => kind === "d").length);
  assert(kinds[0] > 10 && kinds[1] < kinds[0] / 2, `deltas before and after: ${kinds}`);
  assert.equal(await stateOf(folded[1]), await stateOf(folded[0]));
  assert.deepEqual([doc.root.stock.value > 0, doc.root.tags.size], [true, 0]);
  await Promise.all([doc, server, other].map((one) => one.dispose()));
});

// The page froze: it waited for the end of a write that had never begun.
for (const method of ["append", "load", "compact"]) {
  test(`a store whose ${method} throws instead of rejecting has failed`, async () => {
    const kept = await memoryStore().open("a document");
    const doc = await open({ open: async () => kept });
    kept[method] = () => {
      throw new Error("at once");
    };
    doc.root.title.set("x".repeat(100_000));
    for (const tag of "abc") doc.root.tags.add(tag.repeat(100_000));
    await until(() => doc.status.snapshot().storage === "failed");
    await doc.dispose();
  });
}

const fail = () => assert.fail("broken");
const BROKEN_LINKS = {
  "a port that cannot send or close": { ordered: true, send: fail, open: () => fail },
  "a port that cannot close": { ordered: true, send() {}, open() {} },
  "a hub that cannot stop": { start: () => fail },
};
for (const [name, broken] of Object.entries(BROKEN_LINKS)) {
  test(`${name} keeps no edit from the store`, async () => {
    const store = memoryStore();
    const doc = await open(store, { links: [broken] });
    const id = doc.replicaId;
    await doc.edit(() => doc.root.stock.increment()).stored;
    doc.root.stock.increment();
    await doc.dispose();
    const again = await open(store);
    assert.deepEqual([again.root.stock.value, again.replicaId], [2, id]);
    await again.dispose();
  });
}

test("a store that cannot confirm an id does not keep a link from syncing", async () => {
  const [kept, server, [left, right]] = [await memoryStore().open("a document"), make(), portPair()];
  let calls = 0;
  const doc = await open({ open: async () => ({ ...kept, earlier: ["1".repeat(32)], confirm: () => (calls++, fail()) }) });
  connect(doc, Object.assign(left, { server: true }));
  connect(server, right);
  await until(() => calls > 0);
  assert.equal(doc.status.snapshot().link, "synced");
  await Promise.all([doc.dispose(), server.dispose()]);
});

test("damage in the middle of a store is told, and what was read before it is let go", async () => {
  const { store } = await large(10_000);
  const calls = [];
  const damaged = {
    async open(id) {
      const kept = await store.open(id);
      return {
        ...kept,
        load: async () => [...(await kept.load()), packRows([[Uint8Array.of(0x73, 1), Uint8Array.of(1, 2)]])],
        close: () => (calls.push("close"), kept.close()),
      };
    },
  };
  await assert.rejects(open(damaged), { code: "BAD_BYTES" });
  assert.deepEqual(calls, ["close"]);
});

test("a signal that comes after a document was opened leaves it alone; a throwing link closes what was opened", async () => {
  const store = memoryStore();
  const controller = new AbortController();
  const doc = await open(store, { signal: controller.signal });
  controller.abort();
  doc.root.stock.increment();
  await doc.dispose();
  const broken = { start() { throw new Error("no such medium"); } };
  await assert.rejects(open(store, { links: [broken], signal: new AbortController().signal }), { message: "no such medium" });
  const again = await open(store);
  assert.equal(again.root.stock.value, 1);
  await again.dispose();
});

/** Links two documents until both have the same. */
async function sync(one, other) {
  const [left, right] = portPair();
  const links = [connect(one, left), connect(other, right)];
  await until(async () => hex(await one.encode()) === hex(await other.encode()), "both have the same");
  for (const link of links) link.close();
}

for (const [how, putBack] of Object.entries({
  "after it was removed": (backup, path) => (rmSync(path, { recursive: true }), cpSync(backup, path, { recursive: true })),
  "over the present one": (backup, path) => cpSync(backup, path, { recursive: true }),
})) {
  test(`a folder that is put back from a backup (${how}) takes a new id, and no edit is lost`, async () => {
    const [path, backup] = [join(folder, `${count++}`), join(folder, `${count++}`)];
    const other = make();
    const edit = async (tag) => {
      const doc = await open(fileStore(path));
      await doc.edit(() => doc.root.tags.add(tag)).stored;
      return doc;
    };
    const first = await edit("before");
    const id = first.replicaId;
    await first.dispose();
    cpSync(path, backup, { recursive: true });
    const second = await edit("after");
    assert.equal(second.replicaId, id);
    await sync(second, other);
    await second.dispose();
    putBack(backup, path);
    const third = await edit("offline");
    assert.notEqual(third.replicaId, id);
    await sync(third, other);
    assert.deepEqual([...third.root.tags], ["after", "before", "offline"]);
    const now = third.replicaId;
    await third.dispose();
    const last = await open(fileStore(path));
    assert.equal(last.replicaId, now, "one new id is enough");
    await last.dispose();
    other.dispose();
  });
}

test("a copy of an open document that is put back beside the present one is told, and neither is touched", async () => {
  const [path, backup] = [join(folder, `${count++}`), join(folder, `${count++}`)];
  const doc = await open(fileStore(path));
  await doc.edit(() => doc.root.tags.add("before")).stored;
  cpSync(path, backup, { recursive: true });
  await doc.edit(() => doc.root.tags.add("after")).stored;
  await doc.dispose();
  cpSync(backup, path, { recursive: true });
  const data = join(path, readdirSync(path)[0]);
  const [present, copy] = readdirSync(data).sort();
  await assert.rejects(open(fileStore(path)), ({ code, message }) => code === "STORAGE" && message.includes(data) && message.includes(copy));
  rmSync(join(data, copy), { recursive: true });
  assert.equal(present, "closed");
  const again = await open(fileStore(path));
  assert.deepEqual([...again.root.tags], ["after", "before"]);
  await again.dispose();
});

test("two copies of a folder that are used at once write under two ids, and no edit is lost", async () => {
  const [here, there] = [join(folder, "original"), join(folder, "copy")];
  const doc = await open(fileStore(here));
  await doc.edit(() => doc.root.stock.increment(5)).stored;
  const id = doc.replicaId;
  await doc.dispose();
  cpSync(here, there, { recursive: true });
  const docs = [await open(fileStore(here)), await open(fileStore(there))];
  assert.equal(docs[0].replicaId, id);
  assert.notEqual(docs[1].replicaId, id);
  const notices = [];
  for (const doc of docs) doc.onNotice((notice) => notices.push(notice));
  await docs[0].edit(() => docs[0].root.tags.add("original")).stored;
  await docs[1].edit(() => docs[1].root.tags.add("copy")).stored;
  await sync(...docs);
  for (const doc of docs) assert.deepEqual([[...doc.root.tags], doc.root.stock.value], [["copy", "original"], 5]);
  assert.deepEqual(notices, []);
  for (const doc of docs) await doc.dispose();
});

/** The file of a closed document with three short rows, and a way to see what a store makes of other bytes in it. */
async function threeRows() {
  const path = join(folder, `${count++}`);
  const store = fileStore(path);
  const first = await store.open("d");
  for (let n = 1; n <= 3; n++) await first.append(packRows([[Uint8Array.of(n), Uint8Array.of(n)]]));
  await first.close();
  const rows = join(dataOf(path), "rows");
  const read = async (bytes) => {
    writeFileSync(rows, bytes);
    const kept = await store.open("d");
    const keys = (await kept.load()).flatMap((piece) => Array.from(splitRows(piece), ([key]) => key[0]));
    await kept.close();
    return { keys, isSame: hex(kept.id) === hex(first.id) };
  };
  return { path, rows, good: readFileSync(rows), read };
}

test("a bit that turned in a file of rows is told, with the folder's name, and the file stays as it is", async () => {
  const { path, rows, good, read } = await threeRows();
  const piece = (good.length - 24) / 3;
  assert.equal(piece, 12 + 4 + 2 * 5);
  const file = await openFile(rows, "r+");
  for (let bit = 0; bit < 3 * piece * 8; bit++) {
    const at = bit >> 3;
    await file.write(Uint8Array.of(good[at] ^ (1 << (bit & 7))), 0, 1, at);
    await assert.rejects(readPieces(file, path), { code: "STORAGE" }, `bit ${bit}`);
    await file.write(good, at, 1, at);
  }
  await file.close();
  const bad = Buffer.from(good);
  for (let at = 0; at < 3 * piece; at += 11) {
    bad[at] ^= 0x40;
    await assert.rejects(read(bad), ({ code, message }) => code === "STORAGE" && message.includes(path), `byte ${at}`);
    assert.deepEqual(readFileSync(rows), bad);
    bad[at] ^= 0x40;
  }
  assert.deepEqual(await read(good), { keys: [1, 2, 3], isSame: true });
});

test("a write that was cut anywhere is forgotten, and what it may have said is said under a new id", async () => {
  const { good, read } = await threeRows();
  const piece = (good.length - 24) / 3;
  for (let end = 2 * piece + 1; end < 3 * piece; end += 4) {
    // What did not reach the disk is missing, or is there as zeros. Its head is too short to be there in part.
    for (const zeros of end < 2 * piece + 12 ? [0] : [0, 3 * piece - end, 4096]) {
      const cut = Buffer.concat([good.subarray(0, end), Buffer.alloc(zeros)]);
      assert.deepEqual(await read(cut), { keys: [1, 2], isSame: false }, `${end} bytes and ${zeros} zeros`);
    }
  }
  const zeros = Buffer.concat([good.subarray(0, 2 * piece), Buffer.alloc(100)]);
  assert.deepEqual(await read(zeros), { keys: [1, 2], isSame: false });
});
