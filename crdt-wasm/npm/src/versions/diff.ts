// Turns the wasm's report on two versions into the changes that listeners would get.
import { createDoc, type Doc } from "../document/doc.js";
import { answerOf, seam } from "../ffi/wasm.js";
import type { Change } from "../fields/change.js";
import { readChanges } from "../fields/changes.js";
import { batchOf, followParts } from "../fields/parts.js";
import type { Schema } from "../fields/schema.js";
import { StructField } from "../fields/struct.js";
import { Telling } from "../fields/telling.js";
import type { Source } from "./source.js";

/**
 * @internal Keys of maps and JSON are told by reading a document before and after its changes. A scratch document serves
 * for that, with only an excerpt of each version. Its own report would have the indexes of the excerpts, and is not used.
 */
export function changesBetween<S extends Schema>(doc: Doc<S>, from: Source, to: Source): readonly Change[] {
  const scratch = createDoc({ schema: doc.inside.definition.schema as S });
  try {
    const { core } = scratch.inside;
    const answer = answerOf(seam.archive_diff(doc.inside.core.doc, from.state, to.state, from.id, to.id, core.doc));
    const before = answer.block();
    const after = answer.block();
    const report = readChanges(answer);

    // The structs have to notice data of another kind under their names.
    const show = (excerpt: Uint8Array) => {
      scratch.merge(excerpt);
      const structs = new Set<StructField>();
      followParts(core, report, (at) => void (at instanceof StructField && structs.add(at)), false);
      for (const struct of structs) struct.survey();
    };

    show(before);
    const telling = new Telling(core);
    show(after);
    return batchOf(telling.tell([report], false), undefined, false).changes;
  } finally {
    scratch.dispose();
  }
}
