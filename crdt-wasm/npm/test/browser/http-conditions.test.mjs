// Tags, conditions and commits over HTTP, and the ids of inserts.
import assert from "node:assert/strict";
import { test } from "node:test";

import { t } from "crdt-wasm";

import { API, keyed, startApi } from "./http.mjs";

const LONG = { within: 60_000 };
const STRONG = { level: "linearizable", within_ms: 60_000 };
const tagOf = ({ headers }) => headers.get("etag");
const statuses = async (answers) => (await Promise.all(answers)).map(({ status }) => status).sort();

test("a read and a patch follow If-Match and If-None-Match, at each level", async (context) => {
  const relay = await startApi(context);
  for (const [name, query] of [["plain", {}], ["strong", STRONG]]) {
    const count = (headers) => relay.count(name, { headers, query });
    assert.deepEqual([(await count({ "if-match": "*" })).status, (await relay.get(name, { headers: { "if-match": "*" } })).status], [412, 404]);
    assert.deepEqual(await statuses([1, 2, 3].map(() => count({ "if-none-match": "*" }))), [200, 412, 412]);
    const tag = tagOf(await relay.get(name));
    for (const [read, written, headers] of [
      [412, 412, { "if-match": '"other"' }],
      [412, 412, { "if-match": 'W/"other"' }],
      [304, 412, { "if-none-match": `"a,b", W/${tag}` }],
      [304, 412, { "if-match": tag, "if-none-match": "*" }],
      [412, 412, { "if-match": '"other"', "if-none-match": tag }],
      [400, 400, { "if-match": tag.slice(1, -1) }],
      ...["if-unmodified-since", "if-modified-since", "if-range", "if"].map((header) => [200, 400, { [header]: "Sat, 01 Jan 2000 00:00:00 GMT" }]),
    ]) {
      assert.deepEqual([(await relay.get(name, { headers })).status, (await count(headers)).status], [read, written], JSON.stringify(headers));
    }
    const rivals = await Promise.all([1, 2, 3, 4].map(() => count({ "if-match": `"other", ${tag}` })));
    assert.deepEqual(await statuses(rivals), [200, 412, 412, 412]);
    const now = await relay.get(name, { headers: { "if-none-match": tag, origin: "https://app.example" } });
    assert.deepEqual([now.data, tagOf(now)], [{ n: 2 }, tagOf(rivals.find(({ status }) => status === 200))]);
    assert.match(now.headers.get("access-control-expose-headers"), /etag/);
  }
  assert.match((await relay.call("OPTIONS", "documents/a")).headers.get("access-control-allow-headers"), /if-match, if-none-match/);

  const tag = tagOf(await relay.get("plain"));
  await relay.restart();
  assert.equal((await relay.count("plain", { headers: { "if-match": tag }, query: STRONG })).status, 200, "neither a restart nor a first commit changes a tag");
});

