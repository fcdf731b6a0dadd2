// Many documents on one socket: the package against the relay, and each of them against packets that break the rules.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import WebSocket, { WebSocketServer } from "ws";

import { until } from "../wait.mjs";
import { startLine } from "./line.mjs";
import { startRelay } from "./relay.mjs";
import { shareInPage } from "./sharing.mjs";
import { startBrowser, startSite } from "./site.mjs";

const [OPEN, PART, BINARY, TEXT, CREDIT, CLOSE, PING, PONG] = [128, 129, 130, 131, 132, 133, 134, 135];
const packet = (kind, channel, body = []) => Buffer.concat([Buffer.from([kind, channel, 0, 0, 0]), Buffer.from(body)]);
const QUIET = 'log.level = "error"\n';

let relay;
before(async () => (relay = await startRelay(`${QUIET}[documents.locked]\ntokens = "sesame"\n`)));
after(() => relay.stop());

/** Its documents share their sockets with no others. */
function device(context, url, change = (socket) => socket) {
  const sockets = [];
  const open = (...given) => change(sockets[sockets.push(new WebSocket(...given)) - 1]);
  const enter = (documentId, options) => {
    const doc = createDoc({ schema: { map: t.lwwMap() }, documentId });
    context.after(() => doc.dispose());
    const link = connect(doc, webSocket(url, { open, share: true, ...options }));
    return { doc, link, map: doc.root.map, is: (state) => until(() => link.status.snapshot().state === state, `${documentId} is ${state}`) };
  };
  return { sockets, enter };
}

/** A client that sends what it is told to. */
async function raw(context, url, headers) {
  const [socket, heard] = [new WebSocket(url, "crdt.mux.v1", { headers }), []];
  context.after(() => socket.terminate());
  await once(socket.on("message", (data) => heard.push(data)), "open");
  const find = (kind, channel) => heard.find((data) => data[0] === kind && data[1] === channel);
  return { socket, heard, send: (...packets) => packets.forEach((data) => socket.send(data)), hears: (...what) => until(() => find(...what)).then(() => find(...what)) };
}

async function withHook(context, answer) {
  const hook = createServer((request, response) => request.on("data", async (body) => response.end(JSON.stringify(await answer(JSON.parse(body))))));
  await once(hook.listen(0, "127.0.0.1"), "listening");
  const hooked = await startRelay(`${QUIET}hook.url = "http://127.0.0.1:${hook.address().port}/"\n`);
  context.after(() => hooked.stop().then(() => hook.close()));
  return hooked;
}

/** Hubs on sockets whose server the test plays. */
function played(context, count) {
  const [sockets, hubs] = [[], Array.from({ length: count }, () => ({}))];
  const open = () => sockets[sockets.push({ protocol: "crdt.mux.v1", sent: [], send(data) { this.sent.push(data); }, close() { this.isClosed = true; } }) - 1];
  for (const hub of hubs) context.after((hub.stop = webSocket("ws://unused", { open, share: true }).start("d", { status: (status) => (hub.status = status), port: (port) => (hub.port = port) })));
  sockets[0].onopen();
  return { sockets, hubs, say: (data) => sockets.at(-1).onmessage({ data: typeof data === "string" ? data : Uint8Array.from(data).buffer }) };
}

test("a page has one socket for its documents, and one again after an outage", async (context) => {
  const [site, browser] = await Promise.all([startSite(), startBrowser()]);
  context.after(() => Promise.all([browser.stop(), site.stop()]));
  await shareInPage(context, await browser.tab(site.url));
  assert.deepEqual(browser.errors, []);
});

test("each channel is let in, refused and closed by itself", async (context) => {
  const { sockets, enter } = device(context, relay.url);
  const [member, stranger, other] = [enter("locked", { token: "sesame" }), enter("locked", { token: "x".repeat(16 << 10) }), enter("n".repeat(3_000))];
  await Promise.all([member.is("synced"), stranger.is("refused"), other.is("synced")]);
  other.link.close();
  member.map.set("secret", 1);
  const second = enter("locked", { token: "sesame" });
  await until(() => second.map.get("secret") === 1);
  assert.deepEqual([sockets.length, stranger.map.size], [1, 0]);
  for (const { link } of [member, second]) link.close();
  assert.equal(sockets[0].readyState, WebSocket.CLOSING);
});

test("the hook is asked for each channel by name, and a token that expires ends only its own", async (context) => {
  const asked = [];
  const hooked = await withHook(context, ({ name, token }) => (asked.push(name), { access: "write", expires: token === "brief" ? Date.now() / 1_000 - 29 : undefined }));
  const [{ sockets, enter }, tokens] = [device(context, hooked.url), ["brief", "new"]];
  const [lasting, brief] = [enter("team/ä b", { token: "long" }), enter("brief", { token: () => tokens.shift() })];
  await until(() => tokens.length === 0);
  await Promise.all([lasting.is("synced"), brief.is("synced")]);
  assert.deepEqual([sockets.length, asked.sort()], [1, ["brief", "brief", "team/ä b"]]);
});

