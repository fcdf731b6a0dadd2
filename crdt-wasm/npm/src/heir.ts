import type { Base } from "./fields/base.js";
import { BoundedCounter } from "./fields/counter.js";
import { GrowMap } from "./fields/map.js";
import { StructField } from "./fields/struct.js";
import { CrdtError } from "./errors.js";
import { soon, steady } from "./host.js";
import { hasKind } from "./schema.js";

/** A pass visits every bounded counter. The pause after it is so many times as long as the pass. */
const PAUSE = 100;

/**
 * Makes the function that a permanent replica calls after each sync. It moves the rights of former ids to the present one, because
 * others ask only the id that has them.
 */
export function heir(root: Base<unknown>): () => void {
  let dueMs = 0;
  return () =>
    soon(() => {
      const begunMs = steady();
      if (begunMs < dueMs) return;
      try {
        inheritAll(root);
      } catch (error) {
        // The document takes no edit now. The next sync tries again.
        if (!CrdtError.is(error)) throw error;
      }
      dueMs = begunMs + PAUSE * (steady() - begunMs);
    });
}

function inheritAll(at: Base<unknown>): void {
  if (!hasKind(at.type, ["boundedCounter"])) return;
  if (at instanceof BoundedCounter) at.inherit(0);
  if (at instanceof StructField) for (const name in at.type.fields) inheritAll(at.part(name));
  if (at instanceof GrowMap) for (const key of at.readKeys()) inheritAll(at.child(key));
}
