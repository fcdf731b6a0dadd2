// Random schemas, plain data for them, and changes of that data. A shape is a schema as the HTTP API spells it.
import { t } from "crdt-wasm";

import { chance } from "../chance.mjs";

/** `count` weighs the test against others. A long run tries that many seeds, and a short one a quarter. */
export const seeds = (count) => Array.from({ length: Number(process.env.PLAIN_SEEDS ?? (process.env.SHORT ? Math.ceil(count / 4) : count)) }, (_, nth) => nth + 1);
export const mapValues = (object, map) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value, key)]));
const partsOf = (shape) => (typeof shape === "string" ? [shape] : Object.entries(shape)[0]);

export function typeOf(shape) {
  const [kind, inner] = partsOf(shape);
  return t[kind](kind === "struct" ? mapValues(inner, typeOf) : inner && typeOf(inner));
}

/** Without the ids of nodes, and without empty registers. */
export const bare = (data) => JSON.parse(JSON.stringify(data, (_, it) => (it?.children ? { ...it, id: undefined } : it)));
/** Each written value is a character that no other one has. It takes four bytes, so ids do not have it by chance. */
export const tokensOf = (data) => JSON.stringify(data ?? null).match(/[\u{20000}-\u{2a6df}]/gu) ?? [];

/** Calls `run` for each seed, and names the one that fails. */
export async function forSeeds(count, run) {
  for (const seed of seeds(count)) {
    const maker = new Maker(seed);
    try {
      await run(maker, seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${JSON.stringify(maker.last)}\n${error.message}`, { cause: error });
    }
  }
}

/** All places in some data, outside sets and registers. */
export function placesOf(shape, around, key, path = []) {
  const [[kind, inner], value] = [partsOf(shape), around[key]];
  const here = { kind, inner, around, key, value, path, isLeaf: ["lwwRegister", "json", "wholeJson"].includes(kind) && Object(value) !== value };
  const inRow = (row, at) => row.flatMap((node, nth) => [...placesOf(inner, node, "data", [...at, nth, "data"]), ...inRow(node.children, [...at, nth, "children"])]);
  if (kind === "tree") return [here, ...inRow(value.root, [...path, "root"])];
  if (Object(value) !== value || /Set|Register/.test(kind)) return [here];
  const shapeAt = (name) => (kind === "struct" ? inner[name] : kind === "lwwMap" ? "lwwRegister" : (inner ?? kind));
  return [here, ...Object.keys(value).flatMap((name) => placesOf(shapeAt(name), value, name, [...path, name]))];
}

export function withLeaf(data, path, value) {
  const copy = structuredClone(data);
  path.slice(0, -1).reduce((at, key) => at[key], copy)[path.at(-1)] = value;
  return copy;
}

class Maker {
  #tokens = 0;
  last;

  constructor(seed) {
    this.below = chance(seed);
  }

  of = (items) => items[this.below(items.length)];
  token = () => String.fromCodePoint(0x20000 + this.#tokens++);
  some = (make, least = 0) => Array.from({ length: least + this.below(4) }, make);
  keyed = (make) => Object.fromEntries(this.some(() => [this.of("abcd"), make()]));

  /** The root has one field, `x`. */
  root(leaves = ["text", "json", "wholeJson", "wholeJson", "orSet", "lwwMap", "mvRegister", "counter", "ewFlag"]) {
    const shape = (depth) => {
      const kind = this.of(depth === 0 ? leaves : ["wholeList", "wholeMap", "tree", "struct", "list", "map"]);
      const card = () => ({ struct: { name: "lwwRegister", part: shape(this.below(depth)) } });
      // A key of a `map` exists only while something is under it.
      return depth === 0 ? kind : kind === "struct" ? card() : { [kind]: kind === "map" || this.below(2) ? card() : shape(depth - 1) };
    };
    this.last = { struct: { x: shape(this.below(4)) } };
    return { shape: this.last, schema: mapValues(this.last.struct, typeOf) };
  }

  json(depth) {
    const number = () => this.below(3) / 2;
    const makers = [this.token, this.token, number, () => this.some(() => [number(), number()]), () => this.keyed(() => this.json(depth - 1)), () => this.some(() => this.json(depth - 1))];
    return makers[this.below(depth > 0 ? 6 : 3)]();
  }

  /** Shaped like GeoJSON, a notebook, a drawing or a table: with many equal values, and items that resemble each other. */
  file() {
    const point = () => [this.below(3) + 0.5, this.below(3)];
    const ring = (first = point()) => [first, ...this.some(point, 2), [...first]];
    const lines = () => this.some(() => this.of(["\n", "x += 1\n", "print(x)\n"]), 1);
    return this.of([
      () => ({ features: this.some(() => ({ type: "Feature", properties: { name: this.of("AB") }, geometry: { coordinates: [ring()] } }), 1) }),
      () => ({ cells: this.some(() => ({ cell_type: "code", execution_count: null, source: lines(), outputs: this.some(() => ({ text: lines() })) }), 1) }),
      () => ({ elements: this.some(() => ({ id: this.token(), x: this.below(2), isDeleted: false, points: this.some(point), groupIds: this.some(() => "g") }), 1) }),
      () => ({ rows: this.some(() => this.some(() => this.of([0, 0, "", true]), 2), 2) }),
    ])();
  }

  data(shape) {
    const [kind, inner] = partsOf(shape);
    const node = (children) => ({ data: this.data(inner), children });
    if (kind === "struct") return mapValues(inner, (field) => this.data(field));
    if (kind === "tree") return { root: this.some(() => node(this.some(() => node([]), -1))), bin: [], strays: [] };
    if (/list/i.test(kind)) return this.some(() => this.data(inner));
    if (/map/i.test(kind)) return this.keyed(() => this.data(inner ?? "lwwRegister"));
    if (/json/i.test(kind)) return this.keyed(() => this.json(3));
    if (/counter/i.test(kind)) return 1 + this.below(9);
    if (kind.endsWith("Flag")) return this.below(2) === 0;
    if (kind.endsWith("Set")) return this.some(this.token);
    return kind === "text" ? this.some(this.token).join("") : kind === "mvRegister" ? [this.token()] : this.token();
  }

  /** A copy with some changes. With `moves`, items may also change their order. */
  vary(shape, data, { count = 1 + this.below(3), moves = true } = {}) {
    const box = [structuredClone(data)];
    for (let nth = 0; nth < count; nth += 1) this.#change(this.of(placesOf(shape, box, 0).filter(({ kind }) => kind !== "struct")), moves);
    return box[0];
  }

  #change({ kind, inner, around, key, value, isLeaf }, moves) {
    const item = () => (/json/i.test(kind) ? this.json(2) : this.data(inner ?? "lwwRegister"));
    const rowsOf = (row) => [row, ...row.flatMap((node) => rowsOf(node.children))];
    const arrange = (rows, make) => {
      const [from, dice] = [this.of(rows()), this.below(moves ? 3 : 2)];
      const [taken, to] = [dice === 0 ? [make()] : from.splice(this.below(from.length || 1), 1), this.of(rows())];
      if (dice !== 1) to.splice(this.below(to.length + 1), 0, ...taken);
    };
    if (isLeaf) around[key] = item();
    else if (kind === "tree") arrange(() => rowsOf(value.root), () => ({ data: item(), children: [] }));
    else if (kind === "text") around[key] = [...value].toSpliced(this.below(value.length / 2 + 1), this.below(2), this.token()).join("");
    else if (kind.endsWith("Set")) around[key] = [...value.slice(this.below(2)), this.token()];
    else if (!/list|map|json/i.test(kind)) around[key] = this.data(kind);
    else if (Array.isArray(value)) arrange(() => [value], item);
    else if (this.below(2)) value[this.of("abcd")] = item();
    else delete value[this.of(Object.keys(value))];
  }
}
