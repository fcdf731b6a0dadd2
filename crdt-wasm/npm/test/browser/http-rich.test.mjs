// Rich text as JSON at the relay. Rust and TypeScript each make it in their own way.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { blocksOf } from "crdt-wasm/prosemirror-rich";
import { JSDOM } from "jsdom";
import { micromark } from "micromark";
import { gfm, gfmHtml } from "micromark-extension-gfm";

import { until } from "../help.mjs";
import { seeds } from "../plain/data.mjs";
import { author } from "../rich/author.mjs";
import { startApi } from "./http.mjs";

test("the relay shows a rich text as a client does, unless that is far too large", async (context) => {
  const relay = await startApi(context);
  const { doc } = relay.client("rich", { body: t.richText() });
  const [{ body }, session, { write }] = [doc.root, doc.session(), author(1)];
  const after = async (edit) => {
    await session.edit(edit, { within: 5_000 });
    // The relay leaves out an empty field, and has no document before its first edit.
    const { data, status } = await relay.get("rich", { query: { session: await session.token() } });
    assert.equal(status, Object.keys(doc.inspect().seen).length === 0 ? 404 : 200);
    return data?.body ?? [{ attrs: {}, content: [] }];
  };
  const merged = [{ content: [{ rows: [{ attrs: { height: 2 }, cells: [{ attrs: { colspan: 2 }, blocks: "a\nb" }, null, {}] }] }] }];
  for (const blocks of [...Array.from({ length: 8 }, () => blocksOf(write())), merged]) assert.deepEqual(await after(() => body.assign(blocks)), body.snapshot());
  const cell = body.tables()[0].cell(0, 2);
  body.assign("its table is gone");
  assert.deepEqual(await after(() => cell.insert(0, "late")), body.snapshot());

  assert.deepEqual(await after(() => body.insert(0, "a\n".repeat(2_000), { note: "x".repeat(50_000) })), { $tooLarge: true });
  assert.match((await relay.patch("rich", { body: "richText" }, [{ op: "set", path: ["body"], value: [] }])).detail, /too large/);
});

test("blocks that are set at the relay merge like those that a page assigns", async (context) => {
  const [relay, schema] = [await startApi(context), { body: t.richText() }];
  const flowsOf = (flow) => [flow, ...flow.tables().flatMap((table) => Array.from({ length: table.rows * table.columns }, (_, nth) => flowsOf(table.cell(Math.floor(nth / table.columns), nth % table.columns))).flat())];
  for (const seed of seeds(40)) {
    const [{ doc: http, link }, { write, edit }] = [relay.client(`d${seed}`, schema), author(seed)];
    let page = write();
    http.assign({ body: blocksOf(page) });
    await until(async () => (await relay.get(`d${seed}`)).data?.body || Object.keys(http.inspect().seen).length === 0, "the relay has the page");
    for (let round = 0; round < 4; round += 1) {
      const [script, colleague] = [0, 1].map(() => createDoc({ schema, documentId: `d${seed}`, initial: http.encode() }));
      // These marks show which characters stay.
      for (const [nth, flow] of flowsOf(colleague.root.body).entries()) {
        for (const { 0: letter, index } of `${flow}`.matchAll(/./gu)) flow.mark(index, index + letter.length, "was:", `${nth}.${index}`);
      }
      const value = blocksOf((page = round === 3 ? write() : edit(edit(page).tr.doc).tr.doc));
      script.assign({ body: value });
      assert.equal((await relay.patch(`d${seed}`, { body: "richText" }, [{ op: "set", path: ["body"], value }])).detail, undefined);
      assert.deepEqual((await relay.get(`d${seed}`)).data.body ?? [{ attrs: {}, content: [] }], script.snapshot().body, `seed ${seed}`);
      await until(() => JSON.stringify(http) === JSON.stringify(script), "the patch has arrived");
      script.merge(colleague.encode());
      colleague.merge(http.encode());
      assert.deepEqual(colleague.snapshot(), script.snapshot(), `seed ${seed}`);
      for (const doc of [script, colleague]) doc.dispose();
    }
    link.close();
  }
});

test("a backend that mends a letter through Markdown changes nothing else, and keeps what was typed since its read", async (context) => {
  const relay = await startApi(context);
  const { doc } = relay.client("page", { body: t.richText() });
  const [{ body }, session] = [doc.root, doc.session()];
  const read = async (type) => (await relay.get("page", { query: { session: await session.token(), schema: JSON.stringify({ body: type }) } })).data.body;
  const letters = (text) => text.match(/\p{Script=Han}/gu);
  for (const seed of seeds(40)) {
    const { write, pick } = author(seed);
    const page = write();
    if (!page.textContent) continue;
    await session.edit(() => body.assign([...blocksOf(page), { content: "end" }]), { within: 5_000 });
    const [base, typo] = [await read("markdown"), pick(letters(page.textContent))];
    for (const text of [base.replace(/<span.*?>/g, ""), await read("html"), await read("plainText")]) assert.deepEqual(letters(text), letters(page.textContent));
    await session.edit(() => body.insert(body.length, " typed"), { within: 5_000 });
    const wanted = JSON.parse(JSON.stringify(await read("richText")).replace(typo, "正"));
    assert.equal((await relay.patch("page", { body: "markdown" }, [{ op: "assign", path: ["body"], base, value: base.replace(typo, "正") }])).detail, undefined);
    assert.deepEqual(await read("richText"), wanted, `seed ${seed}: ${typo} in\n${base}`);
    await until(() => JSON.stringify(body).includes("正"));
  }
  assert.match((await relay.patch("page", { body: "html" }, [{ op: "set", path: ["body"], value: "<p>" }])).detail, /blocks, or as a string of Markdown/);
});

test("GitHub's Markdown reads exported URLs and addresses as the text that was typed", async (context) => {
  const relay = await startApi(context);
  const starts = ["https://a.example/", "HTTP://a.example/", "www.a.example/", "(WWW.a.example/", "mailto:ada@a.example", "ada_@a.example"];
  const ends = ["<img src=x onerror=a()>", "?v=1&t=4", "*a*_b_~c~[d](e)`f`|\\", "&amp;"];
  const texts = starts.flatMap((start) => ends.map((end) => start + end));
  // A comment, which Markdown lacks, may begin anywhere.
  const blocks = texts.flatMap((text) => [1, 2, 3, 4, 5, 6, 7].map((at) => ({ content: [{ text: text.slice(0, at) }, { text: text.slice(at), marks: { "comment:1": true } }] })));
  await relay.patch("notes", { body: "richText" }, [{ op: "set", path: ["body"], value: blocks }]);

  const { data } = await relay.get("notes", { query: { schema: JSON.stringify({ body: "markdown" }) } });
  const html = micromark(data.body, { allowDangerousHtml: true, extensions: [gfm()], htmlExtensions: [gfmHtml()] });
  const elements = Array.from(JSDOM.fragment(html).querySelectorAll("*"), ({ tagName, textContent }) => [tagName, textContent]);
  assert.deepEqual(elements, blocks.map(({ content }) => ["P", content[0].text + content[1].text]));
});
