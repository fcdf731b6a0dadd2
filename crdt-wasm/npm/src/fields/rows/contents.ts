// Decodes the rows of a fill into the changes that single writes of the same data would have made.
//
// A fill is a group of new items or keys that one edit has written, and its rows are their encoded data. In rows, each
// place is a tag of one byte and a body, and `END` closes the body of a container. `crdt-core/src/state/rows.rs` has
// the format. A map or a field of JSON is "whole" if a removal there also takes away concurrent edits inside.
import type { Reader } from "../../base/bytes.js";
import type { Path } from "../../base/field.js";
import { readValue, type Value } from "../../base/values.js";
import type { Change } from "../change.js";
import type { JsonObject } from "../json/field.js";
import { layoutOf, type Part } from "../layout.js";
import { type AnyType, hasCreatedKeys } from "../schema.js";
import type { Key } from "../tree.js";
import type { Fill } from "./fill.js";
import { readObject, type RowCursor } from "./json.js";
import { END } from "./tags.js";

/** A key of a map that is new itself. */
export interface NewKey {
  /** All keys of one map share this array. */
  readonly map: Path;
  readonly key: Key;
  /** The change of a map that has only such keys is told with those of JSON. */
  isOnlyJson: boolean;
}

/** All that lies in the rows of a fill. That the rows themselves have come to their container is not part of it. */
export interface Contents {
  /** Those of all fields but maps and JSON. */
  readonly changes: readonly Change[];
  readonly keys: readonly NewKey[];
  readonly json: readonly (readonly [field: Path, value: JsonObject])[];
}

/** Reads a fill whose container has this type and this path. */
export function contentsOf(fill: Fill, type: AnyType, path: Path): Contents {
  const reader = new ContentsReader(fill.read());
  if (fill.isContent) reader.content(type, path);
  else if (fill.hasIds) reader.items(type, path, []);
  else reader.entries(type, path, []);
  return reader;
}

/** Returns the change of a register that was empty before. */
function firstWrite(path: Path, after: Value): Change {
  return { path, kind: "register", before: undefined, after, conflict: false };
}

class ContentsReader implements Contents {
  readonly changes: Change[] = [];
  readonly keys: NewKey[] = [];
  readonly json: [Path, JsonObject][] = [];
  readonly #cursor: RowCursor;
  readonly #from: Reader;
  /** The keys so far that were created before their values. They have no changes of their own. */
  #createdKeys = 0;

  constructor(cursor: RowCursor) {
    this.#cursor = cursor;
    this.#from = cursor.from;
  }

  /** Reads the body of an item, which holds one place under the key null, or nothing. */
  content(type: AnyType, path: Path): void {
    if (this.#from.takesByte(END)) return;
    this.#from.skip(1);
    this.#place(type, path);
    this.#from.skip(1);
  }

  /** Reads the body of a list or a tree, and adds the ids of its items to `ids`. */
  items(container: AnyType, path: Path, ids: string[]): void {
    while (!this.#from.takesByte(END)) {
      // No change says who the parent of a node is.
      readValue(this.#from);
      const id = this.#cursor.nextId();
      ids.push(id);
      this.content(container.item as AnyType, [...path, id]);
    }
  }

  /** Reads the body of a map, and adds its keys to `keys`. */
  entries(map: AnyType, path: Path, keys: NewKey[]): void {
    const item = map.item as AnyType;
    while (!this.#from.takesByte(END)) {
      const entry = { map: path, key: readValue(this.#from) as Key, isOnlyJson: false };
      keys.push(entry);

      const before = this.changes.length + this.#createdKeys;
      if (hasCreatedKeys(map)) this.#createdKeys++;
      if (map.whole) {
        this.#cursor.nextId();
        this.content(item, [...path, entry.key]);
      } else {
        this.#place(item, [...path, entry.key]);
      }
      entry.isOnlyJson = this.changes.length + this.#createdKeys === before;
    }
  }

  /** Reads one place, and records its changes. The tag is skipped, as the schema gives the type. */
  #place(type: AnyType, path: Path): void {
    const from = this.#from;
    from.skip(1);
    switch (type.kind) {
      case "struct":
        return this.#fields(type, path);
      case "list":
      case "tree":
        return this.#listOrTree(type, path);
      case "map":
      case "growMap":
        return type.json ? this.#jsonField(type, path) : this.entries(type, path, this.keys);
      case "lwwMap":
        while (!from.takesByte(END))
          this.changes.push(firstWrite([...path, readValue(from) as string], readValue(from)));
        return;
      default:
        this.changes.push(this.#leaf(type, path));
    }
  }

  /** Reads the body of a flag, counter, text, set or register, and returns the change from empty to that content. */
  #leaf({ kind }: AnyType, path: Path): Change {
    const from = this.#from;
    switch (kind) {
      case "ewFlag":
        // A flag has no body, as rows hold only enabled ones.
        return { path, kind: "flag", value: true };
      case "counter":
        return { path, kind: "counter", by: readValue(from) as number };
      case "text":
        return { path, kind: "text", splices: Object.freeze([{ insert: readValue(from) as string }]) };
      case "orSet": {
        const added: Value[] = [];
        while (!from.takesByte(END)) added.push(readValue(from));
        return { path, added, removed: [], kind: "set" };
      }
      default:
        return firstWrite(path, readValue(from));
    }
  }

  /** Reads the body of a struct: the stored name and the place of each field that was written. */
  #fields(struct: AnyType, path: Path): void {
    const { byKey } = layoutOf(struct);
    // The number of its fields.
    this.#from.skip(1);
    while (!this.#from.takesByte(END)) {
      const { name, type } = byKey.get(readValue(this.#from) as string) as Part;
      this.#place(type, [...path, name]);
    }
  }

  /** Reads a nested list or tree. The change that adds its items comes before the changes within them. */
  #listOrTree(container: AnyType, path: Path): void {
    const added: string[] = [];
    if (container.kind === "tree") {
      this.changes.push({ path, added, removed: [], kind: "tree", moved: [] });
      return this.items(container, path, added);
    }

    const steps: { action: "insert"; index: number; id: string }[] = [];
    this.changes.push({ path, added, removed: [], kind: "list", moved: [], steps });
    this.items(container, path, added);
    added.forEach((id, index) => steps.push({ action: "insert", index, id }));
  }

  /** Reads a field of JSON, and records its value in `json`. The caller makes the changes of JSON from that. */
  #jsonField({ json }: AnyType, path: Path): void {
    // Whole JSON lies in a map of its own, under a marker key. Skip that key and its tag now, and the map's `END` last.
    if (json === "whole") {
      readValue(this.#from);
      this.#from.skip(1);
    }
    this.json.push([path, readObject(this.#cursor)]);
    if (json === "whole") this.#from.skip(1);
  }
}
