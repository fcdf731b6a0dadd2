// A relay behind nginx, under a path.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { relayVersions } from "crdt-wasm/versions";

import { sleep, until } from "../wait.mjs";
import { ADMIN, API, startApi } from "../browser/http.mjs";
import { freePort } from "../browser/relay.mjs";

const VERSIONS = `${API}[versions]\npause_seconds = 0\n`;
const ask = (base, method, path, headers = {}) => fetch(base + path, { method, headers: { authorization: `Bearer ${ADMIN}`, ...headers } });

/** Serves a relay under /sync/, as the manual has it. */
async function startNginx(context, relay) {
  const port = await freePort();
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join(" ");
  const location = `location /sync/ {
    proxy_pass ${relay.http}/;
    proxy_http_version 1.1;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $http_connection;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
  }`;
  writeFileSync(relay.file("nginx.conf"), `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; gzip on; gzip_types application/json; ${folders} server { listen 127.0.0.1:${port}; ${location} } }`);
  const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };
  const nginx = spawn("nginx", ["-e", "stderr", "-p", relay.file(""), "-c", "nginx.conf"], { env, stdio: ["ignore", "ignore", "inherit"] });
  context.after(() => nginx.kill("SIGKILL"));
  await once(nginx, "spawn");
  const base = `http://127.0.0.1:${port}/sync`;
  await until(() => fetch(`${base}/admin.css`).then(({ ok }) => ok, () => sleep(20)), "nginx answers");
  return base;
}

test("behind nginx under a path, every name syncs, and has its versions and its tag", async (context) => {
  const relay = await startApi(context, VERSIONS);
  const base = await startNginx(context, relay);
  const [url, names] = [base.replace("http", "ws"), ["..", "50% + a?b#c", "plans", "team/../plans", "team/plans"]];
  for (const documentId of names) {
    const doc = createDoc({ schema: { body: t.text() }, documentId });
    context.after(() => doc.dispose());
    connect(doc, webSocket(`${url}/`, { share: true }));
    await doc.edit(() => doc.root.body.insert(0, documentId)).acked("majority", { within: 30_000 });
    const versions = relayVersions(doc, { url });
    const { id } = await versions.save(documentId);
    assert.deepEqual((await versions.list()).map(({ name }) => name), [documentId]);
    const path = `/v1/documents/-?${new URLSearchParams({ name: documentId })}`;
    const read = await ask(base, "GET", path);
    assert.deepEqual((await read.json()).data, { body: documentId });
    assert.equal((await ask(base, "GET", path, { "if-none-match": read.headers.get("etag") })).status, 304);
    assert.equal(await relayVersions(doc, { url, token: ADMIN }).delete(id), true);
  }
  for (const path of ["plans?name=other", "-?name="]) assert.equal((await ask(base, "GET", `/v1/documents/${path}`)).status, 400);
  assert.equal((await ask(base, "GET", "/v1/documents/team%2Fplans")).status, 400, "nginx decodes the slash");
});

test("behind nginx with gzip, the tag of the header and that of the body each let one write pass", async (context) => {
  const relay = await startApi(context);
  const base = await startNginx(context, relay);
  const body = JSON.stringify({ schema: { n: "counter" }, ops: [{ op: "increment", path: ["n"], value: 1 }] });
  const count = async (tag) => (await fetch(`${base}/v1/documents/a`, { method: "PATCH", body, headers: { "content-type": "application/json", "if-match": tag } })).status;
  await relay.count("a");
  for (const source of ["header", "body"]) {
    const read = await ask(base, "GET", "/v1/documents/a");
    const tags = { header: read.headers.get("etag"), body: (await read.json()).etag };
    assert.equal(tags.header, `W/${tags.body}`);
    assert.deepEqual([await count(tags[source]), await count(tags[source])], [200, 412]);
  }
});
