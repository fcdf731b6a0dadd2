// The attributes and marks of ProseMirror, as they are stored. Nothing here needs ProseMirror at run time.
import type { Mark, MarkType, Node, NodeType, Schema } from "prosemirror-model";
import type { Value } from "../../base/values.js";
import { type Attrs, equal, get, NONE, without } from "../../fields/rich/blocks.js";
import type { Dialect } from "../../fields/rich/draft.js";
import { IDS } from "../../fields/rich/lines.js";
import { asInertCaption, asTypedCaption, isHarmless, isSvg, makesTags, PROBE, rendersSafely, showsAsPicture, showsAsText, SVG_PROBE, withoutHandlers } from "./safety.js";

/** `new` always opens a wrapper. `first` joins one of its type. `more` also joins one of another type with the same content. */
export type Wrapper = readonly [type: string, how: "new" | "first" | "more"];

const RESERVED = ["type", "path", "table", "span", "header", "here"];
const WRAPPERS_MAX = 100;
/** To store null would remove the attribute, and bring its default back. */
const NULL = [null];
/** A record of the writer's defaults, for attributes that have no key of their own: those that are null, and those of the top node. */
export const DEFAULTS = "$defaults";

export const keyOf = (name: string, prefix = ""): string => (prefix || (RESERVED.includes(name) ? "." : "")) + name;

/** The prefix of a wrapper's attributes. It counts from the inside, so indenting does not change it. */
export const prefixOf = (path: readonly Wrapper[], level: number): string =>
  `${path[level]![0]}^${path.slice(level + 1).filter(([type]) => type === path[level]![0]).length}.`;

export function pathOf({ path }: Attrs): Wrapper[] {
  return Array.isArray(path) ? path.slice(0, WRAPPERS_MAX).filter((step) => Array.isArray(step) && typeof step[0] === "string").map(([name, how]) => [name, how === "new" || how === "more" ? how : "first"]) : [];
}

export function hashOf(value: unknown): number {
  let hash = 0;
  for (const char of JSON.stringify(value)) hash = Math.imul(hash ^ char.charCodeAt(0), 16_777_619);
  return (hash >>> 4) + 1;
}

/**
 * The id of each wrapper of a line. They follow a hash of its path, so they are void once another writer changes that. A wrapper without
 * an id is known by the line that starts it. A negative id says that this line has taken over the start.
 */
export function idsIn(attrs: Attrs): number[] {
  const ids = attrs[IDS];
  return Array.isArray(ids) && ids[0] === hashOf(pathOf(attrs)) ? ids.slice(1).map((id) => (typeof id === "number" ? id : 0)) : [];
}

export const paragraphOf = ({ nodes }: Schema): NodeType | undefined => (nodes.paragraph?.isTextblock ? nodes.paragraph : Object.values(nodes).find((type) => type.isTextblock));

/** Includes the defaults, as a reader may have other ones. Those that are null go to {@link DEFAULTS}, so programs find no value for them. */
export function storedAttrs({ attrs, type }: Node | Mark, prefix = ""): Record<string, Value> {
  const stored: Record<string, Value> = {};
  const nulls: Record<string, null> = {};
  for (const [name, value] of Object.entries(attrs)) {
    const isDefault = value === type.spec.attrs?.[name]?.default;
    if (isDefault && value === undefined) continue;
    if (isDefault && value === null && type !== type.schema.topNodeType) nulls[name] = null;
    else stored[keyOf(name, prefix)] = typeof value === "string" ? asTypedCaption(value) : (JSON.parse(JSON.stringify(value) ?? "null") ?? NULL);
  }
  if (Object.keys(nulls).length > 0) stored[prefix + DEFAULTS] = nulls;
  return stored;
}

/** With the marks of a node that is no character. */
export function storedMarkup(node: Node, prefix = ""): Record<string, Value> {
  const stored = storedAttrs(node, prefix);
  for (const [key, value] of Object.entries(storedMarks(node.marks))) stored[`${prefix}#${key}`] = value;
  return stored;
}

/** The opposite of {@link storedMarkup}: a node without content. */
export function shownMarkup(type: NodeType, stored: Attrs, prefix = ""): Node | undefined {
  const marks = Object.entries(stored).flatMap(([key, value]) => (key.startsWith(`${prefix}#`) ? [[key.slice(prefix.length + 1), value]] : []));
  const node = created(type, stored, prefix);
  return marks.length > 0 ? node?.mark(shownMarks(Object.fromEntries(marks), type.schema)) : node;
}

/** The types that have a node view, and those with a script in an attribute that stays because they have none. */
const [viewed, trusted] = [new WeakSet<object>(), new WeakSet<object>()];

/** Notes that these types have node views. @returns whether a node or mark that was made before may not be safe any more. */
export const noteViews = ({ nodes, marks }: Schema, views: object): boolean =>
  Object.keys(views).flatMap((name) => nodes[name] ?? marks[name] ?? []).filter((type) => viewed.add(type) && trusted.delete(type)).length > 0;

/** What `toDOM` makes of it can be judged, unless a node view takes its place. */
const trust = (type: object) => !viewed.has(type) && trusted.add(type);

