import { useField } from "crdt-wasm/react";
import { Trash2 } from "lucide-react";
import { useState } from "react";

import { type AnyTree, titleOf, titlesOf, withDescendants } from "../data/tree";
import { Dialog } from "../ui/Dialog";

export function Bin({ label, tree, onRestore }: { label: string; tree: AnyTree; onRestore: (id: string) => void }) {
  const nodes = useField(tree, ({ bin, strays }) => [...bin, ...strays]);
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button onClick={() => setOpen(true)}>
        <Trash2 />
        {label}
        {nodes.length > 0 && <span className="count">{nodes.length}</span>}
      </button>
      {isOpen && (
        <Dialog title={label} onClose={() => setOpen(false)}>
          {nodes.length === 0 && <p className="hint">Nothing is here.</p>}
          <ul className="rows">
            {nodes.map((node) => (
              <li key={node.id}>
                <span>
                  {titleOf(node)}
                  {node.children.length > 0 && <small>with {titlesOf(withDescendants(node.children))}</small>}
                </span>
                <button className="outlined" aria-label={`Restore ${titleOf(node)}`} onClick={() => onRestore(node.id)}>Restore</button>
              </li>
            ))}
          </ul>
        </Dialog>
      )}
    </>
  );
}
