// Reading and patching over HTTP, beside clients on WebSockets.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { createDoc, t } from "crdt-wasm";
import { authorsOf, signIn } from "crdt-wasm/versions";
import * as fc from "fast-check";

import { SEED } from "../chance.mjs";
import { until } from "../wait.mjs";
import { API, SIGNED, keyed, makeApi, sign, startApi } from "./http.mjs";

const each = (object, f) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, f(value)]));
const plain = (value) => JSON.parse(JSON.stringify(value));

function typeOf(type) {
  if (typeof type === "string") return t[type]();
  const [[name, inner]] = Object.entries(type);
  return t[name](name === "struct" ? each(inner, typeOf) : typeOf(inner));
}

async function shows(doc, data) {
  await until(() => isDeepStrictEqual(plain(doc.snapshot()), data), "it shows the data", 10_000).catch(() => {});
  assert.deepEqual(plain(doc.snapshot()), data);
}

test("a patch and a client write random data of all types over each other, and each reads what the other wrote", async (context) => {
  const relay = await startApi(context);
  const [word, some] = [fc.constantFrom("a", "b", "ab", "ä😀", "a😀b", "/"), { minLength: 1, maxLength: 3, minKeys: 1, maxKeys: 3 }];
  const scalar = fc.oneof(word, fc.integer(), fc.constantFrom(0.5, true, null));
  const nested = (inner) => fc.oneof(scalar, fc.array(inner, { maxLength: 2 }), fc.dictionary(word, inner, { maxKeys: 2 }));
  const [json, set, number] = [nested(nested(scalar)), fc.subarray(["a", "b", "c"], some), fc.integer({ min: 1, max: 99 })];
  const object = fc.dictionary(word, json, some);
  const leaves = { counter: number, ewFlag: fc.constant(true), lwwRegister: object, mvRegister: fc.tuple(json), orSet: set, lwwMap: object, text: word, json: object };
  const fixed = { pnCounter: number, gCounter: fc.constant(3), dwFlag: fc.constant(true), rwSet: set, gSet: fc.constant([1, 2]) };
  const [schema, values] = [{}, {}];
  const add = (type, value) => ([schema[JSON.stringify(type)], values[JSON.stringify(type)]] = [type, value]);
  for (const [type, value] of Object.entries({ ...leaves, ...fixed })) {
    add(type, value);
    add({ growMap: type }, fc.record({ key: value }));
    if (type in fixed) continue;
    for (const map of ["map", "wholeMap"]) add({ [map]: type }, fc.dictionary(word, value, some));
    add({ list: type }, fc.array(value, some));
    add({ wholeList: { struct: { field: type } } }, fc.array(fc.record({ field: value }), some));
  }
  const { doc } = relay.client("all", each(schema, typeOf));
  for (const [round, value] of plain(await fc.sample(fc.record(values), { seed: 1 + SEED, numRuns: process.env.SHORT ? 6 : 30 })).entries()) {
    const session = doc.session();
    if (round % 3 === 1) await session.edit(() => doc.assign(value), { within: 5_000 });
    else assert.equal((await relay.patch("all", schema, [{ op: "set", path: [], value }])).detail, undefined);
    await shows(doc, value);
    for (const query of [{ session: await session.token() }, { schema: JSON.stringify(schema) }]) assert.deepEqual((await relay.get("all", { query })).data, value);
  }
});

const schema = {
  n: "counter",
  up: "gCounter",
  note: "text",
  tags: "orSet",
  any: "lwwRegister",
  cards: { wholeList: { struct: { title: "text" } } },
  pages: { wholeMap: "text" },
  look: "json",
};
const op = (op, path, value, more) => ({ op, path, value, ...more });
const start = { n: 1, up: 1, note: "a😀c", tags: ["x"], any: 1, cards: [{ title: "a" }, { title: "b" }], pages: { a: "a" }, look: { sizes: [1], old: 1 } };

test("a tree is read as outlines, and patched by the ids that clients know", async (context) => {
  const [relay, types] = [await startApi(context), { pages: { tree: "text" } }];
  const { pages } = relay.client("a", each(types, typeOf)).doc.root;
  const patch = async (...ops) => (await relay.patch("a", types, ops)).detail;
  assert.equal(await patch(...["a", "b", "c", "d"].map((title) => op("insert", ["pages", "root", "children"], title))), undefined);
  await until(() => pages.size === 4);
  const [a, b, c, d] = pages.children();
  const move = (id, parent) => op("set", ["pages", id, "parent"], parent);
  assert.equal(await patch(move(b, a), move(c, "bin"), op("remove", ["pages", d]), op("splice", ["pages", b, "data"], "!")), undefined);
  assert.match(await patch(move(c, "root"), move(a, b)), /below itself/);
  assert.match(await patch(op("set", ["pages", d, "data"], "gone")), /no such node/);
  await until(() => pages.parentOf(b) === a);
  const row = (id, depth, data) => ({ id, depth, data });
  assert.deepEqual((await relay.get("a")).data.pages, { root: [row(a, 0, "a"), row(b, 1, "b!")], bin: [row(c, 0, "c")], strays: [] });
});

