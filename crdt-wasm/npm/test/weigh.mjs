// Weighs what pages download of the optimised package, without the peer dependencies. Fails above the bounds.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

/** The bounds, with brotli. */
const ENGINE_BYTES_MAX = 680_000;
const TEXTBOOK_BYTES_MAX = 100_000;

const TEXTBOOK = "./textbook";

const folder = join(import.meta.dirname, "..");
const { name, exports, peerDependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
const engine = Object.keys(exports).filter((entry) => entry !== TEXTBOOK && exports[entry].default?.endsWith(".js"));

function bundle(some) {
  const contents = some.map((entry, at) => `export * as entry${at} from "${name}${entry.slice(1)}";`).join("\n");
  const external = [...Object.keys(peerDependencies), "node:*"];
  return buildSync({ stdin: { contents, resolveDir: folder }, bundle: true, minify: true, format: "esm", target: "es2022", external, write: false }).outputFiles[0].contents;
}

function weigh(page, files, bytesMax) {
  const [plain, gzip, brotli] = [(bytes) => bytes, gzipSync, brotliCompressSync].map((pack) => files.reduce((sum, bytes) => sum + pack(bytes).length, 0));
  console.log(`${page}: ${plain} bytes, ${gzip} with gzip, ${brotli} with brotli`);
  if (brotli > bytesMax) {
    console.error(`Error: that is more than ${bytesMax} bytes with brotli`);
    process.exitCode = 1;
  }
}

const slim = [bundle(engine.filter((entry) => entry !== ".")), readFileSync(join(folder, "dist/packed.wasm"))];
weigh(`all ${engine.length} entries of the full engine`, [bundle(engine)], ENGINE_BYTES_MAX);
weigh("the same with the slim entry and its wasm", slim, ENGINE_BYTES_MAX);
weigh("the entry textbook", [bundle([TEXTBOOK])], TEXTBOOK_BYTES_MAX);
