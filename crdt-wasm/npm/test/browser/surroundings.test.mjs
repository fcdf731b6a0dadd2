// What the relay meets around it: private authorities, proxies, the keys of issuers, tools on Windows, and Prometheus.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { test } from "node:test";

import { until } from "../wait.mjs";
import { API, makeApi, startApi } from "./http.mjs";
import { freePort } from "./relay.mjs";

const WEBHOOK_SECRET = `whsec_${Buffer.alloc(32, 7).toString("base64")}`;
const callbacks = (url) => `[hook]\nurl = "${url}/hook"\n[webhook]\nurl = "${url}/webhook"\nsecrets = "${WEBHOOK_SECRET}"\ninterval_ms = 20\n`;

/** Admits everybody, and notes the paths that it is asked for. It refuses to be a proxy. */
async function listen(context, server) {
  const heard = [];
  server.on("request", (request, response) => {
    // A proxy gets plain HTTP with the whole URL.
    response.statusCode = request.url.startsWith("/") ? 200 : 502;
    request.resume().on("end", () => (heard.push(request.url), response.end('{"access":"write"}')));
  });
  server.on("connect", (request, socket) => (heard.push(request.method), socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n")));
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { heard, port: server.address().port };
}

test("the hook and webhooks trust the authority of SSL_CERT_FILE, and no other private one", async (context) => {
  const relay = await makeApi(context);
  const [ours, other] = ["ours", "other"].map((name) => {
    const [key, cert] = [relay.file(`${name}.key`), relay.file(`${name}.pem`)];
    const kind = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:false";
    execFileSync("openssl", [...`req -x509 -nodes -subj /CN=${name} ${kind}`.split(" "), "-keyout", key, "-out", cert], { stdio: "pipe" });
    return { key: readFileSync(key), cert: readFileSync(cert), path: cert };
  });
  const app = await listen(context, https.createServer({ key: ours.key, cert: ours.cert }));
  relay.configure(callbacks(`https://127.0.0.1:${app.port}`));
  for (const [{ path }, status] of [[other, 503], [ours, 200]]) {
    relay.env.SSL_CERT_FILE = path;
    await relay.restart();
    assert.deepEqual([app.heard.length, (await relay.count("a", { token: "ines" })).status], [0, status]);
  }
  await until(() => app.heard.includes("/webhook"), "a webhook");
});

test("the hook and webhooks trust the manual's self-signed certificate as their authority, and no other", async (context) => {
  const relay = await makeApi(context);
  const [ours, other] = ["ours", "other"].map((name) => {
    const [key, cert] = [relay.file(`${name}.key`), relay.file(`${name}.pem`)];
    const line = "req -x509 -newkey rsa:2048 -nodes -days 7 -subj /CN=localhost -addext subjectAltName=DNS:localhost,IP:127.0.0.1";
    execFileSync("openssl", [...line.split(" "), "-keyout", key, "-out", cert], { stdio: "pipe" });
    return { key: readFileSync(key), cert: readFileSync(cert) };
  });
  const app = await listen(context, https.createServer(ours));
  relay.configure(callbacks(`https://127.0.0.1:${app.port}`).replaceAll("\nurl", '\nauthority = "ca.pem"\nurl'));
  writeFileSync(relay.file("ca.pem"), other.cert);
  await relay.start();
  assert.deepEqual([(await relay.count("a", { token: "ines" })).status, app.heard], [503, []]);

  writeFileSync(relay.file("ca.pem"), ours.cert);
  assert.equal((await relay.count("a", { token: "ines" })).status, 200);
  await until(() => app.heard.includes("/webhook"), "a webhook");
});

test("--check names the remedy if the system has no authority for the hook", async (context) => {
  const relay = await makeApi(context, 'hook.url = "https://127.0.0.1:1/"\n');
  writeFileSync(relay.file("none.pem"), "");
  Object.assign(relay.env, { SSL_CERT_FILE: relay.file("none.pem"), SSL_CERT_DIR: undefined });
  assert.match(relay.command("--check", relay.config).stderr, /ca-certificates/);
});

test("the password in the URL of the hook and of webhooks arrives decoded", async (context) => {
  const [server, logins, password] = [http.createServer(), {}, "k9/Zq+w4==@%41"];
  server.on("request", ({ url, headers }) => (logins[url] = headers.authorization));
  const app = await listen(context, server);
  const relay = await startApi(context, API + callbacks(`http://relay:${encodeURIComponent(password)}@127.0.0.1:${app.port}`));
  await relay.count("a", { token: "ines" });
  await until(() => app.heard.includes("/webhook"), "a webhook");
  const login = `Basic ${btoa(`relay:${password}`)}`;
  assert.deepEqual(logins, { "/hook": login, "/webhook": login });
});

test("plain HTTP goes only through a proxy that is meant for it", async (context) => {
  const [app, proxy] = [await listen(context, http.createServer()), await listen(context, http.createServer())];
  // This address leads to the same computer, but the relay does not take it for that.
  const relay = await makeApi(context, API + callbacks(`http://0.0.0.0:${app.port}`));
  const names = ["ALL_PROXY", "HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"].flatMap((name) => [name, name.toLowerCase()]);
  const [unset, url] = [Object.fromEntries(names.map((name) => [name, undefined])), `http://127.0.0.1:${proxy.port}`];
  for (const [variables, isProxied] of [[{ HTTPS_PROXY: url }, false], [{ http_proxy: url, NO_PROXY: "0.0.0.0" }, false], [{ http_proxy: url }, true]]) {
    Object.assign(relay.env, unset, variables);
    await relay.restart();
    const { status } = await relay.count("a", { token: "ines" });
    if (status === 200) await until(() => app.heard.splice(0).includes("/webhook"), "a webhook");
    assert.deepEqual([status, proxy.heard.length > 0], [isProxied ? 503 : 200, isProxied], JSON.stringify(variables));
  }
});

const keysOf = (algorithm, text) => `[signed_tokens]\nalgorithm = "${algorithm}"\nsecret = ${JSON.stringify(text)}\n`;
const pem = ({ publicKey }) => publicKey.export({ type: "spki", format: "pem" });
const jwk = ({ publicKey }) => publicKey.export({ format: "jwk" });
const weak = generateKeyPairSync("rsa", { modulusLength: 1_024 });

test("--check refuses a URL without a place, and a key that can verify no token", async (context) => {
  const relay = await makeApi(context);
  const curve = (namedCurve) => generateKeyPairSync("ec", { namedCurve });
  for (const [settings, why] of [
    ...["https://", "http://:80/", "https://a b/", "https://app.example:99999/", "https://app.example:port/"].flatMap((url) => [
      [`hook.url = "${url}"`, /url of the hook/],
      [`others = true\nwebhook = { url = "${url}", secrets = "${WEBHOOK_SECRET}" }`, /url of the webhook/],
    ]),
    ...["https://app.example", "http://[::1]:3000/may?enter", "https://ada:pass@app.example/"].map((url) => [`hook.url = "${url}"`, /^$/]),
    [keysOf("RS256", pem(weak)), /2,048/],
    [keysOf("RS256", JSON.stringify(jwk(weak))), /2,048/],
    [keysOf("ES256", pem(curve("P-384"))), /P-256/],
    [keysOf("ES256", pem(curve("P-256"))), /^$/],
    [keysOf("EdDSA", pem(generateKeyPairSync("ed448"))), /for this algorithm|Ed25519/],
  ]) {
    writeFileSync(relay.config, settings);
    assert.match(relay.command("--check", relay.config).stderr, why, settings);
  }
});

test("a padded key verifies tokens, also beside keys that can't be used", async (context) => {
  const pair = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const padded = { ...jwk(pair), n: Buffer.from(jwk(pair).n, "base64url").toString("base64") };
  const keys = [{ kty: "RSA", n: "?", e: "AQAB" }, { kty: 7 }, jwk(weak), padded];
  const relay = await startApi(context, API + keysOf("RS256", JSON.stringify({ keys })));
  const text = [{ alg: "RS256" }, { exp: 4e9, documents: "a", access: "write" }].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  const status = async ({ privateKey }) => (await relay.count("a", { token: `${text}.${sign("sha256", Buffer.from(text), privateKey).toString("base64url")}` })).status;
  assert.deepEqual([await status(pair), await status(weak)], [200, 401]);
});

test("a host can probe the port of the clients, with or without the API, and learns nothing else", async (context) => {
  for (const settings of [API, "others = false\ndocuments.a.tokens = []\n"]) {
    const relay = await startApi(context, settings);
    const answer = await fetch(`${relay.http}/healthz`);
    assert.deepEqual([answer.status, await answer.text()], [200, "healthy\n"]);
    assert.equal((await fetch(`${relay.http}/healthz`, { method: "HEAD" })).status, 200);
    for (const path of ["readyz", "metrics"]) assert.equal((await fetch(`${relay.http}/${path}`)).status, 404);
  }
});

test("a body may begin with a byte order mark", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  const marked = (json) => ({ body: `\uFEFF${JSON.stringify(json)}` });
  assert.equal((await relay.call("PATCH", "documents/a", marked({ schema: { n: "counter" }, ops: [{ op: "increment", path: ["n"], value: 2 }] }))).status, 200);
  assert.equal((await relay.call("POST", "documents/a/versions", marked({ name: "first" }))).status, 200);
  assert.equal((await relay.get("a")).data.n, 2);
});

test("latencies have quantiles, and buckets that can be added across relays", async (context) => {
  const port = await freePort();
  const relay = await startApi(context, `status = "127.0.0.1:${port}"\n${API}`);
  await relay.count("a");
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  for (const name of ["crdt_relay_store", "crdt_relay_request"]) {
    const lines = [`# TYPE ${name}_seconds summary`, `${name}_seconds{quantile="0.99"} [.0]*[1-9]`, `${name}_seconds_count [1-9]`];
    lines.push(`# TYPE ${name}_duration_seconds histogram`, `${name}_duration_seconds_bucket{le="60"} [1-9]`);
    for (const line of lines) assert.match(metrics, new RegExp(`^${line}`, "m"));
  }
  // Prometheus allows one type for each name.
  const typed = metrics.match(/^# TYPE \w+/gm);
  assert.equal(new Set(typed).size, typed.length);
});