test("each operation reaches a client", async (context) => {
  const relay = await startApi(context);
  const { doc } = relay.client("a", each(schema, typeOf));
  const { detail } = await relay.patch("a", schema, [
    op("set", [], start),
    op("test", ["cards", 1], { title: "b" }),
    op("test", ["pages", "none"], null),
    op("increment", ["n"], -3),
    op("splice", ["note"], "d", { at: 2, remove: 1 }),
    op("splice", ["pages", "a"], "!?"),
    op("splice", ["pages", "a"], "", { remove: 1 }),
    op("add", ["tags"], "y"),
    op("discard", ["tags"], "x"),
    op("insert", ["cards"], { title: "c" }),
    op("move", ["cards"], undefined, { from: 2, to: 0 }),
    op("remove", ["cards", 1]),
    op("insert", ["look", "sizes"], { deep: [] }, { at: 0 }),
    op("remove", ["look", "old"]),
    op("remove", ["any"]),
  ]);
  assert.equal(detail, undefined);
  await shows(doc, { n: -2, up: 1, note: "a😀d", tags: ["y"], cards: [{ title: "c" }, { title: "b" }], pages: { a: "a!" }, look: { sizes: [{ deep: [] }, 1] } });
  const any = [{ $bytes: "AQI=" }, { $int: "18446744073709551615" }];
  await relay.patch("a", schema, [op("set", ["any"], any)]);
  await until(() => doc.root.any.value);
  assert.deepEqual(doc.root.any.value, [Uint8Array.of(1, 2), 2n ** 64n - 1n]);
  assert.deepEqual((await relay.get("a", { query: { schema: `{"any":"lwwRegister"}` } })).data, { any });
});

test("a number keeps all its bits", async (context) => {
  const [relay, any] = [await startApi(context), Array.from({ length: 100 }, (_, number) => Math.sin(number))];
  await relay.patch("a", schema, [op("set", ["any"], any)]);
  assert.deepEqual((await relay.get("a")).data, { any });
});

test("a bad patch says what is wrong, and changes nothing", async (context) => {
  const relay = await startApi(context);
  await relay.patch("a", schema, [op("set", [], start)]);
  const before = await relay.get("a");
  for (const [status, detail, bad, types] of [
    [400, /unknown variant `copy`/, op("copy", ["n"])],
    [400, /missing field `value`/, op("set", ["any"])],
    [400, /unknown field `att`/, op("insert", ["cards"], {}, { att: 0 })],
    [400, /unknown variant `txt`/, op("set", ["x"], ""), { x: "txt" }],
    [400, /cannot be removed/, op("increment", ["x", "k", "n"], 1), { x: { map: { struct: { n: "gCounter" } } } }],
    [400, /reserved/, op("add", ["$voters"], 1), { $voters: "gSet" }],
    [422, /ops\[1\]: expected a string, at \["cards",2,"title"\]/, op("insert", ["cards"], { title: 1 })],
    [422, /no such field/, op("set", ["x"], 1)],
    [422, /no such operation/, op("increment", ["note"], 1)],
    [422, /53 bits/, op("set", ["look", "id"], 2 ** 60)],
    [422, /only grows/, op("increment", ["up"], -1)],
    [422, /cannot be removed/, op("remove", ["up"])],
    [422, /rights/, op("increment", ["x"], 1), { x: "boundedCounter" }],
    [409, /another type here, Text/, op("set", ["note"], ""), { note: "lwwRegister" }],
    [409, /a wholeMap/, op("set", ["pages", "a"], ""), { pages: { map: "text" } }],
    [409, /beyond/, op("remove", ["cards", 2])],
    [409, /only 3 characters/, op("splice", ["note"], "", { at: 3, remove: 1 })],
    [409, /another value/, op("test", ["n"], 1)],
    [409, /no such key/, op("splice", ["pages", "b"], "x")],
    [413, /too large/, op("set", ["any"], "x".repeat(600_000))],
    [413, /at most 1048576/, op("set", ["note"], "x".repeat(3_000_000))],
    [413, /deep/, op("set", ["look", "x"], JSON.parse("[".repeat(40) + "]".repeat(40)))],
    [413, /too many values/, op("set", ["look", "x".repeat(1_000)], Array(50_000).fill(0))],
  ]) {
    const answer = await relay.patch("a", { ...schema, ...types }, [op("increment", ["n"], 1), bad], keyed("key"));
    assert.match(`${answer.detail}`, detail);
    assert.equal(answer.status, status, answer.detail);
  }
  const after = await relay.get("a");
  assert.deepEqual([after.data, after.session], [start, before.session]);
  assert.equal((await relay.count("a", keyed("key"))).replayed, false, "a refused patch does not use its key up");
  assert.equal((await relay.patch("new", schema, [op("test", ["n"], 1)])).status, 409);
  assert.deepEqual([(await relay.get("new")).status, await relay.names()], [404, ["a"]]);
});

