// A user who may only read runs a migration, through a real relay.
import assert from "node:assert/strict";
import { test } from "node:test";

import { copyOf, createDoc, migrate, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { openVersions } from "crdt-wasm/versions";

import { sleep, until } from "../wait.mjs";
import { API, startApi } from "./http.mjs";
import { startRelay } from "./relay.mjs";

const [before, after] = [{ todos: t.wholeList(t.lwwRegister()) }, { tasks: t.wholeList(t.text()) }];
const migration = { name: "tasks", from: before, to: ({ todos }) => ({ tasks: todos }) };

for (const newer of ["reader", "writer", "neither"]) {
  test(`a reader ends equal to the writers and can log out, if ${newer} has seen more`, async (context) => {
    const relay = await startRelay('[documents.plan]\ntokens = "write"\nreaders = "read"\n');
    context.after(relay.stop);
    const start = (token) => openDocuments({ store: memoryStore(), server: webSocket(relay.url, { token, share: false }) });
    const [old, writer, reader] = await Promise.all([start("write"), start("write"), start("read")]);
    context.after(() => Promise.all([old, writer, reader].map((documents) => documents.dispose())));
    async function visit(documents, schema, f) {
      const page = await documents.open({ schema, documentId: "plan" });
      f?.(page.doc);
      await page.whenSynced();
      await page.close();
    }
    await visit(old, before, (doc) => doc.assign({ todos: ["milk", "Bob"] }));
    for (const documents of [writer, reader]) await visit(documents, before);
    if (newer !== "neither") {
      await visit(old, before, ({ root }) => root.todos.push("pay"));
      await visit({ reader, writer }[newer], before);
    }

    const read = await reader.open({ schema: after, documentId: "plan" });
    assert.ok(migrate(read.doc, migration));
    await read.whenSynced();
    const written = await writer.open({ schema: after, documentId: "plan" });
    migrate(written.doc, migration);
    written.doc.root.tasks.at(0).update("oat milk");
    const expected = ["oat milk", "Bob", ...(newer === "writer" ? ["pay"] : [])];
    await until(() => String(read.doc.snapshot().tasks) === String(expected));
    await read.whenSynced();
    await read.close();

    // It migrates before it hears again that it may only read.
    const again = await reader.open({ schema: after, documentId: "plan" });
    assert.equal(migrate(again.doc, migration), false);
    await again.whenSynced();
    assert.deepEqual([again.doc.snapshot().tasks, written.doc.snapshot().tasks], [expected, expected]);
    assert.deepEqual(await reader.logout(), { done: true, unsent: [] });
  });
}

test("over HTTP, a version from before a migration neither empties the new field nor shows it as deleted", async (context) => {
  const relay = await startApi(context, `${API}[versions]\n`);
  const ask = (method, path, body) => relay.call(method, `documents/plan/versions${path}`, { body: JSON.stringify(body) });
  const { doc } = relay.client("plan", { ...before, ...after });
  const has = (field) => until(async () => (await relay.get("plan")).data?.[field]);
  doc.assign({ todos: ["milk"] });
  await has("todos");
  const { id } = await ask("POST", "", {});
  migrate(doc, migration);
  await has("tasks");
  assert.deepEqual((await ask("POST", `/${id}/restore`, { except: [] })).skipped, [["tasks"]]);
  assert.deepEqual((await relay.get("plan")).data.tasks, ["milk"]);
  const [view, diff] = [await ask("GET", `/${id}`), await ask("GET", `/${id}/diff`)];
  assert.deepEqual([view.data, view.skipped, diff.changes, diff.skipped], [{ todos: ["milk"] }, [["tasks"]], [], [["tasks"]]]);
});

test("a read without a schema leaves out the fields that a migration has replaced, and no others", async (context) => {
  const relay = await startApi(context);
  const from = { title: t.lwwRegister(), about: t.struct({ note: t.lwwRegister() }), size: t.lwwRegister() };
  using old = createDoc({ schema: from });
  old.assign({ title: "Plan, secret", about: { note: "secret" }, size: 2 });
  const { doc } = relay.client("plan", { title: t.text(), body: t.text(), size: from.size });
  doc.merge(await copyOf(old));
  migrate(doc, { name: "texts", from, to: ({ title, about }) => ({ title, body: about.note }) });
  doc.assign({ title: "Plan", body: "" });
  await until(async () => (await relay.get("plan")).data?.title === "Plan");
  assert.deepEqual((await relay.get("plan")).data, { title: "Plan", size: 2 });
  const { data } = await relay.get("plan", { query: { schema: JSON.stringify({ title: "lwwRegister" }) } });
  assert.deepEqual(data, { title: "Plan, secret" });
});

test("a copy that has never seen the hidden edits syncs as any document does", async (context) => {
  const relay = await startApi(context);
  const schema = { title: t.lwwRegister(), body: t.text() };
  using loser = createDoc({ schema, documentId: "d" });
  using winner = createDoc({ schema, documentId: "d" });
  loser.root.body.insert(0, "a");
  loser.root.title.set("secret");
  loser.root.body.insert(1, "b");
  await sleep(5);
  winner.root.title.set("Plan");
  winner.merge(loser.encode());
  const versions = await openVersions(winner, { store: memoryStore() });
  const initial = await versions.encode((await versions.save()).id);

  await using documents = await openDocuments({ store: memoryStore(), server: webSocket(relay.url) });
  const { doc } = await documents.open({ schema, documentId: "copy", initial });
  assert.equal(doc.inspect().seen[loser.replicaId].length, 2, "its dots have a gap");
  doc.root.body.insert(2, "c");
  await documents.whenSynced({ within: 10_000 });
  const { doc: reader } = relay.client("copy", schema);
  await reader.whenSynced();
  assert.deepEqual([reader.snapshot(), documents.status.snapshot().unsent], [{ title: "Plan", body: "abc" }, []]);
});
