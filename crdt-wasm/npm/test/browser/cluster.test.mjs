// Three real relays with a store each, which lose processes, computers and disks.
import assert from "node:assert/strict";
import { test } from "node:test";

import { client, draw, drawn, leave, link, LONG, operated, peersOf, synced } from "./operator.mjs";
import { freePort } from "./relay.mjs";
import { sleep, until } from "../wait.mjs";

const ADMIN = "a word that only operators know";

async function configure(relay, voters, peers) {
  relay.status = `127.0.0.1:${await freePort()}`;
  relay.set(`status = "${relay.status}"\nvoters = ${JSON.stringify(voters)}\napi.admins = ["${ADMIN}"]\n${peersOf(peers)}`);
}

async function cluster() {
  const all = await Promise.all([1, 2, 3].map(() => operated()));
  const voters = all.map((relay) => relay.id());
  for (const relay of all) await configure(relay, voters, all);
  await Promise.all(all.map((relay) => relay.start()));
  await complete(...all);
  return { all, voters };
}

const ready = (relay, query = "") => fetch(`http://${relay.status}/readyz?${query}`).then(async (answer) => `${answer.status} ${await answer.text()}`, String);

async function says(relay, words, query) {
  let last;
  await until(async () => words.test((last = await ready(relay, query))) || sleep(25), "", 90_000).catch(() => assert.match(last, words));
}

const complete = (...relays) => Promise.all(relays.map((relay) => says(relay, /^200.*complete: yes/s, "complete")));

test("a new document commits with one voter down, and /readyz tells when it can't", async () => {
  const [a, b, c] = (await cluster()).all;
  await c.kill();
  assert.equal(await draw(client(a, "first")), 1);
  const quiet = client(a, "first");
  await quiet.edit(() => quiet.root.notes.add("a")).acked("majority", LONG);
  assert.equal(quiet.health().voters.reached, 1);
  await quiet.policy([{ data: "*", read: ["eventual"], cutOff: "refuse" }]).of("notes").read(LONG, () => {});
  await says(a, /^200.*quorum: yes, 2 of 3/s, "quorum");
  leave();

  await b.kill();
  await says(a, /^503.*quorum: no, 1 of 3/s, "quorum");
  assert.match(await ready(a), /^200 ready\nquorum: no/, "edits go on");
  await b.start();
  assert.equal(await draw(client(b, "second")), 1, "a kill costs no vote");
  leave();

  await b.powerOff();
  await b.start();
  await assert.rejects(draw(client(b, "third"), { within: 400 }), { code: "NOT_YET" }, "its disk may be an old one");
  leave();
  await c.start();
  await complete(b, c);
  await a.kill();
  assert.equal(await draw(client(c, "first")), 2, "both have the closed document, and a vote on it");
});

test("all three disks are replaced in turn, and closed documents keep their data and their order", async () => {
  const { all, voters } = await cluster();
  const names = Array.from({ length: Number(process.env.DOCUMENTS ?? 3) }, (_, at) => `closed-${at}`);
  for (const name of names) await draw(client(all[0], name)).then(leave);
  const away = client([], names[0], { voters });
  const way = link(away, all[1]);
  assert.equal(await draw(away), 2);
  way.close();

  // The first one twice: by then its id has been written under.
  for (const at of process.env.SHORT ? [0, 1, 2] : [0, 1, 2, 0]) {
    await all[at].loseDisk();
    all[at].command("voters", "replace", voters[at]);
    await all[at].start();
    await complete(...all);
  }
  assert.match(all[2].command("documents", "list"), /closed-1/);
  await all[1].kill();
  link(away, all[0]);
  assert.equal(await draw(away), 3);
  assert.equal(away.health().violations, 0);
  for (const name of names.slice(1)) assert.equal(await draw(client(all[2], name)).finally(leave), 2);
  assert.equal(await draw(client(all[0], "new", { voters })), 1);
});

test("a relay with a new disk neither serves a missing document as empty, nor decides it again", async () => {
  const { all: [a, b, c], voters } = await cluster();
  await c.kill();
  await draw(client(a)).then(leave);
  await Promise.all([a.loseDisk(), b.kill()]);
  a.command("voters", "replace", voters[0]);
  await a.start();
  async function isTurnedAway() {
    const { status } = link(client([]), a);
    await until(() => ["offline", "synced"].includes(status.snapshot().state));
    assert.equal(status.snapshot().state, "offline");
    leave();
  }
  await isTurnedAway();
  await says(a, /^503/, "complete");

  await c.start();
  await says(a, /^503.*complete: no.*waiting for/s, "complete");
  await isTurnedAway();
  await assert.rejects(draw(client(c), { within: 500 }), { code: "NOT_YET" });
  leave();
  await b.start();
  await complete(a);
  await Promise.all([b.kill(), c.kill()]);
  const late = client(a);
  await synced(late);
  assert.equal(late.root.tickets.size, 1);
});

