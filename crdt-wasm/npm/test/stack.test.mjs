// A call near the end of the stack must fail before it enters the wasm. If it fails inside, all documents are lost.
// The two builds of the wasm need different amounts of stack.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { connect, createDoc, t } from "crdt-wasm";
import { build } from "vite";

assert.ok(process.execArgv.includes("--no-liftoff"), "run this with test/run.mjs, which gives V8 its flags");

/** Fills the stack. Then calls `f` with a little more room each time, until it succeeds. */
function atTheEnd(f) {
  try {
    atTheEnd(f);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    f();
  }
}

/** A document with `inner` under so many maps, and that field. */
function nested(depth, inner) {
  for (let level = 0; level < depth; level++) inner = t.map(inner);
  const doc = createDoc({ schema: { top: inner }, documentId: "d" });
  let field = doc.root.top;
  for (let level = 0; level < depth; level++) field = field.get("k");
  return [doc, field];
}

const EDITS = [
  [t.counter(), (counter) => counter.increment()],
  [t.orSet(), (set) => set.add([1, [2]])],
  [t.mvRegister(), (register) => register.set({ a: [1] })],
  [t.lwwRegister(), (register) => register.set({ a: [Math.random()] })],
  [t.text(), (text) => text.insert(0, "some words")],
  [t.list(t.ewFlag()), (list) => list.insert(0)],
];

test("edits in four nested maps need no more stack than is checked for", () => {
  for (const [inner, edit] of EDITS) {
    const [doc, field] = nested(4, inner);
    // With a link, a long edit also encodes its record. That takes the most stack.
    connect(doc, { ordered: true, send() {}, open: () => () => {} });
    const steps = [
      () => edit(field),
      () => doc.edit(() => Array.from({ length: 300 }, () => edit(field))),
      () => doc.edit(() => (edit(field), doc.root.top.delete("k"))),
    ];
    for (const step of steps) {
      // The engine compiles a function at its first call, and that takes more stack than the call.
      step();
      step();
      atTheEnd(step);
    }
    doc.dispose();
  }
});

test("merging and encoding the deepest document need no more stack than is checked for", () => {
  for (const [inner, edit] of EDITS) {
    const [[a, here], [b, there]] = [nested(30, inner), nested(30, inner)];
    [here, there].forEach(edit);
    const bytes = b.encode();
    a.onChange(() => {});
    atTheEnd(() => a.merge(bytes));
    atTheEnd(() => b.merge(a.encode()));
    atTheEnd(() => a.encode());
    assert.deepEqual(a.encode(), b.encode());
    [a, b].forEach((doc) => doc.dispose());
  }
});

test("nor does a short delta that removes the deepest map", async () => {
  for (const [inner, edit] of EDITS) {
    const [[a, here], [b]] = [nested(30, inner), nested(30, inner)];
    edit(here);
    b.merge(a.encode());
    b.onChange(() => {});
    const { promise, resolve } = Promise.withResolvers();
    a.onDelta(resolve);
    a.root.top.delete("k");
    const delta = await promise;
    atTheEnd(() => b.merge(delta));
    assert.deepEqual(b.encode(), a.encode());
    [a, b].forEach((doc) => doc.dispose());
  }
});

/** The most arguments of a call that leave the stack enough room for `f`. Each takes eight bytes. */
function argumentsBefore(f) {
  let [fits, fails] = [0, 1 << 20];
  while (fails - fits > 1) {
    const count = (fits + fails) >> 1;
    try {
      Reflect.apply(() => f(), undefined, Array.from({ length: count }));
      fits = count;
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      fails = count;
    }
  }
  return fits;
}

test("a bundler keeps the checks, though their calls are never made", async () => {
  const entry = fileURLToPath(new URL("../dist/ffi/room.js", import.meta.url));
  const user = {
    name: "user",
    resolveId: (id) => (id.endsWith("user.js") ? "user.js" : undefined),
    load: (id) => (id === "user.js" ? `import * as checks from ${JSON.stringify(entry)}; export const small = () => checks.room(), large = () => checks.largeRoom();` : undefined),
  };
  const options = { write: false, minify: true, lib: { entry: "user.js", formats: ["es"] } };
  const [{ output }] = await build({ configFile: false, logLevel: "silent", plugins: [user], build: options });
  const { small, large } = await import(`data:text/javascript,${encodeURIComponent(output[0].code)}`);

  const [none, forSmall, forLarge] = [() => {}, small, large].map((check) => (check(), 8 * argumentsBefore(check)));
  assert.ok(none - forSmall >= 12_000, `${none - forSmall} bytes`);
  assert.ok(none - forLarge >= 96_000, `${none - forLarge} bytes`);
});
