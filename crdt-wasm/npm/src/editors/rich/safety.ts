// Editors check links when a user types or pastes them. What peers write comes past those checks, so it is checked here.
import { type Attrs, equal, get, only } from "../../fields/rich/blocks.js";

const SCRIPT = /^(?:java|vb|live)script:/i;
/** Data other than raster images, audio and video. */
const OTHER_DATA = /^data:(?!(?:image\/(?:png|gif|jpe?g|webp|avif|bmp)|(?:audio|video)\/[a-z\d]+)[;,])[a-z]+\/[^,]*,/i;
/** Data of a type that browsers run, open as a document with scripts, or guess from its content. */
const ACTIVE_DATA = /^data:(?:(?:text|application)\/(?:x-)?(?:x?html|xml|xsl|css|pdf|wasm|unknown|shockwave|(?:java|ecma|live|j|vb)script)|[^,/]+\/[^,]*\+xml|multipart\/|message\/rfc822|unknown\/unknown|\*\/\*)/i;
const SVG_DATA = /^data:image\/svg\+xml[;,]/i;
/** The DOM's own names for what it parses as HTML. */
const MARKUP = /^(?:srcdoc|(?:inner|outer)html)$/i;

/** Whether no part of a value is the URL of a script. */
export const isSafeUrl = (value: unknown): boolean => allText(value, (text) => isNoneOf(text, SCRIPT, OTHER_DATA, ACTIVE_DATA));

/** Whether a value is the data of an SVG. That can run a script as a link or a frame, but not as the source of an `img`. */
export const isSvg = (value: unknown): boolean => typeof value === "string" && SVG_DATA.test(value);

/** Whether a value could do nothing as a URL, wherever it goes. */
export const isHarmless = (value: unknown): boolean => allText(value, (text) => isNoneOf(text, SCRIPT, ACTIVE_DATA) || isWords(text));

/**
 * A caption such as "JavaScript: async/await" is a valid script, too. With a word joiner before its colon, it looks the same and is
 * no URL of a script any more. Only text with a space behind the colon counts as a caption.
 */
export const asInertCaption = (value: unknown): string | undefined => (typeof value === "string" && /^[a-z]+:(?: |$)/i.test(value) ? value.replace(":", "\u2060:") : undefined);

/** Takes that joiner out again, so that it is never stored. */
export const asTypedCaption = (value: string): string => value.replace(/^((?:java|vb|live)script|data)\u2060(:(?: |$))/i, "$1$2");

/**
 * Whether code that copies a value to an element under its name would make tags of it. This is only for node views and Quill's
 * formats, which cannot be tried out. The value alone does not tell: the same string is a formula or a sample of code elsewhere.
 */
export const makesTags = (name: string, value: unknown): boolean =>
  MARKUP.test(name) ? !allText(value, (text) => !text.includes("<")) : typeof value === "object" && Object.entries(value ?? {}).some((entry) => makesTags(...entry));

/** Browsers skip control characters in a URL, and spaces around it and around its media type. A space inside of the scheme ends that. */
function isNoneOf(text: string, ...kinds: RegExp[]): boolean {
  if (/^data:image\/(?:png|jpeg);|^[a-z]+ /i.test(text)) return true;
  const url = text.replace(/[^!-\uffff]/g, "");
  return !kinds.some((kind) => kind.test(url));
}

function allText(value: unknown, passes: (text: string) => boolean): boolean {
  if (typeof value === "string") return passes(value);
  if (typeof value !== "object" || value === null) return true;
  if (value instanceof Uint8Array || Object.hasOwn(value, "toString")) return false;
  // In an attribute of the page, an array becomes its items with commas.
  return Object.values(value).every((inner) => allText(inner, passes)) && (!Array.isArray(value) || passes(value.join()));
}

