// crdt-core turns plain data into edits, and makes them. Only rich texts are written here, as editors need that code in the page.
import { Reader } from "../../base/bytes.js";
import { isMap } from "../../base/foreign.js";
import { readValue, type Value } from "../../base/values.js";
import { movedId } from "../../ffi/moves.js";
import { answerOf, bytesOf, refused, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import { bytesOfId, counterOf, readId } from "../ids.js";
import { checkedBlocks, planRichText } from "../rich/assign.js";
import { moments } from "../rich/cache.js";
import { equal } from "../rich/blocks.js";
import type { RichTextField } from "../rich/field.js";
import type { AnyType, AssignOptions } from "../schema.js";
import { TreeMap } from "../snapshot.js";
import { isPlainObject, Spot } from "../spot.js";
import type { StructField } from "../struct.js";
import type { Key } from "../tree.js";
import { isAbove } from "../undo.js";
import { pruned } from "./prune.js";
import { assignable, named, type RawStep, readData, readIndex, readPath, readStep } from "./read.js";
import { type FormConflict, SaveReport } from "./report.js";
import { copyOf, type Saved } from "./saves.js";
import { DataWriter } from "./write.js";
import { Planned, PlanOp, StepType, Wish } from "../../ffi/tables.js";

/** The nth item that a plan creates has the id `NEW:n` in it. */
const NEW = `${"f".repeat(31)}e`;

/** Makes the planned edits. @returns whether the last one removed a value of JSON. */
type Plan = (field: Base<unknown>) => boolean;

export function assign(field: Base<unknown>, data: unknown, options: AssignOptions<unknown>): void {
  field.core.step(() => {
    const [at, why] = [Spot.of(field), field.whyGone() ?? whyRemovedSince(field, options)];
    if (why) {
      if (isPlainObject(options) && "base" in options) reportDropped(field, data, options.base);
      throw at.refusal(why, "OUT_OF_RANGE");
    }
    if (data === undefined && at.type.kind !== "lwwRegister") throw at.refusal("expected data in the form of a snapshot, not undefined");
    // A base that is passed bare would be ignored, and the data would take back what others did.
    if (!isPlainObject(options) || Object.keys(options).some((name) => name !== "base")) throw at.refusal("the second argument must be { base }");
    // An empty register has the snapshot `undefined`. For other fields, that means no base.
    const base = "base" in options && at.type.kind === "lwwRegister" ? options.base : (options.base ?? field.current());
    if ("base" in options && base === options.base) save(field, at, base, data);
    else if (base !== data) write(field, at, Wish.Assign, { base, ownNodes: [] }, data).tell();
  });
}

/** Saves a form. If it was saved before, this starts from that save. */
function save(field: Base<unknown>, at: Spot, base: unknown, data: unknown): void {
  const { saves, isDrafting } = field.core;
  // The function of a commit may run again, or be refused.
  const last = (isDrafting ? undefined : saves.last(field, base, data)) ?? { base, ownNodes: [] };
  if (last.base === data) return;

  const report = write(field, at, Wish.Save, last, data);
  if (!isDrafting) {
    const copy = copyOf(data);
    const { nextBase } = report;
    const saved = nextBase.of(at, { base: last.base, data: copy, now: field.current(), isComplete: false });
    saves.add(field, base, copy, { base: saved, ownNodes: [...last.ownNodes, ...nextBase.ownNodes] });
  }
  report.tell();
}

/** Writes what differs between a base and some data. */
function write(field: Base<unknown>, at: Spot, wish: Wish, { base, ownNodes }: Saved, data: unknown): SaveReport {
  const { moves } = field.core;
  const planned = ([was, is]: readonly unknown[], report: SaveReport) => {
    const from = new DataWriter(moves).write(at, was);
    for (const id of ownNodes) from.to.raw(bytesOfId(moves.reduce(movedId, id)));
    return plan(field, at, wish, from, new DataWriter().write(at, is), report);
  };

  const root = field.settled();
  const report = new SaveReport(field);
  const run = planned(pruned(at, base, data), report);

  // The report of a dropped change has the whole item.
  if (report.dropped.splice(0).length > 0) {
    const whole = new SaveReport(field);
    whole.mayWrite = false;
    planned([base, data], whole);
    report.dropped.push(...whole.dropped);
  }
  run(root);
  return report;
}

/** A base with content shows that a missing key was there. The changes of its form alone would bring back a part of it. */
function whyRemovedSince(field: Base<unknown>, options: AssignOptions<unknown>): string | undefined {
  const base = isPlainObject(options) ? options.base : undefined;
  if (base === undefined || !field.keyCreation() || equal(base, field.current())) return undefined;
  return "the key was removed from its map";
}

/** Reports a form's changes of a place that is gone, so that they are kept even if nobody catches the error. */
function reportDropped(field: Base<unknown>, data: unknown, base: unknown): void {
  const [report, written] = [new SaveReport(field), completed(field.type, data, base)];
  if (data === base || (!isMap(written) && equal(written, base))) return;
  report.dropped.push([field.path as Key[], written]);
  report.tell();
}

/** Copies the data of a form, which may be reactive and go on changing. The fields that it leaves out are those of the base. */
function completed(type: AnyType | undefined, data: unknown, base?: unknown): unknown {
  if (Array.isArray(data)) return data.map((item) => completed(undefined, item));
  if (!isPlainObject(data) && !isMap(data) && !(data instanceof TreeMap)) return data;
  const seen = (type?.fields ? base : undefined) as Record<string, unknown> | undefined;
  const entries = isPlainObject(data) ? Object.entries({ ...seen, ...data }) : [...(data as Map<string, unknown>)];
  const copies = entries.map(([name, part]) => [name, completed(type?.fields?.[name], part, seen?.[name])] as const);
  return isPlainObject(data) ? Object.fromEntries(copies) : new Map(copies);
}

/** Writes what a form's conflict reports. */
export function assignAgain(root: Base<unknown>, { kind, path, written, shown }: Pick<FormConflict, "path" | "written" | "shown"> & { kind: string }, origin: unknown): void {
  const [{ core }, top, base, next, report] = [root, Spot.of(root), new DataWriter(root.core.moves), new DataWriter(), new SaveReport(root)];
  let [at, isValue] = [top, false];
  const names = path.map((name) => {
    const field = at.type.fields?.[name];
    isValue = Boolean(at.type.json) || at.type.kind === "lwwMap";
    at = at.below(name, field);
    return field?.key ?? name;
  });
  if (kind === "moved" || (isValue && written !== undefined)) next.any(written);
  else next.write(at, written);
  const way = new DataWriter();
  way.any(names);
  const items = bytesOf(seam.removed_around(core.doc, way.to.done())).slice();
  // A rich text takes only its own snapshots as a base.
  base.write(at, items.length === 0 && moments.has(shown as object) ? shown : undefined).any(names);
  if (items.length > 0) core.undone(answerOf(seam.settle_conflict(core.doc, items, 1)), origin);
  plan(root, top, kind === "moved" ? Wish.MoveAgain : Wish.Again, base, next, report)(root.settled());
}

/** The data of an item, a node or a key that is about to be added to a container. */
export class ItemData {
  readonly #container: Base<unknown>;
  readonly #at: Spot;
  readonly #data: DataWriter;

  /** @throws if the data does not fit the schema. */
  constructor(container: Base<unknown>, name: Key, data: unknown) {
    this.#container = container;
    this.#at = Spot.of(container).below(name);
    this.#data = new DataWriter().write(this.#at, data);
  }

  /** The encoded value, if the item is a register. */
  get value(): Uint8Array | undefined {
    return this.#at.type.kind === "lwwRegister" ? this.#data.to.done() : undefined;
  }

  /**
   * Adds the item with its data in one edit. `where` is the parent of a node, or a key. Returns the counter of its id, or 1 for a key.
   * If it returns 0, nothing was written: then make an empty item, and fill that by the {@link plan}.
   */
  addAsRow(where: Uint8Array, index: number): number {
    const container = this.#container;
    const { core } = container;
    if (index !== index >>> 0 || this.#data.rich.length > 0 || !core.admitsFreely(container) || !core.recordsAlike(container)) return 0;

    // The histories must know of an edit before it is made, and so before it is certain.
    const checkpoints = core.histories.map((history) => history.checkpoint());
    const counter = container.change((doc, handle) => seam.insert_row(doc, handle, where, index, this.#data.to.done()));
    if (counter === 0) for (const restore of checkpoints) restore();
    return counter;
  }

  /** The plan lasts until the edit ends. @throws if the data is refused. */
  plan(): Plan {
    return plan(this.#container, this.#at, Wish.NewItem, new DataWriter().write(this.#at, undefined), this.#data);
  }
}

/** @throws if the data is refused. Nothing is written then. */
export function plan(asked: Base<unknown>, at: Spot, wish: Wish, base: DataWriter, next: DataWriter, report?: SaveReport): Plan {
  const { core } = asked;
  // Only a history of a field within this one can divide the edits.
  const scopes = report ? core.histories.flatMap(({ paths }) => paths).filter((path) => isAbove(at.path, path)) : [];
  const scope = Math.max(0, ...scopes.map(({ length }) => length - at.path.length));
  const mayWrite = report?.mayWrite === true && scope === 0 && base.rich.length + next.rich.length === 0 && core.admitsFreely(asked);
  const ask = (handle: number) => answerOf(seam.plan(core.doc, handle, wish, scope, Number(mayWrite), base.to.done(), next.to.done()));
  // The histories must know of an edit before it is made, and so before it is certain.
  const checkpoints = mayWrite ? core.histories.map((history) => history.checkpoint()) : [];
  let from!: Reader;
  if (mayWrite) asked.settled().change((_, handle) => ((from = ask(handle)), 0));
  else from = asked.reach(ask);
  const code = from.byte();
  if (code === Planned.Written && from.done) return () => false;
  if (code !== Planned.Written) for (const restore of checkpoints) restore();
  if (code !== Planned.Entries && code !== Planned.Written) {
    const [why, [path]] = [from.blockText(), named(at.type, readValue(from) as Value[])];
    throw at.shownAs(() => [...at.shownPath, ...path]).refusal(why, refused(code).code);
  }
  const created: string[] = [];
  const idOf = (id: string) => (id.startsWith(NEW) ? (created[counterOf(id) - 1] ?? id) : id);
  const below = (field: Base<unknown>, { tag, value }: RawStep) =>
    // The places in JSON and in maps of values have no objects.
    field.type.json || !(field.type.item ?? field.type.fields) ? field :
    tag === StepType.Field ? ((field as StructField).byKey(value as string) as Base<unknown>) : field.child(tag === StepType.Item ? idOf(value as string) : (value as Key));
  // Neighbouring runs that lie in the same scopes are written in one call.
  const writes: [RawStep[], number | ((field: RichTextField) => void), runs?: number, inScopes?: string][] = [];
  while (!from.done) {
    const [path, bytes] = [readPath(from), from.block()];
    if (bytes[0] === PlanOp.Dropped) {
      const rest = new Reader(bytes, 1);
      const [names, type] = named(at.type, [...path, readStep(rest)].map(({ value }) => value));
      report?.dropped.push([[...at.path, ...names] as Key[], assignable(type, readData(rest))]);
      continue;
    }
    if (bytes[0] === PlanOp.Pairing) {
      report?.nextBase.readPairing(report.pathOf(path), new Reader(bytes, 1));
      continue;
    }
    if (bytes[0] === PlanOp.Loss) {
      report?.readLoss(path, new Reader(bytes, 1), base);
      continue;
    }
    if (bytes[0] !== PlanOp.Foreign) {
      const [last, inScopes] = [writes.at(-1), scopes.map((outer) => isAbove(outer, path.reduce(below, asked).path)).join()];
      if (last?.[3] === inScopes) last[2]!++;
      else writes.push([path, new Reader(bytes, 1).u32(), 1, inScopes]);
      continue;
    }
    const numbers = new Reader(bytes, 1);
    const [was, is] = [base.rich[readIndex(numbers)], next.rich[readIndex(numbers)]];
    const [spot, now] = [(is ?? was)?.[0] ?? at, report && path.reduce(below, asked).current()];
    const writeText = planRichText(spot, [was?.[1], now, is?.[1]]);
    if (!writeText) continue;
    writes.push([path, (field) => {
      const saved = writeText(field);
      if (wish === Wish.Save) report?.nextBase.addRichText(field.path as Key[], saved());
    }]);
    if (wish === Wish.Save && was && was[1] !== now) report?.watchRichText(path, checkedBlocks(spot, was[1], 0), checkedBlocks(spot, is?.[1], 0));
  }
  return (root) => {
    let hasRemoved = false;
    for (const [path, edit, runs] of writes) {
      const field = path.reduce(below, root);
      if (typeof edit === "function") edit(field as RichTextField);
      else {
        const run = (doc: number, handle: number) => {
          const made = answerOf(seam.write_planned(doc, handle, edit, runs!));
          hasRemoved = made.byte() === 1;
          while (!made.done) created.push(readId(made));
          return 0;
        };
        root.change(run, undefined, field);
      }
    }
    return hasRemoved;
  };
}
