// Random histories of two people who mostly overwrite registers, in random containers and in JSON.
import { createDoc, t } from "crdt-wasm";

import { Dice, mapValues, typeOf } from "../events/shapes.mjs";

const CONTAINERS = ["struct", "list", "wholeList", "map", "wholeMap", "tree"];
const STEPS = 50;

const isJson = ({ kind }) => kind === "json" || kind === "wholeJson";
const isContainer = (data) => typeof data === "object" && data !== null;
const spell = (data) => JSON.stringify(data, (_, value) => (value === undefined || typeof value === "bigint" || Object.is(value, -0) ? `(${typeof value})` : value));
const base64 = (bytes) => Buffer.from(bytes).toString("base64");

function shapeOf(dice, depth, mayGrow) {
  if (depth === 0) return { kind: dice.of(["lwwRegister", "lwwRegister", "json", "wholeJson"]), options: {} };
  const kind = mayGrow && dice.oneIn(6) ? "growMap" : dice.of(CONTAINERS);
  if (kind === "struct") {
    const x = { kind: "lwwRegister", options: dice.oneIn(3) ? { key: "stored x" } : {} };
    return { kind, options: {}, fields: { x, y: shapeOf(dice, depth - 1, mayGrow) } };
  }
  return { kind, options: /map/i.test(kind) && dice.oneIn(3) ? { keys: "number" } : {}, item: shapeOf(dice, depth - 1, false) };
}

const scalar = (dice) => dice.of([dice.below(3), dice.below(1_000), -dice.below(1e6), dice.below(99) / 8, 2 ** 60, -0, dice.word(), null, true]);

function json(dice, depth) {
  if (depth === 0 || dice.oneIn(4)) return scalar(dice);
  if (dice.oneIn(2)) return { a: json(dice, depth - 1), b: json(dice, depth - 1) };
  return dice.oneIn(3) ? [1, [2, 3]] : dice.some(1, 2, () => json(dice, depth - 1));
}

function value(dice) {
  if (dice.oneIn(60)) return dice.of(["x".repeat(20_000), Number.NaN, "\ud800"]);
  return dice.oneIn(6) ? dice.of([{}, [], { p: [1, "q"] }, 2n ** 70n, Uint8Array.of(1)]) : scalar(dice);
}

function dataOf(dice, shape) {
  const { kind, item, fields } = shape;
  if (kind === "lwwRegister") return dice.below(9);
  if (isJson(shape)) return { a: json(dice, 2), b: json(dice, 2) };
  if (fields) return mapValues(fields, (field) => dataOf(dice, field));
  if (kind === "tree") return { root: dice.some(1, 2, () => ({ data: dataOf(dice, item), children: [] })) };
  if (/list/i.test(kind)) return dice.some(1, 3, () => dataOf(dice, item));
  return new Map(dice.some(1, 3, () => [dice.key(shape), dataOf(dice, item)]));
}

/** The fields in a container, with their shapes. It reads no value, so that it leaves waiting overwrites alone. */
function partsOf(field, { kind, item, fields }) {
  if (fields) return Object.entries(fields).map(([name, shape]) => [field[name], shape]);
  if (kind === "tree") return field.children().map((id) => [field.get(id), item]);
  if (/list/i.test(kind)) return Array.from({ length: field.length }, (_, index) => [field.at(index), item]);
  return item ? field.readKeys().map((key) => [field.get(key), item]) : [];
}

const fieldsIn = (field, shape) => [[field, shape], ...partsOf(field, shape).flatMap((part) => fieldsIn(...part))];

function pathsIn(data) {
  if (!isContainer(data)) return [[]];
  const entries = Array.isArray(data) ? [...data.entries()] : Object.entries(data);
  return entries.flatMap(([name, part]) => pathsIn(part).map((path) => [name, ...path]));
}

class Person {
  /** The deltas that the other one has not merged yet. */
  sent = [];

  constructor(dice, shape, log, readLater) {
    Object.assign(this, { dice, shape, log });
    this.doc = createDoc({ schema: { ...mapValues(shape.fields, (field) => typeOf(t, field)), count: t.counter() }, documentId: "d" });
    this.history = dice.oneIn(5) ? undefined : this.doc.undo({ captureMs: dice.of([0, 500, Infinity, Infinity]) });
    this.sendsDeltas = dice.oneIn(2);
    if (this.sendsDeltas) this.doc.onDelta((delta) => this.sent.push(delta));
    if (dice.oneIn(4)) this.doc.onConflict(({ kind, path, written }) => log(`conflict ${spell([kind, path, written])}`));

    const tell = (batch) => log(`changes ${batch.local} ${spell(batch.changes)}`);
    const listener = dice.of([undefined, tell, tell, (batch) => readLater.push(() => tell(batch))]);
    if (listener) this.doc.onChange(listener);
  }

