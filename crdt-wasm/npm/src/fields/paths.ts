/** A map whose keys are paths. It finds the values on the way to a path, and removes all below one at once. */
export class PathMap<V> {
  #value: V | undefined;
  /** It has no empty maps. */
  #below: Map<unknown, PathMap<V>> | undefined;

  get isEmpty(): boolean {
    return this.#value === undefined && !this.#below?.size;
  }

  get(path: readonly unknown[]): V | undefined {
    const map = this.#at(path);
    return map && map.#value;
  }

  /** Whether there is a value at a path or below it. */
  hasBelow(path: readonly unknown[]): boolean {
    return this.#at(path)?.isEmpty === false;
  }

  #at(path: readonly unknown[]): PathMap<V> | undefined {
    return path.reduce<PathMap<V> | undefined>((map, step) => map && map.#below?.get(step), this);
  }

  /** Returns the values at a path and at its beginnings, each with the length of that. The outermost comes first. */
  along(path: readonly unknown[], depth = 0): (readonly [depth: number, value: V])[] {
    const inner = (depth < path.length && this.#below?.get(path[depth])?.along(path, depth + 1)) || [];
    return this.#value === undefined ? inner : [[depth, this.#value], ...inner];
  }

  set(path: readonly unknown[], value: V, depth = 0): void {
    if (depth === path.length) return void (this.#value = value);
    this.#below ??= new Map();
    let inner = this.#below.get(path[depth]);
    if (!inner) this.#below.set(path[depth], (inner = new PathMap()));
    inner.set(path, value, depth + 1);
  }

  /** Removes the value at a path. `withInner` also removes those below it. */
  delete(path: readonly unknown[], withInner = false, depth = 0): void {
    if (depth === path.length) {
      this.#value = undefined;
      if (withInner) this.#below = undefined;
      return;
    }
    const inner = this.#below?.get(path[depth]);
    inner?.delete(path, withInner, depth + 1);
    if (inner?.isEmpty) this.#below?.delete(path[depth]);
  }
}
