// The list of documents and the saved versions that each release writes. This file runs in Node and in pages.
import { dataOf, editAll, schemaOf } from "./sample.mjs";

const NAMES = ["Team/Plans ü", "notes"];

/** Leaves two closed documents with unsent edits and versions in a store, and a third one deleted. */
export async function fillLibrary({ openDocuments, openVersions, signIn, t }, store) {
  const documents = await openDocuments({ store, onOpen: (doc) => signIn(doc, "ada") });
  for (const documentId of [...NAMES, "deleted"]) {
    const { doc, close } = await documents.open({ schema: schemaOf(t), documentId });
    const versions = await openVersions(doc, { store });
    for (const [round, name] of ["Named", undefined].entries()) {
      await editAll(doc, round).stored;
      await versions.save(name);
    }
    await editAll(doc, 2).stored;
    await close();
  }
  await documents.delete("deleted", { discard: true });
  await documents.dispose();
}

/** All that a user can see of such a store. */
export async function readLibrary({ openDocuments, openVersions, authorsOf, t }, store, fields = Object.keys(t)) {
  const documents = await openDocuments({ store });
  const found = { fields, unsent: documents.status.snapshot().unsent.toSorted(), documents: {} };
  for (const documentId of documents.ids.snapshot()) {
    const { doc } = await documents.open({ schema: schemaOf(t, fields), documentId });
    const [versions, saved] = [await openVersions(doc, { store }), []];
    for (const { id, name, time, authors } of await versions.list()) {
      const view = await versions.view(id);
      saved.push({ id, name, time, authors, data: dataOf(view) });
      view.dispose();
    }
    found.documents[documentId] = { data: dataOf(doc), authors: authorsOf(doc.root.text), saved };
  }
  await documents.dispose();
  return JSON.parse(JSON.stringify(found));
}
