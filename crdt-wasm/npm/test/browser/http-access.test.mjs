// Who may do what over HTTP, requests that make no sense, and settings from the environment.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { test } from "node:test";

import { t } from "crdt-wasm";

import { until } from "../wait.mjs";
import { ADMIN, API, SIGNED, makeApi, openApi, sign, startApi } from "./http.mjs";

const TEAM = `[documents."team/*"]\ntokens = "of the team"\nreaders = "of guests"\n`;
let addresses = 0;
/** Each from another address, as wrong tokens slow theirs down. */
const as = (token, query = {}) => ({ token, query, headers: { "x-forwarded-for": `192.0.2.${++addresses % 256}` } });

async function enters(relay, name, token) {
  const { link } = relay.client(name, { n: t.counter() }, { token });
  await until(() => ["synced", "refused"].includes(link.status.snapshot().state));
  return link.status.snapshot().state === "synced";
}

/** A connection. Each call sends some text, and returns the status of the answer. */
function raw(context, relay) {
  const socket = connect(new URL(relay.url).port, "127.0.0.1");
  let heard = "";
  socket.on("data", (bytes) => (heard += bytes)).on("error", () => {});
  context.after(() => socket.destroy());
  return async (...lines) => {
    heard = "";
    socket.write(`${lines.join("\r\n")}\r\n\r\n`);
    await until(() => heard.includes("HTTP/1.1"), "an answer", 8_000);
    return Number(/HTTP.1.1 (\d+)/.exec(heard)[1]);
  };
}

test("the configuration of an earlier release has no API and no prefixes", async (context) => {
  const relay = await startApi(context, TEAM + SIGNED);
  assert.equal((await relay.get("a", as(sign({ all: true })))).code, "no_api");
  assert.equal((await fetch(`${relay.http}/admin`)).status, 404);
  for (const token of ["of the team", sign("team/*")]) assert.deepEqual([await enters(relay, "team/a", token), await enters(relay, "team/*", token)], [false, true]);
});

test("each token may do what the manual says", async (context) => {
  const relay = await startApi(context, `wildcards = true\nservers = "a word that only servers know"\n${API}${TEAM}${SIGNED}[documents."team/a"]\ntokens = "of one"\n`);
  for (const name of ["team/a", "team/b", "teams"]) await relay.count(name);
  const prefixed = [200, 200, 401, 200, 401];
  for (const [token, ...expected] of [
    [null, 401, 401, 401, 401, 401, 401, 401],
    ["wrong", 401, 401, 401, 401, 401, 401, 401],
    [sign({ all: true }, "write", { exp: 1 }), 401, 401, 401, 401, 401, 401, 401],
    ["of one", 200, 401, 401, 401, 401, 200, 403],
    ["of the team", ...prefixed, 200, 403],
    [sign({ documents: "other", prefixes: ["team/"] }), ...prefixed, 200, 403],
    [sign(["*", "team/*"]), 401, 401, 401, 401, 401, 401, 401],
    ["of guests", ...prefixed, 403, 403],
    [sign({ prefixes: "team/" }, "read"), ...prefixed, 403, 403],
    [sign({ all: true }), 200, 200, 200, 200, 200, 200, 403],
    ["a word that only servers know", 200, 200, 200, 200, 200, 200, 403],
  ]) {
    const answers = await Promise.all([
      ...["team/a", "team/b", "teams"].map((name) => relay.get(name, as(token))),
      ...["team/", "team"].map((prefix) => relay.call("GET", "documents", as(token, { prefix }))),
      relay.count("team/a", as(token)),
      relay.delete("team/a", as(token)),
      ...["backup", "status"].map((path) => relay.call("GET", path, as(token))),
      relay.get("0".repeat(32), as(token, { by: "id" })),
    ]);
    assert.deepEqual(answers.map(({ status }) => status), [...expected, 401, 401, 401], `${token}`);
  }
  for (const token of ["of the team", sign({ prefixes: "team/" })]) assert.deepEqual([await enters(relay, "team/new", token), await enters(relay, "teams", token)], [true, false]);
  assert.equal(await enters(relay, "teams", ADMIN), false);

  writeFileSync(relay.config, readFileSync(relay.config, "utf8").replace("of the team", "a new one"));
  relay.signal("SIGHUP");
  await until(async () => (await relay.call("GET", "status")).clients[0].writers === 1, "only the signed token stays");
});

