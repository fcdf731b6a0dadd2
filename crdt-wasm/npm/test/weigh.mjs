// Weighs a page that imports every entry of the optimised package, without the peer dependencies. Fails above the bound.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

const BROTLI_BYTES_MAX = 640_000;

const folder = join(import.meta.dirname, "..");
const { name, exports, peerDependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
const entries = Object.keys(exports).filter((entry) => exports[entry].default?.endsWith(".js"));

function bundle(some) {
  const contents = some.map((entry, at) => `export * as entry${at} from "${name}${entry.slice(1)}";`).join("\n");
  const external = [...Object.keys(peerDependencies), "node:*"];
  return buildSync({ stdin: { contents, resolveDir: folder }, bundle: true, minify: true, format: "esm", target: "es2022", external, write: false }).outputFiles[0].contents;
}

const pages = {
  [`all ${entries.length} entries`]: [bundle(entries)],
  "the same with the slim entry and its wasm": [bundle(entries.filter((entry) => entry !== ".")), readFileSync(join(folder, "dist/packed.wasm"))],
};
for (const [page, files] of Object.entries(pages)) {
  const [plain, gzip, brotli] = [(bytes) => bytes, gzipSync, brotliCompressSync].map((pack) => files.reduce((sum, bytes) => sum + pack(bytes).length, 0));
  console.log(`${page}: ${plain} bytes, ${gzip} with gzip, ${brotli} with brotli`);
  if (brotli > BROTLI_BYTES_MAX) {
    console.error(`Error: that is more than ${BROTLI_BYTES_MAX} bytes with brotli`);
    process.exitCode = 1;
  }
}
