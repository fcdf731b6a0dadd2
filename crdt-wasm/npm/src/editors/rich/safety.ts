// Editors check links when a user types or pastes them. What peers write comes past those checks, so it is checked here.

/** These hold words for people, which may begin like a URL. */
const PROSE = ["alt", "title", "label", "caption", "text", "comment", "description"];
const SCRIPT = /^(?:(?:java|vb|live)script:|data:(?!(?:image\/(?:png|gif|jpe?g|webp|avif|bmp)|(?:audio|video)\/[a-z\d]+)[;,])[a-z]+\/[^,]*,)/i;
const MARKUP = /^(?:srcdoc|(?:inner|outer)html)$/i;

/** Whether a browser could run no part of the value of an attribute or mark. */
export function isSafe(key: string, value: unknown): boolean {
  if (MARKUP.test(key)) return false;
  // Browsers skip control characters in URLs.
  if (typeof value === "string") return PROSE.includes(key) || !SCRIPT.test(value.replace(/[^!-\uffff]/g, ""));
  if (typeof value !== "object" || value === null) return true;
  if (value instanceof Uint8Array || Object.hasOwn(value, "toString")) return false;
  if (!Array.isArray(value)) return Object.entries(value).every(([name, inner]) => isSafe(name, inner));
  // In an attribute of the page, an array becomes its items with commas.
  return value.every((inner) => isSafe(key, inner)) && isSafe(key, value.join());
}

/** The same for what a schema of ProseMirror makes of attributes: they may end up in the name of a tag, or in a handler. */
export function isSafeSpec(spec: unknown): boolean {
  if (!Array.isArray(spec)) return true;
  const [tag, ...parts] = spec as unknown[];
  if (typeof tag !== "string" || !/^(?:\S+ )?[a-z][\w.:-]*$/i.test(tag) || /(?:^|[ :])script$/i.test(tag)) return false;
  const isHarmless = ([name, value]: [string, unknown]) => value === null || value === undefined || (!/^on/i.test(name) && (name.startsWith("data-") || isSafe(name, value)));
  return parts.every((part) => (typeof part === "object" && part && !Array.isArray(part) && !("nodeType" in part) ? Object.entries(part).every(isHarmless) : isSafeSpec(part)));
}