test("a token for a page named * opens and lists no other, and its refusal names the claims that would", async (context) => {
  const relay = await startApi(context, API + SIGNED);
  await relay.count("payroll");
  for (const token of [sign("*"), sign(["recipes", "*"])]) {
    assert.equal((await relay.count("*", as(token))).status, 200);
    for (const { status, detail } of [await relay.get("payroll", as(token)), await relay.call("GET", "documents", as(token))]) {
      assert.equal(status, 401);
      assert.match(detail, /`prefixes` or `all/);
    }
    assert.equal(await enters(relay, "payroll", token), false);
  }
});

test("a prefix does not open a document whose name is unknown", async (context) => {
  const relay = await startApi(context, API + SIGNED);
  await relay.count("1758ef6c5eee832cad48b2f29a7a5c9e", { query: { by: "id" } });
  const read = async (token) => (await relay.get("board-1", as(token))).status;
  assert.deepEqual(await relay.names(), [null]);
  assert.deepEqual([await read(sign({ prefixes: "board-" })), await read(ADMIN), await read(sign({ prefixes: "board-" }))], [401, 200, 200]);
  await until(async () => (await relay.names())[0] === "board-1");
});

test("origins, locality and limits hold as for sockets", async (context) => {
  // Only a relay without a file and without tokens admits local callers.
  const relay = await makeApi(context, "", { embedded: true });
  const settings = { ADDRESS: new URL(relay.url).host, DATA: relay.file("data"), API: "{}", ORIGINS: '["https://app.example"]', LIMITS__ADDRESS__NEW_DOCUMENTS_PER_MINUTE: "1" };
  for (const [name, value] of Object.entries(settings)) relay.env[`CRDT_RELAY__${name}`] = value;
  await relay.start(relay.program, []);
  assert.deepEqual([(await relay.count("a", { token: null })).status, (await relay.count("b")).status], [200, 429]);
  assert.equal((await relay.get("a", as(null))).status, 401);
  assert.equal(await raw(context, relay)("GET /v1/documents/a HTTP/1.1", "Host: other.example"), 401);
  assert.equal((await relay.get("a", { headers: { origin: "https://other.example" } })).code, "origin");
  const { headers } = await relay.call("OPTIONS", "documents/a", { headers: { origin: "https://app.example" } });
  assert.equal(headers.get("access-control-allow-origin"), "https://app.example");
});

test("a bad request is refused without waiting for its body, and a used connection can become a WebSocket", async (context) => {
  const relay = await startApi(context, `others = false\n${API}body_bytes_max = 100\n`);
  for (const query of ["levl=quorum", "level=strong", "level=bounded", "level=eventual&level=quorum", "within_ms=-1", "session=x", "schema={", "by=id"]) {
    assert.equal((await relay.get("a", { query })).status, 400, query);
  }
  for (const query of ["limit=0", "limit=1001", "after=x"]) assert.equal((await relay.call("GET", "documents", { query })).status, 400, query);
  for (const name of ["a/b", "%FF", "x".repeat(1_025)]) assert.equal((await relay.call("GET", `documents/${name}`)).status, 400);
  for (const body of ["", "{", "[]", Uint8Array.of(255), `{"schema":{},"ops":[]}`]) assert.equal((await relay.call("PATCH", "documents/a", { body })).status, 400);
  const [patch, token, json] = ["PATCH /v1/documents/a HTTP/1.1", `Authorization: Bearer ${ADMIN}`, "Content-Type: application/json"];
  for (const [status, ...lines] of [
    [413, patch, token, json, "Content-Length: 101"],
    [413, patch, token, json, "Transfer-Encoding: chunked", "", "ffff", "x".repeat(101)],
    [415, patch, token, "Content-Length: 9"],
    [401, patch, json, "Content-Length: 9"],
    [400, patch, token, json, "Idempotency-Key:", "Content-Length: 9"],
    [431, patch, `Cookie: ${"x".repeat(200_000)}`],
    [405, "POST /v1/documents/a HTTP/1.1"],
    [404, "GET / HTTP/1.1"],
    [400, "hello"],
  ]) {
    assert.equal(await raw(context, relay)(...lines), status);
  }
  assert.deepEqual(await relay.names(), []);
  assert.deepEqual((await relay.call("GET", "openapi.json", { token: null })).paths, openApi.paths);
  const send = raw(context, relay);
  assert.equal(await send("HEAD /v1/documents HTTP/1.1", token), 200);
  assert.equal(await send("GET / HTTP/1.1", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="), 101);
});

test("variables override the file, and mistakes in them are named without their values", async (context) => {
  const relay = await makeApi(context, `${API}body_bytes_max = 10\n[documents.a]\ntokens = "of the file"\n`);
  const { env } = relay;
  const set = (settings) => (relay.env = { ...env, CRDT_RELAY_PORT: "of Kubernetes", ...Object.fromEntries(Object.entries(settings).map(([name, value]) => [`CRDT_RELAY__${name}`, value])) });
  for (const [said, settings] of [
    [/is valid/, { ADDRESS: "[::1]:8787", DATA: "2026-01-01", LIMITS__TOKEN__SOCKETS_MAX: "1_000", ORIGINS: `["https://app.example"]` }],
    [/unknown field `adress`/, { ADRESS: "sesame" }],
    [/limits.address.sockets_max/, { LIMITS__ADDRESS__SOCKETS_MAX: "sesame" }],
    [/API__ADMINS is empty/, { API__ADMINS: "" }],
    [/SERVERS is not valid TOML/, { SERVERS: "[sesame, sesame, sesame]" }],
    [/`admins`/, { API__ADMINS: "sesame" }],
    [/whsec_/, { WEBHOOK__URL: relay.http, WEBHOOK__SECRETS: "sesame" }],
    [/others = true/, { WILDCARDS: "true", DOCUMENTS: `{ "a/*" = { tokens = "sesame" } }` }],
  ]) {
    set({ OTHERS: "true", ...settings });
    const output = relay.command("--check").output.join("");
    assert.match(output, said);
    assert.doesNotMatch(output, /sesame/);
  }
  set({ API__BODY_BYTES_MAX: "999", DOCUMENTS: `{ B = { tokens = "of B" } }` });
  await relay.start();
  for (const [name, token] of [["a", "of the file"], ["B", "of B"], ["c", ADMIN]]) assert.equal((await relay.count(name, as(token))).status, 200);
});
