// What the relay of each release stores and answers.
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import WebSocket from "ws";

import { startRelay } from "../browser/relay.mjs";
import { startPostgres, tableOf } from "../stores/postgres.mjs";
import { dataOf, documentId, editAll, schemaOf } from "./sample.mjs";

const ADMIN = "a word that only admins know";
const LONG = { within: 60_000 };
export const SETTINGS = `others = true\nlog.level = "error"\napi.admins = "${ADMIN}"\nversions.pause_seconds = 0\n`;

const PLANS = "documents/team%2Fplans";
const schema = { views: "counter", tags: "orSet", title: "text", cards: { wholeList: { struct: { title: "text" } } }, more: "json" };
const patch = (...ops) => ({ schema, ops });
const COUNT = ["PATCH", PLANS, patch({ op: "increment", path: ["views"], value: 2 }), { "idempotency-key": "once" }];
const REPORT = "documents/report";
const reportSchema = { view: "wholeJson", notes: { wholeMap: "text" }, body: "markdown", seats: "counter" };
const report = (...ops) => ({ schema: reportSchema, ops });
const BOOK = ["PATCH", `${REPORT}?level=linearizable&within_ms=30000`, report({ op: "test", path: ["seats"], value: 1 }, { op: "increment", path: ["seats"], value: 1 }), { "idempotency-key": "seat" }];

const WRITES = [
  COUNT,
  ["PATCH", PLANS, patch(...["tea", "milk", "salt"].map((title) => ({ op: "insert", path: ["cards"], value: { title } })))],
  ["POST", `${PLANS}/versions`, { name: "Shopping" }],
  ["PATCH", "documents/deleted", COUNT[2]],
  ["DELETE", "documents/deleted"],
  ["PATCH", REPORT, report(
    { op: "set", path: ["view"], value: { size: [800, 600], theme: { dark: true } } },
    { op: "set", path: ["notes"], value: { monday: "Call home" } },
    { op: "set", path: ["body"], value: "Ask **teh** team\n" },
    { op: "increment", path: ["seats"], value: 1 },
  )],
  BOOK,
];

/** Each route and each operation, on the stored documents. Only add to this. */
const REQUESTS = [
  ["GET", "documents"],
  ["GET", "documents?prefix=team/&limit=1"],
  ["GET", `documents/${documentId}?level=linearizable`],
  ["GET", `documents/${documentId}/versions`],
  ["GET", `documents/${documentId}/versions/1`],
  ["GET", "documents/deleted"],
  ["GET", "documents/unknown"],
  COUNT,
  ["PATCH", PLANS, patch({ op: "test", path: ["views"], value: 3 })],
  ["PATCH", `${PLANS}?ack=majority`, patch(
    { op: "test", path: ["views"], value: 2 },
    { op: "set", path: ["more"], value: { a: [1, null, { b: 0.5 }] } },
    { op: "splice", path: ["title"], value: "Plans" },
    { op: "add", path: ["tags"], value: { $int: "9007199254740993" } },
    { op: "add", path: ["tags"], value: "old" },
    { op: "discard", path: ["tags"], value: "old" },
    { op: "move", path: ["cards"], from: 2, to: 0 },
    { op: "remove", path: ["cards", 1] },
  )],
  ["GET", `${PLANS}?schema=${JSON.stringify(schema)}`],
  ["POST", `${PLANS}/versions/1/fork`, { name: "draft" }],
  ["PATCH", "documents/draft", COUNT[2]],
  ["POST", "documents/draft/versions", {}],
  ["PATCH", "documents/draft", COUNT[2]],
  ["GET", "documents/draft/versions/1/diff"],
  ["POST", `${PLANS}/versions/1/restore`, { except: [] }],
  ["GET", PLANS],
  ["POST", `${PLANS}/versions/erase`, { path: ["tags"] }],
  ["DELETE", `${PLANS}/versions/1`],
  ["DELETE", `${PLANS}/versions?all=true`],
  ["DELETE", PLANS],
  BOOK,
  ["PATCH", REPORT, report({ op: "set", path: ["view"], value: {} }), { "if-none-match": "*" }],
  ["PATCH", REPORT, report({ op: "assign", path: ["body"], base: "Ask **teh** team\n", value: "Ask **the** team\n" }), { "if-match": "*" }],
  ["GET", `${REPORT}?schema=${JSON.stringify(reportSchema)}`],
  ["GET", `documents/-?name=report&schema=${JSON.stringify({ ...reportSchema, body: "html" })}`],
  ["POST", "access/refresh", {}],
  ["GET", "backup"],
  ["PUT", PLANS],
  ["GET", "status", undefined, { authorization: "Bearer wrong" }],
];