test("a relay that was down hears of deletions, and a replaced one stops", async () => {
  const { all, voters } = await cluster();
  const [a, b, c] = all;
  for (const name of ["gone", "dropped", "kept"]) await draw(client(c, name)).then(leave);
  // A peer that still has a document open would bring it back.
  await Promise.all(all.map((relay) => relay.kill()));
  await Promise.all([a.start(), b.start()]);
  c.command("documents", "drop-copy", "dropped");
  const deleted = await fetch(`${a.url.replace("ws", "http")}/v1/documents/gone`, { method: "DELETE", headers: { authorization: `Bearer ${ADMIN}` } });
  assert.ok(deleted.ok, await deleted.text());
  await c.start();
  await complete(c);
  assert.deepEqual(c.command("documents", "list").match(/gone|dropped|kept/g), ["kept"]);
  await until(() => !b.command("documents", "list").includes("gone") || sleep(100));

  assert.throws(() => c.command("voters", "replace", voters[2]), /stop it first/);
  assert.throws(() => c.command("voters", "replace", voters[0]), /that of the voter/);
  assert.throws(() => c.command("voters", "replace", "1".repeat(32)), /not among the voters/);
  assert.throws(() => c.command("voters", "replace", "c"), /no id/);
  const heir = await operated();
  await configure(heir, voters, all);
  heir.command("voters", "replace", voters[2]);
  await heir.start();
  await says(heir, /^503.*has not taken over/);
  await assert.rejects(draw(client(heir, "kept"), { within: 600 }), { code: "NOT_YET" });
  assert.equal(await draw(client(c, "kept")), 2, "a mistyped id does not depose a voter that runs");

  await c.kill();
  await sleep(100);
  assert.match(await ready(heir), /^503/, "nor one that is restarted");
  await c.start();
  await drawn(client(c, "kept"));
  c.pause();
  await heir.kill();
  await configure(heir, voters, [a, b]);
  await heir.start();
  await complete(heir);
  c.resume();
  await says(c, /^503/);
  await b.kill();
  assert.equal(await drawn(client(heir, "kept")), 2);
});

/** The documents of a relay. The command fails until the relay has made its store. */
function listed(relay) {
  try {
    return relay.command("documents", "list");
  } catch (error) {
    assert.match(error.stderr, /there is no store/);
    return "";
  }
}

test("without voters, a relay copies other documents unless it is told not to", async () => {
  const all = await Promise.all([1, 2, 3].map(() => operated()));
  const [hub, edge, spare] = all;
  for (const relay of all) relay.set(`${relay === edge ? "copy_documents = false\n" : ""}${peersOf(all)}`);
  await hub.start();
  const doc = client(hub, "closed");
  await doc.edit(() => doc.root.notes.add("a")).acked(1, LONG).then(leave);
  await hub.kill();
  await Promise.all([hub.start(), edge.start()]);
  await synced(client(edge, "other"));
  await sleep(200);
  assert.doesNotMatch(listed(edge), /closed/);
  await spare.start();
  await until(() => listed(spare).includes("closed") || sleep(100));
});

test("nobody gets a number twice while voters are killed, rebooted and replaced", { skip: Boolean(process.env.SHORT) }, async (context) => {
  const { all, voters } = await cluster();
  const [numbers, rounds] = [[], Number(process.env.ROUNDS ?? 3)];
  let round = 0;
  async function keepDrawing(relay) {
    for (let turn = 0; round < rounds; turn++) {
      const doc = client(relay, turn % 2 ? "old" : `new-${round}`);
      await draw(doc, { within: 1_000 }).then(
        (number) => numbers.push(`${doc.documentId} ${number}`),
        (error) => assert.match(error.code, /NOT_YET|UNKNOWN/),
      );
      doc.dispose();
      await sleep(50);
    }
  }
  const drawing = Promise.all(all.map(keepDrawing));
  context.after(() => (round = rounds));
  for (; round < rounds; round++) {
    const [at, fault] = [round % 3, ["loseDisk", "powerOff", "kill", "loseDisk"][round % 4]];
    await all[at][fault]();
    const enough = numbers.length + 6;
    await Promise.race([drawing, until(() => numbers.length >= enough)]);
    if (fault === "loseDisk") all[at].command("voters", "replace", voters[at]);
    await all[at].start();
    await complete(...all);
  }
  await drawing;
  assert.deepEqual(numbers, [...new Set(numbers)]);
  for (const relay of all) assert.ok((await drawn(client(relay, "old"))) >= numbers.filter((one) => one.startsWith("old")).length);
  context.diagnostic(`${numbers.length} commits`);
});

test("a read at one of two voters counts the vote that this one recovers meanwhile", async () => {
  const all = await Promise.all([1, 2].map(() => operated()));
  const [a, b] = all;
  for (const relay of all) await configure(relay, all.map((one) => one.id()), all);
  await Promise.all([a.start(), b.start()]);
  await draw(client(a)).then(leave);
  await complete(a, b);
  b.pause();
  await a.powerOff();
  await a.start();
  const read = fetch(`${a.url.replace("ws", "http")}/v1/documents/queue?level=linearizable&within_ms=10000`, { headers: { authorization: `Bearer ${ADMIN}` } });
  await sleep(1_200);
  b.resume();
  const answer = await read;
  assert.equal(answer.status, 200, await answer.text());
});
