// Makes the changes inside an item, a node or a key that has come or gone whole, from its plain data. They are those
// that a report of each place would have.
import { Reader } from "../../base/bytes.js";
import type { Path } from "../../base/field.js";
import type { Value } from "../../base/values.js";
import type { Change } from "../change.js";
import type { JsonObject } from "../json/field.js";
import { layoutOf } from "../layout.js";
import type { OutlineRow } from "../movable/outline.js";
import { idsOfSnapshots } from "../order.js";
import type { Contents, NewKey } from "../rows/contents.js";
import type { AnyType } from "../schema.js";
import { entriesOf } from "../snapshot.js";
import { readData } from "./read.js";

/** The keys and the JSON of the result have come or gone, too. */
export function contentsOfItem(content: Uint8Array, type: AnyType, path: Path, hasCome: boolean): Contents {
  const walk = new ContentWalk(hasCome);
  walk.place(type, path, readData(new Reader(content), type));
  return walk;
}

class ContentWalk implements Contents {
  readonly changes: Change[] = [];
  readonly keys: NewKey[] = [];
  readonly json: [Path, JsonObject][] = [];
  readonly #hasCome: boolean;

  constructor(hasCome: boolean) {
    this.#hasCome = hasCome;
  }

  place(type: AnyType, path: Path, data: unknown): void {
    const item = type.item as AnyType;
    if (type.json) {
      if (Object.keys(data as JsonObject).length > 0) this.json.push([path, data as JsonObject]);
    } else if (type.kind === "struct") {
      for (const { name, type: field } of layoutOf(type).sorted) {
        this.place(field, [...path, name], (data as Record<string, unknown>)[name]);
      }
    } else if (type.kind === "list") {
      const items = data as unknown[];
      const ids = idsOfSnapshots.get(items) ?? [];
      this.#list(path, ids);
      ids.forEach((id, index) => this.place(item, [...path, id], items[index]));
    } else if (type.kind === "tree") {
      const nodes = Object.values(data as Record<string, OutlineRow<unknown>[]>).flat();
      const ids = nodes.map(({ id }) => id);
      if (ids.length > 0) this.changes.push({ path, ...this.#members(ids), kind: "tree", moved: [] });
      for (const node of nodes) this.place(item, [...path, node.id], node.data);
    } else if (type.kind === "lwwMap") {
      const [keys, values] = entriesOf<string, Value>(data as object);
      keys.forEach((key, at) => this.#register([...path, key], [values[at] as Value]));
    } else if (item) {
      const [keys, values] = entriesOf(data as object, type.keys);
      keys.forEach((key, at) => {
        this.keys.push({ map: path, key, isOnlyJson: false });
        this.place(item, [...path, key], values[at]);
      });
    } else {
      this.#leaf(type, path, data);
    }
  }

  #leaf({ kind }: AnyType, path: Path, data: unknown): void {
    const hasCome = this.#hasCome;
    if (kind === "lwwRegister") return this.#register(path, data === undefined ? [] : [data as Value]);
    if (kind === "mvRegister") return this.#register(path, data as Value[]);

    // An empty field has no change. The wasm gives a rich text as whether it holds anything.
    if (!data || (Array.isArray(data) && data.length === 0)) return;
    if (kind === "richText") {
      this.changes.push({ path, kind });
    } else if (typeof data === "boolean") {
      this.changes.push({ path, kind: "flag", value: hasCome });
    } else if (typeof data === "string") {
      const splice = hasCome ? { insert: data } : { delete: data.length };
      this.changes.push({ path, kind: "text", splices: Object.freeze([splice]) });
    } else if (Array.isArray(data)) {
      this.changes.push({ path, ...this.#members(data as Value[]), kind: "set" });
    } else {
      this.changes.push({ path, kind: "counter", by: hasCome ? (data as number) : -(data as number) });
    }
  }

  #register(path: Path, values: readonly Value[]): void {
    if (values.length === 0) return;
    const [before, after] = this.#hasCome ? [undefined, values[0]] : [values[0], undefined];
    this.changes.push({ path, kind: "register", before, after, conflict: this.#hasCome && values.length > 1 });
  }

  #list(path: Path, ids: readonly string[]): void {
    if (ids.length === 0) return;
    const steps = ids.map((id, index) =>
      this.#hasCome ? { action: "insert" as const, index, id } : { action: "remove" as const, index: 0, id },
    );
    this.changes.push({ path, ...this.#members(ids), kind: "list", moved: [], steps });
  }

  #members<T>(all: readonly T[]): { added: T[]; removed: T[] } {
    return this.#hasCome ? { added: [...all], removed: [] } : { added: [], removed: [...all] };
  }
}
