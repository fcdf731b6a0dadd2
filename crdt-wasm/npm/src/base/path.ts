import { CrdtError } from "./errors.js";
import type { Path } from "./field.js";

/** A key may be far longer than a message should be. */
const KEY_LENGTH_MAX = 60;

/** Any argument, for a message. Not every object can be turned into a string. */
export function brief(given: unknown): string {
  const text = typeof given === "object" && given !== null ? "an object" : String(given);
  return text.length > KEY_LENGTH_MAX ? `${text.slice(0, KEY_LENGTH_MAX)}…` : text;
}

/** A path as a program would write it: `cart["oat milk"].notes[2]`. */
export function spell(path: Path): string {
  const steps = path.map((step) => {
    if (typeof step !== "string") return `[${brief(step)}]`;
    const key = brief(step);
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
  });
  return steps.join("").replace(/^\./, "");
}

/** These errors are about what a call was given. The others are about the whole document. */
const OF_ARGUMENTS: readonly string[] = ["BAD_VALUE", "BAD_BYTES", "TOO_LARGE", "OUT_OF_RANGE"];

/** The same error, with the place in its message. */
export function placed(error: unknown, path: Path): unknown {
  return CrdtError.is(error) && OF_ARGUMENTS.includes(error.code) ? new CrdtError(error.code, `${spell(path)}: ${error.message}`) : error;
}
