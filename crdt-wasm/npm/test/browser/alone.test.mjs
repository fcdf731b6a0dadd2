// One real relay is the only voter, and no client knows an id.
import assert from "node:assert/strict";
import { test } from "node:test";

import { client, draw, drawn, leave, link, LONG, operated, peersOf, synced } from "./operator.mjs";
import { until } from "../wait.mjs";

const NO_VOTERS = { code: "UNAVAILABLE", message: /voters/ };

async function started(settings) {
  const relay = await operated(settings);
  await relay.start();
  return relay;
}

test("each call that needs voters works as a client's first one", async () => {
  const relay = await started();
  for (const ack of ["majority", "all"]) {
    const doc = client(relay);
    assert.equal((await doc.edit(() => doc.root.notes.add(ack)).acked(ack, LONG)).by.length, 1);
  }
  for (const level of ["bounded", "quorum", "linearizable", ["quorum", "committed"]]) {
    const doc = client(relay);
    assert.equal((await doc.readAt(level, { ...LONG, ms: 5_000 }, () => doc.root.notes.size)).value, 2, level);
  }
  assert.ok((await client(relay).readAt("committed", LONG, () => {})).achieved.includes("committed"));
  assert.deepEqual((await Promise.all([1, 2, 3, 4].map(() => draw(client(relay))))).sort(), [1, 2, 3, 4]);

  const plain = client(relay);
  await synced(plain);
  await relay.kill();
  await until(() => plain.health().linked.length === 0);
  assert.deepEqual([plain.health().voters, plain.health().isWell], [null, true], "who needs no voters is well offline");
});

test("commits keep one order through kills and reboots, and each outcome becomes known", async () => {
  const relay = await started();
  const [docs, numbers] = [[1, 2, 3].map(() => client(relay)), []];
  let goesOn = true;
  const drawing = Promise.all(
    docs.map(async (doc) => {
      while (goesOn) numbers.push(await draw(doc));
    }),
  );
  for (let round = 0; round <= (process.env.SHORT ? 2 : 8); round++) {
    if (round > 0) await (round % 2 ? relay.kill() : relay.powerOff()).then(() => relay.start());
    docs.forEach((doc) => doc.reconnect());
    const enough = numbers.length + 5;
    await Promise.race([drawing, until(() => numbers.length > enough)]);
  }
  goesOn = false;
  await drawing;
  const late = client(relay);
  assert.equal(await drawn(late), numbers.length);
  assert.deepEqual(numbers.toSorted((a, b) => a - b), numbers.map((_, at) => at + 1));
  for (const doc of docs) assert.equal(doc.health().violations, 0);
});

test("a backup commits in a new folder, and a client that returns late brings the lost commits", async () => {
  const [relay, ahead] = [await started(), client([])];
  const way = link(ahead, relay);
  await draw(ahead);
  relay.command("documents", "backup", relay.backup);
  await ahead.commit(() => ahead.root.tickets.set("lost", "found"), LONG);
  way.close();
  await relay.loseDisk();
  relay.command("documents", "restore", relay.backup);
  await relay.start();
  const other = client(relay);
  assert.equal(await draw(other), 2);
  link(ahead, relay);
  await synced(ahead);
  assert.equal(await draw(ahead), 4);
  assert.equal(await draw(other), 5);
  await drawn(ahead);
  assert.deepEqual(other.snapshot(), ahead.snapshot());
  assert.equal(other.root.tickets.get("lost"), "found");
});

test("after a lost data folder, the status and each error name the setting with which commits go on", async () => {
  const [token, admins] = ["a word that only operators know", 'api.admins = "a word that only operators know"\n'];
  const relay = await started(admins);
  const ask = (path, options) => fetch(`${relay.url.replace("ws", "http")}/v1/${path}`, { headers: { authorization: `Bearer ${token}`, "content-type": "application/json" }, ...options }).then((answer) => answer.json());
  const page = client(relay);
  await draw(page);
  assert.deepEqual((await ask("status")).warnings, []);
  await relay.loseDisk();
  await relay.start();
  page.reconnect();
  await until(async () => (await ask("documents/queue")).data?.tickets, "the page brings its document back");
  await assert.rejects(draw(client(relay)), { code: "UNAVAILABLE", message: /vote_alone/ });
  assert.match((await ask("status")).warnings.join(), /commits fail .* `vote_alone = true`/);
  const patch = { method: "PATCH", body: JSON.stringify({ schema: { n: "counter" }, ops: [{ op: "increment", path: ["n"], value: 1 }] }) };
  for (const [query, options] of [["level=linearizable"], ["level=quorum", patch], ["ack=majority", patch]]) {
    const { status, code, detail } = await ask(`documents/queue?${query}`, options);
    assert.deepEqual([status, code, /`vote_alone = true`/.test(detail)], [503, "no_voters", true], query);
  }

  await relay.kill();
  relay.set(`vote_alone = true\n${admins}`);
  await relay.start();
  assert.deepEqual([await draw(client(relay)), (await ask("status")).warnings], [2, []]);
});

test("of two unrelated relays only one votes, until the other is told to take over", async () => {
  const [a, b] = await Promise.all([started(), started()]);
  const both = client([a, b]);
  await assert.rejects(draw(both), NO_VOTERS);
  const [atA, atB] = [client(a), client(b)];
  assert.equal(await draw(atA), 1);
  await atB.until(() => atB.root.tickets.size === 1, LONG);
  await assert.rejects(draw(atB), NO_VOTERS);
  await assert.rejects(drawn(atB), NO_VOTERS);
  assert.equal(await draw(both), 2);

  await atB.until(() => atB.root.tickets.size === 2, LONG);
  await b.kill();
  b.set("vote_alone = true\n");
  await b.start();
  both.reconnect();
  assert.equal(await draw(client(b)), 3);
  await atA.until(() => atA.root.tickets.size === 3, LONG);
  await assert.rejects(draw(atA), NO_VOTERS);
});

