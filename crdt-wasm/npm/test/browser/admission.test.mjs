// Limits that spare users, access that is taken back, and what an operator is told.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { t } from "crdt-wasm";

import { until } from "../wait.mjs";
import { ADMIN, API, SIGNED, makeApi, sign, startApi } from "./http.mjs";
import { freePort } from "./relay.mjs";

const schema = { n: t.counter() };
const times = (count, f) => Promise.all(Array.from({ length: count }, (_, at) => f(at)));
const state = ({ doc }) => doc.status.snapshot().server;
const becomes = (client, wanted) => until(() => state(client) === wanted, `a client is ${wanted}`);
const source = (path) => new URL(`../../../../${path}`, import.meta.url);

async function serve(context, answer) {
  const server = createServer(async (request, response) => answer(await json(request), response)).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}/`;
}

/** Each token is a user. `verdicts` has the status for those who are not simply let in. */
async function startHook(context) {
  const hook = { verdicts: {}, asked: 0 };
  const url = await serve(context, ({ token }, response) => {
    hook.asked++;
    response.writeHead(hook.verdicts[token] ?? 200).end(JSON.stringify({ access: "write", user: token }));
  });
  return Object.assign(hook, { table: `[hook]\nurl = "${url}"\n` });
}

test("a valid token is answered while wrong ones from its address still wait", async (context) => {
  const relay = await startApi(context, API + SIGNED);
  let refused = 0;
  const wrong = times(20, () => relay.get("a", { token: "wrong" }).then(() => refused++));
  await until(() => refused >= 10, "the first refusals");
  assert.equal((await relay.count("a", { token: sign("a") })).status, 200);
  await becomes(relay.client("a", schema, { token: sign("a"), share: false }), "synced");
  assert.ok(refused < 20);
  await wrong;
});

test("those who have signed in do not share the limits of their address", async (context) => {
  const limits = "limits.address = { documents_max = 2, new_documents_per_minute = 2 }\n";
  const relay = await startApi(context, `${limits}${API}${SIGNED}[documents.listed]\ntokens = "a long listed token"\n`);
  const as = (sub, iat) => ({ token: sign({ all: true }, "write", { sub, iat }) });
  const made = async (options) => (await times(3, (at) => relay.count(`${options(0).token.slice(-9)} ${at}`, options(at)))).map(({ status }) => status).sort();
  for (const user of ["ada", "bob"]) assert.deepEqual(await made((at) => as(user, at)), [200, 200, 429]);
  assert.deepEqual(await made(() => ({ token: ADMIN })), [200, 200, 200]);
  await times(6, (at) => becomes(relay.client(`desk ${at}`, schema, as(`user ${at}`)), "synced"));
  await becomes(relay.client("listed", schema, { token: "a long listed token" }), "synced");

  const open = await startApi(context, limits + API);
  const strangers = await times(3, (at) => open.count(`${at}`, { token: `made up ${at}` }));
  assert.deepEqual(strangers.map(({ status }) => status).sort(), [200, 200, 429]);
});

for (const [cause, setting, act] of [
  ["a reload", "", (relay) => relay.signal("SIGHUP")],
  ["its age", "recheck_seconds = 1\n", () => {}],
  ["an admin's call", "", async (relay) => assert.equal((await relay.call("POST", "access/refresh")).relays, 1)],
]) {
  test(`after ${cause}, a dismissed user is out, and a failing hook sends nobody away`, async (context) => {
    const hook = await startHook(context);
    const relay = await startApi(context, API + hook.table + setting);
    const [ines, omar] = ["ines", "omar"].map((token) => relay.client("board", schema, { token }));
    await Promise.all([ines, omar].map((client) => becomes(client, "synced")));
    assert.equal((await relay.call("POST", "access/refresh", { token: "omar" })).status, 401);
    hook.verdicts = { ines: 403, omar: 500 };
    await act(relay);
    await becomes(ines, "refused");
    for (const { doc } of [ines, omar]) doc.root.n.increment(doc === ines.doc ? 10 : 1);
    await until(async () => (await relay.get("board")).data?.n === 1, "the edit of the other user");
  });
}

test("a passing 404 of the hook sends nobody away, but a verdict or a lasting one does", async (context) => {
  let [isDeploying, asked, failsAt] = [false, 0, 0];
  const url = await serve(context, ({ token }, response) => {
    asked += token === "omar";
    if (!isDeploying) return response.end('{"access":"write"}');
    if (token === "omar" && asked === failsAt) return response.writeHead(503).end();
    response.writeHead(404).end(token === "ines" ? '{"access":"none"}' : "404 page not found");
  });
  const relay = await startApi(context, `${API}[hook]\nurl = "${url}"\n`);
  const [ines, omar] = ["ines", "omar"].map((token) => relay.client("board", schema, { token }));
  await Promise.all([ines, omar].map((client) => becomes(client, "synced")));
  async function recheck() {
    const before = asked;
    await relay.call("POST", "access/refresh");
    await until(() => asked > before || state(omar) === "refused", "the hook is asked");
  }
  isDeploying = true;
  for (let round = 0; round < 5; round++) await recheck();
  await becomes(ines, "refused");
  assert.equal((await relay.get("board", { token: "newcomer" })).status, 401);
  omar.doc.root.n.increment(1);
  await until(async () => (await relay.get("board")).data?.n === 1, "the edit of the connected user");
  // A verdict starts the count anew. Another failure neither does that, nor counts.
  isDeploying = false;
  await recheck();
  const start = asked;
  [isDeploying, failsAt] = [true, start + 15];
  await until(async () => (await recheck(), state(omar) === "refused"), "a lasting 404 refuses");
  assert.equal(asked - start, 30 + 3, "30 that pass, the 503, the one that ends the link, and the one that refuses the next");
});

test("the admin's call and the status reach the other relays, and name one that is silent", async (context) => {
  const [hook, relays] = [await startHook(context), await times(2, () => makeApi(context, API, { embedded: true }))];
  for (const relay of relays) relay.configure(hook.table + relays.map(({ url }) => `[[peers]]\naddress = "${url}"\ntokens = "a word that only relays know"\n`).join(""));
  await Promise.all(relays.map((relay) => relay.start()));
  const ines = relays[1].client("board", schema, { token: "ines" });
  await becomes(ines, "synced");
  hook.verdicts.ines = 403;
  await until(async () => (await relays[0].call("POST", "access/refresh")).relays === 2, "both relays answer");
  await becomes(ines, "refused");
  const { relays: [other, ...more] } = await relays[0].call("GET", "status");
  assert.deepEqual([other.address, other.status.problem, other.status.refused.rules_changed, more], [relays[1].url, null, 1, []]);
  await relays[1].kill();
  const { status, detail } = await relays[0].call("POST", "access/refresh");
  assert.deepEqual([status, detail.endsWith(relays[1].url)], [503, true]);
  assert.deepEqual((await relays[0].call("GET", "status")).relays, [{ address: relays[1].url, status: null }]);
});

test("the admin's call for one user or one document asks the hook about no other, at any relay", async (context) => {
  const asked = [];
  const url = await serve(context, ({ token, name }, response) => (asked.push(`${token} ${name}`), response.end(JSON.stringify({ access: "write", user: token }))));
  const relays = await times(2, () => makeApi(context, API, { embedded: true }));
  for (const relay of relays) relay.configure(`[hook]\nurl = "${url}"\n${relays.map(({ url }) => `[[peers]]\naddress = "${url}"\ntokens = "a word that only relays know"\n`).join("")}`);
  await Promise.all(relays.map((relay) => relay.start()));
  const refresh = (query) => relays[0].call("POST", "access/refresh", { query });
  await until(async () => (await refresh()).relays === 2, "both relays answer");
  const places = relays.flatMap((relay) => ["ines", "omar"].flatMap((token) => ["a", "b"].map((name) => relay.client(name, schema, { token }))));
  await Promise.all(places.map((client) => becomes(client, "synced")));

  // A question too many would show among those of the next call at the latest.
  asked.length = 0;
  for (const [query, atEachRelay] of [
    [{ user: "nobody" }, []],
    [{ user: "ines" }, ["ines a", "ines b"]],
    [{ document: "b" }, ["ines b", "omar b"]],
    [{ user: "omar", document: "a" }, ["omar a"]],
    [{}, ["ines a", "ines b", "omar a", "omar b"]],
  ]) {
    assert.equal((await refresh(query)).relays, 2);
    await until(() => asked.length >= 2 * atEachRelay.length, "the hook is asked");
    assert.deepEqual(asked.splice(0).sort(), [...atEachRelay, ...atEachRelay].sort(), JSON.stringify(query));
  }
  assert.equal((await refresh({ user: "" })).status, 400);
});

test("a raised quota lets a waiting edit pass", async (context) => {
  const relay = await startApi(context, "document_bytes_max = 5_000\n");
  const page = relay.client("page", { picture: t.lwwRegister() });
  page.doc.root.picture.set(crypto.getRandomValues(new Uint8Array(6_000)));
  await until(() => page.doc.status.snapshot().overQuota, "the edit is refused");
  writeFileSync(relay.config, readFileSync(relay.config, "utf8").replace("5_000", "50_000"));
  relay.signal("SIGHUP");
  await becomes(page, "synced");
});

test("a full store says which setting to raise", async (context) => {
  const relay = await startApi(context, `documents_max = 1\n${API}`);
  // The status waits two seconds for the store, which a busy machine can exceed. It has no warnings then, and says why.
  async function warnings() {
    let status;
    await until(async () => (status = await relay.call("GET", "status")).problem !== "the store does not answer", "the store answers");
    return status.warnings;
  }
  assert.deepEqual(await warnings(), []);
  assert.equal((await relay.count("a")).status, 200);
  const { code, detail } = await relay.count("b");
  assert.deepEqual([code, /documents_max/.test(detail), await warnings()], ["full", true, [detail]]);
  assert.equal((await relay.count("a")).status, 200);
});

test("each metric of the manual, and each reason for a refusal, is there from the start", async (context) => {
  const port = await freePort();
  await startApi(context, `status = "127.0.0.1:${port}"\n`);
  let metrics;
  await until(() => fetch(`http://127.0.0.1:${port}/metrics`).then(async (answer) => (metrics = await answer.text()), () => false), "the metrics");
  const found = (path, pattern) => [...readFileSync(source(path), "utf8").matchAll(pattern)].map((match) => match[1]);
  const pages = ["crdt-sync/RELAY.md", ...readdirSync(source("docs"), { recursive: true }).filter((name) => name.endsWith(".md") && !name.endsWith("clusters.md")).map((name) => `docs/${name}`)];
  const names = [...pages.flatMap((page) => found(page, /`(crdt_relay_\w+)`/g)), "crdt_relay_store_seconds_count", "crdt_relay_leases_lost_total"];
  const reasons = found("crdt-sync/src/relay/base/close_reason.rs", /Self::new\(\s*\w+,\s*"(\w+)"/g).map((why) => `crdt_relay_refused_total{reason="${why}"}`);
  assert.ok(names.length > 2 && reasons.length > 20);
  assert.deepEqual([...names, ...reasons].filter((name) => !metrics.includes(`\n${name} 0\n`)), []);
});

for (const [status, headers] of [[429, { "retry-after": "120" }], [503, { "retry-after": new Date(4e12).toUTCString() }], [410, {}]]) {
  test(`a receiver of webhooks that answers ${status} gets a pause for all documents, and misses nothing`, async (context) => {
    const heard = [];
    const url = await serve(context, ({ data }, response) => response.writeHead(heard.push(data.name) === 1 ? status : 204, headers).end());
    const relay = await startApi(context, `${API}[webhook]\nurl = "${url}"\nsecrets = "whsec_${Buffer.alloc(32, 7).toString("base64")}"\ninterval_ms = 20\n`);
    await relay.count("a");
    await until(() => heard.length > 0, "a webhook");
    await sleep(500);
    await relay.count("b");
    await sleep(500);
    assert.deepEqual(heard, ["a"]);
    relay.signal("SIGHUP");
    await until(() => heard.length === 3, "both after a reload");
  });
}