/** A node without content, or a mark. Attributes that are unsafe, or that the schema refuses, get their defaults. A mark with a script goes. */
export function created<T extends NodeType | MarkType>(type: T, stored: Attrs, prefix = ""): ReturnType<T["create"]> | undefined {
  const attrs: Record<string, Value> = {};
  const defaults: Attrs = Object(get(stored, prefix + DEFAULTS));
  for (const [name, { default: usual }] of Object.entries(type.spec.attrs ?? {})) {
    const value = get(stored, keyOf(name, prefix)) ?? (Object.hasOwn(defaults, name) ? (defaults[name] ?? NULL) : null);
    // Schemas put such numbers into tags and styles unchecked.
    const fits = typeof usual !== "number" || typeof value === "number" || (typeof value === "string" && /^[\w.%/-]*$/.test(value));
    if (equal(value, NULL)) attrs[name] = null;
    else if (value !== null && fits) attrs[name] = value;
  }
  const doubtful = Object.keys(attrs).filter((name) => !isHarmless(attrs[name]) || (makesTags(name, attrs[name]) && !trust(type)));
  const harmless = { ...attrs, ...Object.fromEntries(doubtful.map((name) => [name, ""])) };
  for (const name of doubtful) {
    if (isSvg(attrs[name]) && isPicture(type, name, harmless)) continue;
    const caption = makesTags(name, attrs[name]) ? undefined : asInertCaption(attrs[name]);
    if (typeof attrs[name] === "string" && isText(type, name, harmless)) trusted.add(type);
    else if (caption && checked(type, { ...harmless, [name]: attrs[name] })) attrs[name] = caption;
    else if ("isBlock" in type) delete attrs[name];
    else return undefined;
  }
  let made = checked(type, attrs);
  for (const name in attrs) made ??= checked(type, without(attrs, name));
  return (made ?? checked(type, {})) as ReturnType<T["create"]> | undefined;
}

/** Whether an attribute only shows as text. What a node view does with it cannot be seen. */
function isText(type: NodeType | MarkType, name: string, others: Attrs): boolean {
  try {
    return !viewed.has(type) && showsAsText(specOf(type.create({ ...withoutHandlers(others), [name]: PROBE })));
  } catch {
    return false;
  }
}

/** Whether an attribute is the source of an image. Its node view is taken to show an image, too. */
function isPicture(type: NodeType | MarkType, name: string, others: Attrs): boolean {
  try {
    return showsAsPicture(specOf(type.create({ ...withoutHandlers(others), [name]: SVG_PROBE })));
  } catch {
    return false;
  }
}

function checked(type: NodeType | MarkType, attrs: Record<string, unknown>): Node | Mark | undefined {
  try {
    if (Object.keys(attrs).length === 0) return type.create(attrs);
    // Only this way runs the schema's `validate`.
    const made = type.schema["isBlock" in type ? "nodeFromJSON" : "markFromJSON"]({ type: type.name, attrs });
    return rendersSafely(attrs, (tried) => specOf(type.create(tried))) ? made : undefined;
  } catch {
    return undefined;
  }
}

/** A server has no `document` for a schema that makes elements. */
function specOf(made: Node | Mark): unknown {
  try {
    const filled = "isLeaf" in made && made.type.createAndFill(made.attrs);
    return made.type.spec.toDOM?.((filled || made) as Node & Mark, true);
  } catch (error) {
    if (error instanceof ReferenceError || !canDraw(made.type.schema)) return undefined;
    throw error;
  }
}

/** The schema of a Milkdown editor that was destroyed throws even for an empty paragraph. That says nothing about a value. */
function canDraw(schema: Schema): boolean {
  const type = paragraphOf(schema);
  try {
    if (type && !type.hasRequiredAttrs()) type.spec.toDOM?.(type.create());
    return true;
  } catch {
    return false;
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
    if (type && value !== false && parent?.allowsMarkType(type) !== false) set = created(type, typeof value === "object" ? (value as Attrs) : NONE)?.addToSet(set) ?? set;
  }
  return set;
}

export function dialectOf(schema: Schema): Dialect {
  return {
    knows: (key) => markTypeOf(schema, key) !== undefined,
    expands: (key) => markTypeOf(schema, key)?.spec.inclusive !== false,
    readBack: (marks) => storedMarks(shownMarks(marks, schema)),
    hidesReturns: true,
  };
}

/** Whether a schema has a place for an attribute of a block. */
export function knowsAttr(schema: Schema, key: string): boolean {
  const { nodes } = schema;
  const [, wrapper, name = key] = /^(?:(.+)\^\d+)?\.(.+)$/s.exec(key) ?? [];
  const has = (type: NodeType | undefined) => type !== undefined && (name[0] === "#" ? dialectOf(schema).knows(name.slice(1)) : name === DEFAULTS || Object.hasOwn(type.spec.attrs ?? NONE, name));
  return key === "type" || key === "path" || (wrapper ? has(nodes[wrapper]) : Object.values(nodes).some((type) => type.isTextblock && has(type)));
}
