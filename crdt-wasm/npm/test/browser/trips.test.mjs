// How many round trips a client waits for the relay. The tests hold messages back and count flights, so they measure no time.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { until } from "../wait.mjs";
import { freePort, startRelay } from "./relay.mjs";

const create = () => createDoc({ schema: { text: t.text() }, documentId: "plans" });
const isSynced = (doc) => doc.status.snapshot().server === "synced";

/** Opens sockets that send nothing more once the server has answered, until `release` is called. */
function oneFlight() {
  const held = [];
  let isHolding = false;
  let isReleased = false;
  const open = (url, protocols) => {
    const socket = new WebSocket(url, protocols);
    const send = socket.send.bind(socket);
    socket.addEventListener("message", () => (isHolding = !isReleased));
    socket.send = (data) => (isHolding ? held.push(() => send(data)) : send(data));
    return socket;
  };
  const release = () => {
    isReleased = true;
    isHolding = false;
    for (const send of held.splice(0)) send();
  };
  return { open, release };
}

for (const share of [true, false]) {
  test(`a new and a returning client are synced by the answer to their first flight, on a ${share ? "shared" : "plain"} socket`, async (context) => {
    const relay = await startRelay();
    const writer = create();
    const reader = create();
    context.after(() => (writer.dispose(), reader.dispose(), relay.stop()));
    connect(writer, webSocket(relay.url));

    for (const text of ["hello", "hello", "hello, world"]) {
      writer.root.text.update(text);
      await until(() => isSynced(writer), "the relay has the text");

      const { open, release } = oneFlight();
      const link = connect(reader, webSocket(relay.url, { open, share, token: async () => "any" }));
      await until(() => isSynced(reader), "the reader is synced");
      assert.equal(reader.root.text.snapshot(), text);
      release();
      link.close();
    }
  });
}

test("the token is fetched during the handshake, but not for each attempt in an outage", async (context) => {
  const doc = create();
  context.after(() => doc.dispose());
  const calls = { sockets: 0, tokens: 0 };
  const open = (url, protocols) => (calls.sockets++, new WebSocket(url, protocols));
  const token = async () => {
    calls.tokens++;
    throw new Error("the application is down, too");
  };

  connect(doc, webSocket(`ws://127.0.0.1:${await freePort()}`, { open, token }));
  await until(() => calls.sockets >= 3, "three attempts have failed");
  assert.equal(calls.tokens, 1);
});
