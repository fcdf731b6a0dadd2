// Other plugins judge what is done in this editor, and not what others did. ProseMirror has no switch for that, and to
// set the state of the view directly would go past the `dispatchTransaction` of the application. So their hooks are wrapped.
import type { Plugin, PluginSpec, Transaction } from "prosemirror-state";

import { adopt, isAdopted } from "./step.js";

type Hooks = Required<PluginSpec<unknown>>;

/** Marks a transaction that no plugin may refuse or cut short. */
export const UNFILTERED = "crdt-wasm/unfiltered";

const wrapped = new WeakSet<object>();

/** Makes these plugins let marked transactions pass. */
export function passFilters(plugins: readonly Plugin[]): void {
  for (const { spec } of plugins) {
    if (wrapped.has(spec)) continue;
    wrapped.add(spec);
    if (spec.filterTransaction) Reflect.set(spec, "filterTransaction", passing(spec.filterTransaction));
    if (spec.appendTransaction) Reflect.set(spec, "appendTransaction", sparing(spec.appendTransaction));
  }
}

function passing(filter: Hooks["filterTransaction"]): Hooks["filterTransaction"] {
  return function (this: Plugin, tr, state) {
    if (tr.getMeta(UNFILTERED)) return true;
    const passes = filter.call(this, tr, state);
    // A filter may add steps, as TipTap's does to shorten a paste.
    if (isAdopted(tr)) adopt(tr);
    return passes;
  };
}

/** TipTap's length limit trims the first content. It would cut the text for everybody, whenever an editor opens. */
function sparing(append: Hooks["appendTransaction"]): Hooks["appendTransaction"] {
  return function (this: Plugin, transactions, before, after) {
    const answer = append.call(this, transactions, before, after);
    const root: Transaction | undefined = transactions[0]?.getMeta("appendedTransaction") ?? transactions[0];
    return answer && root?.getMeta(UNFILTERED) && adopt(answer).flat().some((step) => step.delete) ? null : answer;
  };
}
