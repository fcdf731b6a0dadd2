// Knows which archive a document has loaded, so that the wasm decodes one only if the store has another.
import type { Reader } from "../base/bytes.js";
import { answerOf, currentInstance, seam } from "../ffi/wasm.js";
import type { Core } from "../fields/core.js";
import { NO_BYTES } from "./source.js";

/** An archive in the wasm. It is lost when its document is opened anew. */
interface Loaded {
  readonly instance: number;
  readonly doc: number;
  /** Its bytes as a string, because the engine compares those faster than a loop could. */
  readonly text: string;
}

const archives = new WeakMap<Core, Loaded>();

function note(core: Core, text: string): string {
  archives.set(core, { instance: currentInstance(), doc: core.doc, text });
  return text;
}

function textOfLoaded(core: Core): string | undefined {
  const loaded = archives.get(core);
  return loaded?.doc === core.doc && loaded.instance === currentInstance() ? loaded.text : undefined;
}

/** @internal Loads an archive, unless it is loaded already. Returns it in Base64. */
export function load(core: Core, archive: Uint8Array): string {
  const text = archive.toBase64();
  if (textOfLoaded(core) === text) return text;
  archives.delete(core);
  answerOf(seam.archive_load(core.doc, archive));
  return note(core, text);
}

/** @internal A changed archive. */
export interface Changed {
  /** The archive before the change, in Base64. */
  readonly base: string;
  readonly archive: Uint8Array;
  /** What follows the archive in the answer. */
  readonly rest: Reader;
}

/** @internal Changes the loaded archive, or else an empty one. After a refusal, none is loaded. */
export function change(core: Core, call: (doc: number) => Uint8Array<ArrayBuffer>): Changed {
  const base = textOfLoaded(core) ?? load(core, NO_BYTES);
  archives.delete(core);
  const rest = answerOf(call(core.doc));
  const archive = rest.block();
  note(core, archive.toBase64());
  return { base, archive, rest };
}
