// Reads the snapshots of all items of a list with one call for each field of the schema, and makes no objects for their places.
import type { Reader } from "../base/bytes.js";
import { readValue } from "../base/values.js";
import { answerOf, seam } from "../seam/wasm.js";
import type { Base } from "./base.js";
import type { AnyType, Kind } from "./schema.js";

/** Each makes a snapshot of what `read` answers. Containers are not here: they remember more than their snapshots. */
const CELLS: Partial<Record<Kind, (from: Reader, length: number) => unknown>> = {
  counter: (from) => from.i128(),
  ewFlag: (from) => from.byte() === 1,
  lwwRegister: (from) => (from.u32() === 0 ? undefined : readValue(from)),
  text: (from, length) => from.text(length),
};

/** Whether items of this type can be read so. A value that fails its check needs its place, for the notice. */
export function hasColumns({ kind, fields, check, json }: AnyType): boolean {
  if (kind === "struct" && fields) return !Object.hasOwn(fields, "__proto__") && Object.values(fields).every(hasColumns);
  return kind in CELLS && !check && !json;
}

/** Given a place in one of so many items, the snapshot of that place in each of them. */
export function readColumn(at: Base<unknown>, count: number): unknown[] {
  const cell = CELLS[at.type.kind];
  if (!cell) return readStructs(at, count);
  const from = at.reach((handle) => answerOf(seam.column(at.core.doc, handle)));
  const cells: unknown[] = [];
  while (!from.done) {
    const length = from.u32();
    const end = from.at + length;
    cells.push(cell(from, length));
    from.skip(end - from.at);
  }
  return cells;
}

function readStructs(at: Base<unknown>, count: number): unknown[] {
  const structs = Array.from({ length: count }, (): Record<string, unknown> => ({}));
  for (const name of Object.keys(at.type.fields ?? {})) {
    const cells = readColumn(at.child(name), count);
    structs.forEach((struct, index) => (struct[name] = cells[index]));
  }
  return structs.map(Object.freeze);
}
