// The id of an item of a list is `writer:counter`. In bytes it is 16 of the writer, and the counter as a float.
import { type Reader, unhex, Writer } from "../base/bytes.js";

/** The writer that was converted last. Most items have that of their neighbour. */
let writer = { bytes: new Uint8Array(16), prefix: `${"0".repeat(32)}:` };
const to = new Writer(24);

/** The number in an id. */
export const counterOf = (id: string): number => Number(id.slice(33));

export function readId(from: Reader): string {
  if (!from.takes(writer.bytes)) {
    const bytes = from.raw(16).slice();
    writer = { bytes, prefix: `${bytes.toHex()}:` };
  }
  return writer.prefix + from.float();
}

/** The bytes of a well-formed id. */
export function bytesOfId(id: string): Uint8Array {
  const prefix = id.slice(0, 33);
  if (prefix !== writer.prefix) writer = { bytes: unhex(prefix), prefix };
  to.clear().raw(writer.bytes);
  to.float(counterOf(id));
  return to.done();
}
