// Serves bundled pages to the browser, with brotli.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname } from "node:path";
import { promisify } from "node:util";
import { brotliCompress, constants } from "node:zlib";
import { build } from "esbuild";

/** A program, and the wasm that it fetches: by name, the path of each file. The page preloads them. */
export interface Page {
  code: string;
  wasm?: Record<string, string>;
}

const TYPES: Record<string, string> = { ".html": "text/html", ".js": "text/javascript", ".wasm": "application/wasm" };

async function filesOf([name, { code, wasm = {} }]: [string, Page]): Promise<[string, Uint8Array | string][]> {
  const { outputFiles } = await build({
    stdin: { contents: code, resolveDir: "journeys" },
    tsconfig: "journeys/tsconfig.json",
    // These entries leave it to the page to load the wasm.
    alias: { "loro-crdt": "loro-crdt/web", "@automerge/automerge": "@automerge/automerge/slim" },
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2022",
    write: false,
  });
  const preloads = Object.keys(wasm).map((file) => `<link rel="preload" href="${file}" as="fetch" crossorigin>`);
  return [
    [`${name}.html`, `<!doctype html><link rel="icon" href="data:,"><script type="module" src="${name}.js"></script>${preloads.join("")}`],
    [`${name}.js`, outputFiles[0].contents],
    ...Object.entries(wasm).map(([file, path]): [string, Uint8Array] => [file, readFileSync(path)]),
  ];
}

/** The highest quality of brotli takes many seconds, so it is only for pages whose download is measured. */
export async function startSite(pages: Record<string, Page>, quality = constants.BROTLI_MAX_QUALITY) {
  const params = { [constants.BROTLI_PARAM_QUALITY]: quality };
  const plain = new Map((await Promise.all(Object.entries(pages).map(filesOf))).flat());
  const files = new Map<string, Buffer>(await Promise.all(Array.from(plain, async ([name, bytes]) => [`/${name}`, await promisify(brotliCompress)(bytes, { params })] as const)));
  const server = createServer(({ url = "" }, response) => {
    if (files.has(url)) response.writeHead(200, { "content-type": TYPES[extname(url)], "content-encoding": "br" }).end(files.get(url));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    urlOf: (page: string) => `http://127.0.0.1:${(server.address() as AddressInfo).port}/${page}.html`,
    bytesOf: (page: string) => [`${page}.js`, ...Object.keys(pages[page].wasm ?? {})].reduce((sum, file) => sum + (files.get(`/${file}`)?.length ?? 0), 0),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
