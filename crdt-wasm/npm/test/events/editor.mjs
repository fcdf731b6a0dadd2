// Random calls of fields. A place is `{ field, shape }`, and the root also has `parts`, which is `doc.root`.
// To choose a call, this asks only what makes a document remember nothing: so a document that nobody reads stays one.
import { contains, isJson, isList } from "./shapes.mjs";

/** What a fill function or an edit throws on purpose. */
export const THROWN = Object.assign(new Error("thrown on purpose"), { code: "THROWN" });

const partOf = ({ field, parts = field, shape }, name) => ({ field: parts[name], shape: shape.fields[name] });
export const itemOf = ({ shape }, field) => ({ field, shape: shape.item });
export const placeAt = (root, path) => path.reduce((place, name) => (place.shape.fields ? partOf(place, name) : itemOf(place, place.field.get(name))), root);
export const hasItems = (shape) => isList(shape) || shape.kind === "tree";
export const isEditable = ({ fields }) => !fields;

function nodesOf(tree) {
  const below = (parent) => tree.children(parent).flatMap((id) => [id, ...below(id)]);
  return ["root", "bin", "strays"].flatMap(below);
}

export class Editor {
  /** While this is set, no call overwrites or removes what it has written itself. */
  isTame = false;
  /** Whether it may call `assign`, and read snapshots. */
  mayAssign = true;
  mayRead = true;
  /** Called with each item that a function fills. */
  onFill = () => {};

  constructor(dice, transcript) {
    this.dice = dice;
    this.transcript = transcript;
  }

  call(place, method, ...args) {
    return this.transcript.call(place, method, args);
  }

  /** A place at or below this one whose shape fits, if the way that was tried leads to one. */
  find(place, fits = isEditable) {
    const { shape } = place;
    const leads = (inner) => contains(inner, fits);
    if (!leads(shape)) return undefined;
    const names = Object.keys(shape.fields ?? {}).filter((name) => leads(shape.fields[name]));
    const goesOn = (names.length > 0 || (shape.item && leads(shape.item))) && !(fits(shape) && this.dice.oneIn(3));
    const inner = goesOn && (shape.fields ? partOf(place, this.dice.of(names)) : this.#someItem(place));
    return (inner && this.find(inner, fits)) || (fits(shape) ? place : undefined);
  }

  #someItem(place) {
    const [{ field, shape }, { dice }] = [place, this];
    if (isList(shape)) return field.length > 0 && itemOf(place, field.at(dice.below(field.length)));
    if (shape.kind === "tree") return field.size > 0 && itemOf(place, field.get(dice.of(nodesOf(field))));
    const key = dice.some(3, 3, () => dice.key(shape)).find((tried) => field.has(tried));
    if (key === undefined && shape.kind === "wholeMap" && !dice.oneIn(8)) return undefined;
    return itemOf(place, field.get(key ?? dice.key(shape)));
  }

  /** One call that may write, at this place or, in a struct, below it. */
  edit(place) {
    const { fields, kind } = place.shape;
    if (fields) return this.edit(partOf(place, this.dice.of(Object.keys(fields))));
    if (hasItems(place.shape) && this.dice.below(5) < 2) return this.add(place);
    if (kind === "growMap" || (kind === "map" && this.dice.oneIn(2))) return this.edit(itemOf(place, place.field.get(this.dice.key(place.shape))));
    if (kind === "richText" && place.field.length > 0 && this.dice.oneIn(2) && this.#editTable(place)) return undefined;
    const calls = this.#callsOf(place);
    const [method, ...args] = this.dice.of(calls.length > 1 && this.dice.oneIn(12) && "clear" in place.field ? [["clear"]] : calls);
    return this.call(place, method, ...args);
  }

  #callsOf({ field, shape }) {
    const { dice } = this;
    const count = () => dice.between(1, 4);
    switch (shape.kind) {
      case "gCounter":
        return [["increment", count()]];
      case "counter":
      case "pnCounter":
        return [["increment", count()], ["decrement", count()]];
      case "boundedCounter":
        return [["increment", count()], ["tryDecrement", count()]];
      case "ewFlag":
      case "dwFlag":
        return [["enable"], ["disable"], ["set", dice.oneIn(2)]];
      case "lwwRegister":
        return [["set", dice.value()], ["set", dice.below(3)]];
      case "mvRegister":
        return [["set", dice.value()], field.conflict ? ["resolve", (all) => all.at(-1)] : ["set", dice.below(3)]];
      case "gSet":
        return [["add", dice.element()]];
      case "orSet":
      case "rwSet":
        return [["add", dice.element()], ["add", dice.element()], ["delete", dice.element()]];
      case "lwwMap":
        return [["set", dice.key(), dice.value()], ["set", dice.key(), dice.below(3)], ["delete", dice.key()]];
      case "map":
        return [["delete", dice.key(shape)], ["delete", dice.key(shape)]];
      case "wholeMap":
        return [["set", dice.key(shape)], ["set", dice.key(shape), dice.data(shape.item, 2)], ["delete", dice.key(shape)]];
      case "json":
      case "wholeJson": {
        const path = [dice.key(), dice.of([0, 1, dice.key()])];
        return [["setIn", [dice.key()], dice.json(2)], ["setIn", [dice.key()], dice.json(1)], ["setIn", path, dice.json(1)], ["deleteIn", path.slice(0, dice.between(1, 2))]];
      }
      case "text":
      case "richText":
        return this.#textCalls(field, shape.kind);
      case "tree": {
        const nodes = nodesOf(field);
        if (nodes.length === 0) return [["create", "root"]];
        const [id, parent] = [dice.of(nodes), dice.of(["root", ...nodes])];
        return [["move", id, parent], ["move", id, "root", 0], ["move", id, parent, 0], ["trash", id], ["restore", nodes.at(-1)], ["remove", id], ["emptyBin"]];
      }
      default: {
        const { length } = field;
        if (length === 0) return [["push"]];
        const item = dice.oneIn(2) ? dice.below(length) : field.at(dice.below(length)).id;
        return [["move", item, dice.below(length)], ["remove", item]];
      }
    }
  }

