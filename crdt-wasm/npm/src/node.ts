/// <reference lib="esnext.disposable" preserve="true" />
// The entry for Node, Bun and Deno, chosen by the condition `node`. They download nothing at run time, so its wasm is compiled
// for speed. It lies in a script, because bundlers leave a separate file behind.
export * from "./all.js";

import packed from "./inline-node.js";
import { unpack } from "./ffi/unpack.js";
import { startSync } from "./ffi/wasm.js";

startSync(() => unpack(...packed));
