// Documents that talk: over message ports, paths that lose and reorder, and hubs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { MessageChannel, Worker } from "node:worker_threads";

import { connect, createDoc, openPresence, t } from "crdt-wasm";
import { broadcast, messagePort, webSocket } from "crdt-wasm/connect";
import { portPair } from "crdt-wasm/testing";
import { hex, make, sleep, until } from "./help.mjs";

const same = (...docs) => new Set(docs.map((doc) => hex(doc.encode()))).size === 1;

test("two documents on a message channel become equal byte for byte, and stay so", async () => {
  const [a, b] = [make(), make()];
  a.root.cart.get("milk").quantity.increment(2);
  b.root.price.set(1);
  const { port1, port2 } = new MessageChannel();
  const [left, right] = [connect(a, messagePort(port1)), connect(b, messagePort(port2))];
  await until(() => left.status.snapshot().state === "synced" && right.status.snapshot().state === "synced");
  assert.deepEqual(left.status.snapshot().peers, [b.replicaId]);
  assert.ok(same(a, b));
  const heard = [];
  b.onChange(({ changes, origin, local }) => heard.push([changes[0].path.join("."), origin, local]));
  a.root.stock.increment();
  await until(() => b.root.stock.value === 1);
  assert.deepEqual(heard, [["stock", right, false]]);
  for (let n = 0; n < 100; n++) {
    a.root.tags.add(n);
    b.root.tags.delete(n - 1);
    b.root.cart.get(`k${n % 3}`).note.set(n);
  }
  await until(() => same(a, b));
  assert.equal(a.status.snapshot().link, "synced");
  left.close();
  await until(() => right.status.snapshot().state === "closed");
  a.root.stock.increment();
  await sleep(30);
  assert.equal(b.root.stock.value, 1);
  assert.ok(a.status.snapshot().unacked > 100, "another document in memory is no lasting replica");
  assert.equal(a.status.snapshot().link, "offline");
  a.dispose();
  b.dispose();
});

test("who asked a server for an id and got none is told so, once for each link, and goes on under its own", async () => {
  const [tab, server] = [make(), make()];
  const notices = [];
  tab.onNotice(({ kind }) => notices.push(kind));
  const id = tab.replicaId;
  for (let link = 1; link <= 2; link++) {
    const [left, right] = portPair();
    // It says that it is one that lasts, and has nothing to lend.
    const ends = [connect(tab, Object.assign(left, { server: true })), connect(server, right)];
    await until(() => notices.length >= link, "it is told");
    await sleep(20);
    assert.deepEqual(notices, Array(link).fill("notLent"));
    for (const end of ends) end.close();
  }
  assert.deepEqual([tab.status.snapshot().identity, tab.replicaId], ["ephemeral", id]);
  tab.root.stock.increment();
  assert.equal(tab.root.stock.value, 1);
  tab.dispose();
  server.dispose();
});

const PUSH = 2;

test("frames that arrive in one turn are told at once together, and before what is done after them", async () => {
  const { seam } = await import("../dist/ffi/wasm.js");
  const [a, b] = [make(), make()];
  const [left, right] = portPair();
  // Holds frames back, to hand them on in one turn.
  let [held, deliver] = [undefined, undefined];
  const gate = {
    ...right,
    open(receive) {
      deliver = receive;
      return right.open((frame) => (held ? held.push(frame) : receive(frame)));
    },
  };
  connect(a, left);
  const link = connect(b, gate);
  await until(() => link.status.snapshot().state === "synced");
  // Each edit is sent at once.
  a.onDelta(() => {});
  const heard = [];
  b.onChange(({ local, origin, changes }) => {
    const from = origin === link ? "the link" : origin;
    heard.push({ from: local ? "here" : from, by: changes.reduce((sum, { by }) => sum + by, 0) });
  });
  const calls = { link_receive: 0, poll: 0 };
  const originals = Object.keys(calls).map((name) => [name, seam[name]]);
  for (const [name, call] of originals) {
    seam[name] = (...given) => {
      calls[name]++;
      return call(...given);
    };
  }
  try {
    for (const [round, edits] of [20, 3].entries()) {
      held = [];
      for (let edit = 0; edit < edits; edit++) {
        a.root.stock.increment();
        // Other frames may come in between.
        await until(() => held.filter(([, kind]) => kind === PUSH).length > edit);
      }
      Object.assign(calls, { link_receive: 0, poll: 0 });
      for (const frame of held) deliver(frame);
      assert.deepEqual(calls, { link_receive: held.length, poll: 0 });
      if (round === 0) {
        await null;
        assert.equal(calls.poll, 1, `one for ${held.length} frames`);
        assert.deepEqual(heard.splice(0), [{ from: "the link", by: edits }]);
      } else {
        b.root.stock.increment();
        assert.deepEqual(heard, [{ from: "the link", by: edits }, { from: "here", by: 1 }]);
      }
    }
  } finally {
    for (const [name, call] of originals) seam[name] = call;
  }
  assert.equal(b.root.stock.value, 24);
  a.dispose();
  b.dispose();
});

