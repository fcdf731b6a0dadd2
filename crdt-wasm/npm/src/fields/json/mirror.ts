// What a field of JSON showed when it was read last. Reading it again looks only at the places that were written, and what differs
// there is told as changes. So snapshots and changes cannot disagree, however JSON is stored.
import { Writer } from "../../base/bytes.js";
import type { Path } from "../../base/field.js";
import { once } from "../../base/once.js";
import { byCodePoint, writeValue } from "../../base/values.js";
import { answerOf, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import type { Change } from "../change.js";
import { bytesOfId } from "../ids.js";
import { idsOfSnapshots, isSame } from "../order.js";
import type { LazyChanges } from "../parts.js";
import { rising } from "../plain/compare.js";
import { define, packedId, type RawStep, readData, readIndex, TUPLE_ID_PREFIX } from "../plain/read.js";
import type { Fill } from "../rows/fill.js";
import { readArray, readKeyedValues } from "../rows/json.js";
import type { Json, JsonObject } from "./field.js";
import { Order } from "./order.js";
import { StepType } from "../../ffi/tables.js";

/** The written places below one, by key or id. `true` stands for all of it. */
type Written = true | Map<string, Written>;

/** What is under a key or an id now, and its index in an array. */
type Update = readonly [name: string, index: number, value: Json | undefined];

/** Where changes go, and the path of the place. */
type Told = readonly [changes: (Change | LazyChanges)[], path: Path] | undefined;

/** Rows that were added to the object or the array at some steps. */
interface Addition {
  readonly steps: readonly RawStep[];
  readonly fills: Fill[];
}

const NO_KEYS: Json = Object.freeze({});
const NO_ITEMS: Json = Object.freeze([]);
/** When more places were written, all is read again. */
export const WRITTEN_MAX = 4_096;
/** Reading so many bytes costs about as much as reading an item of a list. */
const BYTES_PER_ITEM = 16;

const tagOf = (value: Json | undefined) => (typeof value !== "object" || value === null ? value : Array.isArray(value) ? NO_ITEMS : NO_KEYS);
const isContainer = (tag: Json | undefined) => tag === NO_KEYS || tag === NO_ITEMS;
const under = (told: Told, name: string): Told => told && [told[0], [...told[1], name]];

function partsOf(value: Json | undefined): Update[] {
  if (!Array.isArray(value)) return Object.entries(value as JsonObject).map(([key, part]) => [key, 0, part]);
  return idsOfSnapshots.get(value)?.map((id, index) => [id, index, value[index]]) ?? [];
}

/** One value. A container gets cells for its parts once one of them is written. */
class Cell {
  #value: Json | undefined;
  #parts: Map<string, Cell> | undefined;
  #order: Order<Json> | undefined;
  #keys: string[] | undefined;
  isStale = false;

  constructor(value?: Json) {
    this.#value = value;
  }

  get tag(): Json | undefined {
    return tagOf(this.#value);
  }

  get parts(): Map<string, Cell> {
    if (this.#parts) return this.#parts;
    const value = this.#value;
    const ids = Array.isArray(value) ? (idsOfSnapshots.get(value) ?? []) : undefined;
    const names = ids ?? Object.keys(value as JsonObject);
    const values = ids ? (value as readonly Json[]) : Object.values(value as JsonObject);
    const parts = (this.#parts = new Map());
    for (let at = 0; at < names.length; at++) parts.set(names[at], new Cell(values[at]));
    this.#order = ids && new Order(ids, values);
    this.#keys = undefined;
    return parts;
  }

  /** A part that is about to change. */
  written(name: string): Cell | undefined {
    const part = this.parts.get(name);
    this.#order?.touch(name);
    return part;
  }

  snapshot(): Json | undefined {
    if (!this.isStale) return this.#value;
    this.isStale = false;
    const { parts } = this;
    if (this.#order) {
      const items = Object.freeze(this.#order.values((id) => parts.get(id)?.snapshot() as Json));
      idsOfSnapshots.set(items, this.#order.all());
      return (this.#value = items);
    }
    const record = {};
    this.#keys ??= [...parts.keys()].sort(byCodePoint);
    for (const key of this.#keys) define(record, key, parts.get(key)?.snapshot());
    return (this.#value = Object.freeze(record));
  }

  /** Parts that are equal stay the same objects. @returns whether anything differs. */
  replace(value: Json | undefined, told: Told): boolean {
    const [before, after] = [this.tag, tagOf(value)];
    if (before === after) {
      if (!isContainer(after) || (!this.#parts && isSame(this.#value, value))) return false;
      const [updates, gone] = [partsOf(value), new Set(this.parts.keys())];
      for (const [name] of updates) gone.delete(name);
      return this.update([...updates, ...Array.from(gone, (name): Update => [name, -1, undefined])], told);
    }
    if (told) {
      this.replace(before, told);
      told[0].push({ path: told[1], kind: "register", before, after, conflict: false });
      new Cell(after).replace(value, told);
    }
    [this.#value, this.#parts, this.isStale] = [value, undefined, false];
    return true;
  }

  /** The other parts are as they were, and keep their order. */
  update(updates: readonly Update[], told: Told): boolean {
    const { parts } = this;
    const added = updates.filter(([name, , value]) => value !== undefined && !parts.has(name)).map(([name]) => name);
    const removed = updates.filter(([name, , value]) => value === undefined && parts.has(name)).map(([name]) => name);
    const order = this.#order && this.#arrange(this.#order, updates);
    let differs = added.length + removed.length + (order?.moved.length ?? 0) > 0;
    if (differs && order) told?.[0].push({ path: told[1], kind: "list", added, removed, ...order });
    for (const [name, , value] of updates) {
      const part = this.written(name) ?? new Cell();
      differs = part.replace(value, under(told, name)) || differs;
      if (value === undefined) parts.delete(name);
      else parts.set(name, part);
    }
    if (!order && added.length + removed.length > 0) {
      this.#keys = undefined;
      told?.[0].push({ path: told[1], kind: "map", added, removed });
    }
    this.isStale ||= differs;
    return differs;
  }

  #arrange(ids: Order<Json>, updates: readonly Update[]): Required<Pick<Extract<Change, { kind: "list" }>, "moved" | "steps">> {
    const were = updates.filter(([id]) => this.parts.has(id)).map(([id]) => ({ action: "remove" as const, index: ids.indexOf(id), id }));
    const are = updates.filter(([, , value]) => value !== undefined).map(([id, index]) => ({ action: "insert" as const, index, id }));
    for (const all of [were, are]) all.sort((one, other) => one.index - other.index);
    // An item has not moved if as many of the other items stand before it, and if it keeps its order to the rest.
    const ranks = new Map(were.map(({ id }, rank) => [id, rank]));
    const sources = are.map(({ id, index }, rank) => {
      const was = ranks.get(id) ?? -1;
      return were[was]?.index === index - rank + was ? was : -1;
    });
    const staying = new Set(Array.from(rising(sources), (rank) => are[rank]?.id));
    const steps = [...were.reverse(), ...are].filter(({ id }) => !staying.has(id));
    for (const { action, index, id } of steps) {
      if (action === "remove") ids.remove(id);
      else ids.insert(index, id);
    }
    return { moved: are.filter(({ id }) => ranks.has(id) && !staying.has(id)).map(({ id }) => id), steps };
  }
}

export class JsonMirror {
  readonly #root: Cell;
  #written: Written;
  #count = 0;
  /** Whether the field was empty, and nothing but rows was noted since. */
  #isNew: boolean;
  /** All that was written since it was last followed, if that is no more than this. Then it needs to read nothing. */
  #added: Addition | undefined;
  /** Gives the cells the rows that they lack. */
  #deferred: (() => void)[] = [];

  /** Begins with a snapshot that is up to date, or else reads all when it is first followed. */
  constructor(snapshot?: JsonObject) {
    this.#root = new Cell(snapshot ?? Object.freeze({}));
    this.#written = snapshot ? new Map() : true;
    this.#isNew = !snapshot;
  }

  get isEmpty(): boolean {
    return this.#deferred.length === 0 && this.#root.parts.size === 0;
  }

  /** Rows were added to the object or the array at some steps. */
  noteRows(steps: readonly RawStep[], fill: Fill): void {
    const added = this.#added;
    const isSameStep = ({ value }: RawStep, at: number) => value === added?.steps[at]?.value;
    if (added && !fill.isList && steps.length === added.steps.length && steps.every(isSameStep)) {
      added.fills.push(fill);
    } else if (!added && (this.#isNew || (this.#written !== true && this.#count === 0))) {
      this.#added = { steps, fills: [fill] };
    } else {
      this.#noteEachRow({ steps, fills: [fill] });
    }
  }

  #noteEachRow({ steps, fills }: Addition): void {
    for (const fill of fills) for (let row = 0; row < fill.count; row++) this.note([...steps, fill.stepTo(row)]);
  }

  /** Something was written at a stored path, or below it. The empty path stands for all. A known `scalar` there need not be read. */
  note(stored: readonly RawStep[], scalar?: Json): void {
    const added = this.#added;
    if (scalar !== undefined && !added && this.#written !== true && this.#count === 0) {
      return void this.overwrite(stored.map(({ value }) => value as string), scalar);
    }

    this.#added = undefined;
    this.#isNew = false;
    if (added) this.#noteEachRow(added);

    // Bytes name containers, and numbers the items of packed arrays.
    const names = stored.flatMap(({ tag, value }) => (typeof value === "number" ? `i${packedId(value)}` : typeof value !== "string" ? [] : (tag === StepType.Item ? "i" : "k") + value));
    if (names.length === 0) this.#written = true;
    let at = this.#written;
    for (const [depth, name] of names.entries()) {
      if (at === true) break;
      if (!at.has(name) && ++this.#count > WRITTEN_MAX) this.#written = true;
      const below = depth === names.length - 1 || (at.get(name) ?? new Map());
      at.set(name, below);
      at = below;
    }
  }

  /** Takes a scalar that has replaced another one under some keys and ids, and returns the old one. Nothing may wait to be read. */
  overwrite(names: readonly string[], value: Json): Json | undefined {
    this.#catchUp();
    const cell = this.#writtenAt(names);
    const before = cell?.tag;
    cell?.replace(value, undefined);
    return before;
  }

  #writtenAt(names: readonly string[]): Cell | undefined {
    let cell: Cell | undefined = this.#root;
    for (const name of names) {
      if (cell) cell.isStale = true;
      cell = cell?.written(name);
    }
    return cell;
  }

  #catchUp(): void {
    if (this.#deferred.length === 0) return;
    for (const add of this.#deferred.splice(0)) add();
  }

  /** Reads the written places again. All writes to the field must have been noted. */
  follow(field: Base<unknown>, changes?: (Change | LazyChanges)[]): this {
    const [written, told]: [Written, Told] = [this.#written, changes && [changes, field.path]];
    const [added, isNew] = [this.#added, this.#isNew];
    [this.#written, this.#count, this.#added, this.#isNew] = [new Map(), 0, undefined, false];
    if (added) {
      this.#followRows(added, isNew, told);
      return this;
    }

    this.#catchUp();
    if (written === true) this.#root.replace(read(field, [])[2], told);
    else follow(field, this.#root, written, [], told);
    return this;
  }

  #followRows({ steps, fills }: Addition, isNew: boolean, told: Told): void {
    const names = steps.map(({ value }) => value as string);
    const isArray = fills.some((fill) => fill.isList);

    // Where all would be read again, keys are told in the order of a snapshot.
    const isSorted = !isArray && (isNew || fills.reduce((sum, { count }) => sum + count, names.length) > WRITTEN_MAX);
    const updates = once(() => (isSorted ? sorted(fills.flatMap(updatesOf)) : fills.flatMap(updatesOf)));

    this.#deferred.push(() => this.#writtenAt(names)?.update(updates(), undefined));
    told?.[0].push(() => {
      const changes: Change[] = [];
      new Cell(isArray ? NO_ITEMS : NO_KEYS).update(updates(), [changes, [...told[1], ...names]]);
      return changes;
    });
  }

  snapshot(): JsonObject {
    return this.#root.snapshot() as JsonObject;
  }
}

/** Returns the changes that turn an empty field into this object. */
export function changesOfNew(path: Path, value: JsonObject): Change[] {
  const changes: Change[] = [];
  new Cell(NO_KEYS).replace(value, [changes, path]);
  return changes;
}

/** Returns the changes that empty a field with this object. */
export function changesOfRemoved(path: Path, value: JsonObject): Change[] {
  const changes: Change[] = [];
  new Cell(value).replace(Object.freeze({}), [changes, path]);
  return changes;
}

function updatesOf(fill: Fill): Update[] {
  const { names, isList, index } = fill;
  const values = isList ? readArray(fill.read()) : readKeyedValues(fill.read());
  return values.map((value, row) => [names[row] as string, isList ? index + row : 0, value]);
}

function sorted(updates: Update[]): Update[] {
  const record = {};
  for (const [key, , value] of updates.sort(([one], [other]) => byCodePoint(one, other))) define(record, key, value);
  return partsOf(record);
}

function follow(field: Base<unknown>, cell: Cell, written: Map<string, Written>, way: readonly string[], told: Told): boolean {
  const [updates, prefix] = [[] as Update[], cell.tag === NO_ITEMS ? "i" : "k"];
  let differs = false;
  for (const [step, below] of written) {
    if (step[0] !== prefix) continue;
    const part = cell.written(step.slice(1));
    if (below === true || !part || !isContainer(part.tag)) updates.push(read(field, [...way, step]));
    else differs = follow(field, part, below, [...way, step], under(told, step.slice(1))) || differs;
  }
  cell.isStale ||= differs;

  // An item of a tuple that comes or goes may hide or reveal a shorter tuple, in which nothing was written.
  const affectsTuples = ([id, , value]: Update) => id.startsWith(TUPLE_ID_PREFIX) && cell.parts.has(id) === (value === undefined);
  if (cell.tag === NO_ITEMS && updates.some(affectsTuples)) return cell.replace(read(field, way)[2], told) || differs;
  return (updates.length > 0 && cell.update(updates, told)) || differs;
}

function read(field: Base<unknown>, way: readonly string[]): Update {
  const to = new Writer(Infinity);
  to.byte(way.length);
  for (const step of way) {
    to.byte(step[0] === "i" ? StepType.Item : StepType.Key);
    if (step[0] === "i") to.raw(bytesOfId(step.slice(1)));
    else writeValue(step.slice(1), to, []);
  }
  const from = field.reach((handle) => answerOf(seam.read_plain(field.core.doc, handle, to.done())));
  field.core.wasRead(from.left / BYTES_PER_ITEM);
  return [way.at(-1)?.slice(1) ?? "", readIndex(from), readData(from, field.type) as Json | undefined];
}
