// The same histories through JavaScript, Rust and HTTP. Each assigns the same data, while a colleague makes other edits.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { copyOf, createDoc, t } from "crdt-wasm";

import { hex, sleep, until } from "../help.mjs";
import { bare, forSeeds, placesOf, typeOf, withLeaf } from "../plain/data.mjs";
import { startApi } from "./http.mjs";

/** As in `crdt-wasm/examples/assign.rs`. */
const card = { struct: { title: "lwwRegister", body: "text", done: "ewFlag", tags: "orSet", extra: "wholeJson" } };
const board = { struct: { columns: { wholeMap: { wholeList: card } }, pages: { tree: "text" }, votes: { map: "counter" }, names: "lwwMap", settings: "json", file: "wholeJson" } };
const schema = { board: typeOf(board), wish: t.lwwRegister() };
const [program, ...words] = process.env.RELAY ? [join(dirname(process.env.RELAY), "examples/assign")] : ["cargo", "run", "-q", "-p", "crdt-wasm", "--all-features", "--example", "assign"];

/** Rust and HTTP have a tree as an outline. */
const outline = (row, depth = 0) => row.flatMap(({ children, ...node }) => [{ ...node, depth }, ...outline(children, depth + 1)]);
const flat = (data) => ({ ...data, pages: { ...data.pages, root: outline(data.pages.root) } });

test("the three entrances read alike, and their edits merge alike", async (context) => {
  const relay = await startApi(context);
  await forSeeds(30, async (make, seed) => {
    const name = `board ${seed}`;
    const open = (initial) => createDoc({ schema, documentId: name, initial });
    const patch = (op, value) => relay.patch(name, { board }, [{ op, path: ["board"], value }]);
    const { doc: http, link } = relay.client(name, schema);
    http.root.board.assign({ ...make.data(board), file: make.file() });
    for (let round = 0; round < 3; round += 1) {
      const [data, script, rust, colleague] = [http.snapshot().board, ...[0, 1, 2].map(() => open(http.encode()))];
      // Marking every other leaf shows which item an entrance takes for which. Insertions would be ordered by random ids.
      const marked = placesOf(board, [data], 0).filter(({ isLeaf, path }) => isLeaf && !path.includes("id") && make.below(2));
      colleague.root.board.assign(marked.reduce((all, { path }) => withLeaf(all, path, make.token()), data));
      // This arrives after all that the client has merged, also after values that have lost.
      http.root.wish.set(round);
      await until(async () => (await relay.get(name)).data?.wish === round, "the relay has the data");
      await sleep(2);

      const wish = make.vary(board, data, { count: 8 });
      script.root.board.assign(wish);
      rust.root.wish.set(flat(wish));
      rust.merge(Buffer.from(execFileSync(program, words, { input: hex(await copyOf(rust, { hidden: true })) }).toString().trim(), "hex"));
      assert.deepEqual(rust.root.wish.value, flat(rust.snapshot().board), "Rust reads what JavaScript does");
      const { data: shown } = await relay.get(name, { query: { schema: JSON.stringify({ board }) } });
      for (const [op, value] of [["test", flat(data)], ["test", shown.board], ["set", shown.board], ["set", flat(wish)]]) assert.equal((await patch(op, value)).detail, undefined);
      await until(() => isDeepStrictEqual(bare(http.snapshot().board), bare(wish)), "the patch has arrived");

      const [expected, ...others] = [script, rust, http].map((doc) => (doc.merge(colleague.encode()), bare(doc.snapshot().board)));
      assert.deepEqual(others, [expected, expected]);
      for (const doc of [script, rust, colleague]) doc.dispose();
    }
    link.close();
  });
});

test("a patch with a type that is stored much like the right one gets 409, and changes nothing", async (context) => {
  const relay = await startApi(context);
  const maps = ["json", "wholeJson", "lwwMap", { map: "text" }, { wholeMap: "text" }, { wholeMap: "lwwRegister" }, { growMap: "text" }, { struct: { a: "text" } }];
  for (const [nth, right] of maps.entries()) {
    const set = (x, path, value) => relay.patch(`d${nth}`, { x }, [{ op: "set", path, value }]);
    await set(right, ["x"], { a: "stays" });
    for (const wrong of maps.filter((other) => other !== right)) {
      const answers = [await set(wrong, ["x"], { a: "new" }), await set(wrong, ["x", "a"], "new")];
      assert.deepEqual(answers.map(({ status }) => status), [409, 409], JSON.stringify([right, wrong]));
    }
    assert.deepEqual((await relay.get(`d${nth}`)).data, { x: { a: "stays" } });
  }
});

test("empty JSON in an item is taken as a read without a schema shows it", async (context) => {
  const relay = await startApi(context);
  const patch = (op, value) => relay.patch("d", { x: { wholeMap: "wholeJson" } }, [{ op, path: ["x"], value }]);
  await patch("set", { a: {} });
  for (const op of ["test", "set"]) assert.equal((await patch(op, (await relay.get("d")).data.x)).detail, undefined);
});
