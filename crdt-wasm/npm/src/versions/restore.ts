// Two ways to make a document look like a version. Each returns the places that it has left alone.
import type { Path } from "../base/field.js";
import { readChanges } from "../fields/changes.js";
import type { Core } from "../fields/core.js";
import type { AnyType, Kind } from "../fields/schema.js";
import { answerOf, seam } from "../ffi/wasm.js";
import type { Source } from "./source.js";

/** @internal Puts the entries back. That needs all edits of the version. */
export function restoreEntries(core: Core, { id, state }: Source, origin: unknown): Path[] {
  core.admit(core.root);
  const from = answerOf(seam.restore(core.doc, state, id));
  // What the schema does not name has only the handle of the root.
  const places = readChanges(from).filter(({ handle }) => handle !== 0);
  core.undone(from, origin);
  return places.map(({ handle, steps }) => [...(core.nodes.get(handle)?.path ?? []), ...steps.map(({ value }) => value)] as Path);
}

const ONLY_GROWING: readonly Kind[] = ["gCounter", "pnCounter", "boundedCounter", "gSet", "growMap"];

/** @internal Writes what differs from a snapshot. */
export function restoreValues(core: Core, snapshot: unknown): Path[] {
  const skipped: Path[] = [];
  const restorable = ({ fields }: AnyType, old: unknown, path: Path): unknown => {
    if (!fields) return old;
    const parts: [string, unknown][] = [];
    for (const [name, type] of Object.entries(fields)) {
      if (type.red || ONLY_GROWING.includes(type.kind)) skipped.push([...path, name]);
      else parts.push([name, restorable(type, (old as Record<string, unknown>)[name], [...path, name])]);
    }
    return Object.fromEntries(parts);
  };
  core.root.assign(restorable(core.root.type, snapshot, []) as never);
  return skipped;
}
