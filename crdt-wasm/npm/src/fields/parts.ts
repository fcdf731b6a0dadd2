// Assembles the report of local edits, and updates the field objects from it. `crdt-wasm/src/batch/report.rs` has
// its bytes.
//
// Beside single (raw) changes, a report has parts whose changes are made only when a listener reads them: overwrites of
// registers, and fills. A fill is a group of new items or keys that were written at once, and its rows are their
// encoded data. A field "follows" a change by updating or dropping what it has cached.
import type { Reader } from "../base/bytes.js";
import type { Path } from "../base/field.js";
import { answerOf, seam } from "../ffi/wasm.js";
import type { Base } from "./base.js";
import type { Batch, Change } from "./change.js";
import { ABSENT, follow, PRESENT, type RawChange, readChanges, type Visit } from "./changes.js";
import type { Core } from "./core.js";
import { Entries } from "./entries.js";
import { JsonRoot } from "./json/field.js";
import type { RawStep } from "./plain/read.js";
import { Fill } from "./rows/fill.js";
import { isAbove } from "./undo.js";

/** Makes some changes. It does not look at the document, so it says the same whenever it is called. */
export interface LazyChanges {
  (): readonly Change[];
  /** If it has one, all of them lie at or below this path. */
  readonly path?: Path;
}

/** What the batches with lazy changes are made of. */
const sources = new WeakMap<Batch, readonly (Change | LazyChanges)[]>();

/** A report has what a reader sees at each place, then the places in JSON, and then the indexes of items. */
export const enum Section {
  Places,
  Written,
  Steps,
}

/** What a fill has in one section. */
export interface FillPart {
  readonly fill: Fill;
  readonly section: Section;
}

/** Overwrites that follow each other. */
export interface OverwrittenPart {
  /** What the fields have to follow. */
  readonly places: readonly RawChange[];
  readonly changes: LazyChanges | undefined;
  readonly section: Section;
}

export type ReportPart = RawChange | FillPart | OverwrittenPart;

/** What makes one batch: the report of an edit, or those of several merges in order. */
export type Reports = readonly (readonly ReportPart[])[];

/** Some parts, and where they belong: before the single change at `position`, and among those there by section and by turn. */
export interface Placed {
  readonly parts: readonly ReportPart[];
  readonly position: number;
  readonly section: Section;
  readonly turn: number;
}

/** A fill of a report, with its position in each section. */
export interface ReportedFill {
  readonly turn: number;
  readonly positions: readonly number[];
  readonly fill: Fill;
}

/** Above this many rows, a container without entry objects drops its cache in place of noting each new row. */
const NOTED_MAX = 256;

export function readFills(from: Reader): ReportedFill[] {
  const fills: ReportedFill[] = [];
  for (let left = from.u32(); left > 0; left--) {
    fills.push({ turn: from.u32(), positions: [from.u32(), from.u32(), from.u32()], fill: new Fill(from) });
  }
  return fills;
}

/**
 * Returns the parts of some fills. The wasm makes single changes of those that a field needs, or with `expandsAll` of
 * all.
 */
export function placeFills(core: Core, fills: readonly ReportedFill[], expandsAll: boolean): Placed[] {
  return fills.flatMap(({ turn, positions, fill }) => {
    const sections = expandsAll || needsSingleChanges(core, fill) ? expandFill(core, fill) : lazyParts(fill);
    return sections.map((parts, section) => ({ parts, position: positions[section] as number, section, turn }));
  });
}

/** Returns, for each `Section`, one part that stands for the whole fill, or none if the fill has nothing there. */
function lazyParts(fill: Fill): ReportPart[][] {
  const isThere = [fill.hasPlaces, fill.hasJson, fill.isList && !fill.isInJson];
  return isThere.map((has, section) => (has ? [{ fill, section }] : []));
}

/** Asks the wasm for the single changes of a fill, and returns them for each `Section`. */
function expandFill(core: Core, fill: Fill): ReportPart[][] {
  const from = answerOf(seam.expand_fill(core.machine.docQuietly, fill.description));
  return [readChanges(from), readChanges(from), readChanges(from)];
}

/**
 * Returns true if a fill must be expanded into single changes. That is so if a field object exists for one of the new
 * places, as it follows only single changes.
 */
