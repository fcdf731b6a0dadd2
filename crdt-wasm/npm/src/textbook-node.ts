// The entry `crdt-wasm/textbook` under the condition `node`. Nothing is downloaded there, so its wasm is compiled for speed.
import packed from "./textbook/inline-node.js";
import { unpack } from "./ffi/unpack.js";
import { start } from "./textbook/start.js";

export * from "./textbook/all.js";

start(() => unpack(...packed));
