import { type Editor, useEditorState } from "@tiptap/react";
import { newDocumentId } from "crdt-wasm";
import { MessageSquarePlus } from "lucide-react";
import { useState } from "react";

import type { PageDoc } from "../data/schema";
import { useSession } from "../data/session";
import { Dialog } from "../ui/Dialog";
import { LineForm } from "../ui/LineForm";

const QUOTE_MAX = 120;

/** Starts a thread about the selected text. */
export function NewThread({ doc, editor }: { doc: PageDoc; editor: Editor }) {
  const { user } = useSession();
  const isEmpty = useEditorState({ editor, selector: () => editor.state.selection.empty });
  const [quote, setQuote] = useState<string>();
  const open = () => {
    const { from, to } = editor.state.selection;
    setQuote(Array.from(editor.state.doc.textBetween(from, to, " ")).slice(0, QUOTE_MAX).join(""));
  };
  const post = (text: string) => {
    const key = newDocumentId();
    doc.root.threads.push({ key, quote, messages: [{ author: user, text, time: Date.now() }] });
    // The selection has followed the edits of others meanwhile.
    const { selection, schema, tr } = editor.state;
    editor.view.dispatch(tr.addMark(selection.from, selection.to, schema.mark("comment", { id: key })));
    editor.commands.focus(selection.to);
    setQuote(undefined);
  };
  return (
    <>
      <button disabled={isEmpty} onClick={open}><MessageSquarePlus />Comment</button>
      {quote !== undefined && (
        <Dialog title="New comment" onClose={() => setQuote(undefined)}>
          <p className="quote">{quote}</p>
          <LineForm label="Your comment" action="Post" onSubmit={post} />
        </Dialog>
      )}
    </>
  );
}
