import { useField } from "crdt-wasm/react";
import { useMemo } from "react";

import { hasCopy, keysOf } from "../data/copies";
import { useLocal } from "../data/local";
import type { Pages } from "../data/schema";
import { allNodes } from "../data/tree";

/** Whether the user can leave the network. */
export function Copies({ pages }: { pages: Pages }) {
  const tree = useField(pages);
  const keys = useMemo(() => keysOf(allNodes(tree)), [tree]);
  const here = useLocal(() => keys.filter(hasCopy).length);
  if (keys.length === 0) return null;
  return (
    <small className="copies">
      {here === keys.length ? "All" : `${here} of ${keys.length}`} pages are on this device
    </small>
  );
}
