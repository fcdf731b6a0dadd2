// Two pages must never have one address. No merge can promise that, so the relay decides in a commit.
import { CrdtError } from "crdt-wasm";

import type { WorkspaceDoc } from "./schema";
import { allNodes, titleOf } from "./tree";

const WAIT = { within: 10_000 };

export const addressOf = ({ root: { addresses } }: WorkspaceDoc, key: string) => addresses.keys().find((address) => addresses.get(address) === key);

/** Gives a page this address in place of its old one, or none. Throws an error for the user to read. */
export async function setAddress(workspace: WorkspaceDoc, key: string, address: string | undefined): Promise<void> {
  const { addresses, pages } = workspace.root;
  if (address !== undefined && !/^[a-z0-9-]{1,40}$/.test(address)) throw new Error("Use up to 40 small letters, digits and hyphens.");
  if (workspace.status.snapshot().server === "offline") {
    throw new Error("You are offline. Only the server can tell whether an address is free, so this needs a connection.");
  }
  try {
    await workspace.commit(() => {
      const owner = address && addresses.get(address);
      if (owner && owner !== key) {
        const page = allNodes(pages.snapshot()).find(({ data }) => data.key === owner);
        throw new Error(`/${address} is taken by ${page ? `“${titleOf(page)}”` : "another page"}. Choose another address.`);
      }
      const old = addressOf(workspace, key);
      if (old) addresses.delete(old);
      if (address) addresses.set(address, key);
    }, WAIT);
  } catch (error) {
    if (CrdtError.is(error) && error.code === "NOT_YET") throw new Error("The server did not answer. Nothing has changed: try again.");
    if (CrdtError.is(error) && error.code === "UNKNOWN") throw new Error("The server's answer is missing. If it has agreed, the change will show here.");
    throw error;
  }
}