const send = (relay, [method, path, body, headers]) =>
  fetch(`${relay.url.replace("ws", "http")}/v1/${path}`, {
    method,
    headers: { authorization: `Bearer ${ADMIN}`, "content-type": "application/json", ...headers },
    ...(body && { body: JSON.stringify(body) }),
  });

/** The answer to a request. Of what differs from run to run, it has only the type. */
export async function answerOf(relay, request) {
  const response = await send(relay, request);
  const [text, type] = [await response.text(), response.headers.get("content-type")];
  const steady = (key, value) => (["session", "time", "changed", "bytes", "detail"].includes(key) ? typeof value : value);
  return { status: response.status, type, body: type?.endsWith("json") ? JSON.parse(text, steady) : null };
}

/** Fills a relay, and returns the data of its sample and the packets with which a shared socket began. */
async function fill(crdt, relay) {
  const [doc, packets] = [crdt.createDoc({ schema: schemaOf(crdt.t), documentId }), []];
  class Recording extends WebSocket {
    send(packet) {
      packets.push(Buffer.from(packet).toString("base64"));
      super.send(packet);
    }
  }
  crdt.connect(doc, crdt.webSocket(relay.url, { share: true, open: (url, protocols) => new Recording(url, protocols) }));
  await doc.commit(() => doc.root.red.set("ada", 1), LONG);
  crdt.signIn(doc, "ada");
  await editAll(doc, 0).acked("majority", LONG);
  for (const request of [["POST", `documents/${documentId}/versions`, { name: "First" }], ...WRITES]) assert.ok((await send(relay, request)).ok);
  await editAll(doc, 1).acked("majority", LONG);
  const data = dataOf(doc);
  await doc.dispose();
  return { data, packets };
}

/** @param copy gives what is stored, after the relay was killed. */
async function recordStore(crdt, settings, copy) {
  const relay = await startRelay(settings, crdt.relay);
  try {
    const filled = await fill(crdt, relay);
    const backup = Buffer.from(await (await send(relay, ["GET", "backup"])).arrayBuffer()).toString("base64");
    await relay.kill();
    const [stored, exchanges] = [copy(relay), []];
    await relay.start();
    await (await send(relay, ["GET", `documents/${documentId}?within_ms=30000`])).text();
    for (const request of REQUESTS) exchanges.push({ request, answer: await answerOf(relay, request) });
    return { ...filled, backup, stored, exchanges };
  } finally {
    await relay.stop();
  }
}

/** The files of a folder and below, by their paths. */
export function filesOf(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(paths.map((path) => [path.slice(folder.length + 1), readFileSync(path, "base64")]));
}

export async function recordRelay(crdt) {
  const postgres = await startPostgres();
  try {
    const database = postgres.create();
    return {
      sqlite: await recordStore(crdt, SETTINGS, (relay) => filesOf(join(relay.config, "../data"))),
      postgres: await recordStore(crdt, SETTINGS + tableOf(database.url, 3), () => database.dump().replace(/^\\(un)?restrict .*/gm, "")),
      routes: JSON.parse(readFileSync(["relay/http", "drive/relay/api"].map((path) => join(crdt.folder, `../../crdt-sync/src/${path}/openapi.json`)).find(existsSync))).paths,
    };
  } finally {
    await postgres.stop();
  }
}
