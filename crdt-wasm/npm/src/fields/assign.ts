// Turns plain data into edits. All of it is checked and planned before the first write, so data that is refused changes nothing.
import { placed } from "../base/path.js";
import type { Value } from "../base/values.js";
import { movedId } from "../seam/moves.js";
import type { Base } from "./base.js";
import type { Counter } from "./counter.js";
import type { Flag } from "./flag.js";
import type { Json, JsonValue } from "./json.js";
import type { ListField } from "./list.js";
import type { LwwMap } from "./lwwmap.js";
import type { MapField } from "./map.js";
import { keyOf, match, resembles, rising } from "./match.js";
import { planTree } from "./movable/plan.js";
import { idsOfSnapshots } from "./order.js";
import type { LwwRegister } from "./register.js";
import { planRichText } from "./rich/assign.js";
import type { AnyType, AssignOptions, Kind, Schema } from "./schema.js";
import type { ValueSet } from "./set.js";
import { containerOf, isPlainObject, Spot } from "./spot.js";
import type { TextField } from "./text.js";
import type { Key } from "./tree.js";
import type { WholeMap } from "./wholemap.js";
import { mergeTexts, splicesBetween } from "./words.js";

/** So many UTF-16 code units fit one insertion, whatever the characters are. */
const TEXT_MAX = 40 << 20;

/** The edits of a field; nothing if it needs none. It is a method's type, so that the plan for one kind counts as a plan for a field. */
export type Plan<F = unknown> = { write(field: F): unknown }["write"] | undefined;

/** What the data was made from, what the field holds now, and the data. `undefined` stands for an empty field. */
export type Versions<V = unknown> = readonly [base: V, now: V, next: V];

export function assign(field: Base<unknown>, data: unknown, options: AssignOptions<unknown>): void {
  field.core.step(() => {
    const [at, why] = [Spot.of(field), field.whyGone()];
    if (why) throw at.refusal(why, "OUT_OF_RANGE");
    if (data === undefined && at.type.kind !== "lwwRegister") throw at.refusal("undefined is no data");
    // A base that is passed bare would be ignored, and the data would take back what others did.
    if (!isPlainObject(options) || Object.keys(options).some((name) => name !== "base")) throw at.refusal("the second argument must be { base }");
    const now = field.current();
    // An empty register has the snapshot `undefined`. For other fields, that means no base.
    const base = "base" in options && at.type.kind === "lwwRegister" ? options.base : (options.base ?? now);
    plan(at, [base, now, data])?.(field.settled());
  });
}

/** Plans the content of a new item of a list or map. */
export function planItem(container: Base<unknown>, name: Key, data: unknown): Plan<Base<unknown>> {
  return plan(Spot.of(container).below(name), [undefined, undefined, data]);
}

function each<V, R>([base, now, next]: Versions<V>, read: (data: V) => R): Versions<R> {
  const first = read(base);
  return [first, now === base ? first : read(now), read(next)];
}

function all<F>(plans: readonly Plan<F>[]): Plan<F> {
  return plans.some(Boolean) ? (field) => plans.forEach((write) => write?.(field)) : undefined;
}

/** Edits are made in one order, so that equal data gives equal seeds. */
const sorted = <T>(items: Iterable<T>, by: (item: T) => Key): T[] => [...items].sort((one, other) => (by(one) < by(other) ? -1 : 1));

const under = (name: Key, write: Plan): Plan<Base<unknown>> => write && ((field) => write(field.child(name)));

function plan(at: Spot, versions: Versions): Plan {
  const [[base, , next], { type }] = [versions, at];
  if (type.json && next === undefined) throw at.expected("JSON", next);
  if (base === next) return undefined;
  if (at.isTooDeep) throw at.refusal("nested too deep, or contains itself");
  const write = (type.json ? json : PLANNERS[type.kind])(at, versions);
  if (write && type.red && !at.core.isDrafting) throw at.refusal("it is red: edit it inside doc.commit", "SCHEMA");
  return write;
}

function counter(at: Spot, versions: Versions): Plan<Counter> {
  const [base, , next] = each(versions, (count = 0) => {
    if (typeof count !== "bigint" && !Number.isSafeInteger(count)) throw at.expected("an integer", count);
    return BigInt(count as number);
  });
  const by = Number(next - base);
  if (by === 0) return undefined;
  if (at.type.kind === "boundedCounter") throw at.refusal("a boundedCounter changes only by increment and tryDecrement", "SCHEMA");
  if (!Number.isSafeInteger(by) || (by < 0 && at.type.kind === "gCounter")) throw at.refusal(`it cannot count from ${base} to ${next}`, "OUT_OF_RANGE");
  return (field) => field.by(by);
}

