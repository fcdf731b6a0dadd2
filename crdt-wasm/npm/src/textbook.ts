// The entry `crdt-wasm/textbook`. It contains its own wasm, which is ready when the import is.
import packed from "./textbook/inline.js";
import { unpack } from "./ffi/unpack.js";
import { start } from "./textbook/start.js";

export * from "./textbook/all.js";

start(() => unpack(...packed));
