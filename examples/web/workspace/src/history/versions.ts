import { createDoc, type MemoryDoc } from "crdt-wasm";
import { openVersions, type Versions } from "crdt-wasm/versions";
import { useEffect, useState } from "react";

import { type PageDoc, pageSchema } from "../data/schema";
import { store } from "../data/session";

export type PageVersions = Versions<typeof pageSchema>;
export type View = MemoryDoc<typeof pageSchema>;

const PAUSE_MS = 10_000;
const GAP_MS_MAX = 120_000;

/** The versions of a page. One is saved as soon as it has content, whenever editing pauses, and now and then if it does not. */
export function useVersions(doc: PageDoc): { versions?: PageVersions; error?: unknown } {
  const [versions, setVersions] = useState<PageVersions>();
  const [error, setError] = useState<unknown>();
  useEffect(() => void openVersions(doc, { store, keep: { days: 30 } }).then(setVersions, setError), [doc]);
  useEffect(() => {
    if (!versions) return;
    const save = () => versions.save().then(() => setError(undefined), setError);
    let hasBegun = doc.root.body.length > 0 || doc.root.board.size > 0;
    let timer = hasBegun ? setTimeout(save) : undefined;
    const regular = setInterval(() => hasBegun && save(), GAP_MS_MAX);
    const stop = doc.subscribe(() => {
      clearTimeout(timer);
      timer = setTimeout(save, hasBegun ? PAUSE_MS : 0);
      hasBegun = true;
    });
    return () => {
      clearTimeout(timer);
      clearInterval(regular);
      stop();
    };
  }, [doc, versions]);
  return { versions, error };
}

/** Reads a version beside the one before it. The first one follows an empty page. */
export async function compare<R>(versions: PageVersions, earlier: number | undefined, id: number, read: (before: View, after: View) => R): Promise<R> {
  const before = earlier === undefined ? createDoc({ schema: pageSchema }) : await versions.view(earlier);
  let after: View | undefined;
  try {
    after = await versions.view(id);
    return read(before, after);
  } finally {
    before.dispose();
    after?.dispose();
  }
}