function flag(at: Spot, [base = false, now = false, next = false]: Versions): Plan<Flag> {
  if (typeof next !== "boolean") throw at.expected("a boolean", next);
  return next === base || next === now ? undefined : (field) => field.set(next);
}

function register(at: Spot, versions: Versions): Plan<Pick<LwwRegister<Value>, "set" | "clear">> {
  const [base, now, next] = each(versions, (data) => (at.type.kind === "mvRegister" || data === undefined ? at.array(data) : [data]));
  const values = next.map((value) => at.value(value));
  try {
    if ([base, now].some((old) => old.length === values.length && old.every((value, nth) => keyOf(value) === keyOf(values[nth])))) return undefined;
  } catch (error) {
    // The base is the caller's data, too.
    throw placed(error, at.shownPath);
  }
  const [value, rival] = values;
  if (rival !== undefined) throw at.refusal("one replica cannot write several values");
  return (field) => (value === undefined ? field.clear() : field.set(value));
}

function set(at: Spot, versions: Versions): Plan<ValueSet<Value>> {
  const [base, now, next] = each(versions, (data) => {
    const elements = at.array(data).map((element, index) => at.below(index).value(element));
    return new Map(elements.map((element) => [keyOf(element), element]));
  });
  const plans: Plan<ValueSet<Value>>[] = [];
  for (const [key, element] of base) if (!next.has(key) && now.has(key)) plans.push((field) => field.delete(element));
  if (plans.length > 0 && at.type.kind === "gSet") throw at.refusal("nothing can be removed from a gSet");
  const added = [...next].filter(([key]) => !base.has(key) && !now.has(key));
  for (const [, element] of sorted(added, ([key]) => `${typeof key} ${String(key)}`)) plans.push((field) => field.add(element));
  return all(plans);
}

function text(at: Spot, versions: Versions): Plan<TextField> {
  const [base, now, next] = each(versions, (data = "") => {
    if (typeof data !== "string") throw at.expected("a string", data);
    if (/\p{Surrogate}/u.test(data)) throw at.refusal("text with half a surrogate pair");
    return data;
  });
  if (next.length > TEXT_MAX) throw at.refusal(`longer than ${TEXT_MAX} characters`, "TOO_LARGE");
  const splices = splicesBetween(now, mergeTexts(base, now, next));
  return splices.length > 0 ? (field) => field.apply(splices) : undefined;
}

function struct(at: Spot, versions: Versions): Plan<Base<unknown>> {
  const fields = at.type.fields as Schema;
  const [base, now, next] = each(versions, (data) => at.entries(data));
  for (const name of next.keys()) if (!Object.hasOwn(fields, name)) throw at.below(name).refusal("the schema has no such field");
  const isMeant = ([name, { kind }]: [string, AnyType]) => at.isInList || (kind === "lwwRegister" ? next.has(name) : next.get(name) !== undefined);
  const meant = sorted(Object.entries(fields).filter(isMeant), ([name, { key = name }]) => key);
  return all(meant.map(([name, type]) => under(name, plan(at.below(name, type), [base.get(name), now.get(name), next.get(name)]))));
}

function map(at: Spot, versions: Versions): Plan {
  const { kind, whole, item } = at.type;
  const [base, now, next] = each(versions, (data) => at.entries(data));
  const plans: Plan[] = [];
  for (const key of base.keys()) {
    if (next.has(key) || !now.has(key)) continue;
    if (kind === "growMap") throw at.below(key).refusal("no key can be removed from a growMap");
    plans.push((field: WholeMap<unknown, unknown, Key>) => field.delete(key));
  }
  const changed = [...next].filter(([key, data]) => !base.has(key) || data !== base.get(key));
  for (const [key, data] of sorted(changed, ([name]) => name)) {
    const [inner, keys] = [at.below(key), at.type.keys === "number" ? "number" : "string"];
    if (typeof key !== keys) throw inner.expected(`a ${keys} as the key`, key);
    inner.value(key, "key");
    if (data === undefined) throw inner.refusal("undefined is no data: leave the key out");
    // A key that was added on both sides is overwritten. In JSON, both share the object.
    const three: Versions = [(base.has(key) || item?.json ? base : now).get(key), now.get(key), data];
    const write = kind === "lwwMap" ? entry(inner, key as string, three) : under(key, plan(inner, three));
    if (!now.has(key) && base.has(key) && (whole || item?.json)) continue;
    if (!now.has(key) && whole) plans.push((field: WholeMap<unknown, unknown, Key>) => field.set(key));
    plans.push(write);
  }
  if (item?.json && versions[1] && plans.some(Boolean)) plans.push(sweep);
  return all(plans);
}

