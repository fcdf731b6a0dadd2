// Content for new documents. Its bytes name no document, so any document takes them.
import { type Bytes, utf8 } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import type { Base } from "../fields/base.js";
import { type Data, hasKind, type Schema } from "../fields/schema.js";
import { Spot } from "../fields/spot.js";
import type { Key } from "../fields/tree.js";
import type { WholeMap } from "../fields/wholemap.js";
import { answerOf, bytesOf, ok, seam } from "../ffi/wasm.js";
import { createDoc, type Doc, SEED_ZERO_BYTES, seeds } from "./doc.js";

/** A document remembers each writer for ever, so a larger map is one part. Maps inside a map divide this number among them. */
const KEYS_MAX = 64;

/** Each part of a seed has a writer of its own. So what two different seeds have in common counts once. */
interface Part {
  write(root: Base<unknown>): unknown;
  /** What is written into this part. */
  readonly inside: readonly Part[];
}

/**
 * Makes a seed: initial content that appears once, however many replicas add it. Pass it to {@link plantSeed}.
 *
 * Equal data gives equal bytes in one release of this package. To be safe across releases, make the bytes once and ship them.
 * @throws what `assign` throws.
 */
export function createSeed<const S extends Schema>(schema: S, data: Data<S>): Bytes {
  const seed = stateOf(schema, undefined, (doc) => {
    const parts = partsOf(Spot.of(doc.inside.core.root), data);
    const add = ({ write, inside }: Part, around?: Bytes) => {
      const state = written(schema, around, write);
      doc.merge(state);
      for (const part of inside) add(part, state);
    };
    for (const part of parts) add(part);
  });
  seeds.add(seed);
  return seed;
}

/** Fields of the root and keys of whole maps are parts. A key is apart from its value, so seeds share it even if their values differ. */
function partsOf(at: Spot, data: unknown, room = KEYS_MAX): Part[] {
  const { fields, whole } = at.type;
  const fieldIn = (root: Base<unknown>) => at.path.reduce((field: Base<unknown>, name) => field.child(name as Key), root);
  const assigning = (some: unknown): Part[] => [{ write: (root) => fieldIn(root).assign(some), inside: [] }];
  if (data === undefined) return assigning(data);
  if (fields && (at.path.length === 0 || hasKind(at.type, ["map"]))) {
    // `assign` knows what to do with unknown names, and with `undefined`.
    const isField = (name: Key, value: unknown) => Object.hasOwn(fields, name) && value !== undefined;
    return [...at.entries(data)].flatMap(([name, value]) => (isField(name, value) ? partsOf(at.below(name, fields[name]), value, room) : assigning({ [name]: value })));
  }
  const entries = whole ? at.entries(data) : undefined;
  if (!entries || entries.size > room) return assigning(data);
  return [...entries].filter(([, value]) => value !== undefined).map(([key, value]) => ({
    write: (root) => (fieldIn(root) as WholeMap<unknown, unknown, Key>).set(key),
    inside: partsOf(at.below(key), value, room / entries.size),
  }));
}

const seedWriter = (draft: Bytes): Uint8Array =>
  answerOf(seam.scope_of(utf8(draft.toHex()))).raw(16).slice().fill(0, 0, SEED_ZERO_BYTES);

/** @internal The writer is named after the bytes, not after the data: a release that writes the data differently must use other dots. */
export function written(schema: Schema, around: Bytes | undefined, write: Part["write"], writerOf = seedWriter): Bytes {
  const by = (writer: Uint8Array) => {
    const checked = stateOf(schema, around, (doc) => {
      const { machine, core } = doc.inside;
      machine.adopt(writer, 1);
      doc.edit(() => {
        // At time zero, so the bytes do not depend on the clock, and any other write wins.
        ok(seam.begin(machine.doc, 0, 0));
        write(core.root);
      });
    });
    return withoutName(checked);
  };
  return by(writerOf(by(new Uint8Array(16).fill(1))));
}

function stateOf(schema: Schema, initial: Bytes | undefined, fill: (doc: Doc<Schema>) => void): Bytes {
  const doc = createDoc({ schema });
  try {
    if (initial) doc.merge(initial);
    fill(doc);
    return doc.inside.deltas.take("encode", seam.encode_exact)[0];
  } finally {
    doc.dispose();
  }
}

/**
 * Adds a seed, unless the document has ever been edited, as far as this replica knows. So a changed template does not get into old
 * documents. Call it when you create a document, or after the first sync.
 * @returns whether it was added.
 */
export function plantSeed<S extends Schema>(doc: Doc<S>, seed: Uint8Array): boolean {
  if (!ArrayBuffer.isView(seed)) throw new CrdtError("BAD_BYTES", "a seed is the Uint8Array that createSeed makes of plain data");
  return Object.keys(doc.inspect().seen).length === 0 && doc.merge(seed).grew;
}

/** @internal The views of versions. Their deletions must still win when they are merged back. */
export const forks = new WeakSet<object>();

/**
 * Copies a document into bytes, to use as `initial` for a document with another `documentId`. Items keep their ids, and fields outside
 * the schema are copied, too. Hidden data is left out, as `erase` would remove it, and so are the fields that a migration has
 * replaced. With `hidden`, the copy is exact. By default, the copy of a view keeps the view's own deletions, and can be merged back.
 *
 * ```ts
 * const copy = await openDoc({ schema, store, documentId: newDocumentId(), initial: await copyOf(doc) });
 * ```
 */
export async function copyOf<S extends Schema>(doc: Doc<S>, options?: { hidden?: boolean } | number): Promise<Bytes> {
  // `docs.map(copyOf)` passes an index.
  const hidden = (options as { hidden?: boolean } | undefined)?.hidden;
  const shown = hidden === undefined && forks.has(doc) ? seam.encode_fork : seam.encode_shown;
  return doc.inside.deltas.takeStored("copyOf", hidden ? seam.encode_exact : shown);
}

/** @internal The canonical bytes of a state, without the name of its document and the checksum. @throws `BAD_BYTES` for damage. */
export function withoutName(encoded: Uint8Array): Bytes {
  return bytesOf(seam.bare_state(encoded)).slice();
}
