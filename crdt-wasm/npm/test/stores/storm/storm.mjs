// Clients add, commit and read at real relays, while one blow after the other hits the relays and their store.
// `STORM_SECONDS` repeats the blows for so long, and `STORM_SEED` or `SEED` chooses others.
import assert from "node:assert/strict";

import { makeRelay } from "../../browser/relay.mjs";
import { chance } from "../../chance.mjs";
import { sleep, until } from "../../wait.mjs";
import { tableOf } from "../postgres.mjs";
import { today } from "./clients.mjs";
import { judge } from "./judge.mjs";
import { startWire } from "./wire.mjs";

const LEASE_SECONDS = 2;
const KINDS = ["add", "commit", "read"];
export const SETTINGS = '[log]\nlevel = "error"\n[limits.address]\nnew_documents_per_minute = 1_000_000\n';

/** One relay, or three on PostgreSQL. None runs yet. */
export async function makeCluster(context, postgres) {
  const [database, wire] = postgres ? [postgres.create(), await startWire(postgres.port)] : [];
  const table = postgres ? tableOf(database.url.replace(postgres.port, wire.port), LEASE_SECONDS) : "";
  const relays = await Promise.all(Array.from({ length: postgres ? 3 : 1 }, () => makeRelay(SETTINGS + table)));
  context.after(() => Promise.all([...relays.map((relay) => relay.stop()), wire?.stop()]));
  const owner = (document) => {
    const address = database?.sql(`select address from crdt_documents join crdt_owners using (document) join crdt_relays on relay = id where name = '${document}'`);
    return relays.find(({ url }) => url === address);
  };
  return { relays, postgres, database, wire, owner };
}

/** Each blow gets the owner of a busy document, and a function that waits while the others must go on. */
function blowsOf({ postgres, wire }) {
  const between = (hit, heal) => async (relay, meanwhile) => {
    await hit(relay);
    await meanwhile();
    await heal(relay);
  };
  const start = (relay) => relay.start();
  const briefly = (blow) => () => blow(undefined, () => sleep(400));
  return Object.entries({
    kill: between((relay) => relay.kill(), start),
    shutdown: between((relay) => relay.kill("SIGTERM"), start),
    pause: between((relay) => relay.pause(), (relay) => relay.resume()),
    ...(postgres && {
      "crash of the database": briefly(between(postgres.crash, () => postgres.start())),
      "lost replies": briefly(between(wire.loseReplies, wire.reset)),
    }),
  });
}

/**
 * Runs the storm on relays that are started, and returns what it counted. Some clients are of `release`. If the cluster `hasApi`, one uses HTTP.
 * Each of its `upgrades` comes before a round of blows.
 */
export async function storm(cluster, history, release = today) {
  const { relays, upgrades = [] } = cluster;
  const [seed, end] = [Number(process.env.STORM_SEED ?? 1), performance.now() + 1_000 * (process.env.STORM_SECONDS ?? 0)];
  const [forBlows, below] = [chance(seed), chance(seed + 1)];
  const pick = (list) => list[below(list.length)];
  let [isRunning, blows] = [true, 0];
  const repeat = async (call) => {
    for (;;) {
      if (!isRunning) return;
      await call(pick([50, 300, 1_500]));
      await sleep(below(120));
    }
  };
  const stay = async (relay, kinds, version) => {
    const client = history.client(relay, "busy", version);
    await repeat((within) => client[pick(kinds)](within));
    await client.close();
  };
  const clients = [
    ...(cluster.hasApi ? [repeat((within) => history.backend(pick(relays), "busy")[pick([...KINDS, "commit"])](within))] : []),
    ...[0, 1, 2].map((at) => stay(relays[at % relays.length], KINDS)),
    stay(relays[0], ["add"], release),
    // No client keeps this one, so none can make up for what the store has lost.
    repeat((within) => history.visit(pick(relays), "visited", pick(KINDS), within)),
    repeat((within) => history.visit(pick(relays), "busy", pick(KINDS), within)),
  ];
  const goesOn = (when) => {
    const from = history.calls.length;
    const has = (document, kind) => history.calls.slice(from).some((call) => call.document === document && call.kind === kind && call.outcome === "done");
    return until(() => history.alarms.length > 0 || (KINDS.every((kind) => has("busy", kind)) && has("visited", "add")), `calls succeed ${when}`, 90_000);
  };
  try {
    await goesOn("at the start");
    do {
      await upgrades.shift()?.();
      for (const left = blowsOf(cluster); left.length > 0; blows++) {
        const [[name, strike]] = left.splice(forBlows(left.length), 1);
        await strike(cluster.owner("busy") ?? relays[0], () => (relays.length > 1 ? goesOn(`during: ${name}`) : sleep(300)));
        await goesOn(`after: ${name}`);
      }
    } while (upgrades.length > 0 || performance.now() < end);
  } finally {
    // All die in the middle of their work: what is there at the end has come from the disk.
    isRunning = false;
    await Promise.all([...relays.map((relay) => relay.kill()), cluster.postgres?.crash(), ...clients]);
    await cluster.postgres?.start();
  }
  await relays[0].start();
  for (const document of new Set(history.calls.map((call) => call.document))) {
    assert.equal((await history.visit(relays[0], document, "read")).outcome, "done", `${document} ${history.alarms}`);
  }
  assert.deepEqual([...history.alarms, ...judge(history.calls)].slice(0, 10), [], `STORM_SEED=${seed}`);
  const count = (outcome) => history.calls.filter((call) => call.outcome === outcome).length;
  return `0 violations after ${blows} blows: ${count("done")} calls done, ${count("failed")} failed, ${count("unknown")} unknown`;
}
