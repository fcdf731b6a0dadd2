/// <reference lib="esnext.disposable" preserve="true" />
// The entry that brings the compiled part along: it is ready when the import is.
// It comes first in a bundle. Between two halves of the code, it would keep them from compressing as one.
import packed from "./inline.js";
import { unpack } from "./ffi/unpack.js";
import { startSync } from "./ffi/wasm.js";

export * from "./all.js";

startSync(() => unpack(...packed));
