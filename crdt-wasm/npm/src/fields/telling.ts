// Says the parts of a report in the application's words.
import { hex } from "../base/bytes.js";
import type { Path } from "../base/field.js";
import { once } from "../base/once.js";
import { encodeValue, type Value } from "../base/values.js";
import { Observation, StepType } from "../ffi/tables.js";
import type { Base } from "./base.js";
import type { Change } from "./change.js";
import type { Observed, RawChange } from "./changes.js";
import type { Core } from "./core.js";
import { JsonRoot } from "./json/field.js";
import { changesOfNew, JsonMirror } from "./json/mirror.js";
import { ListField } from "./list.js";
import { LwwMap } from "./lwwmap.js";
import { GrowMap } from "./map.js";
import { TreeField } from "./movable/field.js";
import { type FillPart, type LazyChanges, type OverwrittenPart, type ReportPart, Section } from "./parts.js";
import type { RawStep } from "./plain/read.js";
import { type Contents, contentsOf, type NewKey } from "./rows/contents.js";
import type { Fill } from "./rows/fill.js";
import { type AnyType, hasKind, type Kind } from "./schema.js";
import type { GrowSet } from "./set.js";
import { StructField } from "./struct.js";
import type { Key } from "./tree.js";

type AnyMap = GrowMap<unknown, unknown, Key>;
type ListStep = NonNullable<Extract<Change, { kind: "list" }>["steps"]>[number];
type Told = (Change | LazyChanges)[];

/** What came to a set or a list, what went, and what was moved. */
interface Group {
  readonly change: {
    readonly added: Value[];
    readonly removed: Value[];
    readonly moved?: Value[];
    readonly steps?: ListStep[];
  };
  readonly items: Map<string, readonly [item: Value, was: boolean, is: boolean]>;
}

/** Where a change is: at a field, or at an element, an entry, an item or some JSON in that. */
interface Place {
  readonly at: Base<unknown>;
  readonly element?: Value;
  readonly entry?: string;
  readonly item?: Value;
  readonly inJson?: readonly RawStep[];
}

/**
 * That a key of a map appeared or vanished is seen by comparing with the keys that were there before. So those are kept as long as
 * somebody listens, and so is all JSON.
 */
export class Telling {
  readonly #core: Core;
  readonly #known = new Map<string, Set<Key>>();
  /** Each field of JSON that is not empty. */
  readonly #mirrors = new Map<string, JsonMirror>();
  /** Rows whose maps and JSON are not among those yet. They are read when a map or a mirror is missing, or something is removed. */
  readonly #unread: (() => Contents)[] = [];
  /** The mirrors that were written, and the changes of new JSON, in the order in which they will be told. */
  readonly #written = new Map<JsonMirror | LazyChanges, JsonRoot | undefined>();

  constructor(core: Core) {
    this.#core = core;
    this.#learn(core.root);
  }

  /** Whether changes of JSON wait until all that is in the document was reported. */
  get isBehind(): boolean {
    return this.#written.size > 0;
  }

  /** Returns what listeners know of the field of JSON at a path, unless that is empty. */
  mirrorAt(path: Path): JsonMirror | undefined {
    const id = JSON.stringify(path);
    if (!this.#mirrors.has(id)) this.#readRows();
    return this.#mirrors.get(id);
  }

  #writtenMirror(at: JsonRoot): JsonMirror {
    const mirror = this.mirrorAt(at.path) ?? new JsonMirror();
    this.#mirrors.set(idOf(at), mirror);
    this.#written.set(mirror, at);
    return mirror;
  }

