// Objects that cross into other code. Those of another realm, such as a frame or the sandbox of a test runner, have classes of their
// own, so `instanceof` does not know them.

/** Whether a value is of a built-in class, in any realm, and also behind a proxy. */
export function isBuiltIn(value: unknown, name: string): boolean {
  return Object.prototype.toString.call(value) === `[object ${name}]`;
}

export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || isBuiltIn(value, "Map");

export const isBuffer = (value: unknown): value is ArrayBuffer =>
  value instanceof ArrayBuffer || isBuiltIn(value, "ArrayBuffer");

export const isError = (value: unknown): value is Error => value instanceof Error || isBuiltIn(value, "Error");

/** What was thrown, for a message. */
export const messageOf = (cause: unknown): string => (isError(cause) ? cause.message : String(cause));

/**
 * Keeps the objects of a class out of reactive proxies, through which private fields cannot be read. Svelte and Solid wrap only
 * plain objects. Vue also wraps those of classes, unless they have a tag of their own.
 */
export function keepUnwrapped(prototype: object, tag: string): void {
  Object.defineProperty(prototype, Symbol.toStringTag, { value: tag });
}
