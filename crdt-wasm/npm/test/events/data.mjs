// Helpers for plain data and snapshots.

const isContainer = (data) => Object(data) === data && !(data instanceof Uint8Array);
const isMap = (data) => !Array.isArray(data) && Symbol.iterator in data;

/** Equal data that shares no object with this. */
export function copy(data) {
  if (data instanceof Uint8Array) return data.slice();
  if (!isContainer(data) || typeof data === "function") return data;
  if (Array.isArray(data)) return data.map(copy);

  const copied = (entries) => [...entries].map(([key, value]) => [key, copy(value)]);
  return isMap(data) ? new Map(copied(data)) : Object.fromEntries(copied(Object.entries(data)));
}

/** Changes every object in a copy, as a caller may do once a call has returned. */
export function scribbleOn(data) {
  if (data instanceof Uint8Array) data.fill(0xee);
  if (!isContainer(data) || typeof data === "function") return;

  for (const part of isMap(data) ? data.values() : Object.values(data)) scribbleOn(part);
  if (Array.isArray(data)) data.unshift("scribbled");
  else if (isMap(data)) data.clear();
  else for (const key of ["scribbled", ...Object.keys(data)]) data[key] = "scribbled";
}

/** The paths of all parts of some JSON, with the place after the end of each array. */
export function pathsIn(json) {
  if (!isContainer(json)) return [];
  const entries = Array.isArray(json) ? [...json, null].entries() : Object.entries(json);
  return [...entries].flatMap(([name, part]) => [[name], ...pathsIn(part).map((path) => [name, ...path])]);
}

/** Whether a map in a snapshot of this shape has a key without a value. Only the field of a struct may be `undefined`. */
export function hasEmptyKey({ kind, item, fields }, data) {
  if (!isContainer(data)) return false;
  if (fields) return Object.entries(fields).some(([name, field]) => hasEmptyKey(field, data[name]));
  if (!item) return false;

  const parts = isMap(data) ? [...data.values()] : Object.values(data);
  if (kind === "tree") {
    const isInNode = (node) => hasEmptyKey(item, node.data) || node.children.some(isInNode);
    return parts.flat().some(isInNode);
  }
  return parts.some((part) => (part === undefined && !Array.isArray(data)) || hasEmptyKey(item, part));
}

/** The paths of the outermost objects in `is` that are also in the snapshot `was`, at the same key or in the same array. */
export function keptIn(was, is, path = [], kept = []) {
  if (!isContainer(was) || !isContainer(is)) return kept;
  if (was === is) {
    kept.push(path.join("."));
    return kept;
  }

  const earlierItems = new Set(Array.isArray(was) && Array.isArray(is) ? was : []);
  for (const [key, item] of isMap(is) ? is : Object.entries(is)) {
    const atKey = isMap(was) ? was.get(key) : was[key];
    keptIn(earlierItems.has(item) ? item : atKey, item, [...path, key], kept);
  }
  return kept;
}
