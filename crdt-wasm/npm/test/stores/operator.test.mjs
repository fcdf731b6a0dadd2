// What an operator is told by a relay, and what the commands and the manual's scripts do.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { json } from "node:stream/consumers";
import { after, test } from "node:test";

import { API, makeApi, startApi } from "../browser/http.mjs";
import { peersOf } from "../browser/operator.mjs";
import { sleep, until } from "../wait.mjs";
import { enter, put } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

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

test("a refused version raises a warning, and the next saved one ends it", async (context) => {
  const relay = await startApi(context, `${API}[versions]\npause_seconds = 0\ncount_max = 2\n`);
  async function save(version) {
    await relay.count("a");
    const { status } = await relay.call("POST", "documents/a/versions", { body: JSON.stringify(version) });
    return { status, warns: /version was not saved/.test((await relay.call("GET", "status")).warnings.join()) };
  }
  assert.deepEqual(await save({ name: "first" }), { status: 200, warns: false });
  assert.deepEqual(await save({ name: "one name too many" }), { status: 413, warns: true });
  assert.deepEqual(await save({}), { status: 200, warns: false });
});

test("peers and the webhook hear of a deletion by command, while the relays run", async (context) => {
  const heard = [];
  const receiver = createServer(async (request, response) => [heard.push(await json(request)), response.end()]);
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  context.after(() => receiver.close());
  const relays = await Promise.all([0, 1].map(() => makeApi(context, `document_idle_seconds = 0\n${API}`)));
  const [relay, peer] = relays;
  relay.configure(`[webhook]\nurl = "http://127.0.0.1:${receiver.address().port}/"\nsecrets = "whsec_${btoa("a key that signs only in this test")}"\n`);
  for (const each of relays) each.configure(peersOf(relays));
  await Promise.all(relays.map((each) => each.start()));
  await until(async () => (await relay.count("a")).status === 200);
  await until(async () => (await peer.names()).includes("a") || sleep(50));

  await until(() => relay.documents("delete-for-good", "a").status === 0 || sleep(200));
  await until(async () => (await peer.names()).length === 0 || sleep(50));
  assert.equal((await peer.get("a")).status, 410);
  await until(() => heard.some(({ type, data }) => type === "document.deleted" && data.name === "a") || sleep(50));
});

const SECRET = "5b1a48c2a6e4d8f0b2c4e6a83f9c0d7e5b1a48c2";
const WAYS_TO_CONFIGURE = {
  "only a file": () => ({}),
  "the data folder in a variable": (relay) => ({ env: { CRDT_RELAY__DATA: relay.file("elsewhere") } }),
  "a secret in a variable": () => ({ lines: '[signed_tokens]\nalgorithm = "HS256"\n', env: { CRDT_RELAY__SIGNED_TOKENS__SECRET: SECRET } }),
  "the database in the file": () => ({ lines: tableOf(postgres.create().url) }),
  "the database in a variable": () => ({ env: { CRDT_RELAY__POSTGRES__URL: postgres.create().url } }),
};

for (const [way, settingsOf] of Object.entries(WAYS_TO_CONFIGURE)) {
  test(`the manual's nightly script restores its backup into a scratch folder, with ${way}`, async (context) => {
    const relay = await makeApi(context);
    const { lines = "", env } = settingsOf(relay);
    relay.configure(lines);
    Object.assign(relay.env, env);
    await relay.start();
    assert.equal((await relay.count("a")).status, 200);

    const [programs, backups] = ["programs", "backups"].map(relay.file);
    mkdirSync(programs);
    symlinkSync(resolve(relay.program), `${programs}/crdt-relay`);
    const page = readFileSync(new URL("../../../../docs/operation/backups.md", import.meta.url), "utf8");
    const [script] = page.match(/#!\/bin\/sh.*?(?=```)/s);
    const adapted = script.replaceAll("/var/backups/crdt-relay", backups).replaceAll("/etc/crdt-relay/relay.toml", relay.config);
    const { status, stdout, stderr } = spawnSync("sh", ["-c", adapted], { env: { ...relay.env, PATH: `${programs}:${process.env.PATH}` }, encoding: "utf8" });
    assert.equal(status, 0, stderr);
    assert.match(stdout, /^1 documents written.*\n1 documents restored; 0 are there already.*\n1 good, 0 damaged/s);
    assert.match(readdirSync(backups).join(), /^[\d-]+\.backup$/);
  });
}
