// Remembers the last save of each form, so that a double click or an autosave writes only what has changed since.
import { isBytes } from "../../base/bytes.js";
import { isMap } from "../../base/foreign.js";
import type { Base } from "../base.js";
import { equal } from "../rich/blocks.js";
import { TreeMap } from "../snapshot.js";
import { isPlainObject } from "../spot.js";

/** What a form has saved. */
export interface Saved {
  /** Its data with the ids of the items, which is the base of its next save. */
  readonly base: unknown;
  /** The ids of the nodes that it has created, which its own data lacks. */
  readonly ownNodes: readonly string[];
}

interface Save extends Saved {
  /** Copies of the base and the data that the caller has passed. */
  readonly given: { readonly base: unknown; readonly data: unknown };
  readonly undoCount: number;
}

/** So many fields remember a save whose base has no identity, or is a copy. */
const FIELDS_MAX = 256;

const isObject = (data: unknown): data is object => Object(data) === data;

/**
 * The saves of one document. A form is known by its field and its base. Two users of one server may have equal bases, and neither
 * must take back what the other has saved. So an object must be the very same one, unless the data is equal, too.
 */
export class Saves {
  /** For each base, its saves by the path of their field. */
  readonly #byObject = new WeakMap<object, Map<string, Save>>();
  /** The last save of each field whose base was no snapshot object, the oldest first. */
  readonly #byValue = new Map<string, Save>();
  /** Functions that take back what the running edit has changed here. */
  #journal: (() => void)[] = [];
  #undoCount = 0;

  /** Returns the last save of this form, if the next one is to start from that. */
  last(field: Base<unknown>, base: unknown, data: unknown): Saved | undefined {
    const path = JSON.stringify(field.path);
    const own = isObject(base) ? this.#byObject.get(base)?.get(path) : undefined;
    const save = own ?? (isSnapshot(base) ? undefined : this.#byValue.get(path));

    // A program may fill one object anew for each form.
    if (!save || !equal(save.given.base, copyOf(base))) return undefined;
    if (!own && isObject(base) && !equal(save.given.data, copyOf(data))) return undefined;

    // If the field holds the base again, an equal one was probably read just now. After an undo, the same form starts anew, too.
    const now = field.current();
    const mayBeNew = !own || save.undoCount !== this.#undoCount;
    return now === base || (mayBeNew && equal(comparable(now), comparable(save.given.base))) ? undefined : save;
  }

  /** Remembers a save. `data` must be a {@link copyOf} the caller's. */
  add(field: Base<unknown>, base: unknown, data: unknown, saved: Saved): void {
    const path = JSON.stringify(field.path);
    const save = { ...saved, given: { base: copyOf(base), data }, undoCount: this.#undoCount };
    if (isObject(base)) {
      const saves = this.#byObject.get(base) ?? new Map<string, Save>();
      this.#byObject.set(base, saves);
      this.#put(saves, path, save);
    }

    if (isSnapshot(base)) return;
    this.#put(this.#byValue, path, save);
    if (this.#byValue.size > FIELDS_MAX) this.#byValue.delete(this.#byValue.keys().next().value!);
  }

  #put(saves: Map<string, Save>, path: string, save: Save): void {
    const before = saves.get(path);
    this.#journal.push(() => (before ? saves.set(path, before) : saves.delete(path)));
    saves.delete(path);
    saves.set(path, save);
  }

  noteUndo(): void {
    this.#undoCount++;
  }

  /** Returns a function that forgets the later saves of the running edit, as that is rolled back. */
  checkpoint(): () => void {
    const { length } = this.#journal;
    return () => {
      while (this.#journal.length > length) this.#journal.pop()!();
    };
  }

  /** The edit has ended, and its saves stay. */
  keep(): void {
    if (this.#journal.length > 0) this.#journal = [];
  }
}

/** Snapshots are frozen. Two equal ones that are not the same object were taken for different forms. */
const isSnapshot = (data: unknown): boolean => isObject(data) && Object.isFrozen(data);

/** Copies data that may go on changing, such as that of a reactive form. It shares snapshots, and turns each `Map` into an object. */
export function copyOf(data: unknown): unknown {
  const top = { data };
  // A tree may be deeper than the stack, and data that was not validated yet may contain itself.
  const copies = new Map<object, object>();
  const open: Record<string, unknown>[] = [top];
  for (let copy; (copy = open.pop());) {
    for (const [key, part] of Object.entries(copy)) {
      if (!isObject(part) || isSnapshot(part)) continue;
      if (!copies.has(part)) {
        const inner = shallowCopyOf(part);
        copies.set(part, inner);
        if (inner !== part && !isBytes(inner)) open.push(inner as Record<string, unknown>);
      }
      copy[key] = copies.get(part);
    }
  }
  return top.data;
}

function shallowCopyOf(data: object): object {
  if (Array.isArray(data)) return Array.from(data);
  if (isBytes(data)) return Uint8Array.from(data);
  if (isMap(data)) return Object.fromEntries(data as Map<string, unknown>);
  return isPlainObject(data) ? { ...data } : data;
}

const comparable = (data: unknown): unknown => (data instanceof TreeMap ? data.toJSON() : data);
