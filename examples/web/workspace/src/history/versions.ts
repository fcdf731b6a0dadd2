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

/** Reads from a version. Without an id, it reads from the empty page that the first version follows. */
export async function readVersion<R>(versions: PageVersions, id: number | undefined, read: (view: View) => R): Promise<R> {
  const view = id === undefined ? createDoc({ schema: pageSchema }) : await versions.view(id);
  try {
    return read(view);
  } finally {
    view.dispose();
  }
}