  #follow(at: JsonRoot, mirror: JsonMirror, changes?: Told): void {
    this.#written.delete(mirror);
    if (mirror.follow(at, changes).isEmpty) this.#mirrors.delete(idOf(at));
    else this.#mirrors.set(idOf(at), mirror);
  }

  #learn(at: Base<unknown>): void {
    if (!hasMap(at.type)) return;
    if (at instanceof JsonRoot) this.#follow(at, new JsonMirror());
    if (at instanceof StructField) for (const name of Object.keys(at.type.fields ?? {})) this.#learn(at.part(name));
    if (at instanceof GrowMap) {
      const keys = at.readKeys();
      if (keys.length > 0) this.#known.set(idOf(at), new Set(keys));
      if (hasMap(at.type.item)) for (const key of keys) this.#learn(at.entry(key) as Base<unknown>);
    }
    if (hasItems(at)) for (const id of at.readIds()) this.#learn(at.entry(id));
  }

  #readRows(): void {
    for (const contents of this.#unread.splice(0)) {
      const { keys, json } = contents();
      for (const { map, key } of keys) {
        const id = JSON.stringify(map);
        this.#known.set(id, (this.#known.get(id) ?? new Set<Key>()).add(key));
      }
      for (const [field, value] of json) this.#mirrors.set(JSON.stringify(field), new JsonMirror(value));
    }
  }

  /** @param isStepwise whether each index holds after the change before it. If not, they hold before and after a whole merge. */
  tell(parts: readonly ReportPart[], isStepwise: boolean): Told {
    const news = new News(isStepwise);
    for (const part of parts) {
      if ("handle" in part) this.#tellChange(part, news);
      else if ("fill" in part) this.#tellFill(part, news);
      else this.#tellOverwritten(part, news, parts.length > 1);
    }

    const told = news.end();
    if (this.isBehind && this.#core.isTold) this.#tellJson(told);
    for (const [map, keys] of news.maps) {
      if (typeof map === "function") told.push(map);
      else if (keys.size > 0) this.#compare(map, keys, told);
    }

    for (const [fill, { at, contents }] of news.fills) {
      if (hasMap(fill.isContent ? at.type : at.type.item)) this.#unread.push(contents);
    }
    return told.filter((each) => typeof each === "function" || !isEmptyGroup(each));
  }

  #tellJson(told: Told): void {
    for (const [each, at] of this.#written) {
      if (typeof each !== "function") {
        this.#follow(at as JsonRoot, each, told);
      } else {
        this.#written.delete(each);
        told.push(each);
      }
    }
  }

  #tellChange(raw: RawChange, news: News): void {
    const was = raw.before.tag;
    const is = raw.after.tag;
    const isTombstone = was === Observation.Absent && is === Observation.Absent;
    if (news.isStepwise || isTombstone) news.endMerge();

    // Rows that nobody reads would keep the data of removed items for ever.
    if (was === Observation.Present && is === Observation.Absent) this.#readRows();

    const place = this.#find(raw, was <= Observation.Present && is <= Observation.Present, news);
    if (place?.inJson) return this.#writtenMirror(place.at as JsonRoot).note(place.inJson);

    // Only the keys above a tombstone may be different.
    if (!place || isTombstone) return;
    const { at, element, entry, item } = place;
    if (item !== undefined) return news.note(at, item, raw);
    if (was === Observation.Revision || is === Observation.Revision)
      return news.noteRichText(at, was === Observation.Absent);
    if (this.#core.isMixed(at) && !at.type.json && !shows(at, element ?? entry, raw.after)) return;
    if (element !== undefined) return news.note(at, element, raw);

    const change = entry === undefined ? changeOf(at, raw) : registerChange([...at.path, entry], raw);
    if (change) news.changes.push(change);
  }

  #tellFill({ fill, section }: FillPart, news: News): void {
    news.endMerge();
    if (section === Section.Steps) return news.noteSteps(fill);

    const place = this.#find(fill, false, news);
    if (!place) return;
    const { at, inJson = [] } = place;
    if (fill.isInJson) return this.#writtenMirror(at as JsonRoot).noteRows(inJson, fill);

    const contents = news.contentsOf(fill, at);
    const isInJson = section === Section.Written;
    if (!fill.isContent) news.noteRows(at, fill, isInJson);
    if (isInJson)
      this.#written.set(() => contents().json.flatMap(([field, value]) => changesOfNew(field, value)), undefined);
    else news.changes.push(() => contents().changes);

    if (hasMap(fill.isContent ? at.type : at.type.item)) {
      const keys = () => contents().keys.filter(({ isOnlyJson }) => isOnlyJson === isInJson);
      news.maps.set(() => keys().map(changeOfNewKey), new Map());
    }
  }

  #tellOverwritten({ places, changes, section }: OverwrittenPart, news: News, hasOthers: boolean): void {
    if (changes && section === Section.Places) news.changes.push(changes);
    else if (changes) this.#written.set(changes, undefined);
    if (!hasOthers) return;

    // Maps are told in the order in which anything was first written in them.
    for (const { handle, steps } of places) {
      let at = this.#core.nodes.get(handle);
      for (const { value } of steps) {
        if (at instanceof GrowMap) news.keysOf(at);
        at = at?.below(value);
      }
    }
  }

  /** Follows the steps of a change, and notes the keys on them. With `isPresence`, a last step to an item stands for that item. */
  #find({ handle, steps }: Pick<RawChange, "handle" | "steps">, isPresence: boolean, news: News): Place | undefined {
    let at = this.#core.nodes.get(handle);
    for (let depth = 0; depth < steps.length; depth++) {
      const { tag, value } = steps[depth] as RawStep;
      if (at instanceof JsonRoot) return { at, inJson: steps.slice(depth) };
      if (tag === StepType.Element) return at && { at, element: value };
      if (at instanceof LwwMap) return typeof value === "string" ? { at, entry: value } : undefined;

      if (tag === StepType.Field && at instanceof StructField) {
        at = at.byKey(value as string);
      } else if (tag === StepType.Key && at instanceof GrowMap && (at as AnyMap).takes(value)) {
        news.keysOf(at).set(value, false);
        at = at.entry(value) as Base<unknown>;
      } else if (tag === StepType.Item && hasItems(at)) {
        if (isPresence && depth === steps.length - 1) return { at, item: value };
        at = news.itemOf(at, value as string, depth);
      } else {
        // What the schema does not name is kept and passed on, and not told.
        return undefined;
      }
    }
    return at && { at };
  }

  #compare(map: AnyMap, keys: ReadonlyMap<Key, boolean>, told: Told): void {
    const id = idOf(map);
    if (!this.#known.has(id)) this.#readRows();
    const known = this.#known.get(id) ?? new Set();

    const added: Value[] = [];
    const removed: Value[] = [];
    for (const [key, isNew] of keys) {
      const isThere = isNew || map.has(key);
      if (isThere === known.has(key)) continue;
      (isThere ? added : removed).push(key);
      if (isThere) known.add(key);
      else known.delete(key);
    }

    if (known.size > 0) this.#known.set(id, known);
    else this.#known.delete(id);
    if (added.length + removed.length > 0) told.push({ path: map.path, kind: "map", added, removed });
  }
}

