// Each edit writes one letter that no other edit writes, into a set or into a text. So letters count edits, and show who has which.
import { t } from "crdt-wasm";

export const DOCUMENT = { schema: { set: t.gSet(), text: t.text() }, documentId: "simulated" };

export const lettersOf = ({ set, text }) => new Set([...set, ...text]);

/** Those of these letters that a set lacks. */
export const lacking = (letters, set) => Array.from(letters).filter((letter) => !set.has(letter));

/** What simulated stores, ports and listeners throw. */
export class Injected extends Error {}