test("the tokens of a socket are checked side by side, and wrong ones slow its address down", async (context) => {
  let [asked, most] = [0, 0];
  const hooked = await withHook(context, async ({ token }) => {
    most = Math.max(most, ++asked);
    await until(() => most >= 20, "", 4_000).catch(() => {});
    asked--;
    return { access: token };
  });
  const { enter } = device(context, hooked.url);
  await Promise.all(Array.from({ length: 20 }, (_, at) => enter(`at once ${at}`, { token: "write" }).is("synced")));
  assert.equal(most, 20);
  const start = performance.now();
  await Promise.all(Array.from({ length: 10 }, () => enter("guessed", { token: "none" }).is("refused")));
  await enter("guessed", { token: "none" }).is("refused");
  assert.ok(performance.now() - start > 900);
});

test("a start without a network ends on a shared socket, and a quiet document stays freshly synced", async (context) => {
  const { sockets, enter } = device(context, relay.url, (socket) => (sockets.length === 1 && socket.terminate(), socket));
  const { doc, is } = enter("late");
  await is("synced");
  assert.deepEqual(sockets.filter(({ readyState }) => readyState === WebSocket.OPEN).map(({ protocol }) => protocol), ["crdt.mux.v1"]);
  const [steady, wall] = [performance.now() + 25_000, Date.now() + 25_000];
  context.mock.method(performance, "now", () => steady);
  context.mock.method(Date, "now", () => wall);
  sockets.at(-1).onmessage({ data: Uint8Array.from(packet(CREDIT, 1, [0, 0, 0, 0])).buffer });
  assert.equal(doc.status.snapshot().lastSyncedMs, wall);
});

test("a channel counts as a connection, also for somebody who claims to be a relay", async (context) => {
  const small = await startRelay(`${QUIET}limits.address.sockets_max = 3\n`);
  context.after(() => small.stop());
  const { sockets, enter } = device(context, small.url);
  const three = ["a", "b", "c"].map((name) => enter(name));
  await Promise.all(three.map(({ is }) => is("synced")));
  const [fourth, causes] = [enter("d"), []];
  fourth.link.status.subscribe(() => causes.push(fourth.link.status.snapshot().cause));
  await until(() => /1013 too many connections from this address/.test(causes));
  for (const { link } of three.slice(1)) link.close();
  await fourth.is("synced");
  assert.equal(sockets.length, 1);

  const { send, heard } = await raw(context, small.url, { "crdt-relay": "clients", authorization: "Bearer wrong" });
  send(...Array.from({ length: 200 }, (_, at) => packet(OPEN, at + 1, [0])));
  await until(() => heard.filter(([kind]) => kind === CLOSE).length >= 199, "all but one are closed", 9_000);
});

test("an edit overtakes a large download on a slow line", async (context) => {
  const [near, line] = [device(context, relay.url), await startLine(new URL(relay.url).port, 200_000)];
  context.after(() => line.stop());
  const [large, small, value] = [near.enter("large"), near.enter("small"), randomBytes(393_000).toString("base64")];
  large.map.set("value", value);
  await until(() => large.doc.status.snapshot().unacked === 0 && large.link.status.snapshot().state === "synced");
  let bytes = 0;
  const far = device(context, line.url, (socket) => socket.on("message", (data) => (bytes += data.byteLength)));
  const [reader, watcher] = [far.enter("large"), far.enter("small")];
  await until(() => bytes > 100_000);
  small.map.set("key", 1);
  await until(() => small.doc.status.snapshot().unacked === 0);
  const sent = bytes;
  await until(() => watcher.map.has("key"));
  context.diagnostic(`${bytes - sent} bytes came before the edit`);
  assert.ok(bytes - sent < 200_000, `${bytes - sent} bytes came before it`);
  await until(() => reader.map.get("value") === value);
  assert.equal(far.sockets.length, 1);
});

test("uploads take turns, keep to their credit, and let an edit pass", (context) => {
  const { sockets: [socket], hubs, say } = played(context, 3);
  const bytesOf = (channel) => socket.sent.filter((data) => [PART, BINARY].includes(data[0]) && data[1] === channel).reduce((sum, data) => sum + data.length - 5, 0);
  for (const { port } of hubs.slice(0, 2)) port.send(new Uint8Array(600_000));
  hubs[2].port.send(new Uint8Array(30));
  assert.ok(bytesOf(1) + bytesOf(2) < 40_000 && bytesOf(3) === 30);
  for (const [kind] of socket.sent) {
    if (kind === PING) say(packet(PONG, 0));
    assert.ok(bytesOf(1) - bytesOf(2) < 45_000);
  }
  assert.ok(bytesOf(1) > 500_000 && bytesOf(1) < 512 << 10);
  for (const { stop } of hubs) stop();
  for (const channel of [1, 2]) say(packet(CREDIT, channel, [0, 0, 4, 0]));
  assert.deepEqual([bytesOf(1), bytesOf(2), socket.isClosed], [600_000, 600_000, true], "closing loses nothing");
});

