// Relays that reach their database, and not each other.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { after, test } from "node:test";

import { API, makeApi } from "../browser/http.mjs";
import { until } from "../wait.mjs";
import { enter, newest, put } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

/** A relay that others reach only while its `gate` is "open". It may also be "closed" or "silent". */
async function startGated(context, database, gate) {
  const [relay, sockets] = [Object.assign(await makeApi(context, API + tableOf(database.url, 2)), { gate }), []];
  const server = createServer((near) => {
    sockets.push(near.on("error", () => {}));
    if (relay.gate === "closed") near.destroy();
    if (relay.gate === "open") near.pipe(connect(new URL(relay.url).port, "127.0.0.1").on("error", () => {})).pipe(near);
  }).listen(0, "127.0.0.1");
  context.after(() => [server.close(), sockets.forEach((socket) => socket.destroy())]);
  await once(server, "listening");
  relay.configure(`advertise = "ws://127.0.0.1:${server.address().port}"\n`);
  await relay.start();
  return relay;
}

const statusOf = (relay) => relay.call("GET", "status");
const warns = async (relay) => (await statusOf(relay)).warnings.some((warning) => warning.includes("`advertise`"));

for (const [gate, count] of [["closed", 2], ["silent", 1]]) {
  test(`an owner whose address is ${gate} gives its documents up, and takes some again when it is reached`, async (context) => {
    const database = postgres.create();
    const [hidden, other] = await Promise.all([gate, ...Array(count).fill("open")].map((state) => startGated(context, database, state)));
    const [here, quiet] = ["a", "b"].map((name) => enter(context, hidden, name));
    await Promise.all([here, quiet].map((doc) => put(doc, "before", 1)));
    await put(enter(context, other, "a"), "there", 2);
    await put(here, "after", 3);
    assert.deepEqual(await newest(here), { before: 1, there: 2, after: 3 });
    await hidden.count("new");
    assert.deepEqual([(await other.get("b")).data, (await other.get("new")).data], [{ map: { before: 1 } }, { n: 1 }]);
    assert.deepEqual([await warns(hidden), (await statusOf(hidden)).problem], [true, null]);

    hidden.gate = "open";
    await until(async () => !(await warns(hidden)), "the warning ends");
    await put(enter(context, hidden, "later"), "key", 1);
    assert.equal((await statusOf(hidden)).documents_open, 1);
  });
}

test("of two relays that can't reach each other, one stays ready, and both serve their own clients", async (context) => {
  const database = postgres.create();
  const relays = await Promise.all([0, 1].map(() => startGated(context, database, "closed")));
  const problems = async () => (await Promise.all(relays.map(statusOf))).map(({ problem }) => problem).filter((problem) => /advertise/.test(problem));
  await until(async () => (await Promise.all(relays.map(warns))).every(Boolean) && (await problems()).length === 1, "both warn");
  await Promise.all(relays.map((relay, at) => put(enter(context, relay, `${at}`), "key", 1)));
  assert.deepEqual([(await relays[0].get("1")).code, (await problems()).length], ["owner_unreachable", 1]);
});
