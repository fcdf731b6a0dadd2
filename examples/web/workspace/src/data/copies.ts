// Keeps a copy of every page on this device. A closed document receives no edits, so each is opened in turn.
import { readLocal, writeLocal } from "./local";
import { type PageNode, pageSchema, type WorkspaceDoc } from "./schema";
import { documentIdOf, type Session } from "./session";
import { allNodes } from "./tree";

/** A page is fetched again after this time. A large workspace takes a second for each page that it has. */
const ageMaxMs = (pages: number) => 1_000 * Math.max(30, pages);
const pause = () => new Promise((resolve) => setTimeout(resolve, 250));

export const keysOf = (nodes: readonly PageNode[]) => nodes.flatMap(({ data }) => data.key ?? []);
export const hasCopy = (key: string) => readLocal(`copy ${key}`) !== null;
export const noteCopy = (key: string) => writeLocal(`copy ${key}`, "");

/** Returns the function that stops it. */
export function keepCopies({ documents, settings }: Session, workspace: WorkspaceDoc): () => void {
  /** When each page was last tried, since the server was last out of reach. */
  const tried = new Map<string, number>();
  let isStopped = false;

  const isOnline = () => !isStopped && ["syncing", "synced"].includes(workspace.status.snapshot().server);

  const copy = async (key: string) => {
    const page = await documents.open({ schema: pageSchema, documentId: documentIdOf(settings, key) });
    try {
      await page.whenSynced();
      await page.doc.edit(() => {}).stored;
      if (!isStopped && !hasCopy(key)) noteCopy(key);
    } finally {
      await page.close();
    }
  };

  const round = async () => {
    const keys = keysOf(allNodes(workspace.root.pages.snapshot()));
    const due = keys.filter((key) => Date.now() - (tried.get(key) ?? 0) > ageMaxMs(keys.length));
    for (const key of due.sort((one, other) => Number(hasCopy(one)) - Number(hasCopy(other)))) {
      // Only missing pages are in a hurry. The others leave the processor to the user.
      if (hasCopy(key)) await pause();
      if (!isOnline()) return;
      tried.set(key, Date.now());
      // The sidebar counts the pages that are missing, and a later round tries again.
      await copy(key).catch(() => {});
    }
  };

  const run = async () => {
    while (!isStopped && documents.status.snapshot().state === "open") {
      if (isOnline()) await round();
      await pause();
    }
  };

  const stop = workspace.status.subscribe(() => isOnline() || tried.clear());
  void run();
  return () => {
    isStopped = true;
    stop();
  };
}
