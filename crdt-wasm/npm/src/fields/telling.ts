// Turns the wasm's report of an edit or a merge into the `Change` events that listeners get. To "tell" means to make
// these events.
//
// - A report consists of parts (see `parts.ts`): raw changes, fills, and overwrites of registers.
// - A raw change gives a place, by a handle and the steps below it, and what a reader observed there before and after.
// - A fill is a group of new items or keys that were written at once. Its rows are their encoded data, which is decoded
//   only when a listener reads the changes.
// - The content of an item that has come or gone whole is one raw change with its data. That, too, is decoded only
//   when a listener reads the changes.
// - A mirror is the last known content of a field of JSON. Comparing the field with it gives the changes.
import type { Path } from "../base/field.js";
import { once } from "../base/once.js";
import { encodeValue, type Value } from "../base/values.js";
import { Observation, StepType } from "../ffi/tables.js";
import type { Base } from "./base.js";
import type { Change } from "./change.js";
import { ABSENT, type Observed, PRESENT, type RawChange } from "./changes.js";
import type { Core } from "./core.js";
import { Entries } from "./entries.js";
import { JsonRoot } from "./json/field.js";
import { changesOfNew, changesOfRemoved, JsonMirror } from "./json/mirror.js";
import { Known } from "./known.js";
import { ListField } from "./list.js";
import { LwwMap } from "./lwwmap.js";
import { GrowMap } from "./map.js";
import { TreeField } from "./movable/field.js";
import { type FillPart, type LazyChanges, type OverwrittenPart, type Reports, Section } from "./parts.js";
import { PathMap } from "./paths.js";
import { contentsOfItem } from "./plain/content.js";
import type { RawStep } from "./plain/read.js";
import { type Contents, contentsOf, type NewKey } from "./rows/contents.js";
import type { Fill } from "./rows/fill.js";
import { type AnyType, hasKind, type Kind } from "./schema.js";
import type { GrowSet } from "./set.js";
import { StructField } from "./struct.js";
import { byKey, type Key } from "./tree.js";

type AnyMap = GrowMap<unknown, unknown, Key>;
type ListStep = NonNullable<Extract<Change, { kind: "list" }>["steps"]>[number];
/** Finished changes, and functions that make some on demand. */
type Changes = (Change | LazyChanges)[];

/** The single change that gathers all additions, removals and moves of one set, list or tree. */
interface Group {
  readonly change: {
    readonly added: Value[];
    readonly removed: Value[];
    readonly moved?: Value[];
    readonly steps?: ListStep[];
  };
  /** Each element or item that was touched, and whether it was present before the batch and is present after it. */
  readonly items: Map<string, readonly [item: Value, was: boolean, is: boolean]>;
}

/** The keys of one map under which something was written, with whether they are known to be new. */
interface WrittenKeys {
  readonly map: AnyMap;
  readonly keys: Map<Key, boolean>;
}

/** The location of a change: a field, and within it at most one of an element, an entry, an item or a path in JSON. */
interface Place {
  readonly at: Base<unknown>;
  readonly element?: Value;
  readonly entry?: string;
  readonly item?: Value;
  readonly inJson?: readonly RawStep[];
}

/** Makes the change events of one document, as long as somebody listens. */
export class Telling {
  readonly #core: Core;
  readonly #known = new Known();
  /** The mirrors that were written, and the changes of new JSON, in the order in which they will be told. */
  readonly #written = new Map<JsonMirror | LazyChanges, JsonRoot | undefined>();

  constructor(core: Core) {
    this.#core = core;
    this.#scanFields(core.root);
  }

  /** Whether changes of JSON wait until all that is in the document was reported. */
  get isBehind(): boolean {
    return this.#written.size > 0;
  }

  /** Returns what listeners know of the field of JSON at a path, unless that is empty. */
  mirrorAt(path: Path): JsonMirror | undefined {
    return this.#known.mirrorAt(path);
  }

