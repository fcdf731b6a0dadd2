import type { Value } from "./values.js";

/** The path from the root to a place in the document: names of fields, and keys of maps. */
export type Path = readonly Value[];

/**
 * Anything that you can read and subscribe to. The functions need no `this`, so you can pass them on as they are, for example to
 * `useSyncExternalStore`.
 */
export interface Field<V> {
  /** The path from the root. */
  readonly path: Path;
  /**
   * The current content as frozen plain data. You get the same object (`===`) until something in it changes, and the parts that
   * did not change stay the same objects. Fast if nothing changed; otherwise it takes time in proportion to what changed and to
   * the containers around it. A map with `{ large: true }` is a `ReadonlyMap` instead, and costs only what changed.
   */
  readonly snapshot: () => V;
  /**
   * Calls a function after each change of `snapshot`, from here or elsewhere, once for each batch.
   * @returns a function that removes the listener. Until you call it, the document stays in memory.
   */
  readonly subscribe: (listener: () => void) => () => void;
}

/**
 * Under this, fields have a function that gives what they held at the start, as `initial` said: what a server drew, and what a page
 * has to draw until React has taken over its HTML. Known by name, so the hooks also read fields of another copy of the package.
 */
export const START_SNAPSHOT: unique symbol = Symbol.for("crdt-wasm start snapshot") as never;
