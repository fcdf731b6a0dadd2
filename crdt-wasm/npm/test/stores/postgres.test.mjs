// What only relays on PostgreSQL do.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import WebSocket from "ws";

import { API, keyed, startApi } from "../browser/http.mjs";
import { sleep, until } from "../wait.mjs";
import { documents, enter, LONG, newest, put, run, startRelays, visit } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

const answers = (database, sql, expected) => until(() => database.sql(sql) === expected || sleep(100), `${sql} gives ${expected}`);

test("three relays hold three times the open documents of one, though all clients come to the first", async (context) => {
  const [database, each] = [postgres.create(), process.env.SHORT ? 10 : 80];
  const settings = `documents_open_max = ${each}\n${tableOf(database.url)}`;
  await startRelays(context, 2, settings);
  await answers(database, "select count(address) from crdt_relays", "2");
  const [first] = await startRelays(context, 1, settings);
  const docs = Array.from({ length: 3 * each }, (_, at) => enter(context, first, `document ${at}`));
  await Promise.all(docs.map((doc) => put(doc, "key", 1)));
  await answers(database, "select count(*) from crdt_owners group by relay", [each, each, each].join("\n"));
  await assert.rejects(put(enter(context, first, "one too many"), "key", 1, { within: 500 }));
  assert.ok(docs.every((doc) => doc.status.snapshot().link === "synced"));
});

test("while the database is away, nothing is acknowledged or passed on, and nothing is lost", async (context) => {
  const relays = await startRelays(context, 2, tableOf(postgres.create().url));
  const docs = relays.map((relay) => enter(context, relay, "a"));
  await Promise.all(docs.map((doc, at) => put(doc, `before ${at}`, 1)));
  await postgres.crash();
  const outcomes = await Promise.allSettled(docs.map((doc, at) => put(doc, `during ${at}`, 1, { within: 700 })));
  const seen = docs.map((doc, at) => [outcomes[at].status, doc.status.snapshot().unacked, doc.root.map.has(`during ${1 - at}`)]);
  await postgres.start();
  assert.deepEqual(seen, [["rejected", 1, false], ["rejected", 1, false]]);
  await until(() => docs.every((doc) => doc.status.snapshot().unacked === 0));
  assert.equal(Object.keys(await visit(relays[0], "a")).length, 4);
});

test("HTTP requests reach the owner through any relay, and a key counts once after the owner is killed", async (context) => {
  const settings = API + tableOf(postgres.create().url, 2);
  const [owner, other] = await Promise.all([0, 1].map(() => startApi(context, settings, { embedded: true })));
  const [doc, long] = [enter(context, owner, "a"), "x".repeat(400_000)];
  for (const key of ["one", "two", "three"]) await put(doc, key, long);
  assert.equal((await other.count("a", keyed("once"))).replayed, false);
  assert.deepEqual((await other.get("a", { query: { level: "linearizable" } })).data, { n: 1, map: { one: long, two: long, three: long } });
  const resident = async () => (await other.call("GET", "status")).memory.resident_bytes;
  const forwarded = enter(context, other, "a");
  await put(forwarded, "one", long);
  assert.ok((await resident()) > 0, "a forwarded link counts in the account");
  await forwarded.dispose();
  await until(async () => (await resident()) === 0, "the link's memory has come back");
  await owner.kill();
  await until(async () => (await other.count("a", keyed("once"))).replayed);
  assert.equal((await other.get("a")).data.n, 1);
  await owner.start();
  assert.equal((await owner.delete("a")).status, 204);
  assert.deepEqual([(await other.get("a")).status, await other.names()], [410, []]);
  await until(() => doc.status.snapshot().server === "refused");
});

test("a relay that no longer owns a document stores no version of it", async (context) => {
  const database = postgres.create();
  const relay = await startApi(context, `${API}[versions]\n${tableOf(database.url)}`, { embedded: true });
  const save = (name) => relay.call("POST", "documents/a/versions", { body: JSON.stringify({ name }) });
  await relay.count("a");
  assert.equal((await save("early")).status, 200);
  const before = database.sql("table crdt_versions");
  database.sql("insert into crdt_relays values (1, '', null, 0, 'infinity'); update crdt_owners set relay = 1");
  assert.deepEqual([(await save("late")).status, database.sql("table crdt_versions")], [503, before]);
});

test("a lost row of versions is damage, also in the tables of an earlier release", async (context) => {
  const database = postgres.create();
  const relay = await startApi(context, `${API}[versions]\n${tableOf(database.url)}`, { embedded: true });
  const save = (name) => relay.count(name).then(() => relay.call("POST", `documents/${name}/versions`, { body: "{}" }));
  await save("old");
  database.sql("drop table crdt_versioned; drop function crdt_note_versions cascade");
  assert.equal((await relay.call("GET", "documents/old/versions")).status, 200);
  await save("new");
  database.sql("delete from crdt_versions");
  for (const name of ["old", "new"]) {
    assert.equal((await relay.call("GET", `documents/${name}/versions`)).code, "versions_damaged");
    assert.equal((await relay.delete(name)).status, 204);
  }
  assert.equal(database.sql("select count(*) from crdt_versioned"), "0");
});

