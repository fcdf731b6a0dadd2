import type { Presence, Value } from "crdt-wasm";
import { useDocument, useField, usePresence } from "crdt-wasm/react";
import { type KeyboardEvent, useEffect } from "react";

import { Board } from "../board/Board";
import { hasCopy } from "../data/copies";
import { useLocal } from "../data/local";
import { type PageDoc, type PageNode, pageSchema, type WorkspaceDoc } from "../data/schema";
import { documentIdOf, useSession } from "../data/session";
import { STARTER_PAGES, useStarter } from "../data/starter";
import { titleOf } from "../data/tree";
import { TextEditor } from "../editor/TextEditor";
import { History } from "../history/History";
import { Avatar } from "../ui/Avatar";
import { Pending } from "../ui/Pending";
import { useCutOff } from "../ui/useCutOff";
import { useText } from "../ui/useText";
import { Address } from "./Address";

export function Page({ workspace, node }: { workspace: WorkspaceDoc; node: PageNode }) {
  const { documents, settings } = useSession();
  const { key = "", title, isBoard } = node.data;
  const { pages } = workspace.root;
  const { doc, error } = useDocument(documents, { schema: pageSchema, documentId: documentIdOf(settings, key) });
  const presence = usePresence(doc);
  const titleRef = useText(pages.get(node.id).title);
  const name = titleOf(node);
  useEffect(() => {
    const usual = document.title;
    document.title = `${name} · ${usual}`;
    return () => void (document.title = usual);
  }, [name]);

  const Content = isBoard ? Board : TextEditor;
  return (
    <article className="page">
      <div className="heading">
        <h1 className="unseen">{name}</h1>
        <input ref={titleRef} className="title" aria-label="Title" placeholder="Untitled" autoFocus={title === ""} onKeyDown={leaveOnEnter} />
        {presence && <People presence={presence} />}
        <Address workspace={workspace} pageKey={key} />
        {doc && <History doc={doc} isBoard={isBoard} />}
      </div>
      {pages.topOf(node.id) !== "root" && (
        <p className="notice">This page is in the bin. <button className="outlined" onClick={() => pages.restore(node.id)}>Restore it</button></p>
      )}
      {doc && <Arrival doc={doc} pageKey={key} />}
      {doc && presence ? <Content doc={doc} presence={presence} /> : <Pending error={error} />}
    </article>
  );
}

/** Moves on to the text, or to a board's field for a new column. */
function leaveOnEnter(event: KeyboardEvent) {
  if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
  event.preventDefault();
  event.currentTarget.closest("article")?.querySelector<HTMLElement>("[role=textbox], .board-tools input")?.focus();
}

/** Adds the starter content, and warns if the page may differ from the server's. */
function Arrival({ doc, pageKey }: { doc: PageDoc; pageKey: string }) {
  useStarter(doc, pageSchema, STARTER_PAGES.get(pageKey));
  const isHere = useLocal(() => hasCopy(pageKey));
  const isOverQuota = useField(doc.status, ({ overQuota }) => Boolean(overQuota));
  const isCutOff = useCutOff(useField(doc.status, (status) => (status.lastSyncedMs === null ? status.server : "synced")));
  const notice = isOverQuota
    ? "This page is too large for the server. Your edits stay on this device until you delete something."
    : isCutOff && `${isHere ? "You see the copy on this device" : "This page has not reached this device yet"}. Edits of others arrive when you are back online.`;
  return notice && <p className="notice">{notice}</p>;
}

function People({ presence }: { presence: Presence<Value> }) {
  const names = useField(presence, (all) => all.map(({ state }): unknown => Object(state).name).filter((name) => typeof name === "string"));
  return <div className="people" role="group" aria-label="Also here">{[...new Set(names)].map((name) => <Avatar key={name} name={name} />)}</div>;
}
