// The storm on both stores, and its controls: relays with a seeded fault must not pass its judge.
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { sleep } from "../wait.mjs";
import { serveMetrics } from "./metrics.mjs";
import { startPostgres } from "./postgres.mjs";
import { History } from "./storm/clients.mjs";
import { judge } from "./storm/judge.mjs";
import { makeCluster, storm } from "./storm/storm.mjs";

const postgres = await startPostgres();
after(postgres.stop);
const hosted = await postgres.hosted();

/** Documents fall asleep in every pause. So many times at least, one has to wake in a storm. */
const WOKEN_MIN = 5;

async function start(context, server) {
  const cluster = await makeCluster(context, server);
  for (const relay of cluster.relays) {
    relay.configure("[api]\n");
    relay.env.CRDT_RELAY__DOCUMENT_SLEEP_MS = "1";
  }
  const metrics = await Promise.all(cluster.relays.map(serveMetrics));
  await Promise.all(cluster.relays.map((relay) => relay.start()));
  return [{ ...cluster, hasApi: true, metrics }, new History()];
}

async function stormWithSleep(context, server) {
  const [cluster, history] = await start(context, server);
  let [isOver, woken] = [false, 0];
  const count = async (metric) => {
    for (let before = 0; ; await sleep(50)) {
      if (isOver) return;
      const now = (await metric("crdt_relay_documents_woken_total")) ?? before;
      // It begins at 0 after each start.
      woken += now >= before ? now - before : now;
      before = now;
    }
  };
  const counted = Promise.all(cluster.metrics.map(count));
  const summary = await storm(cluster, history).finally(() => (isOver = true));
  await counted;
  context.diagnostic(`${summary}; documents woke ${woken} times`);
  assert.ok(woken >= WOKEN_MIN, `documents woke only ${woken} times`);
}

test("a relay with a folder keeps its promises", (context) => stormWithSleep(context));
for (const [name, server] of Object.entries({ "hosted PostgreSQL": hosted, ...(!process.env.SHORT && { PostgreSQL: postgres }) })) {
  test(`three relays on ${name} keep their promises`, (context) => stormWithSleep(context, server));
}

test("control: a folder that goes back in time is caught", async (context) => {
  const [{ relays: [relay] }, history] = await start(context);
  const [data, copy] = ["data", "copy"].map((name) => join(relay.config, "..", name));
  for (const [from, to] of [[data, copy], [copy, data]]) {
    await history.visit(relay, "a", "commit");
    await relay.kill("SIGTERM");
    rmSync(to, { recursive: true, force: true });
    cpSync(from, to, { recursive: true });
    await relay.start();
  }
  await history.visit(relay, "a", "commit");
  assert.match(judge(history.calls).join(), /order: .* have one place/);
});

test("control: a database that forgets in a crash is caught", async (context) => {
  const [{ relays: [relay], database }, history] = await start(context, postgres);
  database.sql("alter table crdt_journal set unlogged; alter table crdt_documents set unlogged");
  await history.visit(relay, "a", "add");
  await relay.kill("SIGTERM");
  await postgres.crash();
  await postgres.start();
  await relay.start();
  await history.visit(relay, "a", "read");
  assert.match(judge(history.calls).join(), /loss: .* lacks add/);
});

for (const isFenced of [true, false]) {
  const name = isFenced ? "an owner that was deposed and does not know it gives no stale answer" : "control: an owner without the fence is caught";
  test(name, async (context) => {
    const [{ relays: [owner, heir], database }, history] = await start(context, postgres);
    // Without the fence, a flush that stores nothing always succeeds.
    if (!isFenced) database.sql(database.sql("select pg_get_functiondef('crdt_flush'::regproc)").replace("is_done := owner = me", "owner := me; is_done := true"));
    for (const first of ["read", "commit"]) {
      const client = history.client(owner, first);
      context.after(client.close);
      await client[first]();
      database.sql("delete from crdt_owners");
      await history.visit(heir, first, "commit");
      await client.read(1_000);
    }
    assert.equal(judge(history.calls).some((violation) => violation.startsWith("loss")), !isFenced, judge(history.calls).join());
  });
}
