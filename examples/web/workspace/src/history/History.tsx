import { CrdtError } from "crdt-wasm";
import { useField } from "crdt-wasm/react";
import type { Version } from "crdt-wasm/versions";
import { Clock } from "lucide-react";
import { useEffect, useState } from "react";

import type { PageDoc } from "../data/schema";
import { Dialog } from "../ui/Dialog";
import { LineForm } from "../ui/LineForm";
import { Time } from "../ui/Time";
import { useAction } from "../ui/useAction";
import { useCutOff } from "../ui/useCutOff";
import { type Basis, Past } from "./Past";
import { type PageVersions, useVersions } from "./versions";
import "./history.css";

export function History({ doc, isBoard }: { doc: PageDoc; isBoard: boolean }) {
  const versions = useVersions(doc);
  const isOffline = useCutOff(useField(doc.status, ({ server }) => server));
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <>
      <button className="outlined" onClick={() => setOpen(true)}><Clock />History</button>
      {isOpen && (
        <Dialog title="History" className={isOffline ? undefined : "history"} onClose={close}>
          {isOffline ? <p>The server keeps the history for everybody, so it needs a connection. Your edits join it when you are back online.</p> : <Timeline doc={doc} versions={versions} isBoard={isBoard} onRestored={close} />}
        </Dialog>
      )}
    </>
  );
}

function Timeline({ doc, versions, isBoard, onRestored }: { doc: PageDoc; versions: PageVersions; isBoard: boolean; onRestored: () => void }) {
  /** The newest first, and the index of the one that is shown. */
  const [{ list, at }, setShown] = useState({ list: [] as Version[], at: 0 });
  const [basis, setBasis] = useState<Basis>("earlier");
  const { run, isBusy, problem } = useAction();
  const refresh = async () => setShown({ list: (await versions.list()).toReversed(), at: 0 });
  const save = (name?: string) => versions.save(name).finally(refresh);
  // The relay has no document for a page that nobody has edited.
  const ifBlank = (error: unknown) => (CrdtError.is(error) && error.code === "OUT_OF_RANGE" ? undefined : Promise.reject(error));
  useEffect(() => void run(() => save().catch(ifBlank)), [versions]);

  const restore = async (id: number) => {
    // The present is kept, too. To make room for it, the version itself may be dropped.
    const bytes = await versions.encode(id);
    await versions.save();
    await versions.restore(bytes);
    onRestored();
  };
  const remove = async ({ id, name }: Version) => {
    if (confirm(`Delete ${name ? `“${name}”` : "this version"} for everybody?`)) await versions.delete(id).then(refresh);
  };
  const chosen = list.at(at);
  return (
    <>
      <div className="versions">
        <LineForm label="Name a new version" action="Save" maxLength={80} onSubmit={save} />
        <ol>
          {list.map(({ id, name, time, authors }, index) => (
            <li key={id}>
              <button aria-current={index === at} onClick={() => setShown({ list, at: index })}>
                <b>{name ?? "Automatic version"}</b>
                <small><Time ms={time} />{authors.length > 0 && ` · ${authors.join(", ")}`}</small>
              </button>
            </li>
          ))}
        </ol>
      </div>
      {chosen ? <Past key={chosen.id} doc={doc} versions={versions} id={chosen.id} earlier={list.at(at + 1)?.id} isBoard={isBoard} basis={basis} onBasis={setBasis} /> : <p className="blank">{isBusy ? "Loading…" : "No versions"}</p>}
      <div className="choices">
        {problem || <p className="hint">Everybody sees the same versions. A restore changes the page and its comments for all.</p>}
        <button className="outlined" disabled={isBusy || !chosen} onClick={() => run(() => remove(chosen!))}>Delete</button>
        <button className="primary" disabled={isBusy || !chosen} onClick={() => run(() => restore(chosen!.id))}>Restore this version</button>
      </div>
    </>
  );
}
