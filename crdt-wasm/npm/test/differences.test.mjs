// What a page of history shows of a rich text.
import assert from "node:assert/strict";
import { test } from "node:test";

import { differencesOf, nodeOf, positionsOf } from "crdt-wasm/prosemirror-rich";

import { replica } from "./rich/editor.mjs";
import { schema } from "./rich/pairs.mjs";

function sample() {
  const { body } = replica(1).root;
  body.insert(0, "one two\nsix\n\nend");
  body.setBlock(8, { path: [["blockquote", "new"]] });
  const cell = body.insertTable(12, 1, 1).cell(0, 0);
  cell.insert(0, "cell");
  return { body, cell };
}

test("differences name words, blocks, formats and cells, at their positions", () => {
  const cases = [
    [() => {}],
    [({ body }) => body.insert(4, "ten "), ["added", 5, 9, "ten "]],
    [({ body }) => body.insert(0, "only\n"), ["added", 1, 6, "only\n"]],
    [({ body }) => body.splice(4, 3, "ten"), ["removed", 5, 5, "two"], ["added", 5, 8, "ten"]],
    [({ body }) => body.mark(4, 7, "strong", true), ["formatted", 5, 8, "two"]],
    [({ body }) => body.setBlock(8, { path: null }), ["formatted", 10, 13, "six"]],
    [({ body, cell }) => [body.delete(0, 4), cell.insert(4, "s")], ["removed", 1, 1, "one "], ["added", 20, 21, "s"]],
  ];
  for (const [edit, ...expected] of cases) {
    const text = sample();
    const before = nodeOf(text.body, schema);
    edit(text);
    assert.deepEqual(differencesOf(before, nodeOf(text.body, schema)).map(Object.values), expected, String(edit));
  }
});

test("offsets become positions, also in a wrapper and behind a table", () => {
  const { body } = sample();
  const [doc, positionOf] = [nodeOf(body, schema), positionsOf(body, schema)];
  for (const word of ["one", "two", "six", "end"]) {
    const offset = body.toString().indexOf(word);
    assert.equal(doc.textBetween(positionOf(offset), positionOf(offset + 3)), word);
  }
});

test("another image is no format, and an empty block has one", () => {
  const doc = (src, type) => schema.node("doc", null, [schema.node("paragraph", null, schema.node("image", { src })), schema.node(type)]);
  const found = differencesOf(doc("a.png", "paragraph"), doc("b.png", "heading"));
  assert.deepEqual(found.map(({ kind, from }) => `${kind} ${from}`), ["removed 1", "added 1", "formatted 4"]);
});
