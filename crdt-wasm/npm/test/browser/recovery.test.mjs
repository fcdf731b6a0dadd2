// What a client does when the relay freezes, is away, closes a link, or refuses its edits for good.
import assert from "node:assert/strict";
import { test } from "node:test";

import { copyOf, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import WebSocket from "ws";

import { guide } from "../manual.mjs";
import { sleep, until } from "../wait.mjs";
import { API, sign, SIGNED, startApi } from "./http.mjs";

const schema = { body: t.text() };
const status = (of) => of.status.snapshot();
const is = (of, state) => until(() => status(of).server === state, `it is ${state}`);

/** Stops the clock. The result lets so many seconds pass. */
function stopClock(context) {
  let now = performance.now();
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => now);
  return (seconds) => {
    for (let ms = 0; ms < 1_000 * seconds; ms += 100) {
      now += 100;
      context.mock.timers.tick(100);
    }
  };
}

/** A hub on sockets whose server the test plays. */
function played(context, protocol) {
  const line = { sockets: [] };
  const open = () => line.sockets[line.sockets.push({ protocol, sent: [], send(data) { this.sent.push(data); }, close() { this.isClosed = true; } }) - 1];
  const host = { status: (told) => (line.status = told), port: (port) => (line.port = port) };
  context.after((line.stop = webSocket("ws://unused", { open, share: Boolean(protocol) }).start("d", host)));
  return line;
}

test("an edit moves on from a frozen relay, on a shared socket and on a plain one, and readers are not cut", async (context) => {
  const [frozen, next] = await Promise.all([0, 1].map(() => startApi(context, SIGNED)));
  const enter = (documentId, relayOf, share, access) => {
    const [doc, sockets] = [createDoc({ schema, documentId }), []];
    context.after(() => doc.dispose());
    const open = (_, protocols) => sockets[sockets.push(new WebSocket(relayOf(sockets.length).url, protocols)) - 1];
    doc.connect(webSocket("ws://balancer", { open, share, token: sign({ all: true }, access) }));
    return { doc, sockets };
  };
  const writers = [true, false].map((share) => enter(`moves ${share}`, (count) => (count === 0 ? frozen : next), share));
  await is(enter("read", () => next).doc, "synced");
  const readers = [true, false].map((share) => enter("read", () => next, share, "read"));
  await Promise.all([...writers, ...readers].map(({ doc }) => is(doc, "synced")));
  frozen.pause();
  for (const { doc } of [...writers, ...readers]) doc.root.body.update("typed");
  await Promise.all(writers.map(({ doc }) => is(doc, "synced")));
  assert.deepEqual([...writers, ...readers].map(({ sockets }) => sockets.length), [2, 2, 1, 1]);
});

test("a plain socket that owes an acknowledgement gets the time of the slowest line, and no more", (context) => {
  const pass = stopClock(context);
  for (const [sentKib, heardKib, seconds] of [[0, 0, 13], [20, 0, 33], [0, 32, 45]]) {
    const line = played(context);
    const [socket] = line.sockets;
    socket.onopen();
    let isWaiting = false;
    line.port.onWatch(() => isWaiting);
    // What was acknowledged counts no more.
    line.port.send(new Uint8Array(1 << 20));
    pass(6);
    socket.onmessage({ data: new ArrayBuffer(heardKib << 10) });
    line.port.send(new Uint8Array(sentKib << 10));
    isWaiting = true;
    pass(seconds - 0.5);
    assert.ok(!socket.isClosed, `open before ${seconds} s`);
    pass(1);
    assert.ok(socket.isClosed, `closed after ${seconds} s`);
  }
});

test("a shared socket lasts while a piece comes every eight seconds, and is given up 13 seconds after the last", (context) => {
  const [pass, line] = [stopClock(context), played(context, "crdt.mux.v1")];
  const [socket] = line.sockets;
  socket.onopen();
  const part = new Uint8Array(8 << 10);
  part.set([129, 1]);
  for (let pieces = 0; pieces < 20; pieces++) {
    pass(8);
    socket.onmessage({ data: part.buffer });
    line.port.send(new Uint8Array(30));
  }
  pass(12.5);
  assert.ok(!socket.isClosed);
  pass(1);
  assert.ok(socket.isClosed);
});

test("a shared socket is pinged again while an edit is unacknowledged", (context) => {
  const [pass, line] = [stopClock(context), played(context, "crdt.mux.v1")];
  const [socket] = line.sockets;
  socket.onopen();
  line.port.onWatch(() => true);
  pass(4);
  socket.onmessage({ data: Uint8Array.of(135, 0, 0, 0, 0).buffer });
  assert.ok(!socket.isClosed);
  pass(20);
  assert.ok(socket.isClosed);
});