test("edits made apart meet when the link comes back", async () => {
  const [a, b] = [make(), make()];
  const link = () => {
    const [left, right] = portPair();
    return [connect(a, left), connect(b, right)];
  };
  const first = link();
  a.root.stock.increment();
  await until(() => b.root.stock.value === 1);
  first.forEach((end) => end.close());
  a.root.price.set("a");
  b.root.price.set("b");
  b.root.stock.increment();
  link();
  await until(() => same(a, b));
  assert.equal(a.root.price.conflict, true);
  assert.equal(a.root.stock.value, 2);
  a.dispose();
  b.dispose();
});

for (const seed of [1, 2, 3]) {
  test(`a path that loses a third, repeats and reorders loses no edit (seed ${seed})`, async () => {
    const [a, b] = [make(), make()];
    const [left, right, counts] = portPair({ lossy: { loss: 0.33, repeat: 0.2, delayMs: 20, seed } });
    connect(a, left);
    connect(b, right);
    for (let n = 0; n < 60; n++) {
      a.root.tags.add(n);
      b.root.stock.increment();
      if (n % 4 === 0) b.root.tags.delete(n - 8);
      await sleep(2);
    }
    // A lost frame can cost a whole repair, and the next one may be 10 seconds away. It has taken 24 seconds.
    await until(() => same(a, b), "both are equal", 180_000);
    assert.equal(a.root.stock.value, 60);
    assert.ok(counts.lost > 10, `${counts.lost} of ${counts.sent} frames were lost`);
    a.dispose();
    b.dispose();
  });
}

test("a link in the middle carries edits onward, and not back to where they came from", async () => {
  const docs = [make(), make(), make()];
  const [a, b, c] = docs;
  const counts = [];
  for (const [left, right] of [[a, b], [b, c]]) {
    const [one, two, count] = portPair();
    counts.push(count);
    connect(left, one);
    connect(right, two);
  }
  a.root.stock.increment();
  await until(() => c.root.stock.value === 1);
  await until(() => [a, b, c].every((doc) => doc.status.snapshot().link === "synced"));
  await sleep(300);
  const before = counts.map(({ sent }) => sent);
  const bytes = docs.map((doc) => doc.inspect().bytes.sent);
  a.root.tags.add("x".repeat(500));
  await until(() => c.root.tags.size === 1);
  await sleep(300);
  const grown = docs.map((doc, at) => doc.inspect().bytes.sent - bytes[at]);
  assert.ok(grown[1] < 1000, `the one in the middle sent the element once, not back: ${grown}`);
  assert.ok(grown[2] < 300, `the last one sent it to nobody: ${grown}`);
  assert.ok(counts.every(({ sent }, at) => sent > before[at]));
  docs.forEach((doc) => doc.dispose());
});

