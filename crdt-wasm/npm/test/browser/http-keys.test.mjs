// Over HTTP, lists and maps follow the rules that they have in a page.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { until } from "../wait.mjs";
import { startApi } from "./http.mjs";

const card = { struct: { name: "lwwRegister", starred: "ewFlag" } };
const cardType = t.struct({ name: t.lwwRegister(), starred: t.ewFlag() });

test("an empty value stays under its key", async (context) => {
  const relay = await startApi(context);
  const schema = { columns: { map: { list: "lwwRegister" } }, notes: { map: "text" } };
  await relay.patch("board", schema, [
    { op: "set", path: [], value: { columns: { done: [], todo: ["Buy tea"] }, notes: { monday: "!" } } },
    { op: "remove", path: ["columns", "todo", 0] },
    { op: "set", path: ["notes", "monday"], value: "" },
  ]);

  const data = { columns: { done: [], todo: [] }, notes: { monday: "" } };
  assert.deepEqual((await relay.get("board", { query: { schema: JSON.stringify(schema) } })).data, data);
  assert.deepEqual(Object.keys((await relay.get("board")).data.columns), ["done", "todo"]);
});

for (const [kind, value, name] of [
  ["map", { cy: { name: "Cy" }, di: { name: "Di" } }, "cy"],
  ["list", [{ name: "Cy" }, { name: "Di" }], 0],
]) {
  test(`a patch that removes a card of a ${kind} wins over a concurrent edit, which is reported`, async (context) => {
    const relay = await startApi(context);
    const schema = { all: { [kind]: card } };
    await relay.patch("cards", schema, [{ op: "set", path: ["all"], value }]);
    const types = { all: t[kind](cardType) };
    const { doc } = relay.client("cards", types);
    await until(() => Object.keys(doc.snapshot().all).length === 2, "the cards arrive");

    const offline = createDoc({ schema: types, documentId: "cards", initial: doc.encode() });
    const { all } = offline.root;
    (kind === "map" ? all.get(name) : all.at(name)).starred.enable();
    const reports = [];
    doc.onConflict((report) => reports.push(report.kind));
    await relay.patch("cards", schema, [{ op: "remove", path: ["all", name] }]);
    await until(() => Object.keys(doc.snapshot().all).length === 1, "the removal arrives");
    doc.merge(offline.encode());
    await until(() => reports.length > 0, "the edit is reported");
    assert.deepEqual(reports, ["removed"]);

    const session = doc.session();
    await session.edit(() => (kind === "map" ? doc.root.all.get("di") : doc.root.all.at(0)).name.set("Dee"), { within: 5_000 });
    const token = await session.token();
    for (const query of [{ session: token }, { session: token, schema: JSON.stringify(schema) }]) {
      const { data } = await relay.get("cards", { query });
      assert.deepEqual(Object.values(data.all).map((shown) => shown.name), ["Dee"]);
    }
  });
}