  #textCalls({ length }, kind) {
    const { dice } = this;
    const at = dice.below(length + 1);
    const count = Math.min(length - at, dice.between(1, 4));
    const calls = [["insert", at, dice.word()], ["insert", length, dice.word()], ["delete", at, count], ["splice", at, count, dice.word()]];
    if (kind === "text") return [...calls, ["apply", [{ retain: at }, { insert: dice.word() }, { delete: count }]], ["update", dice.words(4)]];
    const key = dice.of(["bold", "link"]);
    const formats = [["mark", at, at + count, key, true], ["unmark", 0, length, key], ["setBlock", at, { type: dice.of(["heading", null]) }]];
    return [...calls, ...formats, ["insert", at, `${dice.word()}\n`, dice.marks()], ["insertEmbed", at, "image", { src: dice.word() }], ["insertTable", at, 1, 2]];
  }

  #editTable(place) {
    const [table] = place.field.tables();
    if (!table?.rows || !table.columns) return false;
    const [target, method, ...args] = this.dice.of([[table.cell(0, 0), "insert", 0, this.dice.word()], [table, "insertRows", 0], [table, "deleteColumns", 0]]);
    this.transcript.call(place, `table.${method}`, args, () => target[method](...args));
    return true;
  }

  /** Adds an item to a list or tree: an empty one, or one that data or a function fills. Returns its field. */
  add(place, how = this.dice.of(["empty", "data", "data", "fill", "fill"]), most = 2) {
    const [{ field, shape }, { dice }] = [place, this];
    const content = how === "fill" ? (item) => this.#fillNew(itemOf(place, item), most) : how === "data" ? dice.data(shape.item, most) : undefined;
    this.transcript.count(`item ${how}`);
    if (shape.kind === "tree") return this.call(place, "create", dice.of(["root", dice.of(["root", ...nodesOf(field)])]), content, dice.oneIn(3) ? 0 : undefined);
    return dice.oneIn(3) ? this.call(place, "insert", dice.below(field.length + 1), content) : this.call(place, "push", content);
  }

  #fillNew(place, most) {
    const { dice, transcript } = this;
    this.onFill(place);
    this.fill(place, most);
    if (this.isTame) return;
    if (dice.oneIn(4)) {
      transcript.count("fill reads back");
      this.read(this.find(place, () => true));
    }
    if (dice.oneIn(3)) {
      transcript.count("fill writes again");
      if (dice.oneIn(2)) this.fill(place, 1);
      else this.edit(this.find(place));
    }
    if (dice.oneIn(12)) {
      transcript.count("fill throws");
      throw THROWN;
    }
  }

  /** Writes into an empty place, and into each place below it at most once. */
  fill(place, most) {
    const [{ field, shape }, { dice }] = [place, this];
    const fewer = Math.max(1, most - 1);
    if (shape.fields) {
      const names = Object.keys(shape.fields).filter(() => !dice.oneIn(5));
      for (const name of dice.oneIn(3) ? names.reverse() : names) this.fill(partOf(place, name), most);
    } else if (hasItems(shape)) dice.some(most > 2 ? 1 : 0, most, () => this.add(place, undefined, fewer));
    else if (shape.item) {
      for (const key of new Set(dice.some(1, most, () => dice.key(shape)))) {
        if (shape.kind === "wholeMap") this.call(place, "set", key);
        this.fill(itemOf(place, field.get(key)), fewer);
      }
    } else if (this.mayAssign && !this.isTame && dice.oneIn(8)) this.call(place, "assign", dice.data(shape, 1));
    else this.call(place, ...this.#callsOf(place)[0]);
  }

  /** Reads a snapshot if the document is one that is read, and else something that is not remembered. */
  read(place) {
    const { field, shape } = place;
    if (this.mayRead && !this.dice.oneIn(4)) return this.call(place, isList(shape) && this.dice.oneIn(3) ? "ids" : "snapshot");
    if (shape.fields) return this.read(partOf(place, this.dice.of(Object.keys(shape.fields))));
    if (/map/i.test(shape.kind)) return this.call(place, "has", this.dice.key(shape));
    if (shape.kind.endsWith("Set")) return this.call(place, "has", this.dice.element());
    const name = ["length", "size", "conflict", ...(this.mayRead ? ["value"] : [])].find((tried) => tried in field);
    return name && this.transcript.call(place, name, [], () => field[name]);
  }

  /** An edit, and the one that takes it back. */
  reverse(place) {
    const [{ field, shape }, { dice }] = [place, this];
    const both = (...calls) => calls.forEach((call) => this.call(place, ...call));
    const { kind } = shape;
    const key = dice.key(shape);
    if (isList(shape) && field.length > 1 && dice.oneIn(2)) both(["move", 0, field.length - 1], ["move", field.length - 1, 0]);
    else if (kind === "tree" && field.size > 0 && dice.oneIn(2)) both(["trash", nodesOf(field)[0]], ["restore", nodesOf(field)[0]]);
    else if (hasItems(shape)) this.call(place, "remove", this.add(place, "data")?.id ?? 0);
    else if (kind === "text" || kind === "richText") both(["insert", 0, "ab"], ["delete", 0, 2]);
    else if (kind === "counter" || kind === "pnCounter") both(["increment", 2], ["decrement", 2]);
    else if (kind === "orSet" || kind === "rwSet") both(...(field.has("x") ? [["delete", "x"], ["add", "x"]] : [["add", "x"], ["delete", "x"]]));
    else if (kind.endsWith("Flag")) both(["set", !field.value], ["set", field.value]);
    else if (kind === "lwwRegister") both(["set", "between"], field.value === undefined ? ["clear"] : ["set", field.value]);
    else if (kind === "mvRegister") both(["set", "between"], field.values.length === 0 ? ["clear"] : ["set", field.values[0].value]);
    else if (kind === "lwwMap") both(["set", key, "between"], field.has(key) ? ["set", key, field.get(key)] : ["delete", key]);
    else if (kind === "wholeMap") both(["set", key, dice.data(shape.item, 1)], ["delete", key]);
    else if (isJson(shape)) both(["setIn", ["e"], dice.json(2)], ["deleteIn", ["e"]]);
    else {
      this.edit(shape.item ? itemOf(place, field.get(key)) : place);
      if (kind === "map") both(["delete", key]);
    }
  }

  /** A call that changes nothing visible. */
  idle(place) {
    const { field, shape } = place;
    const { kind } = shape;
    const call = (...args) => this.call(place, ...args);
    if (this.mayAssign && this.dice.oneIn(3)) call("assign", this.copy(field.snapshot()));
    else if (isList(shape)) call(...(field.length > 0 ? ["move", 0, 0] : ["clear"]));
    else if (kind === "tree") call(...(field.children().length > 0 ? ["move", field.children()[0], "root", 0] : ["emptyBin"]));
    else if (kind === "text" || kind === "richText") call("splice", 0, 0, "");
    else if (kind.endsWith("ounter")) call("increment", 0);
    else if (kind.endsWith("Flag")) call(...this.dice.of([["set", field.value], [field.value ? "enable" : "disable"]]));
    else if (kind === "lwwRegister") call(...(field.value === undefined ? ["clear"] : ["set", field.value]));
    else if (kind === "mvRegister") call("resolve", (all) => all[0]);
    else if (isJson(shape)) call("deleteIn", ["absent"]);
    else if ("delete" in field) call("delete", shape.options.keys ? 99 : "absent");
  }

  /** A call that is refused, for some data only after a part that is fine. */
  refused(place) {
    const [{ field, shape }, { dice }] = [place, this];
    const { kind } = shape;
    const call = (...args) => this.call(place, ...args);
    const bad = Symbol("no value");
    const badItem = () => (shape.item.fields ? { ...dice.data(shape.item, 1), [Object.keys(shape.item.fields).at(-1)]: bad } : bad);
    if (isList(shape)) call(...dice.of([["insert", field.length + 1], ["move", 0, field.length + 1], ["push", badItem()], ...(this.mayAssign ? [["assign", [dice.data(shape.item, 1), badItem()]]] : [])]));
    else if (kind === "tree") call(...dice.of([["create", "root", undefined, 999], ["create", "root", badItem()]]));
    else if (kind === "text" || kind === "richText") call("insert", field.length + 1, "x");
    else if (kind.endsWith("ounter")) call("increment", 0.5);
    else if (kind.endsWith("Register")) call("set", bad);
    else if (kind.endsWith("Set")) call("add", bad);
    else if (kind === "lwwMap") call("set", "a", bad);
    else if (kind === "wholeMap") call("set", dice.key(shape), badItem());
    else if (isJson(shape)) call("setIn", ["absent", "below"], 1);
    else if (this.mayAssign) call("assign", bad);
  }

  /** Equal data that shares no object with a snapshot. */
  copy(data) {
    if (Object(data) !== data) return data;
    if (Array.isArray(data)) return data.map((item) => this.copy(item));
    const copied = (entries) => [...entries].map(([key, value]) => [key, this.copy(value)]);
    return Symbol.iterator in data ? new Map(copied(data)) : Object.fromEntries(copied(Object.entries(data)));
  }
}
