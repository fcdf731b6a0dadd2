import { randomBytes } from "../base/host.js";

/** A new id. If it replaces one as a precaution, it keeps the second half of that, and so its rights in bounded counters. */
export function freshId(former?: string): string {
  return former ? randomBytes(8).toHex() + former.slice(16) : randomBytes(16).toHex();
}
