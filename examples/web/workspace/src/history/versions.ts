import { createDoc, type MemoryDoc } from "crdt-wasm";
import { relayVersions, type Versions } from "crdt-wasm/versions";
import { useMemo } from "react";

import { type PageDoc, pageSchema } from "../data/schema";
import { useSession } from "../data/session";

export type PageVersions = Versions<typeof pageSchema>;
export type View = MemoryDoc<typeof pageSchema>;

/** The relay keeps them for everybody, and saves one whenever editing pauses. */
export function useVersions(doc: PageDoc): PageVersions {
  const { relay, token } = useSession().settings;
  return useMemo(() => relayVersions(doc, { url: relay, token }), [doc, relay, token]);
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