test("nobody takes over while a flush of the paused owner is under way", async (context) => {
  const database = postgres.create();
  const [owner, heir] = await startRelays(context, 2, tableOf(database.url, 2));
  const doc = enter(context, owner, "a");
  await put(doc, "first", 1);
  database.sql(`create table gate as select 1;
    create function slow() returns trigger language plpgsql as $$
      begin while exists (select from gate) loop perform pg_sleep(0.05); end loop; return new; end $$;
    create trigger slow before insert on crdt_journal for each row when (position('late' in new.entry) > 0) execute function slow()`);
  doc.root.map.set("late", 1);
  await answers(database, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'", "1");
  owner.pause();
  await answers(database, "select count(*) from crdt_relays where expires < now() - interval '1 s'", "1");
  assert.equal(database.sql("select count(*) from pg_locks where not granted"), "0", "the other relay does not wait for it");
  database.sql("delete from gate");
  assert.deepEqual(await visit(heir, "a"), { first: 1, late: 1 });
});

/** Each saves a database, and returns how to put it back. */
const BACKUPS = {
  "a dump": ({ url, sql }) => sql.bind(null, postgres.run("pg_dump", ["--clean", url])),
  "a dump of the rows": ({ url, sql }) => {
    const tables = sql("select string_agg(tablename, ',') from pg_tables where schemaname = 'public'");
    return sql.bind(null, `truncate ${tables};\n${postgres.run("pg_dump", ["--data-only", url])}`);
  },
  "a copy of the database": ({ name }) => {
    postgres.sql(`create database saved template ${name}`);
    return () => postgres.sql(`drop database ${name}; alter database saved rename to ${name}`);
  },
};

for (const [backup, save] of Object.entries(BACKUPS)) {
  test(`after ${backup} is put back, commits go on, and a client brings back what came after it`, async (context) => {
    const database = postgres.create();
    const [relay] = await startRelays(context, 1, tableOf(database.url));
    const commit = (key) => visit(relay, "a", (doc) => doc.commit(() => doc.root.map.set(key, 1), LONG).then(() => doc.encode()));
    const whileStopped = (f) => relay.kill("SIGTERM").then(() => f(database)).finally(() => relay.start());
    await commit("saved");
    const putBack = await whileStopped(save);
    const kept = await commit("lost");
    await whileStopped(putBack);
    await commit("new");
    enter(context, relay, "a").merge(kept);
    await until(async () => Object.keys(await visit(relay, "a")).length === 3 || sleep(100), "all three are there");
  });
}

test("neither a running relay nor a backup takes a blank database for its store", async (context) => {
  const database = postgres.create();
  const [relay] = await startRelays(context, 1, tableOf(database.url, 2));
  await visit(relay, "a", (doc) => put(doc, "key", 1));
  database.sql("alter schema public rename to away; create schema public");
  assert.match((await documents(relay, "backup", `${relay.config}.backup`)).text, /crdt_store/);
  await startRelays(context, 1, tableOf(database.url));
  await assert.rejects(visit(relay, "a", (doc) => doc.readAt("linearizable", { within: 1_500 }, () => {})));
  database.sql("alter schema public rename to blank; alter schema away rename to public");
  assert.deepEqual(await visit(relay, "a"), { key: 1 });
});

test("a full relay hands a document to a new one that it can reach, while clients keep asking for it", async (context) => {
  const table = tableOf(postgres.create().url, 2);
  const [full] = await startRelays(context, 1, `documents_open_max = 1\n${table}`);
  await put(enter(context, full, "a"), "key", 1);
  const attempt = () => visit(full, "b", (doc) => put(doc, "key", 1, { within: 400 }));
  await assert.rejects(attempt());
  const others = [`${table}advertise = "${full.url}"`, `documents_open_max = 1\n${table}`].map((settings) => startRelays(context, 1, settings));
  await Promise.all([...others, until(() => attempt().catch(() => false))]);
});

test("damage stops one document, is never served as a deletion, and can be rescued", async (context) => {
  const database = postgres.create();
  const [relay] = await startRelays(context, 1, tableOf(database.url));
  const last = "number = (select next - 1 from crdt_documents where document = crdt_journal.document) and";
  const damages = { changed: `update crdt_journal set entry = entry || 'x' where ${last}`, cut: `delete from crdt_journal where ${last}`, headless: "delete from crdt_documents where" };
  const names = Object.keys(damages);
  for (const name of [...names, "whole"]) await visit(relay, name, (doc) => put(doc, "key", name));
  await relay.kill("SIGTERM");
  for (const name of names) database.sql(`${damages[name]} document = (select document from crdt_documents where name = '${name}')`);
  assert.match((await documents(relay, "check")).text, /1 good, 3 damaged/);
  await relay.start();
  await Promise.all(names.map((name) => assert.rejects(visit(relay, name, (doc) => doc.readAt("quorum", { within: 500 }, () => {})))));
  assert.deepEqual(await visit(relay, "whole"), { key: "whole" });
  await relay.kill("SIGTERM");
  for (const name of names) {
    const [, file] = (await documents(relay, "rescue", name)).text.match(/salvage \w+ (.*)`/);
    assert.match((await documents(relay, "salvage", name, file)).text, /^1 entries added/);
  }
  await relay.start();
  for (const name of names) assert.deepEqual(await visit(relay, name), { key: name });
});

test("a relay that would serve wrongly does not start, and says why without the password", async (context) => {
  const [newer, { url }] = [postgres.create(), postgres.create()];
  newer.sql("create table crdt_store as select 2 as version");
  const [relay] = await startRelays(context, 1, "");
  await visit(relay, "a", (doc) => put(doc, "key", 1));
  await relay.kill();
  for (const [settings, expected] of [
    [`data = "data"\n${tableOf(url)}`, /would open empty.*documents backup/],
    [tableOf(`${url}x`), /does not exist/],
    [tableOf(newer.url), /newer/],
    [tableOf("mysql://ada@localhost"), /must be a postgresql:\/\/ URL/],
    [tableOf(url, 0), /lease_seconds/],
    [`${tableOf(url)}advertise = "http://localhost"`, /advertise/],
    [`${tableOf(url)}[[peers]]\naddress = "127.0.0.1:1"\ntokens = "a word that only relays know"`, /remove \[\[peers/],
  ]) {
    writeFileSync(relay.config, `address = "127.0.0.1:0"\nothers = true\n${settings.replace("@", ":sesame@")}`);
    const { status, text } = await run(relay, relay.config);
    assert.match(text, expected);
    assert.deepEqual([status, text.includes("sesame")], [1, false]);
  }
});

test("a socket without the owner's secret is not believed", async (context) => {
  const [relay] = await startRelays(context, 1, tableOf(postgres.create().url));
  for (const secret of ["", "0".repeat(32)]) {
    const socket = new WebSocket(relay.url, ["crdt.mux.v1"], { headers: { "crdt-relay-owner": secret } });
    assert.match(String(await new Promise((resolve) => socket.on("error", resolve).on("open", resolve))), /421/);
  }
});

test("clients, relays and the database speak TLS", async (context) => {
  const make = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";
  for (const name of ["ours", "other"]) postgres.run("openssl", `${make} -keyout ${name}.key -out ${name}.pem`.split(" "));
  const [certificate, key] = ["ours.pem", "ours.key"].map((file) => join(postgres.folder, file));
  await postgres.crash();
  await postgres.start("--ssl=on", `--ssl_cert_file=${certificate}`, `--ssl_key_file=${key}`);
  const database = postgres.create();
  const relays = await startRelays(context, 2, (relay) => {
    relay.url = relay.url.replace("ws:", "wss:");
    const table = tableOf(`${database.url}?sslmode=verify-full&sslrootcert=${certificate}`);
    return `${table}advertise = "${relay.url}"\nauthority = "${certificate}"\n[tls]\ncertificate = "${certificate}"\nkey = "${key}"\n`;
  });
  const docs = relays.map((relay) => enter(context, relay, "a", { ca: readFileSync(certificate) }));
  await put(docs[0], "key", 1);
  assert.deepEqual(await newest(docs[1]), { key: 1 });
  assert.equal(database.sql("select bool_and(ssl) from pg_stat_ssl where pid <> pg_backend_pid()"), "t");
  writeFileSync(relays[0].config, readFileSync(relays[0].config, "utf8").replace("ours.pem", "other.pem"));
  assert.match((await documents(relays[0], "list")).text, /certificate/);
});

test("a relay connects again after the database's certificate was renewed", async (context) => {
  const issue = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db -addext subjectAltName=IP:127.0.0.1 -keyout db.key -out db.pem";
  const [certificate, key] = ["db.pem", "db.key"].map((file) => join(postgres.folder, file));
  async function renew() {
    await postgres.crash();
    postgres.run("openssl", issue.split(" "));
    await postgres.start("--ssl=on", `--ssl_cert_file=${certificate}`, `--ssl_key_file=${key}`);
  }
  await renew();
  const [relay] = await startRelays(context, 1, tableOf(`${postgres.create().url}?sslmode=verify-full&sslrootcert=${certificate}`));
  await visit(relay, "before", (doc) => put(doc, "key", 1));

  await renew();
  await visit(relay, "after", (doc) => put(doc, "key", 2));
  assert.deepEqual(await visit(relay, "before"), { key: 1 });
});

test("a database of format 1 opens whole, and takes commits", async (context) => {
  const database = postgres.create();
  database.sql(readFileSync(new URL("format-1.sql", import.meta.url)));
  const [relay] = await startRelays(context, 1, tableOf(database.url));
  await visit(relay, "a", (doc) => doc.commit(() => doc.root.map.set("new", 3), LONG));
  assert.deepEqual(await visit(relay, "a"), { folded: 1, committed: 2, new: 3 });
});
