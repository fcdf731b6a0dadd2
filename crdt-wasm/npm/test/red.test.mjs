// Fields that only commits edit. Commits need native voters: their tests are in `browser/`.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

test("a red field reads the data of a plain one, and no edit changes it", async () => {
  const all = t.struct({ names: t.map(t.lwwRegister()), tags: t.orSet(), todo: t.list(t.text()) }, { key: "old" });
  const plain = createDoc({ schema: { all }, documentId: "d" });
  plain.root.all.names.get("ada").set(1);
  plain.root.all.todo.push();
  const doc = createDoc({ schema: { all: t.red(all) }, documentId: "d", initial: plain.encode() });
  const { names, tags, todo } = doc.root.all;
  const edits = [() => names.get("ada").set(2), () => names.delete("ada"), () => tags.add("x"), () => todo.push(), () => todo.remove(0), () => todo.at(0).insert(0, "x")];
  for (const edit of edits) assert.throws(edit, { code: "SCHEMA", message: /"all" is red/ });
  await assert.rejects(doc.commit(edits[0], { within: 10 }), { code: "UNAVAILABLE", message: /voters/ });
  assert.deepEqual([doc.snapshot(), doc.encode()], [plain.snapshot(), plain.encode()]);
});

test("a schema is refused where an edit could remove a red field, or nobody could edit it", () => {
  for (const field of [t.map(t.red(t.counter())), t.list(t.struct({ n: t.red(t.counter()) })), t.red(t.growMap(t.boundedCounter()))]) {
    assert.throws(() => createDoc({ schema: { field } }), { code: "SCHEMA" });
  }
});