  /** Returns the mirror of a field, creating it if needed, and queues it for `#tellJson` to compare with the field. */
  #writtenMirror(at: JsonRoot): JsonMirror {
    const mirror = this.mirrorAt(at.path) ?? new JsonMirror();
    this.#known.setMirror(at.path, mirror);
    this.#written.set(mirror, at);
    return mirror;
  }

  /**
   * Brings a mirror up to date, and appends the differences to `changes`. An empty mirror is dropped to save memory.
   */
  #refreshMirror(at: JsonRoot, mirror: JsonMirror, changes?: Changes): void {
    this.#written.delete(mirror);
    // `follow` reads the places that were noted in the mirror from the field again.
    this.#known.setMirror(at.path, mirror.follow(at, changes).isEmpty ? undefined : mirror);
  }

  /**
   * Records the present keys of all maps and the content of all JSON at or below a field, as the base for comparisons.
   */
  #scanFields(at: Base<unknown>): void {
    if (!hasMap(at.type)) return;
    if (at instanceof JsonRoot) this.#refreshMirror(at, new JsonMirror());
    if (at instanceof StructField)
      for (const name of Object.keys(at.type.fields ?? {})) this.#scanFields(at.part(name));
    if (at instanceof GrowMap) {
      const keys = at.readKeys();
      if (keys.length > 0) this.#known.setKeys(at.path, new Set(keys));
      if (hasMap(at.type.item)) for (const key of keys) this.#scanFields(at.entry(key) as Base<unknown>);
    }
    if (hasItems(at)) for (const id of at.readIds()) this.#scanFields(at.entry(id));
  }

  /**
   * Returns the changes of a batch: first those of ordinary fields, then those of JSON, then the keys of maps.
   * @param isStepwise whether each index holds after the change before it. If not, they hold before and after a whole merge.
   */
  tell(reports: Reports, isStepwise: boolean): Changes {
    const collector = new ChangeCollector(isStepwise);
    // The changes inside a content must combine with any others there.
    let isLazy: boolean | undefined;
    for (const parts of reports) {
      for (const part of parts) {
        if ("handle" in part && isContent(part))
          this.#tellContent(part, collector, (isLazy ??= !this.isBehind && areContentsApart(reports)));
        else if ("handle" in part) this.#tellChange(part, collector);
        else if ("fill" in part) this.#tellFill(part, collector);
        else this.#tellOverwritten(part, collector, parts.length > 1);
      }
      collector.endMerge();
    }

    const told = collector.end();
    if (this.isBehind && this.#core.isTold) this.#tellJson(told);
    for (const each of collector.maps) {
      if (typeof each === "function") told.push(each);
      else if (each.keys.size > 0) this.#compareKeys(each, told);
    }

    for (const [fill, { at, contents }] of collector.fills) {
      if (hasMap(fill.isContent ? at.type : at.type.item)) this.#known.addRows(contents);
    }
    for (const path of collector.removed) this.#known.readItemsAround(path);
    return told.filter((each) => typeof each === "function" || !isEmptyGroup(each));
  }

  /** Appends the changes of all written JSON, and empties the queue of those. */
  #tellJson(told: Changes): void {
    for (const [each, at] of this.#written) {
      if (typeof each !== "function") {
        this.#refreshMirror(at as JsonRoot, each, told);
      } else {
        this.#written.delete(each);
        told.push(each);
      }
    }
  }

  /**
   * Passes one raw change to the collector, or to the mirror if it lies in JSON. Skips what no field of the schema
   * shows.
   */
  #tellChange(raw: RawChange, collector: ChangeCollector): void {
    const was = raw.before.tag;
    const is = raw.after.tag;
    // A place that shows nothing before and after is a tombstone. The wasm also puts such a change between two merges,
    // as the indexes of list steps hold only within one.
    const isTombstone = was === Observation.Absent && is === Observation.Absent;
    if (collector.isStepwise || isTombstone) collector.endMerge();

    // Something was removed. Decode and drop the unread rows now, or they would keep its data in memory for ever.
    const isRemoval = was === Observation.Present && is === Observation.Absent;
    if (isRemoval) this.#known.readRows();

    // Only `Absent` and `Present` are that low: the change says whether something is there.
    const isPresence = was <= Observation.Present && is <= Observation.Present;
    const place = this.#locate(raw, isPresence, collector);
    if (place?.inJson) return this.#writtenMirror(place.at as JsonRoot).note(place.inJson);

    // A tombstone has no change of its own. It may have made a key above it come or go, which `#locate` has noted.
    if (!place || isTombstone) return;
    const { at, element, entry, item } = place;
    if (isRemoval && this.#known.hasUnreadItems) collector.removed.push(item ? [...at.path, item] : at.path);
    if (item !== undefined) return collector.note(at, item, raw);

    // Only a rich text is observed as a revision.
    if (was === Observation.Revision || is === Observation.Revision) return collector.noteRichText(at);

    // A field is mixed if data of another kind is stored under its name, or under that of a field above it. The change
    // may then be about that other data.
    if (this.#core.isMixed(at) && !at.type.json && !isVisibleChange(at, element ?? entry, raw.after)) return;
    if (element !== undefined) return collector.note(at, element, raw);

    const change = entry === undefined ? changeOf(at, raw) : registerChange([...at.path, entry], raw);
    if (change) collector.changes.push(change);
  }

  /** Passes on the content of an item, a node or a key. With `isLazy` it is decoded only if a listener reads it. */
  #tellContent(raw: RawChange, collector: ChangeCollector, isLazy: boolean): void {
    const at = this.#locate(raw, false, collector)?.at;
    if (!at) return;
    const { type, path } = at;
    const hasCome = raw.after.content !== undefined;
    const content = (raw.after.content ?? raw.before.content) as Uint8Array;
    const read = () => contentsOfItem(content, type, path, hasCome);

    if (!isLazy) {
      const { changes, keys, json } = read();
      const fieldAt = (inner: Path) =>
        inner.slice(path.length).reduce((field: Base<unknown>, name) => field.child(name as Key), at);
      for (const change of changes) collector.add(change, fieldAt);
      for (const { map, key } of keys) collector.keysOf(fieldAt(map) as AnyMap).set(key, false);
      for (const [field] of json) this.#writtenMirror(fieldAt(field) as JsonRoot).note([]);
      return;
    }

    const contents = once(read);
    const below = (make: () => readonly Change[]): LazyChanges => Object.assign(make, { path });
    collector.changes.push(below(() => contents().changes));
    if (!hasMap(type)) return;
    const changesOfJson = hasCome ? changesOfNew : changesOfRemoved;
    const inJson = below(() => contents().json.flatMap(([field, value]) => changesOfJson(field, value)));
    this.#written.set(inJson, undefined);
    collector.maps.push(below(() => changesOfNewMaps(contents().keys, false, hasCome)));

    // It keeps only the bytes, and not the changes that a listener has had made of them.
    if (hasCome) this.#known.addItem(path, () => contentsOfItem(content, type, path, true));
    else this.#known.forget(path);
  }

  /**
   * Passes one section of a fill to the collector: `Places` for its data outside JSON, `Written` for its JSON, or
   * `Steps` for its indexes in a list. The changes within its rows are added as functions, so the rows are decoded only
   * if a listener reads them.
   */
  #tellFill({ fill, section }: FillPart, collector: ChangeCollector): void {
    collector.endMerge();
    if (section === Section.Steps) return collector.noteSteps(fill);

    const place = this.#locate(fill, false, collector);
    if (!place) return;
    const { at, inJson = [] } = place;

    // If the container itself is an object or array of JSON, its mirror makes all changes.
    if (fill.isInJson) return this.#writtenMirror(at as JsonRoot).noteRows(inJson, fill);

    const contents = collector.contentsOf(fill, at);
    const isJsonSection = section === Section.Written;

    // A fill that is only the content of one item, `at`, adds no item or key to a container.
    if (!fill.isContent) collector.noteRows(at, fill, isJsonSection);
    if (isJsonSection)
      this.#written.set(() => contents().json.flatMap(([field, value]) => changesOfNew(field, value)), undefined);
    else collector.changes.push(() => contents().changes);

    // The maps inside the rows have new keys. One that holds only JSON is told with the section `Written`.
    if (hasMap(fill.isContent ? at.type : at.type.item))
      collector.maps.push(() => changesOfNewMaps(contents().keys, isJsonSection));
  }

  /**
   * Queues the changes of overwritten registers. `hasOthers` says that the report has more parts, so that the order of
   * the maps above these registers matters.
   */
  #tellOverwritten(
    { places, changes, section }: OverwrittenPart,
    collector: ChangeCollector,
    hasOthers: boolean,
  ): void {
    if (changes && section === Section.Places) collector.changes.push(changes);
    else if (changes) this.#written.set(changes, undefined);
    if (!hasOthers) return;

    // Maps are told in the order in which anything was first written in them. An overwrite changes no key, so `keysOf`
    // is called only to give each map above it its position in that order.
    for (const { handle, steps } of places) {
      let at = this.#core.nodes.get(handle);
      for (const { value } of steps) {
        if (at instanceof GrowMap) collector.keysOf(at);
        if (at instanceof StructField) at = at.byKey(value as string);
        else at = at instanceof Entries && hasMap(at.item) ? at.child(value as Key) : undefined;
      }
    }
  }

  /**
   * Follows the steps of a change through the fields, and returns its place, or nothing if the schema has no field
   * there. It notes each key of a map on the way, as a write below a key may have made it appear or vanish. With
   * `isPresence`, a last step to an item yields its container and its id.
   */
  #locate(
    { handle, steps }: Pick<RawChange, "handle" | "steps">,
    isPresence: boolean,
    collector: ChangeCollector,
  ): Place | undefined {
    let at = this.#core.nodes.get(handle);
    for (let depth = 0; depth < steps.length; depth++) {
      const { tag, value } = steps[depth] as RawStep;
      if (at instanceof JsonRoot) return { at, inJson: steps.slice(depth) };
      if (tag === StepType.Element) return at && { at, element: value };
      if (at instanceof LwwMap) return typeof value === "string" ? { at, entry: value } : undefined;

      if (tag === StepType.Field && at instanceof StructField) {
        at = at.byKey(value as string);
      } else if (tag === StepType.Key && at instanceof GrowMap && (at as AnyMap).takes(value)) {
        // False: whether the key is present now has to be looked up.
        collector.keysOf(at).set(value, false);
        at = at.entry(value) as Base<unknown>;
      } else if (tag === StepType.Item && hasItems(at)) {
        if (isPresence && depth === steps.length - 1) return { at, item: value };
        at = collector.itemOf(at, value as string, depth);
      } else {
        // What the schema does not name is kept and passed on, and not told.
        return undefined;
      }
    }
    return at && { at };
  }

  /**
   * Appends a change for the written keys of a map that have appeared or vanished, and updates its known keys. In
   * `keys`, true marks a key that is certainly present, which saves a lookup.
   */
  #compareKeys({ map, keys }: WrittenKeys, told: Changes): void {
    const { path } = map;
    const known = this.#known.keysAt(path) ?? new Set();

    const added: Key[] = [];
    const removed: Key[] = [];
    for (const [key, isNew] of keys) {
      const isThere = isNew || map.readKey(key) !== undefined;
      if (isThere === known.has(key)) continue;
      (isThere ? added : removed).push(key);
      if (isThere) known.add(key);
      else known.delete(key);
    }

    this.#known.setKeys(path, known);
    if (added.length + removed.length > 0) told.push(changeOfKeys(path, added, removed));
  }
}

