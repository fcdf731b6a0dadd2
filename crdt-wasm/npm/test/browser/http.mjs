// What the tests of the relay's HTTP API share. Each answer is compared with the OpenAPI file.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { connect, createDoc } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { makeRelay } from "./relay.mjs";

export const ADMIN = "a word that only admins know";
export const API = `[api]\nadmins = "${ADMIN}"\n`;
export const SIGNED = `[signed_tokens]\nalgorithm = "HS256"\nkey = "token.key"\n`;
const KEY = "0123456789abcdef0123456789abcdef";
export const openApi = JSON.parse(readFileSync(new URL("../../../../crdt-sync/src/relay/http/openapi.json", import.meta.url), "utf8"));

/** The environment variables that give a relay a new, empty store. Without any, it is the embedded one. */
let newStore = () => ({});
export const useStore = (variables) => (newStore = variables);

/** A relay that is stopped after the test. `embedded` is for tests about that store, or about peers. */
export async function makeApi(test, settings = API, { embedded = false } = {}) {
  const relay = await makeRelay(settings);
  test.after(() => relay.stop());
  relay.env = { CRDT_RELAY__LOG__LEVEL: "error", ...(embedded ? {} : await newStore()) };
  const [http, file] = [relay.url.replace("ws", "http"), (name) => join(dirname(relay.config), name)];
  writeFileSync(file("token.key"), KEY);
  async function call(method, path, { token = ADMIN, headers = {}, query = {}, ...rest } = {}) {
    const all = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }), ...headers };
    const response = await fetch(`${http}/v1/${path}?${new URLSearchParams(query)}`, { method, headers: all, ...rest });
    const body = response.headers.get("content-type")?.endsWith("json") ? await response.json() : { bytes: Buffer.from(await response.arrayBuffer()) };
    conform(method, path, response, body);
    return { ...body, status: response.status, headers: response.headers };
  }
  const about = (method, name, options) => call(method, `documents/${encodeURIComponent(name)}`, options);
  const patch = (name, schema, ops, options) => about("PATCH", name, { body: JSON.stringify({ schema, ops }), ...options });
  return Object.assign(relay, {
    http,
    file,
    call,
    patch,
    get: (name, options) => about("GET", name, options),
    delete: (name, options) => about("DELETE", name, options),
    /** Adds to the counter `n`. */
    count: (name, options, value = 1) => patch(name, { n: "counter" }, [{ op: "increment", path: ["n"], value }], options),
    names: async (options) => (await call("GET", "documents", options)).documents.map(({ name }) => name),
    documents: (...words) => relay.command("documents", ...words, "--config", relay.config),
    restart: () => relay.kill().then(() => relay.start()),
    client(documentId, schema, options = {}) {
      const doc = createDoc({ schema, documentId });
      const link = connect(doc, webSocket(`${relay.url}/${encodeURIComponent(documentId)}`, options));
      test.after(() => doc.dispose());
      return { doc, link };
    },
  });
}

export async function startApi(test, settings, options) {
  const relay = await makeApi(test, settings, options);
  await relay.start();
  return relay;
}

const follow = (node) => node?.$ref?.split("/").slice(1).reduce((above, key) => above[key], openApi) ?? node;

export function conform(method, path, { status, headers }, body) {
  const operation = openApi.paths[`/${path.replace(/\/[^/]*/, "/{name}").replace(/\/\d+/, "/{version}")}`]?.[method.toLowerCase()];
  if (!operation) return;
  const described = follow(operation.responses[status] ?? operation.responses.default);
  assert.ok(described, `${method} ${path} has no ${status} in the OpenAPI file`);
  const schema = follow(described.content?.[headers.get("content-type")].schema);
  if (schema) assert.deepEqual(Object.keys(body).filter((key) => schema.required.includes(key) || !schema.properties[key]).sort(), schema.required.toSorted());
}

/** `opens` is a name, a list of names, or claims such as `{ all: true }`. */
export function sign(opens, access = "write", more = {}) {
  const claims = opens.constructor === Object ? opens : { documents: opens };
  const text = [{ alg: "HS256" }, { exp: 4e9, ...claims, access, ...more }].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${text}.${createHmac("sha256", KEY).update(text).digest("base64url")}`;
}

export const keyed = (key, options = {}) => ({ headers: { "idempotency-key": key }, ...options });