test("a tag holds as each proxy that compresses has changed it, and is in the body, too", async (context) => {
  const relay = await startApi(context);
  let written = await relay.count("a");
  for (const change of [(tag) => `W/${tag}`, (tag) => tag.replace(/"$/, '-gzip"'), (tag) => `W/${tag.replace(/"$/, '-zstd"')}`]) {
    assert.deepEqual([written.etag, (await relay.get("a")).etag], [tagOf(written), tagOf(written)]);
    const headers = { "if-match": change(written.etag) };
    assert.equal((await relay.get("a", { headers: { "if-none-match": headers["if-match"] } })).status, 304);
    written = await relay.count("a", { headers });
    assert.deepEqual([written.status, (await relay.count("a", { headers })).status], [200, 412]);
  }
});

test("a create in a hurry is made or leaves nothing, not even in the list", async (context) => {
  const relay = await startApi(context);
  const made = [];
  for (const name of ["a", "b", "c", "d"]) {
    const create = (query) => relay.count(name, { query, headers: { "if-none-match": "*", "idempotency-key": "key" } });
    if ((await create({ ...STRONG, within_ms: 0 })).status !== 200) assert.deepEqual([(await relay.get(name)).status, await relay.names()], [404, made]);
    assert.deepEqual([(await create(STRONG)).status, (await relay.get(name)).data], [200, { n: 1 }]);
    made.push(name);
  }
});

test("no bookkeeping makes a document exist, and an emptied one does", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  const post = (path, body) => relay.call("POST", `documents/${path}`, { body: JSON.stringify(body) });
  const create = { query: STRONG, headers: { "if-none-match": "*" } };
  for (const name of ["patched", "forked"]) {
    // The first run of the function leads to the claim, and the second gives up.
    const { doc } = relay.client(name, { seats: t.red(t.lwwMap()) });
    let runs = 0;
    await doc.readAt("linearizable", LONG, () => {});
    await doc.commit(() => runs++ === 0 && doc.root.seats.set("A1", "me"), LONG);
    assert.ok((await relay.names()).includes(name), "the claim is stored");
    assert.deepEqual([(await post(`${name}/versions`, {})).status, (await post(`${name}/versions/erase`, { path: [] })).status], [404, 200]);
    assert.deepEqual([(await relay.get(name)).status, (await relay.count(name, { headers: { "if-match": "*" } })).status], [404, 412]);
  }
  assert.equal((await relay.count("patched", create)).status, 200);
  const { id } = await post("patched/versions", {});
  assert.equal((await post(`patched/versions/${id}/fork`, { name: "forked" })).status, 200);
  assert.deepEqual((await relay.get("forked")).data, { n: 1 });

  await relay.patch("patched", { n: "counter" }, [{ op: "remove", path: ["n"] }]);
  await relay.patch("blank", { s: "text" }, [{ op: "set", path: ["s"], value: "" }], create);
  for (const name of ["patched", "blank"]) assert.deepEqual([(await relay.get(name)).data, (await relay.count(name, create)).status], [{}, 412]);
});

test("the key of a commit is no edit, and is stored all the same", async (context) => {
  const relay = await startApi(context);
  const check = () => relay.patch("a", { seats: "lwwMap" }, [{ op: "test", path: ["seats", "A1"], value: null }], keyed("key", { query: STRONG }));
  assert.deepEqual([(await check()).replayed, (await relay.get("a")).status], [false, 404]);
  await relay.restart();
  assert.deepEqual([(await check()).replayed, (await relay.count("a", { headers: { "if-none-match": "*" } })).status], [true, 200]);
});

test("a deletion follows its condition, and other writes refuse one", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  const [old, tag] = [tagOf(await relay.count("a")), tagOf(await relay.count("a"))];
  const remove = async (name, headers) => (await relay.delete(name, { headers })).status;
  assert.deepEqual([await remove("a", { "if-match": old }), await remove("a", { "if-none-match": "*" }), await remove("new", { "if-match": "*" })], [412, 412, 412]);
  assert.equal(await remove("a", { "if-unmodified-since": "Sat, 01 Jan 2000 00:00:00 GMT" }), 400);
  assert.equal((await relay.call("DELETE", "documents/a/versions", { query: { all: true }, headers: { "if-match": tag } })).status, 400);
  assert.deepEqual([(await relay.get("a")).data, (await relay.count("new")).status], [{ n: 2 }, 200]);
  assert.deepEqual([await remove("a", { "if-match": tag }), await remove("a", { "if-match": tag }), (await relay.get("a")).status], [204, 412, 410]);

  for (const name of ["b", "c", "d", "e"]) {
    const headers = { "if-match": tagOf(await relay.count(name)) };
    const [deleted, patched] = await Promise.all([remove(name, headers), relay.count(name, { headers })]);
    assert.ok(deleted !== 204 || patched.status !== 200, "a deletion took an edit that it had not seen");
  }
});

