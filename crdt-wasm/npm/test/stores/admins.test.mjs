// What an admin sees of all relays on one database.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { API, makeApi } from "../browser/http.mjs";
import { until } from "../wait.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

test("an admin reaches all relays, and is told of one that can't be reached", async (context) => {
  const table = API + tableOf(postgres.create().url, 3);
  const [one, two, hidden] = await Promise.all(["", "", 'advertise = "ws://127.0.0.1:1"\n'].map((line) => makeApi(context, table + line)));
  await Promise.all([one.start(), two.start()]);
  await until(async () => (await one.call("POST", "access/refresh")).relays === 2, "both relays answer");
  assert.deepEqual((await one.call("GET", "status")).relays.map(({ address, status }) => [address, status.problem]), [[two.url, null]]);

  await hidden.start();
  assert.equal((await hidden.count("a")).status, 200);
  assert.deepEqual((await one.get("a")).data, { n: 1 }, "its owner gives it up");
  const { warnings, relays } = await one.call("GET", "status");
  assert.deepEqual([warnings, relays.filter(({ status }) => !status).length], [["the relay at ws://127.0.0.1:1 was out of reach"], 1]);
});
