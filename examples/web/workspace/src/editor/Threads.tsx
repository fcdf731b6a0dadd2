import { type Editor, useEditorState } from "@tiptap/react";
import { useField } from "crdt-wasm/react";
import { Check, RotateCcw, Trash2 } from "lucide-react";
import { useEffect, useRef } from "react";

import type { PageDoc } from "../data/schema";
import { useSession } from "../data/session";
import { isClosed, resolve } from "../data/threads";
import { Avatar } from "../ui/Avatar";
import { IconButton } from "../ui/IconButton";
import { LineForm } from "../ui/LineForm";
import { Time } from "../ui/Time";
import { keepBeside, keysOf, passagesOf, selectorOf } from "./passages";

export function Threads({ doc, editor }: { doc: PageDoc; editor: Editor }) {
  const { threads } = doc.root;
  const all = useField(threads);
  const { marked, atCaret } = useEditorState({
    editor,
    selector: () => {
      const { nodeBefore, nodeAfter } = editor.state.selection.$from;
      return { marked: [...passagesOf(editor.state.doc).keys()], atCaret: [...keysOf(nodeBefore), ...keysOf(nodeAfter)] };
    },
  });

  // A resolved or deleted thread keeps its mark, so that it can come back. Only open ones are highlighted.
  const open = all.filter((thread) => !isClosed(thread)).map(({ key }) => key);
  // Of overlapping passages, the one that begins last.
  const current = marked.findLast((key) => atCaret.includes(key) && open.includes(key));

  const rankOf = (id: string) => {
    const rank = marked.indexOf(threads.get(id).key.value ?? "");
    return rank < 0 ? marked.length : rank;
  };
  const ids = threads.ids().toSorted((one, other) => rankOf(one) - rankOf(other));
  const list = useRef<HTMLElement>(null);
  useEffect(() => (ids.length > 0 ? keepBeside(editor, list.current!) : undefined), [editor, ids.join()]);

  return (
    <section ref={list} className="threads" aria-label="Comments">
      <style>{`.writing :is(${open.map(selectorOf).join()}) { background: var(--comment) }`}</style>
      {current && <style>{`.writing ${selectorOf(current)} { box-shadow: 0 2px var(--comment-line) }`}</style>}
      <h2 className="caption">Comments</h2>
      {ids.length === 0 && <p className="hint">Select some text to comment on it.</p>}
      {ids.map((id) => <Thread key={id} doc={doc} id={id} editor={editor} marked={marked} current={current} />)}
    </section>
  );
}

interface Props {
  doc: PageDoc;
  id: string;
  editor: Editor;
  /** The keys of the threads that have a passage. */
  marked: string[];
  /** The key of the thread whose passage has the caret. */
  current?: string;
}

function Thread({ doc, id, editor, marked, current }: Props) {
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
    <div className="thread" data-key={key} aria-current={key === current} data-resolved={isResolved}>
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