test("another document at the other end is refused, and nothing of it gets in", async () => {
  const a = make();
  const b = createDoc({ schema: { stock: t.pnCounter() }, documentId: "another" });
  b.root.stock.increment();
  const [left, right] = portPair();
  const [one, two] = [connect(a, left), connect(b, right)];
  await until(() => [one, two].some((link) => link.status.snapshot().state === "refused"));
  const { cause } = [one, two].map((link) => link.status.snapshot()).find(({ state }) => state === "refused");
  assert.equal(cause.code, "WRONG_DOCUMENT");
  await until(() => [one, two].every((link) => ["refused", "closed"].includes(link.status.snapshot().state)));
  assert.equal(a.root.stock.value, 0);
  a.dispose();
  b.dispose();
});

test("frames that are none are dropped, with a notice", async () => {
  const a = make();
  const notices = [];
  a.onNotice(({ kind }) => notices.push(kind));
  let receive;
  connect(a, { ordered: true, send() {}, open: (f) => ((receive = f), () => {}) });
  receive(new Uint8Array([1, 2, 3]));
  receive(new Uint8Array());
  await null;
  assert.ok(notices.includes("badFrame"));
  a.root.stock.increment();
  assert.equal(a.root.stock.value, 1);
  a.dispose();
});

test("documents on one broadcast channel find each other, late ones too", async () => {
  const docs = [make(), make()];
  docs.forEach((doc, at) => {
    connect(doc, broadcast());
    doc.root.tags.add(at);
  });
  await until(() => same(...docs) && docs[0].root.tags.size === 2);
  docs[0].root.stock.increment();
  const late = make();
  late.root.tags.add("late");
  const link = connect(late, broadcast());
  await until(() => same(...docs, late) && late.root.tags.size === 3);
  await until(() => link.status.snapshot().state === "synced");
  assert.equal(link.status.snapshot().peers.length, 2);
  docs[1].dispose();
  await until(() => link.status.snapshot().peers.length === 1);
  late.root.stock.increment();
  await until(() => docs[0].root.stock.value === 2);
  for (const doc of [...docs, late]) doc.dispose();
});

/** A port that says how much it has to send, and keeps it until it is told. */
function slowPort(other) {
  const sent = [];
  let close = () => {};
  return {
    ordered: true,
    sent,
    get buffered() {
      return sent.reduce((sum, frame) => sum + frame.length, 0);
    },
    send: (frame) => sent.push(frame),
    open: (receive) => (close = other.open(receive)),
    drain(count = sent.length) {
      for (const frame of sent.splice(0, count)) other.send(frame);
    },
  };
}

test("a port with a megabyte to send gets no more until it is down to a quarter, and all arrives in the end", async () => {
  const [a, b] = [make(), make()];
  const [left, right] = portPair();
  const slow = slowPort(left);
  const [here] = [connect(a, slow), connect(b, right)];
  await until(() => (slow.drain(), here.status.snapshot().state === "synced"));
  let most = 0;
  for (let n = 0; n < 80; n++) {
    a.root.tags.add(`${n}`.padEnd(100_000, "x"));
    await sleep(8);
    most = Math.max(most, slow.buffered);
  }
  assert.ok(most > 1 << 20 && most < 1.3 * (1 << 20), `${most} bytes`);
  // A little less is not enough to go on.
  while (slow.buffered > 700_000) slow.drain(1);
  const left_ = slow.buffered;
  await sleep(100);
  assert.equal(slow.buffered, left_);
  await until(() => {
    slow.drain();
    return same(a, b);
  });
  assert.equal(b.root.tags.size, 80);
  for (const doc of [a, b]) doc.dispose();
});

test("frames are as short as the path wants them", async () => {
  const [a, b] = [make(), make()];
  for (let n = 0; n < 3_000; n++) a.root.tags.add(`element ${n}`);
  const [left, right] = portPair();
  let longest = 0;
  const short = { ...left, frameMax: 5_000, send: (frame) => ((longest = Math.max(longest, frame.length)), left.send(frame)) };
  connect(a, short);
  connect(b, right);
  await until(() => same(a, b));
  a.edit(() => {
    for (let n = 0; n < 3_000; n++) a.root.tags.delete(`element ${n}`);
  });
  await until(() => same(a, b));
  assert.ok(longest > 2_000 && longest <= 5_000, `${longest} bytes`);
  for (const doc of [a, b]) doc.dispose();
});

