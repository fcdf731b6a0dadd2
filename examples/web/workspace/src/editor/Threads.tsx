import { type Editor, useEditorState } from "@tiptap/react";
import { useField } from "crdt-wasm/react";
import { Check, RotateCcw, Trash2 } from "lucide-react";

import type { PageDoc } from "../data/schema";
import { useSession } from "../data/session";
import { isClosed, resolve } from "../data/threads";
import { Avatar } from "../ui/Avatar";
import { IconButton } from "../ui/IconButton";
import { LineForm } from "../ui/LineForm";
import { Time } from "../ui/Time";
import { passagesOf, selectorOf } from "./passages";

export function Threads({ doc, editor }: { doc: PageDoc; editor: Editor }) {
  const { threads } = doc.root;
  const ids = useField(threads, () => threads.ids());
  const marked = useEditorState({ editor, selector: () => [...passagesOf(editor.state.doc).keys()] });
  // A resolved or deleted thread keeps its mark, so that it can come back. Only open ones are highlighted.
  const open = useField(threads, (all) => all.filter((thread) => !isClosed(thread)).map(({ key }) => selectorOf(key)).join());
  return (
    <section className="threads" aria-label="Comments">
      <style>{`.writing :is(${open}) { background: var(--comment) }`}</style>
      <h2 className="caption">Comments</h2>
      {ids.length === 0 && <p className="hint">Select some text to comment on it.</p>}
      {ids.map((id) => <Thread key={id} doc={doc} id={id} editor={editor} marked={marked} />)}
    </section>
  );
}

/** `marked` has the keys of the threads that have a passage. */
function Thread({ doc, id, editor, marked }: { doc: PageDoc; id: string; editor: Editor; marked: string[] }) {
  const { user } = useSession();
  const thread = doc.root.threads.get(id);
  const data = useField(thread);
  const { key = "", quote, messages } = data;
  const isResolved = isClosed(data);
  const selectText = () => {
    const range = passagesOf(editor.state.doc).get(key);
    if (range) editor.chain().setTextSelection(range).focus().run();
  };
  const remove = () => {
    if (confirm("Delete this thread for everybody?")) doc.root.threads.remove(id);
  };
  const reply = (text: string) => {
    thread.messages.push({ author: user, text, time: Date.now() });
    if (isResolved) thread.isResolved.set(false);
  };
  return (
    <div className="thread" data-resolved={isResolved}>
      <div className="about">
        {marked.includes(key) ? (
          <button className="quote" title="Show in the text" onClick={selectText}>{quote}</button>
        ) : (
          <p className="quote">{quote}<small>No longer in the text</small></p>
        )}
        <IconButton icon={isResolved ? RotateCcw : Check} label={isResolved ? "Reopen" : "Resolve"} onClick={() => (isResolved ? thread.isResolved.set(false) : resolve(doc, thread))} />
        <IconButton icon={Trash2} label="Delete the thread" onClick={remove} />
      </div>
      {!isResolved && messages.map(({ author = "Unknown", text, time }, at) => (
        <div className="message" key={at}>
          <Avatar name={author} />
          <b className="name">{author}</b>
          {time !== undefined && <Time ms={time} />}
          <p>{text}</p>
        </div>
      ))}
      <LineForm label="Reply" action="Send" isClosed={isResolved} onSubmit={reply} />
    </div>
  );
}
