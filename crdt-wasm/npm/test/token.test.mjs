import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t as types } from "crdt-wasm";
import { messagePort, webSocket } from "../dist/connect.js";
import { until } from "./wait.mjs";

test("after a refusal, a token function is asked again, and a fixed token is not sent again", async (t) => {
  const [shown, tokens] = [[], ["of the old key", "of the new key"]];
  const open = () => {
    const socket = {
      close() {},
      send(token) {
        shown.push(token);
        if (token !== "of the new key") setTimeout(() => socket.onclose({ code: 4001 }));
      },
    };
    setTimeout(() => socket.onopen());
    return socket;
  };
  t.mock.method(Math, "random", () => 0);
  for (const token of ["fixed", () => tokens.shift()]) t.after(webSocket("ws://localhost", { open, token }).start("d", { status() {}, port() {} }));
  await until(() => shown.includes("of the new key"), "a second token", 5_000);
  assert.deepEqual(shown, ["fixed", "of the old key", "of the new key"]);
});

/** A document whose server closes each socket with this code. */
function turnedAway(t, code, { token = "fixed", answers = false } = {}) {
  const open = () => {
    const socket = { close() {}, send() {} };
    setTimeout(async () => {
      await socket.onopen?.();
      if (answers) socket.onmessage?.({ data: "" });
      socket.onclose?.({ code });
    });
    return socket;
  };
  const doc = createDoc({ schema: { owner: types.lwwRegister() }, documentId: "d", voters: ["1".repeat(32)] });
  t.after(() => doc.dispose());
  doc.connect(webSocket("ws://localhost", { open, token }));
  return { doc, commit: (within) => doc.commit(() => doc.root.owner.set("ada"), { within }) };
}

const FORBIDDEN = { code: "UNAUTHORIZED", message: /forbidden/ };

for (const code of [4001, 4002]) {
  test(`a commit is forbidden without waiting when the server refuses with ${code}`, { timeout: 10_000 }, async (t) => {
    const { doc, commit } = turnedAway(t, code);
    await assert.rejects(commit(60_000), FORBIDDEN);
    assert.equal(doc.status.snapshot().server, "refused");
    await assert.rejects(commit(60_000), FORBIDDEN);
    assert.equal(doc.root.owner.value, undefined);
  });
}

test("a refused client tries its other links before a commit is forbidden", async (t) => {
  const { doc, commit } = turnedAway(t, 4001);
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  doc.connect(messagePort(port1));
  turnedAway(t, 4001).doc.connect(messagePort(port2));
  await until(() => doc.status.snapshot().link === "synced" && doc.status.snapshot().server === "refused");
  const start = performance.now();
  await assert.rejects(commit(100), FORBIDDEN);
  assert.ok(performance.now() - start > 90);
});

test("4002 is no refusal if there may be a new token, or if the client had been let in", async (t) => {
  for (const options of [{ token: () => "new" }, { answers: true }]) {
    await assert.rejects(turnedAway(t, 4002, options).commit(50), { code: "NOT_YET" });
  }
});