test("a page's commit and a backend's strong test never both win a seat", async (context) => {
  const relay = await startApi(context);
  const { doc, link } = relay.client("hall", { seats: t.red(t.lwwMap()) });
  const { seats } = doc.root;
  const byPage = (seat) => doc.commit(() => !seats.has(seat) && (seats.set(seat, "page"), true), LONG);
  const byBackend = (seat, options) =>
    relay.patch("hall", { seats: "lwwMap" }, [{ op: "test", path: ["seats", seat], value: null }, { op: "set", path: ["seats", seat], value: "backend" }], { query: STRONG, ...options });
  await byPage("first");
  for (const seat of ["A1", "A2", "A3", "A4", "A5", "A6", "A7", "A8"]) {
    const [{ status }, won] = await Promise.all([byBackend(seat), byPage(seat)]);
    assert.equal(status, won ? 409 : 200);
    assert.equal((await relay.get("hall")).data.seats[seat], won ? "page" : "backend");
  }
  link.close();

  const same = await Promise.all([1, 2, 3].map(() => byBackend("B1", keyed("key"))));
  assert.deepEqual(same.map(({ replayed }) => replayed).sort(), [false, true, true]);
  const rivals = await Promise.all(["x", "y", "z"].map((key) => byBackend("B2", keyed(key))));
  assert.deepEqual(await statuses(rivals), [200, 409, 409]);
  const lost = ["x", "y", "z"][rivals.findIndex(({ status }) => status === 409)];
  await relay.restart();
  assert.deepEqual([(await byBackend("B1", keyed("key"))).replayed, (await byBackend("B3", keyed("key"))).code], [true, "key_reused"]);
  assert.equal((await byBackend("B3", keyed(lost))).replayed, false, "a commit that lost does not use its key up");
});

test("a commit keeps to the quota, and a kill never makes its key count twice", async (context) => {
  const relay = await startApi(context, `document_bytes_max = 10_000\n${API}`);
  const options = (key) => ({ query: STRONG, headers: { "if-match": "*", "idempotency-key": key } });
  await relay.count("a");
  assert.equal((await relay.patch("a", { s: "lwwRegister" }, [{ op: "set", path: ["s"], value: "x".repeat(20_000) }], options("large"))).code, "quota");
  const keys = ["a", "b", "c", "d", "e", "f", "g", "h"];
  const first = keys.map((key) => relay.count("a", options(key)).catch(() => ({})));
  await Promise.race(first);
  await relay.restart();
  const [before, again] = [await Promise.all(first), await Promise.all(keys.map((key) => relay.count("a", options(key))))];
  again.forEach(({ status, code, replayed }, at) => assert.ok(before[at].status === 200 ? replayed : status === 200 || code === "in_doubt"));
  const { n } = (await relay.get("a")).data;
  assert.ok(1 + again.filter(({ status }) => status === 200).length <= n && n <= 1 + keys.length, `${n}`);
});

test("inserts return ids that paths take", async (context) => {
  const relay = await startApi(context);
  const schema = { cards: { wholeList: { list: "text" } }, pages: { tree: "text" }, any: "json" };
  for (const [name, options] of [["plain", {}], ["strong", { query: STRONG, headers: { "if-none-match": "*" } }]]) {
    const { ids } = await relay.patch(name, schema, [
      { op: "insert", path: ["cards"], value: ["last"] },
      { op: "insert", path: ["cards"], at: 0, value: ["first"] },
      { op: "insert", path: ["pages", "root", "children"], value: "page" },
      { op: "set", path: ["any", "list"], value: [1] },
      { op: "insert", path: ["any", "list"], at: 0, value: { a: [2] } },
    ], options);
    assert.equal(ids.length, 4);
    const { status } = await relay.patch(name, schema, [
      { op: "test", path: ["cards", ids[0]], value: ["last"] },
      { op: "test", path: ["cards", ids[1]], value: ["first"] },
      { op: "test", path: ["pages", ids[2], "data"], value: "page" },
      { op: "test", path: ["any", "list", ids[3]], value: { a: [2] } },
    ]);
    assert.equal(status, 200);
  }
});

test("an integer beyond 64 bits is refused, not rounded", async (context) => {
  const relay = await startApi(context);
  const set = (value) => relay.call("PATCH", "documents/a", { body: `{"schema":{"x":"lwwRegister"},"ops":[{"op":"set","path":["x"],"value":${value}}]}` });
  for (const value of ["18446744073709551616", "-9223372036854775809", `["\\\\", 1${"0".repeat(30)}\n]`]) assert.match((await set(value)).detail, /64 bits/, value);
  for (const [value, read = JSON.parse(value)] of [
    ["18446744073709551615", { $int: "18446744073709551615" }],
    ['{"$int":"18446744073709551616"}'],
    ['"\\",18446744073709551616,"'],
    ["0.18446744073709551616"],
    [JSON.stringify(1.2345678901234567e20)],
  ]) {
    assert.deepEqual([(await set(value)).status, (await relay.get("a")).data.x], [200, read]);
  }
});
