import { useField } from "crdt-wasm/react";

import { type AnyTree, noteContents, titleOf, titlesOf, withDescendants } from "../data/tree";

/** Tells of nodes that are in the bin though nobody chose that. Both edits took effect, so no conflict is reported. */
export function BinnedUnseen({ tree, onRestore }: { tree: AnyTree; onRestore: (id: string) => void }) {
  const bin = useField(tree, (snapshot) => snapshot.bin);
  return bin.map((node) => {
    const seen = new Set(node.data.binnedWith);
    const unseen = withDescendants(node.children).filter(({ id }) => !seen.has(id));
    // Without a note, nothing tells what was seen.
    if (seen.size === 0 || unseen.length === 0) return null;

    return (
      <div className="notice binned" key={node.id}>
        <p role="alert">
          Somebody put {titlesOf(unseen)} into “{titleOf(node)}” while that was being moved to the bin.
        </p>
        <button className="primary" onClick={() => onRestore(node.id)}>
          Restore all of it
        </button>
        <button className="outlined" onClick={() => noteContents(tree, node.id)}>
          Leave it in the bin
        </button>
      </div>
    );
  });
}
