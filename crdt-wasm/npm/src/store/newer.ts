import { CrdtError } from "../base/errors.js";

/** The error for stored data that only a newer version can read. */
export function newer(what: string): CrdtError {
  return new CrdtError("UNSUPPORTED_FORMAT", `a newer version wrote ${what}: keep it, and update crdt-wasm`);
}
