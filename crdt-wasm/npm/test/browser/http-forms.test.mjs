// An `assign` over HTTP takes away only what its base had. The laws over random schemas are in `forms.test.mjs`.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startApi } from "./http.mjs";

test("an assign answers with the edits since its base that it has taken away, and with its own dropped changes", async (context) => {
  const relay = await startApi(context);
  /** Reads a base, patches as somebody else, and saves. */
  const save = async (name, type, data, others, fill) => {
    const [schema, path] = [{ x: type }, ["x"]];
    const read = async () => (await relay.get(name, { query: { schema: JSON.stringify(schema) } })).data.x;
    await relay.patch(name, schema, [{ op: "set", path, value: data }]);
    const base = await read();
    assert.equal((await relay.patch(name, schema, others(base))).status, 200);
    const { conflicts } = await relay.patch(name, schema, [{ op: "assign", path, base, value: fill(base) }]);
    return { base, conflicts, shown: await read() };
  };

  const card = { struct: { name: "lwwRegister", count: "lwwRegister" } };
  const nodes = await save("tree", { tree: card }, { root: [{ data: { name: "Tea" } }] }, ({ root }) => [{ op: "set", path: ["x", root[0].id, "data", "name"], value: "Bob's" }], ({ root }) => ({ root: [{ ...root[0], data: { name: "Ann's" } }] }));
  assert.deepEqual(nodes.conflicts, [{ op: 0, kind: "overruled", path: ["x", nodes.base.root[0].id, "data", "name"], written: "Bob's", shown: "Ann's" }]);

  const counted = () => [{ op: "set", path: ["x", "a", "count"], value: 2 }];
  const keys = { a: { name: "nut" }, b: { name: "pin" } };
  assert.deepEqual((await save("map", { wholeMap: card }, keys, counted, ({ b }) => ({ b }))).conflicts, [{ op: 0, kind: "removed", path: ["x", "a"], written: { name: "nut", count: 2 } }]);
  assert.equal((await save("calm", { wholeMap: card }, keys, counted, ({ a }) => ({ a }))).conflicts, undefined);

  const washer = { name: "washer", count: 70 };
  const replaced = () => [{ op: "remove", path: ["x", 0] }, { op: "insert", path: ["x"], value: washer }];
  const rows = await save("list", { wholeList: card }, [{ name: "bolt", count: 2 }], replaced, () => [{ name: "bolt", count: 5 }]);
  assert.deepEqual([rows.shown, rows.conflicts], [[washer], [{ op: 0, kind: "removed", path: ["x", null], written: { name: "bolt", count: 5 } }]]);

  const text = await save("text", "markdown", "Buy green tea\n", () => [{ op: "set", path: ["x"], value: "Buy **green** tea\n" }], () => "Buy tea\n");
  assert.deepEqual(text.conflicts, [{ op: 0, kind: "overruled", path: ["x"], written: "Buy **green** tea\n", shown: "Buy tea\n" }]);
});
