// An editor of the last release edits one rich text with two of today.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { nodeOf } from "crdt-wasm/prosemirror-rich";
import { build } from "esbuild";

import { meet, stateOf } from "../releases/checkout.mjs";
import { author, check, schema } from "../rich/author.mjs";
import { eachSeed, editor, holding, replica } from "../rich/editor.mjs";

const resolveDir = join(process.env.RELEASE_CHECKOUT, "crdt-wasm/npm/dist");
const spelled = (node) => (node.isText ? node.text : `${node.type.name}${JSON.stringify(node.attrs)}(${node.children.map(spelled).join("")})`);

test("editors that take turns show one document, and concurrent ones the same text", async () => {
  // From here, the release finds today's ProseMirror.
  const outfile = join(import.meta.dirname, "../../node_modules/.cache/release-rich.mjs");
  await build({ stdin: { contents: 'export * from "./index.js"; export * from "./prosemirror-rich.js";', resolveDir }, bundle: true, packages: "external", format: "esm", outfile });
  const old = await import(outfile);
  await eachSeed(50, async (seed) => {
    const { write, edit, pick, int } = author(seed);
    const base = holding(9, write());
    const older = old.createDoc({ schema: { body: old.t.richText() }, documentId: "rich", initial: stateOf(base) });
    const views = await Promise.all([editor(older, schema, [], old.richCollab), ...[1, 2].map((id) => editor(replica(id, base), schema))]);
    const sync = () => [1, 2, 1].forEach((at) => meet(older, views[at].doc));
    for (let round = 0; round < 30; round++) {
      const view = pick(views);
      const { name, tr } = edit(view.state.doc);
      await view.dispatch(tr);
      if (round >= 20 && int(2)) continue;
      sync();
      for (const shown of [...views.map(({ state }) => state.doc), nodeOf(replica(8, older).root.body, schema)]) {
        check(shown);
        if (round < 20) assert.equal(spelled(shown), spelled(tr.doc), `${name} in editor ${views.indexOf(view)}\n${tr.before}\n${tr.doc}\n${shown}`);
        else assert.equal(shown.textContent, view.state.doc.textContent);
      }
    }
  });
});
