/// <reference lib="esnext.disposable" preserve="true" />
// The entry without the bytes of the compiled part: the application brings them, and may load them when it likes.
export * from "./all.js";

import { start, startSync, type WasmSource } from "./ffi/wasm.js";

/**
 * Loads the wasm: from a URL, a response, bytes, a module, or a promise of one. Until it is loaded, every call throws
 * `NOT_READY`. Once it is loaded, further calls do nothing. If loading failed, you can try again.
 *
 * ```ts
 * import url from "crdt-wasm/crdt.wasm?url";        // Vite
 * await init(url);
 * ```
 * @throws `WASM_BLOCKED` if the page's security policy forbids wasm, and whatever loading throws.
 */
export function init(source: string | WasmSource | Promise<WasmSource>): Promise<void> {
  return start(source);
}

/**
 * Like {@link init}, from bytes or a compiled module that you already have.
 *
 * ```ts
 * initSync(readFileSync(new URL(import.meta.resolve("crdt-wasm/crdt.wasm"))));
 * ```
 */
export function initSync(source: WasmSource): void {
  startSync(() => source);
}
