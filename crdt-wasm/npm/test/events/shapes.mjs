// Random schemas, and plain data for them. A shape is `{ kind, options, item?, fields? }`, where `kind` is a name in `t`.
import { chance, SEED } from "../chance.mjs";

const LEAVES = ["lwwRegister", "lwwRegister", "mvRegister", "counter", "ewFlag", "orSet", "lwwMap", "text", "text", "richText", "json", "wholeJson"];
const CONTAINERS = ["struct", "list", "wholeList", "map", "wholeMap", "tree"];
/** These cannot be in anything that removes them. */
const FIXED = ["gCounter", "pnCounter", "boundedCounter", "dwFlag", "gSet", "rwSet"];
export const KINDS = [...new Set([...LEAVES, ...CONTAINERS, ...FIXED, "growMap"])];

const WORDS = ["a", "be", "sea ", "dé", " elk", "fox ", "😀", "go on "];

export const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value, key)]));
export const isAny = () => true;
export const isText = ({ kind }) => kind === "text" || kind === "richText";
export const isList = ({ kind }) => kind === "list" || kind === "wholeList";
export const isJson = ({ kind }) => kind === "json" || kind === "wholeJson";
export const contains = (shape, fits) => fits(shape) || (shape.item ? [shape.item] : Object.values(shape.fields ?? {})).some((inner) => contains(inner, fits));

export function typeOf(t, { kind, options, item, fields }) {
  if (fields) return t.struct(mapValues(fields, (field) => typeOf(t, field)), options);
  return item ? t[kind](typeOf(t, item), options) : t[kind](options);
}

/** A shape in one line. */
export function spell({ kind, options, item, fields }) {
  const inner = fields ? `{${Object.entries(fields).map(([name, field]) => `${name}: ${spell(field)}`).join(", ")}}` : item && spell(item);
  const parts = [inner, ...Object.entries(options).map(([name, value]) => `${name}=${value.name ?? value}`)].filter(Boolean);
  return parts.length > 0 ? `${kind}(${parts.join(", ")})` : kind;
}

/** Stops the clock, and returns the dice that ids are now drawn from. So a seed gives the same ids and times again. */
export function mockNoise(mock) {
  const noise = new Dice();
  mock.method(Date, "now", () => 1_700_000_000_000);
  mock.method(crypto, "getRandomValues", (bytes) => Object.assign(bytes, bytes.map(() => noise.below(256))));
  return noise;
}

export class Dice {
  /** Begins the numbers of a seed. They do not follow the variable SEED, as the floors depend on them. */
  reset(seed) {
    this.below = chance(seed - Math.imul(SEED, 0x9e3779b1));
    return this;
  }

  oneIn = (count) => this.below(count) === 0;
  between = (least, most) => least + this.below(most - least + 1);
  of = (items) => items[this.below(items.length)];
  some = (least, most, make) => Array.from({ length: this.between(least, most) }, (_, nth) => make(nth));
  shuffled = (items) => items.reduce((all, item) => all.toSpliced(this.below(all.length + 1), 0, item), []);
  word = () => this.of(WORDS);
  words = (most) => this.some(0, most, this.word).join("");
  marks = () => this.of([{}, {}, { bold: true }, { link: "u" }]);

  key(shape) {
    return this.of(shape?.options.keys === "number" ? [0, 1, 2.5, -7] : "abcd");
  }

  /** An element of a set. There are few, so that they meet. */
  element() {
    return this.of(["x", "y", "z", 1, 2, [1]]);
  }

  value() {
    if (this.oneIn(8)) return this.of([null, true, 0.5, { p: [1, "q"] }]);
    return this.oneIn(2) ? this.below(50) : this.word();
  }

  /** A value that JSON can hold. */
  jsonValue() {
    return this.value();
  }