/** A socket as far as the client looks at it. */
function fakeSockets() {
  const sockets = [];
  const open = () => {
    const socket = { bufferedAmount: 0, sent: [], closed: false, send: (data) => socket.sent.push(data), close: () => (socket.closed = true) };
    sockets.push(socket);
    return socket;
  };
  return { sockets, open };
}

test("a socket that is silent is doubted after 45 seconds and given up after 10 more; what was too long is sent in less", async (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const { sockets, open } = fakeSockets();
  const frames = [];
  const stop = webSocket("ws://nowhere", { open }).start("d", { status() {}, port: (port) => (frames.push(port.frameMax), (sockets.at(-1).port = port).open(() => {})) });
  // In steps, as a timer that is set in a tick begins at its end.
  let now = 0;
  context.mock.method(performance, "now", () => now);
  const pass = (seconds) => {
    for (let ms = 0; ms < 1000 * seconds; ms += 100) {
      now += 100;
      context.mock.timers.tick(100);
    }
  };
  const next = async () => {
    // Whatever the pause is.
    for (let n = 0; n < 600 && sockets.at(-1).closed; n++) pass(0.1);
    await sockets.at(-1).onopen();
    return sockets.at(-1);
  };
  const first = await next();
  pass(44);
  first.onmessage({ data: new ArrayBuffer(1) });
  pass(54.8);
  assert.equal(first.closed, false);
  pass(0.4);
  assert.equal(first.closed, true);
  const second = await next();
  assert.notEqual(second, first);
  pass(46);
  second.onmessage({ data: new ArrayBuffer(1) });
  pass(46);
  assert.equal(second.closed, false, "it answered");
  second.onmessage({ data: new ArrayBuffer(1) });
  second.port.send(new Uint8Array(100 << 10));
  pass(140);
  assert.equal(second.closed, false, "a slow line may take a hundred seconds for what was sent");
  pass(20);
  assert.equal(second.closed, true);
  await next();
  for (let times = 0; times < 6; times++) {
    const socket = sockets.at(-1);
    socket.closed = true;
    socket.onclose({ code: 1009 });
    await next();
  }
  assert.deepEqual(frames, [32, 32, 32, 8, 4, 4, 4, 4, 4].map((kib) => kib * 1024));
  stop();
});

test("a connection that fails is tried again soon, whatever the runtime says of it", async (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const ways = {
    // Browsers, Node and the package ws.
    "an error, and that it was closed": [(socket) => (socket.onerror({}), socket.onclose({ code: 1006 })), 0],
    "that it was closed": [(socket) => socket.onclose({ code: 1006 }), 0],
    // Some runtimes, where nobody listens at the other end.
    "an error alone": [(socket) => socket.onerror({ message: "refused" }), 100],
    nothing: [() => {}, 15_000],
  };
  for (const [said, [fail, lateMs]] of Object.entries(ways)) {
    const { sockets, open } = fakeSockets();
    const states = [];
    const stop = webSocket("ws://nowhere", { open }).start("d", { status: (status) => states.push(status), port() {} });
    fail(sockets[0]);
    for (let ms = 0; ms < lateMs + 400 && sockets.length === 1; ms += 10) context.mock.timers.tick(10);
    assert.equal(sockets.length, 2, `${said}: it was tried again`);
    assert.ok(sockets[0].closed && states.some(({ state, cause }) => state === "offline" && cause instanceof Error), said);
    sockets[0].onerror({});
    stop();
  }
  const { sockets, open } = fakeSockets();
  const states = [];
  webSocket("ws://nowhere", { open }).start("d", { status: (status) => states.push(status), port() {} });
  sockets[0].onerror({});
  sockets[0].onclose({ code: 4001 });
  assert.equal(states.at(-1).cause.code, "UNAUTHORIZED", "what is said after an error counts");
});

test("a real port that refuses is tried again soon, and is reached once it listens", () => {
  assert.equal(execFileSync(process.execPath, [join(import.meta.dirname, "refused.mjs")], { encoding: "utf8", timeout: 90_000 }), "crdt.v1");
});

