// What a page shows of a document until its store is open: a replica in memory, made of the bytes of a server's rendering.
import { attempt } from "../base/host.js";
import { createDoc, type DocOptions, type MemoryDoc, type StoredDoc } from "../document/doc.js";
import type { Schema } from "../fields/schema.js";

/** @internal Nobody disposes of its replica, as a rendering may be dropped without notice. It is freed with its last reference. */
export interface Preview<S extends Schema> {
  readonly doc: MemoryDoc<S>;
  /** The `Documents` that its edits are meant for, once those are there. */
  owner: object | undefined;
  /** Merges its edits into the stored document: those so far, and later ones until the returned function is called. */
  passEditsTo(stored: StoredDoc<S>): () => void;
}

/** The previews whose edits no stored document has yet, with their documents' names. They outlast a component, and a failed opening. */
const unsaved = new Map<Preview<Schema>, string | undefined>();

const isMeantFor = ({ owner }: Preview<Schema>, documents: object) => owner === undefined || owner === documents;

/** @internal `undefined` without `initial`, and if that is refused: opening the document tells why. */
export function previewOf<S extends Schema>(options: DocOptions<S>): Preview<S> | undefined {
  const { initial, documentId } = options;
  if (!initial) return undefined;
  let doc: MemoryDoc<S>;
  try {
    doc = createDoc(options);
  } catch {
    return undefined;
  }

  const start = doc.version();
  const stopWatching = doc.subscribe(() => unsaved.set(preview, documentId));
  const preview: Preview<Schema> = {
    doc: doc as MemoryDoc<Schema>,
    owner: undefined,
    passEditsTo(stored) {
      const pass = () => {
        if (doc.inside.identity.made > 0) attribute(doc, stored, pass);
        stored.merge(doc.deltaSince(start));
      };
      // The edits build on these bytes, and the document may have been opened with others.
      if (unsaved.has(preview)) stored.merge(initial);
      pass();
      stopWatching();
      unsaved.delete(preview);
      // The stored document may have been closed meanwhile, and its user is told of that.
      return doc.subscribe(() => attempt(pass));
    },
  };
  return preview as unknown as Preview<S>;
}

/**
 * Lets the edits of a preview count as those of the stored document: they are `local`, and have its user as their
 * author. If no user is known yet, `pass` is called again once one signs in.
 */
function attribute<S extends Schema>(preview: MemoryDoc<S>, stored: StoredDoc<S>, pass: () => void): void {
  const { acks, core, deferred } = stored.inside;
  acks.include(preview.replicaId);

  const user = core.user || preview.inside.core.user;
  if (user) {
    preview.inside.core.signInFromStart(user);
    return;
  }

  const stop = core.signIns.add(() => {
    stop();
    deferred.add(() => attempt(pass));
  });
}

/** @internal Gives a document that was just opened the edits of its previews, including those that nobody shows any more. */
export function passUnsavedEdits(documents: object, documentId: string, stored: StoredDoc<Schema>): void {
  for (const [preview, id] of unsaved) {
    if (id === documentId && isMeantFor(preview, documents)) attempt(() => preview.passEditsTo(stored)());
  }
}

/** @internal The next user must not get the edits of this one. */
export function dropUnsavedEdits(documents: object): void {
  for (const preview of unsaved.keys()) if (isMeantFor(preview, documents)) unsaved.delete(preview);
}
