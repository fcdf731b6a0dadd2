// What replicas and their deltas share.
import type { Bytes } from "../base/bytes.js";

/** The methods that all classes of the wasm have. Their glue frees an object when the engine has collected it. */
export interface Core {
  encode(): Bytes;
  merge(other: this): boolean;
  merge_delta(): boolean;
  merge_bytes(bytes: Uint8Array): boolean;
}

/** A class of the wasm, with the name that errors give it. A minifier may change the name of the class itself. */
export interface Kind {
  readonly name: string;
  readonly Core: { new (): Core; encode_delta(): Bytes };
}

/**
 * A structured clone, as by IndexedDB or `postMessage`, would drop the private fields, and with them all content. A property that
 * holds a function makes it throw instead, and the error quotes that function.
 */
export const NOT_CLONEABLE = () => "store or send the bytes of encode()";