/** Gathers the changes of one batch while its report is read, and combines those of the same container. */
class ChangeCollector {
  readonly changes: Changes = [];
  /** The written keys of each map, or the changes of new maps, in the order in which they are told. */
  readonly maps: (WrittenKeys | LazyChanges)[] = [];
  /** The container of each fill, and a function that decodes its rows once. */
  readonly fills = new Map<Fill, { readonly at: Base<unknown>; readonly contents: () => Contents }>();
  /** The paths of what was removed, as far as unread content may lie there. */
  readonly removed: Path[] = [];

  /** The written keys by the handle or the id of their map. The garbage collector decides how many objects stand for it. */
  readonly #keys = new Map<number | string, Map<Key, boolean>>();
  /** Several records may change one element or item. Only how it was at first and how it is at last count. */
  readonly #groups = new Map<string, Group>();
  /** The group that was used last. Consecutive changes mostly share it, which saves making the id of its container. */
  #lastGroup: readonly [Base<unknown>, Group] | undefined;
  /** The list steps of the merge that is being read. `endMerge` sorts them. */
  readonly #pendingSteps: (readonly [Group, ListStep])[] = [];

  /** The ids of the rich texts that have their change. */
  readonly #richTexts = new Set<string>();

  /** The items that the last changes led through, by depth. The changes of one item follow each other. */
  readonly #lastItems: Base<unknown>[] = [];

