// Today's relay opens the stores and backups of each release, and answers its requests as that release did.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import WebSocket from "ws";

import { openApi } from "../browser/http.mjs";
import { makeRelay } from "../browser/relay.mjs";
import { bytesOf, packedFixtures, writeFiles } from "../releases/fixtures.mjs";
import { answerOf, SETTINGS } from "../releases/relay.mjs";
import { dataOf, documentId, schemaOf } from "../releases/sample.mjs";
import { sleep, until } from "../wait.mjs";
import { crdt, documents, LONG, startRelays } from "./help.mjs";
import { startPostgres, tableOf } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);

/** An answer without the members that were added since. The data of a document has to be the same. */
function asKnownTo(old, now) {
  if (Array.isArray(old) && Array.isArray(now)) return now.map((item, at) => asKnownTo(old[at], item));
  if (!old || !now || typeof old !== "object") return now;
  return Object.fromEntries(Object.keys(old).map((key) => [key, key === "data" ? now[key] : asKnownTo(old[key], now[key])]));
}

/** An edit takes a new writer id in each run, and the tag of its document follows that. Only the sample is never edited. */
function withSteadyTag([, path], answer) {
  const isEdited = answer.body?.etag && !path.startsWith(`documents/${documentId}`);
  return isEdited ? { ...answer, body: { ...answer.body, etag: typeof answer.body.etag } } : answer;
}

async function servesWhole(context, { data, exchanges }, place) {
  const relay = await makeRelay(SETTINGS);
  const doc = crdt.createDoc({ schema: schemaOf(crdt.t, Object.keys(data)), documentId });
  context.after(() => Promise.all([doc.dispose(), relay.stop()]));
  await place(relay);
  await relay.start();
  for (const { request, answer } of exchanges) {
    const now = asKnownTo(answer, await answerOf(relay, request));
    assert.deepEqual(withSteadyTag(request, now), withSteadyTag(request, answer));
  }
  crdt.link(doc, relay);
  assert.deepEqual((await doc.readAt("linearizable", LONG, () => dataOf(doc))).value, data);
  await doc.commit(() => doc.root.red.set("bob", 2), LONG);
}

for (const [release, recorded] of packedFixtures("relay")) {
  test(`the SQLite store of ${release} is served whole after a kill`, (context) =>
    servesWhole(context, recorded.sqlite, (relay) => writeFiles(join(relay.config, "../data"), recorded.sqlite.stored)));

  test(`the PostgreSQL dump of ${release} is served whole`, (context) =>
    servesWhole(context, recorded.postgres, (relay) => {
      const database = postgres.create();
      // The recorded lease has ended, whatever this computer's clock says.
      database.sql(`${recorded.postgres.stored}; update public.crdt_relays set expires = now()`);
      relay.configure(tableOf(database.url, 60));
    }));

  for (const store of ["sqlite", "postgres"]) {
    test(`a backup of ${release} from ${store} is restored whole`, (context) =>
      servesWhole(context, recorded[store], async (relay) => {
        writeFileSync(`${relay.config}.backup`, bytesOf(recorded[store].backup));
        assert.equal((await documents(relay, "restore", `${relay.config}.backup`)).status, 0);
      }));
  }

  test(`each route of ${release} is still there`, () => {
    const listed = (paths) => Object.entries(paths).flatMap(([path, methods]) => Object.keys(methods).map((method) => `${method} ${path}`));
    assert.deepEqual(listed(recorded.routes).filter((route) => !listed(openApi.paths).includes(route)), []);
  });

  test(`the first packets of a shared socket of ${release} open its document`, async (context) => {
    const [relay] = await startRelays(context, 1, SETTINGS.replace(/log.*/, ""));
    const socket = new WebSocket(relay.url, ["crdt.mux.v1"]);
    context.after(() => socket.terminate());
    await once(socket, "open");
    for (const packet of recorded.sqlite.packets.slice(0, 2)) socket.send(bytesOf(packet));
    await until(async () => /"writers":1/.test(JSON.stringify(await answerOf(relay, ["GET", "status"]))) || sleep(50));
  });
}
