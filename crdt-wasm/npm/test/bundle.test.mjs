// What bundlers make of the package: it runs, and brings nothing that is not used.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { build } from "esbuild";

import packed from "../dist/inline.js";
import forNode from "../dist/inline-node.js";
import { unpack, unpacked } from "../dist/ffi/unpack.js";
import textbook from "../dist/textbook/inline.js";
import textbookForNode from "../dist/textbook/inline-node.js";

const here = new URL("..", import.meta.url).pathname;
const out = mkdtempSync(join(tmpdir(), "crdt-bundle-"));
after(() => rmSync(out, { recursive: true }));

async function bundle(name, contents, platform = "browser") {
  const outfile = join(out, `${name}.mjs`);
  await build({ stdin: { contents, resolveDir: join(here, "test") }, bundle: true, platform, minify: true, format: "esm", target: "es2022", outfile, external: ["react", "yjs", "@codemirror/*", "prosemirror-*", "@tiptap/*", "node:*"], logLevel: "error" });
  return outfile;
}

const USE = `const doc = createDoc({ schema: { n: t.pnCounter(), m: t.map(t.orSet()) }, documentId: "d" });
  doc.root.n.increment(2);
  doc.root.m.get("k").add("x");
  console.log(JSON.stringify(doc.snapshot()));`;
const run = (file) => execFileSync(process.execPath, [file], { encoding: "utf8" }).trim();

test("the default entry in one file runs as it is", async () => {
  const outfile = await bundle("inline", `import { createDoc, t } from "crdt-wasm"; ${USE}`);
  assert.equal(run(outfile), '{"n":2,"m":{"k":["x"]}}');
});

test("a bundle for Node has the wasm for Node inside, and runs as it is", async () => {
  const outfile = await bundle("node", `import { createDoc, t } from "crdt-wasm"; ${USE}`, "node");
  assert.equal(run(outfile), '{"n":2,"m":{"k":["x"]}}');
  const script = readFileSync(outfile, "utf8");
  // Only the shipped package has a wasm of its own for Node.
  assert.deepEqual([script.includes(forNode[2]), script.includes(packed[2])], [true, packed[2] === forNode[2]]);
});

test("the default entry unpacks to the very bytes of the wasm file", () => {
  assert.ok(readFileSync(join(here, "dist/crdt.wasm")).equals(unpack(...packed)));
  assert.ok(readFileSync(join(here, "dist/crdt.wasm")).equals(unpacked(new WebAssembly.Module(readFileSync(join(here, "dist/packed.wasm"))))));
  assert.doesNotMatch(packed[2], /[^ -~]|["'`\\$<]/);
});

test("the slim entry with the wasm beside it runs", async () => {
  const outfile = await bundle("slim", `import { createDoc, initSync, t } from "crdt-wasm/slim";
    import { readFileSync } from "node:fs";
    initSync(readFileSync(new URL("crdt.wasm", import.meta.url))); ${USE}`);
  copyFileSync(join(here, "dist/crdt.wasm"), join(out, "crdt.wasm"));
  assert.equal(run(outfile), '{"n":2,"m":{"k":["x"]}}');
});

test("the slim entry takes both files in every form", () => {
  const reply = (type) => `await init(new Response(bytes, { headers: { "content-type": "${type}" } }))`;
  const forms = ["initSync(bytes)", "await init(WebAssembly.compile(bytes))", reply("application/wasm"), reply("text/plain")];
  for (const file of ["crdt.wasm", "packed.wasm"]) {
    for (const form of forms) {
      const program = `import { createDoc, init, initSync, t } from "crdt-wasm/slim"; import fs from "node:fs"; import assert from "node:assert";
        await assert.rejects(init(new Response("", { status: 404 })), /404/);
        const bytes = fs.readFileSync("dist/${file}"); ${form}; ${USE}`;
      assert.equal(execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd: here, encoding: "utf8" }).trim(), '{"n":2,"m":{"k":["x"]}}', `${file}: ${form}`);
    }
  }
});

test("the entry textbook runs in one file, and neither entry brings the wasm of the other", async () => {
  const outfile = await bundle("textbook", `import { GCounter } from "crdt-wasm/textbook"; console.log(GCounter.decode(new GCounter().increment(2).encode()).value);`);
  assert.equal(run(outfile), "2");
  assert.ok(!readFileSync(outfile, "utf8").includes(packed[2]));

  const main = await bundle("main", `export * from "crdt-wasm";`);
  assert.ok(!readFileSync(main, "utf8").includes(textbook[2]));
});

test("a bundle for Node has the textbook's wasm for Node inside, and runs as it is", async () => {
  const outfile = await bundle("textbook-node", `import { GCounter } from "crdt-wasm/textbook"; console.log(new GCounter(2).value);`, "node");
  assert.equal(run(outfile), "2");
  assert.ok(readFileSync(outfile, "utf8").includes(textbookForNode[2]));
});

test("a bundle has storing and the channel between tabs only if it uses them", async () => {
  const marks = { storing: "given up", tabs: "BroadcastChannel" };
  const parts = async (names) => {
    const code = readFileSync(await bundle("parts", `export { t, ${names} } from "crdt-wasm/slim";`), "utf8");
    return Object.keys(marks).filter((part) => code.includes(marks[part]));
  };
  assert.deepEqual(await parts("createDoc, connect, openPresence"), []);
  assert.deepEqual(await parts("openDoc"), ["storing", "tabs"]);
});
