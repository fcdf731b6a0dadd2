// What hosted databases do to a relay, one thing at a time.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";

import { API, keyed, makeApi, startApi } from "../browser/http.mjs";
import { sleep, until } from "../wait.mjs";
import { IDLE_MS } from "./gateway.mjs";
import { enter, put, visit } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);
postgres.sql("create user plain");

const read = (file) => readFileSync(new URL(file, import.meta.url), "utf8");
const asPlain = ({ url }) => url.replace("postgres@", "plain@");
const leases = (database) => database.sql("select id from crdt_relays");
const answers = (database, sql, expected) => until(() => database.sql(sql) === expected || sleep(100), `${sql} gives ${expected}`);

/** What a relay logs at its start. */
async function logOf(context, table) {
  const relay = await makeApi(context, API + table);
  const child = spawn(relay.program, [relay.config]);
  let log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (log += text).includes("listening") && !child.killed && child.kill());
  await once(child, "close");
  assert.match(log, /listening/);
  return log;
}

/** A proxy for plain connections. `next` holds back the next transaction with this text, and gives its bytes and sockets. */
async function startTrap(context, database) {
  const [sockets, state] = [[], {}];
  const server = createServer((near) => {
    const far = connect(postgres.port, "127.0.0.1").on("data", (bytes) => near.destroyed || near.write(bytes));
    let [held, isTrapped] = [Buffer.alloc(0), false];
    sockets.push(near, far);
    for (const socket of [near, far]) socket.on("error", () => {});
    near.on("close", () => isTrapped || far.destroy()).on("data", (bytes) => {
      // A transaction is passed on whole, or not at all.
      held = Buffer.concat([held, bytes]);
      if (isTrapped || (held.includes("begin isolation") && !held.includes("commit\0"))) return;
      isTrapped = Boolean(state.text) && held.includes(state.text);
      if (isTrapped) {
        state.text = undefined;
        state.resolve({ bytes: held, near, far });
      } else far.write(held);
      held = Buffer.alloc(0);
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  context.after(() => [server.close(), sockets.forEach((socket) => socket.destroy())]);
  return {
    url: `${database.url.replace(postgres.port, server.address().port)}?sslmode=disable`,
    next: (text) => new Promise((resolve) => Object.assign(state, { text, resolve })),
  };
}

test("a published database of an earlier release takes new documents, once a role has updated it that may", async (context) => {
  for (const updater of ["relay", "owner"]) {
    const database = postgres.create();
    database.sql(`${read("format-1.sql")}; reset search_path; grant all on all tables in schema public to plain; create publication everything for all tables`);
    assert.match(await logOf(context, tableOf(asPlain(database))), /run schema.sql again/);
    const relay = await startApi(context, API + tableOf(asPlain(database)));
    assert.deepEqual([(await relay.count("new")).status, await visit(relay, "a")], [503, { folded: 1, committed: 2 }]);
    if (updater === "relay") await Promise.all([0, 1].map(async () => assert.doesNotMatch(await logOf(context, tableOf(database.url)), /schema.sql/)));
    else database.sql(read("../../../../crdt-sync/src/relay/database/postgres/schema.sql"));
    await until(async () => (await relay.count("new")).status === 200 || sleep(100));
    assert.doesNotMatch(await logOf(context, tableOf(asPlain(database))), /schema.sql/);
    const keyless = "select count(*) from pg_tables where schemaname = 'public' and not exists (select from pg_index where indrelid = tablename::regclass and indisprimary)";
    assert.deepEqual([database.sql(keyless), database.sql("select count(*) from crdt_store")], ["0", "1"]);
  }
});

test("a write that the database refuses stops only its document", async (context) => {
  const database = postgres.create();
  const relay = await startApi(context, `document_idle_seconds = 0\n${API}${tableOf(database.url)}`);
  const lease = leases(database);
  database.sql(`create function refuse() returns trigger language plpgsql as $$ begin raise 'no'; end $$;
    create trigger refuse before update on crdt_documents for each row when (new.name = 'bad') execute function refuse()`);
  assert.equal((await relay.count("bad")).status, 503);
  await until(async () => (await relay.count("good")).status === 200);
  await answers(database, "select count(*) from crdt_owners", "0");
  database.sql("drop trigger refuse on crdt_documents");
  assert.deepEqual([(await relay.count("bad")).status, (await relay.get("bad")).data, leases(database)], [200, { n: 1 }, lease]);
});

for (const arrives of ["in time", "late"]) {
  test(`a write whose connection breaks counts once and ends no lease, if it arrives ${arrives}`, async (context) => {
    const database = postgres.create();
    const trap = await startTrap(context, database);
    const relay = await startApi(context, API + tableOf(trap.url));
    const mark = () => relay.patch("a", { n: "counter", note: "lwwRegister" }, [{ op: "increment", path: ["n"], value: 1 }, { op: "set", path: ["note"], value: "trapped" }], keyed("once"));
    await relay.count("a");
    const [lease, trapped, first] = [leases(database), trap.next("trapped"), mark()];
    const { bytes, near, far } = await trapped;
    let answer = "";
    far.removeAllListeners("data").on("data", (part) => (answer += part));
    const deliver = () => (far.write(bytes), until(() => /COMMIT|ROLLBACK/.test(answer)));
    if (arrives === "in time") await deliver();
    near.resetAndDestroy();
    assert.equal((await first).status, 503);
    if (arrives === "late") await deliver();
    assert.match(answer, arrives === "late" ? /withdrawn/ : /COMMIT/);
    let second;
    await until(async () => (second = await mark()).status === 200 || sleep(50));
    assert.deepEqual([second.replayed, (await relay.get("a")).data.n, leases(database)], [arrives === "in time", 2, lease]);
  });
}

test("a lease outlasts a connection that goes silent, and one that breaks", async (context) => {
  const database = postgres.create();
  const trap = await startTrap(context, database);
  await startApi(context, API + tableOf(trap.url, 6));
  const lease = leases(database);
  await trap.next("renewed");
  (await trap.next("renewed")).near.resetAndDestroy();
  await answers(database, `select id from crdt_relays where expires > '${database.sql("select expires from crdt_relays")}'`, lease);
});

test("a relay makes do with fewer connections than it wants, and warns of that and of wide grants", async (context) => {
  const database = postgres.create();
  database.sql(`alter database ${database.name} connection limit 5; grant create on schema public to plain`);
  assert.match(await logOf(context, tableOf(asPlain(database))), /more connections.*wanted\D+8\b.*allowed\D+5\b/);
  const relay = await startApi(context, API + tableOf(asPlain(database)));
  await relay.count("first");
  const counted = await Promise.all(Array.from("abcdefghijkl", (name) => relay.count(name)));
  assert.deepEqual(new Set(counted.map(({ status }) => status)), new Set([200]));
  await relay.kill("SIGTERM");
  const modest = `${tableOf(database.url)}connections_max = 3\n`;
  assert.doesNotMatch(await logOf(context, modest), /more connections|have rights/);
  database.sql("grant select on crdt_relays to public");
  assert.match(await logOf(context, modest), /have rights.*public/);
});

test("rows that a policy hides do not pass for missing ones", async (context) => {
  const database = postgres.create();
  const owner = await startApi(context, API + tableOf(database.url));
  await owner.count("a");
  await owner.kill("SIGTERM");
  database.sql(`grant all on all tables in schema public to plain;
    alter table crdt_documents enable row level security; alter table crdt_journal enable row level security`);
  const relay = await startApi(context, API + tableOf(asPlain(database)));
  assert.equal((await relay.get("a")).status, 503);
  assert.match(`${(await relay.call("GET", "status")).problem}`, /BYPASSRLS/, "the relay is not ready");
  assert.match(relay.documents("backup", relay.file("backup")).stderr, /row-level security.*BYPASSRLS/);
  assert.match(owner.documents("backup", owner.file("backup")).stdout, /^1 documents/);
});

test("each schema has a store of its own", async (context) => {
  const database = postgres.create();
  const relays = await Promise.all(["one", "one", "user"].map((schema) => startApi(context, `${API}[versions]\n${tableOf(database.url)}schema = "${schema}"\n`)));
  for (const relay of relays) await relay.count("a");
  assert.equal((await relays[0].call("POST", "documents/a/versions", { body: "{}" })).status, 200);
  assert.deepEqual(await Promise.all(relays.map(async (relay) => (await relay.get("a")).data.n)), [2, 2, 1]);
  assert.equal(database.sql("select distinct schemaname from pg_tables where tablename like 'crdt%' order by 1"), "one\nuser");
});

test("without sslmode, a relay encrypts where psql does, and warns where it does not", async (context) => {
  const database = postgres.create();
  database.sql("grant create on schema public to plain");
  const log = (options = "") => logOf(context, tableOf(asPlain(database) + options));
  assert.match(await log(), /not encrypted.*offers no TLS/);
  assert.doesNotMatch(await log("?sslmode=disable"), /not encrypted/);
  const offer = (kind, settings) => {
    writeFileSync(join(postgres.folder, "data/pg_hba.conf"), `host all postgres all trust\n${kind} all plain all trust\n`);
    return postgres.offerTls(settings);
  };
  await offer("hostssl");
  assert.doesNotMatch(await log(), /not encrypted/);
  await offer("hostnossl");
  assert.match(await log(), /not encrypted.*pg_hba/);
  await offer("host", "alter system set ssl_max_protocol_version = 'TLSv1.2'; alter system set ssl_ciphers = 'ECDHE-ECDSA-AES128-SHA'");
  assert.match(await log(), /not encrypted.*handshake/);
  await assert.rejects(log("?sslmode=require"), /handshake/);
});

test("the first edit after a gateway has dropped the idle connections is stored", async (context) => {
  const database = (await postgres.hosted()).create();
  const relay = await startApi(context, API + tableOf(database.url));
  await put(enter(context, relay, "a"), "key", 1);
  const lease = leases(database);
  await sleep(IDLE_MS + 1_500);
  assert.deepEqual([(await relay.count("a")).status, (await relay.count("b")).status, leases(database)], [200, 200, lease]);
});
