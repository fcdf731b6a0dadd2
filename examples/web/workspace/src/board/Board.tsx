import type { Presence, Value } from "crdt-wasm";
import { useField } from "crdt-wasm/react";
import { useEffect, useState } from "react";

import type { BoardField, PageDoc } from "../data/schema";
import { useSession } from "../data/session";
import { Bin } from "../trees/Bin";
import { BinnedUnseen } from "../trees/BinnedUnseen";
import { Dialog } from "../ui/Dialog";
import { LineForm } from "../ui/LineForm";
import { useText } from "../ui/useText";
import { Column } from "./Column";
import "./board.css";

export function Board({ doc, presence }: { doc: PageDoc; presence: Presence<Value> }) {
  const { user } = useSession();
  const { board } = doc.root;
  const { root } = useField(board);
  // Here and not in the card, so that the dialog stays while somebody moves the card.
  const [edited, setEdited] = useState<string>();
  useEffect(() => presence.set({ name: user }), [presence, user]);

  const addColumn = (title: string) => board.create("root", { title, isColumn: true }).id;
  const restore = (id: string) =>
    doc.edit(() => {
      board.restore(id);
      // A card whose column is in the bin has come back at the root.
      if (board.parentOf(id) === "root" && !board.get(id).isColumn.value) board.move(id, root[0]?.id ?? addColumn("Restored"));
    });
  return (
    <>
      <BinnedUnseen tree={board} onRestore={restore} />
      <div className="board-tools">
        <LineForm label="New column" action="Add" onSubmit={addColumn} />
        <Bin label="Deleted cards" tree={board} onRestore={restore} />
      </div>
      <div className="board">{root.map((node) => <Column key={node.id} board={board} node={node} onEdit={setEdited} />)}</div>
      {edited && board.has(edited) && <Details board={board} id={edited} onClose={() => setEdited(undefined)} />}
    </>
  );
}

function Details({ board, id, onClose }: { board: BoardField; id: string; onClose: () => void }) {
  const { title, notes, isColumn } = board.get(id);
  const titleRef = useText(title);
  const notesRef = useText(notes);
  return (
    <Dialog title={isColumn.value ? "Column" : "Card"} onClose={onClose}>
      <label>Name<input ref={titleRef} /></label>
      {!isColumn.value && <label>Notes<textarea ref={notesRef} rows={5} /></label>}
    </Dialog>
  );
}