  constructor(readonly isStepwise: boolean) {}

  /** Returns the field of an item, and reuses the object of the previous change if that led through the same item. */
  itemOf(
    container: ListField<unknown, unknown> | TreeField<unknown, unknown>,
    id: string,
    depth: number,
  ): Base<unknown> {
    const last = this.#lastItems[depth];
    if (last?.up === container && last.name === id) return last;
    return (this.#lastItems[depth] = container.entry(id) as Base<unknown>);
  }

  /** Returns the written keys of a map. The first call for a map fixes its position among the changes of maps. */
  keysOf(map: AnyMap): Map<Key, boolean> {
    const id = map.handle ?? idOf(map);
    let keys = this.#keys.get(id);
    if (!keys) {
      this.#keys.set(id, (keys = new Map()));
      this.maps.push({ map, keys });
    }
    return keys;
  }

  /** Returns the group of a set, list or tree. The first call appends its change, which `end` fills in. */
  #groupOf(at: Base<unknown>): Group {
    let group = this.#lastGroup?.[0] === at ? this.#lastGroup[1] : this.#groups.get(idOf(at));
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
    this.#lastGroup = [at, group];
    return group;
  }

  /** Records that an element, an item or a node was added, removed or moved. */
  note(at: Base<unknown>, item: Value, { before, after }: Pick<RawChange, "before" | "after">): void {
    const group = this.#groupOf(at);
    if (before.index !== undefined)
      this.#pendingSteps.push([group, { action: "remove", index: before.index, id: item as string }]);
    if (after.index !== undefined)
      this.#pendingSteps.push([group, { action: "insert", index: after.index, id: item as string }]);

    const key = hasItems(at) ? (item as string) : encodeValue(item).toHex();
    const was = group.items.get(key)?.[1] ?? before.tag === Observation.Present;
    group.items.set(key, [item, was, after.tag === Observation.Present]);
  }

