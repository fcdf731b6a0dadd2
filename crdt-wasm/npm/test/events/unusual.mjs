// Dice that also throw unusual schemas, keys and values, large data, and data that is refused.
import { Dice, isJson, isList } from "./shapes.mjs";

/** A string or bytes of this length take more than 16 KiB. */
const LONG = 17_000;
const CHAIN_LINKS = ["list", "wholeList", "map", "wholeMap", "tree"];
/** No schema is deeper than the last of these. */
const CHAIN_LENGTHS = [6, 12, 20, 24];

const nested = (depth, inner) => (depth === 0 ? inner : nested(depth - 1, depth % 3 === 0 ? [inner] : { a: inner }));

/** Makers of values that are JSON, by the names under which they are counted. */
const JSON_VALUES = {
  null: () => null,
  boolean: (dice) => dice.oneIn(2),
  "minus zero": () => -0,
  number: (dice) => dice.of([-1, 0.1, -2.5, 2 ** 31, -(2 ** 31) - 1, 2 ** 53 - 1, 2 ** 60, 1e300, 5e-324]),
  string: (dice) => dice.of(["", "\0", "a\nb", "é".repeat(64), "w".repeat(700)]),
  long: (dice) => dice.word().padEnd(LONG, dice.of("xé")),
  "empty object": () => ({}),
  "empty array": () => [],
  object: (dice) => dice.of([{ z: dice.below(3), a: { b: [] } }, { a: undefined, b: 1 }, [[1, 2], [0.5]], [{}, null]]),
  deep: (dice) => nested(dice.between(5, 32), 1),
};

const VALUES = {
  ...JSON_VALUES,
  bigint: (dice) => dice.of([5n, 2n ** 53n + 1n, -(2n ** 63n), 2n ** 64n - 1n, 2n ** 70n]),
  bytes: (dice) => new Uint8Array(dice.of([0, 1, 3, 40, LONG])).fill(dice.below(256)),
  mixture: (dice) => ({ bytes: Uint8Array.of(dice.below(3)), big: [2n ** 60n] }),
};

/** Makers of what no register takes. */
const BAD_VALUES = [
  () => undefined,
  () => Symbol("no value"),
  () => Number.NaN,
  () => -Infinity,
  () => "half \ud800",
  () => new Date(0),
  () => 2n ** 200n,
  () => ({ fine: 1, inner: [0, Number.NaN] }),
  () => [1, undefined],
  () => nested(33, 1),
  () => "x".repeat(600_000),
  () => new Uint8Array(600_000),
];

/** The check of checked fields. Many values fail it. */
function isNoString(value) {
  return typeof value !== "string";
}

/** Some maps have fractions among their keys, beside integers. */
const numberKey = ({ hasFractions }, integer) => (hasFractions && integer % 2 === 0 ? integer + 0.5 : integer);

/** The key of the nth of many entries. The first few are among those that other calls use. */
export const nthKey = (shape, nth) => (shape.options.keys === "number" ? numberKey(shape, nth) : ("abcd"[nth] ?? `k${nth}`));

/** The data of a container that has these items. */
function holding(shape, items) {
  if (isList(shape)) return items;
  if (shape.kind === "tree") return { root: items.map((data) => ({ data })) };

  const entries = items.map((item, nth) => [nthKey(shape, nth), item]);
  return shape.options.keys === "number" ? new Map(entries) : Object.fromEntries(entries);
}

export class UnusualDice extends Dice {
  /** Called with the name of each unusual thing that is thrown. */
  onThrow = () => {};

  value() {
    return this.oneIn(4) ? this.#unusual(VALUES) : super.value();
  }

  jsonValue() {
    return this.oneIn(5) ? this.#unusual(JSON_VALUES) : super.value();
  }

  #unusual(makers) {
    const name = this.of(Object.keys(makers));
    this.onThrow(`value ${name}`);
    return makers[name](this);
  }

  element() {
    return this.oneIn(8) ? this.of([null, -0, "", {}, 2n ** 60n, Uint8Array.of(1), { b: 1, a: [2] }]) : super.element();
  }

  key(shape) {
    const isUsual = !this.oneIn(12);
    if (shape?.options.keys === "number") return numberKey(shape, this.of(isUsual ? [0, 1, 2, -7] : [-0, 2 ** 51]));
    return isUsual ? super.key(shape) : this.of(["", "10", "é😀", "__proto__", "k".repeat(130)]);
  }

  /** The content of a new text. */
  text() {
    if (!this.oneIn(40)) return this.words(4);
    this.onThrow("value long text");
    return this.word().padEnd(LONG, "long é\n");
  }

  badValue() {
    return this.of(BAD_VALUES)();
  }

  root() {
    const root = super.root();
    if (this.oneIn(6)) root.fields.chain = this.#chain(this.of(CHAIN_LENGTHS));
    return root;
  }

  /** Containers in one another, far deeper than other schemas go. The innermost one is marked. */
  #chain(length) {
    const kind = this.of(CHAIN_LINKS);
    if (length > 1) return { kind, options: {}, item: this.#chain(length - 1), isChain: true };
    return { kind, options: {}, item: this.shape(0, false), isDeepest: true };
  }

  shape(...given) {
    const shape = super.shape(...given);
    if (/Register|Set|lwwMap/.test(shape.kind) && this.oneIn(5)) shape.options.check = isNoString;
    if (shape.options.keys === "number") shape.hasFractions = this.oneIn(3);
    if (isJson(shape) && this.oneIn(5)) shape.options.idKey = "a";
    if (shape.fields && this.oneIn(5)) this.some(2, 6, (nth) => (shape.fields[`more${nth}`] = this.shape(0, false)));
    return shape;
  }

  data(shape, most) {
    if (shape.isChain) return holding(shape, [this.data(shape.item, 3)]);
    return shape.kind === "text" ? this.text() : super.data(shape, most);
  }

  /** Data with so many items, for a container or for JSON. */
  largeData(shape, count) {
    if (isJson(shape)) return { a: this.some(count, count, (nth) => ({ a: nth, b: this.json(1) })) };
    return holding(shape, this.some(count, count, () => this.data(shape.item, 1)));
  }

  /** Data in which one part, at any depth, is most likely refused. Parts that are fine lie around it. */
  badData(shape) {
    const { kind, item, fields } = shape;
    if (this.oneIn(8)) return this.of([7, "seven", [7], { unknown: 7 }, null]);

    if (fields) {
      const name = this.of(Object.keys(fields));
      return { ...this.data(shape, 1), [name]: this.badData(fields[name]) };
    }
    if (item) {
      const items = this.some(0, 2, () => this.data(item, 1));
      return holding(shape, items.toSpliced(this.below(3), 0, this.badData(item)));
    }
    if (isJson(shape)) return { a: this.json(1), b: [1, { c: this.of([5n, Uint8Array.of(1), this.badValue()]) }] };
    if (kind === "lwwMap") return { a: this.value(), b: this.badValue() };
    if (kind.endsWith("Set")) return [this.element(), this.badValue()];
    return kind === "mvRegister" ? [this.badValue()] : this.badValue();
  }
}