/** The changes of one batch, while its report is read. */
class News {
  readonly changes: Told = [];
  /** The keys of each map under which something was written, with whether they are known to be new. Or the changes of new maps. */
  readonly maps = new Map<AnyMap | LazyChanges, Map<Key, boolean>>();
  readonly fills = new Map<Fill, { readonly at: Base<unknown>; readonly contents: () => Contents }>();

  /** Several records may change one element or item. Only how it was at first and how it is at last count. */
  readonly #groups = new Map<string, Group>();
  #latest: readonly [Base<unknown>, Group] | undefined;
  /** The steps of the merge that is being read. */
  readonly #pending: (readonly [Group, ListStep])[] = [];

  /** An edit tells the rich texts that it has begun after its other fields, as released programs have heard them. */
  readonly #begun: Change[] = [];
  readonly #richTexts = new Set<string>();

  /** The items that the last changes led through, by depth. The changes of one item follow each other. */
  readonly #way: Base<unknown>[] = [];

  constructor(readonly isStepwise: boolean) {}

  itemOf(
    container: ListField<unknown, unknown> | TreeField<unknown, unknown>,
    id: string,
    depth: number,
  ): Base<unknown> {
    const last = this.#way[depth];
    if (last?.up === container && last.name === id) return last;

    // The keys of a map are told together only where one object stands for it.
    const item = container.entry(id) as Base<unknown>;
    if (!hasMap(item.type)) this.#way[depth] = item;
    return item;
  }

  keysOf(map: AnyMap): Map<Key, boolean> {
    let keys = this.maps.get(map);
    if (!keys) this.maps.set(map, (keys = new Map()));
    return keys;
  }

