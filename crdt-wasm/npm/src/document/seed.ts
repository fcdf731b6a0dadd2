// Content for new documents. Its bytes name no document, so any document takes them.
import { type Bytes, hex, utf8 } from "../base/bytes.js";
import type { Data, Schema } from "../fields/schema.js";
import { answerOf, ok, seam } from "../seam/wasm.js";
import { createDoc, type Doc } from "./doc.js";

/** `encode` puts one byte and the scope of the document before the state. */
const HEAD_BYTES = 17;
/** The id of a seed begins with so many zeros. Where the greater id wins, as under a key of a whole map, a user does. */
const LOW_BYTES = 5;

/**
 * Makes starter content that counts once, however many replicas add it. Pass it to {@link plantSeed}.
 *
 * Equal data gives equal bytes in one release of this package. To be safe across releases, make the bytes once and ship them.
 * @throws what `assign` throws.
 */
export function createSeed<const S extends Schema>(schema: S, data: Data<S>): Bytes {
  // The writer is named after the bytes, not after the data: a release that writes the data differently must use other dots.
  const draft = written(schema, data, new Uint8Array(16).fill(1));
  return written(schema, data, answerOf(seam.scope_of(utf8(hex(draft)))).raw(16).slice().fill(0, 0, LOW_BYTES));
}

function written<S extends Schema>(schema: S, data: Data<S>, writer: Uint8Array): Bytes {
  const doc = createDoc({ schema });
  try {
    const { machine } = doc.inside;
    machine.adopt(writer, 1);
    doc.edit(() => {
      // At time zero, so the bytes do not depend on the clock, and any other write wins.
      ok(seam.begin(machine.doc, 0, 0));
      doc.assign(data);
    });
    return withoutName(doc.encode());
  } finally {
    doc.dispose();
  }
}

/**
 * Adds a seed, unless the document has ever been edited, as far as this replica knows. So a changed template does not get into old
 * documents. Call it when you create a document, or after the first sync.
 * @returns whether it was added.
 */
export function plantSeed<S extends Schema>(doc: Doc<S>, seed: Uint8Array): boolean {
  return Object.keys(doc.inspect().seen).length === 0 && doc.merge(seed).grew;
}

/**
 * All of a document, as `initial` for one with another name. Items keep their ids, and fields outside the schema are copied, too.
 *
 * ```ts
 * const copy = await openDoc({ schema, store, documentId: newDocumentId(), initial: await copyOf(doc) });
 * ```
 */
export async function copyOf<S extends Schema>(doc: Doc<S>): Promise<Bytes> {
  return withoutName(await doc.inside.exportStored("copyOf", seam.encode));
}

function withoutName(encoded: Bytes): Bytes {
  return encoded.slice(HEAD_BYTES);
}
