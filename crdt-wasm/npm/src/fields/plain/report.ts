// The conflicts of a form's save, and how to write them again. crdt-core finds their places, and this reads them as snapshots.
import { type Bytes, hex, type Reader } from "../../base/bytes.js";
import { readValue, type Value } from "../../base/values.js";
import type { Base } from "../base.js";
import type { JsonRoot } from "../json/field.js";
import type { ListField } from "../list.js";
import type { LwwMap } from "../lwwmap.js";
import type { TreeField } from "../movable/field.js";
import { idsOfSnapshots } from "../order.js";
import { checkedBlocks, moments } from "../rich/assign.js";
import { type Block, equal } from "../rich/blocks.js";
import { hasAdditions, removesUnseen } from "../rich/parts.js";
import type { AnyType } from "../schema.js";
import { isPlainObject, Spot } from "../spot.js";
import type { Key } from "../tree.js";
import type { WholeMap } from "../wholemap.js";
import { named, type RawStep, readData, readIndex, readPath } from "./read.js";
import type { DataWriter } from "./write.js";

type Path = readonly Key[];

const KINDS = ["overruled", "removed", "moved"] as const;

/** A `Conflict` that no hidden entry is stored for. */
export interface FormConflict {
  readonly kind: (typeof KINDS)[number];
  readonly path: Path;
  readonly written: unknown;
  readonly shown: unknown;
  readonly replica: string;
  readonly local: boolean;
  readonly author: string | undefined;
  readonly by: undefined;
  readonly edit: Bytes;
}

type Loss = Pick<FormConflict, "kind" | "path" | "written"> & Partial<FormConflict>;
type Tree = TreeField<unknown, unknown>;

/**
 * For the root of each document and the paths of its latest reports: the items, nodes and whole values around the path as the save left
 * them, each at the index of its step.
 */
const enclosing = new WeakMap<object, Map<string, unknown[]>>();
const PATHS_MAX = 1_000;
/** For the root of each document, the ids of the items that were added again, by their old ids. */
const newIds = new WeakMap<object, Map<unknown, Key>>();

/** Forgets that data, as an erasure must. */
export const forgetEnclosing = (root: object): boolean => enclosing.delete(root);

/** Gathers the conflicts of one `assign`. */
export class SaveReport {
  /** Whether the call that plans the edits may also make them. */
  mayWrite = true;
  /** The form's data for each item that was removed since the base. */
  readonly dropped: [path: Path, data: unknown][] = [];
  /** The edits that the plan takes away, each with a test of what shows afterwards. */
  readonly #losses: [Loss, isLost: (shown: unknown) => boolean][] = [];

  constructor(readonly field: Base<unknown>) {}

  /** Reads a loss of a plan. Call it before the plan is written. */
  readLoss(steps: readonly RawStep[], from: Reader, base: DataWriter): void {
    const [kind = "overruled", value, path] = [KINDS[from.byte()], readData(from), this.#pathOf(steps)];
    const [replica, local, user] =
      from.byte() === 1 ? [hex(from.raw(16)), from.byte() === 1, readValue(from)] : ["", false];
    let isLost = from.done;
    while (!isLost && !from.done) {
      const [text] = placeAt(this.field.core.root, this.#pathOf(readPath(from)));
      isLost = hasAdditions(
        text.current() as Block[],
        checkedBlocks(Spot.of(text), base.rich[readIndex(from)]?.[1], 0),
      );
    }
    if (!isLost) return;
    const written = value ?? this.#read(kind, path);
    this.#losses.push([
      { kind, path, written, replica, local, author: typeof user === "string" ? user : undefined },
      (shown) => kind === "removed" || !equal(written, shown),
    ]);
  }

