// One session for all tabs of a browser: its token lies in `localStorage`, as it would in a cookie.
import { CrdtError } from "crdt-wasm";

import type { Visit } from "./visit.ts";

/** A customer waits no longer for an edit that is on its way. */
const PATIENCE = { within: 5_000 };

/** The last order, and the token of the session. */
interface Kept {
  readonly number: number;
  readonly name: string;
  readonly token: string;
}

/** What a relay showed of the last order. `late`: the read was refused. */
export interface Sight {
  readonly number: number;
  readonly saw: "there" | "missing" | "late";
  readonly waitMs: number;
}

const load = ({ doc }: Visit) => JSON.parse(localStorage.getItem(doc.documentId) ?? "null") as Kept | null;
const save = ({ doc }: Visit, kept: Kept) => localStorage.setItem(doc.documentId, JSON.stringify(kept));

/** Places an order. Without `carry` a new session begins. */
export async function order(visit: Visit, carry: boolean): Promise<void> {
  const last = load(visit);
  const session = visit.doc.session(carry ? last?.token : undefined);
  const name = Math.random().toString(36).slice(2);
  const receipt = await session.edit(() => visit.doc.root.orders.add(name), PATIENCE);
  // The copy has no store. A token for an edit that dies with the copy would wait for ever.
  await receipt.acked(1, PATIENCE);
  save(visit, { number: (last?.number ?? 0) + 1, name, token: await session.token() });
}

/** Looks for the last order of any tab, if there is one. */
export async function look(visit: Visit, carry: boolean): Promise<Sight | undefined> {
  const last = load(visit);
  if (!last) return undefined;
  const session = visit.doc.session(carry ? last.token : undefined);
  const begun = performance.now();
  const sight = (saw: Sight["saw"]) => ({ number: last.number, saw, waitMs: performance.now() - begun });
  try {
    const { value, token } = await session.read("eventual", PATIENCE, () => visit.doc.root.orders.has(last.name));
    // Another tab may have ordered meanwhile.
    if (carry && load(visit)?.token === last.token) save(visit, { ...last, token });
    return sight(value ? "there" : "missing");
  } catch (error) {
    if (CrdtError.is(error) && error.code === "NOT_YET") return sight("late");
    throw error;
  }
}
