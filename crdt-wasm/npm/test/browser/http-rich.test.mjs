// Rich text as JSON at the relay. Rust and TypeScript each make it in their own way.
import assert from "node:assert/strict";
import { test } from "node:test";

import { t } from "crdt-wasm";
import { blocksOf } from "crdt-wasm/prosemirror-rich";

import { author } from "../rich/author.mjs";
import { startApi } from "./http.mjs";

test("the relay shows a rich text as a client does, unless that is far too large", async (context) => {
  const relay = await startApi(context);
  const { doc } = relay.client("rich", { body: t.richText() });
  const [{ body }, session, { write }] = [doc.root, doc.session(), author(1)];
  const after = async (edit) => {
    await session.edit(edit, { within: 5_000 });
    return (await relay.get("rich", { query: { session: await session.token() } })).data.body;
  };
  const merged = [{ content: [{ rows: [{ attrs: { height: 2 }, cells: [{ attrs: { colspan: 2 }, blocks: "a\nb" }, null, {}] }] }] }];
  for (const blocks of [...Array.from({ length: 8 }, () => blocksOf(write())), merged]) assert.deepEqual(await after(() => body.assign(blocks)), body.snapshot());
  const cell = body.tables()[0].cell(0, 2);
  body.assign("its table is gone");
  assert.deepEqual(await after(() => cell.insert(0, "late")), body.snapshot());

  assert.deepEqual(await after(() => body.insert(0, "a\n".repeat(2_000), { note: "x".repeat(50_000) })), { $tooLarge: true });
  assert.match((await relay.patch("rich", { body: "richText" }, [{ op: "set", path: ["body"], value: [] }])).detail, /rich text cannot be changed/);
});
