// How a call names a version to the wasm.
import { CrdtError } from "../base/errors.js";

/** @internal A version in the archive that the wasm has loaded, or an encoded state if `id` is NaN. */
export interface Source {
  readonly id: number;
  readonly state: Uint8Array;
}

/** @internal */
export const NO_BYTES = new Uint8Array();

/** @internal The document as it is now. */
export const PRESENT: Source = { id: Infinity, state: NO_BYTES };

/** @internal */
export const missing = (id: number): CrdtError =>
  new CrdtError("OUT_OF_RANGE", `there is no version ${id}: it may have been dropped`);
