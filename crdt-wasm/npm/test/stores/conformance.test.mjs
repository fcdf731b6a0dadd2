// What a relay promises whatever its store is: each test runs on one relay with a folder, and on two with hosted PostgreSQL.
// The long form adds a direct connection.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { ADMIN, API } from "../browser/http.mjs";
import { chance } from "../chance.mjs";
import { sleep, until } from "../wait.mjs";
import { crdt, documents, enter, LONG, newest, put, schema, startRelays, visit } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";
import { testVersions } from "./versions.mjs";

const postgres = await startPostgres();
after(postgres.stop);
const hosted = await postgres.hosted();

const inFolder = (context, settings = "") => startRelays(context, 1, settings);
const on = (server) => async (context, settings = "", leaseSeconds = 2) => {
  const database = server.create();
  const relays = await startRelays(context, 2, settings + tableOf(database.url, leaseSeconds));
  return relays.map((relay) => Object.assign(relay, { database }));
};

const STORES = [["a folder", inFolder, on(hosted)], ["hosted PostgreSQL", on(hosted), inFolder]];
if (!process.env.SHORT) STORES.push(["PostgreSQL", on(postgres), inFolder]);

for (const [store, start, startOther] of STORES) {
  describe(store, () => {
    test("documents agree with a model over edits, folds, kills, shutdowns and a move to the other store", async (context) => {
      const [relays, below] = [await start(context, "document_idle_seconds = 0\n"), chance(7)];
      const models = new Map(["a", "it's \\ %_ ü", "team/c"].map((name) => [name, {}]));
      for (let step = 1; step <= (process.env.SHORT ? 45 : 600); step++) {
        const [[name, model], key, relay] = [[...models][below(3)], `k${below(4)}`, relays[below(relays.length)]];
        await visit(relay, name, async (doc) => {
          assert.deepEqual(await newest(doc), model, `step ${step}`);
          if (key in model && below(3) === 0) {
            delete model[key];
            await doc.edit(() => doc.root.map.delete(key)).acked("majority", LONG);
          } else await put(doc, key, (model[key] = `${step}`.padEnd([1, 100_000][below(2)], "x")));
        });
        if (step % 20 === 0) await relay.kill(step % 40 ? "SIGKILL" : "SIGTERM").then(() => relay.start());
      }
      const [file, [other]] = [`${relays[0].config}.backup`, await startOther(context)];
      assert.match((await documents(relays[0], "backup", file)).text, /^3 documents/);
      assert.match((await documents(other, "restore", file)).text, /^3 documents restored/);
      assert.match((await documents(other, "restore", file)).text, /^0 documents restored; 3/);
      for (const [name, model] of models) assert.deepEqual(await visit(other, name), model);
      assert.match((await documents(other, "restore", file, "a", "--as", "copy")).text, /restored as `copy`/);
      assert.deepEqual(await visit(other, "copy"), models.get("a"));
      const { text } = await documents(other, "list");
      for (const name of models.keys()) assert.ok(text.includes(`  ${name}\n`), text);
    });

    test("a closed page takes little more than its text, and kills while it is compacted lose nothing", async (context) => {
      const [[relay], below] = [await start(context, `document_idle_seconds = 0\n${API}`), chance(11)];
      const write = async (edit) => {
        const doc = crdt.createDoc({ schema: { body: crdt.t.text() }, documentId: "page" });
        crdt.link(doc, relay);
        try {
          await doc.readAt("linearizable", LONG, () => {});
          assert.ok(doc.root.body.toString() === model, "the text is as it was acknowledged");
          await doc.edit(() => edit(doc.root.body)).acked("majority", LONG);
          model = doc.root.body.toString();
        } finally {
          await doc.dispose();
        }
      };
      let model = "";
      for (let round = 0; round < (process.env.SHORT ? 4 : 40); round++) {
        await write((body) => (body.delete(0, body.length >> 1), body.insert(below(body.length + 1), `${round} `.repeat(10_000))));
        // A shutdown compacts the page, and the kill comes in the middle of that.
        if (round % 2) relay.signal("SIGTERM");
        await sleep(below(round % 2 ? 40 : 1_200));
        await relay.kill().then(() => relay.start());
      }
      await write((body) => body.insert(0, "x".repeat(20_000)));
      const list = () => fetch(`${relay.url.replace("ws", "http")}/v1/documents`, { headers: { authorization: `Bearer ${ADMIN}` } }).then((reply) => reply.json());
      await until(async () => (await list()).documents[0].bytes < 1.3 * model.length, "the page is compacted");
      await write((body) => body.delete(5, 1));
    });

    test("one commit wins, and each level shows it, without any id in a client", async (context) => {
      const relays = await start(context);
      const docs = [0, 1, 2, 3].map((at) => enter(context, relays[at % relays.length], "names"));
      const claim = (doc, at) => doc.commit(() => !doc.root.map.has("ada") && (doc.root.map.set("ada", at), true), LONG);
      const won = await Promise.all(docs.map(claim));
      assert.equal(won.filter(Boolean).length, 1);
      const { token } = await docs[0].readAt("linearizable", LONG, () => {});
      for (const level of ["eventual", "bounded", "quorum", "sequential", "linearizable", "committed", "stable"]) {
        const read = (doc) => doc.session(token).read(level, { ...LONG, ms: 5_000 }, () => doc.root.map.get("ada"));
        for (const relay of relays) assert.equal((await visit(relay, "names", read)).value, won.indexOf(true), level);
      }
    });

    test("ranks, refusals and presence hold at each relay", async (context) => {
      const relays = await start(context, 'documents.a = { tokens = "writes", readers = "reads" }\n');
      const writer = enter(context, relays[0], "a", { token: "writes" });
      await put(writer, "by", "writer");
      const [reader, stranger] = ["reads", "guess"].map((token) => enter(context, relays.at(-1), "a", { token }));
      assert.deepEqual(await newest(reader), { by: "writer" });
      await assert.rejects(put(reader, "by", "reader", { within: 500 }));
      await until(() => stranger.status.snapshot().server === "refused");
      assert.deepEqual([await newest(writer), stranger.root.map.size], [{ by: "writer" }, 0]);
      const presences = [writer, reader].map((doc) => crdt.openPresence(doc));
      for (const presence of presences) presence.set("here");
      await until(() => presences.every((presence) => presence.snapshot().length === 1));
    });

    test("presence reaches the clients of all relays, and ends with a link", async (context) => {
      const relays = await start(context);
      const docs = [0, 1, 2].map((at) => enter(context, relays[at % relays.length], "room"));
      const leaver = crdt.createDoc({ schema, documentId: "room" });
      context.after(() => leaver.dispose());
      const link = crdt.link(leaver, relays.at(-1));
      const all = [leaver, ...docs].map((doc) => doc.presence({ timeoutMs: 3_600_000 }));
      for (const presence of all) presence.set("here");
      await until(() => all.every((presence) => presence.snapshot().length === 3));
      link.close();
      await until(() => all.slice(1).every((presence) => presence.snapshot().length === 2));
    });

    test("commands read an open document, and delete only a closed one", async (context) => {
      const [relay] = await start(context, "document_idle_seconds = 0\n");
      await visit(relay, "a", async (doc) => {
        await put(doc, "key", 1);
        const copy = crdt.createDoc({ schema, documentId: "a", initial: (await documents(relay, "export", "a", "-")).bytes });
        assert.equal(copy.root.map.get("key"), 1);
        assert.match((await documents(relay, "check")).text, /1 good, 0 damaged/);
        for (const command of ["drop-copy", "delete-for-good"]) assert.match((await documents(relay, command, "a")).text, /has this document open/);
      });
      await until(async () => (await documents(relay, "drop-copy", "a")).status === 0 || sleep(200));
      assert.deepEqual([(await documents(relay, "list")).text, await visit(relay, "a")], ["", {}]);
    });

    test("a command deletes a document for good only if it says so", async (context) => {
      const [relay] = await start(context, `document_idle_seconds = 0\n${API}`);
      await visit(relay, "a", (doc) => put(doc, "key", 1));
      await documents(relay, "backup", `${relay.config}.backup`);
      const unclear = await documents(relay, "delete", "a");
      assert.deepEqual([unclear.status, unclear.text.match(/delete-for-good|drop-copy/g)], [1, ["delete-for-good", "drop-copy"]]);
      await until(async () => (await documents(relay, "delete-for-good", "a")).status === 0 || sleep(200));
      assert.match((await documents(relay, "restore", `${relay.config}.backup`)).text, /^1 documents were deleted for good/);
      const read = await fetch(`${relay.url.replace("ws", "http")}/v1/documents/a`, { headers: { authorization: `Bearer ${ADMIN}` } });
      assert.deepEqual([read.status, (await documents(relay, "list")).text], [410, ""]);
    });

    test("a store that went back in time gets its later deletions from a backup", async (context) => {
      const [[later], [earlier]] = [await start(context, API), await start(context, API)];
      for (const name of ["gone", "stays"]) await visit(earlier, name, (doc) => put(doc, "key", 1));
      const remove = (relay, method) => fetch(`${relay.url.replace("ws", "http")}/v1/documents/gone`, { method, headers: { authorization: `Bearer ${ADMIN}` } });
      assert.equal((await remove(later, "DELETE")).status, 204);
      await documents(later, "backup", `${later.config}.backup`);
      await earlier.kill("SIGTERM");
      for (const count of [1, 0]) {
        assert.match((await documents(earlier, "restore", `${later.config}.backup`, "--deletions")).text, new RegExp(`^${count} documents deleted`));
      }
      await earlier.start();
      assert.deepEqual([(await remove(earlier, "GET")).status, await visit(earlier, "stays")], [410, { key: 1 }]);
    });

    describe("versions", { concurrency: 3 }, () => testVersions(start, startOther));
  });
}
