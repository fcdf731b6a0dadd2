import type { Editor } from "@tiptap/react";
import { useField } from "crdt-wasm/react";
import { Check, RotateCcw } from "lucide-react";

import type { PageDoc, ThreadField } from "../data/schema";
import { useSession } from "../data/session";
import { isClosed, resolve } from "../data/threads";
import { Avatar } from "../ui/Avatar";
import { IconButton } from "../ui/IconButton";
import { LineForm } from "../ui/LineForm";
import { Time } from "../ui/Time";

const selectorOf = (key = "") => `[data-thread="${CSS.escape(key)}"]`;

export function Threads({ doc, editor }: { doc: PageDoc; editor: Editor }) {
  const { threads } = doc.root;
  const ids = useField(threads, () => threads.ids());
  // A resolved thread keeps its mark, so that it can be reopened. Only open ones are highlighted.
  const open = useField(threads, (all) => all.filter((thread) => !isClosed(thread)).map(({ key }) => selectorOf(key)).join());
  return (
    <section className="threads" aria-label="Comments">
      <style>{`.writing :is(${open}) { background: var(--comment) }`}</style>
      <h2 className="caption">Comments</h2>
      {ids.length === 0 && <p className="hint">Select some text to comment on it.</p>}
      {ids.map((id) => <Thread key={id} doc={doc} thread={threads.get(id)} editor={editor} />)}
    </section>
  );
}

function Thread({ doc, thread, editor }: { doc: PageDoc; thread: ThreadField; editor: Editor }) {
  const { user } = useSession();
  const data = useField(thread);
  const { key, quote, messages } = data;
  const isResolved = isClosed(data);
  const selectText = () => {
    const parts = Array.from(editor.view.dom.querySelectorAll(selectorOf(key)));
    const last = parts.at(-1);
    if (!last) return;
    const range = { from: editor.view.posAtDOM(parts[0], 0), to: editor.view.posAtDOM(last, last.childNodes.length) };
    editor.chain().setTextSelection(range).focus().run();
  };
  const reply = (text: string) => {
    thread.messages.push({ author: user, text, time: Date.now() });
    if (isResolved) thread.isResolved.set(false);
  };
  return (
    <div className="thread" data-resolved={isResolved}>
      <div className="about">
        <button className="quote" title="Show in the text" onClick={selectText}>{quote}</button>
        <IconButton icon={isResolved ? RotateCcw : Check} label={isResolved ? "Reopen" : "Resolve"} onClick={() => (isResolved ? thread.isResolved.set(false) : resolve(doc, thread))} />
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
