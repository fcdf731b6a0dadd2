// The attributes and marks of ProseMirror, as they are stored. Nothing here needs ProseMirror at run time.
import type { Mark, MarkType, Node, NodeType, Schema } from "prosemirror-model";
import type { Value } from "../../base/values.js";
import { type Attrs, equal, NONE } from "../../fields/rich/blocks.js";
import type { Dialect } from "../../fields/rich/draft.js";
import { isSafe, isSafeSpec } from "./safety.js";

/** `new` always opens a wrapper. `first` joins one of its type. `more` also joins one of another type with the same content. */
export type Wrapper = readonly [type: string, how: "new" | "first" | "more"];

const RESERVED = ["type", "path", "table", "span", "header", "here"];
const WRAPPERS_MAX = 100;
/** To store null would remove the attribute, and bring its default back. */
const NULL = [null];

export const keyOf = (name: string, prefix = ""): string => (prefix || (RESERVED.includes(name) ? "." : "")) + name;

/** The prefix of a wrapper's attributes. It counts from the inside, so indenting does not change it. */
export const prefixOf = (path: readonly Wrapper[], level: number): string =>
  `${path[level]![0]}^${path.slice(level + 1).filter(([type]) => type === path[level]![0]).length}.`;

export function pathOf({ path }: Attrs): Wrapper[] {
  return Array.isArray(path) ? path.slice(0, WRAPPERS_MAX).filter((step) => Array.isArray(step) && typeof step[0] === "string") : [];
}

export const paragraphOf = ({ nodes }: Schema): NodeType | undefined => (nodes.paragraph?.isTextblock ? nodes.paragraph : Object.values(nodes).find((type) => type.isTextblock));

/** Those that differ from their defaults. */
export function storedAttrs({ attrs, type }: Node | Mark, prefix = ""): Record<string, Value> {
  const stored: Record<string, Value> = {};
  for (const name in attrs) {
    if (!equal(attrs[name], type.spec.attrs?.[name]?.default)) stored[keyOf(name, prefix)] = JSON.parse(JSON.stringify(attrs[name]) ?? "null") ?? NULL;
  }
  return stored;
}

/** A node without content, or a mark. Attributes that are unsafe, or that the schema refuses, get their defaults. */
export function created<T extends NodeType | MarkType>(type: T, stored: Attrs, prefix = ""): ReturnType<T["create"]> | undefined {
  const attrs: Record<string, unknown> = {};
  for (const [name, { default: usual }] of Object.entries(type.spec.attrs ?? {})) {
    const key = keyOf(name, prefix);
    const value = Object.hasOwn(stored, key) ? stored[key] : undefined;
    // Schemas put such numbers into tags and styles unchecked.
    const fits = typeof usual !== "number" || typeof value === "number" || (typeof value === "string" && /^[\w.%-]*$/.test(value));
    if (equal(value, NULL)) attrs[name] = null;
    else if (value !== undefined && value !== null && fits && isSafe(name, value)) attrs[name] = value;
  }
  return (checked(type, attrs) ?? checked(type, {})) as ReturnType<T["create"]> | undefined;
}

function checked(type: NodeType | MarkType, attrs: Record<string, unknown>): Node | Mark | undefined {
  try {
    if (Object.keys(attrs).length === 0) return type.create(attrs);
    // Only this way runs the schema's `validate`.
    const made = type.schema["isBlock" in type ? "nodeFromJSON" : "markFromJSON"]({ type: type.name, attrs });
    return isSafeSpec(type.spec.toDOM?.(made as Node & Mark, true)) ? made : undefined;
  } catch {
    return undefined;
  }
}

const markTypeOf = (schema: Schema, key: string) => schema.marks[key] ?? schema.marks[key.split(":", 1)[0]!];

export function storedMarks(marks: readonly Mark[]): Attrs {
  if (marks.length === 0) return NONE;
  return Object.fromEntries(
    marks.map((mark) => {
      const [{ type }, attrs] = [mark, storedAttrs(mark)];
      // Marks that may overlap, such as comments, have a key each.
      const key = type.excludes(type) || !type.spec.attrs ? type.name : `${type.name}:${["string", "number"].includes(typeof mark.attrs.id) ? mark.attrs.id : JSON.stringify(attrs)}`;
      return [key, Object.keys(attrs).length > 0 ? attrs : true];
    }),
  );
}

/** Leaves out marks that are unknown or not allowed there, and unsafe links. */
export function shownMarks(marks: Attrs, schema: Schema, parent?: NodeType): readonly Mark[] {
  let set: readonly Mark[] = [];
  for (const [key, value] of Object.entries(marks)) {
    const type = markTypeOf(schema, key);
    if (type && value !== false && parent?.allowsMarkType(type) !== false && isSafe("href", (value as Attrs).href)) set = created(type, typeof value === "object" ? (value as Attrs) : NONE)?.addToSet(set) ?? set;
  }
  return set;
}

export function dialectOf(schema: Schema): Dialect {
  return { knows: (key) => markTypeOf(schema, key) !== undefined, expands: (key) => markTypeOf(schema, key)?.spec.inclusive !== false, hidesReturns: true };
}

/** Whether a schema has a place for an attribute of a block. */
export function knowsAttr({ nodes }: Schema, key: string): boolean {
  const [, wrapper, name = key] = /^(?:(.+)\^\d+)?\.(.+)$/s.exec(key) ?? [];
  const has = (type: NodeType | undefined) => Object.hasOwn(type?.spec.attrs ?? NONE, name);
  return key === "type" || key === "path" || (wrapper ? has(nodes[wrapper]) : Object.values(nodes).some((type) => type.isTextblock && has(type)));
}