test("what the platform lacks is an error at the call, which says what to use", () => {
  const program = (body) => `
    for (const name of ["WebSocket", "BroadcastChannel", "indexedDB"]) delete globalThis[name];
    const { openDoc, t } = await import(${JSON.stringify(import.meta.resolve("crdt-wasm"))});
    const { broadcast, webSocket } = await import(${JSON.stringify(import.meta.resolve("crdt-wasm/connect"))});
    const { indexedDb } = await import(${JSON.stringify(import.meta.resolve("crdt-wasm/store"))});
    const told = async (f) => { try { return await f(); } catch (error) { return error.code + " " + error.message; } };
    ${body}`;
  const run = (body) => execFileSync(process.execPath, ["--input-type=module", "-e", program(body)], { encoding: "utf8" });
  const lines = run(`
    console.log(await told(() => webSocket("ws://nowhere")));
    console.log(await told(() => broadcast()));
    console.log(await told(() => openDoc({ schema: { n: t.pnCounter() }, documentId: "d", store: indexedDb() })));`).trim().split("\n");
  assert.deepEqual(lines.map((line) => line.split(" ")[0]), ["PLATFORM", "PLATFORM", "PLATFORM"]);
  assert.match(lines[0], /pass \{ open/);
  assert.match(lines[2], /fileStore/);
});

test("a page on a channel leaves nothing behind that listens, and says once that it is here", async (context) => {
  const listeners = new Map();
  globalThis.addEventListener = (type, f) => listeners.set(f, type);
  globalThis.removeEventListener = (type, f) => listeners.delete(f);
  context.after(() => {
    delete globalThis.addEventListener;
    delete globalThis.removeEventListener;
  });
  const fire = (type) => [...listeners].forEach(([f, of]) => of === type && f());
  const heard = [];
  const ear = new BroadcastChannel("crdt:one page");
  ear.onmessage = ({ data }) => heard.push(data.kind);
  const stop = broadcast().start("one page", { port() {}, status() {} });
  fire("pageshow");
  await until(() => heard.length > 0);
  await sleep(20);
  assert.deepEqual(heard, ["here"], "the first showing is no return");
  fire("pagehide");
  fire("pageshow");
  await until(() => heard.length === 3);
  assert.deepEqual(heard.slice(1), ["gone", "here"]);
  stop();
  assert.deepEqual([...listeners.values()], []);
  ear.close();
});

test("a link ends with the block that it was made in", () => {
  const doc = make();
  const link = connect(doc, portPair()[0]);
  link[Symbol.dispose ?? "close"]();
  assert.equal(link.status.snapshot().state, "closed");
  doc.dispose();
});

test("a worker holds a document, and the page has a replica of it", async () => {
  const worker = new Worker(
    `import { connect, createDoc, t } from "crdt-wasm";
     import { messagePort } from "crdt-wasm/connect";
     import { parentPort } from "node:worker_threads";
     const doc = createDoc({ schema: { stock: t.pnCounter() }, documentId: "shared" });
     parentPort.once("message", (port) => connect(doc, messagePort(port)));
     doc.subscribe(() => { if (doc.root.stock.value === 1) doc.root.stock.increment(41); });`,
    { eval: true, type: "module", execArgv: ["--input-type=module"] },
  );
  const doc = createDoc({ schema: { stock: t.pnCounter() }, documentId: "shared" });
  const { port1, port2 } = new MessageChannel();
  worker.postMessage(port2, [port2]);
  const link = connect(doc, messagePort(port1));
  doc.root.stock.increment();
  await until(() => doc.root.stock.value === 42);
  await worker.terminate();
  await until(() => link.status.snapshot().state === "closed");
  doc.dispose();
});

test("presence reaches all that are linked in any way, and goes when its owner does", async () => {
  const docs = [make(), make(), make()];
  const links = [];
  for (const [left, right] of [[0, 1], [1, 2]]) {
    const [one, two] = portPair();
    links.push(connect(docs[left], one), connect(docs[right], two));
  }
  const all = docs.map((doc) => openPresence(doc, { timeoutMs: 300 }));
  all[0].set({ name: "Ann", at: [1, 2] });
  all[2].set({ name: "Bob" });
  const seen = (at) => all[at].snapshot().map(({ state }) => state.name).sort().join();
  await until(() => seen(2) === "Ann" && seen(0) === "Bob" && seen(1) === "Ann,Bob");
  assert.equal(all[2].snapshot()[0].replica, docs[0].replicaId);
  const before = all[2].snapshot();
  await sleep(500);
  assert.equal(all[2].snapshot(), before, "kept by its heartbeats, and the same object");
  all[0].set({ name: "Anna" });
  await until(() => seen(2) === "Anna");
  all[0].close();
  await until(() => seen(1) === "Bob" && seen(2) === "");
  links.forEach((link) => link.close());
  await until(() => seen(1) === "", "who is cut off is gone after a while");
  assert.throws(() => all[1].set("x".repeat(256 << 10)), { code: "TOO_LARGE" });
  assert.ok(docs[0].encode().length < 60, "nothing of it is in the document");
  all.forEach((presence) => presence.close());
  docs.forEach((doc) => doc.dispose());
});

for (const ordered of [true, false]) {
  test(`an edit of 10 kB arrives in one step, also after many small ones, ${ordered ? "on a stream" : "in datagrams"}`, async () => {
    const [a, b] = [make(), make()];
    const inbox = [];
    const [left, right] = portPair();
    connect(a, { ...left, ordered });
    const link = connect(b, { ...right, ordered, open: (receive) => right.open((frame) => inbox.push(() => receive(frame))) });
    // It looks after each frame.
    const sizes = new Set();
    const deliverUntil = (holds) => until(() => {
      for (const deliver of inbox.splice(0)) {
        deliver();
        sizes.add(b.root.tags.size);
      }
      return holds();
    }, String(holds), 5_000);
    await deliverUntil(() => link.status.snapshot().state === "synced");
    const words = (count) => Array.from({ length: count }, () => crypto.randomUUID());
    for (const word of words(400)) a.root.seen.add(word);
    a.edit(() => words(270).forEach((word) => a.root.tags.add(word)));
    await deliverUntil(() => b.root.tags.size === 270);
    assert.deepEqual([...sizes], [0, 270]);
    for (const doc of [a, b]) doc.dispose();
  });
}

test("nothing is reported of where others edit until a field keeps what it has read", async () => {
  const [a, b] = [make(), make()];
  portPair().slice(0, 2).forEach((port, at) => connect([a, b][at], port));
  const { core } = b.inside;
  let batches = 0;
  core.batches.push = (batch) => (batches++, Array.prototype.push.call(core.batches, batch));
  const arrives = async (count) => {
    a.root.stock.increment();
    await until(() => b.root.stock.value === count);
  };
  await arrives(1);
  await arrives(2);
  assert.equal(batches, 0);
  assert.equal(b.snapshot().stock, 2);
  await arrives(3);
  assert.deepEqual([b.snapshot().stock, batches], [3, 1]);
  for (const doc of [a, b]) doc.dispose();
});

test("a listener that subscribes during the first snapshot hears of later edits", async () => {
  const [a, b] = [make(), make()];
  const inbox = [];
  const [left, right] = portPair();
  connect(a, left);
  const link = connect(b, { ...right, open: (receive) => right.open((frame) => inbox.push(() => receive(frame))) });
  let [batches, isSubscribed] = [0, false];
  link.status.subscribe(() => {
    if (!isSubscribed) b.onChange(() => batches++);
    isSubscribed = true;
  });
  // The first snapshot takes in the frame that changes the status.
  await until(() => inbox.length > 0);
  inbox.splice(0).forEach((deliver) => deliver());
  assert.equal(isSubscribed, false);
  b.root.stock.snapshot();
  assert.equal(isSubscribed, true);
  b.root.stock.increment();
  assert.equal(batches, 1);
  for (const doc of [a, b]) doc.dispose();
});
