import { LogOut } from "lucide-react";
import { useState } from "react";

import type { Pages } from "../data/schema";
import { documentIdOf, useSession } from "../data/session";
import { allNodes, titleOf } from "../data/tree";
import { useOverruled } from "../overruled/edits";
import { Dialog } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { useAction } from "../ui/useAction";

export function Logout({ pages }: { pages: Pages }) {
  const { documents, settings } = useSession();
  /** The documents that the user is warned of, while the dialog is open. */
  const [unsent, setUnsent] = useState<readonly string[]>();
  const { run, isBusy, problem } = useAction();
  const overruled = useOverruled();
  const close = () => setUnsent(undefined);

  // Nothing is discarded that the dialog has not named.
  const logOut = async (named: readonly string[]) => {
    const outcome = await documents.logout();
    if (outcome.done) return;
    if (outcome.unsent.every((id) => named.includes(id))) await documents.logout({ discard: true });
    else setUnsent(outcome.unsent);
  };
  const nameOf = (id: string) => {
    if (id === settings.workspace) return "The list of pages, and their titles";
    const node = allNodes(pages.snapshot()).find(({ data }) => documentIdOf(settings, data.key) === id);
    return node ? titleOf(node) : id;
  };
  return (
    <>
      <IconButton icon={LogOut} label="Log out" onClick={() => setUnsent(documents.status.snapshot().unsent)} />
      {unsent && (
        <Dialog title="Log out?" onClose={close}>
          <p className="hint">This removes the workspace from this browser{overruled.length > 0 && ", with your overruled edits"}.</p>
          {unsent.length > 0 ? <p className="problem" role="alert">The server does not have your latest edits of these:</p> : <p>The server has all your edits.</p>}
          <ul className="rows">{unsent.map((id) => <li key={id}>{nameOf(id)}</li>)}</ul>
          {problem}
          <div className="choices">
            <button className="outlined" onClick={close}>Stay</button>
            <button className={unsent.length > 0 ? "danger" : "primary"} disabled={isBusy} onClick={() => run(() => logOut(unsent))}>
              {unsent.length > 0 ? "Lose them and log out" : "Log out now"}
            </button>
          </div>
        </Dialog>
      )}
    </>
  );
}
