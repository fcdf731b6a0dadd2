import { useDocument, useField } from "crdt-wasm/react";
import { Menu, X } from "lucide-react";
import { useEffect, useState } from "react";

import { keepCopies } from "./data/copies";
import { type WorkspaceDoc, workspaceSchema } from "./data/schema";
import { useSession } from "./data/session";
import { STARTER_WORKSPACE, useStarter } from "./data/starter";
import { allNodes } from "./data/tree";
import { Overruled } from "./overruled/Overruled";
import { Page } from "./page/Page";
import { linkTo, useRoute } from "./route";
import { Connection } from "./shell/Connection";
import { Sidebar } from "./shell/Sidebar";
import { BinnedUnseen } from "./trees/BinnedUnseen";
import { IconButton } from "./ui/IconButton";
import { Pending } from "./ui/Pending";
import "./shell/shell.css";

export function Workspace() {
  const { documents, settings } = useSession();
  const { doc, error } = useDocument(documents, { schema: workspaceSchema, documentId: settings.workspace });
  return doc ? <Shell workspace={doc} /> : <Pending error={error} />;
}

function Shell({ workspace }: { workspace: WorkspaceDoc }) {
  const isWaiting = useStarter(workspace, workspaceSchema, STARTER_WORKSPACE);
  const { pages, addresses } = useField(workspace);
  const { key, isByKey, isHome } = useRoute(addresses);
  const node = key === undefined ? undefined : allNodes(pages).find(({ data }) => data.key === key);
  const [showsPages, setShowsPages] = useState(false);
  const session = useSession();
  useEffect(() => keepCopies(session, workspace), [session, workspace]);

  // An address may pass to another page while this one is being edited.
  const target = isHome ? pages.root[0]?.data.key : key;
  useEffect(() => {
    if (target && !isByKey) location.replace(linkTo(target));
  }, [target, isByKey]);

  const missing = isHome ? "There are no pages yet. Create one in the list of pages." : "This device knows of no page at this address.";
  return (
    <div className="shell" data-shows-pages={showsPages}>
      <header className="top">
        <IconButton icon={showsPages ? X : Menu} label="List of pages" aria-expanded={showsPages} onClick={() => setShowsPages(!showsPages)} />
        <span className="where">{node?.data.title}</span>
        <Connection workspace={workspace} />
      </header>
      <Sidebar pages={workspace.root.pages} current={node?.id} onLeave={() => setShowsPages(false)} />
      <Overruled pages={workspace.root.pages} />
      <main>
        <BinnedUnseen tree={workspace.root.pages} onRestore={(id) => workspace.root.pages.restore(id)} />
        {node ? <Page key={key} workspace={workspace} node={node} /> : <p className="blank">{isWaiting ? "Loading…" : missing}</p>}
      </main>
    </div>
  );
}
