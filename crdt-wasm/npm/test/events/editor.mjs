// Random calls of fields. A place is `{ field, shape }`, and the root also has `parts`, which is `doc.root`.
// To choose a call, this asks only what makes a document remember nothing: so a document that nobody reads stays one.
import { copy, pathsIn, scribbleOn } from "./data.mjs";
import { contains, isAny, isJson, isList } from "./shapes.mjs";
import { nthKey } from "./unusual.mjs";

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
  /** Called with each item that a function fills. */
  onFill = () => {};
  /** Called before each read in the middle of an edit. */
  onRead = () => {};

  constructor(dice, transcript, habits) {
    this.dice = dice;
    this.transcript = transcript;
    this.mayAssign = habits.assigns;
    this.mayRead = habits.readsEvery > 0;
  }

  call(place, method, ...args) {
    return this.transcript.call(place, method, args);
  }

  /** Makes a call with data that is changed afterwards, which no document may notice. */
  #callAndScribble(place, method, ...args) {
    const given = copy(args);
    const result = this.transcript.call(place, method, args, () => place.field[method](...given));
    given.forEach(scribbleOn);
    return result;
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
    const { field, shape } = place;
    const { dice } = this;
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
    if (place.shape.item && this.dice.below(5) < 2) return this.add(place);
    if (kind === "growMap" || (kind === "map" && this.dice.oneIn(2))) return this.edit(itemOf(place, place.field.get(this.dice.key(place.shape))));
    if (kind === "richText" && place.field.length > 0 && this.dice.oneIn(2) && this.#editTable(place)) return undefined;
    const calls = this.#callsOf(place);
    const [method, ...args] = this.dice.of(calls.length > 1 && this.dice.oneIn(12) && "clear" in place.field ? [["clear"]] : calls);
    return this.#callAndScribble(place, method, ...args);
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
        return [["set", dice.value()], ["set", dice.value()], ["set", dice.below(3)]];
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
        const path = this.#pathIn(field);
        return [["setIn", [dice.key()], dice.json(2)], ["setIn", path, dice.jsonValue()], ["setIn", path, dice.json(2)], ["deleteIn", path]];
      }
      case "text":
      case "richText":
        return this.#textCalls(field, shape.kind);
      case "tree": {
        const nodes = nodesOf(field);
        if (nodes.length === 0) return [["create", "root"]];
        const id = dice.of(nodes);
        const parent = dice.of(["root", ...nodes]);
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

  /** A path in JSON. Where the snapshot may not be read, it is a guess. */
  #pathIn(field) {
    const { dice } = this;
    const known = this.mayRead ? pathsIn(field.snapshot()) : [];
    if (known.length > 0 && !dice.oneIn(5)) return dice.of(known);
    return [dice.key(), ...dice.some(0, 1, () => dice.of([0, 1, dice.key()]))];
  }

  /** A function that writes a new value to the same spot each time: mostly a number, and at times any other value. */
  overwriterOf(place) {
    const { field, shape } = place;
    const { dice } = this;
    const value = () => (dice.oneIn(3) ? dice.value() : dice.below(1_000));
    if (shape.kind.endsWith("Register")) return () => (dice.oneIn(15) ? this.call(place, "clear") : this.#callAndScribble(place, "set", value()));
    if (shape.kind === "lwwMap") return () => this.#callAndScribble(place, "set", "a", value());
    if (!isJson(shape)) return () => this.edit(place);

    const path = this.#pathIn(field);
    return () => this.#callAndScribble(place, "setIn", path, dice.oneIn(3) ? dice.json(1) : dice.below(1_000));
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

  /** Adds an item to a container: an empty one, or one that data or a function fills. Returns its field, if the call does. */
  add(place, how = this.dice.of(["empty", "data", "data", "fill", "fill"]), most = 2) {
    const { field, shape } = place;
    const { dice } = this;
    if (!hasItems(shape)) return this.#addKey(place, dice.key(shape), how, most);

    const content = this.#contentOf(place, how, most);
    const isAtEnd = !dice.oneIn(3);
    if (isList(shape)) return isAtEnd ? this.#callAndScribble(place, "push", content) : this.#callAndScribble(place, "insert", dice.below(field.length + 1), content);

    const parent = dice.oneIn(2) ? "root" : dice.of(["root", "bin", ...nodesOf(field)]);
    return this.#callAndScribble(place, "create", parent, content, isAtEnd ? undefined : 0);
  }

  /** Adds the nth of many small items, and asks the container nothing. */
  append(place, how, nth) {
    const { shape } = place;
    if (isList(shape)) this.call(place, "push", this.#contentOf(place, how, 1));
    else if (shape.kind === "tree") this.call(place, "create", "root", this.#contentOf(place, how, 1));
    else this.#addKey(place, nthKey(shape, nth), how, 1);
  }

  #contentOf(place, how, most) {
    this.transcript.count(`item ${how}`);
    if (how === "fill") return (item) => this.#fillNew(itemOf(place, item), most);
    return how === "data" ? this.dice.data(place.shape.item, most) : undefined;
  }

  #addKey(place, key, how, most) {
    const { field, shape } = place;
    const isWhole = shape.kind === "wholeMap";
    const hasData = how === "data" && (isWhole || this.mayAssign);
    this.transcript.count(hasData ? "key data" : "key fill");
    if (isWhole && hasData) return this.#callAndScribble(place, "set", key, this.dice.data(shape.item, most));

    const item = isWhole ? this.call(place, "set", key) : field.get(key);
    if (hasData) this.#callAndScribble(itemOf(place, item), "assign", this.dice.data(shape.item, most));
    else if (item && how !== "empty") this.fill(itemOf(place, item), most);
    return item;
  }

  /** The function that fills a new item. Most only write, as any read may end a short path. */
  #fillNew(place, most) {
    const { dice, transcript } = this;
    this.onFill(place);
    this.fill(place, most);
    if (dice.oneIn(6)) {
      transcript.count("fill reads back");
      this.read(this.find(place, isAny));
    }
    if (dice.oneIn(5)) {
      transcript.count("fill writes again");
      if (dice.oneIn(2)) this.fill(place, 1);
      else this.edit(this.find(place));
    }
    if (dice.oneIn(25)) {
      transcript.count("fill is refused");
      this.refused(this.find(place));
    }
    if (dice.oneIn(15)) {
      transcript.count("fill throws");
      throw THROWN;
    }
  }

  /** Writes into a place and most places below it, in any order. */
  fill(place, most) {
    const { shape } = place;
    const { dice } = this;
    const fewer = Math.max(1, most - 1);
    if (shape.fields) {
      const names = Object.keys(shape.fields).filter(() => !dice.oneIn(5));
      for (const name of dice.oneIn(2) ? dice.shuffled(names) : names) this.fill(partOf(place, name), most);
    } else if (hasItems(shape)) dice.some(most > 2 ? 1 : 0, most, () => this.add(place, undefined, fewer));
    else if (shape.item) dice.some(1, most, () => this.add(place, dice.of(["fill", "fill", "data"]), fewer));
    else if (this.mayAssign && dice.oneIn(8)) this.#callAndScribble(place, "assign", dice.data(shape, 1));
    else this.#callAndScribble(place, ...this.#firstWrite(place));
  }

  /** A call that writes into a field, chosen without reading it. */
  #firstWrite(place) {
    const { shape } = place;
    const { dice } = this;
    if (shape.kind === "text") return ["insert", 0, dice.text()];
    if (shape.kind === "richText") return ["insert", 0, dice.words(3)];
    if (shape.kind === "mvRegister") return ["set", dice.value()];
    return isJson(shape) ? ["setIn", [dice.key()], dice.json(2)] : dice.of(this.#callsOf(place));
  }

  /** Reads a snapshot if the document is one that is read, and else something that is not remembered. */
  read(place) {
    this.onRead();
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
    const { field, shape } = place;
    const { dice } = this;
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
    if (this.mayAssign && this.dice.oneIn(3)) call("assign", copy(field.snapshot()));
    else if (isList(shape)) call(...(field.length > 0 ? ["move", 0, 0] : ["clear"]));
    else if (kind === "tree") call(...(field.children().length > 0 ? ["move", field.children()[0], "root", 0] : ["emptyBin"]));
    else if (kind === "text" || kind === "richText") call("splice", 0, 0, "");
    else if (kind.endsWith("ounter")) call("increment", 0);
    else if (kind.endsWith("Flag")) call(...this.dice.of([["set", field.value], [field.value ? "enable" : "disable"]]));
    else if (kind === "lwwRegister") call(...(field.value === undefined ? ["clear"] : ["set", field.value]));
    else if (kind === "mvRegister") call("resolve", (all) => all[0]);
    else if (isJson(shape)) call("deleteIn", ["absent"]);
    else if ("delete" in field) call("delete", nthKey(shape, 9_999));
  }

  /** A call that is most likely refused, for some data only after a part that is fine. */
  refused(place) {
    const calls = this.#refusedCalls(place);
    if (this.mayAssign) calls.push(["assign", this.dice.badData(place.shape)]);
    if (calls.length > 0) this.call(place, ...this.dice.of(calls));
  }

  #refusedCalls({ field, shape }) {
    const { dice } = this;
    const { kind } = shape;
    const bad = dice.badValue();
    const badItem = shape.item && dice.badData(shape.item);
    if (isList(shape)) return [["insert", 9_999], ["move", 0, 9_999], ["push", badItem], ["push", badItem], ["insert", 0, badItem]];
    if (kind === "tree") return [["create", "root", undefined, 9_999], ["create", "root", badItem], ["create", "root", badItem, 0]];
    if (kind === "text" || kind === "richText") return [["insert", field.length + 1, "x"], ["insert", 0, "\ud800"]];
    if (kind.endsWith("ounter")) return [["increment", 0.5]];
    if (kind.endsWith("Register")) return [["set", bad], ["set", undefined]];
    if (kind.endsWith("Set")) return [["add", bad]];
    if (kind === "lwwMap") return [["set", "a", bad]];
    if (kind === "wholeMap") return [["set", dice.key(shape), badItem]];
    return isJson(shape) ? [["setIn", ["absent", "below"], 1], ["setIn", this.#pathIn(field), dice.of([bad, 5n])]] : [];
  }
}