function needsSingleChanges(core: Core, fill: Fill): boolean {
  // A field of JSON follows the rows itself.
  if (fill.isInJson) return false;

  const at = containerOf(core, fill)?.at;
  // Such a fill is the content of one item, so `at` is that item, if it has a field object.
  if (fill.isContent) return at !== undefined;
  // `Entries` is the field of a list, tree or map. `below` returns the field object of a row, if one exists.
  return at instanceof Entries && at.knowsEntries && fill.names.some((name) => at.below(name));
}

/** Returns the field of a fill's container, if there is one. In JSON, it also returns the steps that lead on from that. */
function containerOf(
  core: Core,
  { handle, steps }: Fill,
): { at: Base<unknown>; inJson: readonly RawStep[] } | undefined {
  let at = core.nodes.get(handle);
  let depth = 0;
  while (at && depth < steps.length && !(at instanceof JsonRoot)) at = at.below((steps[depth++] as RawStep).value);
  return at && { at, inJson: steps.slice(depth) };
}

/** Puts other parts between the single changes of a report. */
export function inOrder(changes: readonly RawChange[], others: Placed[]): ReportPart[] {
  others.sort((one, other) => one.position - other.position || one.section - other.section || one.turn - other.turn);

  const all: ReportPart[] = [];
  let next = 0;
  for (const { parts, position } of others) {
    while (next < Math.min(position, changes.length)) all.push(changes[next++] as RawChange);
    for (const part of parts) all.push(part);
  }
  return all.concat(changes.slice(next));
}

/** Tells the fields of some parts, as {@link follow} does. */
export function followParts(core: Core, parts: readonly ReportPart[], visit: Visit, isKnown: boolean): void {
  for (const part of parts) {
    // A draft has fields of its own.
    if ("handle" in part)
      follow(core.shadow ? core.nodes.get(part.handle)?.known() : core.nodes.get(part.handle), part, visit, isKnown);
    else if ("places" in part) for (const raw of part.places) follow(core.nodes.get(raw.handle), raw, visit, isKnown);
    else if (part.section === (part.fill.hasPlaces ? Section.Places : Section.Written))
      followFill(core, part.fill, visit, isKnown);
  }
}

/**
 * Updates the fields above a fill. Only the first row is followed as a change, which visits each of them once. The
 * other rows are just noted in their container, unless `isKnown` says that the fields are up to date.
 */
function followFill(core: Core, fill: Fill, visit: Visit, isKnown: boolean): void {
  const { handle, steps } = fill;
  const first = { handle, steps: fill.isContent ? steps : [...steps, fill.stepTo(0)], before: ABSENT, after: PRESENT };
  follow(core.nodes.get(handle), first, visit, isKnown);

  const container = isKnown || fill.count === 1 ? undefined : containerOf(core, fill);
  if (!container) return;
  const { at, inJson } = container;
  if (at instanceof JsonRoot) {
    for (let row = 1; row < fill.count; row++) at.noteAt([...inJson, fill.stepTo(row)]);
  } else if (at instanceof Entries && !at.knowsEntries && fill.count > NOTED_MAX) {
    at.drop();
  } else {
    for (const name of fill.names) at.note(name);
  }
}

/** Returns a batch whose changes are made when they are first read, unless all are there already. */
export function batchOf(told: readonly (Change | LazyChanges)[], origin: unknown, local: boolean): Batch {
  if (!told.some((each) => typeof each === "function"))
    return Object.freeze({ changes: told as Change[], origin, local });

  let changes: readonly Change[] | undefined;
  const batch = Object.freeze({
    get changes() {
      return (changes ??= flattenChanges(told));
    },
    origin,
    local,
  });
  sources.set(batch, told);
  return batch;
}

/** Returns the changes of a batch at and below a path. It does not make those that are known to lie elsewhere. */
export function changesAt(batch: Batch, path: Path): Change[] {
  const mayHaveSome = ({ path: own = [] }: Change | LazyChanges) => isAbove(own, path) || isAbove(path, own);
  const told = sources.get(batch) ?? batch.changes;
  const near = told.filter(mayHaveSome);
  const changes = near.length === told.length ? batch.changes : flattenChanges(near);
  return changes.filter((change) => isAbove(path, change.path));
}

/** Returns all changes in order, calling the functions that stand for lazy ones. */
function flattenChanges(told: readonly (Change | LazyChanges)[]): Change[] {
  const changes: Change[] = [];
  for (const each of told) {
    if (typeof each !== "function") changes.push(each);
    else for (const change of each()) changes.push(change);
  }
  return changes;
}
