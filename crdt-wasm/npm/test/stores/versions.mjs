// Versions at the relay. Where there are two relays, clients keep the document at the first, and requests go to the last.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

import { connect, copyOf, createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { authorsOf, relayVersions, signIn } from "crdt-wasm/versions";

import { ADMIN, API, conform } from "../browser/http.mjs";
import { sleep, until } from "../wait.mjs";
import { documents, LONG } from "./help.mjs";

const schema = { body: t.text(), pages: t.tree(t.richText(), { key: "tree" }), map: t.lwwMap(), likes: t.pnCounter(), owner: t.red(t.lwwRegister()) };
const BY_HAND = `${API}[versions]\npause_seconds = 0\n`;
/** For tests that lose no relay: a busy computer must not end a lease. */
const LONG_LEASE = 60;

function enter(context, relay, documentId = "a", token = undefined) {
  const doc = createDoc({ schema, documentId });
  const link = () => connect(doc, webSocket(relay.url, { token }));
  context.after(() => doc.dispose());
  return { doc, link, first: link(), edit: (data) => doc.edit(() => doc.assign(data)).acked("majority", LONG) };
}

/** Sends a request such as "GET a/versions", and compares the answer with the OpenAPI file. */
async function ask(relay, request, body, { token = ADMIN, ...more } = {}) {
  const [method, path] = request.split(" ");
  const headers = { "content-type": "application/json", authorization: `Bearer ${token}`, ...more };
  const response = await fetch(`${relay.url.replace("ws", "http")}/v1/documents/${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const answer = response.status === 204 ? {} : await response.json();
  conform(method, `documents/${path.split("?")[0]}`, response, answer);
  return { ...answer, status: response.status, headers: response.headers };
}

const patch = (relay, value, name = "a") => ask(relay, `PATCH ${name}`, { schema: { body: "text" }, ops: [{ op: "set", path: ["body"], value }] });
const names = async (relay) => (await ask(relay, "GET a/versions")).versions.map(({ name }) => name);
const dataOf = (relay) => join(dirname(relay.config), "data");

async function bodies(relay) {
  const { versions } = await ask(relay, "GET a/versions");
  return Promise.all(versions.map(async ({ id }) => (await ask(relay, `GET a/versions/${id}`)).data.body));
}

/** Whether a text is in the data folder's bytes, or in a dump of the database. */
function isStored(relay, text) {
  if (relay.database) return relay.database.dump().includes(Buffer.from(text).toString("hex"));
  const files = readdirSync(dataOf(relay), { recursive: true }).map((name) => join(dataOf(relay), name));
  return files.some((file) => statSync(file).isFile() && readFileSync(file).includes(text));
}

async function restart(relays, signal, meanwhile) {
  await Promise.all(relays.map((relay) => relay.kill(signal)));
  meanwhile?.();
  await Promise.all(relays.map((relay) => relay.start()));
}

export function testVersions(start, startOther) {
  test("a page and a server save, view, compare, restore and fork them", async (context) => {
    const relays = await start(context, BY_HAND, LONG_LEASE);
    const [{ doc, edit }, relay, path] = [enter(context, relays[0], "team/ü"), relays.at(-1), "team%2F%C3%BC/versions"];
    const versions = relayVersions(doc, { url: relay.url });
    await doc.readAt("quorum", LONG, () => {});
    assert.deepEqual(await versions.list(), []);
    await doc.commit(() => doc.root.owner.set("ada"), LONG);
    signIn(doc, "ada");
    doc.assign({ body: "Dear Bob", map: { large: "x".repeat(300_000) } });
    doc.root.pages.create("root", (page) => [page.insert(0, "Title"), page.mark(0, 2, "bold")]);
    const [old, sent] = [doc.snapshot(), await versions.save("Sent")];
    assert.deepEqual([sent.name, sent.authors, Date.now() - sent.time < 60_000, await versions.save("Sent")], ["Sent", ["ada"], true, sent]);
    signIn(doc, "bob");
    await edit({ body: "Hi Bob", likes: 2 });
    assert.deepEqual((await ask(relay, `POST ${path}`, {})).authors, ["bob"]);
    const view = await versions.view(1);
    assert.deepEqual([view.snapshot(), authorsOf(view.root.body)[0].author], [old, "ada"]);
    assert.deepEqual((await ask(relay, `GET ${path}/1?schema={"body":"text"}`)).data, { body: "Dear Bob" });
    for (const to of ["", "?to=2"]) {
      assert.deepEqual((await ask(relay, `GET ${path}/1/diff${to}`)).changes, [
        { path: ["body"], splices: [{ at: 0, remove: 4, value: "Hi" }] },
        { path: ["likes"], before: null, after: 2 },
      ]);
    }

    await doc.commit(() => doc.root.owner.set("bob"), LONG);
    await edit({ pages: { root: [] } });
    const restore = () => ask(relay, `POST ${path}/1/restore`, { except: [["owner"]] }, { "idempotency-key": "once" });
    const { skipped, session } = await restore();
    const { value } = await doc.session(session).read("session", LONG, () => doc.snapshot());
    assert.deepEqual([skipped, value], [[["likes"], ["owner"]], { ...old, likes: 2, owner: "bob" }]);
    assert.equal((await versions.view(3)).snapshot().owner, "bob", "the restore has saved what it replaced");
    await versions.restore(2);
    assert.deepEqual([(await restore()).replayed, (await doc.readAt("quorum", LONG, () => doc.snapshot())).value.body], [true, "Hi Bob"]);

    for (const [id, status] of [[2, 200], [2, 200], [1, 409]]) assert.equal((await ask(relay, `POST ${path}/${id}/fork`, { name: "draft" })).status, status);
    const fork = enter(context, relays[0], "draft").doc;
    await fork.commit(() => fork.root.body.insert(fork.root.body.length, `, ${fork.snapshot().owner}`), LONG);
    doc.merge(await copyOf(fork));
    assert.equal(doc.snapshot().body, "Hi Bob, ada");
  });

  test("a request that is repeated with its key changes nothing, also after a restart", async (context) => {
    const relays = await start(context, BY_HAND);
    const once = (request, body, key = request) => ask(relays.at(-1), request, body, { "idempotency-key": key });
    const [relay] = relays;
    await patch(relay, "as signed");
    const requests = [
      ["DELETE a/versions?all=true"],
      ["POST a/versions", { name: "Signed" }],
      ["POST a/versions", { name: "Draft" }, "another save"],
      ["POST a/versions/2/fork", { name: "copy" }],
      ["DELETE a/versions/2"],
      ["POST a/versions/erase", { path: [] }],
    ];
    async function answers() {
      const all = [];
      for (const request of requests) all.push(await once(...request));
      return all.map(({ status, id, erased }) => [status, id ?? erased]);
    }
    assert.deepEqual(await answers(), [[204, undefined], [200, 1], [200, 2], [200, undefined], [204, undefined], [200, 0]]);

    await restart(relays, "SIGTERM");
    for (const name of ["a", "copy"]) await patch(relay, "changed later", name);
    assert.deepEqual(await answers(), [[204, undefined], [200, 1], [404, undefined], [200, undefined], [204, undefined], [200, 0]]);
    assert.deepEqual([await bodies(relay), (await ask(relay, "GET copy")).data.body], [["as signed"], "changed later"]);
    assert.equal((await once("POST a/versions", { name: "Another name" })).code, "key_reused");
  });

  test("they are saved in a pause and on closing, and survive kills and a move to the other store", async (context) => {
    const relays = await start(context, `${API}[versions]\npause_seconds = 1\n`);
    const [relay] = relays;
    await patch(relay, "paused");
    await until(async () => (await names(relay)).length > 0 || sleep(100));
    relay.env.CRDT_RELAY__VERSIONS__PAUSE_SECONDS = "3600";
    await restart([relay], "SIGTERM");
    await patch(relay, "named");
    await ask(relay, "POST a/versions", { name: "kept" });
    await patch(relay, "killed");
    await restart([relay], "SIGKILL");
    await patch(relay, "closed");
    await restart([relay], "SIGTERM");
    const [file, [other]] = [`${relay.config}.backup`, await startOther(context, BY_HAND, LONG_LEASE)];
    await documents(relay, "backup", file);
    await documents(other, "restore", file);
    for (const each of [relays.at(-1), other]) assert.deepEqual(await bodies(each), ["paused", "named", "killed", "closed"]);
    other.env.CRDT_RELAY__VERSIONS__DAYS_MAX = "1e-9";
    await restart([other], "SIGTERM");
    assert.deepEqual(await names(other), ["kept", null]);

    await other.kill("SIGTERM");
    assert.deepEqual([isStored(relay, "kept"), isStored(other, "kept")], [true, true]);
    await Promise.all([ask(relay, "DELETE a"), documents(other, "drop-copy", "a")]);
    assert.deepEqual([isStored(relay, "kept"), isStored(other, "kept"), (await ask(relay, "GET a/versions")).status], [false, false, 410]);
  });

  test("what is erased is in no file, dump or backup, and a client that was offline converges", async (context) => {
    const relays = await start(context, `${BY_HAND}erase = "writers"\n`, LONG_LEASE);
    const [relay, { doc, edit }, before, during] = [relays.at(-1), ...[0, 1, 2].map(() => enter(context, relays[0]))];
    const versions = relayVersions(doc, { url: relay.url });
    const leave = async (client) => [await client.doc.readAt("quorum", LONG, () => {}), client.first.close()];
    const page = doc.root.pages.create("root", (text) => text.insert(0, "key: "));
    await edit({ body: "an old text" });
    await leave(before);
    page.insert(5, "hunter2".repeat(20));
    // Enough for folds, a sweep, and versions in several pieces, between the rows of another document.
    for (const times of [1, 50_000, 100, 50_001, 300, 50_002]) {
      await edit({ map: { key: "hunter2".repeat(times) } });
      await Promise.all([versions.save(), patch(relay, `${times}`.repeat(200), "b")]);
    }
    await doc.commit(() => doc.root.map.set("committed", "hunter2"), LONG);
    await leave(during);
    page.delete(5, 140);
    doc.assign({ body: "", map: {} });
    await versions.erase(doc.root.map);
    assert.ok(isStored(relay, "hunter2"), "the other field has it still");
    await versions.erase(page);
    assert.equal(isStored(relay, "hunter2"), false);

    for (const away of [before, during]) away.doc.edit(() => away.doc.root.likes.increment());
    for (const away of [before, during]) away.link();
    await until(() => [doc, before.doc, during.doc].every((each) => each.snapshot().likes === 2 && each.snapshot().body === ""), "all meet", LONG.within);
    for (const away of [before, during]) assert.deepEqual(away.doc.snapshot(), doc.snapshot());
    assert.deepEqual((await versions.view(1)).snapshot(), { ...doc.snapshot(), body: "an old text", likes: 0 });
    await doc.commit(() => doc.root.owner.set("ada"), LONG);
    await documents(relay, "backup", `${relay.config}.backup`);
    assert.deepEqual([isStored(relay, "hunter2"), readFileSync(`${relay.config}.backup`).includes("hunter2")], [false, false]);
  });

  test("erasing finds what was typed into a node while another removed it", async (context) => {
    const [relay] = await start(context, BY_HAND, LONG_LEASE);
    const [ada, bob] = [enter(context, relay), enter(context, relay)];
    const page = ada.doc.root.pages.create("root");
    await until(() => bob.doc.snapshot().pages.root.length === 1);
    const edits = [ada.doc.edit(() => page.insert(0, "hunter2".repeat(50))), bob.doc.edit(() => bob.doc.root.pages.remove(page.id))];
    await Promise.all(edits.map((edit) => edit.acked("majority", LONG)));
    assert.ok(isStored(relay, "hunter2"));
    assert.equal((await ask(relay, "POST a/versions/erase", { path: [] })).status, 200);
    assert.equal(isStored(relay, "hunter2"), false);
  });

  test("damage to them is told, also in a backup, and the document works on", async (context) => {
    const [relay] = await start(context, BY_HAND, LONG_LEASE);
    await patch(relay, "one");
    await ask(relay, "POST a/versions", { name: "a target" });
    await restart([relay], "SIGTERM", () => {
      const file = join(dataOf(relay), "documents.sqlite");
      if (relay.database) relay.database.sql("update crdt_versions set bytes = set_byte(bytes, 1, 99)");
      else writeFileSync(file, readFileSync(file, "latin1").replaceAll("a target", "a tarqet"), "latin1");
    });
    assert.equal((await patch(relay, "two")).status, 200);
    for (const [request, body] of [["POST a/versions", {}], ["POST a/versions/erase", { path: [] }], ["GET a/versions"]]) {
      assert.equal((await ask(relay, request, body)).code, "versions_damaged", request);
    }
    await relay.kill("SIGTERM");
    assert.match((await documents(relay, "check")).text, /saved versions/);
    assert.match((await documents(relay, "backup", `${relay.config}.backup`)).text, /lacks the versions of 1/);
    await documents(relay, "drop-copy", "a");
    assert.match((await documents(relay, "restore", `${relay.config}.backup`)).text, /^1 documents restored/);
    await relay.start();
    await assert.rejects(relayVersions(createDoc({ schema, documentId: "a" }), { url: relay.url }).list(), { code: "BAD_BYTES" });
    await ask(relay, "DELETE a/versions?all=true");
    await ask(relay, "POST a/versions", {});
    assert.deepEqual(await bodies(relay), ["two"]);
  });

  test("limits and ranks hold, and a bad request changes nothing", async (context) => {
    const access = 'documents.a = { tokens = "writes", readers = "reads" }\ndocuments.b = { readers = "writes" }\n';
    const relays = await start(context, `origins = ["https://app.example"]\n${access}${BY_HAND}count_max = 3\n`, LONG_LEASE);
    const [relay, { doc, edit }] = [relays.at(-1), enter(context, relays[0], "a", "writes")];
    const as = (token) => relayVersions(doc, { url: `${relay.url}/`, token: async () => token });
    doc.root.pages.create("root");
    for (const [body, name] of [["one", "one"], ["dropped"], ["automatic"], ["two", "two"]]) await edit({ body }).then(() => as("writes").save(name));
    await assert.rejects(as("writes").save("three"), { code: "TOO_LARGE" });
    await assert.rejects(as("reads").list(), { code: "UNAUTHORIZED" });
    for (const [status, request, body, options] of [
      [401, "GET a/versions", undefined, { token: "guess" }],
      [403, "GET a/versions", undefined, { origin: "https://other.example" }],
      [403, "GET a/versions/1/diff", undefined, { token: "reads" }],
      [403, "POST a/versions/1/restore", { except: [] }, { token: "reads" }],
      [403, "POST a/versions/1/fork", { name: "b" }, { token: "writes" }],
      [403, "POST a/versions/erase", { path: [] }, { token: "writes" }],
      [403, "DELETE a/versions/1", undefined, { token: "writes" }],
      [400, "DELETE a/versions"],
      [400, "GET a/versions/-1"],
      [400, "GET a/versions/1?format=xml"],
      [400, "GET a/versions/1/diff?too=3"],
      [400, "POST a/versions", { name: "x".repeat(1_025) }],
      [400, "POST a/versions/1/restore", {}],
      [400, "POST a/versions/1/fork", {}],
      [400, "POST a/versions/erase", {}],
      [400, "POST a/versions/erase", { path: ["tree", 0] }],
      [404, "POST a/versions/2/restore", { except: [] }],
      [404, "POST a/versions/2/fork", { name: "b" }],
      [404, "POST b/versions", {}],
      [405, "GET a/versions/erase"],
      [409, "POST a/versions/1/fork", { name: "a" }],
      [415, "POST a/versions/erase", { path: [] }, { "content-type": "text/plain" }],
    ]) {
      assert.equal((await ask(relay, request, body, options)).status, status, request);
    }
    assert.deepEqual([await bodies(relay), (await ask(relay, "GET a")).data.body], [["one", "automatic", "two"], "two"]);
    const { headers } = await ask(relay, "OPTIONS a/versions/1", undefined, { origin: "https://app.example" });
    assert.deepEqual(["origin", "methods"].map((name) => headers.get(`access-control-allow-${name}`)), ["https://app.example", "GET, HEAD, DELETE"]);
    assert.deepEqual([await as(ADMIN).delete(1), await as(ADMIN).delete(1), await names(relay)], [true, false, [null, "two"]]);
  });
}