/** Drops the late edits under keys that were removed from an object of JSON: those keys have a container and no register. */
function sweep(object: MapField<unknown, unknown>): void {
  const shown = new Set(object.readKeys());
  for (const kind of ["map", "list"] as const) for (const key of object.readKeys(kind)) if (!shown.has(key)) object.delete(key);
}

function entry(at: Spot, key: string, versions: Versions): Plan<LwwMap<Value>> {
  const write = register(at, versions);
  return write && ((field) => write({ set: (value) => field.set(key, value), clear: () => field.delete(key) }));
}

function list(at: Spot, versions: Versions): Plan<ListField<unknown, unknown>> {
  const [base, now, next] = each(versions, (data) => at.array(data));
  // A scalar has no parts to keep, so another one is another item.
  const isEdit = (old: unknown, data: unknown) => (typeof old === "object" || at.type.item?.kind === "text") && resembles(old, data);
  const [sources, present] = [match(base, next, at.type.idKey, isEdit), indexesNow(at, versions)];
  const [kept, staying] = [new Set(sources), rising(sources)];
  const removed = present.filter((is, was) => is >= 0 && !kept.has(was));
  const items = sources
    .map((was, index) => {
      const is = present[was] ?? -1;
      return { is, isNew: was < 0, stays: staying.has(index), write: plan(at.below(index), [base[was], now[is], next[index]]) };
    })
    .filter(({ is, isNew }) => isNew || is >= 0);
  if (removed.length === 0 && items.every(({ stays, write }) => stays && !write)) return undefined;
  return (field) => {
    const ids = now.length > 0 ? field.ids() : [];
    for (const is of removed) field.remove(ids[is] as string);
    let previous: string | undefined;
    for (const { is, stays, write } of items) {
      let id = ids[is] as string;
      if (!stays) {
        const to = previous === undefined ? 0 : field.indexOf(previous) + 1;
        if (is < 0) ({ id } = field.insert(to));
        else field.move(id, field.indexOf(id) < to ? to - 1 : to);
      }
      write?.(field.child(id));
      previous = id;
    }
  };
}

/** For each item of the base, its index now, or −1 if it was removed. */
function indexesNow(at: Spot, versions: Versions): number[] {
  const [base = [], now = []] = versions as Versions<unknown[] | undefined>;
  if (base === now) return [...base.keys()];
  const [were, are] = [idsOfSnapshots.get(base), idsOfSnapshots.get(now)];
  if (!were || !are) return match(now, base, at.type.idKey);
  const indexes = new Map(are.map((id, index) => [id, index]));
  return were.map((id) => indexes.get(id) ?? indexes.get(at.core.moves.reduce(movedId, id)) ?? -1);
}

function json(at: Spot, [base, now, next]: Versions): Plan<JsonValue> {
  const kind = containerOf(next);
  if (kind === "map" ? !isPlainObject(next) : typeof next === "bigint") throw at.expected("JSON", next);
  const tag = at.value(kind ? { map: {}, list: [] }[kind] : next) as Json;
  if (!kind) return next === now ? undefined : (field) => field.replace(tag);
  const [from, here] = [base, now].map((old) => (containerOf(old) === kind ? old : undefined));
  const write = plan(new Spot(at.core, at.type.json?.[kind] as AnyType, at.path, at.levels, at.isInList, at.pathInData), [kind === "list" ? (from ?? here) : from, here, next]);
  // Somebody has replaced the container that this edits.
  if (from && !here) return undefined;
  return all<JsonValue>([here ? undefined : (field) => field.replace(tag), write && ((field) => write(field.container(kind)))]);
}

const PLANNERS: Record<Kind, (at: Spot, versions: Versions) => Plan> = {
  gCounter: counter,
  pnCounter: counter,
  boundedCounter: counter,
  counter,
  lwwRegister: register,
  mvRegister: register,
  ewFlag: flag,
  dwFlag: flag,
  gSet: set,
  orSet: set,
  rwSet: set,
  map,
  lwwMap: map,
  growMap: map,
  richText: planRichText,
  struct,
  text,
  list,
  tree: (at, versions) => planTree(at, versions, plan),
};