  /** The root. Its first field is a list, and `points` has registers in items, to drag. */
  root() {
    const plain = (kind, more) => ({ kind, options: {}, ...more });
    const depth = this.between(3, 4);
    const shapes = [this.shape(depth, false, this.of(["list", "wholeList"])), ...this.some(2, 4, () => this.shape(this.below(depth + 1), true))];
    const fields = Object.fromEntries(shapes.map((shape, nth) => [`f${nth}`, this.#renamed(shape, nth)]));
    fields.points = plain(this.of(CONTAINERS.slice(1)), { item: plain("struct", { fields: { x: plain("lwwRegister"), y: plain(this.of(["lwwRegister", "mvRegister"])) } }) });
    return plain("struct", { fields });
  }

  shape(depth, mayBeFixed, kind = this.#kind(depth, mayBeFixed)) {
    const options = {};
    if (/map/i.test(kind) && this.oneIn(5)) options.large = true;
    if (kind === "struct") {
      const fields = this.some(2, 3, (nth) => ["pqr"[nth], this.#renamed(this.shape(nth === 1 ? depth - 1 : this.below(depth) >> 1, mayBeFixed), nth)]);
      return { kind, options, fields: Object.fromEntries(fields) };
    }
    if (depth === 0) return { kind, options };
    const item = this.shape(depth - 1, kind === "growMap", depth > 1 && this.oneIn(2) ? "struct" : undefined);
    if (/map/i.test(kind) && this.oneIn(4)) options.keys = "number";
    if (kind === "wholeList" && item.fields?.p.kind === "lwwRegister" && this.oneIn(2)) options.idKey = "p";
    return { kind, options, item };
  }

  #kind(depth, mayBeFixed) {
    if (depth === 0) return this.of(mayBeFixed && this.oneIn(2) ? FIXED : LEAVES);
    return mayBeFixed && this.oneIn(5) ? "growMap" : this.of(CONTAINERS);
  }

  /** The stored names sort the other way round. */
  #renamed(shape, nth) {
    return this.oneIn(4) ? { ...shape, options: { ...shape.options, key: `was${9 - nth}` } } : shape;
  }

  json(depth) {
    const dice = this.below(depth > 0 ? 6 : 3);
    if (dice < 3) return dice === 2 && this.oneIn(2) ? [this.below(3), 0.5] : this.jsonValue();
    return dice === 3 ? this.some(0, 3, () => this.json(depth - 1)) : this.#keyed(undefined, 2, () => this.json(depth - 1));
  }

  #keyed(shape, most, make) {
    const entries = this.some(0, most, () => [this.key(shape), make()]);
    return shape?.options.keys === "number" ? new Map(entries) : Object.fromEntries(entries);
  }

  #block() {
    const inline = () => (this.oneIn(8) ? { embed: { type: "image" } } : { text: this.word(), marks: this.marks() });
    return { attrs: this.of([{}, { type: "heading" }]), content: this.some(0, 2, inline) };
  }

  /** Containers get up to `most` items, and those in them fewer. */
  data(shape, most = 3) {
    const { kind, item, fields } = shape;
    const inner = () => this.data(item, Math.max(1, most - 1));
    if (fields) return Object.fromEntries(Object.entries(fields).filter(() => !this.oneIn(6)).map(([name, field]) => [name, this.data(field, most)]));
    if (kind === "tree") return { root: this.some(0, most, () => ({ data: inner(), children: this.some(0, 1, () => ({ data: inner() })) })) };
    if (isList(shape)) return this.some(0, most, inner);
    if (item) return this.#keyed(shape, most, inner);
    if (isJson(shape)) return this.#keyed(undefined, most, () => this.json(2));
    if (kind === "lwwMap") return this.#keyed(shape, most, () => this.value());
    if (kind === "richText") return this.oneIn(3) ? this.words(3) : this.some(1, 2, () => this.#block());
    if (kind === "text") return this.words(4);
    if (kind.endsWith("Set")) return this.some(0, 3, () => this.element());
    if (kind.endsWith("Flag")) return this.oneIn(2);
    if (kind.endsWith("Register")) return kind === "mvRegister" ? this.some(0, 1, () => this.value()) : this.value();
    return this.below(9);
  }

  /** Data with one small change. It shares all else with the snapshot, as an application's data would. */
  vary(shape, data) {
    const { kind, item, fields } = shape;
    if (data === undefined) return this.data(shape, 1);
    if (fields) {
      const name = this.of(Object.keys(fields));
      return { ...data, [name]: this.vary(fields[name], data[name]) };
    }
    const make = () => this.data(item, 1);
    const change = (inner) => this.vary(item, inner);
    if (kind === "tree") return this.#varyTree(data, make, change);
    if (isList(shape)) return this.#varyArray(data, make, change);
    if (item) return this.#varyKeys(shape, data, make, change);
    if (isJson(shape)) return this.#varyJson(data);
    if (kind === "lwwMap") return this.#varyKeys(shape, data, () => this.value(), () => this.value());
    if (kind === "text") return this.#varyArray([...data], this.word, this.word).join("");
    if (kind === "richText" && Array.isArray(data)) {
      const inline = () => ({ text: this.word(), marks: this.marks() });
      return this.#varyArray(data, () => this.#block(), (block) => ({ ...block, content: this.#varyArray(block.content, inline, (old) => ({ ...old, marks: this.marks() })) }));
    }
    if (kind.endsWith("Set")) return [...data.slice(kind === "gSet" ? 0 : this.below(2)), this.element()];
    if (kind.endsWith("Flag")) return !data;
    return kind.endsWith("ounter") ? data + this.of([1, 2, 3, -1]) : this.data(shape);
  }

  #varyArray(items, make, change) {
    const dice = items.length > 0 ? this.below(6) : 0;
    const at = this.below(items.length || 1);
    if (dice === 0) return items.toSpliced(this.below(items.length + 1), 0, ...this.some(1, 2, make));
    if (dice === 1) return items.toSpliced(at, 1);
    return dice === 2 ? items.toSpliced(at, 1).toSpliced(this.below(items.length), 0, items[at]) : items.with(at, change(items[at]));
  }

  #varyKeys(shape, data, make, change) {
    const isNumber = shape?.options.keys === "number";
    const entries = new Map(Symbol.iterator in data ? data : Object.entries(data).map(([key, value]) => [isNumber ? Number(key) : key, value]));
    const key = entries.size > 0 && !this.oneIn(3) ? this.of([...entries.keys()]) : this.key(shape);
    if (!entries.has(key)) entries.set(key, make());
    else if (shape?.kind !== "growMap" && this.oneIn(4)) entries.delete(key);
    else entries.set(key, change(entries.get(key)));
    return isNumber ? entries : Object.fromEntries(entries);
  }

  #varyJson(data) {
    const make = () => this.json(1);
    const change = (inner) => (this.oneIn(5) ? this.json(1) : this.#varyJson(inner));
    if (Object(data) !== data) return make();
    return Array.isArray(data) ? this.#varyArray(data, make, change) : this.#varyKeys(undefined, data, make, change);
  }

  #varyTree(data, make, change) {
    const inRow = (row = []) => this.#varyArray(row, () => ({ data: make() }), (node) => (this.oneIn(2) ? { ...node, data: change(node.data) } : { ...node, children: inRow(node.children) }));
    const [first, second, ...rest] = data.root;
    if (!second || !this.oneIn(3)) return { ...data, root: inRow(data.root) };
    if (this.oneIn(2)) return { ...data, root: [second, ...rest], bin: [...(data.bin ?? []), first] };
    return { ...data, root: [{ ...second, children: [first, ...(second.children ?? [])] }, ...rest] };
  }
}
