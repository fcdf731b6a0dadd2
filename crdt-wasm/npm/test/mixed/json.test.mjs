// Pages of the last release edit tuples of JSON and rich texts with today's.
// `RELEASE_CHECKOUT` is a checkout in which its package is built.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { nodeOf } from "crdt-wasm/prosemirror-rich";
import { build } from "esbuild";

import { chance } from "../chance.mjs";
import { loadCheckout, meet, stateOf } from "../releases/checkout.mjs";
import { author, check, schema } from "../rich/author.mjs";
import { eachSeed, editor, holding, replica } from "../rich/editor.mjs";

const { RELEASE, RELEASE_CHECKOUT } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT, "set RELEASE and RELEASE_CHECKOUT");
const old = await loadCheckout(RELEASE_CHECKOUT);
const today = await loadCheckout(join(import.meta.dirname, "../../../.."));

const open = ({ createDoc, t }, type, initial) => createDoc({ schema: { data: t[type]() }, documentId: "d", initial });
const numbersIn = (value) => (value && typeof value === "object" ? Object.values(value).flatMap(numbersIn) : [value]);

for (const type of ["json", "wholeJson"]) {
  test(`${type}: ${RELEASE} shows the tuples of today, and no number is doubled, or lost without a report`, () => {
    for (let seed = 0; seed < 200; seed++) {
      const below = chance(seed);
      const docs = [today, today, old].map((version) => open(version, type));
      let last = 0;

      for (let round = 0; round < 6; round++) {
        // Each number is written once, so it tells which edit it comes from.
        const first = last + 1;
        for (const doc of docs.filter(() => below(3) > 0)) {
          const { data } = doc.root;
          const { at } = data.snapshot();
          const choice = at?.length ? below(6) : 0;
          if (choice < 2) data.setIn(["at"], Array.from({ length: at?.length || 2 }, () => ++last));
          else if (choice < 4) data.setIn(["at", below(at.length + 1)], ++last);
          else data.deleteIn(choice === 4 ? ["at", below(at.length)] : ["at"]);
        }

        for (const other of [1, 2, 1]) meet(docs[0], docs[other]);
        const { data } = docs[0].snapshot();
        for (const doc of docs) assert.deepEqual(doc.snapshot().data, data, `seed ${seed}`);

        const shown = numbersIn(data);
        assert.equal(new Set(shown).size, shown.length, `seed ${seed}`);
        const reported = docs[0].conflicts().flatMap(({ written }) => numbersIn(written));
        for (let number = first; number <= last; number++) {
          assert.ok(shown.includes(number) || reported.includes(number), `seed ${seed}: ${number} is lost`);
        }
      }
      for (const doc of docs) doc.dispose();
    }
  });

  test(`${type}: ${RELEASE} and today make the same seed and the same migration of tuples and rich texts`, () => {
    const data = { size: [800, 600], shape: { at: [1, 2], points: [[3, 4]] } };
    const body = [{ attrs: { type: "heading" }, content: [{ text: "Monday", marks: {} }] }];
    const schemaOf = ({ t }) => ({ data: t[type](), body: t.richText() });
    const fromOf = ({ t }) => ({ width: t.lwwRegister() });
    const stored = old.createDoc({ schema: fromOf(old), documentId: "d" });
    stored.root.width.set(800);

    const starts = [
      (version) => {
        const doc = version.createDoc({ schema: schemaOf(version), documentId: "d" });
        version.plantSeed(doc, version.createSeed(schemaOf(version), { data, body }));
        return doc;
      },
      (version) => {
        const doc = version.createDoc({ schema: schemaOf(version), documentId: "d", initial: stateOf(stored) });
        version.migrate(doc, { name: "data", from: fromOf(version), to: () => ({ data, body }) });
        return doc;
      },
    ];
    for (const start of starts) {
      const docs = [old, today].map(start);
      docs[0].root.data.setIn(["size", 0], 900);
      docs[1].root.data.setIn(["size", 1], 700);
      meet(...docs);
      for (const doc of docs) assert.deepEqual(doc.snapshot(), { data: { ...data, size: [900, 700] }, body });
    }
  });
}

test(`two sizes that pages of ${RELEASE} have merged keep their four numbers`, () => {
  const docs = [0, 1].map(() => open(old, "json"));
  for (const doc of docs) doc.root.data.setIn(["size"], [800, 600]);
  meet(...docs);
  assert.deepEqual(open(today, "json", stateOf(docs[0])).snapshot().data, { size: [800, 600, 800, 600] });
});

const spelled = (node) => (node.isText ? node.text : `${node.type.name}${JSON.stringify(node.attrs)}(${node.children.map(spelled).join("")})`);

test(`an editor of ${RELEASE} and two of today show one document if they take turns, and else the same text`, async () => {
  // From here, the release finds today's ProseMirror.
  const resolveDir = join(old.folder, "dist");
  const outfile = join(import.meta.dirname, "../../node_modules/.cache/release-rich.mjs");
  await build({ stdin: { contents: 'export * from "./index.js"; export * from "./prosemirror-rich.js";', resolveDir }, bundle: true, packages: "external", format: "esm", outfile });
  const bundled = await import(outfile);
  await eachSeed(50, async (seed) => {
    const { write, edit, pick, int } = author(seed);
    const base = holding(9, write());
    const older = bundled.createDoc({ schema: { body: bundled.t.richText() }, documentId: "rich", initial: stateOf(base) });
    const views = await Promise.all([editor(older, schema, [], bundled.richCollab), ...[1, 2].map((id) => editor(replica(id, base), schema))]);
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
