import { CrdtError } from "../base/errors.js";
import { compileSync } from "../ffi/compile.js";
import { initSync } from "./raw.js";

/** Browsers report a forbidding policy only in the text of the error. */
const BLOCKED = /Content Security Policy|unsafe-eval|CompileError.*(blocked|disallowed)/i;

/** Starts the wasm. `load` returns its bytes or its module, and may itself run wasm. */
export function start(load: () => object): void {
  try {
    initSync({ module: compileSync(load()) });
  } catch (cause) {
    if (!BLOCKED.test(String(cause))) throw cause;
    const message = "the page's policy forbids WebAssembly: it needs script-src 'wasm-unsafe-eval'";
    throw new CrdtError("WASM_BLOCKED", message, { cause });
  }
}