  /** Notes a rich text that the form edits, and that may have changed since the base. */
  watchRichText(steps: readonly RawStep[], base: Block[], form: Block[]): void {
    const path = this.#pathOf(steps);
    const written = this.#read("overruled", path) as Block[];
    this.#losses.push([
      { kind: "overruled", path, written },
      (shown) => removesUnseen(base, form, written, shown as Block[]),
    ]);
  }

  /** Tells the document's listeners. Call it after the plan is written. */
  tell(): void {
    const { core } = this.field;
    const tell = (loss: Loss) => {
      const [paths, key] = [enclosing.get(core.root) ?? new Map<string, unknown[]>(), JSON.stringify(loss.path)];
      paths.delete(paths.has(key) || paths.size < PATHS_MAX ? key : (paths.keys().next().value as string));
      enclosing.set(core.root, paths.set(key, itemsAround(core.root, loss.path)));
      core.onFormConflict?.(
        Object.freeze({
          shown: undefined,
          replica: "",
          local: false,
          author: undefined,
          by: undefined,
          edit: new Uint8Array(),
          ...loss,
        }),
      );
    };
    for (const [path, written] of this.dropped)
      tell({ kind: "removed", path, written, replica: core.machine.replica, local: true });
    for (const [loss, isLost] of this.#losses) {
      const shown = loss.kind === "removed" ? undefined : this.#read(loss.kind, loss.path);
      if (isLost(shown)) tell({ ...loss, shown });
    }
  }

  #pathOf(steps: readonly RawStep[]): Path {
    const stored = steps.map(({ value }) => value);
    return [...this.field.path, ...named(this.field.type, stored)[0]] as Path;
  }

  /** Reads the data at a path, or for a move the position of its item. */
  #read(kind: FormConflict["kind"], path: Path): unknown {
    const { root } = this.field.core;
    if (kind !== "moved") return dataAt(root, path);
    const [way, id] = [path.slice(0, -1), path.at(-1) as string];
    const [around] = placeAt(root, way);
    if (around.type.kind === "tree")
      return { index: (around as Tree).indexOf(id), parent: (around as Tree).parentOf(id) };
    return { index: indexIn(dataAt(root, way), id) };
  }
}

/** Returns the last field on a path, and the rest of the path. Values of JSON and of an `lwwMap` have no fields. */
function placeAt(root: Base<unknown>, path: Path): [Base<unknown>, Path] {
  let [at, steps] = [root, 0];
  while (steps < path.length && (at.type.item ?? at.type.fields)) at = at.child(path[steps++] as string);
  return [at, path.slice(steps)];
}

const indexIn = (items: unknown, id: unknown) => idsOfSnapshots.get(items as unknown[])?.indexOf(id as string) ?? -1;

function dataAt(root: Base<unknown>, path: Path): unknown {
  const [at, rest] = placeAt(root, path);
  if (at.type.kind === "lwwMap" && rest.length > 0) return (at as LwwMap<Value>).get(rest[0] as string);
  const below = (data: unknown, name: Key): unknown =>
    Array.isArray(data)
      ? data[indexIn(data, name)]
      : isPlainObject(data) && Object.hasOwn(data, name)
        ? (data as Record<Key, unknown>)[name]
        : undefined;
  return rest.reduce(below, at.type.large ? at.toJSON() : at.current());
}

function itemsAround(root: Base<unknown>, path: Path): unknown[] {
  const items: unknown[] = [];
  for (let [at] = placeAt(root, path.slice(0, -1)); at.up; at = at.up) {
    const { kind, whole } = at.up.type;
    if (kind === "list" || kind === "tree" || (kind === "map" && whole)) items[at.path.length - 1] = at.current();
  }
  return items;
}

