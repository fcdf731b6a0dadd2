import type { DocumentsStatus } from "crdt-wasm/documents";
import { useField, useStatus } from "crdt-wasm/react";

import type { WorkspaceDoc } from "../data/schema";
import { useSession } from "../data/session";

/** Where the user's edits are, and the offline switch. */
export function Connection({ workspace }: { workspace: WorkspaceDoc }) {
  const { documents } = useSession();
  const status = useStatus(documents);
  const isReached = useField(workspace.status, ({ server }) => server === "synced");
  // Pages that are being copied in the background say nothing about the user's edits.
  const isOnlyCopying = isReached && status.unsent.length === 0 && ["connecting", "syncing"].includes(status.server);
  const [tone, words] = describe(isOnlyCopying ? { ...status, server: "synced" } : status);
  return (
    <>
      {/* Screen readers need not hear of each keystroke that is saved. */}
      <output className="status" data-tone={tone} aria-live={tone === "good" || tone === "busy" ? "off" : "polite"}>{words}</output>
      <button role="switch" aria-checked={!status.paused} onClick={() => (status.paused ? documents.resume() : documents.pause())}>Online</button>
    </>
  );
}

function describe({ server, storage, paused, unsent }: DocumentsStatus): [tone: "good" | "busy" | "away" | "bad", words: string] {
  if (storage === "failed") return ["bad", "This device cannot save. Keep this tab open"];
  if (server === "synced") return ["good", "Saved on the server"];
  if (server === "syncing") return ["busy", "Syncing…"];
  if (storage === "saving") return ["busy", "Saving on this device…"];
  const count = unsent.length === 1 ? "1 document" : `${unsent.length} documents`;
  const rest = unsent.length === 0 ? "nothing unsent" : `${count} saved here, unsent`;
  if (server === "refused") return ["bad", `Refused by the server · ${rest}`];
  if (server === "connecting") return ["busy", `Connecting · ${rest}`];
  return ["away", `${paused ? "Offline" : "No server"} · ${rest}`];
}
