// Presence through real relays, by the frames that it takes.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, openPresence } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { portPair } from "crdt-wasm/testing";
import WebSocket from "ws";

import { make, sleep, until } from "../help.mjs";
import { startRelay, startVoters } from "./relay.mjs";

/** Nobody beats or times out within a test. */
const NEVER = { timeoutMs: 3_600_000 };
const GOSSIP = 25;

async function start(context) {
  const relay = await startRelay('log.level = "error"\nlimits.address = { sockets_max = 100 }\n');
  context.after(relay.stop);
  return relay;
}

/** A client on a socket of its own, which counts its Gossip frames in both directions. `cut` kills the socket until `restore`. */
async function enter(context, relay) {
  const doc = make();
  context.after(() => doc.dispose());
  let socket, restored;
  const client = {
    doc,
    frames: 0,
    cut() {
      restored = new Promise((resolve) => (client.restore = resolve));
      socket.terminate();
    },
  };
  const count = (frame) => (client.frames += frame[1] === GOSSIP);
  const open = (url, protocols) => {
    socket = new WebSocket(url, protocols).on("message", (frame) => count(new Uint8Array(frame)));
    const send = socket.send.bind(socket);
    socket.send = (frame) => (count(frame), send(frame));
    return socket;
  };
  connect(doc, webSocket(relay.url, { open, token: async () => (await restored, "") }));
  await until(() => doc.status.snapshot().server === "synced");
  return client;
}

function show(doc, name, options = NEVER) {
  const presence = openPresence(doc, options);
  presence.set(name);
  return presence;
}

function linkDirectly(...docs) {
  const ports = portPair();
  const links = docs.map((doc, at) => connect(doc, ports[at]));
  return until(() => links.every(({ status }) => status.snapshot().state === "synced"));
}

const sees = (presence, ...names) => until(() => String(presence.snapshot().map(({ state }) => state).sort()) === String(names), `it sees ${names}`);

/** The frames of all clients, once no more come. */
async function framesOf(clients) {
  const sum = () => clients.reduce((frames, client) => frames + client.frames, 0);
  for (let last; last !== sum(); await sleep(300)) last = sum();
  return sum();
}

const SIZE = 16;
/** Six or seven for each client, and one more whenever the newcomer or the one before it takes the id that the relay lends. */
const FRAMES_MAX = 11 * SIZE;

/** Fills a room, and counts the frames that one more client causes. `place` gives the document in which that one opens its presence. */
async function costOfNewcomer(context, relays, place = async ({ doc }) => doc) {
  const [clients, all] = [[], []];
  const isComplete = () => all.every((presence) => presence.snapshot().length === all.length - 1);
  for (let at = 0; at < SIZE; at++) {
    clients.push(await enter(context, relays[at % relays.length]));
    all.push(show(clients[at].doc, `user ${at}`));
    await until(isComplete);
  }
  const before = await framesOf(clients);
  clients.push(await enter(context, relays[0]));
  all.push(show(await place(clients.at(-1), clients[0]), "newcomer"));
  await until(isComplete);
  const frames = (await framesOf(clients)) - before;
  context.diagnostic(`${frames} frames`);
  assert.ok(frames >= 2 * SIZE, "frames are counted");
  return frames;
}

test("a newcomer causes a few frames for each client", async (context) => {
  assert.ok((await costOfNewcomer(context, [await start(context)])) <= FRAMES_MAX);
});

test("so does a newcomer behind another client", async (context) => {
  const behind = async (_, first) => {
    const doc = make();
    context.after(() => doc.dispose());
    await linkDirectly(doc, first.doc);
    return doc;
  };
  assert.ok((await costOfNewcomer(context, [await start(context)], behind)) <= FRAMES_MAX);
});

test("so does a newcomer among three relays", async (context) => {
  const { relays } = await startVoters();
  context.after(() => Promise.all(relays.map((relay) => relay.stop())));
  assert.ok((await costOfNewcomer(context, relays)) <= FRAMES_MAX);
});

test("a client whose socket dies disappears at once, and is back with its next socket", async (context) => {
  const relay = await start(context);
  const [ada, ben] = [await enter(context, relay), await enter(context, relay)];
  show(ada.doc, "Ada");
  const bens = show(ben.doc, "Ben");
  await sees(bens, "Ada");
  ada.cut();
  await sees(bens);
  const late = openPresence((await enter(context, relay)).doc, NEVER);
  await sees(late, "Ben");
  ada.restore();
  await Promise.all([sees(bens, "Ada"), sees(late, "Ada", "Ben")]);
});

test("a client whose socket dies stays if another client links it", async (context) => {
  const relay = await start(context);
  const [ada, ben, cleo] = [await enter(context, relay), await enter(context, relay), await enter(context, relay)];
  await linkDirectly(ada.doc, ben.doc);
  const all = [show(ada.doc, "Ada"), show(ben.doc, "Ben"), show(cleo.doc, "Cleo")];
  await sees(all[2], "Ada", "Ben");
  const before = await framesOf([cleo]);
  ada.cut();
  await until(() => cleo.frames >= before + 2, "the relay reports it, and it objects");
  await Promise.all([sees(all[1], "Ada", "Cleo"), sees(all[2], "Ada", "Ben")]);
});

test("a client that is alone sends nothing, and beats again when somebody comes", async (context) => {
  const relay = await start(context);
  const ada = await enter(context, relay);
  show(ada.doc, "Ada", { timeoutMs: 90 });
  await until(async () => ada.frames === (await sleep(500), ada.frames), "it is silent for many beats");
  const ben = await enter(context, relay);
  await until(() => ben.frames > 10, "its beats arrive");
  await sees(openPresence(ben.doc, NEVER), "Ada");
});
