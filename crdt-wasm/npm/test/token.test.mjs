import assert from "node:assert/strict";
import { test } from "node:test";

import { webSocket } from "../dist/connect.js";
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