test("in a long outage, attempts are spread over five seconds; a client that is over a limit waits longer", (context) => {
  const pass = stopClock(context);
  for (const [code, reason, longestMs] of [[1006, "", 5_000], [1011, "the store failed", 5_000], [1013, "moved", 5_000], [1013, "too many connections", 30_000]]) {
    const [line, pauses] = [played(context), []];
    for (let attempt = 0; attempt < 70; attempt++) {
      line.sockets[attempt].onclose({ code, reason });
      pauses.push(line.status.retryMs);
      while (line.sockets.length === attempt + 1) pass(0.1);
    }
    line.stop();
    const [least, most] = [Math.min, Math.max].map((of) => of(...pauses.slice(10)));
    assert.ok(least < longestMs / 2 && most > longestMs / 2 && most <= longestMs, `${code} ${reason}: ${least} to ${most} ms`);
  }
});

test("the reason of a close stands in the status until the relay is reached again", async (context) => {
  const relay = await startApi(context, "limits.address.sockets_max = 1\n");
  const options = { open: (...given) => new WebSocket(...given), share: true };
  const [one, other] = ["one", "other"].map((documentId) => createDoc({ schema, documentId }));
  context.after(() => [one, other].forEach((doc) => doc.dispose()));
  one.connect(webSocket(relay.url, options));
  await is(one, "synced");
  other.connect(webSocket(relay.url, options));
  await until(() => status(other).reason);
  other.reconnect();
  assert.equal(status(other).server, "connecting");
  assert.match(status(other).reason, /too many connections/);
  one.dispose();
  await is(other, "synced");
  assert.ok(!("reason" in status(other)));
});

test("a deleted document is told from a wrong token, and is not dialled again", async (context) => {
  const relay = await startApi(context, API + SIGNED);
  let asked = 0;
  const docs = [true, false].map((share) => relay.client("gone", schema, { share, token: () => (asked++, sign({ all: true })) }).doc);
  await Promise.all(docs.map((doc) => is(doc, "synced")));
  await relay.delete("gone");
  let wrong = 0;
  const stranger = relay.client("kept", schema, { token: () => (wrong++, "wrong") }).doc;
  await Promise.all([...docs, stranger].map((doc) => is(doc, "refused")));
  assert.deepEqual([...docs, stranger].map((doc) => status(doc).deleted), [true, true, undefined]);
  assert.match(status(stranger).reason, /token/);
  const before = asked;
  await until(() => wrong > 1);
  await sleep(1_000);
  assert.equal(asked, before);
});

test("deleted documents, open or closed, leave the others synced, and their edits are kept", async (context) => {
  const relay = await startApi(context);
  const documents = await openDocuments({ store: memoryStore(), server: webSocket(relay.url) });
  context.after(() => documents.dispose());
  documents.pause();
  const gone = [..."abcdef"];
  for (const documentId of [...gone, "z"]) {
    const handle = await documents.open({ schema, documentId });
    handle.doc.root.body.update("typed");
    if (documentId !== "a") await handle.close();
    if (documentId !== "z") await relay.delete(documentId);
  }
  documents.resume();
  await is(documents, "synced");
  assert.deepEqual([status(documents).deleted, status(documents).unsent], [gone, gone]);
  await documents.whenSynced();
  await assert.rejects((await documents.open({ schema, documentId: "a" })).whenSynced(), { code: "UNAUTHORIZED", message: /deleted/ });
  assert.deepEqual(await documents.logout(), { done: false, unsent: gone });
  for (const documentId of gone) await documents.delete(documentId, { discard: true });
  assert.ok(!("deleted" in status(documents)));
});

test("the manual's recipe exports and discards edits that are refused for good", async (context) => {
  const [, recipe] = guide("documents.md").match(/```javascript\n([^]*?)```/);
  const rescue = new (async () => {}).constructor("documents", "schema", "documentId", "copyOf", `${recipe} return { json, copy };`);
  const relay = await startApi(context, API + SIGNED);
  const tokens = { deleted: sign({ all: true }), revoked: "wrong", reads: sign({ all: true }, "read") };
  const documents = await openDocuments({ store: memoryStore(), server: (id) => webSocket(relay.url, { token: () => tokens[id] ?? sign({ all: true }) }) });
  context.after(() => documents.dispose());
  for (const documentId of Object.keys(tokens)) {
    const colleague = relay.client(documentId, schema, { token: sign({ all: true }) }).doc;
    colleague.root.body.update("theirs");
    await is(colleague, "synced");
    if (documentId === "deleted") await relay.delete(documentId);
    const handle = await documents.open({ schema, documentId });
    await (documentId === "reads" ? handle.whenSynced() : is(handle.doc, "refused"));
    handle.doc.root.body.update("mine");
    await handle.close();
    assert.deepEqual(await documents.logout(), { done: false, unsent: [documentId] });

    const { json, copy } = await rescue(documents, schema, documentId, copyOf);
    await copy.whenSynced();
    const { doc: reader } = relay.client(copy.doc.documentId, schema, { token: sign({ all: true }) });
    await is(reader, "synced");
    assert.deepEqual([JSON.parse(json), reader.snapshot()], [{ body: "mine" }, { body: "mine" }]);
  }
  const again = await documents.open({ schema, documentId: "reads" });
  await again.whenSynced();
  assert.equal(again.doc.snapshot().body, "theirs");
  assert.deepEqual(await documents.logout(), { done: true, unsent: [] });
});
