import { useField } from "crdt-wasm/react";
import { Link } from "lucide-react";
import { useState } from "react";

import { addressOf, setAddress } from "../data/addresses";
import type { WorkspaceDoc } from "../data/schema";
import { linkTo } from "../route";
import { Dialog } from "../ui/Dialog";
import { LineForm } from "../ui/LineForm";
import { useAction } from "../ui/useAction";

export function Address({ workspace, pageKey }: { workspace: WorkspaceDoc; pageKey: string }) {
  const address = useField(workspace.root.addresses, () => addressOf(workspace, pageKey));
  const [isOpen, setOpen] = useState(false);
  const { run, isBusy, problem } = useAction();
  const change = (next?: string) => {
    // The old address is about to lead nowhere.
    location.replace(linkTo(pageKey));
    return setAddress(workspace, pageKey, next);
  };
  const url = address && new URL(`#/${address}`, location.href).href;
  return (
    <>
      <button className="outlined address" title="Page address" onClick={() => setOpen(true)}><Link />{address ? `/${address}` : "Address"}</button>
      {isOpen && (
        <Dialog title="Page address" onClose={() => setOpen(false)}>
          <p className="hint">A short link that only this page has. If two people claim one at once, the server gives it to one of them.</p>
          <LineForm label="New address" placeholder="launch-plan" action="Claim" onSubmit={change} />
          <p role="status">{url && <>This page is at <a href={url}>{url}</a></>}</p>
          {url && <div className="choices"><button className="outlined" disabled={isBusy} onClick={() => run(change)}>Give it up</button></div>}
          {problem}
        </Dialog>
      )}
    </>
  );
}
