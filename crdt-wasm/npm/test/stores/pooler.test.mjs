// Behind a pooler in transaction mode, each transaction may get another session, which other programs use, too.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { API, startApi } from "../browser/http.mjs";
import { sleep, until } from "../wait.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

test("acknowledged edits survive a crash, though each transaction gets a blank session", async (context) => {
  const pooled = await postgres.pool(context, postgres.create(), "server_reset_query_always = 1");
  postgres.sql("alter system set wal_writer_delay = '10s'; select pg_reload_conf()");
  const relay = await startApi(context, API + tableOf(pooled.url));
  for (let count = 0; count < 30; count++) assert.equal((await relay.count("till")).status, 200);
  await postgres.crash();
  await relay.kill();
  await postgres.start();
  pooled.sql("update crdt_relays set expires = now()");
  await relay.start();
  await until(async () => (await relay.get("till")).status !== 503 || sleep(100));
  assert.deepEqual((await relay.get("till")).data, { n: 30 });
});

test("the relay leaves the sessions of other programs as they are", async (context) => {
  const database = postgres.create();
  database.sql(`alter database ${database.name} set default_transaction_isolation = 'serializable'`);
  const pooled = await postgres.pool(context, database, "default_pool_size = 1");
  const settings = () => pooled.sql("select name, setting from pg_settings where name not like 'plpgsql.%'");
  const before = settings();
  const relay = await startApi(context, API + tableOf(pooled.url));
  const answers = await Promise.all(Array.from("abcdefgh", (name) => relay.count(name)));
  assert.deepEqual([new Set(answers.map(({ status }) => status)), settings()], [new Set([200]), before]);
});
