// What an operator is told by a relay, and what the commands and the manual's scripts do.
import assert from "node:assert/strict";
import { test } from "node:test";

import { API, startApi } from "../browser/http.mjs";
import { sleep, until } from "../wait.mjs";
import { enter, put } from "./help.mjs";

test("a client whose document is erased or deleted is not told that the store has failed", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  await put(enter(context, relay, "a"), "key", 1);
  const refused = async () => (await relay.call("GET", "status")).refused;
  assert.equal((await relay.call("POST", "documents/a/versions/erase", { body: '{"path":[]}' })).status, 200);
  await until(async () => Object.keys(await refused()).length > 0 || sleep(20));
  assert.deepEqual(await refused(), { closed: 1 });

  await put(enter(context, relay, "b"), "key", 1);
  assert.equal((await relay.delete("b")).status, 204);
  await until(async () => (await refused()).deleted > 0 || sleep(20));
  assert.deepEqual([(await refused()).closed, (await refused()).store_failed], [2, undefined]);
});
