import { encodeValue, type Value } from "../base/values.js";

/** Beyond twice the size of its replica, a cache keeps so many answers. Only questions for absent keys can fill it. */
const SPARE_ANSWERS = 1024;

/**
 * Caches what the wasm has said about single keys of a replica, until that changes. A copy of all keys would cost their number
 * after each edit.
 */
export class Answers<A> {
  readonly #ask: (key: Value) => A;
  readonly #answersMax: number;
  readonly #byKey = new Map<Value, A>();

  /** For objects, which are compared by their content. */
  #byBytes: Map<Value, A> | undefined;

  constructor(size: number, ask: (key: Value) => A) {
    this.#ask = ask;
    this.#answersMax = 2 * size + SPARE_ANSWERS;
  }

  /** @throws `BAD_VALUE` or `TOO_LARGE` for what is no {@link Value}. The error calls it `what`. */
  get(key: Value, what: string): A {
    const isObject = typeof key === "object";
    const answers = isObject ? (this.#byBytes ??= new Map<Value, A>()) : this.#byKey;
    const name = isObject ? encodeValue(key, what).toBase64() : key;

    const known = answers.get(name);
    if (known !== undefined) return known;

    const answer = this.#ask(key);
    if (answers.size === this.#answersMax) answers.clear();
    answers.set(name, answer);
    return answer;
  }
}