test("random operations are taken or refused, and the client, the relay and its store agree", async (context) => {
  const relay = await startApi(context);
  const { doc } = relay.client("a", each(schema, typeOf));
  await relay.patch("a", schema, [op("set", [], start)]);
  const path = fc.tuple(fc.constantFrom(...Object.keys(schema)), fc.array(fc.constantFrom(0, 1, -1, "a", "title", "sizes"), { maxLength: 2 })).map((steps) => steps.flat());
  const [value, at] = [fc.constantFrom(0, 7, "", "é", null, [], [[1]], {}, { title: "t" }, { a: "b" }), fc.constantFrom(0, 1, 2, 1e19)];
  const one = (names, more) => fc.record({ op: fc.constantFrom(...names.split(" ")), path, ...more });
  const ops = fc.oneof(one("set", { value }), one("increment add discard test", { value }), one("insert splice", { at, value }), one("move", { from: at, to: at }), one("remove"));
  const seen = new Set();
  for (const some of await fc.sample(ops, { seed: 1 + SEED, numRuns: process.env.SHORT ? 150 : 2_000 })) seen.add((await relay.patch("a", schema, [some])).status);
  assert.deepEqual([...seen].sort(), [200, 400, 409, 422]);
  await relay.restart();
  const copy = createDoc({ schema: each(schema, typeOf) });
  copy.assign((await relay.get("a", { query: { schema: JSON.stringify(schema) } })).data);
  await shows(doc, plain(copy.snapshot()));
});

test("a key counts once: side by side, and when the relay is killed among patches", async (context) => {
  const relay = await startApi(context, API + SIGNED);
  const same = await Promise.all(Array.from({ length: 20 }, () => relay.count("a", keyed("same"))));
  assert.equal(same.filter(({ replayed }) => replayed === true).length, 19);
  assert.equal((await relay.count("a", keyed("same"), 2)).code, "key_reused");
  assert.equal((await relay.count("a", keyed("same", { token: sign("a", "write", { sub: "ada" }) }))).replayed, false);
  const rounds = process.env.SHORT ? 2 : 15;
  for (let round = 0; round < rounds; round++) {
    const send = () => Array.from({ length: 30 }, (_, number) => relay.count("a", keyed(`${round} ${number}`)));
    const first = send().map((answer) => answer.catch(() => ({})));
    await first[round];
    await relay.restart();
    const [before, again] = [await Promise.all(first), await Promise.all(send())];
    assert.ok(again.every(({ status, replayed }, at) => status === 200 && (replayed || before[at].status !== 200)));
  }
  assert.equal((await relay.get("a")).data.n, 2 + 30 * rounds);

  const clear = () => relay.patch("b", schema, [op("remove", ["n"])], keyed("nothing to remove"));
  await clear();
  await relay.count("b");
  await relay.restart();
  assert.deepEqual([(await clear()).replayed, (await relay.get("b")).data], [true, { n: 1 }]);
});

test("a patch respects the quota, and may always delete", async (context) => {
  const relay = await startApi(context, `document_bytes_max = 100_000\n${API}`);
  const put = (key) => relay.patch("a", schema, [op("set", ["look", key], key.repeat(40_000))]);
  assert.deepEqual([(await put("a")).status, (await put("b")).status, (await put("c")).code], [200, 200, "quota"]);
  relay.env.CRDT_RELAY__DOCUMENT_BYTES_MAX = "10";
  await relay.restart();
  assert.equal((await relay.patch("a", schema, [op("remove", ["look", "a"])], keyed("key"))).status, 200);
  assert.deepEqual(Object.keys((await relay.get("a")).data.look), ["b"]);
});

test("patches share one replica id", async (context) => {
  const relay = await startApi(context);
  for (let count = 0; count < 20; count++) await relay.count("a");
  const { doc } = relay.client("a", { n: t.counter() });
  await shows(doc, { n: 20 });
  assert.ok((await doc.encode()).length < 200);
});

