// What listeners know of the maps and the JSON of a document. A report does not say that a key has appeared or
// vanished, nor what was in JSON before, so events come from comparing with this.
import type { Path } from "../base/field.js";
import { JsonMirror } from "./json/mirror.js";
import { PathMap } from "./paths.js";
import type { Contents } from "./rows/contents.js";
import type { Key } from "./tree.js";

type Unread = () => Pick<Contents, "keys" | "json">;

/** Empty maps and empty JSON are left out. New data is decoded only when something in it is looked up. */
export class Known {
  readonly #keys = new PathMap<Set<Key>>();
  readonly #mirrors = new PathMap<JsonMirror>();
  /** The rows of fills. They are read when a map or a mirror is missing, or something is removed. */
  readonly #unreadRows: Unread[] = [];
  /** The content of items, nodes and keys that have come whole, by their paths. */
  readonly #unreadItems = new PathMap<Unread>();

  keysAt(path: Path): Set<Key> | undefined {
    return this.#lookUp(this.#keys, path);
  }

  mirrorAt(path: Path): JsonMirror | undefined {
    return this.#lookUp(this.#mirrors, path);
  }

  #lookUp<V>(known: PathMap<V>, path: Path): V | undefined {
    const value = known.get(path);
    if (value) return value;
    this.readRows();
    this.readItemsAround(path);
    return known.get(path);
  }

  setKeys(path: Path, keys: Set<Key>): void {
    if (keys.size > 0) this.#keys.set(path, keys);
    else this.#keys.delete(path);
  }

  setMirror(path: Path, mirror: JsonMirror | undefined): void {
    if (mirror) this.#mirrors.set(path, mirror);
    else this.#mirrors.delete(path);
  }

  addRows(contents: Unread): void {
    this.#unreadRows.push(contents);
  }

  addItem(path: Path, contents: Unread): void {
    this.#unreadItems.set(path, contents);
  }

  get hasUnreadItems(): boolean {
    return !this.#unreadItems.isEmpty;
  }

  /** Forgets all at and below a path. */
  forget(path: Path): void {
    this.readRows();
    this.#unreadItems.delete(path, true);
    this.readItemsAround(path);
    this.#keys.delete(path, true);
    this.#mirrors.delete(path, true);
  }

  readRows(): void {
    for (const contents of this.#unreadRows.splice(0)) this.#read(contents);
  }

  /** Reads the content of the item at a path, and of those around it. */
  readItemsAround(path: Path): void {
    if (this.#unreadItems.isEmpty) return;
    for (const [depth, contents] of this.#unreadItems.along(path)) {
      this.#unreadItems.delete(path.slice(0, depth));
      this.#read(contents);
    }
  }

  #read(contents: Unread): void {
    const { keys, json } = contents();
    for (const [map, own] of Map.groupBy(keys, ({ map }) => map)) {
      const known = this.#keys.get(map) ?? new Set();
      for (const { key } of own) known.add(key);
      this.#keys.set(map, known);
    }
    for (const [field, value] of json) this.#mirrors.set(field, new JsonMirror(value));
  }
}
