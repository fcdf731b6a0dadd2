// The storm after an upgrade: the last release's relay fills a folder, the move to PostgreSQL is cut short, and some clients stay old.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { after, test } from "node:test";

import { loadCheckout } from "../releases/checkout.mjs";
import { documents } from "../stores/help.mjs";
import { startPostgres } from "../stores/postgres.mjs";
import { History } from "../stores/storm/clients.mjs";
import { makeCluster, storm } from "../stores/storm/storm.mjs";
import { until } from "../wait.mjs";

const { RELEASE, RELEASE_CHECKOUT, CRDT_RELAY } = process.env;
const [old, postgres] = [await loadCheckout(RELEASE_CHECKOUT), await startPostgres()];
after(postgres.stop);
const NAMES = ["busy", "visited", ...Array.from({ length: 98 }, (_, at) => `old ${at}`)];

async function fill(context) {
  const [cluster, history] = [await makeCluster(context), new History()];
  const [relay] = cluster.relays;
  await relay.start(old.relay);
  for (const name of NAMES) assert.equal((await history.visit(relay, name, "add", 60_000, old)).outcome, "done");
  await relay.kill();
  return { cluster, history, relay };
}

/** Kills a process three times, each time after it has moved some more documents. */
async function interrupt(context, args, moved) {
  const counts = [0];
  while (counts.length < 4 && counts.at(-1) < NAMES.length) {
    const child = spawn(CRDT_RELAY, args, { stdio: "ignore" });
    const gone = once(child, "exit");
    await until(() => moved() > counts.at(-1)).finally(() => child.kill("SIGKILL"));
    await gone;
    counts.push(moved());
  }
  assert.ok(counts[1] < NAMES.length, "the move was cut short");
  context.diagnostic(`killed after ${counts.slice(1).join(", ")} of ${NAMES.length} documents`);
}

test(`a folder of ${RELEASE} keeps its promises under today's relay`, async (context) => {
  const { cluster, history, relay } = await fill(context);
  await relay.start(CRDT_RELAY);
  context.diagnostic(await storm(cluster, history, old));
});

test(`today's program backs up a running relay of ${RELEASE}, and that release restores the backup`, async (context) => {
  const [{ relay }, { relays: [spare] }] = [await fill(context), await makeCluster(context)];
  const file = `${relay.config}.backup`;
  await relay.start(old.relay);
  assert.match((await documents(relay, "backup", file)).text, /^100 documents/);

  execFileSync(old.relay, ["documents", "restore", file, "--config", spare.config]);
  assert.match((await documents(spare, "backup", `${file}.again`)).text, /^100 documents/);
});

test(`a folder of ${RELEASE} moves to PostgreSQL through kills, and keeps its promises`, async (context) => {
  const [{ history, relay }, cluster] = [await fill(context), await makeCluster(context, postgres)];
  const [file, [first]] = [`${relay.config}.backup`, cluster.relays];
  assert.match((await documents(relay, "backup", file)).text, /^100 documents/);
  await first.start();
  await first.kill();
  await interrupt(context, ["documents", "restore", file, "--config", first.config], () => Number(cluster.database.sql("select documents from crdt_store")));
  await until(async () => (await documents(first, "restore", file)).status === 0);
  await Promise.all(cluster.relays.map((each) => each.start()));
  context.diagnostic(await storm(cluster, history, old));
});

test(`relays of ${RELEASE} and of today share a database during a rolling upgrade, and keep their promises`, async (context) => {
  const cluster = await makeCluster(context, postgres);
  await Promise.all(cluster.relays.map((relay) => relay.start(old.relay)));
  const upgrades = cluster.relays.map((relay) => async () => {
    await relay.kill("SIGTERM");
    // Today's relays then compact in every pause, and the others take those stores over.
    relay.env.CRDT_RELAY__DOCUMENT_SLEEP_MS = "1";
    await relay.start(CRDT_RELAY);
  });
  context.diagnostic(await storm({ ...cluster, upgrades }, new History(), old));
});