test("a relay without peers has the levels of voters", async (context) => {
  const relay = await startApi(context);
  for (const [done, query] of [{ level: "quorum" }, { level: "linearizable" }, { level: "committed" }, { level: "bounded", age_ms: 100 }].entries()) {
    assert.equal((await relay.count("a", { query: { ...query, ack: "majority" } })).detail, undefined);
    assert.deepEqual((await relay.get("a", { query })).data, { n: done + 1 });
  }
});

test("reads and patches wait for a session and for a level, or say that they could not", async (context) => {
  const relays = await Promise.all([0, 1].map(() => makeApi(context, "", { embedded: true })));
  const [voters, [one, other]] = [JSON.stringify(relays.map((relay) => relay.id())), relays];
  relays.forEach((relay, at) => relay.configure(`voters = ${voters}\n${API}[[peers]]\naddress = "${new URL(relays[1 - at].url).host}"\ntokens = "a word that only relays know"\n`));
  await Promise.all(relays.map((relay) => relay.start()));
  const [patient, hasty] = [{ within_ms: 30_000 }, { within_ms: 50 }];
  const { session } = await one.count("a", { query: { ack: "majority", ...patient } });
  for (const query of [{ session }, { level: "quorum,committed" }, { level: "linearizable" }, { level: "bounded", age_ms: 5_000 }]) {
    assert.deepEqual((await other.get("a", { query: { ...query, ...patient } })).data, { n: 1 });
  }
  assert.equal((await other.get("b", { query: { session } })).code, "bad_session");
  await other.kill();
  assert.equal((await one.get("a", { query: { level: "quorum", ...hasty } })).code, "not_yet");
  const confirm = () => one.count("a", keyed("key", { query: { ack: "majority", ...hasty } }));
  assert.deepEqual([(await confirm()).code, (await confirm()).code], ["unconfirmed", "unconfirmed"]);
  const query = { session: (await one.get("a")).session, ...hasty };
  await one.kill();
  await other.start();
  assert.deepEqual([(await other.get("a", { query })).code, (await other.count("a", { query })).code], ["not_yet", "not_yet"]);
  const reset = (time) => other.patch("a", schema, [op("test", ["n"], 2), op("set", ["n"], 9)], { query: { level: "quorum", ...time } });
  assert.equal((await reset(hasty)).code, "not_yet");
  await one.start();
  assert.equal((await reset(patient)).status, 200);
  assert.deepEqual((await other.get("a", { query: { ...query, ...patient } })).data, { n: 9 });
});

test("the bytes of a version have a checksum only for a client that asks for one", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  await relay.count("d");
  const { id } = await relay.call("POST", "documents/d/versions", { body: "{}" });
  const ask = async (headers) => (await relay.call("GET", `documents/d/versions/${id}`, { query: { format: "bytes" }, headers })).bytes;
  const [bare, checked] = [await ask({}), await ask({ accept: "application/vnd.crdt.checked" })];
  assert.deepEqual([bare[0], checked[0], checked.subarray(2, -8)], [0xc1, 0xd6, bare]);
  const { doc } = relay.client("other", { n: t.counter() });
  doc.merge(checked);
  assert.equal(doc.snapshot().n, 1);
});

test("a patch does not count for the user who has given an id back", async (context) => {
  const relay = await startApi(context);
  const schema = { body: t.text() };
  const { doc } = relay.client("d", schema);
  signIn(doc, "ada");
  await until(() => doc.status.snapshot().identity === "home");
  doc.root.body.insert(0, "x");
  await doc.whenSynced();
  doc.dispose();
  await relay.get("d");

  for (const value of ["xy", "xyz"]) assert.equal((await relay.patch("d", { body: "text" }, [{ op: "set", path: ["body"], value }])).status, 200);
  const { doc: reader } = relay.client("d", schema);
  await reader.whenSynced();
  assert.deepEqual(authorsOf(reader.root.body).map(({ author }) => author), ["ada", undefined]);
  assert.equal(Object.keys(reader.inspect().seen).length, 2, "both patches have one id");
});

test("an edit under a lent id does not count for the user who had it before", async (context) => {
  const relay = await startApi(context);
  const visits = [];
  for (const user of ["ada", undefined]) {
    const { doc } = relay.client("d", { body: t.text() });
    if (user) signIn(doc, user);
    await until(() => doc.status.snapshot().identity === "home");
    doc.root.body.insert(doc.root.body.length, "x");
    await doc.whenSynced();
    visits.push({ id: doc.replicaId, authors: authorsOf(doc.root.body).map(({ author }) => author) });
    doc.dispose();
    await relay.get("d");
  }
  assert.deepEqual(visits[1], { id: visits[0].id, authors: ["ada", undefined] });
});