  #groupOf(at: Base<unknown>): Group {
    let group = this.#latest?.[0] === at ? this.#latest[1] : this.#groups.get(idOf(at));
    if (!group) {
      const more =
        at instanceof ListField
          ? { kind: "list", moved: [], steps: [] }
          : hasItems(at)
            ? { kind: "tree", moved: [] }
            : { kind: "set" };
      const change = { path: at.path, added: [], removed: [], ...more };
      group = { change, items: new Map() };
      this.#groups.set(idOf(at), group);
      this.changes.push(change as Change);
    }
    this.#latest = [at, group];
    return group;
  }

  /** An element, an item or a node has come, gone or moved. */
  note(at: Base<unknown>, item: Value, { before, after }: RawChange): void {
    const group = this.#groupOf(at);
    if (before.index !== undefined)
      this.#pending.push([group, { action: "remove", index: before.index, id: item as string }]);
    if (after.index !== undefined)
      this.#pending.push([group, { action: "insert", index: after.index, id: item as string }]);

    const key = hasItems(at) ? (item as string) : hex(encodeValue(item));
    const was = group.items.get(key)?.[1] ?? before.tag === Observation.Present;
    group.items.set(key, [item, was, after.tag === Observation.Present]);
  }

  /** Each cell of a rich text has a change of its own, and all are told as one. */
  noteRichText(at: Base<unknown>, isBegun: boolean): void {
    const id = idOf(at);
    if (at.type.kind === "richText" && !this.#richTexts.has(id)) {
      (this.isStepwise && isBegun ? this.#begun : this.changes).push({ path: at.path, kind: "richText" });
    }
    this.#richTexts.add(id);
  }

  contentsOf(fill: Fill, at: Base<unknown>): () => Contents {
    const { type, path } = at;
    const known = this.fills.get(fill) ?? { at, contents: once(() => contentsOf(fill, type, path)) };
    this.fills.set(fill, known);
    return known.contents;
  }

  /** Rows have come to a container: those that hold nothing but JSON, or the others. */
  noteRows(at: Base<unknown>, fill: Fill, areOnlyJson: boolean): void {
    if (!fill.hasIds) {
      fill.names.forEach(
        (key, row) => fill.isOnlyJson(row) === areOnlyJson && this.keysOf(at as AnyMap).set(key, true),
      );
    } else if (!areOnlyJson) {
      const { items } = this.#groupOf(at);
      for (const id of fill.names) items.set(id as string, [id, false, true]);
    }
  }

  noteSteps(fill: Fill): void {
    const list = this.fills.get(fill)?.at;
    const steps = list && this.#groupOf(list).change.steps;
    fill.names.forEach((id, row) => steps?.push({ action: "insert", index: fill.index + row, id: id as string }));
  }

  endMerge(): void {
    if (this.#pending.length === 0) return;
    const steps = this.#pending.splice(0).sort(([, one], [, other]) => turnOf(one) - turnOf(other));
    for (const [{ change }, step] of steps) change.steps?.push(step);
  }

  /** Returns all changes but those of JSON and of maps. */
  end(): Told {
    this.endMerge();
    for (const change of this.#begun) this.changes.push(change);
    for (const { change, items } of this.#groups.values()) {
      for (const [item, was, is] of items.values()) {
        if (was) (is ? change.moved : change.removed)?.push(item);
        else if (is) change.added.push(item);
      }
    }
    return this.changes;
  }
}

function isEmptyGroup(change: Change): boolean {
  return (
    "added" in change &&
    change.added.length + change.removed.length === 0 &&
    !("moved" in change && change.moved.length > 0)
  );
}

function changeOfNewKey({ map, key }: NewKey): Change {
  return { path: [...map], kind: "map", added: [key], removed: [] };
}

/** Whether a place shows this now. If not, it was a field of another kind with the same name that changed. */
function shows(at: Base<unknown>, item: Value | undefined, { tag, number, values }: Observed): boolean {
  const { kind } = at.type;
  if (kind === "text") return tag === Observation.Splices;
  if (kind.endsWith("Set"))
    return item === undefined || (at as GrowSet<Value>).has(item) === (tag === Observation.Present);
  const now = kind === "lwwMap" ? (at as LwwMap<Value>).get(item as string) : at.make(undefined);
  if (tag === Observation.Number || tag === Observation.Off || tag === Observation.On)
    return now === (tag === Observation.Number ? number : tag === Observation.On);
  const all = kind === "mvRegister" ? (now as Value[]) : now === undefined ? [] : [now as Value];
  return (
    tag === Observation.Absent || tag === Observation.Crowded || hex(encodeValue(all)) === hex(encodeValue(values))
  );
}

/** Of one merge, removals come first, from the back. Insertions follow, from the front. */
function turnOf({ action, index }: ListStep): number {
  return action === "remove" ? -1 - index : index;
}

function hasItems(at: unknown): at is ListField<unknown, unknown> | TreeField<unknown, unknown> {
  return at instanceof ListField || at instanceof TreeField;
}

function idOf(at: Base<unknown>): string {
  return JSON.stringify(at.path);
}

function hasMap(type: AnyType | undefined): boolean {
  return hasKind(type, ["map", "growMap"]);
}

const SEEN_OF: Partial<Record<Kind, readonly Observation[]>> = {
  ewFlag: [Observation.Off, Observation.On],
  dwFlag: [Observation.Off, Observation.On],
  lwwRegister: [Observation.Values, Observation.Crowded],
  mvRegister: [Observation.Values, Observation.Crowded],
  text: [Observation.Splices],
};

function registerChange(path: Path, { before, after }: Pick<RawChange, "before" | "after">): Change {
  return {
    path,
    kind: "register",
    before: before.values[0],
    after: after.values[0],
    conflict: after.values.length > 1 || after.tag === Observation.Crowded,
  };
}

function changeOf({ path, type: { kind } }: Base<unknown>, { before, after }: RawChange): Change | undefined {
  const seen = [before.tag, after.tag].filter((tag) => tag !== Observation.Absent);
  const wanted = SEEN_OF[kind] ?? (kind.endsWith("ounter") ? [Observation.Number] : []);
  // Another kind under the same name is another field.
  if (seen.length === 0 || !seen.every((tag) => wanted.includes(tag))) return undefined;
  switch (seen[0]) {
    case Observation.Number: {
      const [from, to] = [before.number, after.number];
      const by = typeof from === "number" && typeof to === "number" ? to - from : BigInt(to) - BigInt(from);
      return { path, kind: "counter", by };
    }
    case Observation.Values:
    case Observation.Crowded:
      return registerChange(path, { before, after });
    case Observation.Splices:
      return { path, kind: "text", splices: after.splices };
    default:
      return { path, kind: "flag", value: after.tag === Observation.On };
  }
}
