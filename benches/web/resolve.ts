// `node --import resolve.ts` lets a benchmark import the package by its name, as it was last built.
import { registerHooks } from "node:module";

const PACKAGE = new URL("../../crdt-wasm/npm/package.json", import.meta.url).href;

registerHooks({
  resolve(name, context, next) {
    if (/^crdt-wasm(\/|$)/.test(name)) return next(name, { ...context, parentURL: PACKAGE });

    // ProseMirror refuses the nodes of a second copy, so the package gets the one that its peers use here.
    if (name.startsWith("prosemirror-")) return next(name, { ...context, parentURL: import.meta.url });

    return next(name, context);
  },
});