  get fields() {
    return fieldsIn(this.doc.root, this.shape).slice(1);
  }

  /** For some scalars, a function that writes a new value there, and one that reads that place. */
  targets() {
    const { dice } = this;
    const all = this.fields.flatMap(([field, shape]) => {
      if (shape.kind === "lwwRegister") return [{ write: () => field.set(value(dice)), read: () => field.value }];
      const paths = isJson(shape) ? pathsIn(field.snapshot()).filter((path) => path.length > 0) : [];
      return paths.map((path) => ({ write: () => field.setIn(path, dice.oneIn(25) ? json(dice, 1) : scalar(dice)), read: () => field.snapshot() }));
    });
    const chosen = all.filter(() => dice.below(all.length) < 6);
    return dice.oneIn(2) ? chosen : chosen.toReversed();
  }

  /** Adds, moves or removes something. */
  rearrange() {
    const { dice } = this;
    const [field, shape] = dice.of(this.fields);
    if (dice.oneIn(2) || shape.fields || shape.kind === "growMap") field.assign(dataOf(dice, shape));
    else if (isJson(shape)) field.deleteIn(["a"]);
    else if (/list/i.test(shape.kind) && field.length > 1) field[dice.of(["move", "remove"])](0, 1);
    else field.clear();
  }

  attempt(work) {
    try {
      work();
    } catch (error) {
      if (!error.code) throw error;
      this.log(`error ${error.code} ${error.message}`);
    }
  }

  /** Writes the same places in a few edits. Now and then something else happens in the middle of one. */
  drag() {
    const { dice, log } = this;
    const targets = this.targets();
    const interruptions = [
      () => log(`read ${spell(dice.of(targets).read())}`),
      () => dice.of(targets).write(),
      () => this.rearrange(),
      () => this.doc.root.count.increment(),
      () => this.subscribe(),
    ];
    const isCalm = !dice.oneIn(3);
    for (let frames = dice.between(1, 4); frames > 0; frames--) {
      this.doc.edit(() => {
        for (const { write } of targets) {
          this.attempt(write);
          if (!isCalm && dice.oneIn(4)) this.attempt(dice.of(interruptions));
        }
      });
    }
  }

  subscribe() {
    const [field] = this.dice.of(this.fields);
    field.subscribe(() => this.log(`heard ${spell([field.path, field.snapshot()])}`));
  }

  mergeFrom(other) {
    for (const bytes of other.sendsDeltas ? other.sent.splice(0) : [other.doc.encode()]) this.doc.merge(bytes);
  }

  step(other) {
    const { dice, history, log } = this;
    const drag = () => this.drag();
    const merge = () => this.mergeFrom(other);
    const undo = () => log(`undo ${history?.undo()}`);
    const single = () => this.targets().at(0)?.write();
    const others = [() => log(`redo ${history?.redo()}`), () => history?.endStep(), () => this.rearrange(), () => log(`shown ${spell(this.doc.snapshot())}`)];
    this.attempt(dice.oneIn(30) ? () => this.subscribe() : dice.of([drag, drag, drag, merge, merge, undo, undo, single, ...others]));
  }
}

/** Returns all that the two people have heard and read, and all bytes. It takes over the clocks and the chance of the process. */
export async function play(seed) {
  const dice = new Dice().reset(seed);
  const hidden = new Dice().reset(seed + 1);
  let clock = 0;
  crypto.getRandomValues = (bytes) => Object.assign(bytes, bytes.map(() => hidden.below(256)));
  Math.random = () => 0.25;
  Date.now = () => 1.8e12 + clock;
  performance.now = () => clock;

  const fields = { one: shapeOf(dice, dice.below(4), true), two: shapeOf(dice, dice.between(1, 3), true) };
  const shape = { kind: "struct", options: {}, fields };
  const lines = [];
  const readLater = [];
  const people = ["first", "second"].map((name) => new Person(dice, shape, (line) => lines.push(`${name}: ${line}`), readLater));
  for (const [name, field] of Object.entries(shape.fields)) people[0].doc.root[name].assign(dataOf(dice, field));

  for (let step = 0; step < STEPS; step++) {
    await new Promise(setImmediate);
    clock += dice.of([0, 1, 100, 700]);
    const [person, other] = dice.oneIn(3) ? people.toReversed() : people;
    person.step(other);
    person.log(`state ${person.history?.canUndo} ${person.history?.canRedo} ${base64(person.doc.encode())} ${person.sent.map(base64)}`);
  }
  for (const read of readLater) read();
  for (const { doc } of people) doc.dispose();
  return lines;
}