test("a writer who has committed at another relay stops no commits, until that relay takes over", async () => {
  const relays = await Promise.all([started(), started()]);
  const [users, visitor] = [relays.map((relay) => client(relay)), client([])];
  const restart = async (at, settings = "") => {
    await relays[at].powerOff();
    relays[at].set(settings);
    await relays[at].start();
    users[at].reconnect();
  };
  const book = (at, name) => users[at].commit(() => users[at].root.tickets.set(name, at), LONG);
  /** Carries all that one relay has to the other. */
  const carry = async (from, name) => {
    for (const at of [from, 1 - from]) {
      const way = link(visitor, relays[at]);
      await Promise.all([visitor, users[at]].map((doc) => doc.until(() => doc.root.tickets.has(name), LONG)));
      way.close();
    }
  };
  await Promise.all([book(0, "live"), book(1, "trial")]);
  // So the second relay has the greater claim, whatever the ids are.
  await restart(1);
  await book(1, "second trial");
  await carry(1, "second trial");
  await book(0, "after the visit");
  await restart(0);
  await book(0, "after a reboot");
  await carry(0, "after a reboot");
  await book(1, "still a trial");

  await restart(1, "vote_alone = true\n");
  await book(1, "takeover");
  await carry(1, "takeover");
  await assert.rejects(draw(client(relays[0])), NO_VOTERS);
});

test("a relay does not vote for clients with other voters, or if it is told not to", async () => {
  const [relay, shy] = await Promise.all([started(), started("vote_alone = false\n")]);
  await drawn(client(relay));
  const own = client(relay, "queue", { voters: ["1".repeat(32)] });
  await synced(own);
  await assert.rejects(draw(own, { within: 200 }), { code: "NOT_YET" });
  await assert.rejects(draw(client(shy)), NO_VOTERS);
  await assert.rejects(client(shy).edit(() => {}).acked("majority", LONG), NO_VOTERS);
});

test("a lone relay gains peers, and then voters, with the same clients", async () => {
  const all = await Promise.all([started(), operated(), operated()]);
  const restart = async (settings) => {
    await Promise.all(all.map((relay) => relay.kill()));
    all.forEach((relay) => relay.set(settings + peersOf(all)));
    await Promise.all(all.map((relay) => relay.start()));
  };
  assert.equal(await draw(client(all[0])), 1);
  leave();
  await restart("");
  const doc = client(all[0]);
  assert.equal(await draw(doc), 2);
  await assert.rejects(draw(client(all[1])), NO_VOTERS);
  await assert.rejects(draw(client(all[0], "new")), NO_VOTERS);

  const voters = all.map((relay) => relay.id());
  await restart(`voters = ${JSON.stringify(voters)}\n`);
  doc.reconnect();
  assert.deepEqual((await Promise.all([doc, client(all[1]), client(all[2], "queue", { voters })].map((one) => draw(one)))).sort(), [3, 4, 5]);

  const stranger = await started();
  link(doc, stranger);
  const there = client(stranger);
  await there.until(() => there.root.tickets.size === 5, LONG);
  await assert.rejects(draw(there), NO_VOTERS);
});

test("policies ask the relay, and answer or refuse when it is gone", async () => {
  const relay = await started();
  const doc = client(relay);
  const policies = doc.policy([
    { data: "tickets", read: ["linearizable"], write: "commit", cutOff: "refuse" },
    { data: "*", read: [["quorum", "session"], "session"], write: "majority", cutOff: "answer", sla: { within: 60_000, percent: 90 } },
  ]);
  const [tickets, notes] = [policies.of("tickets"), policies.of("notes")];
  await synced(doc);
  assert.equal((await tickets.write(() => doc.root.tickets.set("1", "me"), LONG)).achieved, "commit");
  assert.equal((await notes.write(() => doc.root.notes.add("a"), LONG)).achieved, "majority");
  assert.ok((await notes.read(LONG, () => {})).achieved.includes("quorum"));

  await relay.kill();
  await until(() => doc.health().voters.reached === 0);
  await assert.rejects(tickets.read(LONG, assert.fail), { code: "UNAVAILABLE", message: /policy/ });
  assert.equal((await notes.write(() => doc.root.notes.add("b"), LONG)).achieved, "stored");
  const { value, achieved } = await notes.read(LONG, () => doc.root.notes.size);
  assert.deepEqual([value, achieved], [2, ["eventual", "session"]]);
  assert.deepEqual(policies.report().map(({ met, weaker, failed, keepsSla }) => [met, weaker, failed, keepsSla]), [[1, 0, 1, true], [2, 2, 0, false]]);
});

test("what a lone relay has on disk is stable, if nobody else has a store", async () => {
  const token = "a word that only operators know";
  const relay = await started(`api.admins = ["${token}"]\n`);
  await draw(client(relay)).then(leave);
  const answer = await fetch(`${relay.url.replace("ws", "http")}/v1/documents/queue?level=stable`, { headers: { authorization: `Bearer ${token}` } });
  assert.equal(answer.status, 200, await answer.text());
});
