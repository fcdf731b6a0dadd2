import type { EditorState, Plugin, Transaction } from "prosemirror-state";

import { adopt, isAdopted } from "./step.js";

/** Marks a transaction that no filter may refuse. */
export const UNFILTERED = "crdt-wasm/unfiltered";

const wrappers = new WeakSet<object>();

/**
 * Makes the filters of these plugins let marked transactions pass. ProseMirror has no switch for that, and to set the
 * state of the view directly would go past the `dispatchTransaction` of the application.
 */
export function passFilters(plugins: readonly Plugin[]): void {
  for (const { spec } of plugins) {
    const filter = spec.filterTransaction;
    if (!filter || wrappers.has(filter)) continue;
    const wrapper = function (this: Plugin, tr: Transaction, state: EditorState): boolean {
      if (tr.getMeta(UNFILTERED)) return true;
      const passes = filter.call(this, tr, state);
      // A filter may add steps, as TipTap's does to shorten a paste.
      if (isAdopted(tr)) adopt(tr);
      return passes;
    };
    wrappers.add(wrapper);
    Reflect.set(spec, "filterTransaction", wrapper);
  }
}
