// Quill's formats, as they are stored. Those that TipTap has, too, get its names, so both can edit one text.
import type { Value } from "../../base/values.js";
import { type Attrs, type Block, type Inline, NONE, only, without } from "../../fields/rich/blocks.js";
import { pathOf, type Wrapper } from "../rich/attrs.js";
import { isHarmless, isSafeUrl, isSvg, makesTags } from "../rich/safety.js";

/** One step of a delta. */
export interface Op {
  insert?: string | Record<string, unknown> | undefined;
  retain?: number | Record<string, unknown> | undefined;
  delete?: number | undefined;
  attributes?: Record<string, unknown> | undefined;
}

const LISTS = new Map([["bulletList", "bullet"], ["orderedList", "ordered"], ["taskList", "unchecked"]]);
const CHECKED = "taskItem^0.checked";
/** The attributes that formats of lines are stored as. */
export const LINE_KEYS = ["type", "path", "level", "language", "textAlign", CHECKED];
/** Quill indents no deeper. */
const INDENT_MAX = 8;

const present = (attrs: Record<string, unknown>) => only(attrs as Attrs, (_, value) => value !== undefined && value !== null);
const isInert = (name: string, value: unknown) => isHarmless(value) && !makesTags(name, value);
/** Quill makes a URL of its `link`. What other formats do cannot be seen. */
const safe = (formats: Record<string, unknown>) => only(present(formats), (name, value) => (name === "link" ? isSafeUrl(value) : isInert(name, value)));
const isWithin = (value: unknown, most: number) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most;

export function storedLine({ header, blockquote, list, indent, align, "code-block": code, ...others }: Attrs): Attrs {
  const [type, item] = list === "bullet" || list === "ordered" ? [`${list}List`, "listItem"] : ["taskList", "taskItem"];
  const outer = Array.from({ length: Math.min(Number(indent ?? 0), INDENT_MAX) }, (): Wrapper[] => [[type, "more"], [item, "more"]]).flat();
  return present({
    ...others,
    type: header ? "heading" : code ? "codeBlock" : undefined,
    level: header,
    language: typeof code === "string" && code !== "plain" ? code : undefined,
    textAlign: align,
    path: list ? [...outer, [type, "first"], [item, "new"]] : blockquote ? [["blockquote", "first"]] : undefined,
    indent: list ? undefined : indent,
    [CHECKED]: list === "checked" || undefined,
  });
}

/** The wrappers of a line outside of its lists and quotes, as a next line in them has them. */
export function outerPath(attrs: Attrs): Wrapper[] {
  const path = pathOf(attrs);
  const end = path.findIndex(([name]) => LISTS.has(name) || name === "blockquote");
  return path.slice(0, end < 0 ? undefined : end).map(([name]) => [name, "more"]);
}

/** A line of Quill is at most one of a list item, a heading, code and a quote. */
export function shownLine(attrs: Attrs): Attrs {
  const [{ type, level, language, textAlign: align, indent }, path] = [attrs, pathOf(attrs)];
  const others = { ...without(attrs, ...LINE_KEYS, "header", "list", "blockquote", "code-block"), align };
  const lists = path.flatMap(([name]) => LISTS.get(name) ?? []);
  const list = lists.at(-1) === "unchecked" && attrs[CHECKED] ? "checked" : lists.at(-1);
  if (list) return safe({ ...others, list, indent: Math.min(lists.length - 1, INDENT_MAX) || undefined });
  const kind = type === "heading" ? { header: isWithin(level, 6) ? level : 1 } : type === "codeBlock" ? { "code-block": typeof language === "string" && /^[\w+#.-]+$/.test(language) ? language : "plain" } : undefined;
  return safe({ ...others, indent: isWithin(indent, INDENT_MAX) ? indent : undefined, ...(kind ?? { blockquote: path.some(([name]) => name === "blockquote") || undefined }) });
}

/** These formats of an embed are its attributes. */
const OF_EMBEDS = ["alt", "width", "height"];
const hasSource = (type: unknown) => type === "image" || type === "video";

export function storedInline(insert: string | Attrs, formats: Attrs): Inline {
  const marks = typeof formats.link === "string" ? { ...formats, link: { href: formats.link } } : formats;
  if (typeof insert === "string") return { text: insert.toWellFormed(), marks };
  const [type = "", value] = Object.entries(insert)[0] ?? [];
  const embed = present({ ...only(formats, (key) => OF_EMBEDS.includes(key)), type, [hasSource(type) ? "src" : "value"]: JSON.parse(JSON.stringify(value) ?? "null") });
  return { embed, marks: without(marks, ...OF_EMBEDS) };
}

export function shownMarks(marks: Attrs): Attrs {
  return marks === NONE ? NONE : safe({ ...marks, link: (marks.link as Attrs | undefined)?.href ?? marks.link });
}

export const readBack = (marks: Attrs): Attrs => storedInline("", shownMarks(marks)).marks;

/** Quill's `getSemanticHTML` escapes neither the source of a video nor a formula. */
function inert(type: unknown, value: Value | undefined): Value | undefined {
  if (!hasSource(type) && type !== "formula") return value;
  if (typeof value !== "string") return undefined;
  return type === "formula" ? value.replace(/<(?! )/g, "< ") : value.replace(/["<>]/g, (sign) => encodeURIComponent(sign));
}

export function shownEmbed(embed: Attrs): [type: string, value: Value, formats: Attrs] | undefined {
  const { type } = embed;
  const value = inert(type, hasSource(type) ? embed.src : embed.value);
  const fits = typeof type === "string" && value !== undefined && (hasSource(type) ? isSafeUrl(value) || (type === "image" && isSvg(value)) : isInert(type, value));
  return fits ? [type, value, only(embed, (key, own) => OF_EMBEDS.includes(key) && (typeof own === "string" || isInert(key, own)))] : undefined;
}

/** A whole delta of Quill or Yjs as plain data, for `assign` and `createSeed`. A last "\n" only ends its line. */
export function blocksOfDelta(ops: readonly Op[]): Block[] {
  const [blocks, content] = [[] as Block[], [] as Inline[]];
  for (const { insert = "", attributes } of ops) {
    const formats = present(attributes ?? NONE);
    for (const piece of typeof insert === "string" ? (insert.match(/\n|[^\n]+/g) ?? []) : [insert as Attrs]) {
      if (piece === "\n") blocks.push({ attrs: storedLine(formats), content: content.splice(0) });
      else content.push(storedInline(piece, formats));
    }
  }
  return content.length > 0 ? [...blocks, { attrs: NONE, content }] : blocks;
}
