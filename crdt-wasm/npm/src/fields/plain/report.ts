// Reports the conflicts of a form's save, which is an `assign` with a base. crdt-core plans the edits, and names each
// loss: an edit made since the base that the save takes away. This reads the data at those places before and after the
// save.
import { type Bytes, type Reader } from "../../base/bytes.js";
import { readValue, type Value } from "../../base/values.js";
import type { Base } from "../base.js";
import type { LwwMap } from "../lwwmap.js";
import type { TreeField } from "../movable/field.js";
import { idsOfSnapshots } from "../order.js";
import { checkedBlocks } from "../rich/assign.js";
import { type Block, equal } from "../rich/blocks.js";
import { hasAdditions, removesUnseen } from "../rich/parts.js";
import { isPlainObject, Spot } from "../spot.js";
import type { Key } from "../tree.js";
import { named, type RawStep, readData, readIndex, readPath } from "./read.js";
import { NextBase } from "./saved.js";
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

/** A conflict whose other properties may still be missing. */
type Loss = Pick<FormConflict, "kind" | "path" | "written"> & Partial<FormConflict>;
type Tree = TreeField<unknown, unknown>;

/** Gathers the conflicts of one `assign`. */
export class SaveReport {
  /** Whether the call that plans the edits may also make them. */
  mayWrite = true;
  /** The form's data for each item that was removed since the base. */
  readonly dropped: [path: Path, data: unknown][] = [];
  /** Gathers what the next save of the form needs to know. */
  readonly nextBase = new NextBase();
  /** The edits that the plan takes away, each with a test of what shows afterwards. */
  readonly #losses: [Loss, isLost: (shown: unknown) => boolean][] = [];

  constructor(readonly field: Base<unknown>) {}

  /** Reads a loss of a plan. Call it before the plan is written. */
  readLoss(steps: readonly RawStep[], from: Reader, base: DataWriter): void {
    const kind = KINDS[from.byte()] ?? "overruled";
    const value = readData(from);
    const path = this.pathOf(steps);
    const [replica, local, user] =
      from.byte() === 1 ? [from.raw(16).toHex(), from.byte() === 1, readValue(from)] : ["", false];

    // If rich texts follow, the loss counts only if one of them has gained something since the base.
    let isLost = from.done;
    while (!isLost && !from.done) {
      const [text] = placeAt(this.field.core.root, this.pathOf(readPath(from)));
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
    const path = this.pathOf(steps);
    const written = this.#read("overruled", path) as Block[];
    // The plan has a loss of its own for a word that both have changed.
    const isPlanned = () => this.#losses.filter(([loss]) => equal(loss.path, path)).length > 1;
    this.#losses.push([
      { kind: "overruled", path, written },
      (shown) => removesUnseen(base, form, written, shown as Block[]) && !isPlanned(),
    ]);
  }

  /** Tells the document's listeners. Call it after the plan is written. */
  tell(): void {
    const { core } = this.field;
    const tell = (loss: Loss) =>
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
    for (const [path, written] of this.dropped)
      tell({ kind: "removed", path, written, replica: core.machine.replica, local: true });
    for (const [loss, isLost] of this.#losses) {
      const shown = loss.kind === "removed" ? undefined : this.#read(loss.kind, loss.path);
      if (isLost(shown)) tell({ ...loss, shown });
    }
  }

  /** Converts stored steps below the assigned field to a path from the root, with the names of the schema. */
  pathOf(steps: readonly RawStep[]): Path {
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
  let [at, depth] = [root, 0];
  // Only a container (`item`) or a struct (`fields`) has children that are fields.
  while (depth < path.length && (at.type.item ?? at.type.fields)) at = at.child(path[depth++] as string);
  return [at, path.slice(depth)];
}

/** Returns the index of the item with an id in the snapshot of a list or an array, or -1. */
const indexIn = (items: unknown, id: unknown) => idsOfSnapshots.get(items as unknown[])?.indexOf(id as string) ?? -1;

/** Returns the present data at a path, which may lead into JSON or an `lwwMap`. Steps into arrays are ids of items. */
function dataAt(root: Base<unknown>, path: Path): unknown {
  const [at, rest] = placeAt(root, path);
  if (at.type.kind === "lwwMap" && rest.length > 0) return (at as LwwMap<Value>).get(rest[0] as string);
  const below = (data: unknown, name: Key): unknown =>
    Array.isArray(data)
      ? data[indexIn(data, name)]
      : isPlainObject(data) && Object.hasOwn(data, name)
        ? (data as Record<Key, unknown>)[name]
        : undefined;

  // The snapshot of a large map is a `ReadonlyMap`, so that is converted to plain data.
  return rest.reduce(below, at.type.large ? at.toJSON() : at.current());
}
