import { webSocket } from "crdt-wasm/connect";
import { type Documents, openDocuments } from "crdt-wasm/documents";
import { indexedDb } from "crdt-wasm/store";
import { signIn } from "crdt-wasm/versions";
import { createContext, use } from "react";

import { checkSent, watchOverruled } from "../overruled/edits";
import { localNames, readLocal, removeLocal, writeLocal } from "./local";

/** What settings.json holds; see the README. */
interface Settings {
  relay: string;
  workspace: string;
  token?: string;
  scenes?: string;
}

export interface Session {
  user: string;
  settings: Settings;
  documents: Documents;
}

export const storedUser = () => readLocal("user");
export const storeUser = (user: string) => writeLocal("user", user);
export const documentIdOf = ({ workspace }: Settings, key = "") => `${workspace}/${key}`;

export const SessionContext = createContext<Session | undefined>(undefined);
export const useSession = () => use(SessionContext)!;

/** Opens the user's documents. `onLogout` is called when any tab logs out, with a promise that the data is deleted. */
export async function startSession(user: string, onLogout: (deleted: Promise<unknown>) => void): Promise<Session> {
  const response = await fetch("settings.json");
  if (!response.ok) throw new Error(`settings.json: status ${response.status}`);
  const settings: Settings = await response.json();
  const documents = await openDocuments({
    store: indexedDb(),
    server: webSocket(settings.relay, { token: settings.token }),
    onOpen: (doc) => {
      signIn(doc, user);
      watchOverruled(doc);
    },
  });
  const stop = documents.status.subscribe(() => {
    if (documents.status.snapshot().state !== "loggedOut") return;
    stop();
    localNames().forEach(removeLocal);
    // Edits that another tab has made at the last moment are kept, and so is their user.
    onLogout(documents.logout().then(({ done }) => done || storeUser(user)));
  });
  addEventListener("beforeunload", (event) => {
    const { storage, server } = documents.status.snapshot();
    if (storage === "failed" && server !== "synced") event.preventDefault();
  });
  const session = { user, settings, documents };
  checkSent(session);
  return session;
}
