// Leaves out the very objects that data shares with its base, so that a small change of a large snapshot is a small call.
import { outlinesOf } from "../movable/data.js";
import { idsOfSnapshots } from "../order.js";
import { isPlainObject, type Spot } from "../spot.js";
import { Same } from "./write.js";

type Pair = readonly [base: unknown, next: unknown];

export function pruned(at: Spot, base: unknown, next: unknown): Pair {
  const { kind, json } = at.type;
  if (base === undefined || next === undefined || at.isTooDeep) return [base, next];
  if ((json || kind === "list") && Array.isArray(base) && Array.isArray(next)) return ofLists(base, next);
  if (json) return isPlainObject(base) && isPlainObject(next) ? (ofMaps(at, base, next).map(Object.fromEntries) as [unknown, unknown]) : [base, next];
  if (kind === "tree") return ofTrees(at, base, next);
  return ["struct", "map", "growMap", "lwwMap"].includes(kind) ? ofMaps(at, base, next) : [base, next];
}

function ofMaps(at: Spot, base: unknown, next: unknown): [Map<unknown, unknown>, Map<unknown, unknown>] {
  const [were, are, { fields, kind }] = [at.entries(base), at.entries(next), at.type];
  for (const [key, was] of were) {
    if (fields && !Object.hasOwn(fields, key)) continue;
    if (are.has(key) ? are.get(key) === was : fields) {
      were.delete(key);
      are.delete(key);
    } else if (are.has(key) && kind !== "lwwMap") {
      const pair = pruned(at.below(key, fields?.[key]), was, are.get(key));
      were.set(key, pair[0]);
      are.set(key, pair[1]);
    }
  }
  return [were, are];
}

/** Scalars and points have no identity: where they stand says more. */
function hasIdentity(item: unknown): boolean {
  return Array.isArray(item) ? hasIdentity(item[0]) : typeof item === "object" && item !== null;
}

function ofLists(base: readonly unknown[], next: readonly unknown[]): Pair {
  const ids = idsOfSnapshots.get(base);
  // Without ids, the items of the base are found by their content.
  if (base.length === 0 || ids?.length !== base.length) return [base, next];
  const [were, indexes] = [[...base], new Map<unknown, number>()];
  base.forEach((item, index) => hasIdentity(item) && indexes.set(item, indexes.has(item) ? -1 : index));
  const are = Array.from(next, (item) => {
    const index = indexes.get(item) ?? -1;
    return index >= 0 && indexes.delete(item) ? (were[index] = new Same(index)) : item;
  });
  idsOfSnapshots.set(were, ids);
  return [were, are];
}

function ofTrees(at: Spot, base: unknown, next: unknown): Pair {
  const [were, are] = [outlinesOf(at, base), outlinesOf(at, next)];
  const byId = new Map(are.tops.flatMap(([, rows]) => rows.map((row) => [row.id, row])));
  for (const was of were.tops.flatMap(([, rows]) => rows)) {
    const is = was.id === undefined ? undefined : byId.get(was.id);
    if (is && "data" in is && is.data !== was.data) [was.data, is.data] = pruned(is.at, was.data, is.data);
    // The data of a removed node tells whether somebody has edited it since.
    else if (is) {
      delete was.data;
      delete is.data;
    }
  }
  return [were, are];
}