test("a silent socket is pinged and given up, and its documents dial as one", (context) => {
  let now = 0;
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => now);
  const pass = (done) => {
    for (const end = now + 60_000; !done(); context.mock.timers.tick(10)) assert.ok((now += 10) < end);
  };
  const { sockets, hubs, say } = played(context, 20);
  pass(() => sockets[0].sent.at(-1)[0] === PING);
  assert.equal(now, 3_000, "its channels have no answer");
  say(packet(PONG, 0));
  pass(() => sockets[0].isClosed);
  assert.equal(now, 3_000 + 25_000 + 10_000, "25 s after the pong it is pinged again");
  for (let attempt = 1; attempt < 6; attempt++) {
    assert.equal(new Set(hubs.map(({ status }) => status.retryMs)).size, 1);
    pass(() => sockets.length === attempt + 1);
    assert.ok(hubs.every(({ status }) => status.state === "connecting"));
    sockets[attempt].onclose({ code: 1006 });
  }
});

test("each document gets a socket where they can't share one", async (context) => {
  const cases = [[device(context, relay.url), { share: undefined }], [device(context, relay.url, (socket) => Object.defineProperty(socket, "protocol", { value: undefined }))]];
  // An application's own servers: one takes the first subprotocol, and one refuses an offer of two.
  for (const verifyClient of [undefined, ({ req }) => req.headers["sec-websocket-protocol"] === "crdt.v1"]) {
    const [server, home] = [new WebSocketServer({ host: "127.0.0.1", port: 0, verifyClient }), createDoc({ schema: { map: t.lwwMap() }, documentId: "plain" })];
    server.on("connection", (socket) => connect(home, { ordered: true, send: (frame) => socket.send(frame), open: (receive) => (socket.on("message", receive), () => socket.close()) }));
    context.after(() => (home.dispose(), server.close()));
    await once(server, "listening");
    cases.push([device(context, `ws://127.0.0.1:${server.address().port}`)]);
  }
  for (const [at, [{ sockets, enter }, options]] of cases.entries()) {
    const three = [0, 1, 2].map(() => enter("plain", options));
    three[0].map.set(`case ${at}`, 1);
    await until(() => three.every(({ map }) => map.has(`case ${at}`)));
    assert.equal(sockets.filter(({ readyState }) => readyState === WebSocket.OPEN).length, 3);
  }
});

const BROKEN = {
  "text": "hello",
  "a short head": Buffer.from([BINARY, 1]),
  "an unknown kind": packet(200, 1),
  "a number that was used": packet(OPEN, 1, [0]),
  "a cut purpose": packet(OPEN, 2, [9]),
  "a name that is no UTF-8": packet(OPEN, 2, [0, 255]),
  "a long name": packet(OPEN, 2, Buffer.alloc(2_050)),
  "a channel that was not opened": packet(BINARY, 9, [1]),
  "channel 0": packet(BINARY, 0, [1]),
  "an empty part": packet(PART, 1),
  "credit that was not used": packet(CREDIT, 1, [255, 255, 255, 255]),
  "a cut credit": packet(CREDIT, 1, [0]),
  "a close without a code": packet(CLOSE, 1),
  "a ping with a body": packet(PING, 0, [1]),
  "a pong without a ping": packet(PONG, 0),
};

test("the relay closes a socket whose packet breaks the rules", { timeout: 30_000 }, async (context) => {
  for (const [what, data] of Object.entries({ ...BROKEN, "more than the credit": packet(PART, 1, Buffer.alloc(512 << 10)) })) {
    const { socket, send } = await raw(context, relay.url);
    send(packet(OPEN, 1, [0]), data);
    const [code, reason] = await once(socket, "close");
    assert.ok(code === 1002 && /packet|channel|credit|pong/.test(reason), `${what}: ${code} ${reason}`);
  }
});

test("so does the package", (context) => {
  for (const [what, data] of Object.entries({ ...BROKEN, "a long message": packet(PART, 1, Buffer.alloc(2 << 20)) })) {
    const { sockets, hubs, say } = played(context, 1);
    say(data);
    assert.ok(sockets[0].isClosed && /invalid in crdt\.mux\.v1/.test(hubs[0].status.cause), what);
  }
});

test("a bad message ends only its channel, and a socket without channels is not kept", async (context) => {
  const { socket, send, heard, hears } = await raw(context, relay.url);
  send(...[1, 2, 3].map((channel) => packet(OPEN, channel, [0])), packet(BINARY, 1, [1, 2, 3]), packet(TEXT, 2, [255]));
  for (let parts = 0; parts < 4; parts++) {
    await until(() => heard.filter(([kind]) => kind === CREDIT).length === parts);
    send(packet(PART, 3, Buffer.alloc(300_000)));
  }
  for (const [at, code] of [1002, 1007, 1009].entries()) assert.equal((await hears(CLOSE, at + 1)).readUInt16LE(5), code);
  send(packet(BINARY, 1, [1]), packet(PING, 0));
  await hears(PONG, 0);
  await until(() => socket.readyState === WebSocket.CLOSED);
});
