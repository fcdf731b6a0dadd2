// crdt-core turns plain data into edits. They are made here through the fields, which keep snapshots and histories up to date.
// New items and the places in JSON have no such objects: Rust keeps those edits, and makes each run of them in one call.
import { Reader } from "../../base/bytes.js";
import { readValue, type Value } from "../../base/values.js";
import { answerOf, refused, seam } from "../../ffi/wasm.js";
import type { Base } from "../base.js";
import type { Counter } from "../counter.js";
import type { Flag } from "../flag.js";
import { counterOf, readId } from "../ids.js";
import type { JsonRoot } from "../json/field.js";
import type { ListField } from "../list.js";
import type { LwwMap } from "../lwwmap.js";
import type { TreeField } from "../movable/field.js";
import { TOPS } from "../movable/outline.js";
import type { LwwRegister } from "../register.js";
import { planRichText } from "../rich/assign.js";
import type { RichTextField } from "../rich/field.js";
import type { AssignOptions } from "../schema.js";
import type { ValueSet } from "../set.js";
import { readSplices } from "../splice.js";
import { isPlainObject, Spot } from "../spot.js";
import type { StructField } from "../struct.js";
import type { TextField } from "../text.js";
import type { Key } from "../tree.js";
import type { WholeMap } from "../wholemap.js";
import { pruned } from "./prune.js";
import { assignable, named, type RawStep, readData, readIndex, readPath, readStep } from "./read.js";
import { DataWriter } from "./write.js";
import { PlanOp, StepType, Wish } from "../../ffi/tables.js";

/** The nth item that a plan creates has the id `NEW:n` in it. */
const NEW = `${"f".repeat(31)}e`;

/** Makes the planned edits. @returns whether the last one removed a value of JSON. */
type Plan = (field: Base<unknown>) => boolean;

/** The data for an item that was removed since the base. */
export type Dropped = [path: Value[], data: unknown];

export function assign(field: Base<unknown>, data: unknown, options: AssignOptions<unknown>): void {
  field.core.step(() => {
    const [at, why] = [Spot.of(field), field.whyGone()];
    if (why) throw at.refusal(why, "OUT_OF_RANGE");
    if (data === undefined && at.type.kind !== "lwwRegister") throw at.refusal("undefined is no data");
    // A base that is passed bare would be ignored, and the data would take back what others did.
    if (!isPlainObject(options) || Object.keys(options).some((name) => name !== "base")) throw at.refusal("the second argument must be { base }");
    // An empty register has the snapshot `undefined`. For other fields, that means no base.
    const base = "base" in options && at.type.kind === "lwwRegister" ? options.base : (options.base ?? field.current());
    if (base === data) return;
    const dropped: Dropped[] = [];
    const planned = ([was, is]: readonly unknown[]) => plan(field, at, Wish.Assign, new DataWriter(field.core.moves).write(at, was), new DataWriter().write(at, is), dropped);
    const write = planned(pruned(at, base, data));
    // A report has the whole item.
    if (dropped.splice(0).length > 0) planned([base, data]);
    write(field.settled());
    for (const change of dropped) field.core.onDropped?.(...change);
  });
}

/** Plans the content of a new item of a list or map. The plan lasts until the edit ends. */
export function planItem(container: Base<unknown>, name: Key, data: unknown): Plan | undefined {
  if (data === undefined) return undefined;
  const at = Spot.of(container).below(name);
  return plan(container, at, Wish.NewItem, new DataWriter().write(at, undefined), new DataWriter().write(at, data));
}

