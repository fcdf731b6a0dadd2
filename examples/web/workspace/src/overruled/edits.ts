// The user's edits that concurrent ones have hidden. A document keeps them only until later edits sweep them away, so
// each is noted in this browser until the user has decided.
import type { Conflict, Schema, StoredDoc } from "crdt-wasm";
import { useMemo } from "react";

import { localNames, readLocal, removeLocal, useLocal, writeLocal } from "../data/local";
import { pageSchema, workspaceSchema } from "../data/schema";
import type { Session } from "../data/session";
import { describe } from "./describe";

export interface OverruledEdit {
  name: string;
  documentId: string;
  time: number;
  words: string;
  /** With its bytes in base64. */
  conflict: Omit<Conflict, "edit"> & { edit: string };
}

const PREFIX = "overruled ";

/** There is nothing to get back. */
const isFormatOfDeletedText = ({ kind, shown, by }: Conflict) =>
  kind === "styled" && !by && Object.values(Object(shown)).every((value) => value === null);

/** The application wrote it, and not the user. */
const isBookkeeping = ({ path }: Conflict) => path.includes("binnedWith");

function open({ documents, settings }: Session, documentId: string) {
  const schema: Schema = documentId === settings.workspace ? workspaceSchema : pageSchema;
  return documents.open({ schema, documentId });
}

/** Call it when the document is opened. It then also reports what was hidden while it was closed. */
export function watchOverruled(doc: StoredDoc<Schema>) {
  doc.onConflict(async (conflict) => {
    if (!conflict.local || isFormatOfDeletedText(conflict) || isBookkeeping(conflict)) return;
    const { documentId } = doc;
    const { kind, replica, path, written } = conflict;
    const edit = btoa(Array.from(conflict.edit, (byte) => String.fromCharCode(byte)).join(""));
    // Each tab and each opening reports it. Later reports of a removal may have other bytes.
    const name = PREFIX + JSON.stringify([documentId, replica, path, kind === "removed" ? written : edit]);
    if (readLocal(name) !== null) return;
    const words = await describe(doc, conflict);
    writeLocal(name, JSON.stringify({ documentId, time: Date.now(), words, conflict: { ...conflict, edit } }));
  });
}

/** Opens each document once its edits were sent in the background, so that its conflicts show wherever the user is. */
export function checkSent(session: Session) {
  const { status, ids } = session.documents;
  let before = status.snapshot().unsent;
  status.subscribe(() => {
    const { unsent } = status.snapshot();
    const sent = before.filter((id) => !unsent.includes(id) && ids.snapshot().includes(id));
    before = unsent;
    // One that cannot be opened says why when the user goes there.
    for (const id of sent)
      open(session, id)
        .then(({ close }) => close())
        .catch(() => {});
  });
}

/** The oldest first. */
export function useOverruled(): OverruledEdit[] {
  const names = useLocal(() => localNames(PREFIX).sort().join("\n"));
  return useMemo(() => {
    const edits = names.split("\n").flatMap((name): OverruledEdit[] => {
      const noted = readLocal(name);
      return noted ? [{ name, ...JSON.parse(noted) }] : [];
    });
    return edits.sort((one, other) => one.time - other.time);
  }, [names]);
}

/** Writes the edit again, or drops it. Its page need not be open, and the server need not be in reach. */
export async function settle(session: Session, edit: OverruledEdit, how: "writeAgain" | "dismiss") {
  const { name, documentId, conflict } = edit;
  const { doc, close } = await open(session, documentId);
  try {
    // Another tab may have been quicker.
    if (readLocal(name) === null) return;
    doc[how]({ ...conflict, edit: Uint8Array.from(atob(conflict.edit), (letter) => letter.charCodeAt(0)) });
    await doc.edit(() => {}).stored;
    removeLocal(name);
  } finally {
    await close();
  }
}
