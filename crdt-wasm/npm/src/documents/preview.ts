// What a page shows of a document until its store is open: a replica in memory, made of the bytes of a server's rendering.
import { attempt } from "../base/host.js";
import { createDoc, type DocOptions, type MemoryDoc, type StoredDoc } from "../document/doc.js";
import type { Schema } from "../fields/schema.js";

/** @internal Nobody disposes of its replica, as a rendering may be dropped without notice. It is freed with its last reference. */
export interface Preview<S extends Schema> {
  readonly doc: MemoryDoc<S>;
  /** Merges its edits into the stored document: those so far, and later ones until the returned function is called. */
  passEditsTo(stored: StoredDoc<S>): () => void;
}

/** @internal `undefined` without `initial`, and if that is refused: opening the document tells why. */
export function previewOf<S extends Schema>(options: DocOptions<S>): Preview<S> | undefined {
  if (!options.initial) return undefined;
  let doc: MemoryDoc<S>;
  try {
    doc = createDoc(options);
  } catch {
    return undefined;
  }
  const start = doc.version();
  return {
    doc,
    passEditsTo(stored) {
      const pass = () => stored.merge(doc.deltaSince(start));
      pass();
      // The stored document may have been closed meanwhile, and its user is told of that.
      return doc.subscribe(() => attempt(pass));
    },
  };
}
