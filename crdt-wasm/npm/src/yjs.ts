/** Imports the content of Yjs documents. */
import * as Y from "yjs";

import type { Bytes } from "./base/bytes.js";
import { CrdtError } from "./base/errors.js";
import { isMap } from "./base/foreign.js";
import type { Path } from "./base/field.js";
import { spell } from "./base/path.js";
import { createSeed } from "./document/seed.js";
import { blocksOfDelta } from "./editors/quill/formats.js";
import { blocksOfXml, type EditorSchema } from "./editors/rich/xml.js";
import type { AnyType, Data, Schema } from "./fields/schema.js";

declare const console: { warn(message: string): void };

/** Options of {@link fromYjs} and {@link readYjs}. */
export interface YjsOptions {
  /** The names of shared types at the root to leave out. */
  omit?: readonly string[];
  /** Takes formatted text as plain text, instead of refusing it. */
  dropFormats?: boolean;
  /** The schema of ProseMirror or TipTap that wrote the XML. With it, XML becomes the blocks of a rich text. */
  editorSchema?: EditorSchema;
  /**
   * Is told once of each kind of XML that the `editorSchema` does not allow: marks that exclude each other, misplaced nodes, and unknown
   * names. All text is kept. Throw here to refuse the import. By default, it is a warning in the console.
   */
  onRepair?: (repair: { path: Path; what: string }) => void;
  /** Whether the `Y.Text` at a path becomes the blocks of a rich text. Use it where no schema says so, as with {@link readYjs}. */
  isRich?: (path: Path) => boolean;
}

/**
 * Makes a seed of the content of a `Y.Doc`; see `createSeed`. Each shared type at the root goes into the field of its name. Imports of
 * equal content count once, so stop all Yjs writers first. History is not imported.
 *
 * A rich text takes a `Y.Text` with the formats of Quill, or XML with the option `editorSchema`.
 * @throws `BAD_VALUE` with the path of content that the schema has no place for, and what {@link readYjs} throws.
 */
export function fromYjs<const S extends Schema>(schema: S, ydoc: Y.Doc, options: YjsOptions = {}): Bytes {
  return createSeed(schema, read(ydoc, options, schema) as Data<S>);
}

/**
 * The content of a `Y.Doc` as plain data, to reshape before `createSeed`. Empty types at the root are left out.
 * @throws `BAD_VALUE` with the path of what would be lost: XML, formats, embeds and subdocuments. Also if updates are missing.
 */
export function readYjs(ydoc: Y.Doc, options: YjsOptions = {}): Record<string, unknown> {
  return read(ydoc, options, {});
}

function read(ydoc: Y.Doc, options: YjsOptions, schema: Schema): Record<string, unknown> {
  // Not `instanceof`: an application may have loaded Yjs twice.
  if (!isMap(ydoc?.share)) throw new CrdtError("BAD_VALUE", "expected a Y.Doc: load stored updates into one with Y.applyUpdate");
  if (!Array.isArray(options.omit ?? [])) throw new CrdtError("BAD_VALUE", "omit must be an array of names");
  if (ydoc.store.pendingStructs || ydoc.store.pendingDs) throw new CrdtError("BAD_VALUE", "the Y.Doc waits for updates: sync it first");
  // Asking for a type at the root fixes its class, so a copy is asked.
  const copy = new Y.Doc();
  try {
    Y.applyUpdate(copy, Y.encodeStateAsUpdate(ydoc));
    const roots = [...copy.share.keys()].filter((name) => !options.omit?.includes(name)).map((name) => [name, rootOf(copy, name, options)] as const);
    return Object.fromEntries(roots.filter(([, root]) => root).map(([name, root]) => [name, plain(root, [name], options, schema[name])]));
  } finally {
    copy.destroy();
  }
}

/** Updates do not say of which class a type at the root is. Its content does. */
function rootOf(ydoc: Y.Doc, name: string, { editorSchema }: YjsOptions): unknown {
  const root = ydoc.get(name);
  const items = Y.getTypeChildren(root).filter(({ deleted }) => !deleted);
  const hasKeys = Object.keys(Y.typeMapGetAllSnapshot(root, Y.snapshot(ydoc))).length > 0;
  if (items.length === 0) return hasKeys ? ydoc.getMap(name) : undefined;
  if (hasKeys) throw refusal([name], "attributes");
  if (editorSchema && items.every(({ content }) => content.getContent()[0] instanceof Y.XmlElement || content.getContent()[0] instanceof Y.XmlText)) return ydoc.getXmlFragment(name);
  const isText = items.some(({ content }) => [Y.ContentString, Y.ContentFormat, Y.ContentEmbed].some((kind) => content instanceof kind));
  return isText ? ydoc.getText(name) : ydoc.getArray(name);
}

function plain(value: unknown, path: Path, options: YjsOptions, type: AnyType | undefined): unknown {
  if (value instanceof Y.XmlFragment && options.editorSchema) {
    const repairs = new Set<string>();
    const blocks = blocksOfXml(value, options.editorSchema, (what) => repairs.add(what));
    const { onRepair = ({ what }) => console.warn(`${spell(path)}: the import has repaired ${what}`) } = options;
    for (const what of repairs) onRepair({ path, what });
    return blocks;
  }
  if ([Y.XmlFragment, Y.XmlText, Y.XmlHook].some((kind) => value instanceof kind)) throw refusal(path, options.editorSchema ? "XML that no editor wrote" : "XML without the option editorSchema");
  if (value instanceof Y.Doc) throw refusal(path, "a subdocument");
  if (value instanceof Y.Array) return value.map((item, index) => plain(item, [...path, index], options, type?.item));
  if (value instanceof Y.Map) return Object.fromEntries(Array.from(value, ([key, item]) => [key, plain(item, [...path, key], options, type?.fields?.[key] ?? type?.item)]));
  if (!(value instanceof Y.Text)) return value;
  if (Object.keys(value.getAttributes()).length > 0) throw refusal(path, "attributes");
  if (type?.kind === "richText" || options.isRich?.(path)) {
    const delta: { insert: string }[] = value.toDelta();
    if (delta.some(({ insert }) => (insert as unknown) instanceof Y.AbstractType)) throw refusal(path, "a shared type inside of a text");
    const isLost = (insert: unknown) => typeof insert !== "string" && Object.keys(insert as object).length !== 1;
    if (delta.some(({ insert }) => isLost(insert))) throw refusal(path, "an embed that is not of Quill's form, { type: value }");
    return blocksOfDelta(delta);
  }
  for (const { insert, attributes } of value.toDelta()) {
    if (typeof insert !== "string") throw refusal(path, "an embed");
    if (attributes && !options.dropFormats) throw refusal(path, "formatted text as plain text: use t.richText(), or the option isRich or dropFormats");
  }
  return value.toJSON();
}

const refusal = (path: Path, what: string) => new CrdtError("BAD_VALUE", `${spell(path)}: cannot import ${what}`);