/** Adds the outermost item around a report again if it was removed since, empty if its data is not known. Returns the path in that copy. */
function restoreItems(root: Base<unknown>, path: Path): Path {
  const [items, ids] = [
    enclosing.get(root)?.get(JSON.stringify(path)) ?? [],
    newIds.get(root) ?? new Map<unknown, Key>(),
  ];
  newIds.set(root, ids);
  const noteIds = (old: unknown, copy: unknown): void => {
    if (Object(old) !== old || Object(copy) !== copy || ArrayBuffer.isView(old)) return;
    idsOfSnapshots
      .get(old as unknown[])
      ?.forEach((id, at) => ids.set(id, idsOfSnapshots.get(copy as unknown[])?.[at] ?? id));
    const [was, is] = [old, copy] as [Record<string, Key>, Record<string, Key>];
    // A node of a tree shows its id.
    if (was.children && was.id !== is.id) ids.set(was.id, is.id as Key);
    for (const key of Object.keys(was)) noteIds(was[key], is[key]);
  };
  const now: Key[] = [];
  let isCopy = false;
  for (const [step, old] of path.entries()) {
    const [around] = placeAt(root, now);
    const isGone = step < path.length - 1 && around.lacks(old);
    isCopy ||= isGone;
    let name = (isCopy && ids.get(old)) || old;
    if (isGone && around.lacks(name)) {
      name = add(around, old, withOneValue(around.type.item, items[step]));
      if (name !== old) ids.set(old, name);
      noteIds(items[step], around.child(name).current());
    }
    now.push(name);
  }
  return isCopy ? now : path;
}

/** Adds an item or a node at the end, or a whole value under its key. Returns its id or key. */
function add(around: Base<unknown>, name: Key, data: unknown): Key {
  if (around.type.kind === "tree") return (around as Tree).create("root", data as never).id;
  if (around.type.kind === "list") {
    (around as ListField<unknown, unknown>).push(data as never);
    return (around as ListField<unknown, unknown>).ids().at(-1) as string;
  }
  (around as WholeMap<unknown, unknown, string>).set(name as string, data as never);
  return name;
}

/** Writes what a form's conflict reports. An item or a node that is gone is added at the end. */
export function assignAgain(
  root: Base<unknown>,
  { kind, path: reported, written, shown }: { kind: string; path: readonly Value[]; written: unknown; shown: unknown },
): unknown {
  const path = restoreItems(root, reported as Path);
  const [way, name] = [path.slice(0, -1) as Path, path.at(-1) as string];
  const [around, rest] = placeAt(root, way);
  if (kind === "moved") return move(around, rest, name, written as { parent?: string; index: number });
  if (around.type.json)
    return written === undefined
      ? (around as JsonRoot).deleteIn([...rest, name])
      : (around as JsonRoot).setIn([...rest, name], written as never);
  if (around.type.kind === "lwwMap")
    return written === undefined
      ? (around as LwwMap<Value>).delete(name)
      : (around as LwwMap<Value>).set(name, written as Value);
  const data = withOneValue(around.type.item ?? around.type.fields?.[name], written) as never;
  // With a base, a rich text keeps what was typed after the save.
  if (around.lacks(name)) return add(around, name, data);
  return around.child(name).assign(data, path === reported && moments.has(shown as object) ? { base: shown } : {});
}

function move(
  around: Base<unknown>,
  rest: Path,
  id: string,
  { parent = "root", index }: { parent?: string; index: number },
): unknown {
  if (around.type.kind === "tree") {
    // A move without an index goes to the end, which tells the last index.
    (around as Tree).move(id, parent);
    return index < (around as Tree).indexOf(id) && (around as Tree).move(id, parent, index);
  }
  const items = dataAt(around, rest) as unknown[];
  const from = indexIn(items, id);
  if (from < 0) throw around.refusal("OUT_OF_RANGE", "the item was removed from its list");
  if (!around.type.json) return (around as ListField<unknown, unknown>).move(from, Math.min(index, items.length - 1));
  const moved = [...items];
  moved.splice(index, 0, ...moved.splice(from, 1));
  return (around as JsonRoot).setIn(rest, moved as never);
}

/** One writer cannot make concurrent values, so each `mvRegister` in some data gets its last one. */
function withOneValue(type: AnyType | undefined, data: unknown): unknown {
  if (type?.kind === "mvRegister" && Array.isArray(data)) return data.slice(-1);
  if (!type || !(type.item ?? type.fields)) return data;
  const inner = (key?: string) =>
    type.kind === "tree" && key !== "data" ? type : (type.item ?? type.fields?.[key as string]);
  if (Array.isArray(data)) return data.map((item) => withOneValue(inner(), item));
  return isPlainObject(data)
    ? Object.fromEntries(Object.entries(data).map(([key, value]) => [key, withOneValue(inner(key), value)]))
    : data;
}