  /** Adds a finished change inside a content. That of a set, a list or a tree joins the others of its field. */
  add(change: Change, fieldAt: (path: Path) => Base<unknown>): void {
    if (change.kind === "richText") return this.noteRichText(fieldAt(change.path));
    if (!("added" in change)) return void this.changes.push(change);

    const at = fieldAt(change.path);
    for (const item of change.added) this.note(at, item, { before: ABSENT, after: PRESENT });
    for (const item of change.removed) this.note(at, item, { before: PRESENT, after: ABSENT });
    if (change.kind === "list") for (const step of change.steps ?? []) this.#groupOf(at).change.steps?.push(step);
  }

  /** Each cell of a rich text has a change of its own, and all are told as one. */
  noteRichText(at: Base<unknown>): void {
    const id = idOf(at);
    if (at.type.kind === "richText" && !this.#richTexts.has(id)) this.changes.push({ path: at.path, kind: "richText" });
    this.#richTexts.add(id);
  }

  /** Registers a fill, and returns a function that decodes its rows at most once. */
  contentsOf(fill: Fill, at: Base<unknown>): () => Contents {
    const { type, path } = at;
    const known = this.fills.get(fill) ?? { at, contents: once(() => contentsOf(fill, type, path)) };
    this.fills.set(fill, known);
    return known.contents;
  }

  /**
   * Records the rows of a fill as new keys or items of their container. `areOnlyJson` selects the keys that hold
   * nothing but JSON, or else the other keys and all items.
   */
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

  /** Adds an insert step for each row of a fill, if its container is a list. */
  noteSteps(fill: Fill): void {
    const list = this.fills.get(fill)?.at;
    const steps = list && this.#groupOf(list).change.steps;
    fill.names.forEach((id, row) => steps?.push({ action: "insert", index: fill.index + row, id: id as string }));
  }

  /** Moves the pending list steps into their changes, in an order in which they can be applied one by one. */
  endMerge(): void {
    if (this.#pendingSteps.length === 0) return;
    const steps = this.#pendingSteps.splice(0).sort(([, one], [, other]) => sortKeyOf(one) - sortKeyOf(other));
    for (const [{ change }, step] of steps) change.steps?.push(step);
  }

  /** Returns all changes but those of JSON and of maps. */
  end(): Changes {
    for (const { change, items } of this.#groups.values()) {
      for (const [item, was, is] of items.values()) {
        if (was) (is ? change.moved : change.removed)?.push(item);
        else if (is) change.added.push(item);
      }
    }
    return this.changes;
  }
}

/** Returns true for a change of a container whose additions and removals have cancelled out, and that moves nothing. */
function isEmptyGroup(change: Change): boolean {
  return (
    "added" in change &&
    change.added.length + change.removed.length === 0 &&
    !("moved" in change && change.moved.length > 0)
  );
}

/** The keys are sorted, so that their order does not depend on how they were written or reported. */
function changeOfKeys(path: Path, added: Key[], removed: Key[]): Change {
  return { path, kind: "map", added: added.sort(byKey), removed: removed.sort(byKey) };
}

/**
 * Returns one change for each map inside the rows of a fill. `areOnlyJson` selects the maps whose keys hold nothing but
 * JSON, or else the others. Unless they `haveCome`, they have gone.
 */
function changesOfNewMaps(keys: readonly NewKey[], areOnlyJson: boolean, haveCome = true): Change[] {
  const inOrder = keys.toSorted((one, other) => Number(one.isOnlyJson) - Number(other.isOnlyJson));
  const changes: Change[] = [];
  for (const [path, own] of Map.groupBy(inOrder, ({ map }) => map)) {
    if (own[0]?.isOnlyJson !== areOnlyJson) continue;
    const names = own.map(({ key }) => key);
    changes.push(haveCome ? changeOfKeys([...path], names, []) : changeOfKeys([...path], [], names));
  }
  return changes;
}

function isContent({ before, after }: RawChange): boolean {
  return (before.content ?? after.content) !== undefined;
}

/** Returns whether no other part of a batch lies in one of its contents. */
function areContentsApart(reports: Reports): boolean {
  const pathOf = ({ handle, steps }: Pick<RawChange, "handle" | "steps">) => [
    handle,
    ...steps.map(({ value }) => value),
  ];
  const contents = new PathMap<true>();
  const others: unknown[][] = [];
  for (const part of reports.flat()) {
    if ("places" in part) {
      for (const place of part.places) others.push(pathOf(place));
    } else if ("fill" in part) {
      others.push(pathOf(part.fill));
    } else if (isContent(part)) {
      const path = pathOf(part);
      if (contents.hasBelow(path) || contents.along(path).length > 0) return false;
      contents.set(path, true);
    } else {
      // That the item itself has come or gone is no change inside it. But its data may be a single value.
      const isPresence = part.before.tag <= Observation.Present && part.after.tag <= Observation.Present;
      others.push(isPresence ? pathOf(part).slice(0, -1) : pathOf(part));
    }
  }
  return others.every((path) => contents.along(path).length === 0);
}

/**
 * Returns true if a field, or its element or entry `item`, now shows what a change reports. If not, the change belongs
 * to data of another kind that is stored under the same name.
 */
function isVisibleChange(at: Base<unknown>, item: Value | undefined, { tag, number, values }: Observed): boolean {
  const { kind } = at.type;
  if (kind === "text") return tag === Observation.Splices;
  if (kind.endsWith("Set"))
    return item === undefined || (at as GrowSet<Value>).has(item) === (tag === Observation.Present);

  // A container has no value of its own, and its snapshot may be none that can be encoded.
  if (at instanceof StructField || at instanceof GrowMap || hasItems(at)) return false;

  // `make` reads the field from the document, past its cached snapshot.
  const now = kind === "lwwMap" ? (at as LwwMap<Value>).get(item as string) : at.make(undefined);
  if (tag === Observation.Number || tag === Observation.Off || tag === Observation.On)
    return now === (tag === Observation.Number ? number : tag === Observation.On);

  // What remains is a register, whose values are compared by their bytes.
  const all = kind === "mvRegister" ? (now as Value[]) : now === undefined ? [] : [now as Value];
  return (
    tag === Observation.Absent ||
    tag === Observation.Crowded ||
    encodeValue(all).toHex() === encodeValue(values).toHex()
  );
}

/**
 * Orders the list steps of one merge so that each index stays valid: removals from the back, then insertions from the
 * front.
 */
function sortKeyOf({ action, index }: ListStep): number {
  return action === "remove" ? -1 - index : index;
}

function hasItems(at: unknown): at is ListField<unknown, unknown> | TreeField<unknown, unknown> {
  return at instanceof ListField || at instanceof TreeField;
}

/** Returns a key for a place. Several field objects may stand for one place, so their identity cannot serve. */
function idOf(at: Base<unknown>): string {
  return JSON.stringify(at.path);
}

/** Returns true if a type is or contains a map. JSON is stored as a map, so it counts. */
function hasMap(type: AnyType | undefined): boolean {
  return hasKind(type, ["map", "growMap"]);
}

/** The observations that each kind of field can have. Counters, which have `Number`, are left out. */
const OBSERVATIONS_BY_KIND: Partial<Record<Kind, readonly Observation[]>> = {
  ewFlag: [Observation.Off, Observation.On],
  dwFlag: [Observation.Off, Observation.On],
  lwwRegister: [Observation.Values, Observation.Crowded],
  mvRegister: [Observation.Values, Observation.Crowded],
  text: [Observation.Splices],
};

/**
 * Returns the change of a register or of an entry of an `lwwMap`. It has a conflict if there are concurrent values, or
 * too many of them to list (`Crowded`).
 */
function registerChange(path: Path, { before, after }: Pick<RawChange, "before" | "after">): Change {
  return {
    path,
    kind: "register",
    before: before.values[0],
    after: after.values[0],
    conflict: after.values.length > 1 || after.tag === Observation.Crowded,
  };
}

/**
 * Returns the change of a counter, register, text or flag, or nothing if the observations do not fit the field's kind.
 */
function changeOf({ path, type: { kind } }: Base<unknown>, { before, after }: RawChange): Change | undefined {
  const seen = [before.tag, after.tag].filter((tag) => tag !== Observation.Absent);
  // "ounter" matches both `counter` and kinds such as `pnCounter`.
  const wanted = OBSERVATIONS_BY_KIND[kind] ?? (kind.endsWith("ounter") ? [Observation.Number] : []);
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