/** @throws if the data is refused. Nothing is written then. */
export function plan(asked: Base<unknown>, at: Spot, wish: Wish, base: DataWriter, next: DataWriter, dropped?: Dropped[]): Plan {
  const from = asked.reach((handle) => answerOf(seam.plan(asked.core.doc, handle, wish, base.to.done(), next.to.done())));
  const code = from.byte();
  if (code !== 0) {
    const [why, [path]] = [from.blockText(), named(at.type, readValue(from) as Value[])];
    throw at.shownAs(() => [...at.shownPath, ...path]).refusal(why, refused(code).code);
  }
  const created: string[] = [];
  const idOf = (id: string) => (id.startsWith(NEW) ? (created[counterOf(id) - 1] ?? id) : id);
  const below = (field: Base<unknown>, { tag, value }: RawStep) =>
    tag === StepType.Field ? ((field as StructField).byKey(value as string) as Base<unknown>) : field.child(tag === StepType.Item ? idOf(value as string) : (value as Key));
  const writes: (readonly [RawStep[], Uint8Array | ((field: RichTextField) => void)])[] = [];
  while (!from.done) {
    const [path, bytes] = [readPath(from), from.block()];
    if (bytes[0] === PlanOp.Dropped) {
      const rest = new Reader(bytes, 1);
      const [names, type] = named(at.type, [...path, readStep(rest)].map(({ value }) => value));
      dropped?.push([[...at.path, ...names], assignable(type, readData(rest))]);
      continue;
    }
    if (bytes[0] !== PlanOp.Foreign) {
      writes.push([path, bytes]);
      continue;
    }
    const numbers = new Reader(bytes, 1);
    const [was, is] = [base.rich[readIndex(numbers)], next.rich[readIndex(numbers)]];
    const write = planRichText((is ?? was)?.[0] ?? at, [was?.[1], wish === Wish.Assign ? path.reduce(below, asked).current() : undefined, is?.[1]]);
    if (write) writes.push([path, write]);
  }
  return (root) => {
    let hasRemoved = false;
    for (const [path, write] of writes) {
      const field = path.reduce(below, root);
      if (typeof write === "function") write(field as RichTextField);
      else if (write[0] === PlanOp.Json) hasRemoved = (field as JsonRoot).write(new Reader(write, 1).u32());
      else edit(field, new Reader(write), idOf, created);
    }
    return hasRemoved;
  };
}

function edit(field: Base<unknown>, from: Reader, idOf: (id: string) => string, created: string[]): unknown {
  const [list, tree] = [field as ListField<unknown, unknown>, field.type.kind === "tree" ? (field as TreeField<unknown, unknown>) : undefined];
  switch (from.byte()) {
    case PlanOp.NewItems:
      return field.edit((doc, handle) => {
        const [made, known] = [answerOf(seam.write_planned(doc, handle, from.u32(), 0)), field.known()];
        while (!made.done) {
          created.push(readId(made));
          if (made.byte() > 0) known?.note(created.at(-1) as string);
        }
        return 1;
      });
    case PlanOp.Add:
      return (field as Counter).by(from.float());
    case PlanOp.Flag:
      return (field as Flag).set(from.byte() === 1);
    case PlanOp.Write: {
      const [register, value] = [field as LwwRegister<Value>, readData(from) as Value | undefined];
      return value === undefined ? register.clear() : register.set(value);
    }
    case PlanOp.Splice:
      return (field as TextField).apply(readSplices(new Reader(from.block())));
    case PlanOp.Insert:
      return field.type.whole ? (field as WholeMap<unknown, unknown, Key>).set(readValue(from) as Key) : (field as ValueSet<Value>).add(readValue(from));
    case PlanOp.Put:
      return (field as LwwMap<Value>).set(readStep(from).value as string, readData(from) as Value);
    case PlanOp.Remove: {
      const { tag, value } = readStep(from);
      return tag === StepType.Item ? list.remove(value as string) : (field as ValueSet<Value>).delete(value);
    }
    default: {
      const [moved, parent, index] = [readId(from), TOPS[from.byte()] ?? idOf(readId(from)), readIndex(from)];
      return tree ? tree.move(moved, parent, index < 0 ? undefined : index) : list.move(moved, index);
    }
  }
}