/** Two words in a row are a syntax error, and then no part of a script runs. Keywords do not count, nor what follows a quote, a slash or a brace. */
const TWO_WORDS = /^\w+:[^"'`/\\<>#{]*?(?<![\p{L}\d])(?!(?:new|void|typeof|delete|throw|var|let|const|using|class|function|async|await|do|else|break|continue|in|instanceof|of|extends) )[\p{L}\d]+ +(?!(?:in|instanceof|of|extends|await)\b)[\p{L}\d]/u;
/** One word calls nothing. But a string that it yields would become the page. */
const ONE_WORD = /^\w+: (?!name\b)[\p{L}\d]+(?:\.(?!name|hash|href)[a-z\d]{2,4})?$/u;

/** A title or the name of a file, such as "JavaScript: first steps.pdf". Browsers decode and skip some characters before they run a URL. */
const isWords = (text: string) => !/%[\da-f]{2}|\p{Cc}/iu.test(text) && (TWO_WORDS.test(text) || ONE_WORD.test(text));

/** Stands for a value, to see where that would go. */
export const PROBE = "<probe>";
export const SVG_PROBE = `data:image/svg+xml,${PROBE}`;
/** The name of the part that is an SVG in the `src` of an `img`. No attribute can have this name. */
const PICTURE = "<img>";

interface Element {
  readonly nodeName: string;
  readonly nodeValue: string | null;
  readonly cloneNode: unknown;
  readonly attributes: Iterable<{ name: string; value: string }>;
  readonly childNodes: Iterable<Element>;
}

/** What the result of a `toDOM` puts into a page: attributes by name, tags under "<", and text under "". */
function partsOf(spec: unknown): [name: string, value: unknown][] {
  if (typeof spec !== "object" || !spec) return [["", spec]];
  if (Array.isArray(spec)) {
    const [tag, attrs] = spec;
    if (/^img$/i.test(tag) && isSvg(attrs?.src)) return [[PICTURE, attrs.src], ...partsOf([tag, { ...attrs, src: null }, ...spec.slice(2)])];
    return [["<", tag], ...spec.slice(1).flatMap(partsOf)];
  }
  const { nodeName, nodeValue, attributes = [], childNodes, cloneNode } = ((spec as { dom?: object }).dom ?? spec) as Element;
  if (typeof cloneNode !== "function") return Object.entries(spec).filter(([, value]) => value !== null && value !== undefined);
  return partsOf(nodeValue ?? [nodeName.replace("#", ""), Object.fromEntries(Array.from(attributes, ({ name, value }) => [name, value])), ...childNodes]);
}

const placesOfProbe = (spec: unknown) => partsOf(spec).flatMap(([name, value]) => (`${value}`.includes(PROBE) ? name : []));
const isForText = (place: string) => /^(?:|alt|title|download|aria-label|id|class)$/.test(place);

/** Whether the probe shows as text, and goes nowhere else. */
export function showsAsText(spec: unknown): boolean {
  const places = placesOfProbe(spec);
  return places.length > 0 && places.every(isForText);
}

/** BlockNote's image block makes its `img` only in a node view. Without a preview, it is exported as a link. */
function isPreviewOfBlockNote(spec: unknown): boolean {
  const parts = new Map(partsOf(spec));
  return parts.get("data-content-type") === "image" && parts.has("data-file-block") && parts.get("data-show-preview") !== "false";
}

/** Whether {@link SVG_PROBE} is the source of an `img`, and otherwise at most text. */
export function showsAsPicture(spec: unknown): boolean {
  const places = placesOfProbe(spec);
  const source = isPreviewOfBlockNote(spec) ? "data-url" : PICTURE;
  return places.includes(source) && places.every((place) => place === source || isForText(place));
}

/** The stored attributes that an editor does not show, and that could run a script. */
export const hiddenAttrs = (stored: Attrs, shown: Attrs): Attrs =>
  only(stored, (key, value) => !equal(value, get(shown, key)) && (!isSafeUrl(value) || makesTags(key, value)));

/** Whether a browser could run no part of what a `toDOM` makes of attributes: as a tag, a URL or a handler. */
export function rendersSafely(attrs: object, toDOM: (attrs: object) => unknown): boolean {
  const passes = (tried: object) =>
    partsOf(toDOM(tried)).every(([name, value]) => {
      if (name === "<") return typeof value === "string" && /^(?:\S+ )?[a-z][\w.:-]*$/i.test(value) && !/(?:^|[ :])script$/i.test(value);
      // Nothing tells a handler from an attribute such as `online`. But one word calls nothing.
      const isSafe = /^on/i.test(name) ? /^[\w-]*$/.test(`${value}`) : !(/^srcdoc$/i.test(name) && `${value}`.includes("<")) && (!/(?:^|[ :])(?:href|src|(?:form)?action|data|to|from|values)$/i.test(name) || isSafeUrl(value));
      // What comes out of any strings is the schema's own, such as `href: "javascript:void(0)"`.
      return isSafe || partsOf(toDOM(withStrings(attrs, () => "0"))).some((own) => equal(own, [name, value]));
    });
  const inert = withoutHandlers(attrs);
  return passes(inert) && (equal(inert, attrs) || passes(attrs));
}

/** A `toDOM` that parses HTML would run a handler before it can be judged. A script element shows the same, and does not run there. */
export const withoutHandlers = (attrs: object): object => withStrings(attrs, (text) => (text.includes("<") && /[\s/"']on[a-z]+\s*=/i.test(text) ? "<script></script>" : text));

function withStrings<T>(value: T, change: (text: string) => string): T {
  if (typeof value === "string") return change(value) as T;
  if (typeof value !== "object" || !value) return value;
  return (Array.isArray(value) ? value.map((item) => withStrings(item, change)) : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withStrings(item, change)]))) as T;
}
